import { beforeAll, expect, test } from 'vitest';
import {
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

const cluster = clusterOfFile();
const open = browserOfFile();
const numbered = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ value: `n${at}`, partition: at % 2 }));
const offsetsOf = async (group: string) => {
  const told = await cluster.json<{ partitions: { committed: number }[] }[]>('group', 'describe', group);
  return [told].flat()[0]?.partitions.map(it => it.committed);
};

beforeAll(async () => {
  await cluster.kcli('topic', 'create', 'colores', 'ciudades', '-p', '2');
  await cluster.produce('colores', numbered(10));
  await cluster.readAs('pintores', 'colores');
  await cluster.produce('colores', numbered(6));
});

test('topics are searched and sorted, and a link shows the same again', async () => {
  const page = await open(`${cluster.url()}/topics`);
  const rows = cells(table(page, 'All topics'), 0, 4);
  await expect.poll(rows).toEqual(['ciudades | 0', 'colores | 16']);
  await button(page, 'Name').click();
  await page.getByLabel('Internal topics').check();
  await expect
    .poll(cells(table(page, 'All topics'), 0))
    .toEqual(['colores', 'ciudades', '__consumer_offsets']);
  await page.getByLabel('Search topics').fill('ES');
  await page.reload();
  await expect.poll(rows).toEqual(['colores | 16', 'ciudades | 0']);
});

test('a topic is created, set up, grown, purged and deleted, and its history tells so', async () => {
  const page = await open(`${cluster.url(2)}/topics`, { mayFail: /status of (400|404|409)/ });
  let dialog = await dialogOf(page, 'Create topic');
  await field(dialog, 'Name').fill('colores');
  await button(dialog, 'Create topic').click();
  await see(dialog.getByRole('alert'), /exists/);
  await field(dialog, 'Name').fill('pedidos.2026');
  await field(dialog, 'Partitions').fill('2');
  await field(dialog, 'Replication factor').fill('2');
  await field(dialog, 'Configuration').fill('retention.ms = 1h');
  await confirm(dialog, 'Create topic');
  await see(page.locator('.facts'), '1 h');
  const retention = () => cluster.kcli('config', 'get', 'topic/pedidos.2026', 'retention.ms');
  await expect.poll(retention).toContain('3600000');

  await link(page, 'Configuration').click();
  dialog = await dialogOf(page, 'Edit retention.ms');
  await field(dialog, 'Value').fill('soon');
  await button(dialog, 'Save').click();
  await see(dialog.getByRole('alert'), /soon/);
  await field(dialog, 'Value').fill('2h');
  await expect.poll(cells(dialog, 1, 2)).toEqual(['1h (3600000) | 2h']);
  await confirm(dialog, 'Save');
  await expect.poll(retention).toContain('7200000');
  await see(table(page, 'Configuration'), '2h (7200000)');
  dialog = await dialogOf(page, 'Edit retention.ms');
  await dialog.getByLabel('Reset to default').check();
  await expect.poll(cells(dialog, 1, 2)).toEqual(['2h (7200000) | 7d (604800000)']);
  await confirm(dialog, 'Save');
  await expect.poll(retention).toContain('604800000');

  const ignored = (await cells(table(page, 'Configuration'), 0)()).map(key => key.endsWith('no effect'));
  expect(ignored.join(' ')).toMatch(/^(false )+(true ?)+$/);
  const strategy = 'confluent.value.subject.name.strategy';
  dialog = await dialogOf(page, `Edit ${strategy}`);
  await field(dialog, 'Value').fill('RecordNameStrategy');
  await confirm(dialog, 'Save');
  await expect
    .poll(() => cluster.kcli('config', 'get', 'topic/pedidos.2026', strategy))
    .toContain('RecordNameStrategy');

  await link(page, 'Partitions').click();
  await confirm(await dialogOf(page, 'Add partitions'), 'Add partitions');
  await cluster.produce('pedidos.2026', numbered(10));
  const ranges = cells(table(page, 'Partitions'), 4, 5);
  await expect.poll(ranges).toEqual(['0 | 5', '0 | 5', '0 | 0']);

  dialog = await dialogOf(page, 'Delete records');
  await choose(dialog, 'Records to delete', 'Before an offset');
  await field(dialog, 'Offset').fill('3');
  await choose(dialog, 'Partition', '1');
  await expect.poll(cells(dialog, 1, 2)).toEqual(['0 | 3']);
  expect(await button(dialog, 'Delete records').isDisabled()).toBe(true);
  expect(await cluster.records('pedidos.2026')).toHaveLength(10);
  await dialog.getByLabel('to confirm').fill('pedidos.2026');
  await confirm(dialog, 'Delete records');
  await expect.poll(ranges).toEqual(['0 | 5', '3 | 5', '0 | 0']);
  expect(await cluster.records('pedidos.2026')).toHaveLength(7);

  dialog = await dialogOf(page, 'Delete topic');
  await dialog.getByLabel('to confirm').fill('pedidos.2026');
  await confirm(dialog, 'Delete topic');
  await expect.poll(cells(table(page, 'All topics'), 0)).toEqual(['ciudades', 'colores']);
  await expect.poll(() => cluster.kcli('topic', 'list')).not.toContain('pedidos');

  await page.goto(`${cluster.url(3)}/topics/pedidos.2026/history`);
  await see(page, /pedidos.2026 was created/);
  await see(page, /3600000 → 7200000/);
  await see(page, /pedidos.2026 was deleted/);
});

test('a broker config is set for all brokers, overridden for one and reset, and the history lists each change', async () => {
  const key = 'log.segment.bytes';
  const page = await open(`${cluster.url()}/brokers/2?config=${key}`);
  const valueAt = (id: number) => () => cluster.kcli('config', 'get', `broker/${id}`, key);
  const row = async () => (await cells(table(page, 'Configuration'), 1, 2)()).slice(0, 1);

  let dialog = await dialogOf(page, `Edit ${key}`);
  await choose(dialog, 'Apply to', 'All brokers (cluster-wide default)');
  await field(dialog, 'Value').fill('512MiB');
  await expect.poll(cells(dialog, 1, 2)).toEqual(['1GiB (1073741824) | 512MiB']);
  await confirm(dialog, 'Save');
  await expect.poll(row).toEqual(['512MiB (536870912) | cluster-wide default']);

  dialog = await dialogOf(page, `Edit ${key}`);
  await choose(dialog, 'Apply to', 'Broker 2 only');
  await field(dialog, 'Value').fill('64MiB');
  await confirm(dialog, 'Save');
  await expect.poll(row).toEqual(['64MiB (67108864) | broker override']);
  await expect.poll(valueAt(2)).toContain('67108864');
  await expect.poll(valueAt(3)).toContain('536870912');

  dialog = await dialogOf(page, `Edit ${key}`);
  await dialog.getByLabel('Reset to default').check();
  await expect.poll(cells(dialog, 1, 2)).toEqual(['64MiB (67108864) | 512MiB (536870912)']);
  await confirm(dialog, 'Save');
  await expect.poll(valueAt(2)).toContain('536870912');
  await see(page, `All brokers: ${key} not set → 536870912`);
  await see(page, `Broker 2: ${key} 67108864 → not set`);
});

test('topics are sorted by their traffic', async () => {
  await cluster.kcli('topic', 'create', 'trafico');
  const page = await open(`${cluster.url()}/topics`);
  await page.getByLabel('Measure traffic').check();
  await button(page, 'Bytes in').click();
  const busiest = async () => {
    await cluster.produce('trafico', [{ value: 'x' }]);
    return (await cells(table(page, 'All topics'), 0, 6, 7)()).slice(0, 2).join('\n');
  };
  await expect.poll(busiest).toMatch(/^trafico \| [\d.]+\/s \| [1-9].*B\/s\nciudades \| 0\/s \| 0 B\/s$/);
  await picture(page, 'topics-traffic');
});

test('the headline names a topic that one failure would stop', async () => {
  await cluster.kcli('topic', 'create', 'single', '-r', '1');
  const page = await open(cluster.url());
  await see(page, 'The failure of one node can stop writes to topic single.');
});

test('a topic leads to its group, and the group to the records that it has not read', async () => {
  const page = await open(`${cluster.url()}/topics/colores`);
  await expect.poll(cells(table(page, 'Consumer groups'), 0, 1, 2)).toEqual(['pintores | empty | 6']);
  await link(page, 'pintores').click();
  await expect
    .poll(cells(table(page, 'Partitions'), 0, 2, 3, 4))
    .toEqual(['colores/0 | 5 | 8 | 3', 'colores/1 | 5 | 8 | 3']);
  await expect
    .poll(() =>
      page.getByRole('figure').filter({ hasText: 'Lag in records' }).locator('li').allTextContents(),
    )
    .toEqual(['6']);
  await link(page, 'colores/1').click();
  await expect.poll(cells(table(page, 'Records'), 0)).toEqual(['1 · 5', '1 · 6', '1 · 7']);
});

test('a reset shows before and after, and changes nothing until it is confirmed', async () => {
  const page = await open(`${cluster.url()}/groups`, { mayFail: /status of 404/ });
  await link(page, 'pintores').click();
  const dialog = await dialogOf(page, 'Reset offsets');
  await expect.poll(cells(dialog, 1, 2)).toEqual(['5 · lag 3 | 0 · lag 8', '5 · lag 3 | 0 · lag 8']);
  await choose(dialog, 'Reset to', 'Shift by');
  await field(dialog, 'Number of records').fill('-2');
  await choose(dialog, 'Partitions', 'colores/0');
  await expect.poll(cells(dialog, 0, 1, 2)).toEqual(['colores/0 | 5 · lag 3 | 3 · lag 5']);
  expect(await offsetsOf('pintores')).toEqual([5, 5]);
  await confirm(dialog, 'Reset offsets');
  expect(await offsetsOf('pintores')).toEqual([3, 5]);
  await expect.poll(cells(table(page, 'Partitions'), 4)).toEqual(['5', '3']);
});

test('a group with members shows them, and is deleted only after they have left', async () => {
  const leave = cluster.join('pintores', 'colores');
  const page = await open(`${cluster.url()}/groups?name=pintores`, { mayFail: /status of 404/ });
  await expect.poll(cells(table(page, 'Members'), 3)).toEqual(['colores: 0, 1']);
  const dialog = await dialogOf(page, 'Delete group');
  await see(dialog, 'Stop its consumers first');
  expect(await button(dialog, 'Delete group').isDisabled()).toBe(true);
  await leave();
  await confirm(dialog, 'Delete group');
  await see(page, 'No groups yet');
  expect(await cluster.kcli('group', 'list')).not.toContain('pintores');
});

test('a share group shows its start offsets and records in flight, and is reset and deleted', async () => {
  await cluster.kcli('topic', 'create', 'tareas', '-p', '1');
  await cluster.produce('tareas', [{ value: 'a' }, { value: 'b' }, { value: 'c' }]);
  await cluster.kcli('group', 'reset', 'obreros', '--share', '--topics', 'tareas', '--to', '1', '--yes');
  const backoff = ['raudal.share.retry.backoff.ms=300000', 'raudal.share.retry.backoff.max.ms=300000'];
  await cluster.kcli('config', 'set', 'group/obreros', ...backoff);
  const leave = cluster.consume('tareas', '--share-group=obreros', '--acknowledge=release');
  const page = await open(`${cluster.url()}/groups`, { mayFail: /status of 404/ });
  await expect.poll(cells(table(page, 'All groups'), 0, 2, 6)).toContain('obreros | share | 2');
  await link(page, 'obreros').click();
  const partitions = cells(table(page, 'Partitions'), 0, 1, 2, 3, 4);
  await expect.poll(partitions).toEqual(['tareas/0 | 1 | 1 | 3 | 2']);
  await expect
    .poll(cells(table(page, 'Records in flight'), 0, 1, 2, 4))
    .toEqual(['tareas/0 | 1–2 | awaiting redelivery | 1']);
  await picture(page, 'share-group');

  await leave();
  await see(page, 'The group has no active members');
  await confirm(await dialogOf(page, 'Reset offsets'), 'Reset offsets');
  await expect.poll(partitions).toEqual(['tareas/0 | 0 | 0 | 3 | 3']);
  await confirm(await dialogOf(page, 'Delete group'), 'Delete group');
  expect(await cluster.kcli('group', 'list')).not.toContain('obreros');
  await cluster.kcli('topic', 'delete', 'tareas', '--yes');
});

test('the keyboard alone reaches a topic, opens a dialog and comes back from it', async () => {
  const page = await open(`${cluster.url()}/topics`);
  const focused = () => page.evaluate(() => document.activeElement?.textContent);
  const tabTo = async (text: string) => {
    for (let presses = 0; presses < 40 && (await focused()) !== text; presses++)
      await page.keyboard.press('Tab');
    expect(await focused()).toBe(text);
  };
  await see(page, 'ciudades');
  await tabTo('Skip to content');
  await page.keyboard.press('Enter');
  await tabTo('ciudades');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await expect.poll(() => page.title()).toMatch(/^colores · Topics · .+ · Raudal$/);
  await see(page.getByRole('heading'), 'Consumer groups');
  await tabTo('Add partitions');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await focused()).toBe('Add partitions');
});
