import './records.css';
import { useEffect, useMemo, useState } from 'react';
import { Link } from 'wouter';
import { navigate, useSearch } from 'wouter/use-browser-location';
import { ApiError, asApiError } from '../../api/client.ts';
import { digits } from '../../api/exact.ts';
import type { KafkaRecord, TopicDetail } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Badge } from '../../components/Badge.tsx';
import { Button } from '../../components/controls.tsx';
import { Empty, ErrorNote, Note } from '../../components/notes.tsx';
import { Table } from '../../components/Table.tsx';
import { Bytes, Time } from '../../components/values.tsx';
import { integer, isToday } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { useUrlList, useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { parsePath } from '../../records/columns.ts';
import { envelopeLength } from '../../records/envelope.ts';
import { toCsv, toJsonLines } from '../../records/export.ts';
import { isCut, sizeOf } from '../../records/record.ts';
import { fromAddress, type Search, toAddress } from '../../records/search.ts';
import { ColumnChooser } from './ColumnChooser.tsx';
import { FieldCell } from './FieldCell.tsx';
import { Glimpse } from './Glimpse.tsx';
import { Produce } from './Produce.tsx';
import { RecordDialog } from './RecordDialog.tsx';
import { SearchForm } from './SearchForm.tsx';
import { type Found, KEPT, useRecords } from './useRecords.ts';
import { EXPORT_MEGABYTES_MAX, wholeRecords } from './wholeRecords.ts';

/** Records asked for at a time. */
const PAGE = 100;
const AGAIN_MS = 3000;

/** The records of a topic. The address holds the search, the field columns and the record that is open. */
export function Records({ topic }: { topic: TopicDetail }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const mayWrite = usePermissions('TOPIC', topic.name).allowsChange('WRITE') && !topic.isInternal;
  const mayResend = usePermissions('TOPIC').allowsChange('WRITE') && !topic.isInternal;
  const address = toAddress(fromAddress(new URLSearchParams(useSearch()))).toString();
  const search = useMemo(() => fromAddress(new URLSearchParams(address)), [address]);
  const [open, setOpen] = useUrlState('record');
  const [columns, setColumns] = useUrlList('column');
  const paths = columns.flatMap(column => parsePath(column) ?? []);
  const invalidColumns = columns.filter(column => !parsePath(column));
  const [isChoosing, setChoosing] = useState(false);
  const [producing, setProducing] = useState<{ original?: KafkaRecord } | null>(null);
  const [exporting, setExporting] = useState<'idle' | 'busy' | ApiError>('idle');
  const { found, run, stop } = useRecords(topic.name, search, PAGE);
  const { end, error, progress, isRunning } = found;
  const isLive = search.from === 'live';
  const records = isLive ? found.records.toReversed() : found.records;
  const envelopes = useMemo(
    () => ({
      key: envelopeLength(found.records.map(record => record.key)),
      value: envelopeLength(found.records.map(record => record.value)),
    }),
    [found.records],
  );

  const missing = progress?.missingPartitions ?? [];

  // In a failover a partition has a leader again soon. A list that the user may be reading is not taken away.
  const isFruitless = end !== undefined && missing.length > 0 && records.length === 0;
  useEffect(() => {
    const timer = isFruitless ? setTimeout(run, AGAIN_MS) : undefined;
    return () => clearTimeout(timer);
  }, [isFruitless, run]);

  const columnQuery = new URLSearchParams(columns.map(column => ['column', column])).toString();
  const pageHref = (searchQuery: string, recordQuery = '') => {
    const query = [searchQuery, columnQuery, recordQuery].filter(Boolean).join('&');
    return `${location.pathname}${query && `?${query}`}`;
  };
  const find = (next: Search) => {
    const wanted = toAddress(next).toString();
    if (wanted === address) void run();
    else navigate(pageHref(wanted));
  };
  const href = (it: KafkaRecord) => pageHref(address, `record=${it.partition}-${digits(it, 'offset')}`);
  const resend = (original: KafkaRecord) => {
    setOpen('');
    setProducing({ original });
  };
  const save = (text: string, ending: string) => {
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text]));
    link.download = `${topic.name}.${ending}`;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };
  const exportAs = async (ending: 'jsonl' | 'csv') => {
    if (exporting === 'busy') return;
    setExporting('busy');
    try {
      const whole = await wholeRecords(topic.name, records);
      if (!whole) throw new ApiError(-1, t.exportTooLarge(EXPORT_MEGABYTES_MAX));
      save(
        ending === 'csv'
          ? toCsv(topic.name, whole, language, paths)
          : toJsonLines(topic.name, whole, search.isCommittedOnly),
        ending,
      );
      setExporting('idle');
    } catch (why) {
      setExporting(asApiError(why));
    }
  };
  const isFiltered = Boolean(
    search.text || search.key || search.headers.length + search.conditions.length > 0,
  );

  return (
    <>
      <SearchForm search={search} onSearch={find} />
      {error && <ErrorNote error={error} onRetry={() => run()} />}
      {exporting instanceof ApiError && <ErrorNote error={exporting} />}
      {missing.length > 0 && (
        <Note tone="warn" title={t.missing(missing.join(', '))}>
          {end && (
            <p>
              <Button onClick={() => run()}>{t.again}</Button>
            </p>
          )}
        </Note>
      )}
      {invalidColumns.length > 0 && <Note tone="warn" title={t.invalidColumns(invalidColumns.join(', '))} />}
      <section className="section">
        <div className="page-head small">
          <Status found={found} isLive={isLive} isFiltered={isFiltered} />
          {isRunning && (isLive || isFiltered) && <Button onClick={stop}>{t.stop}</Button>}
          <div className="actions">
            <Button isPressed={isChoosing} onClick={() => setChoosing(!isChoosing)}>
              {t.columns}
            </Button>
            {records.length > 0 && (
              <>
                {exporting === 'busy' && <progress aria-label={t.export} />}
                <Button onClick={() => exportAs('jsonl')}>{t.export} JSON</Button>
                <Button onClick={() => exportAs('csv')}>{t.export} CSV</Button>
              </>
            )}
            {mayWrite && (
              <Button look="primary" onClick={() => setProducing({})}>
                {t.produce}
              </Button>
            )}
          </div>
        </div>
        {isChoosing && (
          <ColumnChooser topic={topic.name} records={records} chosen={columns} onChange={setColumns} />
        )}
        <div className="records">
          <Table
            label={t.records}
            rows={records}
            rowKey={it => `${it.partition}-${digits(it, 'offset')}`}
            rowHref={href}
            empty={
              isLive && isRunning ? (
                <Empty title={t.waiting}>
                  <code>kcli produce {topic.name}</code>
                </Empty>
              ) : end?.reason === 'end' && !isFruitless ? (
                <Empty title={t.none} />
              ) : (
                <div />
              )
            }
            columns={[
              {
                id: 'offset',
                header: t.place,
                term: 'offset',
                width: '8.5rem',
                cell: it => (
                  <Link href={href(it)} className="short numbers">
                    {it.partition} · {digits(it, 'offset')}
                  </Link>
                ),
              },
              {
                id: 'time',
                header: t.time,
                isExtra: true,
                width: records.every(it => isToday(it.timestamp, Date.now())) ? '8rem' : '13.5rem',
                cell: it => <Time at={it.timestamp} digits={digits(it, 'timestamp')} withMs />,
              },
              {
                id: 'key',
                header: t.key,
                width: paths.length > 0 ? '12%' : '22%',
                cell: it => (
                  <Glimpse of={it.key} envelope={envelopes.key} sought={search.key || search.text} />
                ),
              },
              ...paths.map(path => ({
                id: `field ${path.text}`,
                header: path.text.replace(/^value\./, ''),
                width: '1px',
                cell: (it: KafkaRecord) => (
                  <FieldCell topic={topic.name} record={it} path={path} paths={paths} />
                ),
              })),
              {
                id: 'value',
                header: t.value,
                isExtra: paths.length > 0,
                cell: it => <Glimpse of={it.value} envelope={envelopes.value} sought={search.text} />,
              },
              {
                id: 'size',
                header: t.size,
                isNumber: true,
                isExtra: true,
                width: '6rem',
                cell: it => <Bytes of={sizeOf(it)} />,
              },
            ]}
          />
        </div>
        <div className="bar small">
          {end?.next && (
            <Button onClick={() => run(end.next ?? undefined)}>
              {end.reason === 'scanLimit' ? t.searchOn : t.more}
            </Button>
          )}
          {records.length === KEPT && <span className="soft">{t.kept(integer(KEPT, language))}</span>}
          {records.some(isCut) && <span className="soft">{t.someCut}</span>}
        </div>
      </section>
      {open !== '' && (
        <RecordDialog
          key={open}
          topic={topic.name}
          place={open}
          onResend={mayResend ? resend : undefined}
          onClose={() => setOpen('')}
        />
      )}
      {producing && (
        <Produce
          topic={topic}
          original={producing.original}
          onDone={() => isLive || run()}
          onClose={() => setProducing(null)}
        />
      )}
    </>
  );
}

/** How many were found, and how much was looked at for them. */
function Status({ found, isLive, isFiltered }: { found: Found; isLive: boolean; isFiltered: boolean }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const { records, progress, end, isRunning } = found;
  const { scanned = 0, remaining, skipped = 0, undecoded = 0 } = progress ?? {};
  const count = (value: number) => integer(value, language);
  const told = [
    t.count(count(records.length)),
    isFiltered && t.scanned(count(scanned)),
    undecoded > 0 && t.undecoded(count(undecoded)),
    skipped > 0 && t.skipped(count(skipped)),
    end ? t.ends[progress?.missingPartitions.length ? 'scanLimit' : end.reason] : !isRunning && t.stopped,
  ];
  return (
    <>
      {isLive && isRunning && progress && <Badge tone="ok">{t.live}</Badge>}
      {/* Busy: a screen reader tells the result, not each step. */}
      <span role="status" aria-busy={isRunning} className="soft numbers">
        {told.filter(Boolean).join(' · ')}
      </span>
      {isRunning && remaining ? (
        <progress aria-label={t.search} value={scanned} max={scanned + remaining} />
      ) : null}
    </>
  );
}
