/** Kafka's words, explained on hover: `<Term of="isr">ISR</Term>`. */
export default {
  broker: 'A server that stores partitions and serves producers and consumers.',
  brokerState:
    'Down: the controller has fenced the broker. Unreachable: it is not fenced, but does not respond to the broker that serves this page. Shutting down: it is moving its leadership to other brokers.',
  controller:
    'The node that manages the cluster metadata: which topics exist, which brokers are alive and which broker leads each partition. If it fails, another controller takes over.',
  topic: 'A named stream of records, split into partitions.',
  partition:
    'An ordered log that holds part of a topic’s records. Each partition has one leader and can have replicas on other brokers.',
  leader:
    'The leader is the replica that accepts all writes to a partition. The other replicas, its followers, copy from it.',
  replica: 'A copy of a partition on one broker.',
  replicationFactor: 'The number of copies (replicas) of each partition, each on a different broker.',
  partitionState:
    'Under-replicated: a replica is out of sync. At min ISR: one more failure stops writes with acks=all. Under min ISR: such writes are rejected. Offline: there is no leader, so nothing can be read or written.',
  isr: 'A replica is a copy of a partition. The in-sync replicas (ISR) have every acknowledged record, so any of them can become the leader without data loss.',
  minIsr:
    'The minimum number of in-sync replicas (ISR). With fewer, writes with acks=all are rejected, so that no record that could be lost is acknowledged.',
  offset: 'An offset is the position of a record in its partition. It never changes.',
  logStart: 'The offset of the oldest record that can be read. It advances when records are deleted.',
  logEnd: 'The offset that the next record will get.',
  highWatermark: 'The offset up to which the log is replicated and committed. Readers see nothing beyond it.',
  epoch:
    'A number that increases with each leader election, so that requests from a former leader are recognised and rejected.',
  fenced:
    'The controller has excluded the broker because its heartbeats stopped. The broker leads no partitions until it is back.',
  unfenced:
    'The controller has readmitted the broker, so its replicas can rejoin the ISR and lead partitions.',
  draining: 'In a controlled shutdown, a broker moves its leadership to other brokers before it stops.',
  quorum: 'The controllers that vote. A metadata change is committed when a majority has written it to disk.',
  voter:
    'A voter is a controller that counts towards the majority. An observer replicates the metadata log but does not vote.',
  observer: 'A node that replicates the metadata log but does not vote.',
  followerLag: 'The number of metadata records by which a node is behind the leader of the quorum.',
  lag: 'The number of records that the group has yet to consume.',
  lagSeconds: 'The age of the oldest record that the group has yet to consume.',
  group: 'Consumers that share the partitions of a topic. The cluster stores how far the group has read.',
  groupState:
    'Stable: every member has its partitions. Rebalancing: the partitions are being reassigned among the members. Empty: the group has no members.',
  protocol:
    'The group protocol and the partition assignor. With “classic”, a member assigns the partitions. With “consumer” (KIP-848), the broker does.',
  memberId: 'The ID of the consumer within its group. For a static member, this is its group.instance.id.',
  committed: 'The position that the group has saved. Its consumers resume from here, even after a restart.',
  groupType:
    'Classic and consumer groups give each partition to one member. A share group hands out single records, like a queue. A streams group assigns the tasks of a Kafka Streams application.',
  shareStart: 'All records below this offset are finished: accepted, rejected, or delivered too often.',
  remaining: 'The time until the acquisition lock expires or, for released records, until the back-off ends.',
  task: 'The work of one subtopology on one partition. 0_3 is subtopology 0 on partition 3.',
  coordinator: 'The broker that manages the members and the committed offsets of this group.',
  underReplicated:
    'Some replicas are offline or out of sync. The data is available, but with less redundancy.',
  underMinIsr:
    'Fewer replicas are in sync than min.insync.replicas requires, so writes with acks=all are rejected.',
  offline: 'The partition has no leader, so it cannot be read or written.',
  retention:
    'How long, or up to what size, records are kept. A compacted topic keeps the latest record of each key.',
  tieringMode:
    'Tiered: old records leave the disks and are read from the bucket. Copied: the whole log stays on the disks, and the bucket has a backup of it.',
  localBytes: 'The size on the brokers’ disks, without replication.',
  remoteBytes: 'The size in the tiered storage bucket. Recent records can be both there and on the disks.',
  lagBytes:
    'The size of the closed segments that are not in the bucket yet. The active segment is not counted.',
  restorableAt:
    'The bucket has the metadata and the records of all uploaded topics up to this time. It is unknown while a partition is offline or a broker reports none, and without the DESCRIBE permission on the cluster.',
  rack: 'The location of the broker, such as a rack or a zone. Replicas are spread across racks.',
  subject:
    'The name under which the versions of a schema are registered, usually the topic name followed by -key or -value.',
  compatibility:
    'The rule that a new schema version must satisfy. With BACKWARD, it must be able to read records written with the previous version.',
  p99: 'The 99th percentile: 99 of 100 requests took at most this long.',
};
