import { useMemo, useState } from 'react';
import { address, get, request } from '../../api/client.ts';
import { digits } from '../../api/exact.ts';
import { useOnce } from '../../api/query.ts';
import type { KafkaRecord, RecordField } from '../../api/types.ts';
import { Copy } from '../../components/Copy.tsx';
import { Button } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Bytes, Time } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { findFault } from '../../records/json/fault.ts';
import { readable, schemaLabel } from '../../records/record.ts';
import { HexView, TextView, TreeView } from './views.tsx';

interface Props {
  topic: string;
  /** `partition-offset` */
  place: string;
  /** Undefined if the user cannot resend the record. */
  onResend: ((record: KafkaRecord) => void) | undefined;
  onClose: () => void;
}

/** One record, whole. */
export function RecordDialog({ topic, place, onResend, onClose }: Props) {
  const t = useTexts({ en, es });
  const [, partition = 'NaN', offset = 'NaN'] = /^(\d+)-(\d+)$/.exec(place) ?? [];
  const path = topicHref(topic, `records/${partition}/${offset}`);
  const record = useOnce(path, signal => get<KafkaRecord>(path, {}, signal));
  return (
    <Dialog title={t.record(partition, offset)} onClose={onClose} isWide>
      <Answer of={record}>
        {({ timestampType, key, value, headers, ...rest }) => (
          <>
            <p className="page-head small soft">
              <span>
                {t.stamped[timestampType]}{' '}
                <Time at={rest.timestamp} digits={digits(rest, 'timestamp')} withMs />
              </span>
              <span className="actions">
                <Copy text={`${location.origin}${location.pathname}?record=${place}`} label={t.copyLink} />
                {onResend && <Button onClick={() => record.data && onResend(record.data)}>{t.resend}</Button>}
              </span>
            </p>
            <Part title={t.key} field={key} raw={address(`${path}/raw`, { part: 'key' })} />
            <Part title={t.value} field={value} raw={address(`${path}/raw`, { part: 'value' })} />
            {headers.length > 0 && (
              <Table
                label={t.headers}
                rows={headers.map((header, index) => ({ ...header, index }))}
                rowKey={it => it.index}
                columns={[
                  { id: 'name', header: t.header, width: '30%', cell: it => <Short of={it.name} /> },
                  {
                    id: 'value',
                    header: t.value,
                    cell: ({ value }) =>
                      value ? (
                        <>
                          {value.kind === 'binary' && <span className="tag">hex</span>}
                          <Short of={value.text} />
                        </>
                      ) : (
                        <em className="soft">null</em>
                      ),
                  },
                ]}
              />
            )}
          </>
        )}
      </Answer>
    </Dialog>
  );
}

/** So much of a header is drawn. A longer one can be copied. */
const HEADER_SHOWN = 1000;

function Short({ of }: { of: string }) {
  return (
    <>
      <code className="name">
        <Text of={of.slice(0, HEADER_SHOWN)} />
      </code>
      {of.length > HEADER_SHOWN && (
        <>
          … <Copy text={of} />
        </>
      )}
    </>
  );
}

type View = 'tree' | 'text' | 'hex';

/** The key or the value, in the views that fit it. `raw` is the address of its bytes. */
function Part({ title, field, raw }: { title: string; field: RecordField | null; raw: string }) {
  const t = useTexts({ en, es });
  const of = useMemo(() => field && readable(field), [field]);
  const views = useMemo((): View[] => {
    if (!of || of.kind === 'binary') return ['hex'];
    const isTree = (of.kind === 'json' || of.kind === 'decoded') && findFault(of.text) === null;
    return isTree ? ['tree', 'text', 'hex'] : ['text', 'hex'];
  }, [of]);
  const [view, setView] = useState(views[0]);
  if (!of)
    return (
      <div className="page-head">
        <h3>{title}</h3>
        <em className="soft small">null</em>
      </div>
    );
  return (
    <fieldset className="section part" aria-label={title}>
      <div className="page-head small">
        <h3>{title}</h3>
        <span className="soft">
          <Bytes of={of.sizeBytes} />
          {of.as && ` · ${of.as}`}
          {schemaLabel(of) && ` · ${schemaLabel(of)}`}
          {of.isCut && view !== 'hex' && ` · ${t.cut}`}
        </span>
        <div className="actions">
          {views.map(it => (
            <Button key={it} look="plain" isPressed={it === view} onClick={() => setView(it)}>
              {t.views[it]}
            </Button>
          ))}
          {!of.isCut && <Copy text={of.text} />}
          <a className="button plain" href={raw} download>
            {t.download}
          </a>
        </div>
      </div>
      {of.decoded?.error && (
        <Note tone="warn" title={t.notDecoded}>
          <p className="verbatim" lang="en">
            {of.decoded.error}
          </p>
        </Note>
      )}
      {view === 'hex' ? (
        <Raw address={raw} />
      ) : view === 'tree' ? (
        <TreeView text={of.text} />
      ) : (
        <TextView text={of.text} />
      )}
    </fieldset>
  );
}

/** The bytes as they are stored, which a decoded text no longer tells. */
function Raw({ address }: { address: string }) {
  const bytes = useOnce(
    address,
    async signal => new Uint8Array(await (await request(address, { signal })).arrayBuffer()),
  );
  return <Answer of={bytes}>{bytes => <HexView bytes={bytes} />}</Answer>;
}
