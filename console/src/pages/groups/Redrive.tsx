import { useRef, useState } from 'react';
import { ApiError, groupPath, send } from '../../api/client.ts';
import { usePreview } from '../../api/query.ts';
import type { GroupDetail, RedriveResponse } from '../../api/types.ts';
import { Changes, Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Loading, Note } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/groups.ts';
import es from '../../messages/es/groups.ts';

const OUTCOMES = ['records', 'duplicates', 'aborted', 'missing', 'kept'] as const;

/** Counts a share group's dead letters, produces them again, and shows the result of each request. */
export function Redrive({ group, onClose }: { group: GroupDetail; onClose: () => void }) {
  const t = useTexts({ en, es });
  const path = groupPath(group.group, '/redrive');
  const [results, setResults] = useState<RedriveResponse[]>([]);
  const preview = usePreview<RedriveResponse>(path, results.length === 0 ? {} : null);
  // A dialog closes after its action, and the next one shows the response.
  const response = useRef<RedriveResponse | null>(null);
  const redrive = async () => {
    response.current = await send<RedriveResponse>('POST', path, {});
  };
  const close = () => {
    if (response.current) setResults([...results, response.current]);
    else onClose();
    response.current = null;
  };
  const result = results.at(-1);
  const shown = result ?? preview.data;
  const action = result ? !result.isComplete && t.redriveMore : t.redrive;
  return (
    <Dialog
      key={results.length}
      title={t.redrive}
      {...(action && { action, onAction: redrive })}
      onClose={close}
      isReady={shown !== undefined && (shown.partitions.length > 0 || !shown.isComplete)}
    >
      {!result && <p>{t.redriveHint}</p>}
      {shown ? <Report of={shown} /> : preview.error ? <ErrorNote error={preview.error} /> : <Loading />}
    </Dialog>
  );
}

function Report({ of }: { of: RedriveResponse }) {
  const t = useTexts({ en, es });
  const count = of.partitions.reduce((sum, it) => sum + it.records, 0);
  const summary = of.isApplied ? t.redriven : t.toRedrive;
  return (
    <>
      <p className="verbatim" role="status">
        <strong>{summary(count, of.deadLetterTopic)}</strong>
      </p>
      {of.partitions.length > 0 && (
        <Changes
          of={of.partitions.map(it => ({
            what: <Text of={`${it.topic}/${it.partition}`} />,
            after: OUTCOMES.filter(outcome => it[outcome] > 0)
              .map(outcome => `${t.outcomes[outcome]}: ${it[outcome]}`)
              .join(' · '),
          }))}
        />
      )}
      {of.ofOtherGroups > 0 && (
        <Note tone="info" title={t.ofOtherGroups(of.ofOtherGroups)}>
          <p className="verbatim">
            <Text of={of.otherGroups.join(', ')} />
          </p>
        </Note>
      )}
      {of.withoutHeaders > 0 && <Note tone="warn" title={t.withoutHeaders(of.withoutHeaders)} />}
      {of.notes.length > 0 && (
        <Note tone="warn" title={t.redriveNotes}>
          {of.notes.map(note => (
            <p key={note} className="verbatim" lang="en">
              <Text of={note} />
            </p>
          ))}
          {of.partitions.some(it => it.kept > 0) && <p>{t.keptHint}</p>}
        </Note>
      )}
      {of.error ? (
        <ErrorNote
          error={new ApiError(-1, of.error.message, of.error.kafkaError ?? undefined, of.error.hints)}
        />
      ) : (
        !of.isComplete && <Note tone="info" title={t.redriveIncomplete} />
      )}
    </>
  );
}
