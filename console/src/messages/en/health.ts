const partitions = (count: string) => (count === '1' ? '1 partition' : `${count} partitions`);

/** Why a cluster is unhealthy, in words: what is the case, what it means, what to do. By the codes of `kcli cluster health`. */
const reasons: Record<
  string,
  { title: (count: string, nodes: string) => string; meaning: string; remedy: string }
> = {
  brokerFenced: {
    title: (_, nodes) => `Down: broker ${nodes}`,
    meaning: 'The controller has not heard from it and has given its partitions other leaders.',
    remedy: 'Start it again. It copies by itself what it missed.',
  },
  brokerUnreachable: {
    title: (_, nodes) => `Does not answer: broker ${nodes || '?'}`,
    meaning: 'The cluster counts on it, but it cannot be asked from here.',
    remedy: 'Look at its log and at the network between the brokers.',
  },
  voterLagging: {
    title: (_, nodes) => `Missing in the quorum: controller ${nodes}`,
    meaning: 'The other controllers decide without it. One less may fail.',
    remedy: 'Start it again. It catches up by itself.',
  },
  quorumLeaderless: {
    title: () => 'No controller leads',
    meaning:
      'More than half of the controllers have to be alive. Until then no leader is elected and nothing can be created.',
    remedy: 'Start controllers until more than half are up.',
  },
  quorumUnreachable: {
    title: () => 'The controllers do not answer',
    meaning: 'Brokers go on with the leaders they have, but none can be replaced.',
    remedy: 'Start controllers until more than half are up.',
  },
  votersNoMajority: {
    title: () => 'The quorum lacks a majority of the configured voters',
    meaning:
      'controller.quorum.voters determines the voters only when a cluster is created. Editing it does not merge nodes that have run alone.',
    remedy:
      'If you changed the voters on purpose, update controller.quorum.voters. During a restore, wait for the other controllers. If the nodes ran as separate clusters, keep one: start it first, then start the other nodes with new, empty log.dirs, and run “kcli quorum add-voter” for each.',
  },
  votersDiffer: {
    title: () => 'Warning: the configured voters differ from the quorum',
    meaning:
      'This is expected after a voter was added or removed. The cluster uses the voters that the quorum has stored.',
    remedy:
      'Update the configuration of every node, or change the quorum with “kcli quorum add-voter” and “remove-voter”. A node that has run alone joins another cluster only with new, empty log.dirs.',
  },
  partitionOffline: {
    title: count => `Without a leader: ${partitions(count)}`,
    meaning: 'No replica that has everything is alive. Nothing can be read or written there.',
    remedy: 'Start one of their brokers again. The partitions list shows which.',
  },
  partitionUnderMinIsr: {
    title: count => `Too few copies: ${partitions(count)}`,
    meaning:
      'Fewer are in sync than min.insync.replicas asks for. Producers with acks=all are refused, so that nothing is confirmed that could be lost.',
    remedy: 'Start the missing brokers again.',
  },
  partitionUnderReplicated: {
    title: count => `One copy less: ${partitions(count)}`,
    meaning: 'They can be read and written. The missing copy is made up for as soon as its broker is back.',
    remedy: 'Nothing but bringing the broker back.',
  },
  diskFull: {
    title: () => 'A disk is full',
    meaning: 'The broker takes no more records for the partitions on it.',
    remedy: 'Make room: delete topics or shorten retention.ms, or give it a larger disk.',
  },
  logDirOffline: {
    title: () => 'A disk does not work',
    meaning: 'Its partitions are led by other brokers.',
    remedy: 'Replace the disk and start the broker again. It copies everything anew.',
  },
  recoveryBlocked: {
    title: () => 'Partitions cannot be recovered automatically',
    meaning: 'After a restore or a power cut, no replica is known to have all acknowledged records.',
    remedy:
      'Start all brokers. If that is not enough, kcli partition elect-unclean elects a leader and may lose records.',
  },
  recordsDiscarded: {
    title: () => 'A broker has discarded records',
    meaning: 'It has truncated or set aside records that the leader lacks.',
    remedy:
      'Export what you need with kcli debug dump-log --events, then remove the folder discarded from its log directories.',
  },
  recordsMissing: {
    title: () => 'Files of a log are gone',
    meaning: 'A replica lacks records that it once had.',
    remedy: 'Look below at which ones. Other replicas may still have them.',
  },
};

export default {
  reasons,
  other: 'Something else',
  details: 'In detail',
};
