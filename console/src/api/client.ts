import { parseResponse } from './exact.ts';

/** Why a request failed, as a broker says it (`{error: {…}}`), or `status` 0 if nothing answered. */
export class ApiError extends Error {
  readonly status: number;
  readonly kafkaError: string | undefined;
  readonly hints: string[];

  constructor(status: number, message: string, kafkaError?: string, hints: string[] = []) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    this.kafkaError = kafkaError;
    this.hints = hints;
  }
}

/** Whatever was thrown, as an error that a page can show. */
export const asApiError = (why: unknown) => (why instanceof ApiError ? why : new ApiError(-1, String(why)));

export type Params = Record<string, string | number | boolean | null | undefined>;

/** The address of a route under `/api/v1`. Parameters that are undefined, null or empty are left out. */
export function address(path: string, params: Params = {}): string {
  const given = Object.entries(params).filter(
    ([, value]) => value !== undefined && value !== null && value !== '',
  );
  const search = new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
  return `/api/v1${path}${given.length > 0 ? `${path.includes('?') ? '&' : '?'}${search}` : ''}`;
}

/** Encodes a name for use as one part of a path. */
export const part = encodeURIComponent;

/** A group's route. Its name stands in the query: a group may be named `..`, which no path can hold. */
export const groupPath = (name: string, what = '') => `/groups/-${what}?name=${part(name)}`;

export async function get<T>(path: string, params?: Params, signal?: AbortSignal): Promise<T> {
  return answer(await request(address(path, params), { signal: signal ?? null }));
}

/** Requests that change something. The header shows the broker that no other site's form sent it. */
export async function send<T>(
  method: 'POST' | 'PATCH' | 'PUT' | 'DELETE',
  path: string,
  body?: unknown,
): Promise<T> {
  const headers: Record<string, string> = { 'x-raudal-console': '1' };
  if (body !== undefined) headers['content-type'] = 'application/json';
  const init = { method, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
  return answer(await request(address(path), init));
}

/** Like `fetch`, but a broker that does not answer and one that refuses are both an `ApiError`. */
export async function request(url: string, init: RequestInit): Promise<Response> {
  let response: Response;
  try {
    response = await fetch(url, { credentials: 'same-origin', ...init });
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new ApiError(0, error instanceof Error ? error.message : String(error));
  }
  if (!response.ok) throw refusal(response.status, await response.text().catch(() => ''));
  return response;
}

async function answer<T>(response: Response): Promise<T> {
  const text = await response.text();
  return (text === '' ? undefined : parseResponse(text)) as T;
}

/** The error in a body, which may also come from a proxy that knows nothing of our format. */
export function refusal(status: number, body: string): ApiError {
  try {
    const { message, kafkaError, hints } = JSON.parse(body).error;
    if (typeof message === 'string')
      return new ApiError(status, message, kafkaError ?? undefined, hints ?? []);
  } catch {}
  return new ApiError(status, `HTTP ${status}`);
}

/** A change may succeed for some partitions only. Throws what went wrong with the others. */
export function failIfAny(partitions: { topic?: string; partition: number; error?: string | null }[]): void {
  const failed = partitions
    .filter(it => it.error)
    .map(it => `${it.topic ?? ''}/${it.partition}: ${it.error}`);
  if (failed.length > 0) throw new ApiError(-1, failed.slice(0, 10).join('\n'));
}
