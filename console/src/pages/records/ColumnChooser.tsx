import { type FormEvent, useMemo, useState } from 'react';
import { useOnce } from '../../api/query.ts';
import type { KafkaRecord } from '../../api/types.ts';
import { Button, Input } from '../../components/controls.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { parsePath, suggestPaths } from '../../records/columns.ts';
import { isCut } from '../../records/record.ts';
import { readRecord, recordPath } from './wholeRecords.ts';

const SUGGESTIONS_MAX = 16;

interface Props {
  topic: string;
  records: KafkaRecord[];
  chosen: string[];
  onChange: (chosen: string[]) => void;
}

/** Adds and removes the columns that show JSON fields. */
export function ColumnChooser({ topic, records, chosen, onChange }: Props) {
  const t = useTexts({ en, es });
  const [typed, setTyped] = useState('');
  const [isInvalid, setInvalid] = useState(false);

  // The list has too little of a truncated record to suggest its fields, so one is read in full.
  const [sample, setSample] = useState<KafkaRecord>();
  if (!sample && records.some(isCut)) setSample(records.find(isCut));
  const whole = useOnce(`fields ${sample ? recordPath(topic, sample) : ''}`, async signal =>
    sample ? suggestPaths([await readRecord(topic, sample, signal)]) : [],
  );
  const listed = useMemo(() => suggestPaths(records), [records]);
  const suggestions = [...new Set([...listed, ...(whole.data ?? [])])].filter(
    path => !chosen.includes(path) && path.toLowerCase().includes(typed.trim().toLowerCase()),
  );

  const add = (path: string) => {
    onChange([...chosen, path]);
    setTyped('');
    setInvalid(false);
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    const path = parsePath(typed.trim()) ?? parsePath(`value.${typed.trim()}`);
    if (path) add(path.text);
    else setInvalid(true);
  };
  return (
    <form className="panel search" aria-label={t.columns} onSubmit={submit}>
      <div className="column-form">
        <Input
          label={t.fieldPath}
          placeholder="value.items[0].sku"
          value={typed}
          onChange={text => {
            setTyped(text);
            setInvalid(false);
          }}
          aria-invalid={isInvalid}
          hint={isInvalid && <span role="alert">{t.unreadable('value.items[0]."unit price"')}</span>}
        />
        <button type="submit" className="button">
          {t.addColumn}
        </button>
      </div>
      <div className="paths">
        {chosen.map(path => (
          <Button
            key={path}
            isPressed
            label={path}
            onClick={() => onChange(chosen.filter(other => other !== path))}
          >
            <Text of={path} /> ×
          </Button>
        ))}
        {suggestions.slice(0, SUGGESTIONS_MAX).map(path => (
          <Button key={path} isPressed={false} label={path} onClick={() => add(path)}>
            + <Text of={path} />
          </Button>
        ))}
      </div>
      {suggestions.length > SUGGESTIONS_MAX && <p className="field-hint">{t.moreFields}</p>}
    </form>
  );
}
