export default {
  healthy: 'The cluster is healthy',
  healthyMeaning: (brokers: string, partitions: string) =>
    `Brokers: ${brokers}. Partitions: ${partitions}. All replicas are in sync.`,
  mayFail: (count: number) =>
    count === 1
      ? 'The quorum tolerates the failure of one node.'
      : `The quorum tolerates the failure of ${count} nodes.`,
  partly: 'The resources visible to this user are healthy',
  partlyMeaning: 'Checking the controllers and disks requires the DESCRIBE permission on the cluster.',
  safe: 'The cluster is degraded, but all partitions are online',
  safeMeaning: 'Every partition has a leader with all acknowledged records. These problems need attention:',
  tight: 'Some writes are rejected',
  tightMeaning: 'Acknowledged records are safe, but partitions under min ISR reject writes with acks=all:',
  broken: (partitions: string) =>
    partitions === '1' ? '1 partition is offline' : `${partitions} partitions are offline`,
  brokenMeaning:
    'An offline partition cannot be read or written until one of its brokers is back. The other partitions remain online.',
  split: 'The nodes may be running as separate clusters',
  splitMeaning: 'A client that lists several of these nodes may connect to a different cluster each time.',
  controller: 'controller',
  leads: 'Leaders',
  keeps: 'Replicas',
  partitions: 'Partitions',
  single: 'not replicated',
  singleHint: 'With a replication factor of 1, a partition is offline whenever its broker is down.',
  more: (count: string) => `Partitions not shown: ${count}. See all topics`,
  noTopics: 'No topics yet',
  noTopicsHint:
    'Create a topic with a replication factor of 3, then stop a broker to watch the failover here:',
  throughput: 'Throughput',
  bytesIn: 'Bytes in',
  bytesOut: 'Bytes out',
  allCharts: 'All charts',
  lately: 'Last failover',
};
