import './Causes.css';
import { integer } from '../lib/format.ts';
import { type Cause, isBlockedGroup, isQuorumLoss, isVoterMismatch } from '../lib/health.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/health.ts';
import es from '../messages/es/health.ts';
import { marked } from './Text.tsx';

/** Findings of the health check, each with its meaning and its remedy. */
export function Causes({ of }: { of: Cause[] }) {
  if (of.length === 0) return null;
  return (
    <ul className="causes">
      {of.map(cause => (
        <Explained key={cause.code} cause={cause} hasQuorum={!of.some(isQuorumLoss)} />
      ))}
    </ul>
  );
}

function Explained({ cause, hasQuorum }: { cause: Cause; hasQuorum: boolean }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const needsElection = cause.code === 'partitionOffline' && !hasQuorum;
  const known = t.reasons[needsElection ? 'partitionOfflineWithoutQuorum' : cause.code];
  const title = known
    ? known.title(integer(cause.count, language), cause.nodes.join(', '), cause.racks)
    : t.other;
  return (
    <li>
      <strong>{title}</strong>
      {known && (
        <p>
          {known.meaning} <span className="remedy">{known.remedy}</span>
        </p>
      )}
      <details open={!known || isVoterMismatch(cause) || isBlockedGroup(cause)}>
        <summary>{t.details}</summary>
        <ul className="small mono">
          {cause.messages.map(message => (
            <li key={message} className="verbatim">
              {marked(message, '\n')}
            </li>
          ))}
        </ul>
      </details>
    </li>
  );
}
