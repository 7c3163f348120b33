import type en from '../en/terms.ts';

const es: typeof en = {
  broker: 'Un servidor que almacena particiones y atiende a productores y consumidores.',
  brokerState:
    'Caído: el controlador lo ha apartado (fenced). Inaccesible: no está apartado, pero no responde al broker que sirve esta página. Apagándose: está cediendo el liderazgo a otros brokers.',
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
  logStart:
    'El offset del registro más antiguo que se puede leer (log start offset). Avanza cuando se borran registros.',
  logEnd: 'El offset que recibirá el próximo registro (log end offset).',
  highWatermark: 'El offset hasta el que el log está replicado y confirmado. No se puede leer más allá.',
  epoch:
    'Un número que aumenta con cada elección de líder, para reconocer y rechazar las peticiones de un líder anterior.',
  fenced:
    'El controlador ha apartado al broker porque dejó de recibir sus heartbeats. No lidera ninguna partición hasta que vuelva.',
  unfenced:
    'El controlador ha readmitido al broker, así que sus réplicas pueden volver al ISR y liderar particiones.',
  draining: 'En un apagado controlado, el broker cede el liderazgo a otros brokers antes de detenerse.',
  quorum:
    'Los controladores que votan. Un cambio de metadatos se confirma cuando la mayoría lo ha escrito en disco.',
  voter:
    'Un votante es un controlador que cuenta para la mayoría. Un observador replica el log de metadatos, pero no vota.',
  observer: 'Un nodo que replica el log de metadatos, pero no vota.',
  followerLag:
    'El número de registros de metadatos que le faltan a un nodo para alcanzar al líder del quórum.',
  lag: 'El número de registros que el grupo aún no ha consumido.',
  lagSeconds: 'La antigüedad del primer registro que el grupo aún no ha consumido.',
  group:
    'Consumidores que se reparten las particiones de un topic. El clúster recuerda hasta dónde ha leído el grupo.',
  groupState:
    'Estable: cada miembro tiene sus particiones. En rebalanceo: las particiones se están repartiendo entre los miembros. Vacío: el grupo no tiene miembros.',
  protocol:
    'El protocolo del grupo y su estrategia de asignación. Con «classic», un miembro asigna las particiones. Con «consumer» (KIP-848), lo hace el broker.',
  memberId: 'El ID del consumidor dentro de su grupo. En un miembro estático es su group.instance.id.',
  committed:
    'La posición que ha guardado el grupo. Sus consumidores continúan desde aquí, incluso después de reiniciar.',
  groupType:
    'Los grupos classic y consumer asignan cada partición a un miembro. Un grupo share reparte registros sueltos, como una cola. Un grupo streams asigna las tareas de una aplicación de Kafka Streams.',
  shareStart:
    'Todos los registros anteriores a este offset están terminados: aceptados, rechazados o entregados demasiadas veces.',
  remaining:
    'El tiempo hasta que caduca el bloqueo de adquisición o, en los registros liberados, hasta que termina la espera.',
  task: 'El trabajo de una subtopología sobre una partición. 0_3 es la subtopología 0 sobre la partición 3.',
  coordinator: 'El broker que gestiona los miembros y los offsets confirmados de este grupo.',
  underReplicated:
    'Hay réplicas caídas o no sincronizadas. Los datos están disponibles, pero con menos redundancia.',
  underMinIsr:
    'Hay menos réplicas sincronizadas (ISR) que min.insync.replicas, así que se rechazan las escrituras con acks=all.',
  offline: 'La partición no tiene líder, así que no se puede leer ni escribir.',
  retention:
    'Cuánto tiempo, o hasta qué tamaño, se guardan los registros. Un topic compactado conserva el último registro de cada clave.',
  tieringMode:
    'Por niveles (tiered): los registros antiguos salen de los discos y se leen del bucket. Copiado: todo el log sigue en los discos, y el bucket tiene una copia de seguridad.',
  localBytes: 'El tamaño en los discos de los brokers, sin contar la replicación.',
  remoteBytes:
    'El tamaño en el bucket del almacenamiento por niveles. Los registros recientes pueden estar a la vez en él y en los discos.',
  lagBytes:
    'El tamaño de los segmentos cerrados que aún no están en el bucket (upload lag). No incluye el segmento activo.',
  restorableAt:
    'El bucket tiene los metadatos y los registros de todos los topics subidos hasta este momento. Se desconoce si una partición no tiene líder, si un broker no lo comunica o si falta el permiso DESCRIBE sobre el clúster.',
  rack: 'La ubicación del broker, como un rack o una zona. Las réplicas se reparten entre racks.',
  subject:
    'El nombre con el que se registran las versiones de un esquema, normalmente el del topic seguido de -key o -value.',
  compatibility:
    'La regla que debe cumplir una nueva versión del esquema. Con BACKWARD, debe poder leer los registros escritos con la versión anterior.',
  p99: 'El percentil 99: 99 de cada 100 peticiones tardaron como mucho este tiempo.',
};

export default es;
