import './quorum.css';
import { useApi, useCluster } from '../../api/query.ts';
import type { Quorum, QuorumReplica } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { Causes } from '../../components/Causes.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Count, Time, Total } from '../../components/values.tsx';
import { causes, isVoterMismatch } from '../../lib/health.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/quorum.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/quorum.ts';
import shared_es from '../../messages/es/shared.ts';

/** Who leads the metadata, who follows how closely, how many may fail? */
export default function QuorumPage() {
  const shared = useTexts({ en: shared_en, es: shared_es });
  const quorum = useApi<Quorum>('/quorum', { every: 2000 });
  return (
    <div className="page">
      <h1>{shared.quorum}</h1>
      <Answer of={quorum}>{quorum => <Content quorum={quorum} />}</Answer>
    </div>
  );
}

/** The leader knows where a replica's log ends only after that replica has fetched from it. */
const isUnheard = ({ role, logEnd, lastFetchMs }: QuorumReplica) =>
  logEnd < 0 || (role !== 'leader' && lastFetchMs === null);

function Content({ quorum }: { quorum: Quorum }) {
  const t = useTexts({ en, es });
  const { leader, voters, mayFail, replicas } = quorum;
  const health = useCluster().data?.health;
  const majority = Math.floor(voters.length / 2) + 1;
  const columns: Column<QuorumReplica>[] = [
    { id: 'node', header: t.node, sortBy: it => it.node, cell: it => <NodeChip id={it.node} /> },
    {
      id: 'role',
      header: t.role,
      term: 'voter',
      sortBy: it => it.role,
      cell: it => t.roles[it.role] ?? it.role,
    },
    {
      id: 'logEnd',
      header: t.logEnd,
      term: 'logEnd',
      sortBy: it => it.logEnd,
      isExtra: true,
      isNumber: true,
      cell: it => <Count of={isUnheard(it) ? null : it.logEnd} />,
    },
    {
      id: 'lag',
      header: t.behind,
      term: 'followerLag',
      sortBy: it => it.lag,
      isNumber: true,
      cell: it => <Count of={isUnheard(it) ? null : it.lag} />,
    },
    {
      id: 'heard',
      header: t.heard,
      sortBy: it => it.lastFetchMs,
      isNumber: true,
      cell: it => <Time at={it.lastFetchMs} isRelative />,
    },
  ];
  return (
    <>
      <section className="panel quorum">
        <div>
          <h2>{leader < 0 ? t.leaderless : t.leads(leader)}</h2>
          <p>
            {t.rule(voters.length, majority)} <strong>{t.spare(mayFail)}</strong>
          </p>
        </div>
        <Votes quorum={quorum} majority={majority} />
        <p className="soft small">{t.why}</p>
        {health && <Causes of={causes(health).filter(isVoterMismatch)} />}
      </section>
      {voters.length % 2 === 0 && <Note tone="info" title={t.even(voters.length)} />}
      <Facts
        of={[
          [t.epoch, <Count of={quorum.leaderEpoch} />, 'epoch'],
          [t.highWatermark, <Count of={quorum.highWatermark} />, 'highWatermark'],
          [t.lag, <Total of={quorum.maxFollowerLag} isPartial={replicas.some(isUnheard)} />, 'followerLag'],
        ]}
      />
      <section className="section">
        <h2>{t.replicas}</h2>
        <Table
          label={t.replicas}
          rows={replicas ?? []}
          columns={columns}
          rowKey={it => it.node}
          initialSort="node"
        />
      </section>
    </>
  );
}

/** A seat for each voter, those that are there first, and the line that a decision has to reach. */
function Votes({
  quorum: { leader, voters, mayFail, replicas },
  majority,
}: {
  quorum: Quorum;
  majority: number;
}) {
  const t = useTexts({ en, es });
  const present = Math.min(voters.length, majority + mayFail);
  const lag = (id: number) => replicas?.find(it => it.node === id)?.lag ?? 0;
  const order = [...voters].sort(
    (a, b) => Number(b === leader) - Number(a === leader) || lag(a) - lag(b) || a - b,
  );
  return (
    <ol className="votes">
      {order.map((id, index) => {
        const isThere = leader >= 0 && index < present;
        const tone = id === leader ? 'info' : isThere ? 'ok' : 'bad';
        return (
          <li key={id} className={index === majority - 1 ? 'is-majority' : undefined}>
            <NodeChip id={id} state={isThere ? (id === leader ? 'leader' : 'inSync') : 'gone'} />
            <Badge tone={tone}>{id === leader ? t.leader : isThere ? t.alive : t.missing}</Badge>
            {index === majority - 1 && <span className="majority">{t.majority}</span>}
          </li>
        );
      })}
    </ol>
  );
}
