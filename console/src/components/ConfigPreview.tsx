import { useQuery } from '@tanstack/react-query';
import { type ApiError, send } from '../api/client.ts';
import type { Query } from '../api/query.ts';
import type { ConfigChanges, ConfigPreviewView } from '../api/types.ts';
import { bytes, duration } from '../lib/format.ts';
import { useLanguage, useTexts } from '../lib/language.tsx';
import en from '../messages/en/configs.ts';
import es from '../messages/es/configs.ts';
import { Note } from './notes.tsx';

/** The preview of a broker config describes all topics, so it waits for a pause in the typing. */
const PAUSE_MS = 200;

/** The effects that config changes would have. */
export function useConfigPreview(
  path: string,
  changes: ConfigChanges,
  enabled: boolean,
): Query<ConfigPreviewView> {
  return useQuery<ConfigPreviewView, ApiError>({
    queryKey: ['preview', path, changes],
    queryFn: async ({ signal }) => {
      await new Promise(resolve => setTimeout(resolve, PAUSE_MS));
      signal.throwIfAborted();
      return send('PATCH', path, { ...changes, preview: true });
    },
    meta: { isMeasured: true },
    retry: false,
    gcTime: 0,
    enabled,
  });
}

/** Warns of the records that a change would delete. An invalid value is reported when it is saved. */
export function RecordDeletions({ of: { data, error } }: { of: Query<ConfigPreviewView> }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  if (data?.deletions === null || (error && error.status !== 400))
    return <Note tone="warn" title={t.deletionUnknown} />;
  if (!data?.deletions.length) return null;
  return (
    <Note tone="warn" title={t.deletesRecords}>
      {data.deletions.map(({ kind, limit, topics, topicCount }) => (
        <p key={`${kind} ${limit}`} className="verbatim">
          {t.deletions[kind](
            limit === null ? '' : (kind === 'beyondSize' ? bytes : duration)(limit, language),
          )}
          : {topics.join(', ') || t.inheritingTopics}
          {topicCount > topics.length && ` +${topicCount - topics.length}`}
        </p>
      ))}
    </Note>
  );
}
