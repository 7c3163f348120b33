export default {
  healthy: 'The cluster is healthy',
  healthyMeaning: (brokers: string, partitions: string) =>
    `${brokers} brokers keep ${partitions} partitions, and each of them has all its copies.`,
  mayFail: (count: number) =>
    count === 1
      ? 'One node may fail, and another takes over.'
      : `${count} nodes may fail, and others take over.`,
  partly: 'What this user may see is healthy',
  partlyMeaning: 'The state of controllers and disks needs the permission DESCRIBE on the cluster.',
  safe: 'Everything can be read and written',
  safeMeaning:
    'Every partition has a leader that has all confirmed records. Something is missing in reserve:',
  tight: 'Some writes are refused',
  tightMeaning:
    'What is confirmed is safe. Where too few copies are in sync, the cluster confirms nothing new:',
  broken: (partitions: string) =>
    partitions === '1'
      ? 'One partition cannot be read or written'
      : `${partitions} partitions cannot be read or written`,
  brokenMeaning: 'They need one of their brokers back. The others go on as always.',
  split: 'The nodes may be running as separate clusters',
  splitMeaning: 'A client that lists several of these nodes may connect to a different cluster each time.',
  controller: 'controller',
  leads: 'leads',
  keeps: 'keeps',
  partitions: 'Partitions',
  single: 'only one copy',
  singleHint: 'With a single copy, the partition stops when its broker does.',
  more: (count: string) => `and ${count} more partitions: all topics`,
  noTopics: 'No topics yet',
  noTopicsHint: 'Create one with three copies, then stop a broker and look at this page:',
  throughput: 'Throughput',
  bytesIn: 'Written',
  bytesOut: 'Read',
  allCharts: 'All charts',
  lately: 'Last failover',
};
