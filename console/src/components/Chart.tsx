import 'uplot/dist/uPlot.min.css';
import './Chart.css';
import { useEffect, useMemo, useRef, useState } from 'react';
import UPlot from 'uplot';
import type { Series } from '../api/types.ts';
import { clock } from '../lib/format.ts';
import { useLanguage } from '../lib/language.tsx';
import { align, latest } from '../lib/series.ts';
import { quantity } from '../lib/units.ts';
import { NO_NODE, options } from './chart-options.ts';
import { NodeChip } from './Replicas.tsx';
import { Term, type TermName } from './Term.tsx';

export interface Marker {
  at: number;
  node: number;
}

interface Props {
  title: string;
  /** The tooltip that explains the title. */
  term?: TermName;
  /** One series for each broker, all of the same unit; or a single one of `NO_NODE`. */
  series: Series[];
  everyMs: number;
  /** The first moment of the chart, which may be older than its points. */
  since: number;
  /** Moments at which a broker was lost. */
  markers?: Marker[];
  height?: number;
}

/** Lines of all brokers over time. The values under the title are those under the pointer, or the latest ones. */
export function Chart({ title, term, series, everyMs, since, markers = [], height = 150 }: Props) {
  const { language } = useLanguage();
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);

  const unit = series[0]?.unit ?? '';
  const aligned = useMemo(() => align(series, everyMs), [series, everyMs]);
  const nodes = aligned.nodes.join(',');
  const shown = useRef({ markers, since });
  shown.current = { markers, since };

  useEffect(() => {
    if (!frame.current) return;
    const ids = nodes === '' ? [] : nodes.split(',').map(Number);
    const made = new UPlot(
      options({
        nodes: ids,
        unit,
        width: frame.current.clientWidth,
        height,
        write: value => quantity(value, unit, language),
        clock: at => clock(at, at, language),
        shown,
        onPoint: setPointed,
      }),
      [[], ...ids.map(() => [])],
      frame.current,
    );
    plot.current = made;
    const resized = new ResizeObserver(([entry]) => {
      if (entry) made.setSize({ width: entry.contentRect.width, height });
    });
    resized.observe(frame.current);
    const repaint = () => made.redraw();
    const wish = matchMedia('(prefers-color-scheme: dark)');
    wish.addEventListener('change', repaint);
    document.addEventListener('themechange', repaint);
    return () => {
      document.removeEventListener('themechange', repaint);
      wish.removeEventListener('change', repaint);
      resized.disconnect();
      made.destroy();
    };
  }, [nodes, unit, language, height]);

  // biome-ignore lint/correctness/useExhaustiveDependencies: a new plot needs its data, too
  useEffect(() => {
    plot.current?.setData([aligned.times, ...aligned.values]);
  }, [aligned, nodes, unit, language, height]);

  const told = pointed === null ? latest(aligned) : aligned.values.map(it => it[pointed] ?? null);
  const at = pointed === null ? undefined : aligned.times[pointed];
  return (
    <figure className="chart">
      <figcaption>
        <h3>{term ? <Term of={term}>{title}</Term> : title}</h3>
        <ul className="chart-values">
          {aligned.nodes.map((node, index) => (
            <li key={node}>
              {node !== NO_NODE && <NodeChip id={node} />}
              <span className="numbers">
                {told[index] == null ? '–' : quantity(told[index], unit, language)}
              </span>
            </li>
          ))}
        </ul>
        <time className="soft numbers">{at === undefined ? '' : clock(at * 1000, Date.now(), language)}</time>
      </figcaption>
      <div ref={frame} className="chart-frame" aria-hidden="true" />
    </figure>
  );
}
