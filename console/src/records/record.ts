import type { KafkaRecord, RecordField } from '../api/types.ts';
import { bytesOfHex, hexOfBytes } from './hex.ts';

/** Whether a field or the list of headers is truncated. */
export function isCut(record: KafkaRecord): boolean {
  const fields = [record.key, record.value, ...record.headers.map(header => header.value)];
  return record.headerCount > record.headers.length || fields.some(it => it?.isCut || it?.decoded?.isCut);
}

/** A field as it is read: with the JSON that its schema gives it, if it was decoded. */
export function readable(field: RecordField): RecordField {
  const { json, isCut = false } = field.decoded ?? {};
  return typeof json === 'string' ? { ...field, kind: 'json', text: json, isCut } : field;
}

const SCHEMA_TYPES: Record<string, string> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

/** `Avro 7`, or `schema 7` if the schema is not available. Null for a field without a schema ID. */
export function schemaLabel({ decoded, schemaId }: RecordField): string | null {
  const id = decoded?.schemaId ?? schemaId;
  const type = decoded?.schemaType ?? 'schema';
  return id === null ? null : `${SCHEMA_TYPES[type] ?? type} ${id}`;
}

/** The bytes of a field whose text is not what is stored: hex digits, a number, or the payload after a schema id. */
export function storedBytes({ kind, text, schemaId, sizeBytes }: RecordField): Uint8Array | null {
  if (kind === 'number') return bytesOfHex(hexDigits(BigInt(text), sizeBytes));
  if (kind !== 'binary' && schemaId === null) return null;
  const payload = kind === 'binary' ? text : hexOfBytes(new TextEncoder().encode(text));
  return bytesOfHex(schemaId === null ? payload : `00${hexDigits(BigInt(schemaId), 4)}${payload}`);
}

function hexDigits(number: bigint, byteCount: number): string {
  return number.toString(16).padStart(byteCount * 2, '0');
}

export function sizeOf(record: KafkaRecord): number {
  const headers = record.headers.reduce(
    (sum, { name, value }) => sum + name.length + (value?.sizeBytes ?? 0),
    0,
  );
  return (record.key?.sizeBytes ?? 0) + (record.value?.sizeBytes ?? 0) + headers;
}
