import type { KafkaRecord, RecordField } from '../api/types.ts';
import { findFault } from './json/fault.ts';
import { jsonMembers } from './json/tree.ts';
import { readable } from './record.ts';

/** The path of a field, with the syntax and the meaning that it has in a condition of the search. */
export interface FieldPath {
  text: string;
  side: 'key' | 'value';
  steps: (string | number)[];
}

/**
 * A field as JSON text, so that numbers keep their digits. Without it, the record lacks the field (`missing`), has to be
 * read in full (`truncated`), or cannot be decoded with its schema (`undecoded`).
 */
export type FieldContent = { json: string } | 'missing' | 'truncated' | 'undecoded';

const STEP_COUNT_MAX = 16;
const PLAIN_NAME = String.raw`[^\s.["=!<>~][^\s.[=!<>~]*`;
const STEP = new RegExp(String.raw`\.("(?:[^"\\]|\\.)*")|\.(${PLAIN_NAME})|\[(\d+)\]`, 'gy');

/** Reads a path such as `value.items[0]."unit price"`. Null if it is malformed. */
export function parsePath(text: string): FieldPath | null {
  const side = text.startsWith('key') ? 'key' : 'value';
  const matches = [...text.slice(side.length).matchAll(STEP)];
  const isValid =
    side + matches.map(([step]) => step).join('') === text &&
    matches.length <= STEP_COUNT_MAX &&
    matches.every(([, quoted]) => !quoted || !findFault(quoted));
  if (!isValid) return null;
  const steps = matches.map(([, quoted, name, index]) =>
    quoted ? JSON.parse(quoted) : (name ?? Number(index)),
  );
  return { text, side, steps };
}

export function fieldContent(record: KafkaRecord, { side, steps }: FieldPath): FieldContent {
  const content = contentOf(record[side]);
  if (typeof content === 'string') return content;
  const json = select(content.json, steps);
  return json === undefined ? 'missing' : { json };
}

/** Every column of every row asks for this whenever the list is drawn. */
const contents = new WeakMap<RecordField, FieldContent>();

function contentOf(field: RecordField | null): FieldContent {
  if (!field) return { json: 'null' };
  const content = contents.get(field) ?? readContent(readable(field));
  contents.set(field, content);
  return content;
}

function readContent({ kind, text, isCut, decoded }: RecordField): FieldContent {
  if (decoded?.error && kind !== 'json') return 'undecoded';
  if (kind === 'binary') return 'missing';
  if (isCut) return 'truncated';
  return { json: findFault(text) ? JSON.stringify(text) : text.trim() };
}

/** A name that is applied to an array selects the field of each item, and gives an array. */
function select(json: string, steps: FieldPath['steps']): string | undefined {
  let found = [json];
  let isList = false;
  for (const step of steps) {
    const isName = typeof step === 'string';
    isList ||= isName && found.some(isArray);
    const parents = isName ? found.flatMap(itemsOf) : found.filter(isArray);
    found = parents.flatMap(parent => {
      const members = jsonMembers(parent);
      return (isName ? members.find(({ name }) => name === step) : members[step])?.json ?? [];
    });
  }
  return isList && found.length > 0 ? `[${found.join(',')}]` : found[0];
}

const isArray = (json: string) => json.startsWith('[');
const itemsOf = (json: string) => (isArray(json) ? jsonMembers(json).map(item => item.json) : [json]);

/** A string without its quotes and escapes, and any other JSON as it is. */
export const plainText = (json: string): string => (json.startsWith('"') ? JSON.parse(json) : json);

/** Suggestions come from so many records, fields of each, and items of each array. */
const SAMPLE = { records: 50, fields: 200, items: 3 };

/** The paths of the scalar fields in some records. Those that tell the records apart come first. */
export function suggestPaths(records: KafkaRecord[]): string[] {
  const values = new Map<string, Set<string>>();
  for (const record of records.slice(0, SAMPLE.records)) {
    for (const side of ['value', 'key'] as const) {
      const content = contentOf(record[side]);
      if (typeof content === 'string') continue;
      for (const [path, json] of scalars(side, content.json))
        values.set(path, (values.get(path) ?? new Set<string>()).add(json));
    }
  }
  const varies = (path: string) => Number((values.get(path)?.size ?? 0) > 1);
  return [...values.keys()].sort((a, b) => varies(b) - varies(a));
}

/** Breadth first, so that one large branch does not use up the sample. */
function scalars(side: string, json: string): [path: string, json: string][] {
  const fields: [path: string, json: string][] = [[side, json]];
  for (const [path, parent] of fields) {
    const items = itemsOf(parent).slice(0, SAMPLE.items);
    for (const { name, json } of items.flatMap(jsonMembers)) {
      if (name === null || fields.length > SAMPLE.fields) break;
      fields.push([`${path}.${/^[\p{L}\p{N}_$@-]+$/u.test(name) ? name : JSON.stringify(name)}`, json]);
    }
  }
  return fields.filter(([path, json]) => path !== side && !/^(\[\s*)?\{/.test(json) && parsePath(path));
}
