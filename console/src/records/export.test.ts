import { expect, test } from 'vitest';
import { parseResponse } from '../api/exact.ts';
import type { RecordField as Field, KafkaRecord } from '../api/types.ts';
import { toCsv, toJsonLines } from './export.ts';
import { record, textField as text } from './testing.ts';

const cells = (value: string, locale = 'en') =>
  toCsv('t', [record(null, text(value))], locale).split('\r\n')[1];

test('a spreadsheet takes no value for a formula', () => {
  const values = ['=1+1', '@SUM(A1)', '+cmd|" /C calc"!A0', '-2+3', '\t1', '＝1'];
  for (const value of values) expect(cells(value)).toContain(`,"'${value.replaceAll('"', '""')}",`);
  expect(cells('-5')).toBe('t,1,7,2026-01-02T03:04:05.006Z,,-5,');
  expect(cells('[1,-2]')).toContain('"[1,-2]"');
  expect(cells('1;-2;3')).toContain('"1;-2;3"');
});

test.each([
  ['en', ';'],
  ['en', '\t'],
  ['es', ','],
  ['es', '\t'],
])('an export in %s has no formula if it is split at %j', (locale, other) => {
  const values = ['a|=1+1|b', 'a|"=1+1', '|@A1', 'a||-2+3', 'a\n=1', 'a\r\n+A1', 'a|-2', 'a|\n＝1'];
  const records = values.map(value => record(null, text(value.replaceAll('|', other))));
  const split = toCsv('t', records, locale).split(new RegExp(`[${other}\r\n]`));
  expect(split.filter(cell => /^"*[=+\-@＝]/.test(cell))).toEqual([]);
});

test('text keeps its commas, quotes and lines, and its accents in Excel', () => {
  const table = toCsv(
    't',
    [record(text('a,b'), text('say "hi"\nBogotá'), [{ name: 'h', value: null }])],
    'en',
  );
  expect(table.startsWith('\ufefftopic,partition,offset,timestamp,key,value,headers\r\n')).toBe(true);
  expect(table).toContain('"a,b","say ""hi""\nBogotá",h=\r\n');
  expect(cells('x', 'es-CO')).toBe('t;1;7;2026-01-02T03:04:05.006Z;;x;');
});

test('JSON lines of a search that includes aborted transactions are marked', () => {
  const line = (isCommittedOnly: boolean) =>
    JSON.parse(toJsonLines('t', [record(null, text('a'))], isCommittedOnly));
  expect(line(false).transactionOutcome).toBe('unknown');
  expect(line(true)).not.toHaveProperty('transactionOutcome');
});

test('JSON lines are what kcli prints', () => {
  const binary: Field = { ...text(''), kind: 'binary', text: 'fffe00', sizeBytes: 3 };
  const lines = toJsonLines('t', [
    record(null, binary, [{ name: 'a', value: text('b') }]),
    record(text('</script>'), null),
  ]);
  expect(
    lines
      .split('\n')
      .slice(0, 2)
      .map(line => JSON.parse(line)),
  ).toEqual([
    {
      topic: 't',
      partition: 1,
      offset: 7,
      timestamp: 1767323045006,
      key: null,
      value: '//4A',
      valueEncoding: 'base64',
      headers: [{ key: 'a', value: 'b' }],
    },
    {
      topic: 't',
      partition: 1,
      offset: 7,
      timestamp: 1767323045006,
      key: '</script>',
      value: null,
      headers: [],
    },
  ]);
});

const exported = (one: KafkaRecord) => JSON.parse(toJsonLines('t', [one]));

test('numbers and values with a schema id are exported as their stored bytes', () => {
  const cases: [Partial<Field>, string][] = [
    [{ kind: 'number', text: '17', sizeBytes: 4 }, '\0\0\0\x11'],
    [{ kind: 'number', text: '9007199254740993', sizeBytes: 8 }, '\0\x20\0\0\0\0\0\x01'],
    [{ kind: 'binary', text: 'ff02', schemaId: 258 }, '\0\0\0\x01\x02\xff\x02'],
    [{ kind: 'json', text: '"ñ"', schemaId: 7 }, '\0\0\0\0\x07"\xc3\xb1"'],
  ];
  for (const [field, bytes] of cases) {
    const line = exported(record(null, { ...text(''), ...field }));
    expect([atob(line.value), line.valueEncoding]).toEqual([bytes, 'base64']);
  }
});

test('a decoded value is exported beside its bytes, with every digit', () => {
  const json = '{"id":9007199254740993}';
  const decoded = { schemaId: '7', schemaType: 'AVRO', json, isCut: false, error: null };
  const one = record(null, { ...text(''), kind: 'binary', text: 'ff', schemaId: 7, decoded });
  expect(atob(exported(one).value)).toBe('\0\0\0\0\x07\xff');
  expect(toJsonLines('t', [one])).toContain(`"valueJson":${json}}`);
  expect(toCsv('t', [one], 'en')).toContain('"{""id"":9007199254740993}"');
});

test('a record that is not whole is marked', () => {
  const cut = { ...text('a'), isCut: true };
  const decoded: Field = { ...text('{}'), kind: 'decoded' };
  expect(exported({ ...record(decoded, cut, [{ name: 'h', value: cut }]), headerCount: 2 })).toMatchObject({
    keyIsDecoded: true,
    valueIsCut: true,
    headers: [{ valueIsCut: true }],
    headersAreCut: true,
  });
});

test('offsets and timestamps of 64 bits are exported with every digit', () => {
  const numbers = '"offset":9007199254740993,"timestamp":1700000000123456789';
  const value = text(`{${numbers}}`);
  const sent = JSON.stringify(record(null, value)).replace(/"offset":7,"timestamp":\d+/, numbers);
  const parsed = parseResponse(sent) as KafkaRecord;
  expect(parsed.value).toEqual(value);
  expect(toJsonLines('t', [parsed])).toContain(`{"topic":"t","partition":1,${numbers},"key":null,`);
  expect(toCsv('t', [parsed], 'en')).toContain('t,1,9007199254740993,1700000000123456789,');
});
