import type { MirrorTopicView, MirrorView } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Total } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/mirrors.ts';
import es from '../../messages/es/mirrors.ts';

const TONES = {
  copying: 'ok',
  stalled: 'bad',
  frozen: 'warn',
  promoted: 'info',
  dropped: 'quiet',
  stopped: 'bad',
  unknown: 'warn',
} as const;

/** The state and the lag of each topic of a flow. */
export function MirrorTopics({ of }: { of: MirrorView }) {
  const t = useTexts({ en, es });
  const offsetsOf = (row: MirrorTopicView) => (row.preservesOffsets ? t.preserved : t.translated);
  const columns: Column<MirrorTopicView>[] = [
    {
      id: 'name',
      header: t.topic,
      sortBy: row => row.name,
      cell: row => (
        <span className="name">
          <Text of={row.name} />
        </span>
      ),
    },
    {
      id: 'state',
      header: t.state,
      sortBy: row => t.topicStates[row.state],
      cell: row => (
        <>
          <Badge tone={TONES[row.state]}>{t.topicStates[row.state]}</Badge>
          {row.trouble !== null && (
            <span className="verbatim" lang="en">
              {' '}
              <Text of={row.trouble} />
            </span>
          )}
        </>
      ),
    },
    { id: 'offsets', header: t.offsets, isExtra: true, sortBy: offsetsOf, cell: offsetsOf },
    { ...counted('partitionCount', t.partitions), isExtra: true },
    {
      ...counted('lag', t.lag),
      cell: row =>
        (row.lag !== null || row.unknownLagCount > 0) && <Lag of={row} isCurrent={row.state === 'copying'} />,
    },
  ];
  return (
    <>
      <Table
        label={t.topicsOf(of.positionTopic)}
        rows={of.topics}
        columns={columns}
        rowKey={row => row.name}
        sortParam="topicSort"
      />
      {of.topicCount !== null && of.topicCount > of.topics.length && (
        <p className="soft">{t.topicsTruncated(of.topics.length, of.topicCount)}</p>
      )}
    </>
  );
}

/** Unless the mirror is copying, the source may have grown since the lag was stored, so the lag is only a lower bound. */
export function Lag({ of, isCurrent }: { of: MirrorView | MirrorTopicView; isCurrent: boolean }) {
  return <Total of={of.lag} isPartial={!isCurrent || of.unknownLagCount > 0} />;
}
