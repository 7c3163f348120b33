import { useState } from 'react';
import { failIfAny, send } from '../../api/client.ts';
import { useApi, useCluster, useOnce } from '../../api/query.ts';
import type {
  ReassignmentPlanRequest,
  ReassignmentPlanView,
  ReassignmentResults,
  ReassignmentView,
  TopicDetail,
  Topics,
} from '../../api/types.ts';
import { Check, Input, Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Note } from '../../components/notes.tsx';
import { useToast } from '../../components/Toast.tsx';
import { bytes } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/reassignments.ts';
import es from '../../messages/es/reassignments.ts';

export const nameOf = (row: ReassignmentView) => `${row.topic}/${row.partition}`;
const option = (value: string | number): [string, string] => [`${value}`, `${value}`];

interface ReassignProps {
  /** Empty until the user has chosen one. */
  topic: string;
  onTopic: (name: string) => void;
  onClose: () => void;
}

/** Shows the plan for a replication factor and a set of brokers, and starts exactly that plan. */
export function Reassign({ topic, onTopic, onClose }: ReassignProps) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const toast = useToast();
  const topics = useApi<Topics>('/topics');
  const detail = useApi<TopicDetail>(topicHref(topic), { enabled: topic !== '' });
  const brokers = useCluster().data?.brokers ?? [];
  const [typedFactor, setFactor] = useState<string | null>(null);
  const [partition, setPartition] = useState('');
  const [exclude, setExclude] = useState<number[]>([]);
  const factor = typedFactor ?? `${detail.data?.replicationFactor ?? ''}`;
  const goal: ReassignmentPlanRequest | null =
    detail.data && /^\d{1,4}$/.test(factor)
      ? { replicationFactor: Number(factor), partitions: partition ? [Number(partition)] : null, exclude }
      : null;
  // The plan must not change while the user reads it, so events of the cluster do not renew it.
  const plan = useOnce<ReassignmentPlanView | null>(
    `reassignment plan ${JSON.stringify([topic, goal])}`,
    async () => goal && send('POST', topicHref(topic, 'reassignments/plan'), goal),
  );
  const changes = plan.data?.partitions ?? [];
  const copyCount = changes.flatMap(({ from, to }) => to.filter(id => !from.includes(id))).length;
  const copyBytes = plan.data?.copyBytes;
  const error = detail.error ?? plan.error;
  const names = new Set([topic, ...(topics.data?.topics.map(row => row.name) ?? [])].filter(Boolean));
  const start = async () => {
    const path = topicHref(topic, 'reassignments');
    try {
      failIfAny((await send<ReassignmentResults>('POST', path, { partitions: changes })).partitions);
    } catch (why) {
      // The plan may be outdated, or may have started in part.
      void plan.refetch();
      throw why;
    }
    toast(t.started);
  };
  const chooseTopic = (name: string) => {
    setFactor(null);
    setPartition('');
    onTopic(name);
  };
  return (
    <Dialog
      title={t.reassign}
      action={t.start}
      onAction={start}
      onClose={onClose}
      isReady={changes.length > 0}
      changes={changes.map(change => ({
        what: `${topic}/${change.partition}`,
        before: change.from.join(', '),
        after: change.to.join(', '),
      }))}
    >
      <div className="fields">
        <Select
          isField
          label={t.topic}
          value={topic}
          onChange={chooseTopic}
          options={[
            ...(topic ? [] : [['', t.chooseTopic] as [string, string]]),
            ...[...names].sort().map(option),
          ]}
        />
        <Select
          isField
          label={t.partitions}
          value={partition}
          onChange={setPartition}
          options={[['', t.every], ...(detail.data?.partitions.map(row => option(row.partition)) ?? [])]}
        />
        <Input label={t.factor} type="number" min={1} value={factor} onChange={setFactor} />
      </div>
      <fieldset className="reassignment-brokers">
        <legend>{t.brokers}</legend>
        {brokers.map(({ id, rack, isFenced }) => (
          <Check
            key={id}
            label={[t.broker(id), rack, isFenced && t.down].filter(Boolean).join(' · ')}
            value={!exclude.includes(id)}
            onChange={isUsed => setExclude(isUsed ? exclude.filter(other => other !== id) : [...exclude, id])}
          />
        ))}
      </fieldset>
      {error && <ErrorNote error={error} onRetry={() => (detail.error ? detail : plan).refetch()} />}
      {plan.data && changes.length === 0 && <p className="soft small">{t.noChange}</p>}
      {copyCount > 0 && (
        <p className="small">{t.copies(copyCount, copyBytes ? bytes(copyBytes, language) : null)}</p>
      )}
      {changes.some(({ from, to }) => to.length < from.length) && (
        <Note tone="warn" title={t.fewer}>
          {t.fewerHint}
        </Note>
      )}
    </Dialog>
  );
}

interface CancelProps {
  reassignment: ReassignmentView;
  /** All reassignments of the same topic. */
  ofTopic: ReassignmentView[];
  onClose: () => void;
}

export function Cancel({ reassignment, ofTopic, onClose }: CancelProps) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [isWholeTopic, setWholeTopic] = useState(false);
  const shown = isWholeTopic ? ofTopic : [reassignment];
  const cancel = async () => {
    const path = topicHref(reassignment.topic, 'reassignments');
    const partitions = shown.map(({ partition, from, to }) => ({ partition, from, to }));
    const results = await send<ReassignmentResults>('DELETE', path, { partitions });
    for (const warning of results.warnings) toast(warning, 'warn');
    failIfAny(results.partitions);
    toast(t.cancelled);
  };
  return (
    <Dialog
      title={t.cancelTitle}
      action={t.cancelTitle}
      onAction={cancel}
      onClose={onClose}
      isDangerous
      changes={shown.map(row => ({
        what: nameOf(row),
        before: `${row.from.join(', ')} → ${row.to.join(', ')}`,
        after: row.from.join(', '),
      }))}
    >
      <p>{t.cancelHint}</p>
      {(isWholeTopic || ofTopic.length > 1) && (
        <Check label={t.wholeTopic(ofTopic.length)} value={isWholeTopic} onChange={setWholeTopic} />
      )}
    </Dialog>
  );
}
