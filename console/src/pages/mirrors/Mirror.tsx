import type { MirrorPartitionView, MirrorView } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Note } from '../../components/notes.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Offset, Time, Total } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/mirrors.ts';
import es from '../../messages/es/mirrors.ts';
import { Lag, MirrorTopics } from './MirrorTopics.tsx';

const TONES = {
  running: 'ok',
  failing: 'bad',
  unresponsive: 'bad',
  stopped: 'bad',
  unknown: 'warn',
} as const;
const nameOf = (row: MirrorPartitionView) => `${row.topic}/${row.partition}`;

/** One flow: its state, the reasons for that state, its topics, and the stored position of each partition. */
export function Mirror({ of }: { of: MirrorView }) {
  const t = useTexts({ en, es });
  const copying = new Set(of.topics.filter(topic => topic.state === 'copying').map(topic => topic.name));
  const isCurrent = (row: MirrorPartitionView) => of.state === 'running' || copying.has(row.topic);
  const columns: Column<MirrorPartitionView>[] = [
    {
      id: 'partition',
      header: t.partition,
      sortBy: nameOf,
      cell: row => (
        <span className="name">
          <Text of={nameOf(row)} />
        </span>
      ),
    },
    { ...counted('copiedEnd', t.copiedEnd, Offset), isExtra: true },
    {
      ...counted('lag', t.lag),
      cell: row => !row.isDropped && <Total of={row.lag} isPartial={!isCurrent(row)} />,
    },
    {
      ...counted('storedAtMs', t.storedAt),
      isExtra: true,
      cell: row => <Time at={row.storedAtMs} isRelative />,
    },
    {
      id: 'trouble',
      header: t.trouble,
      sortBy: row => row.trouble,
      cell: row =>
        row.trouble !== null && (
          <span className="verbatim" lang="en">
            <Text of={row.trouble} />
          </span>
        ),
    },
  ];
  const lastReport = of.reportedAtMs === null ? t.unknown : <Time at={of.reportedAtMs} isRelative />;
  const areAllDropped = of.topics.length > 0 && of.lag === null && of.unknownLagCount === 0;
  const isLagCurrent =
    copying.size > 0 && of.topics.every(topic => topic.state === 'copying' || topic.lag === null);
  const lag = of.lag === null ? t.unknown : <Lag of={of} isCurrent={isLagCurrent} />;
  return (
    <section className="section">
      <div className="bar">
        <h2 className="verbatim">
          {t.source} <Text of={of.source} />
        </h2>
        <Badge tone={TONES[of.state]}>{t.states[of.state]}</Badge>
      </div>
      <Reasons of={of} />
      <Facts
        of={[
          [t.runBy, t.runners[of.runBy]],
          [t.lastReport, lastReport],
          [t.lag, areAllDropped ? t.noLag : lag],
          [t.topics, of.topicCount ?? t.unknown],
          [t.partitions, of.partitionCount ?? t.unknown],
        ]}
      />
      {of.topics.length > 0 && <MirrorTopics of={of} />}
      {of.readError === null && (
        <Table
          label={t.positionsOf(of.positionTopic)}
          rows={of.partitions}
          columns={columns}
          rowKey={nameOf}
          empty={<p className="soft">{t.noPositions}</p>}
        />
      )}
      {of.partitionCount !== null && of.partitionCount > of.partitions.length && (
        <p className="soft">{t.truncated(of.partitions.length, of.partitionCount)}</p>
      )}
    </section>
  );
}

function Reasons({ of }: { of: MirrorView }) {
  const t = useTexts({ en, es });
  const lacksReport = of.state === 'unknown' && of.runBy !== 'unknown' && of.readError === null;
  return (
    <>
      {of.state === 'stopped' && <Note tone="bad" title={t.stopped(of.group)} />}
      {of.state === 'unresponsive' && <Note tone="bad" title={t.unresponsive} />}
      {of.problems.length > 0 && (
        <Note tone="bad" title={t.problems}>
          <p className="verbatim" lang="en">
            <Text of={of.problems.join('\n')} keep={'\n'} />
          </p>
        </Note>
      )}
      {of.runBy === 'unknown' && <Note tone="warn" title={t.groupUnknown(of.group)} />}
      {lacksReport && <Note tone="warn" title={t.noReport} />}
      {of.readError !== null && (
        <Note tone="warn" title={t.unreadable(of.positionTopic)}>
          <p className="verbatim" lang="en">
            <Text of={of.readError} />
          </p>
        </Note>
      )}
    </>
  );
}
