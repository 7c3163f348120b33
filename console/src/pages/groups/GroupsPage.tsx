import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { GroupSummary, Groups } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { Filter } from '../../components/controls.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { GroupState } from '../../components/states.tsx';
import { type Column, counted, Table } from '../../components/Table.tsx';
import { Text } from '../../components/Text.tsx';
import { TotalLag } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { groupHref, useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/groups.ts';
import es from '../../messages/es/groups.ts';
import { useBlockedCauses } from './useBlockedCauses.ts';

/** Which groups read, and how far behind are they? */
export function GroupsPage() {
  const t = useTexts({ en, es });
  const [text, setText] = useUrlState('text');
  const groups = useApi<Groups>('/groups', { every: 5000 });
  const blockedCauses = useBlockedCauses(groups.data?.groups.some(it => it.type === 'share') ?? false);
  const isWanted = (it: GroupSummary) =>
    [it.group, ...it.topics].some(name => name.toLowerCase().includes(text.toLowerCase()));
  const columns: Column<GroupSummary>[] = [
    {
      id: 'name',
      header: t.name,
      width: '30%',
      sortBy: it => it.group,
      cell: it => (
        <Link href={groupHref(it.group)} className="name">
          <Text of={it.group} />
        </Link>
      ),
    },
    {
      id: 'state',
      header: t.state,
      term: 'groupState',
      sortBy: it => it.state,
      cell: it =>
        blockedCauses(it.group).length > 0 ? (
          <Badge tone="bad">{t.blocked}</Badge>
        ) : (
          <GroupState of={it.state} />
        ),
    },
    {
      id: 'type',
      header: t.type,
      term: 'groupType',
      isExtra: true,
      sortBy: it => it.type,
      cell: it => it.type,
    },
    {
      id: 'topics',
      header: 'Topics',
      isExtra: true,
      cell: it => (
        <span className="name">
          {it.topics.slice(0, 3).join(', ')}
          {it.topics.length > 3 && ` +${it.topics.length - 3}`}
        </span>
      ),
    },
    {
      id: 'coordinator',
      header: t.coordinator,
      term: 'coordinator',
      isExtra: true,
      sortBy: it => it.coordinator,
      cell: it => <NodeChip id={it.coordinator} />,
    },
    { ...counted('members', t.members), isExtra: true },
    {
      ...counted('totalLag', 'Lag'),
      term: 'lag',
      cell: it => <TotalLag of={it.totalLag} unknownCount={it.unknownPartitions} />,
    },
  ];
  return (
    <div className="page">
      <div className="page-head">
        <h1>{t.title}</h1>
        <div className="actions">
          <Filter label={t.search} value={text} onChange={setText} />
        </div>
      </div>
      <Answer of={groups}>
        {({ groups }) => (
          <Table
            label={t.all}
            rows={groups.filter(isWanted)}
            columns={columns}
            rowKey={it => it.group}
            rowHref={it => groupHref(it.group)}
            initialSort="name"
            empty={
              text ? (
                <Empty title={t.noMatch} />
              ) : (
                <Empty title={t.none}>
                  <p>{t.noneHint}</p>
                  <code>kcli consume ciudades --group demo</code>
                </Empty>
              )
            }
          />
        )}
      </Answer>
    </div>
  );
}
