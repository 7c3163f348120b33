import { formatWhen, msOf, parseWhen, type When } from './when.ts';

/** Where a search begins. */
export type From = 'newest' | 'earliest' | 'live' | { offset: number } | { when: When };

/** What is looked for in a topic. All of it has a form in the page's address, so every search is a link. */
export interface Search {
  from: From;
  partitions: number[];
  text: string;
  key: string;
  headers: { name: string; text: string }[];
  /** Comparisons such as `value.total > 100`. The broker parses them. */
  conditions: string[];
  until: When | null;
  /** Whether records of transactions that are open or were aborted are left out. */
  isCommittedOnly: boolean;
}

export const EVERYTHING: Search = {
  from: 'newest',
  partitions: [],
  text: '',
  key: '',
  headers: [],
  conditions: [],
  until: null,
  isCommittedOnly: true,
};

/** Words before a colon, in both languages. */
const TERMS: Record<string, 'key' | 'header' | 'offset' | 'partition' | 'since' | 'until'> = {
  key: 'key',
  clave: 'key',
  header: 'header',
  cabecera: 'header',
  offset: 'offset',
  partition: 'partition',
  partición: 'partition',
  particion: 'partition',
  since: 'since',
  from: 'since',
  desde: 'since',
  until: 'until',
  hasta: 'until',
};

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`;
/** Only the extent of a comparison. One without a constant is still sent, so that the broker says what is missing. */
const CONDITION = String.raw`(?:key|value)(?:[.[](?:${QUOTED}|[^\s"=!<>~])*)?\s*[=!<>~]+\s*(?:${QUOTED}|\S*)`;
const TERM = new RegExp(String.raw`(${CONDITION})|(?:(\p{L}+):)?(${QUOTED}|\S+)`, 'gu');

/**
 * Reads what was typed in the search box into `before`, which keeps what the box does not name: `Quito key:42
 * header:trace=abc offset:120 since:2h value.total > 100`. Whatever is no term is the text to find; quotes keep a term as text.
 */
export function parseSearch(typed: string, before: Search, now = Date.now()): Search {
  const search: Search = { ...before, text: '', key: '', headers: [], conditions: [] };
  const words: string[] = [];
  for (const [whole, condition, name = '', value = ''] of typed.matchAll(TERM)) {
    if (condition) search.conditions.push(condition.trim());
    else if (!applyTerm(search, TERMS[name.toLowerCase()], unquote(value), now))
      words.push(name ? whole : unquote(whole));
  }
  return { ...search, text: words.join(' ') };
}

function applyTerm(
  search: Search,
  term: (typeof TERMS)[string] | undefined,
  value: string,
  now: number,
): boolean {
  const when = term === 'since' || term === 'until' ? parseWhen(value, now) : null;
  if (term === 'key') search.key = value;
  else if (term === 'header') search.headers = [...search.headers, headerOf(value)];
  else if (term === 'offset' && /^\d{1,15}$/.test(value)) search.from = { offset: Number(value) };
  else if (term === 'partition' && partitionsOf(value)) search.partitions = partitionsOf(value) ?? [];
  else if (term === 'since' && when) search.from = { when };
  else if (term === 'until' && when) search.until = when;
  else return false;
  return true;
}

/** What the search box shows: the terms that have no control of their own. */
export function typedForm(search: Search): string {
  const headers = search.headers.map(
    header => `header:${quote(header.text ? `${header.name}=${header.text}` : header.name)}`,
  );
  const text = needsQuotes(search.text) ? quote(search.text, true) : search.text;
  return [text, search.key && `key:${quote(search.key)}`, ...headers, ...search.conditions]
    .filter(Boolean)
    .join(' ');
}

/** The address of a search: only what differs from `EVERYTHING`. */
export function toAddress(search: Search): URLSearchParams {
  const address = new URLSearchParams();
  if (search.from !== 'newest') address.set('from', fromText(search.from));
  if (search.partitions.length > 0) address.set('partition', search.partitions.join(','));
  if (search.text) address.set('text', search.text);
  if (search.key) address.set('key', search.key);
  for (const { name, text } of search.headers) address.append('header', `${name}=${text}`);
  for (const condition of search.conditions) address.append('condition', condition);
  if (search.until) address.set('until', formatWhen(search.until));
  if (!search.isCommittedOnly) address.set('isolation', 'uncommitted');
  return address;
}

export function fromAddress(address: URLSearchParams): Search {
  return {
    from: readFrom(address.get('from') ?? ''),
    partitions: partitionsOf(address.get('partition') ?? '') ?? [],
    text: address.get('text') ?? '',
    key: address.get('key') ?? '',
    headers: address.getAll('header').map(headerOf),
    conditions: address.getAll('condition'),
    until: parseWhen(address.get('until') ?? ''),
    isCommittedOnly: address.get('isolation') !== 'uncommitted',
  };
}

/** What the API is asked: as the address, with moments as milliseconds. */
export function toRequest(search: Search, limit: number, cursor?: string, now = Date.now()): URLSearchParams {
  const request = toAddress(search);
  request.set('limit', String(limit));
  request.set('isolation', search.isCommittedOnly ? 'committed' : 'uncommitted');
  if (search.until) request.set('until', String(msOf(search.until, now)));
  if (cursor) request.set('from', cursor);
  else if (typeof search.from === 'object' && 'when' in search.from)
    request.set('from', `@${msOf(search.from.when, now)}`);
  else request.set('from', fromText(search.from));
  return request;
}

function fromText(from: From): string {
  if (typeof from === 'string') return from;
  return 'offset' in from ? `offset:${from.offset}` : formatWhen(from.when);
}

function readFrom(text: string): From {
  if (text === 'earliest' || text === 'live') return text;
  const offset = /^offset:(\d{1,15})$/.exec(text);
  if (offset) return { offset: Number(offset[1]) };
  const when = parseWhen(text);
  return when ? { when } : 'newest';
}

export function partitionsOf(text: string): number[] | null {
  return /^\d{1,9}(,\d{1,9})*$/.test(text) ? text.split(',').map(Number) : null;
}

function headerOf(text: string): { name: string; text: string } {
  const at = text.indexOf('=');
  return at < 0 ? { name: text, text: '' } : { name: text.slice(0, at), text: text.slice(at + 1) };
}

function needsQuotes(text: string): boolean {
  const read = parseSearch(text, EVERYTHING, 0);
  return text !== '' && (text.includes('"') || read.text !== text || toAddress(read).size !== 1);
}

function quote(text: string, isForced = false): string {
  return isForced || text === '' || /[\s"\\]/.test(text) ? `"${text.replace(/["\\]/g, '\\$&')}"` : text;
}

function unquote(text: string): string {
  return /^".*"$/s.test(text) ? text.slice(1, -1).replace(/\\(.)/gs, '$1') : text;
}
