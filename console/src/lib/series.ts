import type { Series } from '../api/types.ts';

/** The columns that a chart draws: seconds since 1970, then the values of each node, null where it told nothing. */
export interface Aligned {
  nodes: number[];
  times: number[];
  values: (number | null)[][];
}

/** Brokers measure by their own clocks. Their points share a column when they fall into the same interval. */
export function align(series: Series[], everyMs: number): Aligned {
  const slot = (at: number) => Math.round(at / everyMs);
  const all = series.flatMap(it => it.points.map(([at]) => slot(at)));
  if (all.length === 0) return { nodes: series.map(it => it.node), times: [], values: series.map(() => []) };
  const first = all.reduce((a, b) => Math.min(a, b));
  const last = all.reduce((a, b) => Math.max(a, b));
  const times = Array.from({ length: last - first + 1 }, (_, index) => ((first + index) * everyMs) / 1000);
  const values = series.map(({ points }) => {
    const column: (number | null)[] = times.map(() => null);
    for (const [at, value] of points) column[slot(at) - first] = value;
    return bridged(column);
  });
  return { nodes: series.map(it => it.node), times, values };
}

/** A single missing point comes from clocks that drift against each other, not from a broker that was down. */
function bridged(column: (number | null)[]): (number | null)[] {
  return column.map((value, index) => {
    const [before, after] = [column[index - 1], column[index + 1]];
    return value ?? (typeof before === 'number' && typeof after === 'number' ? (before + after) / 2 : null);
  });
}

/** The latest known value of each node, null if it has told nothing lately. */
export function latest({ values }: Aligned): (number | null)[] {
  return values.map(column => column.at(-1) ?? column.at(-2) ?? null);
}

/** Labels at the end of lines must not cover each other: moves them apart, keeping their order. */
export function spread(heights: number[], gap: number): number[] {
  const order = heights.map((height, index) => ({ height, index })).sort((a, b) => a.height - b.height);
  const placed: number[] = [];
  let lowest = Number.NEGATIVE_INFINITY;
  for (const { height, index } of order) {
    lowest = Math.max(height, lowest + gap);
    placed[index] = lowest;
  }
  return placed;
}

/**
 * Adds the points from `since` on that only `earlier` has. A broker keeps its points in memory, so they are missing
 * from the response while it is down and after it has restarted.
 */
export function withEarlier(current: Series[], earlier: Series[], since: number): Series[] {
  const key = ({ node, name }: Series) => `${node} ${name}`;
  const merged = new Map(current.map(series => [key(series), series]));
  for (const series of earlier) {
    const points = merged.get(key(series))?.points ?? [];
    const start = points[0]?.[0] ?? Number.POSITIVE_INFINITY;
    const kept = series.points.filter(([at]) => at >= since && at < start);
    if (kept.length > 0) merged.set(key(series), { ...series, points: [...kept, ...points] });
  }
  return [...merged.values()].sort((a, b) => a.node - b.node);
}
