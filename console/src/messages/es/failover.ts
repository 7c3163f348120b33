import type en from '../en/failover.ts';

const es: typeof en = {
  title: broker => `Failover: broker ${broker}`,
  steps: {
    lost: 'Contacto perdido',
    stopping: 'Apagado controlado',
    fenced: 'Apartado (fenced)',
    controller: 'Nuevo controlador',
    elected: 'Nuevos líderes',
    back: 'Readmitido (unfenced)',
    complete: 'ISR restablecido',
  },
  told: {
    stopping: 'El liderazgo pasa a otros brokers',
    lost: broker => `El broker ${broker} dejó de responder`,
    fenced: 'El broker ya no puede liderar particiones',
    controller: node => `El controlador ${node} pasó a ser el activo`,
    elected: count =>
      count === '1' ? '1 partición tiene un nuevo líder' : `${count} particiones tienen un nuevo líder`,
    back: 'El broker vuelve y se pone al día',
    complete: 'Todas sus réplicas están sincronizadas',
  },
  pending: {
    back: 'Esperando al broker',
    complete: 'Esperando a que sus réplicas se sincronicen',
  },
  outage: time => `Se eligieron nuevos líderes tras ${time}.`,
  clean: 'Estaban sincronizados, así que no se perdió ningún registro confirmado con acks=all.',
  unclean:
    'Una elección de líder «unclean» eligió una réplica no sincronizada: pueden haberse perdido registros.',
  leaderless: count => `Particiones que quedaron sin líder: ${count}.`,
  noElection: 'El broker no lideraba ninguna partición, así que no hizo falta elegir líderes.',
};

export default es;
