import { expect, test } from 'vitest';
import { barriers, browserOfFile, button, cells, dialogOf, field, link, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile('-c', 'share.coordinator.state.topic.num.partitions=1');
const open = browserOfFile();
const kcli = (line: string) => cluster.kcli(...line.split(' '));

test('a blocked share group shows its cause until its dead-letter topic exists', async () => {
  await kcli('topic create jobs -p 1');
  await cluster.produce('jobs', [{ value: 'job' }]);
  await kcli(
    'config set group/workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs',
  );
  await kcli('consume jobs --share-group workers --acknowledge reject -n 1');
  const page = await open(cluster.url());
  await see(page, 'Queue blocked');
  await see(page, /share group workers is blocked.*dlq\.jobs/);
  await picture(page, 'blocked-overview');
  await link(page, 'Groups').click();
  await expect.poll(cells(table(page, 'All groups'), 0, 1)).toEqual(['workers | blocked']);
  await link(page, 'workers').click();
  await see(page.getByRole('alert'), /dlq\.jobs: .*does not exist/);
  expect(await barriers(page)).toEqual([]);
  await picture(page, 'blocked-group');
  await kcli('topic create dlq.jobs -p 1 -c errors.deadletterqueue.group.enable=true');
  await page.getByRole('alert').waitFor({ state: 'detached' });
  await link(page, 'Healthy').waitFor();
});

test('a config change says which records it will delete', async () => {
  await kcli('topic create ledger -p 1 -c retention.ms=-1');
  const page = await open(`${cluster.url()}/topics/ledger/settings`);
  const dialog = await dialogOf(page, 'Edit retention.ms');
  await field(dialog, 'Value').fill('30');
  await see(dialog, 'Records older than 30 ms: ledger');
  await see(dialog, '30ms (30)');
  await picture(page, 'config-deletes');
  await field(dialog, 'Value').fill('-1');
  await expect.poll(() => button(dialog, 'Save').isEnabled()).toBe(true);
  expect(await dialog.getByText('will delete records').count()).toBe(0);
  await dialog.getByLabel('Reset to default').check();
  await see(dialog, 'Records older than 7 d: ledger');
  expect(await kcli('config get topic/ledger retention.ms')).toContain('-1');

  const spanish = await open(`${cluster.url()}/brokers/1?config=log.retention.bytes`, { locale: 'es' });
  await field(await dialogOf(spanish, 'Editar log.retention.bytes'), 'Valor').fill('1024');
  await see(spanish, /particiones de más de 1.*KiB: .*ledger/);
});

test('an offline partition is listed first, and its lag is not shown as 0', async () => {
  await kcli(`topic create many --replica-assignment ${Array(48).fill(1).join(',')}`);
  await kcli('topic create zeta --replica-assignment 1,3');
  await cluster.produce(
    'zeta',
    [0, 1].map(partition => ({ partition, value: 'read' })),
  );
  await cluster.readAs('readers', 'zeta');
  await cluster.produce('zeta', [{ partition: 1, value: 'unread' }]);
  const page = await open(`${cluster.url()}/?off=broker:3`);
  const firstTopic = () => page.locator('.map-topic a').first().textContent();
  await expect.poll(firstTopic).toBe('zeta');

  await kcli('dev kill 3');
  await page.goto(cluster.url());
  await expect.poll(firstTopic).toBe('zeta');
  await link(page, 'zeta').click();
  await expect.poll(cells(table(page, 'Partitions'), 0, 2)).toEqual(['1 | offline', '0 | healthy']);
  await see(page, '1 partition unknown');
  await link(page, 'readers').click();
  const lags = async () => (await page.locator('.facts dd').allTextContents()).slice(0, 2);
  await see(page, 'Partitions with unknown lag: 1');
  expect(await lags()).toEqual(['–unknown', '–unknown']);
  await cluster.produce('zeta', [{ partition: 0, value: 'unread' }]);
  await link(page, 'Groups').click();
  await expect
    .poll(cells(table(page, 'All groups'), 0, 6))
    .toContain('readers | at least 1 (1 partition unknown)');
  await picture(page, 'lag-unknown');
  const phone = await open(page.url(), { locale: 'es', viewport: { width: 390, height: 800 } });
  await see(phone, '1 partición sin datos');
  const frame = phone.locator('.table-frame');
  expect(await frame.evaluate(element => element.scrollWidth - element.clientWidth)).toBe(0);
});
