import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { Events, TopicConfig, TopicDetail } from '../../api/types.ts';
import { usePermissions } from '../../app/permissions.ts';
import { Configs } from '../../components/Configs.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { Requires } from '../../components/Requires.tsx';
import { PartitionState } from '../../components/states.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import { topicHref } from '../../lib/url.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';
import { Records } from '../records/Records.tsx';
import { EventList } from '../timeline/EventList.tsx';
import { Partitions } from './Partitions.tsx';
import { TieringBadge } from './tiering.tsx';

/** One topic: its partitions and readers, its records, its settings, and what happened to it. */
export function TopicPage({ name, tab }: { name: string; tab: string }) {
  const t = useTexts({ en, es });
  const { allows } = usePermissions('TOPIC', name);
  const isOffered: Record<string, boolean> = {
    records: allows('READ'),
    settings: allows('DESCRIBE_CONFIGS'),
  };
  const topic = useApi<TopicDetail>(topicHref(name), { every: tab === '' ? 3000 : 30_000 });
  return (
    <div className="page">
      <div className="page-head">
        <h1>
          <Text of={name} />
        </h1>
        {topic.data && <PartitionState of={topic.data.state} />}
        {topic.data && <TieringBadge of={topic.data.tiering} />}
        <span className="actions small">
          <Link href="/topics">{t.all}</Link>
        </span>
      </div>
      <nav className="tabs" aria-label={t.views}>
        {Object.entries(t.tabs)
          .filter(([path]) => isOffered[path] ?? true)
          .map(([path, words]) => (
            <Link key={path} href={topicHref(name, path)} aria-current={path === tab ? 'page' : undefined}>
              {words}
            </Link>
          ))}
      </nav>
      {/* A deleted topic still has a history, which tells who deleted it. */}
      {tab === 'history' ? (
        <History name={name} />
      ) : (
        <Answer of={topic}>
          {topic =>
            tab === 'records' ? (
              <Requires operation="READ" topic={name}>
                <Records topic={topic} />
              </Requires>
            ) : tab === 'settings' ? (
              <Requires operation="DESCRIBE_CONFIGS" topic={name}>
                <Settings topic={topic} />
              </Requires>
            ) : (
              <Partitions topic={topic} />
            )
          }
        </Answer>
      )}
    </div>
  );
}

function Settings({ topic }: { topic: TopicDetail }) {
  const t = useTexts({ en, es });
  const mayEdit = usePermissions('TOPIC', topic.name).allowsChange('ALTER_CONFIGS');
  if (topic.configs.length === 0) return <Note tone="warn" title={t.noSettings} />;
  const scopesOf = (config: TopicConfig) => {
    const fallback = { value: config.defaultValue, readableValue: config.readableDefaultValue };
    return [
      {
        label: topic.name,
        path: topicHref(topic.name, 'configs'),
        current: config,
        afterReset: config.source === 'DYNAMIC_TOPIC_CONFIG' ? fallback : undefined,
      },
    ];
  };
  return <Configs configs={topic.configs} scopesOf={scopesOf} initialFilter="all" mayEdit={mayEdit} />;
}

function History({ name }: { name: string }) {
  const events = useApi<Events>('/events', { params: { about: `topic/${name}`, since: 0, limit: 1000 } });
  return <Answer of={events}>{({ events }) => <EventList of={events} />}</Answer>;
}
