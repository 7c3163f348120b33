import { expect, test } from 'vitest';
import type { RecordField } from '../api/types.ts';
import { type FieldPath, fieldContent, parsePath, suggestPaths } from './columns.ts';
import { toCsv } from './export.ts';
import { avroField, record, textField } from './testing.ts';

const path = (text: string) => parsePath(text) as FieldPath;
const content = (value: RecordField | null, text: string) => fieldContent(record(null, value), path(text));

test('parsePath reads the paths of search conditions, and nothing else', () => {
  expect(parsePath('key')).toMatchObject({ side: 'key', steps: [] });
  expect(path(String.raw`value.año[10]."a.\"b\u00e9".0`).steps).toEqual(['año', 10, 'a."bé', '0']);
  const malformed = [
    '',
    'total',
    'values',
    'value.',
    'value..a',
    'value[a]',
    'value[-1]',
    'value.a b',
    'value.a=1',
  ];
  for (const text of [...malformed, 'value."a', String.raw`value."\x"`, `value${'.a'.repeat(17)}`])
    expect(parsePath(text), text).toBeNull();
});

const ORDER = ` {"id": 9007199254740993, "total": 1.10, "note": null, "a\\u002eb": {"c": true}, "id": 2,
  "items": [{"sku": "A", "tags": ["x"]}, 5, {"sku": "B}"}, [{"sku": "C"}]], "none": []}\n`;

test.each([
  ['value.id', '9007199254740993'],
  ['value.total', '1.10'],
  ['value.note', 'null'],
  ['value."a.b".c', 'true'],
  ['value.items[2].sku', '"B}"'],
  ['value.items.sku', '["A","B}"]'],
  ['value.items.tags[0]', '["x"]'],
  ['value.items[3][0].sku', '"C"'],
  ['value.none', '[]'],
  ['key', 'null'],
])('fieldContent of %s is %s', (text, json) => {
  expect(content(textField(ORDER), text)).toEqual({ json });
});

test('fieldContent tells a missing field from one that is not known', () => {
  for (const text of ['value.x', 'value.note.x', 'value[0]', 'value.items[4]', 'value.none.x', 'key.x'])
    expect(content(textField(ORDER), text), text).toBe('missing');
  expect(content(textField('{"id": 1'), 'value.id')).toBe('missing');
  expect(content(textField('{"id": 1', { isCut: true }), 'value.id')).toBe('truncated');
  expect(content(avroField(null), 'value.id')).toBe('undecoded');
  expect(content(avroField('{"id":1}'), 'value.id')).toEqual({ json: '1' });
});

test('suggestPaths puts the fields that differ first, and each of them selects a field', () => {
  const event = (id: number) =>
    textField(JSON.stringify({ type: 'order', tags: ['a'], data: { 'unit price': 1, items: [{ id }] } }));
  const paths = suggestPaths([1, 2].map(id => record(textField('k'), event(id))));
  expect(paths).toEqual(['value.data.items.id', 'value.type', 'value.tags', 'value.data."unit price"']);
  for (const text of paths) expect(content(event(1), text)).toHaveProperty('json');
});

test('toCsv adds the field columns, and keeps formulas in them as text', () => {
  const value = avroField('{"a":"=1+1","b":9007199254740993,"c":null}');
  const paths = ['value.a', 'value.b', 'value.c', 'value.d', 'value.";=1"'].map(path);
  const [names, cells] = toCsv('t', [record(null, value)], 'en', paths).split('\r\n');
  expect(names).toMatch(/headers,value\.a,value\.b,value\.c,value\.d,"value\."";'=1"""$/);
  expect(cells).toMatch(/,"'=1\+1",9007199254740993,null,,$/);
});
