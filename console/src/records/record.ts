import type { KafkaRecord, RecordField } from '../api/types.ts';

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

export function sizeOf(record: KafkaRecord): number {
  const headers = record.headers.reduce(
    (sum, { name, value }) => sum + name.length + (value?.sizeBytes ?? 0),
    0,
  );
  return (record.key?.sizeBytes ?? 0) + (record.value?.sizeBytes ?? 0) + headers;
}
