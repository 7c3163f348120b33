import type en from '../en/overview.ts';

const es: typeof en = {
  healthy: 'El clúster está sano',
  healthyMeaning: (brokers, partitions) =>
    `Brokers: ${brokers}. Particiones: ${partitions}. Todas las réplicas están sincronizadas.`,
  mayFail: count =>
    count === 1 ? 'El quórum tolera el fallo de un nodo.' : `El quórum tolera el fallo de ${count} nodos.`,
  partly: 'Los recursos visibles para este usuario están sanos',
  partlyMeaning:
    'Para ver el estado de controladores y discos hace falta el permiso DESCRIBE sobre el clúster.',
  safe: 'El clúster está degradado, pero todas las particiones tienen líder',
  safeMeaning: 'Cada líder tiene todos los registros confirmados. Estos problemas requieren atención:',
  tight: 'Se rechazan algunas escrituras',
  tightMeaning:
    'Los registros confirmados están a salvo, pero las particiones por debajo del ISR mínimo rechazan las escrituras con acks=all:',
  broken: partitions =>
    partitions === '1'
      ? '1 partición está sin líder (offline)'
      : `${partitions} particiones están sin líder (offline)`,
  brokenMeaning:
    'Una partición sin líder no se puede leer ni escribir hasta que vuelva uno de sus brokers. Las demás siguen disponibles.',
  split: 'Puede que los nodos formen clústeres separados',
  splitMeaning:
    'Un cliente que tenga configurados varios de estos nodos puede conectarse cada vez a un clúster distinto.',
  controller: 'controlador',
  leads: 'Particiones líder',
  keeps: 'Réplicas',
  partitions: 'Particiones',
  single: 'sin replicación',
  singleHint: 'Con factor de replicación 1, la partición deja de estar disponible cuando cae su broker.',
  more: count => `Particiones no mostradas: ${count}. Ver todos los topics`,
  noTopics: 'Aún no hay topics',
  noTopicsHint: 'Crea un topic con factor de replicación 3 y detén un broker para ver aquí el failover:',
  throughput: 'Tráfico',
  bytesIn: 'Bytes de entrada',
  bytesOut: 'Bytes de salida',
  allCharts: 'Todos los gráficos',
  lately: 'Último failover',
};

export default es;
