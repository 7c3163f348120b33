export default {
  title: 'Mirrors',
  scope:
    'These mirrors write into this cluster. Their lag is unknown here, because the console never connects to a source cluster. This command queries both clusters:',
  source: 'Source cluster',
  states: {
    running: 'Running',
    failing: 'Failing',
    unresponsive: 'Not reporting',
    stopped: 'Stopped',
    unknown: 'State unknown',
  },
  runBy: 'Run by',
  runners: { raudal: 'Raudal', mirrorMaker: 'MirrorMaker 2', noProcess: 'no process', unknown: 'unknown' },
  unknown: 'unknown',
  lastReport: 'Last report',
  lag: 'Lag',
  topics: 'Topics',
  partitions: 'Partitions',
  stopped: (group: string) => `Nothing is being copied: the group ${group} has no members.`,
  unresponsive:
    'The mirror has not reported for 2 minutes or more. Check its process, its log and its clock.',
  groupUnknown: (group: string) =>
    `It is unknown whether a process runs this mirror. This user may not describe the group ${group}, or a broker did not respond.`,
  noReport:
    'A process has joined the mirror’s group, but has not reported its state. MirrorMaker 2, migrations and disabled flows never do.',
  unreadable: (topic: string) => `The topic ${topic} could not be read`,
  problems: 'The mirror reports problems',
  positionsOf: (topic: string) => `Positions in ${topic}`,
  partition: 'Source partition',
  copiedEnd: 'Copied up to offset',
  storedAt: 'Last change',
  trouble: 'Problem',
  noPositions: 'The mirror has not stored a position yet.',
  truncated: (shown: number, total: number) => `Showing ${shown} of ${total} partitions, stalled ones first.`,
  omitted: (count: number) =>
    count === 1 ? '1 more mirror is not shown' : `${count} more mirrors are not shown`,
  none: 'No mirror into this cluster was found',
  noneHint: 'To replicate the topics of a cluster A into this cluster, save these lines as mm2.properties:',
  noneRun: 'Then start the mirror:',
  noneRights: 'A mirror is listed only if this user may describe its topic mm2-offsets.SOURCE.internal.',
};
