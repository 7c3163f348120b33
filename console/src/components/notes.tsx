import './notes.css';
import { createContext, type ReactNode, use } from 'react';
import type { ApiError } from '../api/client.ts';
import { omissions, type Query } from '../api/query.ts';
import type { Unreached } from '../api/types.ts';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import { type Tone, ToneIcon } from './Badge.tsx';
import { marked } from './Text.tsx';

/** A message on the page: what is the case, and below it what to do. */
export function Note({ tone, title, children }: { tone: Tone; title: ReactNode; children?: ReactNode }) {
  return (
    <div className={`note ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <ToneIcon tone={tone} />
      <div>
        <strong>{marked(title)}</strong>
        {children && <div className="note-body">{children}</div>}
      </div>
    </div>
  );
}

/** Whether something is missing from the nearest `Answer`. */
const IsPartial = createContext(false);

/** Shows a claim that a list is empty only if nothing is missing from it. */
export function IfComplete({ children }: { children: ReactNode }) {
  const t = useTexts({ en, es });
  if (!use(IsPartial)) return children;
  return (
    <Empty title={t.incomplete} isComplete>
      <p>{t.incompleteHint}</p>
    </Empty>
  );
}

interface EmptyProps {
  title: ReactNode;
  /** The list is complete even while brokers are unreachable, for example because it comes from the metadata. */
  isComplete?: boolean;
  children?: ReactNode;
}

/** Why there is nothing here, and what would change that. */
export function Empty({ title, isComplete, children }: EmptyProps) {
  const empty = (
    <div className="empty">
      <p>
        <strong>{marked(title)}</strong>
      </p>
      {children}
    </div>
  );
  return isComplete ? empty : <IfComplete>{empty}</IfComplete>;
}

/** The form of every denial. */
export function Denied({ children }: { children: ReactNode }) {
  const t = useTexts({ en, es });
  return (
    <Note tone="info" title={t.forbidden}>
      {children}
      <p>{t.forbiddenHint}</p>
    </Note>
  );
}

/** What went wrong, in the broker's words, with its hints. */
export function ErrorNote({ error, onRetry }: { error: ApiError; onRetry?: () => void }) {
  const t = useTexts({ en, es });
  const details = (
    <>
      {error.status !== 0 && (
        <p className="verbatim">
          {marked(error.message, '\n')}
          {error.kafkaError && !error.message.includes(error.kafkaError) && <code> {error.kafkaError}</code>}
        </p>
      )}
      {error.hints.map(hint => (
        <p key={hint} className="verbatim">
          {marked(hint, '\n')}
        </p>
      ))}
    </>
  );
  if (error.status === 403) return <Denied>{details}</Denied>;
  return (
    <Note tone="bad" title={error.status === 404 ? t.notFound : error.status === 0 ? t.noAnswer : t.failed}>
      {details}
      {onRetry && (
        <p>
          <button type="button" className="button" onClick={onRetry}>
            {t.retry}
          </button>
        </p>
      )}
    </Note>
  );
}

/** The API's reason for a broker that is down. Its other reasons are error messages, which stay in English. */
const FENCED = 'it is fenced';

/** Which brokers did not answer, so that something is missing here. */
export function Unreachable({ of }: { of: Unreached[] | undefined }) {
  const t = useTexts({ en, es });
  if (!of || of.length === 0) return null;
  return (
    <Note tone="warn" title={t.unreachable(of.map(it => it.node).join(', '), of.length)}>
      <p>
        {t.unreachableHint}
        {of.map(({ node, why }) =>
          why === FENCED ? (
            ` ${t.fenced(node)}`
          ) : (
            <span key={node} lang="en">{` Broker ${node}: ${why}.`}</span>
          ),
        )}
      </p>
    </Note>
  );
}

/** Brokers that an answer further out has named as missing: a page says it once. */
const Named = createContext<number[]>([]);

interface AnswerProps<T> {
  of: Query<T>;
  /** Brokers of which the page itself says that they are down. */
  down?: number[];
  children: (data: T) => ReactNode;
}

/**
 * What a query answered: a placeholder until it is there, the error if there is none, and above the content the
 * brokers that are missing from it. When a later request fails, the last answer stays, unless its subject is deleted or forbidden by now.
 */
export function Answer<T>({ of, down = [], children }: AnswerProps<T>) {
  const t = useTexts({ en, es });
  const named = [...use(Named), ...down];
  const isGone = of.error?.status === 403 || of.error?.status === 404;
  if (of.data !== undefined && !isGone) {
    const { unreachable: missing, errors } = omissions(of.data);
    return (
      <Named value={[...named, ...missing.map(it => it.node)]}>
        {of.error && of.error.status !== 0 && <ErrorNote error={of.error} />}
        <Unreachable of={missing.filter(it => !named.includes(it.node))} />
        {errors.length > 0 && (
          <Note tone="warn" title={t.partial}>
            <p className="verbatim" lang="en">
              {marked(errors.join('\n'), '\n')}
            </p>
          </Note>
        )}
        <IsPartial value={missing.length + errors.length > 0}>{children(of.data)}</IsPartial>
      </Named>
    );
  }
  if (of.error) return <ErrorNote error={of.error} onRetry={() => of.refetch()} />;
  return <Loading />;
}

export function Loading() {
  const t = useTexts({ en, es });
  return (
    <div className="loading" role="status">
      <span className="unseen">{t.loading}</span>
    </div>
  );
}
