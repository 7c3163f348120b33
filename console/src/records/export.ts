import { digits } from '../api/exact.ts';
import type { KafkaRecord, RecordField } from '../api/types.ts';
import { iso } from '../lib/format.ts';
import { type FieldPath, fieldContent, plainText } from './columns.ts';
import { readable, storedBytes } from './record.ts';

/**
 * One record a line, with the fields that `kcli consume -o jsonl` prints, so that `kcli produce` writes the same bytes.
 * What was decoded with a schema is added as `keyJson` and `valueJson`. Unless the search was for committed records,
 * any record may be aborted, and is marked so that `kcli produce` rejects it.
 */
export function toJsonLines(topic: string, records: KafkaRecord[], isCommittedOnly = true): string {
  const outcome = isCommittedOnly ? '' : ',"transactionOutcome":"unknown"';
  const lines = records.map(record => {
    const place = `"topic":${JSON.stringify(topic)},"partition":${record.partition}`;
    const numbers = `"offset":${digits(record, 'offset')},"timestamp":${digits(record, 'timestamp')}`;
    const decoded = decodedMember('key', record.key) + decodedMember('value', record.value);
    return `{${place},${numbers},${JSON.stringify(jsonContent(record)).slice(1, -1)}${decoded}${outcome}}\n`;
  });
  return lines.join('');
}

/** The JSON is inserted as text, because parsing it would round its numbers. */
function decodedMember(name: string, field: RecordField | null): string {
  const decoded = field?.decoded;
  return decoded?.json && !decoded.isCut ? `,"${name}Json":${decoded.json}` : '';
}

function jsonContent(record: KafkaRecord): Record<string, unknown> {
  const { headers } = record;
  return {
    ...jsonField('key', record.key),
    ...jsonField('value', record.value),
    headers: headers.map(header => ({ key: header.name, ...jsonField('value', header.value) })),
    ...(record.headerCount > headers.length ? { headersAreCut: true } : {}),
  };
}

/** `kcli produce` refuses a field that is marked as cut or decoded. */
function jsonField(name: string, field: RecordField | null): Record<string, unknown> {
  if (!field) return { [name]: null };
  const marks = {
    ...(field.isCut ? { [`${name}IsCut`]: true } : {}),
    ...(field.kind === 'decoded' ? { [`${name}IsDecoded`]: true } : {}),
  };
  const bytes = storedBytes(field);
  if (!bytes) return { [name]: field.text, ...marks };
  return { [name]: base64(bytes), [`${name}Encoding`]: 'base64', ...marks };
}

function base64(bytes: Uint8Array): string {
  let binary = '';
  for (let at = 0; at < bytes.length; at += 8192)
    binary += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return btoa(binary);
}

/**
 * A table for spreadsheets: with the mark by which Excel knows UTF-8, and with a semicolon where commas are decimal
 * points, as Excel expects it there. Each of `paths` adds a column, which is empty where a record lacks the field.
 */
export function toCsv(
  topic: string,
  records: KafkaRecord[],
  locale?: string,
  paths: FieldPath[] = [],
): string {
  const comma = new Intl.NumberFormat(locale).format(1.5).includes(',') ? ';' : ',';
  const lines = records.map(record => [
    topic,
    String(record.partition),
    digits(record, 'offset'),
    iso(record.timestamp) ?? digits(record, 'timestamp'),
    record.key ? readable(record.key).text : '',
    record.value ? readable(record.value).text : '',
    record.headers.map(({ name, value }) => `${name}=${value?.text ?? ''}`).join('\n'),
    ...paths.map(path => {
      const content = fieldContent(record, path);
      return typeof content === 'string' ? '' : plainText(content.json);
    }),
  ]);
  const names = ['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers'];
  const table = [[...names, ...paths.map(path => path.text)], ...lines];
  return `\ufeff${table.map(line => `${line.map(text => cell(text, comma)).join(comma)}\r\n`).join('')}`;
}

/**
 * Spreadsheets take a cell that begins like this for a formula, which can send the rest of the sheet elsewhere. An
 * apostrophe makes it text. Plain numbers begin with a sign, too, and stay numbers.
 */
const FORMULA = /^[=+\-@\t\r\n＝＋－＠]/;
const NUMBER = /^[+-]?\d+(?:\.\d+)?$/;

/**
 * A spreadsheet that splits at another separator ignores our quotes, so a cell also begins after that separator and
 * after each line break. A plain number between two equal separators is harmless.
 */
const INNER_FORMULA = /([,;\t\r\n])(?="*[=+\-@＝＋－＠])(?![+-]\d+(?:\.\d+)?\1)/g;

function cell(text: string, separator: string): string {
  const inner = text.replace(INNER_FORMULA, found => (found === separator ? found : `${found}'`));
  const safe = FORMULA.test(text) && !NUMBER.test(text) ? `'${inner}` : inner;
  return /[",;\t\r\n']/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
