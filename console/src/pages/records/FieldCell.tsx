import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import type { ApiError } from '../../api/client.ts';
import type { KafkaRecord } from '../../api/types.ts';
import { Text } from '../../components/Text.tsx';
import { Unknown } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { type FieldContent, type FieldPath, fieldContent, plainText } from '../../records/columns.ts';
import { readRecord, recordPath } from './wholeRecords.ts';

/** More characters than a cell shows of a text. */
const SHOWN = 240;

interface Props {
  topic: string;
  record: KafkaRecord;
  path: FieldPath;
  /** All field columns, so that one request serves the whole row. */
  paths: FieldPath[];
}

/** One JSON field of a listed record. */
export function FieldCell(props: Props) {
  const content = fieldContent(props.record, props.path);
  return content === 'truncated' ? <TruncatedFieldCell {...props} /> : <Content of={content} />;
}

/** Reads the whole record once the cell is in sight, and keeps only its fields. */
function TruncatedFieldCell({ topic, record, path, paths }: Props) {
  const t = useTexts({ en, es });
  const cell = useRef<HTMLSpanElement>(null);
  const [isInSight, setInSight] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver(entries => setInSight(entries.at(-1)?.isIntersecting ?? false));
    if (cell.current) observer.observe(cell.current);
    return () => observer.disconnect();
  }, []);
  const { data, error } = useQuery<FieldContent[], ApiError>({
    queryKey: [recordPath(topic, record), record.timestamp, paths],
    queryFn: async ({ signal }) => {
      const whole = await readRecord(topic, record, signal);
      // A substring would keep the whole text in memory, and its clone does not.
      return paths.map(each => structuredClone(fieldContent(whole, each)));
    },
    enabled: isInSight,
    staleTime: 'static',
    gcTime: 60_000,
  });
  const content = data?.[paths.indexOf(path)];
  if (content) return <Content of={content} />;
  return (
    <span ref={cell} className="soft" title={error?.message}>
      {error ? <Unknown /> : <em>{t.reading}</em>}
    </span>
  );
}

function Content({ of }: { of: FieldContent }) {
  const t = useTexts({ en, es });
  if (of === 'missing') return <em className="soft">{t.fieldMissing}</em>;
  if (typeof of === 'string') return <Unknown />;
  if (of.json === 'null') return <em>null</em>;
  const text = plainText(of.json) || of.json;
  const shown = text.length > SHOWN ? `${text.slice(0, SHOWN)}…` : text;
  // A number is never narrowed. Protobuf's JSON mapping writes 64-bit integers as strings.
  const isNumber = /^-?\d[\d.eE+-]*$/.test(text);
  return (
    <code className={isNumber ? undefined : 'field-text'} title={isNumber ? undefined : shown}>
      <Text of={shown} />
    </code>
  );
}
