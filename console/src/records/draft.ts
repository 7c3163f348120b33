import type { KafkaRecord, Payload, Produce, RecordCopySource, RecordField } from '../api/types.ts';
import { bytesOfHex, hexOfBytes } from './hex.ts';
import { readable, storedBytes } from './record.ts';

/** A longer text makes a textarea slow. */
const EDITABLE_LENGTH_MAX = 256 << 10;
const EDITABLE_HEADERS_MAX = 100;

/** A key, a value or a header's value in the produce dialog. */
export interface FieldDraft {
  /** `unchanged` stands for a stored field that is too large to edit. */
  format: 'text' | 'hex' | 'base64' | 'null' | 'unchanged';
  text: string;
  /** Applies only to text. `original` is the schema of the stored field. */
  schema?: '' | 'original' | `subject:${string}`;
}

export interface HeaderDraft {
  id: number;
  name: string;
  value: FieldDraft;
}

export interface RecordDraft {
  key: FieldDraft;
  value: FieldDraft;
  /** Null if the stored headers are too many or too large to edit. */
  headers: HeaderDraft[] | null;
}

export const EMPTY_DRAFT: RecordDraft = {
  key: { format: 'null', text: '' },
  value: { format: 'text', text: '' },
  headers: [],
};

export function draftOf({ key, value, headers, headerCount }: KafkaRecord): RecordDraft {
  const drafts = headers.map((header, id) => ({ id, name: header.name, value: fieldDraft(header.value) }));
  const isEditable =
    headerCount === headers.length &&
    headerCount <= EDITABLE_HEADERS_MAX &&
    drafts.every(header => header.value.format !== 'unchanged');
  return { key: fieldDraft(key), value: fieldDraft(value), headers: isEditable ? drafts : null };
}

function fieldDraft(field: RecordField | null): FieldDraft {
  if (!field) return { format: 'null', text: '', schema: '' };
  const { text, isCut, kind } = readable(field);
  const schema = typeof field.decoded?.json === 'string' ? 'original' : '';
  if (isCut || text.length > EDITABLE_LENGTH_MAX || kind === 'decoded')
    return { format: 'unchanged', text: '', schema };
  const bytes = schema === '' && storedBytes(field);
  return bytes
    ? { format: 'hex', text: hexOfBytes(bytes).replace(/..(?!$)/g, '$& '), schema }
    : { format: 'text', text, schema };
}

export function isUnchanged(draft: FieldDraft, stored: FieldDraft): boolean {
  if (draft.format !== stored.format) return false;
  if (draft.format === 'null' || draft.format === 'unchanged') return true;
  return draft.text === stored.text && draft.schema === stored.schema;
}

/** The request for a draft. The broker copies the unchanged parts from `original`, so that they stay exact. */
export function produceRequest(
  draft: RecordDraft,
  original?: { topic: string; record: KafkaRecord },
): Produce {
  const stored = original && draftOf(original.record);
  const request: Produce = {};
  const parts: RecordCopySource['parts'] = [];
  for (const side of ['key', 'value'] as const) {
    const field = draft[side];
    if (stored && isUnchanged(field, stored[side])) {
      parts.push(side);
      continue;
    }
    request[side] = payload(field);
    const schema = field.format === 'text' ? field.schema : '';
    if (schema === 'original') parts.push(`${side}Schema`);
    else if (schema) request[`${side}Subject`] = schema.slice('subject:'.length);
  }
  if (!draft.headers || JSON.stringify(draft.headers) === JSON.stringify(stored?.headers))
    parts.push('headers');
  else request.headers = draft.headers.map(({ name, value }) => ({ name, value: payload(value) }));
  if (!original) return request;
  const { partition, offset } = original.record;
  if (!Number.isSafeInteger(offset)) throw new Error('the console cannot resend an offset above 2^53');
  return { ...request, copyFrom: { topic: original.topic, partition, offset, parts } };
}

function payload({ format, text }: FieldDraft): Payload | null {
  if (format === 'null') return null;
  if (format === 'base64') return { base64: text.replace(/\s/g, '') };
  if (format !== 'hex') return text;
  const bytes = bytesOfHex(text);
  return { hex: bytes ? hexOfBytes(bytes) : text };
}

/** A text as a textarea holds it, with LF for every line break. */
export const withLineFeeds = (text: string) => text.replace(/\r\n?/g, '\n');

/** Applies an edit of `withLineFeeds(text)` to `text`. Line breaks outside the edited range stay as they are. */
export function applyEdit(text: string, edited: string): string {
  let [start, end, editStart, editEnd] = [0, text.length, 0, edited.length];
  const shown = (at: number) => (text[at] === '\r' ? '\n' : text[at]);
  while (start < end && editStart < editEnd && shown(start) === edited[editStart]) {
    start += text.startsWith('\r\n', start) ? 2 : 1;
    editStart++;
  }
  while (start < end && editStart < editEnd && shown(end - 1) === edited[editEnd - 1]) {
    end -= text.endsWith('\r\n', end) ? 2 : 1;
    editEnd--;
  }
  const inserted = edited.slice(editStart, editEnd).replaceAll('\n', text.includes('\r\n') ? '\r\n' : '\n');
  return text.slice(0, start) + inserted + text.slice(end);
}
