import { useState } from 'react';
import { send } from '../../api/client.ts';
import { digits } from '../../api/exact.ts';
import { useApi } from '../../api/query.ts';
import type { Produced, Produce as ProduceRequest, Subjects, TopicDetail } from '../../api/types.ts';
import { Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { pairs } from '../../lib/pairs.ts';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { bytesOfHex, hexOfBytes } from '../../records/hex.ts';
import { findFault } from '../../records/json/fault.ts';
import { partitionOptions } from '../topics/dialogs.tsx';

interface Props {
  topic: TopicDetail;
  onDone: () => void;
  onClose: () => void;
}

/**
 * Writes a record. Text that begins like JSON and is none is pointed out, and may still be sent. With a subject, the
 * broker converts JSON by that subject's latest schema.
 */
export function Produce({ topic, onDone, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [key, setKey] = useState('');
  const [text, setText] = useState('');
  const [format, setFormat] = useState('text');
  const [headers, setHeaders] = useState('');
  const [partition, setPartition] = useState('');
  const [repeat, setRepeat] = useState('1');
  const [chosen, setChosen] = useState<{ key?: string; value?: string }>({});

  const registry = useApi<Subjects>('/subjects');
  const subjects = registry.data?.subjects.map(it => it.subject) ?? [];
  const subjectOf = (side: 'key' | 'value') =>
    chosen[side] ?? subjects.find(it => it === `${topic.name}-${side}`) ?? '';
  const valueSubject = format === 'text' ? subjectOf('value') : '';
  const subjectField = (side: 'key' | 'value') => (
    <Select
      isField
      label={t.schemaOf[side]}
      value={subjectOf(side)}
      onChange={subject => setChosen({ ...chosen, [side]: subject })}
      options={[['', t.noSchema], ...subjects.map((it): [string, string] => [it, it])]}
    />
  );

  const bytes = format === 'hex' ? bytesOfHex(text) : undefined;
  const fault = format === 'text' && /^\s*[[{]/.test(text) ? findFault(text) : null;
  const notJson = fault && t.notJson(fault.line, fault.column, t.faults[fault.missing]);
  const textHint = valueSubject ? (notJson ?? t.jsonForSchema) : notJson && `${notJson} ${t.sendAsText}`;
  const hint = bytes === null ? t.notHex : textHint;
  const value = () => {
    if (format === 'null') return null;
    if (format === 'base64') return { base64: text.replace(/\s/g, '') };
    return bytes ? { hex: hexOfBytes(bytes) } : text;
  };
  const produce = async () => {
    const done = await send<Produced>('POST', topicHref(topic.name, 'records'), {
      key: key || null,
      value: value(),
      keySubject: subjectOf('key') || null,
      valueSubject: valueSubject || null,
      headers: pairs(headers).map(([name, value]) => ({ name, value })),
      partition: partition === '' ? null : Number(partition),
      repeat: Number(repeat),
    } satisfies ProduceRequest);
    toast(t.produced(done.count, done.partition, digits(done, 'offset')));
    onDone();
  };
  return (
    <Dialog
      title={t.produce}
      action={t.send}
      onAction={produce}
      onClose={onClose}
      isReady={bytes !== null && !registry.isLoading}
    >
      {subjects.length > 0 && (
        <div className="fields">
          {subjectField('key')}
          {format === 'text' && subjectField('value')}
        </div>
      )}
      <Input label={t.key} placeholder="null" value={key} onChange={setKey} />
      <Input
        label={t.value}
        rows={6}
        hint={hint}
        disabled={format === 'null'}
        value={text}
        onChange={setText}
      />
      <div className="fields">
        <Select
          isField
          label={t.format}
          value={format}
          onChange={setFormat}
          options={{ text: t.views.text, hex: 'Hex', base64: 'Base64', null: t.tombstone }}
        />
        <Select
          isField
          label={t.partition}
          value={partition}
          onChange={setPartition}
          options={[['', t.byKey], ...partitionOptions(topic)]}
        />
        <Input
          label={t.repeat}
          type="number"
          min={1}
          max={10_000}
          required
          value={repeat}
          onChange={setRepeat}
        />
      </div>
      <Input label={t.headers} rows={2} placeholder="trace=abc" value={headers} onChange={setHeaders} />
    </Dialog>
  );
}
