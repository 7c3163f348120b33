import { Link } from 'wouter';
import { useApi, useCluster } from '../../api/query.ts';
import type { Broker, Brokers } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { BrokerState, DiskBar, PartitionCount, standing } from '../../components/broker.tsx';
import { Answer } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Unknown } from '../../components/values.tsx';
import { address } from '../../lib/identity.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/brokers.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/brokers.ts';
import shared_es from '../../messages/es/shared.ts';

const used = (broker: Broker) =>
  broker.logDirs.length > 0 ? broker.logDirs.reduce((sum, it) => sum + it.sizeBytes, 0) : null;

/** Which brokers are alive, what do they lead, how full are their disks? */
export function BrokersPage() {
  const t = useTexts({ en, es });
  const shared = useTexts({ en: shared_en, es: shared_es });
  const brokers = useApi<Brokers>('/brokers', { every: 3000 });
  const controller = useCluster().data?.controller;
  const down = brokers.data?.brokers.filter(it => it.isFenced).map(it => it.id);
  const columns: Column<Broker>[] = [
    {
      id: 'id',
      header: t.id,
      sortBy: it => it.id,
      cell: it => (
        <span className="broker-name">
          <NodeChip id={it.id} state={it.isFenced ? 'gone' : 'leader'} />
          <Link href={`/brokers/${it.id}`}>{shared.broker(it.id)}</Link>
          {it.id === controller && <Badge tone="info">{t.controller}</Badge>}
        </span>
      ),
    },
    {
      id: 'state',
      header: t.status,
      term: 'brokerState',
      sortBy: standing,
      cell: it => <BrokerState of={it} />,
    },
    {
      id: 'leads',
      header: t.leads,
      term: 'leader',
      sortBy: it => it.leads,
      isNumber: true,
      cell: it => <PartitionCount of={it.leads} />,
    },
    {
      id: 'replicas',
      header: t.replicas,
      term: 'replica',
      sortBy: it => it.replicas,
      isNumber: true,
      isExtra: true,
      cell: it => <PartitionCount of={it.replicas} />,
    },
    {
      id: 'size',
      header: t.disks,
      sortBy: used,
      isExtra: true,
      cell: it =>
        it.logDirs?.length ? it.logDirs.map(dir => <DiskBar key={dir.directory} of={dir} />) : <Unknown />,
    },
    {
      id: 'address',
      header: t.address,
      sortBy: address,
      isExtra: true,
      cell: broker => <code>{address(broker)}</code>,
    },
    { id: 'version', header: t.version, isExtra: true, cell: it => it.version ?? <Unknown /> },
  ];
  return (
    <div className="page">
      <h1>{shared.brokers}</h1>
      <Answer of={brokers} down={down}>
        {({ brokers }) => (
          <Table
            label={shared.brokers}
            rows={brokers}
            columns={columns}
            rowKey={it => it.id}
            rowHref={it => `/brokers/${it.id}`}
            initialSort="id"
          />
        )}
      </Answer>
    </div>
  );
}
