import type en from '../en/told.ts';
import type { Tell } from '../en/told.ts';

const each = (name: string, count: number) => (count > 1 ? `${count} particiones` : name);
const change: Tell = (name, _, it) =>
  `${name}: ${it.name} ${it.before ?? 'sin fijar'} → ${it.after ?? 'sin fijar'}`;
const rule = (it: Record<string, unknown>) =>
  `${it.principal} ${it.permission} ${it.operation} ${it.resourceType} ${it.resourceName}`;

const PLURALS: Record<string, string> = {
  aclCreated: 'ACL creadas',
  aclDeleted: 'ACL borradas',
  configChanged: 'cambios de configuración',
  isrExpanded: 'ampliaciones del ISR',
  isrShrunk: 'reducciones del ISR',
  leaderElected: 'elecciones de líder',
  leaderLost: 'pérdidas de líder',
  reassignmentStarted: 'reasignaciones',
  replicasChanged: 'cambios de réplicas',
  topicCreated: 'topics creados',
  topicDeleted: 'topics borrados',
};

const es: Record<keyof typeof en, Tell> = {
  aclCreated: (_, __, it) => `ACL creada: ${rule(it)}`,
  aclDeleted: (_, __, it) => `ACL borrada: ${rule(it)}`,
  brokerDemoted: name => `El broker ${name} queda relegado (demoted)`,
  brokerFenced: name => `El broker ${name} queda apartado (fenced)`,
  brokerInSync: name => `Todas las réplicas del broker ${name} vuelven a estar sincronizadas`,
  brokerLost: name => `El broker ${name} deja de responder`,
  brokerRegistered: name => `El broker ${name} arranca y se registra`,
  brokerReinstated: name => `El broker ${name} deja de estar relegado`,
  brokerStopped: name => `El broker ${name} completa un apagado controlado`,
  brokerStopping: name => `El broker ${name} inicia un apagado controlado`,
  brokerUnfenced: name => `El broker ${name} entra en servicio (unfenced)`,
  brokerUnregistered: name => `El broker ${name} se da de baja del clúster`,
  bucketFailing: name => `El almacenamiento por niveles falla en el broker ${name}`,
  bucketRecovered: name => `El almacenamiento por niveles se recupera en el broker ${name}`,
  bucketTakenOver: () => 'El clúster restaurado toma el control del bucket',
  compatibilityChanged: (name, _, it) =>
    `Nivel de compatibilidad ${name ? `de ${name}` : 'predeterminado'}: ${it.before ?? 'sin fijar'} → ${it.after ?? 'sin fijar'}`,
  configChanged: change,
  controllerElected: name => `El controlador ${name} pasa a ser el controlador activo`,
  copyRejected: (name, _, it) => `Se rechaza una copia del nodo ${name} en ${it.address}`,
  deadLettersBlocked: (name, _, it) =>
    `El grupo ${it.group} no puede escribir los registros fallidos de ${name} en ${it.deadLetterTopic}`,
  diskFailed: name => `Un directorio de logs del broker ${name} queda fuera de servicio`,
  diskFull: name => `El broker ${name} no tiene espacio en disco para registros`,
  diskUsable: name => `El broker ${name} vuelve a tener espacio en disco`,
  eventsMissed: name => `Al broker ${name} le faltan algunos sucesos`,
  eventsSummarised: (_, __, it) => `No se muestran ${it.count} ${PLURALS[String(it.code)] ?? 'sucesos'} más`,
  featureChanged: (name, _, it) => `${name}: ${it.before} → ${it.after}`,
  historyBegun: name => `El historial del broker ${name} empieza aquí`,
  isrExpanded: (name, count) => `Se amplía el ISR de ${each(name, count)}`,
  isrShrunk: (name, count) => `Se reduce el ISR de ${each(name, count)}`,
  leaderElected: (name, count, it) =>
    count > 1
      ? `Se eligen nuevos líderes para ${count} particiones`
      : `El broker ${it.leader} es elegido líder de ${name}`,
  leaderLost: (name, count) => `${each(name, count)}: sin líder (offline)`,
  logMoveFailed: (name, count) => `${each(name, count)}: falla un traslado a otro directorio de logs`,
  logMoved: (name, count) => `${each(name, count)}: una réplica se traslada a otro directorio de logs`,
  logOffline: (name, count) => `${each(name, count)}: no se puede abrir el log de una réplica`,
  logRepaired: (name, count) => `${each(name, count)}: se truncan registros incompletos`,
  logSetAside: (name, count) => `${each(name, count)}: un broker que no es réplica ha apartado su log`,
  logTruncated: (name, count) =>
    `${each(name, count)}: una réplica trunca su log para igualarlo al del líder`,
  logsRecovered: name => `El broker ${name} recupera sus logs tras una caída`,
  offsetsEvicted: name => `Se borran los offsets del grupo inactivo ${name}`,
  partitionsAdded: (name, _, it) => `${name}: particiones ${it.before} → ${it.after}`,
  quotaChanged: change,
  reassignmentStarted: (name, count) => `Empieza la reasignación de ${each(name, count)}`,
  recordsMissing: (name, count) => `${each(name, count)}: una réplica tiene archivos perdidos o dañados`,
  replicasChanged: (name, count) => `Cambia la asignación de réplicas de ${each(name, count)}`,
  schemaDeleted: (name, _, it) => {
    const how = it.isPermanent ? 'borrado permanente' : 'borrado lógico';
    return it.count === 1
      ? `Se borra la versión ${it.version} del subject ${name} (${how})`
      : `Se borran ${it.count} versiones del subject ${name} (${how})`;
  },
  schemaRegistered: (name, _, it) => `Se registra la versión ${it.version} del subject ${name}`,
  shareKeyHot: (name, _, it) =>
    `Los registros de una misma clave bloquean al grupo ${it.group} en ${name}, en el offset ${it.offset}`,
  shareRecordsLost: (name, _, it) =>
    `Registros de ${name} borrados antes de que el grupo ${it.group} los terminara: ${it.count}`,
  shareStateLost: (name, _, it) =>
    `Faltaba el estado del grupo ${it.group} en ${name}, por lo que vuelve a empezar en el offset ${it.offset}`,
  shareStartOffsetLowered: (name, _, it) =>
    `El offset de inicio del grupo ${it.group} en ${name} ha bajado de ${it.before} a ${it.after}`,
  tokenCreated: (_, __, it) => `Se crea un token de delegación de ${it.owner}`,
  tokenDeleted: (_, __, it) => `Caduca o se revoca un token de delegación de ${it.owner}`,
  tokenRenewed: (_, __, it) => `Se renueva un token de delegación de ${it.owner}`,
  topicCreated: name => `Se crea el topic ${name}`,
  topicDeleted: name => `Se borra el topic ${name}`,
  topicRestored: name => `Se restaura el topic ${name} desde el bucket`,
  transactionAborted: name => `Se aborta la transacción abierta de ${name}`,
  txnMarkerWritten: (name, count, it) =>
    count > 1
      ? `Un administrador escribe ${count} marcadores de transacción`
      : `${name}: se escribe un marcador de ${it.isCommit ? 'commit' : 'abort'} para el productor ${it.producerId}`,
  userChanged: (name, _, it) => `Se cambia la contraseña del usuario ${name} (${it.mechanism})`,
  userCreated: (name, _, it) => `Se crea el usuario ${name} (${it.mechanism})`,
  userDeleted: (name, _, it) => `Se borra el usuario ${name} (${it.mechanism})`,
  voterChanged: (name, _, it) => `Controlador ${name}: ${it.before} → ${it.after}`,
};

export default es;
