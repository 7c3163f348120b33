export default {
  leads: (node: number) => `Controller ${node} is the active controller`,
  leaderless: 'There is no active controller',
  rule: (voters: number, majority: number) =>
    voters === 1
      ? 'The quorum has one voter. A metadata change is committed when that voter has written it to disk.'
      : `The quorum has ${voters} voters. A metadata change is committed when ${majority} of them have written it to disk.`,
  spare: (count: number) =>
    count === 0
      ? 'The quorum cannot tolerate a voter failure.'
      : count === 1
        ? 'The quorum can tolerate one voter failure.'
        : `The quorum can tolerate ${count} voter failures.`,
  even: (voters: number) =>
    `Use an odd number of voters: ${voters} voters tolerate no more failures than ${voters - 1}.`,
  why: 'Requiring a majority prevents split brain: if the network is partitioned, at most one side can elect a leader.',
  alive: 'follower',
  missing: 'unavailable',
  leader: 'leader',
  majority: 'majority',
  epoch: 'Leader epoch',
  highWatermark: 'High watermark',
  lag: 'Max follower lag',
  replicas: 'Voters and observers',
  node: 'Node',
  role: 'Role',
  roles: { leader: 'leader', voter: 'voter', observer: 'observer' },
  logEnd: 'Log end offset',
  behind: 'Lag',
  heard: 'Last fetch',
};
