import './FailoverStrip.css';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { type Failover, has, outage, type StepKind } from '../lib/failover.ts';
import { duration, integer } from '../lib/format.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/failover.ts';
import es from '../messages/es/failover.ts';
import { NodeChip } from './Replicas.tsx';
import { Term, type TermName } from './Term.tsx';
import { Time, useNow } from './values.tsx';

interface Stop {
  kind: StepKind;
  at: number | null;
  told: ReactNode;
}

const TERMS: Partial<Record<StepKind, TermName>> = {
  stopping: 'draining',
  fenced: 'fenced',
  controller: 'controller',
  elected: 'leader',
  back: 'unfenced',
  complete: 'isr',
};

/** A failover, drawn: what happened when a broker was lost or stopped, with the time between the steps. */
export function FailoverStrip({ of }: { of: Failover }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const now = useNow();
  const count = (value: number) => integer(value, language);
  const told = (kind: StepKind): ReactNode => {
    if (kind === 'lost') return t.told.lost(of.broker);
    if (kind === 'elected') return t.told.elected(count(of.elected));
    if (kind === 'controller') return t.told.controller(of.controller ?? 0);
    return t.told[kind];
  };
  const stops: Stop[] = of.steps.map(({ kind, at }) => ({ kind, at, told: told(kind) }));
  if (!has(of, 'back')) stops.push({ kind: 'back', at: null, told: t.pending.back });
  else if (of.hasCopies && !has(of, 'complete'))
    stops.push({ kind: 'complete', at: null, told: t.pending.complete });

  const gap = outage(of);
  const began = of.steps[0]?.at ?? 0;
  return (
    <section className="failover" aria-label={t.title(of.broker)}>
      <header>
        <NodeChip id={of.broker} state="gone" />
        <h3>
          <Link href={`/timeline?at=${began}`}>{t.title(of.broker)}</Link>
        </h3>
        <span className="soft">
          <Time at={began} />
        </span>
      </header>
      <ol>
        {stops.map((stop, index) => {
          const before = stops[index - 1]?.at;
          const passed = before == null ? null : Math.max(0, (stop.at ?? now) - before);
          const term = TERMS[stop.kind];
          const label = t.steps[stop.kind];
          return (
            <li key={stop.kind} className={`${stop.kind}${stop.at === null ? ' pending' : ''}`}>
              {passed !== null && <span className="gap numbers">+{duration(passed, language)}</span>}
              <span className="stop" aria-hidden="true" />
              <strong>{term ? <Term of={term}>{label}</Term> : label}</strong>
              <span className="soft">{stop.told}</span>
            </li>
          );
        })}
      </ol>
      <p className="soft">
        {gap !== null && `${t.outage(duration(gap, language))} ${of.isUnclean ? t.unclean : t.clean} `}
        {of.leaderless > 0 && t.leaderless(count(of.leaderless))}
        {gap === null && of.leaderless === 0 && has(of, 'back') && t.noElection}
      </p>
    </section>
  );
}
