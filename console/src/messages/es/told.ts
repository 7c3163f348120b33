import type en from '../en/told.ts';
import type { Tell } from '../en/told.ts';

const each = (name: string, count: number) => (count > 1 ? `${count} particiones` : name);
const change: Tell = (name, _, it) =>
  `${name}: ${it.name} ${it.before ?? 'sin fijar'} → ${it.after ?? 'sin fijar'}`;
const rule = (it: Record<string, unknown>) =>
  `${it.principal} ${it.permission} ${it.operation} ${it.resourceType} ${it.resourceName}`;

const es: Record<keyof typeof en, Tell> = {
  aclCreated: (_, __, it) => `Regla nueva: ${rule(it)}`,
  aclDeleted: (_, __, it) => `Regla borrada: ${rule(it)}`,
  brokerFenced: name => `El broker ${name} queda apartado (fenced): ya no lidera nada`,
  brokerInSync: name => `Todas las copias del broker ${name} vuelven a estar sincronizadas`,
  brokerLost: name => `El broker ${name} ya no responde`,
  brokerRegistered: name => `El broker ${name} ha arrancado`,
  brokerStopped: name => `El broker ${name} ha parado`,
  brokerStopping: name => `El broker ${name} entrega sus particiones para parar`,
  brokerUnfenced: name => `El broker ${name} está en servicio`,
  brokerUnregistered: name => `El broker ${name} sale del clúster`,
  configChanged: change,
  controllerElected: name => `El controlador ${name} lidera ahora el clúster`,
  diskFailed: name => `Un disco del broker ${name} no funciona`,
  diskFull: name => `El broker ${name} no tiene espacio para registros`,
  diskUsable: name => `El broker ${name} vuelve a tener espacio`,
  eventsMissed: name => `Al broker ${name} le faltan algunos sucesos`,
  eventsSummarised: (_, __, it) => `Y ${it.count} particiones más: ${it.code}`,
  featureChanged: (name, _, it) => `${name}: ${it.before} → ${it.after}`,
  historyBegun: name => `El historial del broker ${name} empieza aquí`,
  isrExpanded: (name, count) => `${each(name, count)}: una copia vuelve a estar sincronizada`,
  isrShrunk: (name, count) => `${each(name, count)}: una copia sincronizada menos`,
  leaderElected: (name, count, it) =>
    count > 1 ? `${count} particiones tienen otro líder` : `El broker ${it.leader} lidera ahora ${name}`,
  leaderLost: (name, count) => `${each(name, count)}: sin líder`,
  logOffline: (name, count) => `${each(name, count)}: un log no se puede abrir`,
  logRepaired: (name, count) => `${each(name, count)}: se recortan registros incompletos`,
  logSetAside: (name, count) => `${each(name, count)}: un broker que no es réplica ha apartado su log`,
  logTruncated: (name, count) => `${each(name, count)}: una copia se recorta según el log del líder`,
  logsRecovered: name => `El broker ${name} ha revisado sus logs tras una caída`,
  partitionsAdded: (name, _, it) => `${name}: particiones ${it.before} → ${it.after}`,
  quotaChanged: change,
  reassignmentStarted: (name, count) => `${each(name, count)}: empieza un traslado a otros brokers`,
  recordsMissing: (name, count) => `${each(name, count)}: faltan archivos de una copia`,
  replicasChanged: (name, count) => `${each(name, count)}: han cambiado las réplicas`,
  tokenCreated: (_, __, it) => `Se crea un token de ${it.owner}`,
  tokenDeleted: (_, __, it) => `Termina un token de ${it.owner}`,
  tokenRenewed: (_, __, it) => `Se renueva un token de ${it.owner}`,
  topicCreated: name => `Se crea el topic ${name}`,
  topicDeleted: name => `Se borra el topic ${name}`,
  userChanged: (name, _, it) => `El usuario ${name} tiene otra contraseña (${it.mechanism})`,
  userCreated: (name, _, it) => `Se crea el usuario ${name} (${it.mechanism})`,
  userDeleted: (name, _, it) => `Se borra el usuario ${name} (${it.mechanism})`,
  voterChanged: (name, _, it) => `Controlador ${name}: ${it.before} → ${it.after}`,
};

export default es;
