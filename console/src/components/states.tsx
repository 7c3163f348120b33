import type { PartitionState as State } from '../api/types.ts';
import { useTexts } from '../lib/language.tsx';
import groups_en from '../messages/en/groups.ts';
import en from '../messages/en/topics.ts';
import groups_es from '../messages/es/groups.ts';
import es from '../messages/es/topics.ts';
import { Badge, type Tone } from './Badge.tsx';

const PARTITION: Record<string, Tone> = { ok: 'ok', offline: 'bad', underMinIsr: 'bad' };

/** How well a partition is copied, or a topic's worst one. */
export function PartitionState({ of }: { of: State }) {
  const t = useTexts({ en, es });
  return <Badge tone={PARTITION[of] ?? 'warn'}>{t.states[of]}</Badge>;
}

const WORST_FIRST: State[] = ['offline', 'underMinIsr', 'atMinIsr', 'underReplicated', 'ok'];

/** The sort key that lists the worst partitions or topics first. */
export const stateRank = ({ state }: { state: State }) => WORST_FIRST.indexOf(state);

const GROUP: Record<string, Tone> = { Stable: 'ok', Empty: 'quiet', Dead: 'quiet' };

export function GroupState({ of }: { of: string }) {
  const t = useTexts({ en: groups_en, es: groups_es });
  return <Badge tone={GROUP[of] ?? 'warn'}>{t.states[of] ?? of}</Badge>;
}
