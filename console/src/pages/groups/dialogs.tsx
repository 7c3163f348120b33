import { useState } from 'react';
import { useLocation } from 'wouter';
import { failIfAny, groupPath, part, send } from '../../api/client.ts';
import { usePreview } from '../../api/query.ts';
import type { DeletedOffsets, GroupDetail, ResetDone, Reset as ResetRequest } from '../../api/types.ts';
import { Select } from '../../components/controls.tsx';
import { Dialog } from '../../components/Dialog.tsx';
import { ErrorNote, Note } from '../../components/notes.tsx';
import { useToast } from '../../components/Toast.tsx';
import { usePosition } from '../../components/usePosition.tsx';
import { Count, Offset } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/groups.ts';
import es from '../../messages/es/groups.ts';

interface Props {
  group: GroupDetail;
  onClose: () => void;
}

/** Moves a group's offsets, after showing where each one is and will be. */
export function Reset({ group, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [to, fields] = usePosition(t.resetTo, t.resetKinds);
  const [scope, setScope] = useState('');
  const [topic, partition] = scope.split('/');
  const topics = topic ? [{ topic, partitions: partition ? [Number(partition)] : undefined }] : undefined;
  const body: ResetRequest | null = to === null ? null : { to, topics };
  const path = groupPath(group.group, '/reset');
  const preview = usePreview<ResetDone>(path, body);
  const scopes = new Set(group.partitions.flatMap(it => [it.topic, `${it.topic}/${it.partition}`]));
  const hasMembers = group.members.length > 0;
  const isShare = group.type === 'share';
  const reset = async () => {
    failIfAny((await send<ResetDone>('POST', path, body)).partitions);
    toast(t.wasReset);
  };
  const place = (offset: number | null, end: number | null) => (
    <>
      <Offset of={offset} />
      {offset !== null && end !== null && (
        <span className="soft">
          {' '}
          · lag <Count of={Math.max(0, end - offset)} />
        </span>
      )}
    </>
  );
  return (
    <Dialog
      title={t.reset}
      action={t.reset}
      onAction={reset}
      onClose={onClose}
      isReady={preview.isSuccess && !hasMembers}
      changes={preview.data?.partitions.map(it => ({
        what: `${it.topic}/${it.partition}`,
        // The lag of a share group does not follow from its offsets: records above the start offset may be finished.
        before: place(it.before, isShare ? null : it.logEnd),
        after: it.error ?? place(it.after, it.logEnd),
      }))}
    >
      {hasMembers && <Note tone="warn" title={t.stopFirst} />}
      {isShare && <Note tone="info" title={t.shareResetHint} />}
      <div className="fields">
        {fields}
        <Select
          isField
          label={t.partitions}
          value={scope}
          onChange={setScope}
          options={[['', t.every], ...[...scopes].map((it): [string, string] => [it, it])]}
        />
      </div>
      {preview.error && <ErrorNote error={preview.error} />}
    </Dialog>
  );
}

/** Deletes a group's offsets in one topic, after showing them. */
export function DeleteOffsets({ group, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const topics = [...new Set(group.partitions.map(it => it.topic))];
  const [topic, setTopic] = useState(topics[0] ?? '');
  const partitions = group.partitions.filter(it => it.topic === topic);
  const isShare = group.type === 'share';
  const isInUse = group.members.some(member => isShare || member.partitions.some(it => it.topic === topic));
  const remove = async () => {
    const path = `${groupPath(group.group, '/offsets')}&topic=${part(topic)}`;
    failIfAny((await send<DeletedOffsets>('DELETE', path)).partitions);
    toast(t.offsetsDeleted);
  };
  return (
    <Dialog
      title={t.deleteOffsets}
      action={t.deleteOffsets}
      onAction={remove}
      onClose={onClose}
      isDangerous
      isReady={partitions.length > 0}
      changes={partitions.map(it => ({
        what: `${it.topic}/${it.partition}`,
        before: <Offset of={it.committed ?? it.startOffset} />,
        after: t.noOffset,
      }))}
    >
      {isInUse && <Note tone="warn" title={isShare ? t.stopFirst : t.subscribed} />}
      <p>{isShare ? t.shareDeleteOffsetsHint : t.deleteOffsetsHint}</p>
      <Select
        isField
        label="Topic"
        value={topic}
        onChange={setTopic}
        options={[...new Set([...topics, topic])].map((it): [string, string] => [it, it])}
      />
    </Dialog>
  );
}

export function DeleteGroup({ group, onClose }: Props) {
  const t = useTexts({ en, es });
  const toast = useToast();
  const [, go] = useLocation();
  const hasMembers = group.members.length > 0;
  const remove = async () => {
    await send('DELETE', groupPath(group.group));
    toast(t.deleted);
    go('/groups');
  };
  return (
    <Dialog
      title={t.delete}
      action={t.delete}
      onAction={remove}
      onClose={onClose}
      isDangerous
      isReady={!hasMembers}
    >
      {hasMembers && <Note tone="warn" title={t.stopFirst} />}
      <p>{group.type === 'share' ? t.shareDeleteHint : t.deleteHint}</p>
    </Dialog>
  );
}
