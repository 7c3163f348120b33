import { useQuery } from '@tanstack/react-query';
import { type ApiError, get } from '../api/client.ts';
import type { Query } from '../api/query.ts';
import type { Charts } from '../api/types.ts';
import { withEarlier } from './series.ts';

/** Measurements with the moment from which they were asked for. */
export type Window<T = Charts> = T & { since: number };

/** What a route has measured in the last `spanMs`, polled once per sample. `merge` adds the previous result to it. */
export function useMeasured<T extends { everyMs: number }>(
  path: string,
  spanMs: number,
  merge = (current: Window<T>, _previous: Window<T>) => current,
): Query<Window<T>> {
  return useQuery<Window<T>, ApiError>({
    queryKey: [path, spanMs],
    queryFn: async ({ signal, client, queryKey }) => {
      const since = Date.now() - spanMs;
      const current = { ...(await get<T>(path, { since }, signal)), since };
      const previous = client.getQueryData<Window<T>>(queryKey);
      return previous ? merge(current, previous) : current;
    },
    meta: { isMeasured: true },
    refetchInterval: ({ state }) => state.data?.everyMs ?? 5000,
  });
}

export const useCharts = (spanMs: number) =>
  useMeasured<Charts>('/charts', spanMs, (current, previous) => ({
    ...current,
    series: withEarlier(current.series, previous.series, current.since),
  }));
