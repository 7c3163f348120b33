// Written by `npm run types` from crates/web/openapi.json, which explains the fields.

export type AuthorizationBasis =
  'superUser' | 'allowAcl' | 'denyAcl' | 'noMatchingAcl' | 'noAcl' | 'topicWrite';
export type BalanceGoal =
  | 'evacuation'
  | 'disk-space'
  | 'rack-spread'
  | 'leader-racks'
  | 'leader-traffic'
  | 'replica-counts'
  | 'disk-usage';
export type BalanceMode = 'off' | 'advise' | 'heal' | 'auto';
export type PlacementRole = 'open' | 'away' | 'full' | 'leaving' | 'dead';
export type StepKind = 'reorder' | 'move' | 'move-to-directory' | 'cancel';
export type BrokerConfig = Config & {
  isClusterWide: boolean;
  synonyms: ConfigSynonym[];
};
export type BrokerDetail = Broker & {
  configs: BrokerConfig[];
  unreachable: Unreached[];
};
export type EventSeverity = 'info' | 'warning' | 'error';
export type RecordDeletionKind = 'olderThan' | 'beyondSize' | 'compaction' | 'tombstones' | 'remote';
export type CopiedRecordPart = 'key' | 'value' | 'headers' | 'keySchema' | 'valueSchema';
export type CostItemKind =
  'produce' | 'replication' | 'fetch' | 'disks' | 'bucket' | 'softDelete' | 'bucketWrites' | 'bucketReads';
export type CostSavingKind = 'localReads' | 'tiering' | 'bucketReplication' | 'localWrites' | 'noSoftDelete';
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
export type MirrorRunnerView = 'raudal' | 'mirrorMaker' | 'noProcess' | 'unknown';
export type MirrorStateView = 'running' | 'failing' | 'unresponsive' | 'stopped' | 'unknown';
export type MirrorTopicStateView =
  'copying' | 'stalled' | 'frozen' | 'promoted' | 'dropped' | 'stopped' | 'unknown';
export type Payload =
  | string
  | {
      base64: string;
    }
  | {
      hex: string;
    };
export type PartitionState = 'offline' | 'underMinIsr' | 'atMinIsr' | 'underReplicated' | 'ok';
export type PartitionTransactionStatus = 'hanging' | 'unclaimed' | 'open';
export type QuorumRole = 'leader' | 'voter' | 'observer';
export type SearchEvent = KafkaRecord | SearchProgress | SearchEnd | ErrorDetail;
export type TopicConfig = Config & {
  defaultValue: string | null;
  readableDefaultValue: string | null;
};
export type TopicDetail = TopicFacts & {
  configs: TopicConfig[];
  errors: string[];
  groups: TopicReader[];
  minInSyncReplicas: number | null;
  partitions: TopicPartition[];
  unreachable: Unreached[];
};
export type TopicSummary = TopicFacts & {
  partitions: number;
};

export interface Api {}
export interface AclCreationRequest {
  dryRun?: boolean;
  host?: string | null;
  patternType: string;
  permission: string;
  principal: string;
  resources: AclResourceRequest[];
}
export interface AclResourceRequest {
  operations: string[];
  resourceName?: string | null;
  resourceType: string;
}
export interface AclCreationResponse {
  created: AclView[];
  existing: AclView[];
  warnings: AclWarningView[];
}
export interface AclView {
  host: string;
  operation: string;
  patternType: string;
  permission: string;
  principal: string;
  resourceName: string;
  resourceType: string;
}
export interface AclWarningView {
  acl: AclView;
  hint: string;
  message: string;
}
export interface AclDeletionRequest {
  acls: AclView[];
}
export interface AclListView {
  acls: AclView[];
  allowsWithoutAcl: boolean;
  hasAuthorizer: boolean;
  mayAlter: boolean;
  resourceTypes: AclResourceTypeView[];
  warnings: AclWarningView[];
}
export interface AclResourceTypeView {
  consumer: string[];
  name: string;
  operations: string[];
  producer: string[];
}
export interface AssignedPartition {
  partition: number;
  topic: string;
}
export interface Author {
  clientId?: string | null;
  host?: string | null;
  principal: string;
}
export interface AuthorizationView {
  acl: AclView | null;
  basis: AuthorizationBasis;
  dependsOnGroups: boolean;
  dependsOnHost: boolean;
  isAllowed: boolean;
  isGrantedOnCluster: boolean;
}
export interface BadLogDir {
  broker: number;
  directory: string;
  error: string;
}
export interface BalanceStatus {
  brokers: BrokerBalance[];
  bytesPerSecond: number;
  diskPercent: number;
  mode: BalanceMode;
  moveCount: number;
  moves: OngoingMove[];
  pinnedCount: number;
  stepBytes: number;
  stepCount: number;
  steps: StepDescription[];
  unmet: UnmetGoal[];
  waiting: string[];
}
export interface BrokerBalance {
  bytes: number;
  bytesIn: number;
  bytesOut: number;
  directories: DirectoryBalance[];
  id: number;
  leaders: number;
  rack?: string | null;
  replicas: number;
  role: PlacementRole;
}
export interface DirectoryBalance {
  capacityBytes: number;
  isCordoned: boolean;
  path: string;
  usedBytes: number;
}
export interface OngoingMove {
  bytes: number;
  copiedBytes: number;
  directory?: string | null;
  from: number[];
  partition: number;
  reason: string;
  to: number[];
  topic: string;
}
export interface StepDescription {
  bytes: number;
  directory?: string | null;
  from: number[];
  goal: BalanceGoal;
  kind: StepKind;
  partition: number;
  reason: string;
  to: number[];
  topic: string;
}
export interface UnmetGoal {
  broker?: number | null;
  goal: BalanceGoal;
  reason: string;
}
export interface BlockedGroupsView {
  groups: BlockedShareGroup[];
  unreachable: Unreached[];
}
export interface BlockedShareGroup {
  cause: string;
  group: string;
}
export interface Unreached {
  node: number;
  why: string;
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
  isIgnored: boolean;
  isReadOnly: boolean;
  isSensitive: boolean;
  name: string;
  readableValue: string | null;
  source: string;
  value: string | null;
}
export interface ConfigSynonym {
  name: string;
  readableValue: string | null;
  source: string;
  value: string | null;
}
export interface BrokerForecast {
  after: ForecastLoad;
  before: ForecastLoad;
  id: number;
  isDown: boolean;
  rack?: string | null;
  settled: ForecastLoad;
}
export interface ForecastLoad {
  bytes?: number | null;
  bytesIn?: number | null;
  bytesOut?: number | null;
  diskPercent?: number | null;
  leaders: number;
  replicas: number;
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
export interface CloudPrices {
  bucketPrice?: number;
  diskPrice?: number;
  readPrice?: number;
  softDeleteDays?: number;
  writePrice?: number;
  zonePrice?: number;
}
export interface Cluster {
  brokers: Broker[];
  clusterId: string;
  controller: number;
  health: Health;
  internalTopics: number;
  leaderlessPartitions: number;
  partitions: number;
  tieredStorage: TieredStorage | null;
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
  margin: number | null;
  marginTopic: string | null;
  mayOmitTopics: boolean;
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
  nodes?: number[];
  racks?: string[];
  remedy?: string;
}
export interface TieredStorage {
  bucket: string | null;
  restorableAt: number | null;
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
  preview?: boolean;
  set?: {
    [k: string]: string;
  };
  unset?: string[];
}
export interface ConfigPreviewView {
  deletions: RecordDeletionView[] | null;
  readableValues: {
    [k: string]: string;
  };
}
export interface RecordDeletionView {
  kind: RecordDeletionKind;
  limit: number | null;
  topicCount: number;
  topics: string[];
}
export interface ConnectionListView {
  connections: MeasuredConnection[];
  total: number;
  unreachable: Unreached[];
}
export interface MeasuredConnection {
  address: string;
  broker: number;
  bytesIn: number;
  bytesInPerSecond: number | null;
  bytesOut: number;
  bytesOutPerSecond: number | null;
  clientId: string | null;
  id: number;
  listener: string;
  openedAt: number;
  principal: string | null;
  requests: number;
  requestsPerSecond: number | null;
  softwareName: string | null;
  softwareVersion: string | null;
}
export interface ConsumersNotRedirected {
  clients: string[];
  cost: number;
}
export interface CoordinatorForecast {
  leaderChanges: number;
  partitionCount: number;
  service: string;
  topic: string;
  unavailable: number[];
}
export interface CostEstimate {
  items: CostItem[];
  notRedirected: ConsumersNotRedirected;
  prices: CloudPrices;
  savings: CostSaving[];
  total: number;
  unknownZonePercent: number;
  windowSeconds: number;
  zoneCount: number;
}
export interface CostItem {
  cost: number;
  kind: CostItemKind;
  price: number;
  quantity: number;
}
export interface CostSaving {
  kind: CostSavingKind;
  saving: number;
  setting: string;
}
export interface CostView {
  estimate: CostEstimate;
  unreachable: Unreached[];
}
export interface Created {
  name: string;
  partitions: number;
  replicationFactor: number;
}
export interface DeletedOffset {
  error: string | null;
  partition: number;
  topic: string;
}
export interface DeletedOffsets {
  partitions: DeletedOffset[];
}
export interface EntityQuotasView {
  entity: QuotaEntityView;
  limits: QuotaLimitView[];
}
export interface QuotaEntityView {
  clientId?: QuotaEntityName | null;
  ip?: QuotaEntityName | null;
  user?: QuotaEntityName | null;
}
export interface QuotaEntityName {
  name: string | null;
}
export interface QuotaLimitView {
  key: string;
  text: string;
  value: number;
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
  tasks: MemberTasks | null;
}
export interface MemberTasks {
  active: string[];
  endpoint: string | null;
  processId: string;
  standby: string[];
  warmup: string[];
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
  memberCount: number;
  memberId: string | null;
  metadata: string | null;
  partition: number;
  startOffset: number | null;
  topic: string;
}
export interface Groups {
  errors: string[];
  groups: GroupSummary[];
  matching: number;
  total: number;
  unreachable: Unreached[];
}
export interface InFlight {
  isTruncated: boolean;
  ranges: InFlightRange[];
  unreachable: Unreached[];
}
export interface InFlightRange {
  clientHost: string | null;
  clientId: string | null;
  deliveryCount: number;
  firstOffset: number;
  heldMs: number | null;
  lastOffset: number;
  memberId: string | null;
  partition: number;
  remainingMs: number | null;
  state: string;
  topic: string;
}
export interface IncompleteLogout {
  reason: string;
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
  decoded?: SchemaContentView | null;
  isCut: boolean;
  kind: FieldKind;
  schemaId: number | null;
  sizeBytes: number;
  text: string;
}
export interface SchemaContentView {
  error: string | null;
  isCut: boolean;
  json: string | null;
  schemaId: string;
  schemaType: string | null;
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
export interface MirrorListView {
  mirrors: MirrorView[];
  omitted: number;
  unreachable: Unreached[];
}
export interface MirrorView {
  group: string;
  lag: number | null;
  partitionCount: number | null;
  partitions: MirrorPartitionView[];
  positionTopic: string;
  problems: string[];
  readError: string | null;
  reportedAtMs: number | null;
  runBy: MirrorRunnerView;
  source: string;
  state: MirrorStateView;
  topicCount: number | null;
  topics: MirrorTopicView[];
  unknownLagCount: number;
}
export interface MirrorPartitionView {
  copiedEnd: number;
  isDropped: boolean;
  lag: number | null;
  partition: number;
  storedAtMs: number;
  topic: string;
  trouble: string | null;
}
export interface MirrorTopicView {
  lag: number | null;
  name: string;
  partitionCount: number;
  preservesOffsets: boolean;
  state: MirrorTopicStateView;
  trouble: string | null;
  unknownLagCount: number;
}
export interface MorePartitions {
  dryRun?: boolean;
  to: number;
}
export interface MoveForecast {
  bytes?: number | null;
  bytesPerSecond: number;
  isTruncated: boolean;
  obstacles: string[];
  replicas: number;
  seconds?: number | null;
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
export interface PartitionImpact {
  lost: PartitionSample;
  offline: PartitionSample;
  readOnly: PartitionSample;
  singleReplica: PartitionSample;
  uncleanElection: PartitionSample;
}
export interface PartitionSample {
  count: number;
  names: string[];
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
export interface PartitionReplicaChange {
  from: number[];
  partition: number;
  to: number[];
}
export interface PartitionTransactionListView {
  errors: string[];
  total: number;
  transactions: PartitionTransactionView[];
  uncheckedPartitions: number;
  unreachable: Unreached[];
}
export interface PartitionTransactionView {
  lastTimestampMs: number;
  partition: number;
  producerId: number;
  startOffset: number;
  status: PartitionTransactionStatus;
  topic: string;
  transactionalId: string | null;
}
export interface PermissionsView {
  operations: string[];
}
export interface Produce {
  copyFrom?: RecordCopySource | null;
  headers?: NewHeader[];
  key?: Payload | null;
  keySubject?: string | null;
  partition?: number | null;
  repeat?: number | null;
  value?: Payload | null;
  valueSubject?: string | null;
}
export interface RecordCopySource {
  offset: number;
  partition: number;
  parts: CopiedRecordPart[];
  topic: string;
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
export interface QuorumForecast {
  aliveAfter: number;
  aliveBefore: number;
  hasMajority: boolean;
  voters: number;
}
export interface QuotaChangeRequest {
  dryRun?: boolean;
  entity: QuotaEntityView;
  set?: {
    [k: string]: string;
  };
  unset?: string[];
}
export interface QuotaChangeResponse {
  changes: QuotaChangeView[];
}
export interface QuotaChangeView {
  after: string | null;
  before: string | null;
  key: string;
}
export interface QuotaListView {
  mayAlter: boolean;
  quotas: EntityQuotasView[];
}
export interface ReassignmentListView {
  reassignments: ReassignmentView[];
  unreachable: Unreached[];
}
export interface ReassignmentView {
  copiedBytes: number | null;
  from: number[];
  partition: number;
  to: number[];
  topic: string;
  totalBytes: number | null;
}
export interface ReassignmentPlanRequest {
  exclude?: number[];
  partitions?: number[] | null;
  replicationFactor: number;
}
export interface ReassignmentPlanView {
  copyBytes: number | null;
  partitions: PartitionReplicaChange[];
}
export interface ReassignmentResultView {
  error: string | null;
  partition: number;
  topic: string;
}
export interface ReassignmentResults {
  partitions: ReassignmentResultView[];
  warnings: string[];
}
export interface ReassignmentsRequest {
  partitions: PartitionReplicaChange[];
}
export interface RedriveRequest {
  dryRun?: boolean;
  limit?: number | null;
}
export interface RedriveResponse {
  deadLetterTopic: string;
  error: ErrorDetail | null;
  isApplied: boolean;
  isComplete: boolean;
  notes: string[];
  ofOtherGroups: number;
  otherGroups: string[];
  partitions: RedrivenPartition[];
  withoutHeaders: number;
}
export interface RedrivenPartition {
  aborted: number;
  duplicates: number;
  kept: number;
  missing: number;
  partition: number;
  records: number;
  topic: string;
}
export interface RegisterSchemaRequest {
  dryRun?: boolean;
  references?: SchemaReferenceView[];
  schema: string;
  schemaType: string;
}
export interface SchemaReferenceView {
  name: string;
  subject: string;
  version: number;
}
export interface RegisterSchemaResponse {
  against: number | null;
  compatibility: string;
  lines: SchemaLine[];
  reasons: string[];
  version: number | null;
  warnings: string[];
}
export interface SchemaLine {
  change: LineChange;
  text: string;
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
export interface ScenarioForecast {
  brokers: BrokerForecast[];
  coordinators: CoordinatorForecast[];
  leaderChanges: number;
  moves?: MoveForecast | null;
  name: string;
  notes: string[];
  partitions: PartitionImpact;
  problems: string[];
  quorum: QuorumForecast;
}
export interface ScramCredentialView {
  iterations: number;
  mechanism: string;
}
export interface ScramPasswordRequest {
  mechanism: string;
  name: string;
  password: string;
}
export interface ScramUserListView {
  enabledMechanisms: string[];
  mayAlter: boolean;
  users: ScramUserView[];
}
export interface ScramUserView {
  credentials: ScramCredentialView[];
  name: string;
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
  undecoded: number;
  unreachable: Unreached[];
}
export interface Session {
  canLogIn: boolean;
  clusterId: string | null;
  mayWrite: boolean;
  mustLogIn: boolean;
  nodeId: number;
  reason?: string | null;
  singleSignOn?: SingleSignOn | null;
  user: string | null;
  version: string;
}
export interface SingleSignOn {
  error: string | null;
  url: string;
}
export interface SetCompatibilityRequest {
  compatibility: string;
}
export interface SubjectDetail {
  against: number | null;
  compatibility: string;
  id: number;
  lines: SchemaLine[];
  references: SchemaReferenceView[];
  schema: string;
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
  defaultCompatibility: string | null;
  isOn: boolean;
  subjects: SubjectSummary[];
}
export interface Tiering {
  lagBytes: number | null;
  localBytes: number | null;
  mode: string | null;
  remoteBytes: number | null;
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
  tiering: Tiering | null;
  underReplicated: number;
}
export interface TopicReader {
  group: string;
  lag: number | null;
  state: string;
  unknownPartitions: number;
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
  tiering: Tiering | null;
}
export interface TopicTraffic {
  bytesPerSecond: number | null;
  name: string;
  recordsPerSecond: number | null;
}
export interface Topics {
  topics: TopicSummary[];
  unreachable: Unreached[];
}
export interface Traffic {
  topics: TopicTraffic[];
  unreachable: Unreached[];
}
export interface TransactionListView {
  errors: string[];
  total: number | null;
  transactions: TransactionView[];
  unreachable: Unreached[];
}
export interface TransactionView {
  coordinator: number;
  mayAbort: boolean;
  partitionCount: number;
  partitions: string[];
  producerId: number;
  startTimeMs: number | null;
  state: string;
  timeoutMs: number;
  transactionalId: string;
}
export interface WhatIfResponse {
  existing: PartitionImpact;
  scenarios: ScenarioForecast[];
  singlePointsOfFailure: string[];
}
