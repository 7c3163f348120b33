import { Link } from 'wouter';
import type { ClusterEvent } from '../../api/types.ts';
import { type Tone, ToneIcon } from '../../components/Badge.tsx';
import { Text } from '../../components/Text.tsx';
import { Time } from '../../components/values.tsx';
import { type Bundle, type Subject, subject, subjectHref } from '../../lib/events.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/events.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/events.ts';
import shared_es from '../../messages/es/shared.ts';

const TONES: Record<ClusterEvent['severity'], Tone> = { info: 'quiet', warning: 'warn', error: 'bad' };

const RELIEFS = ['isrExpanded', 'brokerUnfenced', 'brokerInSync', 'diskUsable'];

interface Props {
  of: Bundle;
  /** The link that was followed means this one. */
  isMarked: boolean;
  /** The event above came much later. */
  isAfterPause: boolean;
}

/** One line of the timeline: when, what, and on demand all that is known about it. */
export function EventRow({ of: { first, events }, isMarked, isAfterPause }: Props) {
  const t = useTexts({ en, es });
  const subjectName = useSubjectName();
  const about = subject(first);
  const name = first.code === 'configChanged' ? subjectName(about) : about.name;
  // Codes that are newer than this page are told in the broker's words.
  const sentence = t.told[first.code]?.(name, events.length, first.details) ?? first.message;
  const tone = RELIEFS.includes(first.code) ? 'ok' : TONES[first.severity];
  return (
    <li
      className={`event ${tone}${isMarked ? ' is-marked' : ''}${isAfterPause ? ' is-after-pause' : ''}`}
      aria-current={isMarked || undefined}
    >
      <Time at={first.at} withMs />
      <span className="event-icon">
        <ToneIcon tone={tone} />
        <span className="unseen">{t.severity[first.severity]}</span>
      </span>
      <details>
        <summary className="verbatim">
          <Text of={sentence} />
          {first.by && (
            <span className="soft">
              {' '}
              · <Text of={first.by.principal} />
            </span>
          )}
        </summary>
        <Details events={events} />
      </details>
    </li>
  );
}

/** Names a subject. The cluster-wide configs belong to the subject `broker/default`. */
function useSubjectName(): (about: Subject) => string {
  const shared = useTexts({ en: shared_en, es: shared_es });
  return ({ kind, name }) => {
    if (kind !== 'broker') return name;
    return name === 'default' ? shared.allBrokers : shared.broker(name);
  };
}

/** A topic of a thousand partitions is no list to read. */
const SHOWN = 50;

function Details({ events }: { events: ClusterEvent[] }) {
  const t = useTexts({ en, es });
  const subjectName = useSubjectName();
  const [first] = events;
  if (!first) return null;
  return (
    <div className="event-details">
      <ul>
        {events.slice(0, SHOWN).map(event => {
          const about = subject(event);
          const href = subjectHref(about);
          return (
            <li key={event.id} className="verbatim">
              {href ? (
                <Link href={href}>
                  <Text of={subjectName(about)} />
                </Link>
              ) : (
                <Text of={event.about} />
              )}
              <span className="soft">
                : <Text of={event.message} />
              </span>
              <Facts of={event.details} />
            </li>
          );
        })}
        {events.length > SHOWN && <li>+ {events.length - SHOWN}</li>}
      </ul>
      <p className="soft">
        {first.by && (
          <Text
            of={`${t.by} ${[first.by.principal, first.by.host, first.by.clientId].filter(Boolean).join(' · ')} · `}
          />
        )}
        {t.seenBy(first.node)} · <Link href={`/timeline?at=${first.at}`}>{t.moment}</Link>
      </p>
    </div>
  );
}

function Facts({ of }: { of: ClusterEvent['details'] }) {
  const facts = Object.entries(of ?? {});
  if (facts.length === 0) return null;
  const write = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
  return (
    <code className="soft verbatim">
      {' '}
      <Text of={facts.map(([name, value]) => `${name}=${write(value)}`).join(' ')} />
    </code>
  );
}
