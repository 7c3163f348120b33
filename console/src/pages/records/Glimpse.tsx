import type { RecordField } from '../../api/types.ts';
import { Text } from '../../components/Text.tsx';
import { readable, schemaLabel } from '../../records/record.ts';

/** More characters than the widest column shows. */
const SHOWN = 240;
/** So many stand before a match. */
const BEFORE = 24;

interface Props {
  of: RecordField | null;
  sought?: string;
  /** The number of leading characters that all rows share. */
  envelope?: number;
}

/** A key or value in one line: what follows its envelope, or the place at which `sought` is. */
export function Glimpse({ of, sought = '', envelope = 0 }: Props) {
  if (!of) return <em className="soft">null</em>;
  const { text, kind } = readable(of);
  const schema = schemaLabel(of);
  const at =
    sought === '' || kind === 'binary'
      ? -1
      : text.search(new RegExp(sought.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'iu'));
  const start = kind === 'binary' ? 0 : envelope;
  const after = at + sought.length;
  return (
    <code className="glimpse">
      {schema && (
        <span className="tag" title={of.decoded?.error ?? undefined}>
          {schema}
        </span>
      )}
      {kind === 'binary' && <span className="tag">hex</span>}
      {at < 0 ? (
        <Text of={(start > 0 ? '…' : '') + text.slice(start, start + SHOWN)} />
      ) : (
        <>
          {at > BEFORE && '…'}
          <Text of={text.slice(Math.max(0, at - BEFORE), at)} />
          <mark>
            <Text of={text.slice(at, after)} />
          </mark>
          <Text of={text.slice(after, after + SHOWN)} />
        </>
      )}
    </code>
  );
}
