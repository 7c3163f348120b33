export default {
  title: 'Transactions',
  search: 'Search by ID or topic',
  noMatch: 'No transaction matches',
  open: 'Open transactions',
  noneOpen: 'No transaction is open',
  noneOpenHint: 'Only the transactional IDs that this user may describe are listed.',
  inPartitions: 'Transactions by partition',
  inPartitionsHint:
    'Consumers with isolation.level=read_committed cannot read past the start offset of an open transaction.',
  noneInPartitions: 'No open transaction was found in any partition',
  id: 'Transactional ID',
  state: 'State',
  openFor: 'Open for',
  timeout: 'Timeout',
  producer: 'Producer ID',
  coordinator: 'Coordinator',
  partition: 'Partition',
  partitions: 'Partitions',
  more: (count: number) => `and ${count} more`,
  startOffset: 'Start offset',
  lastRecord: 'Last record',
  action: 'Action',
  statuses: { open: 'open', hanging: 'hanging', unclaimed: 'unclaimed' },
  hanging: (count: number) => (count === 1 ? '1 hanging transaction' : `${count} hanging transactions`),
  hangingHint:
    'No coordinator will end a hanging transaction. It blocks read_committed consumers until you abort it.',
  unclaimedHint:
    'No coordinator reports an unclaimed transaction to this user, so it is unknown whether it hangs. It counts as hanging 15 minutes after its last record, if all coordinators are up and the user may describe the cluster and all transactional IDs.',
  unchecked: (count: number) =>
    count === 1 ? '1 partition was not checked' : `${count} partitions were not checked`,
  uncheckedHint: 'The check requires a partition leader and the Read permission on the topic.',
  cut: (count: number, total: number) =>
    `${count} of ${total} transactions are shown. To list all of them, use “kcli txn”.`,
  abort: 'Abort',
  abortOf: (name: string) => `Abort ${name}`,
  abortTitle: 'Abort transaction',
  abortHint:
    'The transaction is aborted in all its partitions, and read_committed consumers skip its records. The producer is fenced: its next request fails, and the application must create a new producer.',
  abortHangingTitle: 'Abort hanging transaction',
  abortHangingHint:
    'An abort marker is written to this partition only. Consumers with read_committed skip the records of the transaction and continue.',
  aborted: 'aborted',
  producerOf: (id: number) => `Producer ${id}`,
  active: 'active',
  fenced: 'fenced',
  fromOffset: (partition: string, offset: number) => `${partition}, from offset ${offset}`,
  wasAborted: 'The transaction was aborted',
};
