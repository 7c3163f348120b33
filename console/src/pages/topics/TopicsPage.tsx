import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { TopicSummary, Topics } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Button, Check, Filter } from '../../components/controls.tsx';
import { Answer, Empty, ErrorNote } from '../../components/notes.tsx';
import { PartitionState, stateRank } from '../../components/states.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { useTexts } from '../../lib/language.tsx';
import { mayBeInBucket } from '../../lib/tiering.ts';
import { SCHEMAS_TOPIC } from '../../lib/topics.ts';
import { topicHref, useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';
import { CreateTopic } from './dialogs.tsx';
import { sizeColumns, TieringBadge } from './tiering.tsx';
import { useTrafficColumns } from './useTrafficColumns.tsx';

/** Which topics are there, how large, how well copied? */
export function TopicsPage() {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const [internal, setInternal] = useUrlState('internal');
  const [traffic, setTraffic] = useUrlState('traffic');
  const { trafficColumns, trafficError } = useTrafficColumns(traffic !== '');
  const [isCreating, setCreating] = useState(false);
  const mayCreate = [usePermissions('CLUSTER'), usePermissions('TOPIC')].some(({ allowsChange }) =>
    allowsChange('CREATE'),
  );
  const topics = useApi<Topics>('/topics', { params: { internal: internal !== '' }, every: 5000 });
  const isWanted = ({ name }: TopicSummary) =>
    (internal !== '' || name !== SCHEMAS_TOPIC) && name.toLowerCase().includes(text.toLowerCase());
  const withRemote = topics.data?.topics.some(it => mayBeInBucket(it.tiering)) ?? false;
  const columns: Column<TopicSummary>[] = [
    {
      id: 'name',
      header: t.name,
      width: traffic === '' && !withRemote ? '34%' : '22%',
      sortBy: it => it.name,
      cell: it => (
        <>
          <Link href={topicHref(it.name)} className="name">
            {it.name}
          </Link>
          <TieringBadge of={it.tiering} />
        </>
      ),
    },
    {
      id: 'state',
      header: t.state,
      term: 'partitionState',
      sortBy: stateRank,
      cell: it => <PartitionState of={it.state} />,
    },
    { ...counted('partitions', t.partitions), term: 'partition', isExtra: true },
    { ...counted('replicationFactor', t.copies), term: 'replicationFactor', isExtra: true },
    { ...counted('records', t.records), isExtra: traffic !== '' },
    ...sizeColumns(t, withRemote),
    ...trafficColumns,
  ];
  return (
    <div className="page">
      <div className="page-head">
        <h1>Topics</h1>
        <div className="actions">
          <Check label={t.internal} value={internal !== ''} onChange={is => setInternal(is ? '1' : '')} />
          <Check label={t.traffic} value={traffic !== ''} onChange={is => setTraffic(is ? '1' : '')} />
          <Filter label={t.search} value={text} onChange={setText} />
          {mayCreate && (
            <Button look="primary" onClick={() => setCreating(true)}>
              {t.create}
            </Button>
          )}
        </div>
      </div>
      {trafficError && <ErrorNote error={trafficError} />}
      <Answer of={topics}>
        {({ topics }) => (
          <Table
            label={t.all}
            rows={topics.filter(isWanted)}
            columns={columns}
            rowKey={it => it.name}
            rowHref={it => topicHref(it.name)}
            initialSort="name"
            empty={
              text ? (
                <Empty title={t.noMatch} isComplete />
              ) : (
                <Empty title={t.none} isComplete>
                  <code>kcli topic create ciudades -p 3 -r 3</code>
                </Empty>
              )
            }
          />
        )}
      </Answer>
      {isCreating && <CreateTopic onClose={() => setCreating(false)} />}
    </div>
  );
}
