import { useQuery } from '@tanstack/react-query';
import { type ApiError, get } from '../../api/client.ts';
import type { ConnectionListView, MeasuredConnection } from '../../api/types.ts';
import { Filter } from '../../components/controls.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { type Known, Time, Unknown } from '../../components/values.tsx';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { quantity } from '../../lib/units.ts';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/connections.ts';
import es from '../../messages/es/connections.ts';

/** Names up to the length of an IPv4 address with its port are not broken within a word. */
const UNBROKEN_LENGTH_MAX = 21;

/** Any client can use the console's client ID, so these connections are listed last instead of being hidden. */
const isOfConsole = (row: MeasuredConnection) => Number(row.clientId === 'raudal-console');

/** Lists the client connections of all brokers, busiest first. */
export default function Connections() {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  // A measurement takes two seconds, so cluster events do not restart it.
  const answer = useQuery<ConnectionListView, ApiError>({
    queryKey: ['/connections'],
    queryFn: ({ signal }) => get<ConnectionListView>('/connections', {}, signal),
    meta: { isMeasured: true },
    refetchInterval: 5000,
    gcTime: 0,
  });
  const matches = (row: MeasuredConnection) =>
    [row.clientId, row.principal, software(row), row.address, row.listener].some(name =>
      name?.toLowerCase().includes(text.toLowerCase()),
    );
  const columns: Column<MeasuredConnection>[] = [
    named('clientId', t.clientId, row => row.clientId),
    { ...named('principal', t.principal, row => row.principal), isExtra: true },
    { ...named('software', t.software, software), isExtra: true },
    { ...named('address', t.address, row => row.address), isExtra: true },
    { ...named('listener', t.listener, row => row.listener), isExtra: true },
    {
      id: 'broker',
      header: t.broker,
      isExtra: true,
      sortBy: row => row.broker,
      cell: row => <NodeChip id={row.broker} />,
    },
    {
      id: 'openedAt',
      header: t.opened,
      isExtra: true,
      sortBy: row => row.openedAt,
      cell: row => <Time at={row.openedAt} isRelative />,
    },
    { ...counted('requestsPerSecond', t.requests, RequestRate), isExtra: true },
    counted('bytesInPerSecond', t.bytesIn, ByteRate),
    counted('bytesOutPerSecond', t.bytesOut, ByteRate),
  ];
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        <div className="actions">
          <Filter label={t.search} value={text} onChange={setText} />
        </div>
      </div>
      <p className="soft">{t.hint}</p>
      <Answer of={answer}>
        {({ connections, total }) => (
          <>
            <Table
              label={t.title}
              rows={connections.filter(matches).sort((a, b) => isOfConsole(a) - isOfConsole(b))}
              columns={columns}
              rowKey={row => `${row.broker}/${row.id}`}
              empty={<Empty title={t.noMatch} />}
            />
            {total > connections.length && <p className="soft small">{t.cut(connections.length, total)}</p>}
          </>
        )}
      </Answer>
    </div>
  );
}

function software(row: MeasuredConnection): string | null {
  return row.softwareName && `${row.softwareName} ${row.softwareVersion}`;
}

/** A column for a name that the client may have chosen. */
function named(
  id: string,
  header: string,
  nameOf: (row: MeasuredConnection) => string | null,
): Column<MeasuredConnection> {
  const cell = (row: MeasuredConnection) => {
    const name = nameOf(row);
    if (name === null) return <Unknown />;
    return (
      <span className={name.length > UNBROKEN_LENGTH_MAX ? 'name' : undefined}>
        <Text of={name} />
      </span>
    );
  };
  return { id, header, sortBy: nameOf, cell };
}

function Rate({ of, unit }: { of: Known; unit: string }) {
  const { language } = useLanguage();
  if (of === null || of === undefined) return <Unknown />;
  return <span className="numbers">{quantity(of, unit, language)}</span>;
}

function RequestRate({ of }: { of: Known }) {
  return <Rate of={of} unit="requests/s" />;
}

function ByteRate({ of }: { of: Known }) {
  return <Rate of={of} unit="bytes/s" />;
}
