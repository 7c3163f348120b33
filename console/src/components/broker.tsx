import './broker.css';
import { useCluster } from '../api/query.ts';
import type { Broker, LogDir } from '../api/types.ts';
import { bytes } from '../lib/format.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/brokers.ts';
import es from '../messages/es/brokers.ts';
import { Badge } from './Badge.tsx';
import { Total } from './values.tsx';

type Standing = 'up' | 'down' | 'silent' | 'draining';

export function standing({ isFenced, isSilent, isDraining }: Broker): Standing {
  if (isFenced) return 'down';
  if (isSilent) return 'silent';
  return isDraining ? 'draining' : 'up';
}

export function BrokerState({ of }: { of: Broker }) {
  const t = useTexts({ en, es });
  const state = standing(of);
  const tone = { up: 'ok', down: 'bad', silent: 'warn', draining: 'info' } as const;
  return <Badge tone={tone[state]}>{t.state[state]}</Badge>;
}

/** A broker's leaders or replicas. Those of topics that the user may not describe are not counted. */
export function PartitionCount({ of }: { of: number }) {
  return <Total of={of} isPartial={useCluster().data?.health.mayOmitTopics ?? false} />;
}

/** From here on a disk is called nearly full. */
const TIGHT = 0.9;

/** How full the log directory's file system is, and how much of it the logs take. */
export function DiskBar({ of }: { of: LogDir }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  if (of.error) return <Badge tone="bad">{of.error}</Badge>;
  if (of.diskSizeBytes === null || of.diskFreeBytes === null) return null;
  const used = 1 - of.diskFreeBytes / of.diskSizeBytes;
  const percent = Math.round(used * 100);
  return (
    <div className="disk">
      <meter
        min={0}
        max={1}
        high={TIGHT}
        optimum={0}
        value={used}
        aria-label={`${of.directory}: ${percent} %`}
        title={of.directory}
      />
      <span className="soft">{t.disk(percent, bytes(of.diskFreeBytes, language))}</span>
      <span className="soft">{t.logs(bytes(of.sizeBytes, language))}</span>
    </div>
  );
}
