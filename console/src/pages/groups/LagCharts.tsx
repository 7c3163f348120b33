import { groupPath } from '../../api/client.ts';
import type { LagHistory } from '../../api/types.ts';
import { Chart } from '../../components/Chart.tsx';
import { NO_NODE } from '../../components/chart-options.ts';
import { Select } from '../../components/controls.tsx';
import { Answer, IfComplete } from '../../components/notes.tsx';
import { useMeasured } from '../../lib/charts.ts';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import charts_en from '../../messages/en/charts.ts';
import en from '../../messages/en/groups.ts';
import charts_es from '../../messages/es/charts.ts';
import es from '../../messages/es/groups.ts';

/** Does the group catch up, or fall behind? */
export function LagCharts({ name }: { name: string }) {
  const t = useTexts({ en, es });
  const charts = useTexts({ en: charts_en, es: charts_es });
  const [span, setSpan] = useUrlState('span', '900');
  const history = useMeasured<LagHistory>(groupPath(name, '/lag'), (Number(span) || 900) * 1000);
  return (
    <section className="panel">
      <div className="panel-head">
        <h2>{t.overTime}</h2>
        <Select label={charts.span} value={span} onChange={setSpan} options={charts.spans} />
      </div>
      <Answer of={history}>
        {({ points, everyMs, since }) =>
          points.length === 0 ? (
            <IfComplete>
              <p className="soft small">{charts.none}</p>
            </IfComplete>
          ) : (
            <div className="charts">
              {(['lag', 'lagSeconds'] as const).map(name => (
                <Chart
                  key={name}
                  title={name === 'lag' ? t.unread : t.behind}
                  everyMs={everyMs}
                  since={since}
                  height={130}
                  series={[
                    {
                      name,
                      node: NO_NODE,
                      unit: name === 'lag' ? 'records' : 'seconds',
                      points: points.map(it => [it.at, it[name]]),
                    },
                  ]}
                />
              ))}
            </div>
          )
        }
      </Answer>
    </section>
  );
}
