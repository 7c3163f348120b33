import { useState } from 'react';
import { Link } from 'wouter';
import { send } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { PartitionTransactionListView, PartitionTransactionView } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Badge } from '../../components/Badge.tsx';
import { Button } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Answer, Empty, Note } from '../../components/notes.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { Offset, Time, Unknown } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/transactions.ts';
import es from '../../messages/es/transactions.ts';

type Row = PartitionTransactionView;

const TONES = { hanging: 'bad', unclaimed: 'warn', open: 'info' } as const;
const nameOf = (row: Row) => `${row.topic}/${row.partition}`;

/** The transactions that the leaders of partitions hold open, including those that no coordinator tracks. */
export function PartitionTransactions({ matches }: { matches: (names: string[]) => boolean }) {
  const t = useTexts({ en, es });
  const mayWrite = usePermissions('CLUSTER').allowsChange('ALTER');
  // The search queries every partition, so it is repeated less often.
  const answer = useApi<PartitionTransactionListView>('/transactions/partitions', { every: 15_000 });
  const [aborting, setAborting] = useState<Row | null>(null);
  const count = (status: Row['status']) =>
    answer.data?.transactions.filter(row => row.status === status).length ?? 0;
  const columns: Column<Row>[] = [
    {
      id: 'partition',
      header: t.partition,
      sortBy: nameOf,
      cell: row => (
        <Link href={topicHref(row.topic)} className="name">
          {nameOf(row)}
        </Link>
      ),
    },
    {
      id: 'status',
      header: t.state,
      cell: row => <Badge tone={TONES[row.status]}>{t.statuses[row.status]}</Badge>,
    },
    {
      id: 'id',
      header: t.id,
      isExtra: true,
      sortBy: row => row.transactionalId,
      cell: row => (
        <span className="name">
          {row.transactionalId === null ? <Unknown /> : <Text of={row.transactionalId} />}
        </span>
      ),
    },
    { ...counted('startOffset', t.startOffset, Offset), isExtra: true },
    { ...counted('producerId', t.producer, Offset), isExtra: true },
    {
      ...counted('lastTimestampMs', t.lastRecord),
      isExtra: true,
      cell: row => <Time at={row.lastTimestampMs} isRelative />,
    },
  ];
  const action: Column<Row> = {
    id: 'action',
    header: t.action,
    cell: row =>
      row.status === 'hanging' && (
        <Button
          look="plain"
          label={t.abortOf(t.fromOffset(nameOf(row), row.startOffset))}
          onClick={() => setAborting(row)}
        >
          {t.abort}
        </Button>
      ),
  };
  return (
    <section className="section">
      <h2>{t.inPartitions}</h2>
      <p className="soft small">{t.inPartitionsHint}</p>
      <Answer of={answer}>
        {({ transactions, total, uncheckedPartitions }) => (
          <>
            {count('hanging') > 0 && (
              <Note tone="bad" title={t.hanging(count('hanging'))}>
                {t.hangingHint}
              </Note>
            )}
            {uncheckedPartitions > 0 && (
              <Note tone="info" title={t.unchecked(uncheckedPartitions)}>
                <p>{t.uncheckedHint}</p>
              </Note>
            )}
            <Table
              label={t.inPartitions}
              rows={transactions.filter(row => matches([row.transactionalId ?? '', nameOf(row)]))}
              columns={mayWrite && count('hanging') > 0 ? [...columns, action] : columns}
              rowKey={row => `${nameOf(row)}/${row.startOffset}`}
              sortParam="partitionSort"
              empty={<Empty title={total > 0 ? t.noMatch : t.noneInPartitions} />}
            />
            {count('unclaimed') > 0 && <p className="soft small">{t.unclaimedHint}</p>}
            {total > transactions.length && <p className="soft small">{t.cut(transactions.length, total)}</p>}
          </>
        )}
      </Answer>
      {aborting && <AbortHanging transaction={aborting} onClose={() => setAborting(null)} />}
    </section>
  );
}

function AbortHanging({ transaction, onClose }: { transaction: Row; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const { topic, partition, startOffset } = transaction;
  const abort = async () => {
    await send('DELETE', topicHref(topic, `partitions/${partition}/transactions/${startOffset}`));
    toast(t.wasAborted);
  };
  return (
    <Dialog
      title={t.abortHangingTitle}
      action={t.abortTitle}
      onAction={abort}
      onClose={onClose}
      isDangerous
      changes={[
        {
          what: t.fromOffset(nameOf(transaction), startOffset),
          before: t.statuses.hanging,
          after: t.aborted,
        },
      ]}
    >
      <p>{t.abortHangingHint}</p>
    </Dialog>
  );
}
