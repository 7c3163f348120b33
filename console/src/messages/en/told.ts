/** What a sentence is made of: the subject's name, how many partitions it happened to at once, the event's details. */
export type Tell = (name: string, count: number, details: Record<string, unknown>) => string;

const each = (name: string, count: number) => (count > 1 ? `${count} partitions` : name);
const change: Tell = (name, _, it) =>
  `${name}: ${it.name} ${it.before ?? 'not set'} → ${it.after ?? 'not set'}`;
const rule = (it: Record<string, unknown>) =>
  `${it.principal} ${it.permission} ${it.operation} ${it.resourceType} ${it.resourceName}`;

/** Events in words, by code. */
export default {
  aclCreated: (_, __, it) => `New rule: ${rule(it)}`,
  aclDeleted: (_, __, it) => `Rule removed: ${rule(it)}`,
  brokerFenced: name => `Broker ${name} is fenced: it leads nothing any more`,
  brokerInSync: name => `All copies on broker ${name} are in sync again`,
  brokerLost: name => `Broker ${name} does not answer any more`,
  brokerRegistered: name => `Broker ${name} has started`,
  brokerStopped: name => `Broker ${name} has stopped`,
  brokerStopping: name => `Broker ${name} hands its partitions over, to stop`,
  brokerUnfenced: name => `Broker ${name} is in service`,
  brokerUnregistered: name => `Broker ${name} is removed from the cluster`,
  configChanged: change,
  controllerElected: name => `Controller ${name} leads the cluster now`,
  diskFailed: name => `A disk of broker ${name} does not work`,
  diskFull: name => `Broker ${name} has no room for records`,
  diskUsable: name => `Broker ${name} has room again`,
  eventsMissed: name => `Broker ${name} lacks some events`,
  eventsSummarised: (_, __, it) => `And ${it.count} more partitions: ${it.code}`,
  featureChanged: (name, _, it) => `${name}: ${it.before} → ${it.after}`,
  historyBegun: name => `The history of broker ${name} begins here`,
  isrExpanded: (name, count) => `${each(name, count)}: a copy is back in sync`,
  isrShrunk: (name, count) => `${each(name, count)}: a copy less is in sync`,
  leaderElected: (name, count, it) =>
    count > 1 ? `${count} partitions have another leader` : `Broker ${it.leader} leads ${name} now`,
  leaderLost: (name, count) => `${each(name, count)}: no leader`,
  logOffline: (name, count) => `${each(name, count)}: a log cannot be opened`,
  logRepaired: (name, count) => `${each(name, count)}: unfinished records are cut off`,
  logSetAside: (name, count) => `${each(name, count)}: a broker that is not a replica has set its log aside`,
  logTruncated: (name, count) => `${each(name, count)}: a copy is cut back to the leader’s log`,
  logsRecovered: name => `Broker ${name} has checked its logs after a crash`,
  partitionsAdded: (name, _, it) => `${name}: partitions ${it.before} → ${it.after}`,
  quotaChanged: change,
  reassignmentStarted: (name, count) => `${each(name, count)}: a move to other brokers begins`,
  recordsMissing: (name, count) => `${each(name, count)}: files of a copy are gone`,
  replicasChanged: (name, count) => `${each(name, count)}: the replicas have changed`,
  tokenCreated: (_, __, it) => `A token of ${it.owner} is created`,
  tokenDeleted: (_, __, it) => `A token of ${it.owner} has ended`,
  tokenRenewed: (_, __, it) => `A token of ${it.owner} is renewed`,
  topicCreated: name => `Topic ${name} is created`,
  topicDeleted: name => `Topic ${name} is deleted`,
  userChanged: (name, _, it) => `User ${name} has another password (${it.mechanism})`,
  userCreated: (name, _, it) => `User ${name} is created (${it.mechanism})`,
  userDeleted: (name, _, it) => `User ${name} is deleted (${it.mechanism})`,
  voterChanged: (name, _, it) => `Controller ${name}: ${it.before} → ${it.after}`,
} satisfies Record<string, Tell>;
