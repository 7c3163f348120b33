import { useState } from 'react';
import { Link } from 'wouter';
import type { TopicDetail } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { type Fact, Facts } from '../../components/Facts.tsx';
import { IfComplete } from '../../components/notes.tsx';
import { Legend, Replicas } from '../../components/Replicas.tsx';
import { GroupState, PartitionState, stateRank } from '../../components/states.tsx';
import { counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Bytes, Count, Duration, Offset, TotalLag } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { mayBeInBucket } from '../../lib/tiering.ts';
import { groupHref, topicHref } from '../../lib/url.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';
import { AddPartitions, DeleteTopic, Purge } from './dialogs.tsx';
import { sizeColumns, TieringFacts } from './tiering.tsx';

const DIALOGS = { grow: AddPartitions, purge: Purge, delete: DeleteTopic };
type Action = keyof typeof DIALOGS;

/** Where a topic's partitions are, how far they reach, and which groups read them. */
export function Partitions({ topic }: { topic: TopicDetail }) {
  const t = useTexts({ en, es });
  const onCluster = usePermissions('CLUSTER');
  const onTopic = usePermissions('TOPIC', topic.name);
  const isOffered: Record<Action, boolean> = {
    grow: onTopic.allowsChange('ALTER'),
    purge: onTopic.allowsChange('DELETE'),
    delete: onTopic.allowsChange('DELETE') || onCluster.allowsChange('DELETE'),
  };
  const [action, setAction] = useState<Action | null>(null);
  const Open = action && DIALOGS[action];
  const kept = topic.configs.find(it => it.name === 'retention.ms')?.value;
  const retention =
    topic.cleanupPolicy === 'compact'
      ? t.compacted
      : kept === '-1'
        ? t.forever
        : kept && <Duration ms={Number(kept)} />;
  const withRemote = mayBeInBucket(topic.tiering);
  const size: Fact[] = withRemote ? [] : [[t.size, <Bytes of={topic.sizeBytes} />]];
  const records = (partition: number) => `${topicHref(topic.name, 'records')}?partition=${partition}`;
  return (
    <>
      <Facts
        of={[
          [t.records, <Count of={topic.records} />],
          ...size,
          [t.partitions, <Count of={topic.partitions.length} />, 'partition'],
          [t.copies, topic.replicationFactor, 'replicationFactor'],
          [t.minIsr, topic.minInSyncReplicas, 'minIsr'],
          [t.retention, retention, 'retention'],
        ]}
      />
      {withRemote && <TieringFacts topic={topic} />}
      <section className="section">
        <div className="page-head">
          <h2>{t.partitions}</h2>
          <Legend />
          {!topic.isInternal && (
            <div className="actions">
              {onCluster.allowsChange('ALTER') && (
                <Link href={`/reassignments?topic=${encodeURIComponent(topic.name)}`} className="button">
                  {t.reassign}
                </Link>
              )}
              {(Object.keys(DIALOGS) as Action[])
                .filter(it => isOffered[it])
                .map(it => (
                  <Button
                    key={it}
                    look={it === 'delete' ? 'danger' : undefined}
                    onClick={() => setAction(it)}
                  >
                    {t[it]}
                  </Button>
                ))}
            </div>
          )}
        </div>
        <Table
          label={t.partitions}
          rows={topic.partitions}
          rowKey={it => it.partition}
          rowHref={it => records(it.partition)}
          initialSort="state"
          columns={[
            {
              id: 'partition',
              header: t.partition,
              sortBy: it => it.partition,
              cell: it => (
                <Link href={records(it.partition)} className="short">
                  {it.partition}
                </Link>
              ),
            },
            {
              id: 'replicas',
              header: t.replicas,
              term: 'isr',
              sortBy: it => it.leader,
              cell: it => (
                <Replicas
                  replicas={it.replicas}
                  leader={it.leader}
                  inSync={it.inSyncReplicas}
                  offline={it.offlineReplicas}
                />
              ),
            },
            {
              id: 'state',
              header: t.state,
              term: 'partitionState',
              isExtra: true,
              sortBy: stateRank,
              cell: it => <PartitionState of={it.state} />,
            },
            { ...counted('leaderEpoch', t.epoch), term: 'epoch', isExtra: true },
            { ...counted('earliest', t.earliest, Offset), term: 'logStart', isExtra: true },
            { ...counted('latest', t.latest, Offset), term: 'highWatermark' },
            ...sizeColumns(t, withRemote),
          ]}
        />
      </section>
      <section className="section">
        <h2>{t.readers}</h2>
        <Table
          label={t.readers}
          rows={topic.groups}
          rowKey={it => it.group}
          rowHref={it => groupHref(it.group)}
          sortParam="groupSort"
          empty={
            <IfComplete>
              <p className="soft small">
                {t.noReaders} <code>kcli consume {topic.name} --group demo</code>
              </p>
            </IfComplete>
          }
          columns={[
            {
              id: 'group',
              header: t.group,
              term: 'group',
              sortBy: it => it.group,
              cell: it => (
                <Link href={groupHref(it.group)} className="name">
                  <Text of={it.group} />
                </Link>
              ),
            },
            { id: 'state', header: t.state, term: 'groupState', cell: it => <GroupState of={it.state} /> },
            {
              ...counted('lag', 'Lag'),
              term: 'lag',
              cell: it => <TotalLag of={it.lag} unknownCount={it.unknownPartitions} />,
            },
          ]}
        />
      </section>
      {Open && <Open topic={topic} onClose={() => setAction(null)} />}
    </>
  );
}
