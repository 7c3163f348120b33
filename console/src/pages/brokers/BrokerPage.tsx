import { Link } from 'wouter';
import { part } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { BrokerDetail, LogDir } from '../../api/types.ts';
import { BrokerState, PartitionCount } from '../../components/broker.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { Table } from '../../components/Table.tsx';
import { Bytes, Count } from '../../components/values.tsx';
import { address } from '../../lib/identity.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/brokers.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/brokers.ts';
import shared_es from '../../messages/es/shared.ts';
import { BrokerConfigs } from './BrokerConfigs.tsx';

/** One broker: its disks and how it is set up. */
export function BrokerPage({ id }: { id: string }) {
  const t = useTexts({ en, es });
  const shared = useTexts({ en: shared_en, es: shared_es });
  const broker = useApi<BrokerDetail>(`/brokers/${part(id)}`, { every: 5000 });
  return (
    <div className="page">
      <div className="page-head">
        {/^\d+$/.test(id) && <NodeChip id={Number(id)} state={broker.data?.isFenced ? 'gone' : 'leader'} />}
        <h1>{shared.broker(id)}</h1>
        {broker.data && <BrokerState of={broker.data} />}
        <span className="actions small">
          <Link href="/brokers">{t.all}</Link>
        </span>
      </div>
      <Answer of={broker} down={broker.data?.isFenced ? [broker.data.id] : []}>
        {broker => <Content broker={broker} />}
      </Answer>
    </div>
  );
}

function Content({ broker }: { broker: BrokerDetail }) {
  const t = useTexts({ en, es });
  return (
    <>
      {broker.isFenced && (
        <Note tone="bad" title={t.downTitle}>
          <p>{t.downHint}</p>
        </Note>
      )}
      <Facts
        of={[
          [t.leads, <PartitionCount of={broker.leads} />, 'leader'],
          [t.replicas, <PartitionCount of={broker.replicas} />, 'replica'],
          [t.address, <code>{address(broker)}</code>],
          [t.rack, broker.rack, 'rack'],
          [t.version, broker.version],
        ]}
      />
      {broker.logDirs && broker.logDirs.length > 0 && <Disks dirs={broker.logDirs} />}
      {broker.configs.length > 0 && <BrokerConfigs broker={broker} />}
    </>
  );
}

/** A broker lists no replicas for a log directory that it cannot read. */
const isUnread = (dir: LogDir) => dir.error !== null && dir.replicaCount === 0;

function Disks({ dirs }: { dirs: LogDir[] }) {
  const t = useTexts({ en, es });
  return (
    <section className="section">
      <h2>{t.disks}</h2>
      <Table
        label={t.disks}
        rows={dirs}
        rowKey={it => it.directory}
        sortParam="disks"
        columns={[
          {
            id: 'directory',
            header: t.directory,
            sortBy: it => it.directory,
            cell: it => <code className="verbatim">{it.directory}</code>,
          },
          {
            id: 'replicas',
            header: t.replicas,
            isNumber: true,
            isExtra: true,
            cell: it => <Count of={isUnread(it) ? null : it.replicaCount} />,
          },
          {
            id: 'size',
            header: t.size,
            isNumber: true,
            sortBy: it => it.sizeBytes,
            cell: it => <Bytes of={isUnread(it) ? null : it.sizeBytes} />,
          },
          {
            id: 'free',
            header: t.free,
            isNumber: true,
            sortBy: it => it.diskFreeBytes,
            cell: it => it.error ?? <Bytes of={it.diskFreeBytes} />,
          },
        ]}
      />
    </section>
  );
}
