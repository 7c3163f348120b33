import type { Health } from '../../api/types.ts';
import { ToneIcon } from '../../components/Badge.tsx';
import { Causes } from '../../components/Causes.tsx';
import { integer } from '../../lib/format.ts';
import { type ClusterCondition, CONDITION_TONES, causes, condition } from '../../lib/health.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/overview.ts';
import es from '../../messages/es/overview.ts';

/**
 * The state of the cluster as a sentence, and below it each cause with its remedy. `isStale` means that the latest
 * request has failed, so `health` may no longer be true.
 */
export function Verdict({ health, isStale }: { health: Health; isStale: boolean }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const count = (value: number) => integer(value, language);
  const state = isStale ? 'unknown' : condition(health);
  const tone = CONDITION_TONES[state];
  const texts: Record<ClusterCondition, [title: string, meaning: string]> = {
    healthy: [
      health.mayOmitTopics ? t.partly : t.healthy,
      t.healthyMeaning(count(health.brokersUp.length), count(health.partitions)),
    ],
    queueBlocked: [
      t.queueBlocked,
      t.healthyMeaning(count(health.brokersUp.length), count(health.partitions)),
    ],
    partial: [t.partly, t.partlyMeaning],
    noQuorum: [t.noQuorum, t.noQuorumMeaning],
    split: [t.split, t.splitMeaning],
    offline: [t.broken(count(health.offlinePartitions)), t.brokenMeaning],
    repairing: [t.repairing, t.repairingMeaning],
    underMinIsr: [t.tight, t.tightMeaning],
    unreachable: [t.unreachable, t.unreachableMeaning],
    degraded: health.mayOmitTopics ? [t.visibleOnline, t.visibleOnlineMeaning] : [t.safe, t.safeMeaning],
    unknown: [t.unknown, t.unknownMeaning],
  };
  const [title, meaning] = texts[state];
  return (
    <section className={`panel verdict ${tone}`} aria-live="polite">
      <div className="verdict-head">
        <ToneIcon tone={tone} />
        <div>
          <h2>{title}</h2>
          <p className="soft verbatim">
            {meaning}{' '}
            {['healthy', 'queueBlocked', 'partial', 'degraded'].includes(state) && <Margin of={health} />}
          </p>
        </div>
      </div>
      {!isStale && <Causes of={causes(health)} />}
    </section>
  );
}

/** How many nodes may fail, and what would stop first if none may. */
function Margin({ of: { margin, marginTopic } }: { of: Health }) {
  const t = useTexts({ en, es });
  if (margin === null) return t.marginUnknown;
  if (margin > 0) return t.mayFail(margin);
  return <strong>{marginTopic === null ? t.quorumAtRisk : t.topicAtRisk(marginTopic)}</strong>;
}
