const partitions = (count: string, state: string) =>
  `${count} ${state} ${count === '1' ? 'partition' : 'partitions'}`;

/** Why a cluster is unhealthy, in words: what is the case, what it means, what to do. By the codes of `kcli cluster health`. */
const reasons: Record<
  string,
  { title: (count: string, nodes: string, racks: string[]) => string; meaning: string; remedy: string }
> = {
  rackUnhealthy: {
    title: (_, _nodes, racks) =>
      racks.length > 1 ? `Racks ${racks.join(', ')} are unhealthy` : `Rack ${racks[0]} is unhealthy`,
    meaning: 'All brokers of the rack are fenced, unreachable or demoted.',
    remedy: 'Check the network and the machines of that rack or zone.',
  },
  brokerFenced: {
    title: (_, nodes) =>
      nodes.includes(',') ? `Brokers ${nodes} are down (fenced)` : `Broker ${nodes} is down (fenced)`,
    meaning:
      'The controller receives no heartbeats from a fenced broker and moves its leadership to other replicas.',
    remedy: 'Restart the broker. Its replicas catch up automatically.',
  },
  brokerInMaintenance: {
    title: (_, nodes) =>
      nodes.includes(',') ? `Brokers ${nodes} are in maintenance` : `Broker ${nodes} is in maintenance`,
    meaning: 'A broker in maintenance leaves the ISRs that can spare it, so that no write waits for it.',
    remedy: 'The maintenance ends by itself at the time that the details name.',
  },
  brokerDemoted: {
    title: (_, nodes) =>
      nodes.includes(',') ? `Brokers ${nodes} are demoted` : `Broker ${nodes} is demoted`,
    meaning:
      'A demoted broker has a fault, so other replicas lead its partitions. It stays in the ISRs while it keeps up.',
    remedy: 'Repair the cause that the details name. The broker is then reinstated automatically.',
  },
  linksStalling: {
    title: (_, nodes, racks) => {
      if (racks.length > 1) return `Connections between racks ${racks.join(' and ')} stall`;
      if (racks.length > 0) return `Connections of rack ${racks[0]} stall`;
      return nodes.includes(',')
        ? `Connections between brokers ${nodes} stall`
        : `Connections of broker ${nodes} stall`;
    },
    meaning: 'Replication has paused in the last 30 seconds, which delays writes.',
    remedy:
      'Check for packet loss, firewall rules, a wrong MTU and overload, and check advertised.listeners.',
  },
  interBrokerAddressShared: {
    title: (_, nodes) => `Brokers ${nodes} have the same inter-broker address`,
    meaning: 'The other brokers can replicate to only one of them.',
    remedy: 'Give each broker its own address in advertised.listeners.',
  },
  shareGroupBlocked: {
    title: count => (count === '1' ? 'A share group is blocked' : 'Several share groups are blocked'),
    meaning:
      'Dead letters cannot be written. The records wait, and delivery stops when they reach the limit of record locks.',
    remedy:
      'Create or repair the dead-letter topic, or correct the group’s errors.deadletterqueue.topic.name.',
  },
  diskSlow: {
    title: (_, nodes) => `The disk of broker ${nodes} is slow`,
    meaning: 'A synced write takes a second or longer.',
    remedy: 'Check the limits of the disk and the kernel log.',
  },
  syncLagging: {
    title: (_, nodes) => `The disk of broker ${nodes} is behind with its syncs`,
    meaning:
      'It cannot sync every log each second, so a power failure of all replicas would lose more records.',
    remedy: 'Raise the IOPS or the throughput of the disk, or write to fewer partitions.',
  },
  clockUnconfirmed: {
    title: (_, nodes) => `The clock of broker ${nodes} is not confirmed`,
    meaning: 'No other node agrees with this clock, so the broker neither expires nor compacts data.',
    remedy: 'Check NTP on all nodes.',
  },
  brokerUnreachable: {
    title: (_, nodes) =>
      nodes.includes(',') ? `Brokers ${nodes} are unreachable` : `Broker ${nodes} is unreachable`,
    meaning: 'The broker is not fenced, but it does not respond to the broker that serves this page.',
    remedy: 'Check that it is running, then its log and the network between the brokers.',
  },
  voterLagging: {
    title: (_, nodes) =>
      nodes.includes(',')
        ? `Controllers ${nodes} are lagging or down`
        : `Controller ${nodes} is lagging or down`,
    meaning: 'The quorum works with the remaining voters, but tolerates fewer failures.',
    remedy: 'Restart the controller. It catches up automatically.',
  },
  quorumLeaderless: {
    title: () => 'There is no active controller',
    meaning:
      'The quorum needs a majority of its voters. Without it, no partition leader can be elected and no metadata can change.',
    remedy: 'Start controllers until a majority is running.',
  },
  quorumUnreachable: {
    title: () => 'The controller quorum is unreachable',
    meaning: 'Partitions keep their current leaders, but a leader that fails cannot be replaced.',
    remedy: 'Start controllers until a majority is running.',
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
    title: count => partitions(count, 'offline'),
    meaning:
      'No replica with all acknowledged records is available to lead, so clients can neither produce nor consume.',
    remedy: 'Restart a broker that hosts one of the replicas. The partition list shows these brokers.',
  },
  partitionOfflineWithoutQuorum: {
    title: count => partitions(count, 'offline'),
    meaning: 'The leader is down, and no other replica can be elected without an active controller.',
    remedy: 'Restore the quorum first.',
  },
  partitionUnderMinIsr: {
    title: count => (count === '1' ? '1 partition under min ISR' : `${count} partitions under min ISR`),
    meaning:
      'The ISR is smaller than min.insync.replicas. Writes with acks=all are rejected, so that no record that could be lost is acknowledged.',
    remedy: 'Restart the brokers that are down.',
  },
  partitionUnderReplicated: {
    title: count => partitions(count, 'under-replicated'),
    meaning:
      'At least one replica is not in the ISR. This alone does not stop producers or consumers, and the replica catches up when its broker is back.',
    remedy: 'Restart the broker if it is down.',
  },
  diskFull: {
    title: () => 'A disk is full',
    meaning: 'The broker rejects new records for the partitions on this disk.',
    remedy: 'Delete topics, reduce retention.ms or enlarge the disk.',
  },
  bucketFailing: {
    title: () => 'Tiered storage is failing',
    meaning:
      'Segments stay on disk until they are uploaded, and older records may be unreadable. The details estimate when a disk is full.',
    remedy: 'Run “kcli remote check” to find the failing request or the missing permission.',
  },
  bucketReplicationFailing: {
    title: () => 'Replication through the bucket is failing',
    meaning:
      'Leaders send the records directly instead. No record is at risk, but traffic between zones costs money.',
    remedy: 'Run “kcli remote check” to find the failing request or the missing permission.',
  },
  bucketsDiffer: {
    title: () => 'Warning: the brokers have different buckets',
    meaning: 'A broker cannot read the records that were uploaded to another bucket.',
    remedy: 'Set the same raudal.remote.url on every node.',
  },
  cleanupSuspended: {
    title: () => 'Warning: retention and compaction are suspended',
    meaning: 'The configs of the restored topics may be outdated, so these topics keep growing.',
    remedy: 'Check their configs, and then unset the broker default raudal.restore.cleanup.suspended.',
  },
  topicsUnknown: {
    title: () => 'Warning: brokers have logs of unknown topics',
    meaning: 'The metadata lack these topics, as after a restore from an older backup.',
    remedy: 'Restore a newer backup, or export the records and remove the -stray directories.',
  },
  tlsFileOutdated: {
    title: () => 'Warning: a TLS file needs renewal',
    meaning:
      'A certificate expires soon, or a certificate revocation list (CRL) has expired or cannot be loaded.',
    remedy: 'Replace the file. The broker reloads it without a restart.',
  },
  partitionRepairing: {
    title: () => 'Logs are being repaired from the bucket',
    meaning:
      'A leader lacks records that the bucket has. Clients can neither produce nor consume until the repair is complete.',
    remedy: 'If this lasts, “kcli remote status” lists the topics and their errors.',
  },
  logDirOffline: {
    title: () => 'A log directory is offline',
    meaning: 'Its replicas are offline, and leadership moves to replicas on other brokers.',
    remedy: 'Replace the disk and restart the broker. It then replicates the partitions from their leaders.',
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
      'Export the records that you need with “kcli debug dump-log --events”, then remove the “-stray” directory, or accept the loss with “kcli partition elect-unclean”.',
  },
  discardedRecordsUnchecked: {
    title: () => 'Discarded records could not be checked',
    meaning: 'A broker has set aside records, and it is unknown whether the leader has them.',
    remedy: 'If this lasts, check that the leaders respond, and run “kcli cluster health”.',
  },
  reportUnavailable: {
    title: () => 'A broker could not be checked',
    meaning: 'One of its reports has not arrived, so it may have faults that are not shown here.',
    remedy: 'The details below name the report and the cause.',
  },
  replicaOffline: {
    title: () => 'A broker cannot use some logs',
    meaning: 'They cannot be opened or written. A partition without another in-sync replica is unavailable.',
    remedy: 'Remove the cause that the broker has logged, and restart it if the replicas stay offline.',
  },
  recordsMissing: {
    title: () => 'Log files are missing or damaged',
    meaning: 'A replica has lost records that it had stored.',
    remedy:
      'Start all replicas, so that the broker can repair its log. If none has the records, “kcli partition elect-unclean” accepts the loss; after an upgrade, run “kcli cluster upgrade” first.',
  },
};

export default {
  reasons,
  other: 'Other problem',
  details: 'Details',
};
