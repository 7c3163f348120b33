import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { BalanceStatus, DirectoryBalance } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { NodeChip, nodeColour } from '../../components/Replicas.tsx';
import { Unknown } from '../../components/values.tsx';
import { bytes, integer } from '../../lib/format.ts';
import { type Language, useLanguage, useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/balance.ts';
import es from '../../messages/es/balance.ts';

const ROLE_TONES = { open: 'ok', away: 'warn', full: 'bad', leaving: 'info', dead: 'bad' } as const;

const rate = (value: number, language: Language) => `${bytes(value, language)}/s`;

/** `floor` is the smallest scale of the bars, so that an idle cluster does not look uneven. */
const QUANTITIES = [
  { field: 'replicas', format: integer, floor: 1, needsReport: false },
  { field: 'leaders', format: integer, floor: 1, needsReport: false },
  { field: 'bytes', format: bytes, floor: 2 ** 20, needsReport: true },
  { field: 'bytesIn', format: rate, floor: 2 ** 20, needsReport: true },
  { field: 'bytesOut', format: rate, floor: 2 ** 20, needsReport: true },
] as const;

/** A card for each broker. The bars of one quantity have the same scale on all cards. */
export function BrokerLoads({ status: { brokers, diskPercent } }: { status: BalanceStatus }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const bars = QUANTITIES.map(({ field, format, floor, needsReport }) => {
    const known = brokers.filter(broker => !needsReport || broker.directories.length > 0);
    const values = known.map(broker => broker[field]);
    const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
    return { field, format, known, mean, scale: Math.max(floor, 1.5 * mean, ...values) };
  });
  return (
    <section className="section">
      <h2>{t.brokers}</h2>
      <ul className="broker-loads">
        {brokers.map(broker => (
          <li key={broker.id} className={`panel node-${nodeColour(broker.id)}`}>
            <div className="bar">
              <NodeChip id={broker.id} state={broker.role === 'dead' ? 'gone' : 'leader'} />
              <Link href={`/brokers/${broker.id}`} className="strong">
                Broker {broker.id}
              </Link>
              <Badge tone={ROLE_TONES[broker.role]}>{t.roles[broker.role]}</Badge>
              {broker.rack && <span className="soft small verbatim">Rack {broker.rack}</span>}
            </div>
            {bars
              .filter(({ known }) => known.includes(broker))
              .map(({ field, format, mean, scale }) => (
                <LoadBar key={field} label={t.load[field]} share={broker[field] / scale} mark={mean / scale}>
                  {format(broker[field], language)}
                </LoadBar>
              ))}
            {broker.directories.map(directory => (
              <Disk key={directory.path} of={directory} limit={diskPercent / 100} />
            ))}
            {broker.directories.length === 0 && <p className="soft small">{t.noReport}</p>}
          </li>
        ))}
      </ul>
      <p className="soft small">{t.marks}</p>
    </section>
  );
}

function Disk({ of, limit }: { of: DirectoryBalance; limit: number }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const isKnown = of.capacityBytes > 0;
  const share = isKnown ? of.usedBytes / of.capacityBytes : 0;
  return (
    <div className={share > limit ? 'load-disk is-full' : 'load-disk'}>
      <LoadBar label={<code>{of.path}</code>} share={share} mark={limit}>
        {isKnown ? t.used(Math.round(share * 100), bytes(of.capacityBytes, language)) : <Unknown />}
      </LoadBar>
      {share > limit && <Badge tone="bad">{t.aboveLimit}</Badge>}
      {of.isCordoned && <Badge tone="info">{t.cordoned}</Badge>}
    </div>
  );
}

interface LoadBarProps {
  label: ReactNode;
  /** The filled part of the bar, from 0 to 1. */
  share: number;
  /** The position of the mark, from 0 to 1. */
  mark: number;
  children: ReactNode;
}

function LoadBar({ label, share, mark, children }: LoadBarProps) {
  return (
    <div className="load-bar">
      <span className="soft verbatim">{label}</span>
      <span className="numbers">{children}</span>
      <div className="load-track" aria-hidden="true">
        <div className="load-fill" style={{ width: `${Math.min(share, 1) * 100}%` }} />
        <div className="load-mark" style={{ left: `${mark * 100}%` }} />
      </div>
    </div>
  );
}
