import { expect, test } from 'vitest';
import type { RecordField } from '../api/types.ts';
import { envelopeLength } from './envelope.ts';

const omitted = (...texts: string[]) =>
  envelopeLength([null, ...texts.map(text => ({ kind: 'json', text }) as RecordField)]);
const order = (id: number) => `{"specversion":"1.0","type":"com.shop.order.created","id":${id}}`;

test('envelopeLength omits a long common beginning up to the field that differs', () => {
  expect(order(10).slice(omitted(order(10), order(10), order(11)))).toBe('"id":10}');
});

test('envelopeLength omits nothing of equal, single or short values', () => {
  for (const texts of [[], [order(1)], [order(1), order(1)], ['{"id":1}', '{"id":2}']])
    expect(omitted(...texts)).toBe(0);
});
