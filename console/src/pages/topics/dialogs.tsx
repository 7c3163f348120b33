import { useState } from 'react';
import { useLocation } from 'wouter';
import { failIfAny, send } from '../../api/client.ts';
import { usePreview } from '../../api/query.ts';
import type {
  MorePartitions,
  NewTopic,
  Purged,
  Purge as PurgeRequest,
  TopicDetail,
} from '../../api/types.ts';
import { Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Note } from '../../components/notes.tsx';
import { useToast } from '../../components/Toast.tsx';
import { usePosition } from '../../components/usePosition.tsx';
import { useTexts } from '../../lib/language.tsx';
import { pairs } from '../../lib/pairs.ts';
import { SCHEMAS_TOPIC } from '../../lib/topics.ts';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';

interface Props {
  topic: TopicDetail;
  onClose: () => void;
}

export function CreateTopic({ onClose }: Pick<Props, 'onClose'>) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [, go] = useLocation();
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('');
  const [copies, setCopies] = useState('');
  const [configs, setConfigs] = useState('');
  const create = async () => {
    await send('POST', '/topics', {
      name,
      partitions: Number(partitions) || undefined,
      replicationFactor: Number(copies) || undefined,
      configs: Object.fromEntries(pairs(configs).map(([key, value]) => [key, value?.trim() ?? ''])),
    } satisfies NewTopic);
    toast(t.created(name));
    go(topicHref(name));
  };
  return (
    <Dialog title={t.create} action={t.create} onAction={create} onClose={onClose} isReady={name !== ''}>
      <Input label={t.name} hint={t.nameHint} value={name} onChange={setName} />
      <div className="fields">
        <Input
          label={t.partitions}
          hint={t.partitionsHint}
          type="number"
          min={1}
          placeholder={t.byDefault}
          value={partitions}
          onChange={setPartitions}
        />
        <Input
          label={t.copies}
          hint={t.copiesHint}
          type="number"
          min={1}
          placeholder={t.byDefault}
          value={copies}
          onChange={setCopies}
        />
      </div>
      <Input
        label={t.tabs.settings}
        rows={3}
        placeholder={'retention.ms=7d\nmin.insync.replicas=2'}
        value={configs}
        onChange={setConfigs}
      />
    </Dialog>
  );
}

export function DeleteTopic({ topic: { name }, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [, go] = useLocation();
  const remove = async () => {
    await send('DELETE', topicHref(name));
    toast(t.deleted(name));
    go('/topics');
  };
  return (
    <Dialog
      title={t.delete}
      action={t.delete}
      onAction={remove}
      onClose={onClose}
      isDangerous
      confirmName={name}
    >
      {name === SCHEMAS_TOPIC && (
        <Note tone="bad" title={t.deletesSchemas}>
          {t.deletesSchemasHint}
        </Note>
      )}
      <p>{t.deleteHint}</p>
    </Dialog>
  );
}

export function AddPartitions({ topic, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const before = topic.partitions.length;
  const [to, setTo] = useState(String(before + 1));
  const grow = async () => {
    await send('POST', topicHref(topic.name, 'partitions'), { to: Number(to) } satisfies MorePartitions);
    toast(t.grown(to));
  };
  return (
    <Dialog
      title={t.grow}
      action={t.grow}
      onAction={grow}
      onClose={onClose}
      changes={[{ what: t.partitions, before, after: to }]}
    >
      <Input
        label={t.total}
        hint={t.growHint}
        type="number"
        min={before + 1}
        required
        value={to}
        onChange={setTo}
      />
    </Dialog>
  );
}

export function Purge({ topic, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [partition, setPartition] = useState('');
  const [before, fields] = usePosition(t.purgeWhich, t.purgeKinds);
  const path = topicHref(topic.name, 'purge');
  const body: PurgeRequest | null =
    before === null ? null : { before, partitions: partition === '' ? undefined : [Number(partition)] };
  const preview = usePreview<Purged>(path, body);
  const purge = async () => {
    failIfAny((await send<Purged>('POST', path, body)).partitions);
    toast(t.purged);
  };
  return (
    <Dialog
      title={t.purge}
      action={t.purge}
      onAction={purge}
      onClose={onClose}
      isDangerous
      confirmName={topic.name}
      isReady={preview.isSuccess}
      changes={preview.data?.partitions.map(it => ({
        what: t.beginsAt(it.partition),
        before: it.before,
        after: it.error ?? it.after,
      }))}
    >
      <div className="fields">
        {fields}
        <Select
          isField
          label={t.partition}
          value={partition}
          onChange={setPartition}
          options={[['', t.every], ...partitionOptions(topic)]}
        />
      </div>
      {preview.error && <ErrorNote error={preview.error} />}
    </Dialog>
  );
}

export const partitionOptions = (topic: TopicDetail) =>
  topic.partitions.map(({ partition }): [string, string] => [String(partition), String(partition)]);
