import type { Query } from '../../api/query.ts';
import type {
  BrokerForecast,
  ForecastLoad,
  MoveForecast,
  PartitionOfTopic,
  ScenarioForecast,
  WhatIfResponse,
} from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { type Fact, Facts } from '../../components/Facts.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import { type Column, Table } from '../../components/Table.tsx';
import { Unknown } from '../../components/values.tsx';
import { bytes, duration, integer } from '../../lib/format.ts';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/forecast.ts';
import es from '../../messages/es/forecast.ts';

/** The worst condition comes first. */
const CONDITIONS = ['lost', 'offline', 'uncleanElection', 'readOnly', 'singleReplica'] as const;

interface OutcomeProps {
  of: PartitionOfTopic;
  forecast: WhatIfResponse;
  losesLeader: boolean;
}

/** The worst condition in which the simulated failure leaves a partition. */
export function PartitionOutcome({ of, forecast, losesLeader }: OutcomeProps) {
  const t = useTexts({ en, es });
  const impacts = [forecast.existing, ...forecast.scenarios.map(scenario => scenario.partitions)];
  const name = `${of.topic}-${of.partition}`;
  const worst = CONDITIONS.find(condition => impacts.some(impact => impact[condition].names.includes(name)));
  // The map already labels topics that are not replicated.
  if (worst === 'singleReplica' && of.replicas.length === 1) return null;
  if (worst) return <Badge tone={worst === 'singleReplica' ? 'warn' : 'bad'}>{t.conditions[worst]}</Badge>;
  // A partition that is missing from an incomplete list may be offline.
  const isOnline = impacts.every(({ offline }) => offline.names.length === offline.count);
  return losesLeader && isOnline ? <Badge tone="info">{t.newLeader}</Badge> : null;
}

/** The effects of the simulated failure on the whole cluster. */
export function Forecast({ of }: { of: Query<WhatIfResponse> }) {
  const t = useTexts({ en, es });
  return (
    <div className="section forecast">
      <h3>{t.title}</h3>
      <Answer of={of}>
        {({ scenarios: [scenario], existing }) =>
          scenario && (
            <Scenario of={scenario} isImpaired={existing.offline.count + existing.readOnly.count > 0} />
          )
        }
      </Answer>
    </div>
  );
}

function Scenario({ of, isImpaired }: { of: ScenarioForecast; isImpaired: boolean }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  return (
    <>
      {of.problems.length > 0 ? (
        <Note tone="warn" title={t.harmful}>
          <Sentences of={of.problems} />
        </Note>
      ) : (
        <Note tone={isImpaired ? 'info' : 'ok'} title={isImpaired ? t.noWorse : t.harmless} />
      )}
      <Facts
        of={[
          [t.voters, t.alive(of.quorum.aliveAfter, of.quorum.voters, of.quorum.hasMajority)],
          [t.leaderChanges, integer(of.leaderChanges, language)],
          ...CONDITIONS.filter(condition => of.partitions[condition].count > 0).map(
            (condition): Fact => [
              t.conditions[condition],
              t.partitions(integer(of.partitions[condition].count, language)),
            ],
          ),
        ]}
      />
      <RemainingBrokers of={of.brokers.filter(broker => !broker.isDown)} />
      {of.moves && <Healing of={of.moves} />}
      <div className="soft small">
        <Sentences of={of.notes} />
      </div>
    </>
  );
}

function RemainingBrokers({ of }: { of: BrokerForecast[] }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  if (of.length === 0) return null;
  const change = (
    field: keyof ForecastLoad & keyof typeof t.load,
    moment: 'after' | 'settled',
    format: (value: number) => string,
  ): Column<BrokerForecast> => ({
    id: field,
    header: t.load[field],
    isNumber: true,
    isExtra: field !== 'leaders',
    cell: broker => {
      const [before, after] = [broker.before[field], broker[moment][field]];
      return typeof before === 'number' && typeof after === 'number' ? (
        `${format(before)} → ${format(after)}`
      ) : (
        <Unknown />
      );
    },
  });
  const rate = (value: number) => `${bytes(value, language)}/s`;
  return (
    <Table
      label={t.remaining}
      rows={of}
      rowKey={broker => broker.id}
      columns={[
        { id: 'broker', header: t.remaining, cell: broker => <NodeChip id={broker.id} /> },
        change('leaders', 'after', value => integer(value, language)),
        change('bytesIn', 'after', rate),
        change('bytesOut', 'after', rate),
        change('diskPercent', 'settled', value => `${value} %`),
      ]}
    />
  );
}

function Healing({ of }: { of: MoveForecast }) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const figures = [t.replicas(integer(of.replicas, language))];
  if (of.bytes) figures.push(bytes(of.bytes, language));
  if (of.seconds) figures.push(duration(of.seconds * 1000, language));
  return (
    <div className="small">
      {of.replicas > 0 && <p>{t.healing(figures.join(', '), of.isTruncated)}</p>}
      {of.obstacles.length > 0 && <p className="strong">{t.obstacles}</p>}
      <Sentences of={of.obstacles} />
    </div>
  );
}

/** Text from the controller, which is always in English. */
function Sentences({ of }: { of: string[] }) {
  return of.map(sentence => (
    <p key={sentence} className="verbatim" lang="en">
      {sentence}
    </p>
  ));
}
