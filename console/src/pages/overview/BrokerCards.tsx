import { Link } from 'wouter';
import type { Broker } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { BrokerState, DiskBar, PartitionCount } from '../../components/broker.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { Term } from '../../components/Term.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/overview.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/overview.ts';
import shared_es from '../../messages/es/shared.ts';

export function BrokerCards({ brokers, controller }: { brokers: Broker[]; controller: number }) {
  const t = useTexts({ en, es });
  const shared = useTexts({ en: shared_en, es: shared_es });
  return (
    <ul className="broker-cards">
      {brokers.map(broker => (
        <li key={broker.id} className={`panel${broker.isFenced ? ' is-down' : ''}`}>
          <div className="broker-head">
            <NodeChip id={broker.id} state={broker.isFenced ? 'gone' : 'leader'} />
            <Link href={`/brokers/${broker.id}`}>{shared.broker(broker.id)}</Link>
            <BrokerState of={broker} />
            {broker.id === controller && (
              <Badge tone="info">
                <Term of="controller">{t.controller}</Term>
              </Badge>
            )}
          </div>
          <dl className="broker-facts">
            <div>
              <dt>
                <Term of="leader">{t.leads}</Term>
              </dt>
              <dd>
                <PartitionCount of={broker.leads} />
              </dd>
            </div>
            <div>
              <dt>
                <Term of="replica">{t.keeps}</Term>
              </dt>
              <dd>
                <PartitionCount of={broker.replicas} />
              </dd>
            </div>
          </dl>
          {broker.logDirs?.map(it => (
            <DiskBar key={it.directory} of={it} />
          ))}
        </li>
      ))}
    </ul>
  );
}
