import './balance.css';
import { usePlanned } from '../../api/query.ts';
import type { BalanceStatus } from '../../api/types.ts';
import { Button } from '../../components/controls.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { Time } from '../../components/values.tsx';
import { bytes, integer } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/balance.ts';
import es from '../../messages/es/balance.ts';
import { BrokerLoads } from './BrokerLoads.tsx';
import { Moves, Plan } from './tables.tsx';

/** Shows what the balancer is doing, what it plans, and what prevents it. */
export default function Balance() {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const answer = usePlanned<BalanceStatus>('/balance');
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        {answer.data && (
          <div className="actions">
            <span className="soft small">
              {t.updated} <Time at={answer.dataUpdatedAt} />
            </span>
            <Button onClick={() => answer.refetch({ cancelRefetch: false })}>{t.refresh}</Button>
          </div>
        )}
      </div>
      <Answer of={answer}>
        {status => (
          <>
            <div className="section">
              <Facts
                of={[
                  [t.mode, status.mode],
                  [t.diskLimit, `${status.diskPercent} %`],
                  [t.throttle, `${bytes(status.bytesPerSecond, language)}/s`],
                  [t.moves, integer(status.moveCount, language)],
                  [t.toCopy, bytes(status.stepBytes, language)],
                  [t.pinned, integer(status.pinnedCount, language)],
                ]}
              />
              <p className="soft small">
                <code>raudal.balance.mode={status.mode}</code>: {t.modes[status.mode]}
              </p>
            </div>
            <GoalNotes status={status} />
            <BrokerLoads status={status} />
            <Moves status={status} />
            <Plan status={status} />
          </>
        )}
      </Answer>
    </div>
  );
}

function GoalNotes({ status: { unmet, waiting, moveCount, stepCount } }: { status: BalanceStatus }) {
  const t = useTexts({ en, es });
  if (unmet.length + waiting.length + moveCount + stepCount === 0)
    return <Note tone="ok" title={t.balanced} />;
  return (
    <>
      {unmet.length > 0 && (
        <Note tone="warn" title={t.unmet}>
          {unmet.map(({ goal, broker, reason }) => (
            <p key={`${goal} ${broker} ${reason}`} className="verbatim">
              <span className="strong">
                {t.goals[goal]}
                {typeof broker === 'number' && `, broker ${broker}`}:
              </span>{' '}
              <span lang="en">
                <Text of={reason} />
              </span>
            </p>
          ))}
        </Note>
      )}
      {waiting.length > 0 && (
        <Note tone="info" title={t.waiting}>
          {waiting.map(reason => (
            <p key={reason} className="verbatim" lang="en">
              <Text of={reason} />
            </p>
          ))}
        </Note>
      )}
    </>
  );
}
