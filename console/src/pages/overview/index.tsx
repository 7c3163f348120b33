import './overview.css';
import { Link } from 'wouter';
import { useApi, useCluster } from '../../api/query.ts';
import type { Events } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { FailoverStrip } from '../../components/FailoverStrip.tsx';
import { Answer } from '../../components/notes.tsx';
import { FAILOVER_CODES, failovers } from '../../lib/failover.ts';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/overview.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/overview.ts';
import shared_es from '../../messages/es/shared.ts';
import { BrokerCards } from './BrokerCards.tsx';
import { PartitionMap } from './PartitionMap.tsx';
import { RecoveryPoint } from './RecoveryPoint.tsx';
import { Throughput } from './Throughput.tsx';
import { Verdict } from './Verdict.tsx';

/** Is the cluster all right? If not: why, what does it mean, what can be done? */
export default function Overview() {
  const shared = useTexts({ en: shared_en, es: shared_es });
  const cluster = useCluster();
  const { allows } = usePermissions('CLUSTER');
  return (
    <div className="page">
      <h1 className="unseen">{shared.overview}</h1>
      <Answer of={cluster} down={cluster.data?.health.brokersFenced}>
        {({ health, brokers, controller, tieredStorage }) => (
          <>
            <Verdict health={health} isStale={cluster.isError} />
            <LastFailover />
            {tieredStorage && <RecoveryPoint of={tieredStorage} />}
            <BrokerCards brokers={brokers} controller={controller} />
            <PartitionMap brokers={brokers} />
            {allows('DESCRIBE') && <Throughput />}
          </>
        )}
      </Answer>
    </div>
  );
}

const LATELY_MS = 15 * 60_000;

function LastFailover() {
  const t = useTexts({ en, es });
  const shared = useTexts({ en: shared_en, es: shared_es });
  // Asked again by the events themselves.
  const { data } = useApi<Events>('/events', { params: { kind: FAILOVER_CODES, limit: 2000 } });
  const last = failovers(data?.events ?? []).at(-1);
  if (!last || (last.steps[0]?.at ?? 0) < Date.now() - LATELY_MS) return null;
  return (
    <section className="panel">
      <div className="panel-head">
        <h2>{t.lately}</h2>
        <Link href="/timeline">{shared.timeline}</Link>
      </div>
      <FailoverStrip of={last} />
    </section>
  );
}
