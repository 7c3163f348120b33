import { Link } from 'wouter';
import { groupPath } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { InFlight, InFlightRange } from '../../api/types.ts';
import { Answer, IfComplete, Note } from '../../components/notes.tsx';
import { counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Duration, Offset } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/groups.ts';
import es from '../../messages/es/groups.ts';

const Milliseconds = ({ of }: { of: number | null | undefined }) => <Duration ms={of} />;

const recordsHref = (it: InFlightRange) =>
  `${topicHref(it.topic, 'records')}?partition=${it.partition}&from=offset:${it.firstOffset}`;

/** The records of a share group that were delivered and are not finished, and the members that hold them. */
export function InFlightRecords({ name }: { name: string }) {
  const t = useTexts({ en, es });
  const inFlight = useApi<InFlight>(groupPath(name, '/inflight'), { every: 3000 });
  return (
    <section className="section">
      <h2>{t.inFlight}</h2>
      <Answer of={inFlight}>
        {({ ranges, isTruncated }) => (
          <>
            {isTruncated && <Note tone="info" title={t.inFlightTruncated} />}
            <Table
              label={t.inFlight}
              rows={ranges}
              rowKey={it => `${it.topic}/${it.partition}/${it.firstOffset}`}
              rowHref={recordsHref}
              sortParam="inFlightSort"
              empty={
                <IfComplete>
                  <p className="soft small">{t.noneInFlight}</p>
                </IfComplete>
              }
              columns={[
                {
                  id: 'partition',
                  header: t.partition,
                  sortBy: it => `${it.topic}/${it.partition}`,
                  cell: it => (
                    <Link href={recordsHref(it)} className="name">
                      {it.topic}/{it.partition}
                    </Link>
                  ),
                },
                {
                  id: 'offsets',
                  header: 'Offsets',
                  sortBy: it => it.firstOffset,
                  cell: it => (
                    <>
                      <Offset of={it.firstOffset} />
                      {it.lastOffset > it.firstOffset && (
                        <>
                          –<Offset of={it.lastOffset} />
                        </>
                      )}
                    </>
                  ),
                },
                {
                  id: 'state',
                  header: t.state,
                  sortBy: it => it.state,
                  cell: it => t.deliveryStates[it.state] ?? it.state,
                },
                {
                  id: 'member',
                  header: t.clientId,
                  isExtra: true,
                  sortBy: it => it.clientId,
                  cell: it => (
                    <span className="name" title={it.memberId ?? undefined}>
                      <Text of={it.clientId ?? '–'} />
                    </span>
                  ),
                },
                counted('deliveryCount', t.deliveries),
                { ...counted('heldMs', t.held, Milliseconds), isExtra: true },
                { ...counted('remainingMs', t.remaining, Milliseconds), term: 'remaining', isExtra: true },
              ]}
            />
          </>
        )}
      </Answer>
    </section>
  );
}
