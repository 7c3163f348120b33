/** What a sentence is made of: the subject's name, how many partitions it happened to at once, the event's details. */
export type Tell = (name: string, count: number, details: Record<string, unknown>) => string;

const each = (name: string, count: number) => (count > 1 ? `${count} partitions` : name);
const change: Tell = (name, _, it) =>
  `${name}: ${it.name} ${it.before ?? 'not set'} → ${it.after ?? 'not set'}`;
const rule = (it: Record<string, unknown>) =>
  `${it.principal} ${it.permission} ${it.operation} ${it.resourceType} ${it.resourceName}`;

/** The kinds of events of which one metadata change can cause too many to list. */
const PLURALS: Record<string, string> = {
  aclCreated: 'created ACLs',
  aclDeleted: 'deleted ACLs',
  configChanged: 'configuration changes',
  isrExpanded: 'ISR expansions',
  isrShrunk: 'ISR shrinks',
  leaderElected: 'leader elections',
  leaderLost: 'partitions that went offline',
  reassignmentStarted: 'reassignments',
  replicasChanged: 'replica changes',
  topicCreated: 'created topics',
  topicDeleted: 'deleted topics',
};

/** Events in words, by code. */
export default {
  aclCreated: (_, __, it) => `ACL created: ${rule(it)}`,
  aclDeleted: (_, __, it) => `ACL deleted: ${rule(it)}`,
  brokerDemoted: name => `Broker ${name} was demoted`,
  brokerFenced: name => `Broker ${name} was fenced`,
  brokerInSync: name => `All replicas on broker ${name} are in sync again`,
  brokerLost: name => `Broker ${name} stopped responding`,
  brokerRegistered: name => `Broker ${name} started and registered`,
  brokerReinstated: name => `Broker ${name} is no longer demoted`,
  brokerStopped: name => `Broker ${name} completed a controlled shutdown`,
  brokerStopping: name => `Broker ${name} began a controlled shutdown`,
  brokerUnfenced: name => `Broker ${name} was unfenced and is active`,
  brokerUnregistered: name => `Broker ${name} was unregistered from the cluster`,
  bucketFailing: name => `Tiered storage is failing on broker ${name}`,
  bucketRecovered: name => `Tiered storage has recovered on broker ${name}`,
  bucketTakenOver: () => 'The restored cluster took over the bucket',
  compatibilityChanged: (name, _, it) =>
    `${name ? `Compatibility level of ${name}` : 'Default compatibility level'}: ${it.before ?? 'not set'} → ${it.after ?? 'not set'}`,
  configChanged: change,
  controllerElected: name => `Controller ${name} became the active controller`,
  copyRejected: (name, _, it) => `A copy of node ${name} at ${it.address} was rejected`,
  deadLettersBlocked: (name, _, it) =>
    `Group ${it.group} cannot write dead letters of ${name} to ${it.deadLetterTopic}`,
  diskFailed: name => `A log directory of broker ${name} went offline`,
  diskFull: name => `Broker ${name} has no disk space left for records`,
  diskUsable: name => `Broker ${name} has disk space again`,
  eventsMissed: name => `Broker ${name} is missing some cluster events`,
  eventsSummarised: (_, __, it) => `Not listed: ${it.count} more ${PLURALS[String(it.code)] ?? 'events'}`,
  featureChanged: (name, _, it) => `${name}: ${it.before} → ${it.after}`,
  historyBegun: name => `The event history of broker ${name} begins here`,
  isrExpanded: (name, count) => `ISR expanded for ${each(name, count)}`,
  isrShrunk: (name, count) => `ISR shrank for ${each(name, count)}`,
  leaderElected: (name, count, it) =>
    count > 1
      ? `New leaders were elected for ${count} partitions`
      : `Broker ${it.leader} was elected leader of ${name}`,
  leaderLost: (name, count) => `${each(name, count)} went offline (no leader)`,
  logMoveFailed: (name, count) => `${each(name, count)}: a move to another log directory failed`,
  logMoved: (name, count) => `${each(name, count)}: a replica was moved to another log directory`,
  logOffline: (name, count) => `${each(name, count)}: the log of a replica could not be opened`,
  logRepaired: (name, count) => `${each(name, count)}: incomplete records were truncated`,
  logSetAside: (name, count) =>
    `${each(name, count)}: a broker that is not a replica set its log aside as stray`,
  logTruncated: (name, count) => `${each(name, count)}: a follower truncated its log to match the leader’s`,
  logsRecovered: name => `Broker ${name} recovered its logs after an unclean shutdown`,
  offsetsEvicted: name => `The offsets of idle group ${name} were deleted`,
  partitionsAdded: (name, _, it) => `${name}: partitions ${it.before} → ${it.after}`,
  quotaChanged: change,
  reassignmentStarted: (name, count) => `Reassignment started for ${each(name, count)}`,
  recordsMissing: (name, count) => `${each(name, count)}: log files of a replica are missing or damaged`,
  replicasChanged: (name, count) => `Replica assignment changed for ${each(name, count)}`,
  schemaDeleted: (name, _, it) => {
    const how = it.isPermanent ? 'permanently deleted' : 'soft-deleted';
    return it.count === 1
      ? `Version ${it.version} of subject ${name} was ${how}`
      : `${it.count} versions of subject ${name} were ${how}`;
  },
  schemaRegistered: (name, _, it) => `Version ${it.version} of subject ${name} was registered`,
  shareKeyHot: (name, _, it) =>
    `Records of one key are blocking group ${it.group} in ${name} at offset ${it.offset}`,
  shareRecordsLost: (name, _, it) =>
    `Records of ${name} deleted before group ${it.group} finished them: ${it.count}`,
  shareStateLost: (name, _, it) =>
    `The state of group ${it.group} in ${name} was missing, so it starts again at offset ${it.offset}`,
  shareStartOffsetLowered: (name, _, it) =>
    `The start offset of group ${it.group} in ${name} was lowered from ${it.before} to ${it.after}`,
  tokenCreated: (_, __, it) => `A delegation token of ${it.owner} was created`,
  tokenDeleted: (_, __, it) => `A delegation token of ${it.owner} expired or was revoked`,
  tokenRenewed: (_, __, it) => `A delegation token of ${it.owner} was renewed`,
  topicCreated: name => `Topic ${name} was created`,
  topicDeleted: name => `Topic ${name} was deleted`,
  topicRestored: name => `Topic ${name} was restored from the bucket`,
  transactionAborted: name => `The open transaction of ${name} was aborted`,
  txnMarkerWritten: (name, count, it) =>
    count > 1
      ? `${count} transaction markers were written by an administrator`
      : `${name}: ${it.isCommit ? 'a commit' : 'an abort'} marker was written for producer ${it.producerId}`,
  userChanged: (name, _, it) => `The password of user ${name} was changed (${it.mechanism})`,
  userCreated: (name, _, it) => `User ${name} was created (${it.mechanism})`,
  userDeleted: (name, _, it) => `User ${name} was deleted (${it.mechanism})`,
  voterChanged: (name, _, it) => `Controller ${name}: ${it.before} → ${it.after}`,
} satisfies Record<string, Tell>;
