import { useState } from 'react';
import { part, send } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { TransactionListView, TransactionView } from '../../api/types.ts';
import { useSession } from '../../app/session.ts';
import { Button } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { useToast } from '../../components/Toast.tsx';
import { Duration, Offset, useNow } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/transactions.ts';
import es from '../../messages/es/transactions.ts';

/** The transactions that their coordinators track. */
export function OpenTransactions({ matches }: { matches: (names: string[]) => boolean }) {
  const t = useTexts({ en, es });
  const mayWrite = useSession()?.mayWrite;
  const answer = useApi<TransactionListView>('/transactions', { every: 5000 });
  const [aborting, setAborting] = useState<TransactionView | null>(null);
  const columns: Column<TransactionView>[] = [
    {
      id: 'id',
      header: t.id,
      sortBy: row => row.transactionalId,
      cell: row => (
        <span className="name">
          <Text of={row.transactionalId} />
        </span>
      ),
    },
    { id: 'state', header: t.state, isExtra: true, sortBy: row => row.state, cell: row => row.state },
    { id: 'partitions', header: t.partitions, isExtra: true, cell: row => <Partitions of={row} count={3} /> },
    {
      id: 'age',
      header: t.openFor,
      isNumber: true,
      sortBy: row => row.startTimeMs && -row.startTimeMs,
      cell: row => <Age since={row.startTimeMs} />,
    },
    { ...counted('timeoutMs', t.timeout), isExtra: true, cell: row => <Duration ms={row.timeoutMs} /> },
    { ...counted('producerId', t.producer, Offset), isExtra: true },
    {
      id: 'coordinator',
      header: t.coordinator,
      isExtra: true,
      cell: row => <NodeChip id={row.coordinator} />,
    },
  ];
  const action: Column<TransactionView> = {
    id: 'action',
    header: t.action,
    cell: row =>
      row.state === 'Ongoing' &&
      row.mayAbort && (
        <Button look="plain" label={t.abortOf(row.transactionalId)} onClick={() => setAborting(row)}>
          {t.abort}
        </Button>
      ),
  };
  return (
    <section className="section">
      <h2>{t.open}</h2>
      <Answer of={answer}>
        {({ transactions, total }) => (
          <>
            <Table
              label={t.open}
              rows={transactions.filter(row => matches([row.transactionalId, ...row.partitions]))}
              columns={mayWrite && transactions.some(row => row.mayAbort) ? [...columns, action] : columns}
              rowKey={row => row.transactionalId}
              initialSort="-age"
              empty={total ? <Empty title={t.noMatch} /> : <Empty title={t.noneOpen}>{t.noneOpenHint}</Empty>}
            />
            {total !== null && total > transactions.length && (
              <p className="soft small">{t.cut(transactions.length, total)}</p>
            )}
          </>
        )}
      </Answer>
      {aborting && <Abort transaction={aborting} onClose={() => setAborting(null)} />}
    </section>
  );
}

function Age({ since }: { since: number | null }) {
  const now = useNow();
  return <Duration ms={since && Math.max(0, now - since)} />;
}

function Partitions({ of, count }: { of: TransactionView; count?: number }) {
  const t = useTexts({ en, es });
  const named = of.partitions.slice(0, count);
  const rest = of.partitionCount - named.length;
  return <span className="verbatim">{`${named.join(', ')}${rest > 0 ? ` ${t.more(rest)}` : ''}`}</span>;
}

function Abort({ transaction, onClose }: { transaction: TransactionView; onClose: () => void }) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const { transactionalId, startTimeMs, producerId } = transaction;
  const abort = async () => {
    const start = startTimeMs === null ? '' : `&startTimeMs=${startTimeMs}`;
    await send('DELETE', `/transaction?id=${part(transactionalId)}${start}`);
    toast(t.wasAborted);
  };
  return (
    <Dialog
      title={t.abortTitle}
      action={t.abortTitle}
      onAction={abort}
      onClose={onClose}
      isDangerous
      changes={[
        { what: <Text of={transactionalId} />, before: t.statuses.open, after: t.aborted },
        { what: t.producerOf(producerId), before: t.active, after: t.fenced },
      ]}
    >
      <p>{t.abortHint}</p>
      <p>
        {t.partitions}: <Partitions of={transaction} />
      </p>
    </Dialog>
  );
}
