import { useApi } from '../../api/query.ts';
import type { BrokerConfig, BrokerDetail, ConfigSynonym, Events } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import type { ConfigScope } from '../../components/ConfigDialog.tsx';
import { Configs } from '../../components/Configs.tsx';
import { Answer } from '../../components/notes.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/brokers.ts';
import es from '../../messages/es/brokers.ts';
import { EventList } from '../timeline/EventList.tsx';

const OF_BROKER = 'DYNAMIC_BROKER_CONFIG';
const OF_CLUSTER = 'DYNAMIC_DEFAULT_BROKER_CONFIG';
const NOT_SET = { value: null, readableValue: null };

/** The configs of a broker, which can be changed for it alone or for all brokers, and the history of these changes. */
export function BrokerConfigs({ broker: { id, configs } }: { broker: BrokerDetail }) {
  const t = useTexts({ en, es });
  const events = useApi<Events>('/events', {
    params: { about: 'broker', kind: 'configChanged', since: 0, limit: 1000 },
  });
  const mayEdit = usePermissions('CLUSTER').allowsChange('ALTER_CONFIGS');
  const subjects = [`broker/${id}`, 'broker/default'];

  const scopesOf = (config: BrokerConfig): ConfigScope[] => {
    // Keys with a listener's prefix, and hidden keys that are not set, have no synonyms.
    const values: ConfigSynonym[] = config.synonyms.length > 0 ? config.synonyms : [config];
    const level = (source: string, applying: ConfigSynonym[]) => {
      const others = applying.filter(it => it.source !== source || it.name !== config.name);
      const isSet = others.length < applying.length;
      return { current: applying[0] ?? NOT_SET, afterReset: isSet ? (others[0] ?? NOT_SET) : undefined };
    };
    const own = { label: t.onlyThis(id), path: `/brokers/${id}/configs`, ...level(OF_BROKER, values) };
    if (!config.isClusterWide) return [own];
    const inherited = values.filter(it => it.source !== OF_BROKER);
    const all = {
      label: t.clusterWide,
      path: '/cluster/configs',
      warning: config.source === OF_BROKER ? t.overridden(id) : undefined,
      ...level(OF_CLUSTER, inherited),
    };
    return config.source === OF_CLUSTER ? [all, own] : [own, all];
  };

  return (
    <>
      <Configs configs={configs} scopesOf={scopesOf} initialFilter="changed" mayEdit={mayEdit} />
      <section className="section">
        <h2>{t.history}</h2>
        <Answer of={events}>
          {({ events }) => <EventList of={events.filter(event => subjects.includes(event.about))} />}
        </Answer>
      </section>
    </>
  );
}
