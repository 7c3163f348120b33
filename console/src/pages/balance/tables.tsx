import { Link } from 'wouter';
import type { BalanceStatus, OngoingMove, StepDescription } from '../../api/types.ts';
import { CopyProgress } from '../../components/CopyProgress.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Bytes } from '../../components/values.tsx';
import { integer } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/balance.ts';
import es from '../../messages/es/balance.ts';

type ReplicaChange = OngoingMove | StepDescription;

const nameOf = (row: ReplicaChange) => `${row.topic}/${row.partition}`;
const routeOf = (row: ReplicaChange) =>
  `${row.from.join(',') || '–'} → ${row.directory ?? (row.to.join(',') || '–')}`;

export function Moves({ status }: { status: BalanceStatus }) {
  const t = useTexts({ en, es });
  const columns: Column<OngoingMove>[] = [
    { id: 'change', header: t.change, isExtra: true, cell: routeOf },
    {
      id: 'copied',
      header: t.copied,
      width: '30%',
      cell: row => <CopyProgress label={nameOf(row)} copied={row.copiedBytes} total={row.bytes} />,
    },
  ];
  return (
    <section className="section">
      <h2>{t.moves}</h2>
      <ChangeTable
        label={t.moves}
        sortParam="moves"
        rows={status.moves}
        total={status.moveCount}
        columns={columns}
        empty={t.noMoves}
      />
    </section>
  );
}

export function Plan({ status }: { status: BalanceStatus }) {
  const t = useTexts({ en, es });
  const columns: Column<StepDescription>[] = [
    { id: 'change', header: t.change, width: '25%', cell: row => `${t.kinds[row.kind]} ${routeOf(row)}` },
    { ...counted('bytes', t.size, Bytes), isExtra: true, width: '10%' },
    {
      id: 'goal',
      header: t.goal,
      isExtra: true,
      sortBy: row => t.goals[row.goal],
      cell: row => t.goals[row.goal],
    },
  ];
  return (
    <section className="section">
      <h2>{t.plan}</h2>
      {status.mode !== 'auto' && status.stepCount > 0 && <p className="soft small">{t.planHint}</p>}
      <ChangeTable
        label={t.plan}
        sortParam="steps"
        rows={status.steps}
        total={status.stepCount}
        columns={columns}
        empty={t.noSteps}
      />
    </section>
  );
}

interface ChangeTableProps<T> {
  label: string;
  sortParam: string;
  rows: T[];
  /** The number of rows, including those that the response omits. */
  total: number;
  /** The columns between the partition and the reason. */
  columns: Column<T>[];
  empty: string;
}

function ChangeTable<T extends ReplicaChange>({
  label,
  sortParam,
  rows,
  total,
  columns,
  empty,
}: ChangeTableProps<T>) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  if (total === 0) return <p className="soft">{empty}</p>;
  return (
    <>
      <Table
        label={label}
        sortParam={sortParam}
        rows={rows}
        rowKey={row => `${nameOf(row)} ${routeOf(row)}`}
        columns={[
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
          ...columns,
          {
            id: 'reason',
            header: t.reason,
            width: '35%',
            cell: row => (
              <span lang="en" title={row.reason}>
                {row.reason}
              </span>
            ),
          },
        ]}
      />
      {total > rows.length && (
        <p className="soft small">{t.listed(integer(rows.length, language), integer(total, language))}</p>
      )}
    </>
  );
}
