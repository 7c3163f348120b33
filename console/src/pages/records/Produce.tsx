import { useState } from 'react';
import { send } from '../../api/client.ts';
import { digits } from '../../api/exact.ts';
import { useApi } from '../../api/query.ts';
import type {
  KafkaRecord,
  Produced,
  Produce as ProduceRequest,
  Subjects,
  TopicDetail,
  Topics,
} from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Note } from '../../components/notes.tsx';
import { useToast } from '../../components/Toast.tsx';
import { useTexts } from '../../lib/language.tsx';
import { SCHEMAS_TOPIC } from '../../lib/topics.ts';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/records.ts';
import es from '../../messages/es/records.ts';
import { draftOf, EMPTY_DRAFT, type FieldDraft, isUnchanged, produceRequest } from '../../records/draft.ts';
import { schemaLabel } from '../../records/record.ts';
import { HeaderFields, isValid, KeyOrValue } from './draftFields.tsx';

interface Props {
  topic: TopicDetail;
  /** A record of `topic` to resend. */
  original: KafkaRecord | undefined;
  /** Called after a record was written to `topic`. */
  onDone: () => void;
  onClose: () => void;
}

/** Writes a new record to the topic, or resends one of its records to any topic. */
export function Produce({ topic, original, onDone, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [initial] = useState(() => (original ? draftOf(original) : EMPTY_DRAFT));
  const [edited, setEdited] = useState(initial);
  const [target, setTarget] = useState(topic.name);
  const [chosenPartition, setPartition] = useState<string>();
  const [repeat, setRepeat] = useState('1');

  const topics = useApi<Topics>('/topics', { enabled: original !== undefined });
  const partitionCounts = new Map(topics.data?.topics.map(({ name, partitions }) => [name, partitions]));
  partitionCounts.delete(SCHEMAS_TOPIC);
  partitionCounts.set(topic.name, topic.partitions.length);
  const partitions = Array.from({ length: partitionCounts.get(target) ?? 0 }, (_, index) => String(index));
  const permissions = usePermissions('TOPIC', target);
  const mayWrite = permissions.allowsChange('WRITE');

  const registry = useApi<Subjects>('/subjects');
  const subjects = registry.data?.subjects.map(({ subject }) => subject) ?? [];
  const withDefaultSchema = (side: 'key' | 'value'): FieldDraft => {
    const subject = `${target}-${side}`;
    return { schema: subjects.includes(subject) ? `subject:${subject}` : '', ...edited[side] };
  };
  const draft = { ...edited, key: withDefaultSchema('key'), value: withDefaultSchema('value') };
  const schemas = (side: 'key' | 'value') => {
    const options = subjects.map((subject): [string, string] => [`subject:${subject}`, subject]);
    const stored = original?.[side];
    if (stored && initial[side].schema)
      options.unshift(['original', t.originalSchema(schemaLabel(stored) ?? '')]);
    return options;
  };

  // Another key or another topic may belong in another partition.
  const staysInPartition = original && target === topic.name && isUnchanged(draft.key, initial.key);
  const partition = chosenPartition ?? (staysInPartition ? String(original.partition) : '');

  const produce = async () => {
    const done = await send<Produced>('POST', topicHref(target, 'records'), {
      ...produceRequest(draft, original && { topic: topic.name, record: original }),
      partition: partition === '' ? null : Number(partition),
      repeat: Number(repeat),
    } satisfies ProduceRequest);
    toast(t.produced(done.count, target, done.partition, digits(done, 'offset')));
    if (target === topic.name) onDone();
  };
  const fields = [draft.key, draft.value, ...(draft.headers ?? []).map(header => header.value)];
  const destination = (
    <>
      <div className="fields">
        {original && (
          <Select
            isField
            label="Topic"
            value={target}
            onChange={name => {
              setTarget(name);
              setPartition(undefined);
            }}
            options={[...partitionCounts.keys()].sort().map(name => [name, name])}
          />
        )}
        <Select
          isField
          label={t.partition}
          value={partition}
          onChange={setPartition}
          options={[['', t.byKey], ...partitions.map((index): [string, string] => [index, index])]}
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
      {original && topics.error && <ErrorNote error={topics.error} />}
      {!mayWrite && !permissions.isPending && <Note tone="info" title={t.mayNotWrite(target)} />}
    </>
  );
  return (
    <Dialog
      title={original ? t.resendRecord(original.partition, digits(original, 'offset')) : t.produce}
      action={t.send}
      onAction={produce}
      onClose={onClose}
      isWide={original !== undefined}
      isReady={mayWrite && fields.every(isValid) && !registry.isLoading}
    >
      {original && <p className="soft small">{t.resendHint}</p>}
      {original && destination}
      {(['key', 'value'] as const).map(side => (
        <KeyOrValue
          key={side}
          side={side}
          draft={draft[side]}
          initial={initial[side]}
          schemas={schemas(side)}
          isResent={original !== undefined}
          onChange={field => setEdited({ ...edited, [side]: field })}
        />
      ))}
      {draft.headers && initial.headers ? (
        <HeaderFields
          draft={draft.headers}
          initial={initial.headers}
          onChange={headers => setEdited({ ...edited, headers })}
        />
      ) : (
        <div className="draft-field">
          <h3>{t.headers}</h3>
          <p className="soft small">{t.tooLargeToEdit}</p>
        </div>
      )}
      {original?.headers.some(({ name }) => name.includes('\ufffd')) && (
        <Note tone="warn" title={t.inexactName} />
      )}
      {!original && destination}
    </Dialog>
  );
}
