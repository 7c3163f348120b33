import { useState } from 'react';
import { Link } from 'wouter';
import { groupPath } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { GroupDetail, GroupMember, GroupPartition } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Button } from '../../components/controls.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { GroupState } from '../../components/states.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { Offset, Seconds, Total } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/groups.ts';
import es from '../../messages/es/groups.ts';
import { DeleteGroup, DeleteOffsets, Reset } from './dialogs.tsx';
import { InFlightRecords } from './InFlightRecords.tsx';
import { LagCharts } from './LagCharts.tsx';
import { Redrive } from './Redrive.tsx';
import { useBlockedCauses } from './useBlockedCauses.ts';

const DIALOGS = { reset: Reset, redrive: Redrive, deleteOffsets: DeleteOffsets, delete: DeleteGroup };

/** One group: how far it has read in each partition, whether it keeps up, and who is in it. */
export function GroupPage({ name }: { name: string }) {
  const t = useTexts({ en, es });
  const { allowsChange } = usePermissions('GROUP', name);
  const group = useApi<GroupDetail>(groupPath(name), { every: 3000 });
  const [action, setAction] = useState<keyof typeof DIALOGS | null>(null);
  const Open = action && DIALOGS[action];
  return (
    <div className="page">
      <div className="page-head">
        <h1>
          <Text of={name} />
        </h1>
        {group.data && <GroupState of={group.data.state} />}
        <div className="actions small">
          <Link href="/groups">{t.all}</Link>
          {group.data && allowsChange('READ') && (
            <Button onClick={() => setAction('reset')}>{t.reset}</Button>
          )}
          {group.data?.type === 'share' && <RedriveButton name={name} onClick={() => setAction('redrive')} />}
          {group.data && group.data.partitions.length > 0 && allowsChange('DELETE') && (
            <Button onClick={() => setAction('deleteOffsets')}>{t.deleteOffsets}</Button>
          )}
          {group.data && allowsChange('DELETE') && (
            <Button look="danger" onClick={() => setAction('delete')}>
              {t.delete}
            </Button>
          )}
        </div>
      </div>
      <Answer of={group}>{group => <Content group={group} />}</Answer>
      {Open && group.data && <Open group={group.data} onClose={() => setAction(null)} />}
    </div>
  );
}

/** A redrive commits its progress as the offsets of another group. */
function RedriveButton({ name, onClick }: { name: string; onClick: () => void }) {
  const t = useTexts({ en, es });
  const { allowsChange } = usePermissions('GROUP', `${name}.redrive`);
  return allowsChange('READ') && <Button onClick={onClick}>{t.redrive}</Button>;
}

function Content({ group }: { group: GroupDetail }) {
  const t = useTexts({ en, es });
  /** The records that the group reads next. */
  const unread = (it: GroupPartition) =>
    `${topicHref(it.topic, 'records')}?partition=${it.partition}&from=offset:${it.committed ?? it.startOffset ?? 0}`;
  const isShare = group.type === 'share';
  const blockedCauses = useBlockedCauses(isShare)(group.group);
  const tasks = (role: 'active' | 'standby' | 'warmup'): Column<GroupMember> => ({
    id: role,
    header: t.tasks[role],
    ...(role === 'active' ? { term: 'task' } : { isExtra: true }),
    sortBy: it => it.tasks?.[role].length,
    cell: it => (
      <span className="name">
        <Text of={it.tasks?.[role].join(', ') || '–'} />
      </span>
    ),
  });
  const hasWarmup = group.members.some(it => it.tasks?.warmup.length);
  const taskColumns = [tasks('active'), tasks('standby'), ...(hasWarmup ? [tasks('warmup')] : [])];
  return (
    <>
      {blockedCauses.length > 0 && (
        <Note tone="bad" title={t.blockedTitle}>
          {blockedCauses.map(cause => (
            <p key={cause} className="verbatim" lang="en">
              <Text of={cause} />
            </p>
          ))}
          <p className="verbatim">{t.blockedHint}</p>
        </Note>
      )}
      {group.unknownPartitions > 0 && <Note tone="info" title={t.incomplete(group.unknownPartitions)} />}
      <Facts
        of={[
          ['Lag', <Total of={group.totalLag} isPartial={group.unknownPartitions > 0} />, 'lag'],
          [t.behind, <Seconds of={group.lagSeconds} />, 'lagSeconds'],
          [t.members, group.members.length],
          [t.coordinator, <NodeChip id={group.coordinator} />, 'coordinator'],
          [t.protocol, <Text of={[group.type, group.assignor].filter(Boolean).join(' · ')} />, 'protocol'],
        ]}
      />
      {!isShare && <LagCharts name={group.group} />}
      <section className="section">
        <h2>{t.partitions}</h2>
        <Table
          label={t.partitions}
          rows={group.partitions}
          rowKey={it => `${it.topic}/${it.partition}`}
          rowHref={unread}
          initialSort="partition"
          empty={<p className="soft small">{isShare ? t.noStartOffsets : t.noOffsets}</p>}
          columns={[
            {
              id: 'partition',
              header: t.partition,
              width: '28%',
              sortBy: it => `${it.topic}/${it.partition}`,
              cell: it => (
                <Link href={unread(it)} className="name">
                  {it.topic}/{it.partition}
                </Link>
              ),
            },
            isShare
              ? { ...counted('memberCount', t.members), isExtra: true }
              : {
                  id: 'member',
                  header: t.clientId,
                  isExtra: true,
                  sortBy: it => it.clientId,
                  cell: it => (
                    <span className="name">
                      <Text of={it.clientId ?? '–'} />
                    </span>
                  ),
                },
            isShare
              ? { ...counted('startOffset', t.startOffset, Offset), term: 'shareStart' }
              : { ...counted('committed', t.committed, Offset), term: 'committed' },
            { ...counted('logEnd', t.logEnd, Offset), term: 'logEnd', isExtra: true },
            { ...counted('lag', 'Lag'), term: 'lag' },
            { ...counted('lagSeconds', t.behind, Seconds), term: 'lagSeconds', isExtra: true },
          ]}
        />
      </section>
      {isShare && <InFlightRecords name={group.group} />}
      <section className="section">
        <h2>{t.members}</h2>
        <Table
          label={t.members}
          rows={group.members}
          rowKey={it => it.memberId}
          sortParam="memberSort"
          empty={<p className="soft small">{isShare ? t.noShareMembers : t.noMembers}</p>}
          columns={[
            {
              id: 'client',
              header: t.clientId,
              sortBy: it => it.clientId,
              cell: it => (
                <span className="name">
                  <Text of={it.clientId} />
                </span>
              ),
            },
            {
              id: 'id',
              header: t.memberId,
              term: 'memberId',
              isExtra: true,
              cell: it => (
                <code className="name">
                  <Text of={it.instanceId ?? it.memberId} />
                </code>
              ),
            },
            {
              id: 'host',
              header: 'Host',
              isExtra: true,
              sortBy: it => it.host,
              cell: it => <code>{it.host}</code>,
            },
            {
              id: 'partitions',
              header: t.partitions,
              sortBy: it => it.partitions.length,
              cell: it => <span className="name">{assigned(it.partitions)}</span>,
            },
            ...(group.type === 'streams' ? taskColumns : []),
          ]}
        />
      </section>
    </>
  );
}

/** `colores: 0, 2; ciudades: 1` */
function assigned(partitions: { topic: string; partition: number }[]): string {
  const told = partitions.map(({ topic, partition }, index) =>
    partitions[index - 1]?.topic === topic ? `, ${partition}` : `; ${topic}: ${partition}`,
  );
  return told.join('').slice(2) || '–';
}
