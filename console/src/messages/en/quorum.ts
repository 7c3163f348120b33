export default {
  leads: (node: number) => `Controller ${node} leads`,
  leaderless: 'No controller leads',
  rule: (voters: number, majority: number) =>
    voters === 1
      ? 'One controller votes, and a decision holds when it has written it to disk.'
      : `${voters} controllers vote, and a decision holds when ${majority} have written it down.`,
  spare: (count: number) =>
    count === 0 ? 'None may fail now.' : count === 1 ? 'One may fail now.' : `${count} may fail now.`,
  even: (voters: number) =>
    `An even number helps little: ${voters} may lose no more than ${voters - 1} would.`,
  why: 'Why a majority? Two groups that do not see each other can never both have one. So there are never two leaders.',
  alive: 'follows',
  missing: 'not heard from',
  leader: 'leads',
  majority: 'majority',
  epoch: 'Epoch',
  highWatermark: 'Decided up to',
  lag: 'Largest lag',
  replicas: 'Controllers and observers',
  node: 'Node',
  role: 'Role',
  roles: { leader: 'leader', voter: 'voter', observer: 'observer' },
  logEnd: 'Log end',
  behind: 'Behind by',
  heard: 'Last heard from',
};
