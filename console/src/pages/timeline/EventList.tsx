import './timeline.css';
import { useMemo, useState } from 'react';
import type { ClusterEvent } from '../../api/types.ts';
import { Button } from '../../components/controls.tsx';
import { Empty } from '../../components/notes.tsx';
import { bundles } from '../../lib/events.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/events.ts';
import es from '../../messages/es/events.ts';
import { EventRow } from './EventRow.tsx';

/** What lies further apart has less to do with each other. */
const PAUSE_MS = 30_000;

/** Events, newest first. `at`: the moment that a link has led to. */
export function EventList({ of, at }: { of: ClusterEvent[]; at?: number | null }) {
  const t = useTexts({ en, es });
  const [rows, setRows] = useState(100);
  const shown = useMemo(() => bundles(of), [of]);
  if (shown.length === 0) return <Empty title={t.none} />;
  return (
    <>
      <ol className="events">
        {shown.slice(0, rows).map((it, index) => (
          <EventRow
            key={it.first.id}
            of={it}
            isAfterPause={(shown[index - 1]?.first.at ?? it.first.at) - it.first.at > PAUSE_MS}
            isMarked={it.first.at === at}
          />
        ))}
      </ol>
      {shown.length > rows && (
        <p>
          <Button onClick={() => setRows(rows + 200)}>{t.more}</Button>
        </p>
      )}
    </>
  );
}
