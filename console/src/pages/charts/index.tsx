import './charts.css';
import { useApi } from '../../api/query.ts';
import type { Events, Series } from '../../api/types.ts';
import { Chart, type Marker } from '../../components/Chart.tsx';
import { Select } from '../../components/controls.tsx';
import { Answer, Empty } from '../../components/notes.tsx';
import { NodeChip } from '../../components/Replicas.tsx';
import type { TermName } from '../../components/Term.tsx';
import { useCharts, type Window } from '../../lib/charts.ts';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/charts.ts';
import shared_en from '../../messages/en/shared.ts';
import es from '../../messages/es/charts.ts';
import shared_es from '../../messages/es/shared.ts';

const GROUPS = {
  traffic: ['bytesIn', 'bytesOut', 'recordsIn', 'requests'],
  speed: ['produceP99', 'fetchP99'],
  copies: ['partitionsUnderReplicated', 'isrShrinks', 'elections'],
  machine: ['cpu', 'memory', 'diskUsed', 'connections'],
} as const;

const TERMS: Record<string, TermName> = {
  produceP99: 'p99',
  fetchP99: 'p99',
  partitionsUnderReplicated: 'underReplicated',
  isrShrinks: 'isr',
  elections: 'leader',
};

/** How much goes in and out of each broker, and how quickly? */
export default function Charts() {
  const t = useTexts({ en, es });
  const shared = useTexts({ en: shared_en, es: shared_es });
  const [span, setSpan] = useUrlState('span', '900');
  const [hidden, setHidden] = useUrlState('without');
  const charts = useCharts((Number(span) || 900) * 1000);
  const without = hidden.split(',').filter(Boolean).map(Number);
  const toggle = (id: number) =>
    setHidden((without.includes(id) ? without.filter(it => it !== id) : [...without, id]).join(','));
  const nodes = [...new Set(charts.data?.series.map(it => it.node))].sort((a, b) => a - b);

  return (
    <div className="page">
      <div className="page-head">
        <h1>{shared.charts}</h1>
        <div className="actions">
          <fieldset className="chips">
            <legend className="unseen">{t.brokers}</legend>
            {nodes.map(id => (
              <button
                key={id}
                type="button"
                aria-pressed={!without.includes(id)}
                aria-label={shared.broker(id)}
                onClick={() => toggle(id)}
              >
                <NodeChip id={id} state={without.includes(id) ? 'behind' : 'leader'} />
              </button>
            ))}
          </fieldset>
          <Select label={t.span} value={span} onChange={setSpan} options={t.spans} />
        </div>
      </div>
      <Answer of={charts}>
        {charts =>
          charts.series.length === 0 ? (
            <Empty title={t.none}>{t.noneHint}</Empty>
          ) : (
            <Content charts={charts} isShown={it => !without.includes(it.node)} />
          )
        }
      </Answer>
    </div>
  );
}

function Content({ charts, isShown }: { charts: Window; isShown: (series: Series) => boolean }) {
  const t = useTexts({ en, es });
  const markers = useLosses(charts.since);
  const known = new Set(charts.series.map(it => it.name));
  return (
    <>
      {(Object.keys(GROUPS) as (keyof typeof GROUPS)[]).map(group => (
        <section key={group} className="panel">
          <h2>{t[group]}</h2>
          <div className="charts">
            {GROUPS[group]
              .filter(name => known.has(name))
              .map(name => (
                <Chart
                  key={name}
                  title={t.names[name] ?? name}
                  term={TERMS[name]}
                  series={charts.series.filter(it => it.name === name && isShown(it))}
                  everyMs={charts.everyMs}
                  since={charts.since}
                  markers={markers}
                />
              ))}
          </div>
        </section>
      ))}
      {markers.length > 0 && <p className="soft small">{t.lost}</p>}
    </>
  );
}

/** When brokers were lost. The start of the window moves all the time: whole minutes keep the question the same. */
function useLosses(since: number): Marker[] {
  const minute = Math.floor(since / 60_000) * 60_000;
  const { data } = useApi<Events>('/events', { params: { since: minute, kind: 'brokerFenced', limit: 200 } });
  return (data?.events ?? [])
    .filter(it => it.code === 'brokerFenced')
    .map(it => ({ at: it.at, node: Number(it.about.split('/')[1]) }));
}
