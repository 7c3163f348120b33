import type en from '../en/mirrors.ts';

const es: typeof en = {
  title: 'Mirrors',
  scope:
    'Estos mirrors escriben en este clúster. El lag es el último que guardó cada mirror, porque la consola nunca se conecta a un clúster de origen. Este comando consulta ambos clústeres:',
  source: 'Clúster de origen',
  states: {
    running: 'En ejecución',
    failing: 'Con errores',
    unresponsive: 'No informa',
    stopped: 'Detenido',
    unknown: 'Estado desconocido',
  },
  runBy: 'Ejecutado por',
  runners: {
    raudal: 'Raudal',
    mirrorMaker: 'MirrorMaker 2',
    noProcess: 'ningún proceso',
    unknown: 'desconocido',
  },
  unknown: 'desconocido',
  lastReport: 'Último informe',
  lag: 'Lag',
  noLag: 'no se aplica',
  topics: 'Topics',
  partitions: 'Particiones',
  stopped: group => `No se está copiando nada: el grupo ${group} no tiene miembros.`,
  unresponsive: 'El mirror lleva 2 minutos o más sin informar. Revisa su proceso, su log y su reloj.',
  groupUnknown: group =>
    `No se sabe si algún proceso ejecuta este mirror. Este usuario no puede describir el grupo ${group}, o un broker no respondió.`,
  noReport:
    'Un proceso se ha unido al grupo del mirror, pero no ha informado de su estado. MirrorMaker 2, las migraciones y los flujos desactivados nunca lo hacen.',
  unreadable: topic => `No se pudo leer el topic ${topic}`,
  problems: 'El mirror informa de problemas',
  topicsOf: topic => `Topics con posiciones en ${topic}`,
  topic: 'Topic de origen',
  state: 'Estado',
  topicStates: {
    copying: 'copiando',
    stalled: 'bloqueado',
    frozen: 'congelado',
    promoted: 'promovido',
    dropped: 'ya no se copia',
    stopped: 'detenido',
    unknown: 'desconocido',
  },
  offsets: 'Offsets',
  preserved: 'conservados',
  translated: 'traducidos',
  topicsTruncated: (shown, total) => `Se muestran ${shown} de ${total} topics, primero los bloqueados.`,
  positionsOf: topic => `Posiciones en ${topic}`,
  partition: 'Partición de origen',
  copiedEnd: 'Copiada hasta el offset',
  storedAt: 'Último cambio',
  trouble: 'Problema',
  noPositions: 'El mirror aún no ha guardado ninguna posición.',
  truncated: (shown, total) => `Se muestran ${shown} de ${total} particiones, primero las bloqueadas.`,
  omitted: count =>
    count === 1 ? 'Hay 1 mirror más que no se muestra' : `Hay ${count} mirrors más que no se muestran`,
  none: 'No se encontró ningún mirror hacia este clúster',
  noneHint:
    'Para replicar los topics de un clúster A en este clúster, guarda estas líneas como mm2.properties:',
  noneRun: 'Después, inicia el mirror:',
  noneRights: 'Un mirror solo aparece si este usuario puede describir su topic mm2-offsets.ORIGEN.internal.',
};

export default es;
