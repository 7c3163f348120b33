import { execFile } from 'node:child_process';
import { mkdtemp, open as openFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  barriers,
  browserOfFile,
  button,
  cells,
  choose,
  confirm,
  dialogOf,
  field,
  link,
  see,
  table,
} from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile('--secure', '--registry', '-c', 'transaction.state.log.num.partitions=3');
const open = browserOfFile();
const PASSWORD = 'una contraseña';
const MARKUP = '<img src=x onerror=alert(1)>&a=/../%2F#';
const DENIED = 'Este usuario no está autorizado';

beforeAll(async () => {
  const acls = [
    'olga all cluster',
    'olga all topic *',
    'olga all transactional-id *',
    'alicia read topic ventas',
    'alicia describe transactional-id *',
  ];
  await Promise.all([
    ...['olga', 'alicia'].map(user => cluster.fed(PASSWORD, 'user', 'create', user, '--password-stdin')),
    ...acls.map(acl => cluster.kcli('acl', 'create', ...acl.split(' '))),
    cluster.kcli('topic', 'create', 'ventas', 'salarios', '-p', '1'),
    cluster.kcli('topic', 'create', 'rios', '--replica-assignment', '1,2'),
  ]);
});

/** Olga is an administrator, and reads English on a wide screen. Alicia may read one topic, in Spanish on a narrow one. */
async function pageOf(user: 'olga' | 'alicia', path: string, mayFail = /status of 40[349]/): Promise<Page> {
  const narrow = { locale: 'es', viewport: { width: 390, height: 800 } };
  const page = await open(`${cluster.url()}/healthz/live`, {
    mayFail,
    ...(user === 'alicia' && narrow),
  });
  await page.request.post(`${cluster.url()}/api/v1/session`, { data: { user, password: PASSWORD } });
  await page.goto(`${cluster.url()}${path}`);
  return page;
}

/** The status of a request that no page would send. */
async function status(page: Page, method: string, path: string, data?: object): Promise<number> {
  return (await page.request.fetch(`${cluster.url()}/api/v1${path}`, { method, data })).status();
}

async function inspect(page: Page, name: string): Promise<void> {
  expect(await barriers(page), name).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth > innerWidth), name).toBe(false);
  await picture(page, name);
}

/** Opens a transaction with one old record. Its producer reads from a pipe, which stays open until the test ends. */
async function beginTransaction(id: string, topic: string): Promise<void> {
  const dir = await mkdtemp(join(tmpdir(), 'transaction-'));
  const path = join(dir, 'pipe');
  await promisify(execFile)('mkfifo', [path]);
  const pipe = await openFile(path, 'r+');
  await pipe.write('uncommitted\n');
  const options = [`--transactional-id=${id}`, '--timestamp=2020-01-01', path];
  const ended = cluster.kcli('produce', topic, ...options).catch(String);
  onTestFinished(async () => {
    await pipe.close();
    await ended;
    await rm(dir, { recursive: true });
  });
  await expect.poll(() => openIn(topic)).toEqual(['open']);
}

async function openIn(topic: string): Promise<string[]> {
  const producers = await cluster.json<{ transaction: string }[]>('txn', 'producers', topic, '--open');
  return producers.map(producer => producer.transaction);
}

/** The changes of a resource, each with its principal. */
async function changesOf(about: string): Promise<string[]> {
  const events = await cluster.json<{ code: string; by?: { principal: string } }[]>('history', about);
  return events.map(event => `${event.code} ${event.by?.principal}`);
}

async function replicas(): Promise<string[]> {
  const partitions = await cluster.json<{ replicas: number[] }[]>('partition', 'list', 'rios');
  return partitions.map(partition => partition.replicas.join(', '));
}

test('a mirror is shown as running only while its group has a member, and as unknown without permissions', async () => {
  const page = await pageOf('olga', '/mirrors');
  await see(page, 'kcli mirror run mm2.properties');
  await inspect(page, 'mirrors-none');

  // These are the records that a mirror writes. The tests of kcli check the route with a real mirror.
  const topic = 'mm2-offsets.A.internal';
  const position = ['MirrorSourceConnector', { cluster: 'A', partition: 0, topic: MARKUP }];
  const report = (value: object) => ({ key: JSON.stringify(['RaudalMirror', { cluster: 'A' }]), value });
  await cluster.kcli('topic', 'create', topic, '-p', '1');
  await cluster.produce(topic, [{ key: JSON.stringify(position), value: { offset: 41 } }, report({})]);
  const leave = cluster.join('A-mm2', topic);
  const shows = (state: string) =>
    expect.poll(() => page.reload().then(() => page.locator('main .bar .badge').textContent())).toBe(state);
  await shows('Running');
  expect(await cells(table(page, `Positions in ${topic}`), 0, 1, 2)()).toEqual([
    `${MARKUP}/0 | 42 | –unknown`,
  ]);

  await cluster.kcli('acl', 'create', 'alicia', 'describe', 'topic', topic);
  const alicia = await pageOf('alicia', '/mirrors');
  await see(alicia, `No se pudo leer el topic ${topic}`);
  await see(alicia, 'no puede describir el grupo A-mm2');
  expect(await alicia.locator('main .badge').textContent()).toBe('Estado desconocido');
  await inspect(alicia, 'mirrors-es');

  await cluster.produce(topic, [report({ topics: MARKUP })]);
  await leave();
  await shows('Stopped');
  await see(page, `topics: ${MARKUP}`);
  await inspect(page, 'mirrors');
});

test('a mirror with its own group shows the state and the lag of each topic', async () => {
  const topic = 'mm2-offsets.B.internal';
  const position = (name: string, fields: object) => ({
    key: JSON.stringify(['MirrorSourceConnector', { cluster: 'B', partition: 0, topic: name }]),
    value: { offset: 9, sourceEnd: 15, preservesOffsets: true, ...fields },
  });
  await cluster.kcli('topic', 'create', topic, '-p', '1');
  await cluster.produce(topic, [
    position('bloqueado', { trouble: MARKUP }),
    position('borrado', { trouble: 'deleted', isDropped: true }),
    position('pedidos', { preservesOffsets: false }),
    // This topic exists without raudal.mirror.source.
    position('rios', { trouble: 'writable in both clusters' }),
    {
      key: JSON.stringify(['RaudalMirror', { cluster: 'B' }]),
      value: {},
      headers: { 'raudal.group.id': 'dr' },
    },
  ]);
  const leave = cluster.join('dr', topic);
  const page = await pageOf('olga', '/mirrors');
  const topics = cells(table(page, `Topics with positions in ${topic}`), 0, 1, 2, 3, 4);
  await expect
    .poll(topics)
    .toEqual([
      `bloqueado | stalled ${MARKUP} | preserved | 1 | at least 5`,
      'borrado | no longer copied | preserved | 1 | ',
      'pedidos | copying | translated | 1 | 5',
      'rios | promoted | preserved | 1 | ',
    ]);
  await inspect(page, 'mirrors-topics');
  await page.setViewportSize({ width: 390, height: 800 });
  await inspect(page, 'mirrors-topics-narrow');

  await leave();
  await page.reload();
  await expect.poll(topics).toContain('pedidos | stopped | translated | 1 | at least 5');
  await see(page, 'the group dr has no members');
});

test('an open transaction is aborted through its coordinator, and a hanging one in its partition', async () => {
  await Promise.all([beginTransaction(MARKUP, 'ventas'), beginTransaction('nóminas', 'salarios')]);
  const alicia = await pageOf('alicia', '/transactions');
  await expect
    .poll(cells(table(alicia, 'Transacciones por partición'), 0, 1))
    .toEqual(['ventas/0 | abierta']);
  await see(alicia, MARKUP);
  expect(await button(alicia, `Abortar ${MARKUP}`).count()).toBe(0);
  expect(await status(alicia, 'DELETE', `/transaction?id=${encodeURIComponent(MARKUP)}`)).toBe(403);
  await inspect(alicia, 'transactions-es');

  const page = await pageOf('olga', '/transactions');
  const marker = (topic: string) => `/topics/${topic}/partitions/0/transactions/0`;
  expect(await status(page, 'DELETE', marker('ventas'))).toBe(409);
  expect(await status(page, 'DELETE', `/transaction?id=${encodeURIComponent(MARKUP)}&startTimeMs=1`)).toBe(
    409,
  );
  expect(await openIn('ventas')).toEqual(['open']);
  await see(table(page, 'Transactions by partition'), MARKUP);
  await inspect(page, 'transactions');
  const dialog = await dialogOf(page, `Abort ${MARKUP}`);
  await see(dialog, 'ventas/0');
  await confirm(dialog, 'Abort transaction');
  await expect.poll(() => openIn('ventas')).toEqual([]);

  // The coordinators forget the other transaction.
  await cluster.kcli('topic', 'delete', '__transaction_state', '--yes');
  await see(page, '1 hanging transaction');
  await inspect(page, 'transactions-hanging');
  expect(await status(alicia, 'DELETE', marker('salarios'))).toBe(403);
  await confirm(await dialogOf(page, 'Abort salarios/0, from offset 0'), 'Abort transaction');
  await see(page, 'No open transaction was found');
  expect(await openIn('salarios')).toEqual([]);
  const committed = ['--from-beginning', '--exit-at-end', '--isolation-level=read_committed'];
  for (const topic of ['ventas', 'salarios'])
    expect(await cluster.kcli('consume', topic, ...committed)).toBe('');

  expect(await changesOf('transactional-id')).toEqual(['transactionAborted User:olga']);
  expect(await changesOf('partition/salarios-0')).toEqual(['txnMarkerWritten User:olga']);
  expect(await changesOf('partition/ventas-0')).toEqual([]);
  await page.goto(`${cluster.url()}/timeline`);
  await see(page, `The open transaction of ${MARKUP} was aborted`);
  await see(page, 'salarios-0: an abort marker was written');
  await alicia.goto(`${cluster.url()}/timeline`);
  await see(alicia, `Se aborta la transacción abierta de ${MARKUP}`);
  expect(await alicia.locator('main').textContent()).not.toContain('salarios');
});

test('connections show client IDs as text, and require Describe on the cluster', async () => {
  const leave = cluster.join('lectores', 'ventas', '-X', `client.id=${MARKUP}`);
  onTestFinished(async () => {
    await leave();
  });
  const page = await pageOf('olga', '/connections');
  await see(page, 'User:olga');
  await page.getByRole('searchbox', { name: 'Filter connections' }).fill('ONERROR');
  const clientIds = cells(table(page, 'Connections'), 0);
  await expect.poll(async () => [...new Set(await clientIds())]).toEqual([MARKUP]);
  await inspect(page, 'connections');
  const listed = await cluster.json<{ clientId: string }[]>('broker', 'connections', '--interval', '100ms');
  expect(listed.map(row => row.clientId)).toContain(MARKUP);

  const alicia = await pageOf('alicia', '/connections');
  await see(alicia, DENIED);
  await inspect(alicia, 'connections-denied');
});

test('the cost follows the prices that the user enters, and names one that is invalid', async () => {
  const page = await pageOf('olga', '/cost', /status of 400/);
  await see(page, 'Traffic between zones is not included');
  const disks = async () => (await cells(table(page, 'Cost'), 0, 2)())[0];
  await expect.poll(disks).toMatch(/^Disks \(GiB\) \| [1-9]/);
  await inspect(page, 'cost');
  await field(page, 'GiB of disk per month').fill('0,0');
  await expect.poll(disks).toBe('Disks (GiB) | 0');
  await field(page, 'GiB of disk per month').fill('-1');
  await see(page, 'the disk price must be');
});

test('the replication factor changes as previewed, and a reassignment shows its progress and is cancelled', async () => {
  const page = await pageOf('olga', '/reassignments?topic=rios');
  const dialog = page.getByRole('dialog');
  await see(dialog, 'The replicas already match');
  await field(dialog, 'Replication factor').fill('4');
  await see(dialog, 'the number of available brokers is 3');
  await field(dialog, 'Replication factor').fill('2');
  await dialog.getByRole('checkbox', { name: 'Broker 3' }).uncheck();
  await expect.poll(cells(dialog, 0, 1, 2)).toEqual(['rios/0 | 1 | 1, 2', 'rios/1 | 2 | 2, 1']);
  await inspect(page, 'reassignments-plan');
  await confirm(dialog, 'Start reassignment');
  await expect.poll(() => cluster.json('partition', 'status')).toEqual([]);
  expect(await replicas()).toEqual(['1, 2', '2, 1']);

  const outdated = { partitions: [{ partition: 0, from: [1], to: [3] }] };
  expect(await status(page, 'POST', '/topics/rios/reassignments', outdated)).toBe(409);
  const value = 'x'.repeat(500_000);
  await cluster.produce(
    'rios',
    Array.from({ length: 16 }, (_, at) => ({ value, partition: at % 2 })),
  );
  await cluster.kcli('partition', 'set-replication-factor', 'rios', '--to=3', '--throttle=1k', '--no-wait');
  const moving = table(page, 'Reassignments in progress');
  await expect.poll(cells(moving, 0, 1, 2)).toEqual(['rios/0 | 1, 2 | 1, 2, 3', 'rios/1 | 2, 1 | 2, 1, 3']);
  await see(moving, /of 3\.8\d MiB/);
  await inspect(page, 'reassignments');
  expect(await status(page, 'DELETE', '/topics/rios/reassignments', outdated)).toBe(409);

  const alicia = await pageOf('alicia', '/reassignments');
  await see(alicia, DENIED);
  expect(await status(alicia, 'POST', '/topics/ventas/reassignments', outdated)).toBe(403);
  expect(await status(alicia, 'DELETE', '/topics/rios/reassignments')).toBe(403);
  await cluster.kcli('acl', 'create', 'alicia', 'describe', 'cluster');
  await link(alicia, 'rios/0').waitFor();
  expect(await button(alicia, 'Cancelar rios/0').count()).toBe(0);
  await inspect(alicia, 'reassignments-es');

  await dialogOf(page, 'Cancel rios/1');
  await dialog.getByRole('checkbox', { name: 'Cancel all 2 reassignments' }).check();
  await inspect(page, 'reassignments-cancel');
  await confirm(dialog, 'Cancel reassignment');
  await see(page, 'No reassignment is in progress');
  await expect.poll(replicas).toEqual(['1, 2', '2, 1']);
  await expect.poll(() => cluster.json('partition', 'unthrottle', '--dry-run')).toEqual([]);
  const history = await cluster.kcli('history', 'topic/rios');
  expect(history).toContain('olga');

  const decrease = ['partition', 'set-replication-factor', 'rios', '--to=1'];
  await expect(cluster.kcli(...decrease)).rejects.toMatchObject({ code: 5 });
  await cluster.kcli(...decrease, '--yes');
  expect(await replicas()).toEqual(['1', '2']);
});

test('a schema is checked, registered and deleted, and the registry authorizes each change', async () => {
  const avro = (...fields: object[]) =>
    JSON.stringify({ type: 'record', name: 'Venta', doc: MARKUP, fields });
  const total = { name: 'total', type: 'int' };
  const subjects = async () => {
    const all = await cluster.json<Record<string, string>[]>('registry', 'subject', 'list');
    return all.map(row => `${row.subject} ${row.version} ${row.compatibility}`);
  };
  await cluster.fed(
    '{"type":"enum","name":"Moneda","symbols":["EUR"]}',
    'registry',
    'schema',
    'register',
    'ventas-value',
    '-',
  );
  const page = await pageOf('olga', '/schemas');
  const dialog = await dialogOf(page, 'Register schema');
  await field(dialog, 'Subject').fill(MARKUP);
  await field(dialog, 'Schema').fill(avro({ name: 'moneda', type: 'Moneda' }));
  await button(dialog, 'Add reference').click();
  await field(dialog, 'Reference name').fill('Moneda');
  await field(dialog, 'Referenced subject').fill('ventas-value');
  await button(dialog, 'Check compatibility').click();
  await see(dialog, 'will be the first version');
  await confirm(dialog, 'Register');
  await see(page.getByRole('heading', { level: 1 }), MARKUP);

  const checkTotal = async () => {
    await dialogOf(page, 'New version');
    await dialog
      .getByRole('textbox', { name: 'Schema' })
      .fill(avro({ name: 'moneda', type: 'Moneda' }, total));
    await button(dialog, 'Check compatibility').click();
    await see(dialog.locator('ins'), 'total');
  };
  await checkTotal();
  await see(dialog.getByRole('alert'), 'total');
  expect(await button(dialog, 'Register').isDisabled()).toBe(true);
  await inspect(page, 'schemas-incompatible');
  await page.keyboard.press('Escape');
  await dialogOf(page, 'Set compatibility');
  await choose(dialog, 'Compatibility', 'FORWARD');
  await expect.poll(cells(dialog, 0, 1, 2)).toEqual([`${MARKUP} | BACKWARD | FORWARD`]);
  await confirm(dialog, 'Save');
  await checkTotal();
  await confirm(dialog, 'Register');
  await button(page, 'Delete version 2').waitFor();
  await inspect(page, 'schemas-subject');
  const registered = [`${MARKUP} 2 FORWARD`, 'ventas-value 1 BACKWARD'];
  expect(await subjects()).toEqual(registered);

  const alicia = await pageOf('alicia', '/schemas');
  await expect.poll(cells(table(alicia, 'Todos los subjects'), 0)).toEqual(['ventas-value']);
  await link(alicia, 'ventas-value').click();
  const denied = await dialogOf(alicia, 'Comprobar compatibilidad');
  await button(denied, 'Comprobar compatibilidad').click();
  await see(denied, 'ya tiene este esquema, como versión 1');
  expect(await alicia.getByRole('button', { name: /^(Registrar|Borrar)/ }).count()).toBe(0);
  const changed = { schemaType: 'AVRO', schema: '{"type":"enum","name":"Moneda","symbols":["EUR","PEN"]}' };
  expect(await status(alicia, 'POST', '/subject/versions?name=ventas-value', changed)).toBe(403);
  await inspect(alicia, 'schemas-denied');
  for (const query of ['', '?name=ventas-value'])
    expect(await status(alicia, 'PUT', `/subject/compatibility${query}`, { compatibility: 'NONE' })).toBe(
      403,
    );
  expect(await status(alicia, 'DELETE', '/subject?name=ventas-value')).toBe(403);
  expect(await status(page, 'DELETE', `/subject?name=${encodeURIComponent(MARKUP)}&versoin=2`)).toBe(400);
  expect(await subjects()).toEqual(registered);

  await confirm(await dialogOf(page, 'Delete version 2'), 'Delete version 2');
  await button(page, 'Delete version 1').waitFor();
  await dialogOf(page, 'Delete subject');
  await dialog.getByRole('textbox').fill(MARKUP);
  await confirm(dialog, 'Delete subject');
  await dialogOf(page, 'Default compatibility');
  await choose(dialog, 'Compatibility', 'FULL');
  await confirm(dialog, 'Save');
  expect(await subjects()).toEqual(['ventas-value 1 FULL']);

  const codes = [
    'schemaRegistered',
    'compatibilityChanged',
    'schemaRegistered',
    'schemaDeleted',
    'schemaDeleted',
  ];
  expect(await changesOf(`subject/${MARKUP}`)).toEqual(codes.map(code => `${code} User:olga`));
  await page.goto(`${cluster.url()}/timeline?about=subject`);
  await see(page, `Version 2 of subject ${MARKUP} was soft-deleted`);
  await see(page, 'Default compatibility level: not set → FULL');
  await alicia.goto(`${cluster.url()}/timeline?about=subject`);
  await see(alicia, 'Se registra la versión 1 del subject ventas-value');
  expect(await alicia.locator('main').textContent()).not.toContain(MARKUP);
});
