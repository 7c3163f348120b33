import type { Health, Reason } from '../api/types.ts';
import type { Tone } from '../components/Badge.tsx';

/** All reasons of one kind. */
export interface Cause {
  code: string;
  /** How many partitions, disks or nodes it is about. */
  count: number;
  nodes: number[];
  racks: string[];
  messages: string[];
}

/** A part of the judgement that the cluster's rules keep from this user is no sign of trouble. */
const isWithheld = (reason: Reason) => reason.message.includes('AUTHORIZATION_FAILED');

/** Whether a reason or a cause means that there is no active controller. */
export const isQuorumLoss = ({ code }: { code: string }) =>
  code === 'quorumLeaderless' || code === 'quorumUnreachable';

export const isBlockedGroup = ({ code }: { code: string }) => code === 'shareGroupBlocked';

export const CONDITION_TONES = {
  healthy: 'ok',
  /** Nothing is wrong in what this user may see, and the rest is unknown. */
  partial: 'info',
  noQuorum: 'bad',
  /** The stored voters are no majority of the configured ones, so the other nodes may form a separate cluster. */
  split: 'bad',
  offline: 'bad',
  /** Some leaders do not serve their partitions until they have repaired their logs from the bucket. */
  repairing: 'bad',
  underMinIsr: 'bad',
  /** Some brokers do not respond, so the metadata about their partitions may be out of date. */
  unreachable: 'warn',
  degraded: 'warn',
  /** The brokers are healthy, but a share group cannot write its dead letters. */
  queueBlocked: 'warn',
  /** The latest request for the cluster's health has failed. */
  unknown: 'warn',
} as const satisfies Record<string, Tone>;

export type ClusterCondition = keyof typeof CONDITION_TONES;

/** The worst that is known about a cluster. The headline and the badge in the menu show it. */
export function condition(health: Health): ClusterCondition {
  if (health.isHealthy) return health.warnings.some(isBlockedGroup) ? 'queueBlocked' : 'healthy';
  const known = health.reasons.filter(reason => !isWithheld(reason));
  const has = (code: string) => known.some(reason => reason.code === code);
  if (known.length === 0) return 'partial';
  if (known.some(isQuorumLoss)) return 'noQuorum';
  if (has('votersNoMajority')) return 'split';
  if (health.offlinePartitions > 0) return 'offline';
  if (has('partitionRepairing')) return 'repairing';
  if (health.underMinIsrPartitions > 0) return 'underMinIsr';
  return has('brokerUnreachable') ? 'unreachable' : 'degraded';
}

/** Whether a cause is a difference between the configured and the stored voters. */
export const isVoterMismatch = ({ code }: Cause) => code === 'votersNoMajority' || code === 'votersDiffer';

/** Reasons and warnings by kind: a lost quorum, then racks and brokers that are down, then their consequences, then warnings. */
export function causes(health: Health): Cause[] {
  const found = new Map<string, Reason[]>();
  const findings = [...health.reasons, ...health.warnings].filter(reason => !isWithheld(reason));
  for (const reason of findings) found.set(reason.code, [...(found.get(reason.code) ?? []), reason]);
  const all = [...found].map(([code, reasons]) => ({
    code,
    messages: reasons.map(reason => reason.message),
    racks: reasons.flatMap(reason => reason.racks ?? []),
    ...about(code, reasons, health),
  }));
  const rank = (cause: Cause) =>
    isQuorumLoss(cause) ? 0 : ['rackUnhealthy', 'brokerFenced'].includes(cause.code) ? 1 : 2;
  return all.sort((a, b) => rank(a) - rank(b));
}

function about(code: string, reasons: Reason[], health: Health): { count: number; nodes: number[] } {
  switch (code) {
    // A message covers all partitions of a topic.
    case 'partitionOffline':
      return { count: health.offlinePartitions, nodes: [] };
    case 'partitionUnderMinIsr':
      return { count: health.underMinIsrPartitions, nodes: [] };
    case 'partitionUnderReplicated':
      return { count: health.underReplicatedPartitions, nodes: [] };
    default: {
      const nodes = new Set(reasons.flatMap(reason => reason.nodes ?? []));
      return { count: reasons.length, nodes: [...nodes] };
    }
  }
}
