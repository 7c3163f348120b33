import type en from '../en/forecast.ts';

const es: typeof en = {
  switchOff: 'Apagar (simulación):',
  simulated: 'Solo es una simulación: no se ha apagado nada',
  simulatedHint: 'El recuadro discontinuo muestra qué pasaría si los brokers elegidos fallaran ahora.',
  permanent: 'También se pierden los datos',
  end: 'Terminar simulación',
  title: 'Previsión para todo el clúster',
  harmless: 'El clúster seguiría sirviendo todas las particiones',
  noWorse: 'Ya hay particiones no disponibles, y este fallo no añadiría ninguna',
  harmful: 'Este fallo causaría problemas',
  conditions: {
    lost: 'Registros perdidos',
    offline: 'Sin líder',
    uncleanElection: 'Elección no limpia',
    readOnly: 'Rechaza acks=all',
    singleReplica: 'Una réplica en el ISR',
  },
  newLeader: 'Nuevo líder',
  partitions: count => (count === '1' ? '1 partición' : `${count} particiones`),
  voters: 'Votantes restantes',
  alive: (alive, voters, hasMajority) =>
    `${alive} de ${voters}, ${hasMajority ? 'con mayoría' : 'sin mayoría'}`,
  leaderChanges: 'Cambios de líder',
  remaining: 'Brokers restantes',
  load: {
    leaders: 'Líderes',
    bytesIn: 'Bytes de entrada',
    bytesOut: 'Bytes de salida',
    diskPercent: 'Disco más lleno tras reparar',
  },
  replicas: count => (count === '1' ? '1 réplica' : `${count} réplicas`),
  healing: (figures, isLowerBound) => `La reparación copiaría${isLowerBound ? ' al menos' : ''}: ${figures}.`,
  obstacles: 'Algunas réplicas no podrían recrearse en otros brokers:',
};

export default es;
