import { useEffect, useRef } from 'react';
import { Link } from 'wouter';
import { part } from '../../api/client.ts';
import { useApi } from '../../api/query.ts';
import type { Broker, PartitionList, PartitionOfTopic } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Badge } from '../../components/Badge.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { Legend, Replicas } from '../../components/Replicas.tsx';
import { Hint } from '../../components/Term.tsx';
import { integer } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { SCHEMAS_TOPIC } from '../../lib/topics.ts';
import en from '../../messages/en/overview.ts';
import es from '../../messages/es/overview.ts';
import { Forecast, PartitionOutcome } from './Forecast.tsx';
import { type Simulation, SwitchOff, useSimulation } from './SwitchOff.tsx';

/** More would be a list to search, which the topics page is. */
const SHOWN = 48;
/** Up to so many partitions stand below each other. */
const COLUMN = 4;

/** Where the copies of each partition are and which one leads: during a failover, leaders are seen to move. */
export function PartitionMap({ brokers }: { brokers: Broker[] }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const { allows } = usePermissions('CLUSTER');
  const simulation = useSimulation();
  const params = { limit: SHOWN, worstFirst: true, failing: simulation.down.join(',') };
  const partitions = useApi<PartitionList>('/partitions', { params, every: 2000 });
  return (
    <section className={simulation.isActive ? 'panel is-simulated' : 'panel'}>
      <div className="panel-head">
        <h2>{t.partitions}</h2>
        <Legend />
      </div>
      {(allows('DESCRIBE') || simulation.isActive) && <SwitchOff brokers={brokers} simulation={simulation} />}
      <Answer of={partitions}>
        {({ partitions, total }) =>
          partitions.every(it => it.topic === SCHEMAS_TOPIC) ? (
            <Empty title={t.noTopics} isComplete>
              <p>{t.noTopicsHint}</p>
              <code>kcli topic create ciudades -p 3 -r 3</code>
            </Empty>
          ) : (
            <>
              <ul className="partition-map">
                {[...byTopic(partitions)].map(([topic, partitions]) => (
                  <Topic key={topic} name={topic} partitions={partitions} simulation={simulation} />
                ))}
              </ul>
              {total > partitions.length && (
                <p className="small more">
                  <Link href="/topics">{t.more(integer(total - partitions.length, language))}</Link>
                </p>
              )}
            </>
          )
        }
      </Answer>
      {simulation.isActive && <Forecast of={simulation.forecast} />}
    </section>
  );
}

function Topic({
  name,
  partitions,
  simulation,
}: {
  name: string;
  simulation: Simulation;
  partitions: PartitionOfTopic[];
}) {
  const t = useTexts({ en, es });
  const isSingle = partitions.some(it => it.replicas.length === 1);
  return (
    <li>
      <div className="map-topic">
        <Link href={`/topics/${part(name)}`} className="verbatim">
          {name}
        </Link>
        {isSingle && (
          <Badge tone="warn">
            <Hint text={t.singleHint}>{t.single}</Hint>
          </Badge>
        )}
      </div>
      <ol className={partitions.length > COLUMN ? 'is-long' : undefined}>
        {partitions.map(it => (
          <Row key={it.partition} of={it} simulation={simulation} />
        ))}
      </ol>
    </li>
  );
}

/** Lights up for a moment when another broker has become the leader. */
function Row({ of, simulation: { down, forecast } }: { of: PartitionOfTopic; simulation: Simulation }) {
  const row = useRef<HTMLLIElement>(null);
  const leader = useRef(of.leader);
  useEffect(() => {
    if (leader.current === of.leader) return;
    leader.current = of.leader;
    row.current?.animate?.([{ background: 'var(--accent-wash)' }, { background: 'transparent' }], 3000);
  }, [of.leader]);
  return (
    <li ref={row}>
      <span className="soft numbers">{of.partition}</span>
      <Replicas
        replicas={of.replicas}
        leader={down.includes(of.leader) ? -1 : of.leader}
        inSync={of.inSyncReplicas.filter(id => !down.includes(id))}
        offline={[...of.offlineReplicas, ...down]}
      />
      {forecast.data && (
        <PartitionOutcome of={of} forecast={forecast.data} losesLeader={down.includes(of.leader)} />
      )}
    </li>
  );
}

/** Topics keep the order of their worst partitions. */
function byTopic(partitions: PartitionOfTopic[]): Map<string, PartitionOfTopic[]> {
  const topics = new Map<string, PartitionOfTopic[]>();
  for (const it of partitions) topics.set(it.topic, [...(topics.get(it.topic) ?? []), it]);
  for (const ofTopic of topics.values()) ofTopic.sort((a, b) => a.partition - b.partition);
  topics.delete(SCHEMAS_TOPIC);
  return topics;
}
