import type { Health } from '../../api/types.ts';
import { type Tone, ToneIcon } from '../../components/Badge.tsx';
import { Causes } from '../../components/Causes.tsx';
import { integer } from '../../lib/format.ts';
import { causes, isPartlySeen, mayBeSplit } from '../../lib/health.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/overview.ts';
import es from '../../messages/es/overview.ts';

/** The state of the cluster as a sentence, and below it each cause with what to do. */
export function Verdict({ health }: { health: Health }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const count = (value: number) => integer(value, language);
  const [tone, title, meaning] = ((): [Tone, string, string] => {
    const { brokersUp, partitions, offlinePartitions, underMinIsrPartitions, quorum } = health;
    if (health.isHealthy) {
      const spare = quorum && quorum.margin > 0 ? ` ${t.mayFail(quorum.margin)}` : '';
      return ['ok', t.healthy, t.healthyMeaning(count(brokersUp.length), count(partitions)) + spare];
    }
    if (isPartlySeen(health)) return ['info', t.partly, t.partlyMeaning];
    if (mayBeSplit(health)) return ['bad', t.split, t.splitMeaning];
    if (offlinePartitions > 0) return ['bad', t.broken(count(offlinePartitions)), t.brokenMeaning];
    return underMinIsrPartitions > 0 ? ['bad', t.tight, t.tightMeaning] : ['warn', t.safe, t.safeMeaning];
  })();
  return (
    <section className={`panel verdict ${tone}`} aria-live="polite">
      <div className="verdict-head">
        <ToneIcon tone={tone} />
        <div>
          <h2>{title}</h2>
          <p className="soft">{meaning}</p>
        </div>
      </div>
      <Causes of={causes(health)} />
    </section>
  );
}
