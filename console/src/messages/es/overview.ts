import type en from '../en/overview.ts';

const es: typeof en = {
  healthy: 'El clúster está sano',
  healthyMeaning: (brokers, partitions) =>
    `${brokers} brokers guardan ${partitions} particiones, y cada una tiene todas sus copias.`,
  mayFail: count =>
    count === 1
      ? 'Puede fallar un nodo: otro toma el relevo.'
      : `Pueden fallar ${count} nodos: otros toman el relevo.`,
  partly: 'Lo que este usuario puede ver está sano',
  partlyMeaning:
    'Para ver el estado de controladores y discos hace falta el permiso DESCRIBE sobre el clúster.',
  safe: 'Todo se puede leer y escribir',
  safeMeaning: 'Cada partición tiene un líder con todos los registros confirmados. Lo que falta es reserva:',
  tight: 'Algunas escrituras se rechazan',
  tightMeaning:
    'Lo confirmado está a salvo. Donde hay muy pocas copias sincronizadas, el clúster no confirma nada nuevo:',
  broken: partitions =>
    partitions === '1'
      ? 'Una partición no se puede leer ni escribir'
      : `${partitions} particiones no se pueden leer ni escribir`,
  brokenMeaning: 'Necesitan que vuelva uno de sus brokers. Las demás siguen como siempre.',
  split: 'Puede que los nodos formen clústeres separados',
  splitMeaning:
    'Un cliente que tenga configurados varios de estos nodos puede conectarse cada vez a un clúster distinto.',
  controller: 'controlador',
  leads: 'lidera',
  keeps: 'guarda',
  partitions: 'Particiones',
  single: 'una sola copia',
  singleHint: 'Con una sola copia, la partición se para cuando se para su broker.',
  more: count => `y ${count} particiones más: todos los topics`,
  noTopics: 'Aún no hay topics',
  noTopicsHint: 'Crea uno con tres copias, para un broker y mira esta página:',
  throughput: 'Tráfico',
  bytesIn: 'Escrito',
  bytesOut: 'Leído',
  allCharts: 'Todos los gráficos',
  lately: 'Último failover',
};

export default es;
