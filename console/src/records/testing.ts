import type { KafkaRecord, RecordField } from '../api/types.ts';

/** A field with this text, unless `rest` says otherwise. */
export function textField(text: string, rest: Partial<RecordField> = {}): RecordField {
  return { kind: 'text', text, sizeBytes: text.length, isCut: false, schemaId: null, as: null, ...rest };
}

/** A field that Avro schema 7 decodes to `json`, or cannot decode if that is null. */
export function avroField(json: string | null): RecordField {
  const error = json === null ? 'not found' : null;
  const decoded = { schemaId: '7', schemaType: 'AVRO', json, isCut: false, error };
  return textField('02', { kind: 'binary', sizeBytes: 6, schemaId: 7, decoded });
}

export function record(
  key: RecordField | null,
  value: RecordField | null,
  headers: KafkaRecord['headers'] = [],
): KafkaRecord {
  const timestamp = Date.UTC(2026, 0, 2, 3, 4, 5, 6);
  return {
    partition: 1,
    offset: 7,
    timestamp,
    timestampType: 'create',
    key,
    value,
    headers,
    headerCount: headers.length,
  };
}
