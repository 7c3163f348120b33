import { expect, test } from 'vitest';
import type { KafkaRecord } from '../api/types.ts';
import { applyEdit, draftOf, EMPTY_DRAFT, produceRequest, type RecordDraft, withLineFeeds } from './draft.ts';
import { avroField, record, textField } from './testing.ts';

function resent(stored: KafkaRecord, edits: Partial<RecordDraft> = {}) {
  const { copyFrom, ...given } = produceRequest(
    { ...draftOf(stored), ...edits },
    { topic: 't', record: stored },
  );
  return { copied: copyFrom?.parts, ...given };
}

test('produceRequest copies what is not edited, and tells null from empty', () => {
  const stored = record(textField(''), null);
  expect(resent(stored)).toEqual({ copied: ['key', 'value', 'headers'] });
  expect(resent(stored, { key: EMPTY_DRAFT.key, value: EMPTY_DRAFT.value })).toEqual({
    copied: ['headers'],
    key: null,
    value: '',
  });
  expect(produceRequest(EMPTY_DRAFT)).toEqual({ key: null, value: '', headers: [] });
});

test('produceRequest keeps the bytes of the other headers when one is removed', () => {
  const values = [
    textField('gone'),
    null,
    textField(' a\r\n'),
    textField('ff00', { kind: 'binary' }),
    textField('256', { kind: 'number', sizeBytes: 4 }),
  ];
  const stored = record(
    null,
    null,
    values.map(value => ({ name: ' a=b', value })),
  );
  const { headers } = resent(stored, { headers: draftOf(stored).headers?.slice(1) ?? [] });
  expect(headers).toEqual(
    [null, ' a\r\n', { hex: 'ff00' }, { hex: '00000100' }].map(value => ({ name: ' a=b', value })),
  );
});

test('draftOf offers nothing that is truncated for editing', () => {
  const cut = textField('abc', { isCut: true });
  expect(draftOf(record(cut, cut, [{ name: 'a', value: cut }]))).toMatchObject({
    key: { format: 'unchanged', text: '' },
    value: { format: 'unchanged', text: '' },
    headers: null,
  });
  expect(draftOf({ ...record(null, null), headerCount: 1 }).headers).toBeNull();
});

test('an edited value keeps its schema, unless another one is chosen', () => {
  const stored = record(avroField(null), avroField('{"a":1}'));
  const { key, value } = draftOf(stored);
  expect(key).toEqual({ format: 'hex', text: '00 00 00 00 07 02', schema: '' });
  expect(resent(stored, { value: { ...value, text: '{"a":2}' } })).toEqual({
    copied: ['key', 'valueSchema', 'headers'],
    value: '{"a":2}',
  });
  expect(resent(stored, { value: { ...value, schema: 'subject:original' } })).toEqual({
    copied: ['key', 'headers'],
    value: '{"a":1}',
    valueSubject: 'original',
  });
});

test.each([
  ['a\r\nb\rc\nd', 'a\nb\nc\nd', 'a\r\nb\rc\nd'],
  ['a\r\nb\rc\nd', 'a\nB\nc\nd', 'a\r\nB\rc\nd'],
  ['a\r\nb', 'a\n\nb', 'a\r\n\r\nb'],
  ['a\r\n\r\nb', 'a\nb', 'a\r\nb'],
  ['a\r\nb', 'ab', 'ab'],
  ['a\nb', 'x\ny', 'x\ny'],
  ['😀', '😁', '😁'],
])('applyEdit of %j to %j gives %j', (text, edited, expected) => {
  expect(applyEdit(text, edited)).toBe(expected);
  expect(withLineFeeds(expected)).toBe(edited);
});
