// Written by `npm run types` from crates/web/openapi.json, which explains the fields.

export type BrokerDetail = Broker & {
  configs: Config[];
  unreachable: Unreached[];
};
export type EventSeverity = 'info' | 'warning' | 'error';
export type EndReason = 'limit' | 'end' | 'scanLimit';
export type FieldKind = 'text' | 'json' | 'binary' | 'number' | 'decoded';
export type GroupDetail = GroupFacts & {
  assignmentEpoch: number | null;
  assignor: string;
  groupEpoch: number | null;
  lagSeconds: number | null;
  members: GroupMember[];
  partitions: GroupPartition[];
  unreachable: Unreached[];
};
export type GroupSummary = GroupFacts & {
  members: number | null;
};
export type TimestampType = 'create' | 'append';
export type LineChange = 'same' | 'removed' | 'added';
export type Payload =
  | string
  | {
      base64: string;
    }
  | {
      hex: string;
    };
export type PartitionState = 'offline' | 'underMinIsr' | 'atMinIsr' | 'underReplicated' | 'ok';
export type QuorumRole = 'leader' | 'voter' | 'observer';
export type SearchEvent = KafkaRecord | SearchProgress | SearchEnd | ErrorDetail;
export type TopicConfig = Config & {
  defaultValue: string | null;
};
export type TopicDetail = TopicFacts & {
  configs: TopicConfig[];
  groups: TopicReader[];
  minInSyncReplicas: number | null;
  partitions: TopicPartition[];
  unreachable: Unreached[];
};
export type TopicSummary = TopicFacts & {
  partitions: number;
};

export interface Api {}
export interface AssignedPartition {
  partition: number;
  topic: string;
}
export interface Author {
  clientId?: string | null;
  host?: string | null;
  principal: string;
}
export interface BadLogDir {
  broker: number;
  directory: string;
  error: string;
}
export interface Broker {
  consoleUrl: string | null;
  host: string;
  id: number;
  isDraining: boolean | null;
  isFenced: boolean;
  isSilent: boolean;
  leads: number;
  logDirs: LogDir[];
  port: number;
  rack: string | null;
  replicas: number;
  version: string | null;
}
export interface LogDir {
  broker: number;
  directory: string;
  diskFreeBytes: number | null;
  diskSizeBytes: number | null;
  error: string | null;
  replicaCount: number;
  sizeBytes: number;
}
export interface Config {
  documentation: string | null;
  isDefault: boolean;
  isReadOnly: boolean;
  isSensitive: boolean;
  name: string;
  source: string;
  value: string | null;
}
export interface Unreached {
  node: number;
  why: string;
}
export interface Brokers {
  brokers: Broker[];
  unreachable: Unreached[];
}
export interface Charts {
  everyMs: number;
  series: Series[];
  unreachable: Unreached[];
}
export interface Series {
  name: string;
  node: number;
  points: [number, number | null][];
  unit: string;
}
export interface Cluster {
  brokers: Broker[];
  clusterId: string;
  controller: number;
  health: Health;
  internalTopics: number;
  leaderlessPartitions: number;
  partitions: number;
  topics: number;
  underReplicatedPartitions: number;
  unreachable: Unreached[];
  version: string;
}
export interface Health {
  badLogDirs: BadLogDir[];
  brokersFenced: number[];
  brokersUp: number[];
  isHealthy: boolean;
  missingRecords: MissingRecords[];
  offlinePartitions: number;
  partitions: number;
  quorum: QuorumHealth | null;
  reasons: Reason[];
  troubles: string[];
  underMinIsrPartitions: number;
  underReplicatedPartitions: number;
  warnings: Reason[];
}
export interface MissingRecords {
  broker: number;
  endOffset: number;
  fromOffset: number;
  partition: number;
  topic: string;
}
export interface QuorumHealth {
  laggingVoters: number[];
  leader: number | null;
  leaderEpoch: number;
  margin: number;
  voters: number[];
}
export interface Reason {
  code: string;
  message: string;
  remedy?: string;
}
export interface ClusterEvent {
  about: string;
  at: number;
  by?: Author | null;
  code: string;
  details: {
    [k: string]: unknown;
  };
  id: string;
  message: string;
  node: number;
  severity: EventSeverity;
}
export interface ConfigChanges {
  dryRun?: boolean;
  set?: {
    [k: string]: string;
  };
  unset?: string[];
}
export interface Created {
  name: string;
  partitions: number;
  replicationFactor: number;
}
export interface ErrorBody {
  error: ErrorDetail;
}
export interface ErrorDetail {
  hints: string[];
  kafkaError?: string | null;
  message: string;
}
export interface Events {
  events: ClusterEvent[];
  more: boolean;
  unreachable: Unreached[];
}
export interface GroupFacts {
  coordinator: number;
  group: string;
  protocolType: string;
  state: string;
  topics: string[];
  totalLag: number | null;
  type: string;
  unknownPartitions: number;
}
export interface GroupMember {
  clientId: string;
  host: string;
  instanceId: string | null;
  memberId: string;
  partitions: AssignedPartition[];
}
export interface GroupPartition {
  clientId: string | null;
  committed: number | null;
  host: string | null;
  instanceId: string | null;
  lag: number | null;
  lagSeconds: number | null;
  leaderEpoch: number | null;
  logEnd: number | null;
  memberId: string | null;
  metadata: string | null;
  partition: number;
  topic: string;
}
export interface Groups {
  groups: GroupSummary[];
  unreachable: Unreached[];
}
export interface KafkaRecord {
  headerCount: number;
  headers: RecordHeader[];
  key: RecordField | null;
  offset: number;
  partition: number;
  timestamp: number;
  timestampType: TimestampType;
  value: RecordField | null;
}
export interface RecordHeader {
  name: string;
  value: RecordField | null;
}
export interface RecordField {
  as: string | null;
  isCut: boolean;
  kind: FieldKind;
  schemaId: number | null;
  sizeBytes: number;
  text: string;
}
export interface LagHistory {
  everyMs: number;
  points: LagPoint[];
  unreachable: Unreached[];
}
export interface LagPoint {
  at: number;
  lag: number | null;
  lagSeconds: number | null;
}
export interface Login {
  password: string;
  user: string;
}
export interface MorePartitions {
  dryRun?: boolean;
  to: number;
}
export interface NewHeader {
  name: string;
  value?: Payload | null;
}
export interface NewTopic {
  configs?: {
    [k: string]: string;
  };
  dryRun?: boolean;
  name: string;
  partitions?: number | null;
  replicationFactor?: number | null;
}
export interface PartitionList {
  partitions: PartitionOfTopic[];
  total: number;
  unreachable: Unreached[];
}
export interface PartitionOfTopic {
  inSyncReplicas: number[];
  leader: number;
  leaderEpoch: number;
  offlineReplicas: number[];
  partition: number;
  replicas: number[];
  state: PartitionState;
  topic: string;
}
export interface Produce {
  headers?: NewHeader[];
  key?: Payload | null;
  partition?: number | null;
  repeat?: number | null;
  value?: Payload | null;
}
export interface Produced {
  count: number;
  offset: number;
  partition: number;
  timestamp: number;
}
export interface Purge {
  before?: string | null;
  dryRun?: boolean;
  partitions?: number[] | null;
}
export interface Purged {
  isApplied: boolean;
  partitions: PurgedPartition[];
}
export interface PurgedPartition {
  after: number | null;
  before: number | null;
  error: string | null;
  partition: number;
}
export interface Quorum {
  highWatermark: number;
  leader: number;
  leaderEpoch: number;
  maxFollowerLag: number;
  maxFollowerLagMs: number;
  mayFail: number;
  observers: number[];
  replicas: QuorumReplica[];
  unreachable: Unreached[];
  voters: number[];
}
export interface QuorumReplica {
  lag: number;
  lastCaughtUpMs: number | null;
  lastFetchMs: number | null;
  logEnd: number;
  node: number;
  role: QuorumRole;
}
export interface Reset {
  dryRun?: boolean;
  to: string;
  topics?: ResetTopic[] | null;
}
export interface ResetTopic {
  partitions?: number[] | null;
  topic: string;
}
export interface ResetDone {
  hasMembers: boolean;
  isApplied: boolean;
  partitions: ResetPartition[];
}
export interface ResetPartition {
  after: number | null;
  before: number | null;
  error: string | null;
  logEnd: number | null;
  partition: number;
  topic: string;
}
export interface SchemaLine {
  change: LineChange;
  text: string;
}
export interface SearchEnd {
  next: string | null;
  previous: string | null;
  reason: EndReason;
}
export interface SearchProgress {
  missingPartitions: number[];
  remaining: number | null;
  scanned: number;
  scannedBytes: number;
  skipped: number;
  unreachable: Unreached[];
}
export interface Session {
  canLogIn: boolean;
  mayWrite: boolean;
  mustLogIn: boolean;
  nodeId: number;
  reason?: string | null;
  user: string | null;
  version: string;
}
export interface SubjectDetail {
  against: number | null;
  compatibility: string;
  id: number;
  lines: SchemaLine[];
  schemaType: string;
  version: number;
  versions: number[];
}
export interface SubjectSummary {
  compatibility: string;
  id: number;
  schemaType: string;
  subject: string;
  version: number;
}
export interface Subjects {
  isOn: boolean;
  subjects: SubjectSummary[];
}
export interface TopicFacts {
  cleanupPolicy: string | null;
  id: string;
  isInternal: boolean;
  leaderless: number;
  name: string;
  records: number | null;
  replicationFactor: number;
  sizeBytes: number | null;
  state: PartitionState;
  underReplicated: number;
}
export interface TopicReader {
  group: string;
  lag: number | null;
  state: string;
}
export interface TopicPartition {
  earliest: number | null;
  eligibleLeaderReplicas: number[];
  inSyncReplicas: number[];
  latest: number | null;
  leader: number;
  leaderEpoch: number;
  offlineReplicas: number[];
  partition: number;
  replicas: number[];
  sizeBytes: number | null;
  state: PartitionState;
}
export interface Topics {
  topics: TopicSummary[];
  unreachable: Unreached[];
}
