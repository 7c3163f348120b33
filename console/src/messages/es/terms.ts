import type en from '../en/terms.ts';

const es: typeof en = {
  broker: 'Un servidor que almacena particiones y atiende a productores y consumidores.',
  controller:
    'El nodo que gestiona los metadatos del clúster: qué topics existen, qué brokers están activos y cuál lidera cada partición. Si falla, otro controlador ocupa su lugar.',
  topic: 'Un flujo de registros con nombre, dividido en particiones.',
  partition:
    'Un log ordenado con parte de los registros de un topic. Cada partición tiene un líder y puede tener réplicas en otros brokers.',
  leader:
    'La partición líder es la réplica que recibe todas las escrituras. Las demás réplicas, sus seguidoras, copian de ella.',
  replica: 'Una copia de una partición en un broker.',
  replicationFactor: 'El número de copias (réplicas) de cada partición, cada una en un broker distinto.',
  partitionState:
    'Subreplicado: hay una réplica no sincronizada. En ISR mínimo: un fallo más detiene las escrituras con acks=all. Bajo ISR mínimo: esas escrituras se rechazan. Sin líder: no se puede leer ni escribir.',
  isr: 'Una réplica es una copia de una partición. Las réplicas sincronizadas (ISR) tienen todos los registros confirmados, así que cualquiera puede pasar a ser líder sin perder datos.',
  minIsr:
    'El número mínimo de réplicas sincronizadas (ISR). Con menos, se rechazan las escrituras con acks=all, para no confirmar registros que puedan perderse.',
  offset: 'Un offset es la posición de un registro en su partición. Nunca cambia.',
  logEnd: 'El offset que recibirá el próximo registro (log end offset).',
  highWatermark: 'El offset hasta el que el log está replicado y confirmado. No se puede leer más allá.',
  epoch:
    'Un número que aumenta con cada elección de líder, para reconocer y rechazar las peticiones de un líder anterior.',
  fenced:
    'El controlador ha apartado al broker porque dejó de recibir sus heartbeats. No lidera ninguna partición hasta que vuelva.',
  draining: 'En un apagado controlado, el broker cede el liderazgo a otros brokers antes de detenerse.',
  quorum:
    'Los controladores que votan. Un cambio de metadatos se confirma cuando la mayoría lo ha escrito en disco.',
  voter:
    'Un votante es un controlador que cuenta para la mayoría. Un observador replica el log de metadatos, pero no vota.',
  observer: 'Un nodo que replica el log de metadatos, pero no vota.',
  lag: 'El número de registros que el grupo aún no ha consumido.',
  lagSeconds: 'La antigüedad del primer registro que el grupo aún no ha consumido.',
  group:
    'Consumidores que se reparten las particiones de un topic. El clúster recuerda hasta dónde ha leído el grupo.',
  committed:
    'La posición que ha guardado el grupo. Sus consumidores continúan desde aquí, incluso después de reiniciar.',
  coordinator: 'El broker que gestiona los miembros y los offsets confirmados de este grupo.',
  underReplicated:
    'Hay réplicas caídas o no sincronizadas. Los datos están disponibles, pero con menos redundancia.',
  underMinIsr:
    'Hay menos réplicas sincronizadas (ISR) que min.insync.replicas, así que se rechazan las escrituras con acks=all.',
  offline: 'La partición no tiene líder, así que no se puede leer ni escribir.',
  retention:
    'Cuánto tiempo, o hasta qué tamaño, se guardan los registros. Un topic compactado conserva el último registro de cada clave.',
  rack: 'La ubicación del broker, como un rack o una zona. Las réplicas se reparten entre racks.',
  p99: 'El percentil 99: 99 de cada 100 peticiones tardaron como mucho este tiempo.',
};

export default es;
