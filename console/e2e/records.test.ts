import type { Locator, Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import {
  barriers,
  browserOfFile,
  button,
  cells,
  choose,
  confirm,
  dialogOf,
  downloaded,
  field,
  link,
  see,
  table,
} from './browser.ts';
import { clusterOfFile, type Line } from './cluster.ts';
import { picture, pictures } from './pictures.ts';

const cluster = clusterOfFile('--registry');
const open = browserOfFile();

const MINUTE = 60_000;
/** Record 0 is five hours old; one follows each minute. */
const BEGAN = Math.floor(Date.now() / MINUTE) * MINUTE - 300 * MINUTE;
const order = (at: number) => ({
  key: `order-${at}`,
  value: { id: at, city: at === 17 ? 'Quito' : 'Lima' },
  headers: { trace: `t${at}x` },
  partition: at % 2,
  timestamp: BEGAN + at * MINUTE,
});
const keys = (page: Page) => cells(table(page, 'Records'), 2);
const clipboard = (page: Page) => () => page.evaluate(() => navigator.clipboard.readText());

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text);
  await page.keyboard.press('Enter');
}

beforeAll(async () => {
  await cluster.kcli(
    'topic',
    'create',
    'orders',
    'notes',
    'odd',
    '-p',
    '2',
    '-c',
    'message.timestamp.after.max.ms=9223372036854775807',
  );
  await cluster.kcli('topic', 'create', 'large', '-c', 'max.message.bytes=12000000');
  await cluster.produce(
    'orders',
    Array.from({ length: 150 }, (_, at) => order(at)),
  );
});

test('the newest records come first, and more follow on demand', async () => {
  const page = await open(`${cluster.url()}/topics/orders/records`);
  const all = Array.from({ length: 150 }, (_, at) => `order-${149 - at}`);
  await expect.poll(keys(page)).toEqual(all.slice(0, 100));
  await button(page, 'Show more').click();
  await expect.poll(keys(page)).toEqual(all);
  await see(page, '150 records · end of results');
});

test('a long list draws only the rows in sight', async () => {
  await cluster.kcli('topic', 'create', 'many');
  await cluster.produce(
    'many',
    Array.from({ length: 290 }, (_, at) => ({ value: `line ${at}` })),
  );
  const page = await open(`${cluster.url()}/topics/many/records?from=earliest`);
  for (const count of [100, 200]) {
    await see(page, `${count} records`);
    await button(page, 'Show more').click();
  }
  await see(page, '290 records');
  await table(page, 'Records').evaluate(it => it.scrollTo(0, it.scrollHeight));
  await see(page, 'line 289');
  expect(await page.getByRole('row').count()).toBeLessThan(100);
  await picture(page, 'records-long');
});

test('records are found by text, key, header, offset and time, and each search is a link', async () => {
  const page = await open(`${cluster.url()}/topics/orders/records`);
  await search(page, 'quito');
  await expect.poll(keys(page)).toEqual(['order-17']);
  expect(await page.locator('mark').textContent()).toBe('Quito');
  await search(page, 'key:order-99');
  await expect.poll(keys(page)).toEqual(['order-99']);
  await search(page, 'header:trace=t42x');
  await expect.poll(keys(page)).toEqual(['order-42']);
  await page.goBack();
  await expect.poll(keys(page)).toEqual(['order-99']);
  await search(page, 'offset:73 partition:1');
  await expect.poll(keys(page)).toEqual(['order-147', 'order-149']);

  const minute = (at: number) => new Date(BEGAN + at * MINUTE).toISOString().slice(0, 16).replace('T', ' ');
  await choose(page, 'Start from', 'Timestamp');
  await field(page, 'Time').fill('soon');
  await page.keyboard.press('Enter');
  await see(page.getByRole('alert'), 'Invalid value. Example');
  await field(page, 'Time').fill(minute(20));
  await field(page, 'Until').fill(minute(22));
  await field(page, 'Partitions').fill('');
  await page.keyboard.press('Enter');
  await expect.poll(keys(page)).toEqual(['order-20', 'order-21', 'order-22']);
  await page.goto(page.url().replace(cluster.url(), cluster.url(3)));
  await expect.poll(keys(page)).toEqual(['order-20', 'order-21', 'order-22']);
});

test('a record is shown as tree, text and hex, copied, downloaded and exported', async () => {
  const page = await open(`${cluster.url()}/topics/orders/records?text=Quito`);
  const text = JSON.stringify(order(17).value);
  await link(page, '1 · 8').click();
  const value = page.getByRole('group', { name: 'Value' });
  await see(value, '"city": "Quito"');
  await button(value, '{2}').click();
  await value.getByText('Quito').waitFor({ state: 'detached' });
  await button(value, 'Hex').click();
  await see(value, '7b 22 69 64 22');
  await button(value, 'Text').click();
  await see(value, text);
  await button(value, 'Copy').click();
  await expect.poll(clipboard(page)).toBe(text);
  expect(String(await downloaded(page, link(value, 'Download')))).toBe(text);
  await expect.poll(cells(table(page, 'Headers'), 0, 1)).toEqual(['trace | t17x']);
  await button(page, 'Copy link').click();
  await expect.poll(clipboard(page)).toBe(`${cluster.url()}/topics/orders/records?record=1-8`);
  await confirm(page.getByRole('dialog'), 'Close');

  const exported = JSON.parse(String(await downloaded(page, button(page, 'Export JSON'))));
  expect(exported).toEqual((await cluster.records('orders')).find(it => it.key === 'order-17'));
  expect(String(await downloaded(page, button(page, 'Export CSV')))).toContain('orders,1,8,');
});

test('what is produced, here or elsewhere, appears live', async () => {
  const page = await open(`${cluster.url()}/topics/notes/records`);
  await see(page, 'No records found');
  await button(page, 'Follow live').click();
  await see(page.locator('.badge'), 'live');
  await cluster.produce('notes', [{ key: 'from kcli', value: 'hola', partition: 0 }]);
  await expect.poll(keys(page)).toEqual(['from kcli']);

  let dialog = await dialogOf(page, 'Produce');
  await field(dialog, 'Key').fill('año');
  await field(dialog, 'Value').fill('{"a": 1,}');
  await see(dialog, 'line 1, column 9: expected a name');
  await field(dialog, 'Value').fill('{"a": 1}');
  await button(dialog, 'Add header').click();
  await field(dialog, 'Name').fill('trace');
  await field(dialog, 'Header value').fill('a=b');
  await pictures(page, 'produce');
  await choose(dialog, 'Partition', '1');
  await field(dialog, 'Number of records').fill('2');
  await confirm(dialog, 'Send');
  await see(page, 'Produced 2 records, the last to notes, partition 1, offset 1');
  await expect.poll(keys(page)).toEqual(['año', 'año', 'from kcli']);

  for (const format of ['Hex', 'null (tombstone)']) {
    dialog = await dialogOf(page, 'Produce');
    await field(dialog, 'Value').fill('ff 00');
    await choose(dialog, 'Value format', format);
    await choose(dialog, 'Partition', '1');
    await confirm(dialog, 'Send');
  }
  const written = { key: 'año', value: '{"a": 1}', headers: [{ key: 'trace', value: 'a=b' }] };
  expect((await cluster.records('notes')).filter(it => it.partition === 1)).toMatchObject([
    written,
    written,
    { key: null, value: '/wA=', valueEncoding: 'base64' },
    { key: null, value: null },
  ]);
  await button(page, 'Stop').click();
  await see(page, 'stopped');
});

test('a value of 10 MB opens in every view, to its last byte', async () => {
  const text = JSON.stringify({
    rows: Array.from({ length: 100_000 }, (_, id) => ({ id, pad: 'x'.repeat(80) })),
    last: 'THE END',
  });
  expect(text.length).toBeGreaterThan(10_000_000);
  await cluster.produce('large', [{ value: text }], '-X', 'max.request.size=12000000');
  const page = await open(`${cluster.url(2)}/topics/large/records?text=THE+END`);
  await see(page, 'first 4 KB of long fields');
  const exported = JSON.parse(String(await downloaded(page, button(page, 'Export JSON'))));
  expect(exported.value === text).toBe(true);
  await link(page, '0 · 0').click();
  const value = page.getByRole('group', { name: 'Value' });
  const toEnd = () => value.locator('.bytes').evaluate(it => it.scrollTo(0, it.scrollHeight));
  await button(value, '"rows": [100000]').click();
  await button(value, '1000 … 1999').click();
  await button(value, '1000: {2}').click();
  await see(value, '"id": 1000');
  await button(value, 'Text').click();
  await see(value, '{"rows":[{"id":0');
  await toEnd();
  await see(value, /"}$/);
  await button(value, 'Hex').click();
  await see(value, '00000000');
  await toEnd();
  await see(value, (Math.floor((text.length - 1) / 16) * 16).toString(16).padStart(8, '0'));
  await picture(page, 'record-large');
  expect(await page.locator('*').count()).toBeLessThan(1000);
  expect((await downloaded(page, link(value, 'Download'))).equals(Buffer.from(text))).toBe(true);
});

test('schema ids and the records of internal topics are decoded', async () => {
  const framed = Buffer.concat([Buffer.from([0, 0, 0, 0, 42]), Buffer.from('{"framed":true}')]);
  await cluster.produce('odd', [{ value: framed.toString('base64'), valueEncoding: 'base64', partition: 1 }]);
  await cluster.readAs('readers', 'odd');
  const page = await open(`${cluster.url()}/topics/odd/records?partition=1`);
  await expect.poll(cells(table(page, 'Records'), 3)).toEqual(['schema 42{"framed":true}']);
  await link(page, '1 · 0').click();
  await see(page.getByRole('group', { name: 'Value' }), 'Schema 42 not found');
  await picture(page, 'record-undecoded');
  await page.goto(`${cluster.url()}/topics/__consumer_offsets/records?text=odd`);
  await table(page, 'Records')
    .getByRole('row')
    .filter({ hasText: /"offset":\s*1\b/ })
    .getByRole('link')
    .first()
    .click();
  await see(page.getByRole('group', { name: 'Key' }), /: "readers"/);
  expect(await button(page, 'Produce').count()).toBe(0);
});

const register = (schema: unknown, subject: string, ...options: string[]) =>
  cluster.fed(JSON.stringify(schema), 'registry', 'schema', 'register', subject, '-', ...options);
const ITEM = { type: 'record', name: 'Item', fields: [{ name: 'count', type: 'int' }] };
const SALE = {
  type: 'record',
  name: 'Sale',
  fields: [
    { name: 'city', type: 'string' },
    { name: 'total', type: ['null', 'double'] },
    { name: 'items', type: { type: 'array', items: 'Item' } },
  ],
};
const sale = (city: string, total: number | null, count: unknown = 1) =>
  JSON.stringify({ city, total, items: [{ count }] });

test('records with schemas are produced, decoded and compared, in the console and in kcli', async () => {
  await cluster.kcli('topic', 'create', 'sales', '-p', '1');
  await register(ITEM, 'item');
  await register(SALE, 'sales-value', '--reference', 'Item=item');
  await register('string', 'sales-key');
  const schemas = ['--key-schema', 'sales-key', '--value-schema', 'sales-value'];
  const lines = `a|${sale('Lima', 99.5)}\nb|${sale('Quito', 100.5)}\nc|${sale('Cali', null)}\n`;
  await cluster.fed(lines, 'produce', 'sales', '-K|', ...schemas);

  const page = await open(`${cluster.url()}/topics/sales/records`, { mayFail: /status of 400/ });
  const dialog = await dialogOf(page, 'Produce');
  await field(dialog, 'Key').fill('7x');
  await field(dialog, 'Value').fill(sale('<b>Cusco</b>', 250.5, 'two'));
  await button(dialog, 'Send').click();
  await see(dialog, 'invalid value: it does not match schema 2: items: 0: count: int is expected');
  await picture(page, 'produce-schema');
  expect(await barriers(page)).toEqual([]);
  await field(dialog, 'Value').fill(sale('<b>Cusco</b>', 250.5));
  await confirm(dialog, 'Send');

  await search(page, 'value.total >> 1');
  await see(page, 'invalid condition');
  await search(page, 'value.total > 100');
  await expect
    .poll(cells(table(page, 'Records'), 2, 3))
    .toEqual([
      `Avro 3"7x" | Avro 2${sale('<b>Cusco</b>', 250.5)}`,
      `Avro 3"b" | Avro 2${sale('Quito', 100.5)}`,
    ]);
  await picture(page, 'records-schema');
  await search(page, 'city value.total < 100');
  await link(page, '0 · 0').click();
  await see(page.getByRole('group', { name: 'Value' }), '"total": 99.5');
  await picture(page, 'record-schema');
  await page.goto(`${cluster.url()}/topics/sales/records?key=b&column=value.items.count&column=total`);
  await expect.poll(cells(table(page, 'Records'), 3)).toContain('[1]');
  await see(page, 'their paths are invalid: total');

  // kcli reads the same records with a registry's HTTP API, and writes its own output back to the same bytes.
  const { nodes } = await cluster.json<{ nodes: { registryUrl: string }[] }>('dev', 'status');
  const registry = ['--registry-url', nodes[0]?.registryUrl ?? ''];
  const consume = ['consume', 'sales', '--from-beginning', '-e', '--decode', 'schemas', ...registry];
  expect(await cluster.kcli(...consume, '--where', 'value.total > 200', '-f', '%k %v')).toBe(
    `"7x" ${sale('<b>Cusco</b>', 250.5)}`,
  );
  const decoded = await cluster.kcli(...consume, '-o', 'jsonl');
  await cluster.fed(decoded, 'produce', 'sales', '--json-lines', ...schemas, ...registry);
  const stored = (await cluster.records('sales')).map(({ key, value }) => [key, value]);
  expect(stored.slice(4)).toEqual(stored.slice(0, 4));
});

const base64 = (...bytes: (number[] | string)[]) =>
  Buffer.concat(bytes.map(part => Buffer.from(part))).toString('base64');
/** The keys, values and headers of a topic, as kcli prints their bytes. */
const contents = async (topic: string) =>
  (await cluster.records(topic)).map(({ topic, partition, offset, timestamp, ...content }) => content);

async function resendDialog(page: Page, place: string): Promise<Locator> {
  await link(page, place).click();
  return dialogOf(page, 'Resend');
}

const HEADERS: Line['headers'] = [
  { key: 'trace', value: 'first' },
  { key: 'trace', value: ' second\r\n' },
  { key: ' a=b', value: null },
  { key: 'empty', value: '' },
  { key: 'binary', value: base64([255, 0, 13]), valueEncoding: 'base64' },
  { key: 'int32', value: base64([0, 0, 1, 255]), valueEncoding: 'base64' },
];
const INVOICE = '{\r\n  "id": 9007199254740993,\n  "total": 1.10,\r  "city": "Lima"\r\n}';

test('a resent record has the bytes of the original', async () => {
  const large = base64(Array(1_100_000).fill(255));
  const lines: Line[] = [
    { key: 'a\r\nb', value: INVOICE, headers: HEADERS },
    { key: base64([255, 0]), keyEncoding: 'base64', value: null },
    { key: '', value: '' },
    { key: null, value: base64([0, 0, 0, 0, 42, 255]), valueEncoding: 'base64' },
    {
      key: 'large',
      value: large,
      valueEncoding: 'base64',
      headers: [{ key: 'large', value: large, valueEncoding: 'base64' }],
    },
  ];
  await cluster.kcli('topic', 'create', 'invoices', 'copies', '-p', '1', '-c', 'max.message.bytes=3000000');
  await cluster.produce('invoices', lines, '-X', 'max.request.size=3000000');
  const page = await open(`${cluster.url()}/topics/invoices/records`);
  for (const offset of lines.keys()) {
    const dialog = await resendDialog(page, `0 · ${offset}`);
    await choose(dialog, 'Topic', 'copies');
    if (offset === 4) await pictures(page, 'resend-large');
    await confirm(dialog, 'Send');
  }
  await see(page, 'Produced a record to copies, partition 0, offset 4');
  const [originals, copies] = [await contents('invoices'), await contents('copies')];
  expect(originals.slice(0, 4)).toMatchObject(lines.slice(0, 4));
  expect(copies.slice(0, 4)).toEqual(originals.slice(0, 4));
  expect(JSON.stringify(copies[4]) === JSON.stringify(originals[4])).toBe(true);
});

test('an edit changes only what is edited, and the record stays in its partition', async () => {
  await cluster.kcli('topic', 'create', 'edits', '-p', '8');
  await cluster.produce('edits', [{ key: 'a\r\nb', value: INVOICE, headers: HEADERS, partition: 5 }]);
  const page = await open(`${cluster.url()}/topics/edits/records`);
  const dialog = await resendDialog(page, '5 · 0');
  const value = field(dialog, 'Value');
  await value.fill((await value.inputValue()).replace('Lima', 'Quito'));
  await button(dialog.getByRole('group', { name: 'Header 1' }), 'Remove header').click();
  const partition = dialog.getByRole('combobox', { name: 'Partition' });
  await field(dialog, 'Key').fill('a\nc');
  expect(await partition.inputValue()).toBe('');
  await field(dialog, 'Key').fill('a\nb');
  await pictures(page, 'resend');
  expect(await barriers(page)).toEqual([]);
  await confirm(dialog, 'Send');
  await link(page, '5 · 1').waitFor();
  const [original, copy] = await contents('edits');
  expect(copy).toEqual({ ...original, value: INVOICE.replace('Lima', 'Quito'), headers: HEADERS.slice(1) });
});

test('an edited record is encoded with its own schema, wherever it has the ID', async () => {
  const proto = 'syntax = "proto3"; message First { string city = 1; } message Second { string name = 1; }';
  const city = (...fields: object[]) => ({
    type: 'record',
    name: 'City',
    fields: [{ name: 'city', type: 'string' }, ...fields],
  });
  const prefixOf = async (registered: Promise<string>) => [0, 0, 0, 0, JSON.parse(await registered).id];
  const avro = await prefixOf(register(city(), 'cities-value', '-o', 'json'));
  const latest = await prefixOf(
    register(city({ name: 'size', type: 'int', default: 0 }), 'cities-value', '-o', 'json'),
  );
  const protobuf = await prefixOf(
    cluster.fed(proto, 'registry', 'schema', 'register', 'proto', '-', '--type', 'protobuf', '-o', 'json'),
  );
  const idHeader = (bytes: number[]) => [
    { key: '__value_schema_id', value: base64(bytes), valueEncoding: 'base64' as const },
  ];
  const lines = (name: string): Line[] =>
    [
      { value: base64(avro, [8], name) },
      { value: base64([8], name), headers: idHeader(avro) },
      { value: base64(protobuf, [0, 10, 4], name) },
      { value: base64([10, 4], name), headers: idHeader([...protobuf, 0]) },
    ].map(line => ({ ...line, valueEncoding: 'base64' }));
  await cluster.kcli('topic', 'create', 'cities', 'expected', '-p', '1');
  await cluster.produce('cities', [
    ...lines('Lima'),
    { value: base64(protobuf, [2, 2, 10, 4], 'Lima'), valueEncoding: 'base64' },
  ]);
  await cluster.produce('expected', [
    ...lines('Cali'),
    { value: base64(latest, [8], 'Lima', [0]), valueEncoding: 'base64' },
  ]);

  const page = await open(`${cluster.url()}/topics/cities/records`, { mayFail: /status of 400/ });
  for (const offset of [0, 1, 2, 3]) {
    const dialog = await resendDialog(page, `0 · ${offset}`);
    await field(dialog, 'Value').fill('{"city": "Cali"}');
    if (offset === 0) await pictures(page, 'resend-schema');
    await confirm(dialog, 'Send');
  }
  let dialog = await resendDialog(page, '0 · 1');
  await choose(dialog, 'Value schema', 'cities-value');
  await confirm(dialog, 'Send');
  dialog = await resendDialog(page, '0 · 4');
  await field(dialog, 'Value').fill('{}');
  await button(dialog, 'Send').click();
  await see(dialog, 'only the first message of schema');
  expect((await contents('cities')).slice(5)).toEqual(await contents('expected'));
});

test('JSON fields are shown as columns, also of truncated records, and stay in the URL', async () => {
  const event = (data: string, padding = '') =>
    `{"specversion":"1.0","type":"com.shop.order.created","padding":"${padding}","data":${data}}`;
  await cluster.kcli('topic', 'create', 'events', '-p', '1');
  await cluster.produce(
    'events',
    [
      event('{"id":9007199254740993,"note":null,"items":[{"sku":"A7"},{"sku":"B2"}]}'),
      event('{"id":1.10,"note":"=<b>\\u202e","items":[]}'),
      event('{"id":3,"late":true}', 'x'.repeat(5000)),
      'not JSON',
    ].map((value, index) => ({ key: `order-${index}`, value })),
  );
  const page = await open(`${cluster.url()}/topics/events/records?from=earliest`);
  await button(page, 'Columns').click();
  for (const path of ['value.data.id', 'value.data.note', 'value.data.late'])
    await button(page, path).click();
  await field(page, 'JSON field').fill('value.data.items[');
  await page.keyboard.press('Enter');
  await see(page.getByRole('alert'), 'Invalid value');
  await field(page, 'JSON field').fill('data.items[1].sku');
  await page.keyboard.press('Enter');
  const fields = cells(table(page, 'Records'), 3, 4, 5, 6);
  const rows = [
    '9007199254740993 | null | missing | B2',
    '1.10 | =<b>U+202E | missing | missing',
    '3 | missing | true | missing',
    'missing | missing | missing | missing',
  ];
  await expect.poll(fields).toEqual(rows);
  await pictures(page, 'columns');
  expect(await barriers(page)).toEqual([]);
  expect(String(await downloaded(page, button(page, 'Export CSV')))).toContain(`,1.10,"'=<b>\u202e",,\r\n`);

  await search(page, 'value.data.id = 3');
  await link(page, '0 · 2').click();
  await page.reload();
  await confirm(page.getByRole('dialog'), 'Close');
  await expect.poll(fields).toEqual([rows[2]]);
});

test('a read-only console does not offer to resend', async () => {
  const page = await open(cluster.url());
  await page.route('**/api/v1/session', async route =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), mayWrite: false } }),
  );
  await page.goto(`${cluster.url()}/topics/orders/records?record=0-0`);
  await button(page, 'Copy link').waitFor();
  expect(await button(page, 'Resend').count()).toBe(0);
});

test('control characters are marked in the timeline, in errors and in the title', async () => {
  const [name, marked] = ['bill\u202eing', 'billU+202Eing'];
  await cluster.kcli('topic', 'create', 'marked', '-X', `client.id=${name}`);
  const page = await open(`${cluster.url()}/topics/marked/history`, { mayFail: /status of 404/ });
  await page.getByText('Topic marked was created').first().click();
  await see(page, marked);
  await page.goto(`${cluster.url()}/groups?name=${encodeURIComponent(name)}`);
  await see(page.getByRole('alert'), marked);
  expect(await page.title()).toContain(marked);
});

test('lag is readable on a phone, in a short and in a long list', async () => {
  await cluster.readAs('billing', 'orders');
  const phone = await open(cluster.url(), { locale: 'es', viewport: { width: 390, height: 800 } });
  for (const count of [5, 1000]) {
    await phone.route('**/api/v1/groups?*', async route => {
      const list = await (await route.fetch()).json();
      const groups = Array.from({ length: count }, (_, index) => ({
        ...list.groups[0],
        group: `analytics-${index}`,
        totalLag: 123_499_995,
        unknownPartitions: index % 2,
      }));
      await route.fulfill({ json: { ...list, groups } });
    });
    await phone.goto(`${cluster.url()}/groups`);
    await see(phone, 'al menos 123.499.995');
    await pictures(phone, `lag-${count}`);
    const overflowing = await phone
      .locator('.table-frame, td.is-number')
      .evaluateAll(elements => elements.filter(element => element.scrollWidth > element.clientWidth).length);
    expect(overflowing).toBe(0);
  }
});

test('the connections of the console are listed last', async () => {
  const leave = cluster.consume('orders', '-X', 'client.id=idle');
  const page = await open(`${cluster.url()}/connections`);
  const clientIds = cells(table(page, 'Connections'), 0);
  await expect.poll(clientIds).toEqual(expect.arrayContaining(['idle', 'raudal-console']));
  const listed = await clientIds();
  expect(new Set(listed.slice(listed.indexOf('raudal-console')))).toEqual(new Set(['raudal-console']));
  await picture(page, 'connections');
  await leave();
});

/** Each would show itself by an alert, an element of the class `planted`, or a request. */
const MARKUP = [
  '<script class="planted">alert(1)</script>',
  '<img class="planted" src="/planted" onerror="alert(2)">',
  '"></code><svg class="planted" onload="alert(3)">',
  '<a class="planted" href="javascript:alert(4)">&lt;b&gt;</a> {{1+1}} %2F %',
];

test('markup and scripts in records stay text', async () => {
  const lines = MARKUP.map(text => ({
    key: text,
    value: { [text]: text },
    headers: { [text]: text },
    partition: 0,
  }));
  const odd = { key: 'gpj.\u202eexe\n', value: '=1+1', partition: 0, timestamp: 9_000_000_000_000_000 };
  await cluster.produce('odd', [...lines, odd]);
  const page = await open(`${cluster.url()}/topics/odd/records?partition=0&from=earliest`);
  await expect.poll(keys(page)).toEqual([...MARKUP, 'gpj.U+202Eexe⏎']);
  await picture(page, 'records-markup');
  expect(String(await downloaded(page, button(page, 'Export CSV')))).toContain(`"'=1+1"`);
  for (const [offset, text] of MARKUP.entries()) {
    await link(page, `0 · ${offset}`).click();
    await expect.poll(cells(table(page, 'Headers'), 0, 1)).toEqual([`${text} | ${text}`]);
    await see(page.getByRole('group', { name: 'Key' }), text);
    await see(page.getByRole('group', { name: 'Value' }), `${JSON.stringify(text)}: ${JSON.stringify(text)}`);
    expect(await page.locator('.planted').count()).toBe(0);
    await confirm(page.getByRole('dialog'), 'Close');
  }
  await search(page, MARKUP[0]?.split(' ')[0] ?? '');
  await expect.poll(() => page.locator('mark').allTextContents()).toEqual(['<script', '<script']);
  expect(await page.locator('.planted').count()).toBe(0);
});

test('markup, scripts and paths as names of groups and members stay text', async () => {
  const names = [...MARKUP, '..', 'a/b?c#d&name=e'];
  const client = MARKUP[1] ?? '';
  const members = names.map(name => cluster.join(name, 'notes', '-X', `client.id=${client}`));
  const page = await open(`${cluster.url()}/groups`);
  for (const name of names) {
    await link(page, name).click();
    await expect.poll(cells(table(page, 'Members'), 0)).toEqual([client]);
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(name);
    expect(await page.locator('.planted').count()).toBe(0);
    await link(page, 'All groups').click();
  }
  await Promise.all(members.map(leave => leave()));
});
