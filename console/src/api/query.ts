import { type UseQueryResult, useQuery } from '@tanstack/react-query';
import { type ApiError, get, type Params, send } from './client.ts';
import type { Cluster, Unreached } from './types.ts';

export type Query<T> = UseQueryResult<T, ApiError>;

export interface QueryOptions {
  params?: Params;
  /** Ask again after so many milliseconds, as long as the page is seen. */
  every?: number;
  /** false: do not ask now. */
  enabled?: boolean;
}

/** What `GET /api/v1{path}` answers, kept and shared between components. Events of the cluster make it ask again. */
export function useApi<T>(path: string, { params, every, enabled = true }: QueryOptions = {}): Query<T> {
  return useQuery<T, ApiError>({
    queryKey: [path, params ?? {}],
    queryFn: ({ signal }) => get<T>(path, params, signal),
    refetchInterval: ({ state }) =>
      isLacking(state) ? Math.min(every ?? MEND_MS, MEND_MS) : (every ?? false),
    // Other parameters of the same page: the old answer stays until the new one is there.
    placeholderData: (previous, query) => (query?.queryKey[0] === path ? previous : undefined),
    enabled,
  });
}

/**
 * A response for which the active controller computes a plan. Every move causes cluster events, so neither events nor
 * the window's focus repeat the request. It is not aborted either, because the controller would continue to plan.
 */
export function usePlanned<T>(
  path: string,
  { params, enabled = true }: Omit<QueryOptions, 'every'> = {},
): Query<T> {
  return useQuery<T, ApiError>({
    queryKey: [path, params ?? {}],
    queryFn: () => get<T>(path, params),
    meta: { isMeasured: true },
    refetchInterval: 15_000,
    refetchOnWindowFocus: false,
    retry: false,
    gcTime: 0,
    enabled,
  });
}

/** An answer that failed, or lacks a broker, is asked for again so soon: no event may come to tell that all is well. */
const MEND_MS = 5000;

function isLacking({ data, error }: { data: unknown; error: ApiError | null }): boolean {
  if (error) return error.status === 0 || error.status >= 500;
  const { unreachable, errors } = omissions(data);
  return unreachable.length + errors.length > 0;
}

/** What a response says that it lacks: the brokers that did not respond, and other reasons. */
export function omissions(data: unknown): { unreachable: Unreached[]; errors: string[] } {
  const { unreachable = [], errors = [] } = (data ?? {}) as { unreachable?: Unreached[]; errors?: string[] };
  return { unreachable, errors };
}

/** A broker waits 5 s for each of the others. One that needs much longer hangs, as after `kcli dev pause`. */
const HANGS_MS = 15_000;

/** The cluster at a glance. Its error has the status 0 when the broker that served the page is dead or hangs. */
export function useCluster(): Query<Cluster> {
  return useQuery<Cluster, ApiError>({
    queryKey: ['/cluster'],
    queryFn: ({ signal }) =>
      get<Cluster>('/cluster', {}, AbortSignal.any([signal, AbortSignal.timeout(HANGS_MS)])),
    refetchInterval: 2000,
  });
}

/** What a change would do: its request with `dryRun`, made again when `body` differs. null: the form is incomplete. */
export function usePreview<T>(path: string, body: object | null): Query<T> {
  return useQuery<T, ApiError>({
    queryKey: ['preview', path, body],
    queryFn: () => send<T>('POST', path, { ...body, dryRun: true }),
    enabled: body !== null,
    gcTime: 0,
  });
}

/** What never changes and may be large, as a record: asked for once, and forgotten when it is no longer shown. */
export function useOnce<T>(key: string, ask: (signal: AbortSignal) => Promise<T>): Query<T> {
  return useQuery<T, ApiError>({
    queryKey: [key],
    queryFn: ({ signal }) => ask(signal),
    staleTime: 'static',
    gcTime: 0,
  });
}
