import type { RecordField } from '../api/types.ts';
import { readable } from './record.ts';

/** A shorter common beginning leaves room for the differences. */
const LENGTH_MIN = 32;
/** At most this many common characters stay before the first difference. */
const CONTEXT = 24;

/** How many leading characters a list can omit, because all its keys or values share them. */
export function envelopeLength(fields: (RecordField | null)[]): number {
  const present = fields.flatMap(field => (field ? readable(field) : []));
  const [first = '', ...others] = present.filter(field => field.kind !== 'binary').map(field => field.text);
  const different = others.filter(text => text !== first);
  if (different.length === 0) return 0;
  let common = 0;
  while (different.every(text => text[common] === first[common])) common++;
  if (common < LENGTH_MIN) return 0;
  // The rest begins with the field that differs, and never within a surrogate pair.
  const context = [...first.slice(0, common)].slice(-CONTEXT).join('');
  return common - context.length + context.lastIndexOf(',') + 1;
}
