import { address, get, request } from '../../api/client.ts';
import { digits } from '../../api/exact.ts';
import type { KafkaRecord, RecordField } from '../../api/types.ts';
import { topicHref } from '../../lib/url.ts';
import { hexOfBytes } from '../../records/hex.ts';
import { isCut, sizeOf } from '../../records/record.ts';

export const recordPath = (topic: string, record: KafkaRecord) =>
  topicHref(topic, `records/${record.partition}/${digits(record, 'offset')}`);

let lastRead: Promise<unknown> = Promise.resolve();

/** Reads a listed record again in full. Calls take turns, because a broker serves few such requests at once. */
export function readRecord(topic: string, listed: KafkaRecord, signal?: AbortSignal): Promise<KafkaRecord> {
  const read = lastRead.then(() => get<KafkaRecord>(recordPath(topic, listed), {}, signal));
  lastRead = read.then(
    () => {},
    () => {},
  );
  return read;
}

/** An export is built in the page's memory. */
export const EXPORT_MEGABYTES_MAX = 100;

/**
 * The records of a list, with those that it has truncated read again in full. Null if they exceed
 * `EXPORT_MEGABYTES_MAX`.
 */
export async function wholeRecords(topic: string, records: KafkaRecord[]): Promise<KafkaRecord[] | null> {
  let roomBytes = records.reduce((left, it) => left - sizeOf(it), EXPORT_MEGABYTES_MAX * 2 ** 20);
  const all: KafkaRecord[] = [];
  for (const listed of records) {
    if (roomBytes < 0) return null;
    const record = isCut(listed) ? await wholeRecord(topic, listed) : listed;
    roomBytes -= (record.key?.decoded?.json?.length ?? 0) + (record.value?.decoded?.json?.length ?? 0);
    all.push(record);
  }
  return all;
}

async function wholeRecord(topic: string, listed: KafkaRecord): Promise<KafkaRecord> {
  const path = recordPath(topic, listed);
  const record = await readRecord(topic, listed);
  // Even a single record has at most 1 MB of binary data.
  const whole = async (part: string, field: RecordField | null): Promise<RecordField | null> => {
    if (!field?.isCut) return field;
    const response = await request(address(`${path}/raw`, { part }), {});
    const text = hexOfBytes(new Uint8Array(await response.arrayBuffer()));
    return { ...field, kind: 'binary', text, isCut: false, schemaId: null };
  };
  return { ...record, key: await whole('key', record.key), value: await whole('value', record.value) };
}
