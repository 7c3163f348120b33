export default {
  title: (broker: number) => `Failover: broker ${broker}`,
  steps: {
    lost: 'Contact lost',
    stopping: 'Controlled shutdown',
    fenced: 'Fenced',
    controller: 'New controller',
    elected: 'New leaders',
    back: 'Unfenced',
    complete: 'ISR restored',
  },
  told: {
    lost: (broker: number) => `Broker ${broker} stopped responding`,
    stopping: 'Leadership moves to other brokers',
    fenced: 'The broker can no longer lead partitions',
    controller: (node: number) => `Controller ${node} became active`,
    elected: (count: string) =>
      count === '1' ? '1 partition has a new leader' : `${count} partitions have new leaders`,
    back: 'The broker is back and catches up',
    complete: 'All its replicas are in sync',
  },
  pending: {
    back: 'Waiting for the broker',
    complete: 'Waiting for its replicas to catch up',
  },
  outage: (time: string) => `New leaders were elected after ${time}.`,
  clean: 'They were in sync, so no record acknowledged with acks=all was lost.',
  unclean: 'An unclean leader election chose an out-of-sync replica, so records may have been lost.',
  leaderless: (count: string) => `Partitions that went offline: ${count}.`,
  noElection: 'The broker led no partitions, so no leader election was needed.',
};
