import type { Health, Reason } from '../api/types.ts';

/** All reasons of one kind. */
export interface Cause {
  code: string;
  /** How many partitions, disks or nodes it is about. */
  count: number;
  nodes: number[];
  messages: string[];
}

/** A part of the judgement that the cluster's rules keep from this user is no sign of trouble. */
const isWithheld = (reason: Reason) => reason.message.includes('AUTHORIZATION_FAILED');

/** Nothing is wrong in what this user may see, and the rest is not known. */
export const isPartlySeen = (health: Health) => !health.isHealthy && health.reasons.every(isWithheld);

/** The stored voters are no majority of the configured ones, so the other nodes may form a separate cluster. */
export const mayBeSplit = (health: Health) => health.reasons.some(({ code }) => code === 'votersNoMajority');

/** Whether a cause is a difference between the configured and the stored voters. */
export const isVoterMismatch = ({ code }: Cause) => code === 'votersNoMajority' || code === 'votersDiffer';

/** Reasons and warnings by kind: causes before their consequences, brokers that are down first, warnings last. */
export function causes(health: Health): Cause[] {
  const found = new Map<string, string[]>();
  const findings = [...health.reasons, ...health.warnings].filter(reason => !isWithheld(reason));
  for (const { code, message } of findings) found.set(code, [...(found.get(code) ?? []), message]);
  const all = [...found].map(([code, messages]) => ({ code, messages, ...about(code, messages, health) }));
  return all.sort((a, b) => Number(b.code === 'brokerFenced') - Number(a.code === 'brokerFenced'));
}

function about(code: string, messages: string[], health: Health): { count: number; nodes: number[] } {
  const { brokersFenced, quorum } = health;
  switch (code) {
    case 'brokerFenced':
      return { count: brokersFenced.length, nodes: brokersFenced };
    case 'voterLagging':
      return { count: messages.length, nodes: quorum?.laggingVoters ?? [] };
    // A message covers all partitions of a topic.
    case 'partitionOffline':
      return { count: health.offlinePartitions, nodes: [] };
    case 'partitionUnderMinIsr':
      return { count: health.underMinIsrPartitions, nodes: [] };
    case 'partitionUnderReplicated':
      return { count: health.underReplicatedPartitions, nodes: [] };
    default: {
      const named = messages.flatMap(it => /^broker (\d+)/.exec(it)?.[1] ?? []).map(Number);
      return { count: messages.length, nodes: [...new Set(named)] };
    }
  }
}
