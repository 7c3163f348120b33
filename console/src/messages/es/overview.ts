import type en from '../en/overview.ts';

const es: typeof en = {
  healthy: 'El clúster está sano',
  healthyMeaning: (brokers, partitions) =>
    `Brokers: ${brokers}. Particiones: ${partitions}. Todas las réplicas están sincronizadas.`,
  mayFail: count =>
    `Si ${count === 1 ? 'falla un nodo' : `fallan ${count} nodos`}, el quórum conserva la mayoría y todas las particiones siguen aceptando escrituras.`,
  quorumAtRisk: 'El fallo de un nodo puede detener el quórum de controladores.',
  topicAtRisk: topic => `El fallo de un nodo puede detener las escrituras en el topic ${topic}.`,
  marginUnknown: 'Se desconoce cuántos fallos de nodos tolera el clúster.',
  noQuorum: 'El quórum de controladores no está disponible',
  noQuorumMeaning:
    'Las escrituras con acks=all esperan a las réplicas caídas, así que pueden fallar incluso en particiones con líder.',
  unreachable: 'Se desconoce el estado de algunos brokers',
  unreachableMeaning: 'No se sabe si las particiones de estos brokers se pueden leer y escribir.',
  unknown: 'Se desconoce el estado del clúster',
  unknownMeaning: 'La última comprobación ha fallado. Los datos siguientes pueden estar desactualizados.',
  partly: 'Los recursos visibles para este usuario están sanos',
  partlyMeaning:
    'Para ver el estado de controladores y discos hace falta el permiso DESCRIBE sobre el clúster.',
  safe: 'El clúster está degradado, pero todas las particiones tienen líder',
  safeMeaning: 'Ninguna partición está offline.',
  visibleOnline: 'El clúster está degradado, pero las particiones visibles para este usuario tienen líder',
  visibleOnlineMeaning: 'Los topics que este usuario no puede describir podrían estar offline.',
  repairing: 'Hay particiones no disponibles',
  repairingMeaning: 'Sus líderes están reparando sus logs desde el bucket.',
  tight: 'Se rechazan algunas escrituras',
  tightMeaning: 'Las particiones por debajo del ISR mínimo rechazan las escrituras con acks=all.',
  broken: partitions =>
    partitions === '1'
      ? '1 partición está sin líder (offline)'
      : `${partitions} particiones están sin líder (offline)`,
  brokenMeaning: 'Una partición sin líder no se puede leer ni escribir hasta que vuelva uno de sus brokers.',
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
  queueBlocked: 'Los brokers están sanos, pero hay una cola bloqueada',
  noTopics: 'Aún no hay topics',
  noTopicsHint: 'Crea un topic con factor de replicación 3 y detén un broker para ver aquí el failover:',
  throughput: 'Tráfico',
  bytesIn: 'Bytes de entrada',
  bytesOut: 'Bytes de salida',
  allCharts: 'Todos los gráficos',
  restorableAt: 'Restaurable hasta',
  bucket: 'Bucket del almacenamiento por niveles',
  lately: 'Último failover',
};

export default es;
