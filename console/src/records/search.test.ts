import { expect, test } from 'vitest';
import {
  EVERYTHING,
  fromAddress,
  parseSearch,
  type Search,
  toAddress,
  toRequest,
  typedForm,
} from './search.ts';
import { formatWhen, parseWhen } from './when.ts';

const NOW = new Date(2026, 11, 23, 10, 0).getTime();
const read = (typed: string) => parseSearch(typed, EVERYTHING, NOW);

test('words are text, terms are filters, in both languages', () => {
  expect(read('San José')).toEqual({ ...EVERYTHING, text: 'San José' });
  expect(read('Quito clave:42 cabecera:trace=a=b header:"my id" partición:0,2')).toEqual({
    ...EVERYTHING,
    text: 'Quito',
    key: '42',
    headers: [
      { name: 'trace', text: 'a=b' },
      { name: 'my id', text: '' },
    ],
    partitions: [0, 2],
  });
  expect(read('offset:120').from).toEqual({ offset: 120 });
  expect(read('desde:2h hasta:09:30')).toMatchObject({
    from: { when: { ago: 7_200_000 } },
    until: { ms: new Date(2026, 11, 23, 9, 30).getTime() },
  });
});

test('comparisons are conditions, with or without spaces, unless they are quoted', () => {
  const conditions = ['value.total > 100', 'key.id=7', 'value.items[0]."a b" ~ "San José"'];
  const search = read(`Quito ${conditions.join(' ')} key:42`);
  expect(search).toEqual({ ...EVERYTHING, text: 'Quito', key: '42', conditions });
  expect(read(typedForm(search))).toEqual(search);
  expect(fromAddress(toAddress(search))).toEqual(search);
  for (const text of ['value', 'value.total', 'keys=1', 'monkey=1']) expect(read(text).text).toBe(text);
  expect(read(typedForm({ ...EVERYTHING, text: 'key=1' }))).toEqual({ ...EVERYTHING, text: 'key=1' });
});

test('what only looks like a term stays text', () => {
  for (const text of ['http://example.org', '{"a":1}', 'offset:x', 'since:never', 'error: no', 'a:b'])
    expect(read(text).text).toBe(text);
  expect(read('"key:42"')).toEqual({ ...EVERYTHING, text: 'key:42' });
});

test('the box shows what it would read again', () => {
  const texts = [
    'Quito',
    'San José',
    'key:42',
    'two  spaces',
    ' edge',
    '"quoted"',
    'a\\b',
    'since:2h',
    '{"a": "b c"}',
    'tab\there',
    '"',
  ];
  for (const text of texts) {
    for (const key of ['', 'x y', '"', 'a:b', '\\']) {
      const search: Search = { ...EVERYTHING, text, key, headers: key ? [{ name: key, text }] : [] };
      expect(read(typedForm(search))).toEqual(search);
    }
  }
});

test('every search is a link', () => {
  const search: Search = {
    from: { when: { ago: 5_400_000 } },
    partitions: [3, 1],
    text: 'a&b=c #ñ',
    key: '100%',
    headers: [
      { name: 'a', text: '' },
      { name: 'a', text: 'b=c' },
    ],
    conditions: ['value.city = "a&b"'],
    until: { ms: NOW },
    isCommittedOnly: false,
  };
  expect(fromAddress(new URLSearchParams(toAddress(search).toString()))).toEqual(search);
  expect(toAddress(EVERYTHING).toString()).toBe('');
  expect(fromAddress(new URLSearchParams('from=%00&partition=x&until=?'))).toEqual(EVERYTHING);
  expect(toRequest(search, 50, undefined, NOW).get('from')).toBe(`@${NOW - 5_400_000}`);
  expect(toRequest(search, 50, 'cursor', NOW).get('from')).toBe('cursor');
  expect(toRequest(EVERYTHING, 50).toString()).toBe('limit=50&isolation=committed&from=newest');
});

test('moments as people write them', () => {
  const at = (text: string) => parseWhen(text, NOW);
  expect(at('90m')).toEqual({ ago: 5_400_000 });
  expect(at('2026-12-01')).toEqual({ ms: new Date(2026, 11, 1).getTime() });
  expect(at('2026-12-01T10:30:00Z')).toEqual({ ms: Date.UTC(2026, 11, 1, 10, 30) });
  expect(at('1700000000')).toEqual({ ms: 1_700_000_000_000 });
  expect(at('1700000000123')).toEqual({ ms: 1_700_000_000_123 });
  expect(at('ayer')).toEqual({ ms: new Date(2026, 11, 22).getTime() });
  expect(at('23:50')).toEqual({ ms: new Date(2026, 11, 22, 23, 50).getTime() });
  for (const text of ['', 'soon', '25:00', '2026-13-01', '12', '2h30']) expect(at(text)).toBeNull();
  expect(['90m', '2h', '3d', '45s', '0.5s'].map(text => formatWhen(at(text) ?? { ms: 0 }))).toEqual([
    '-90m',
    '-2h',
    '-3d',
    '-45s',
    '-0.5s',
  ]);
});
