import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { barriers, browserOfFile, button, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

// The plan must not depend on how full the disk under the tests is.
const cluster = clusterOfFile(
  '-c',
  'raudal.balance.interval.ms=200',
  '-c',
  'raudal.balance.disk.percent=100',
);
const open = browserOfFile();

beforeAll(async () => {
  await cluster.kcli('topic', 'create', 'rios', '--replica-assignment=1:2:3,2:3:1,3:1:2');
  await cluster.kcli('topic', 'create', 'lagos', '--replica-assignment=1,1,1');
  const value = 'x'.repeat(500_000);
  await cluster.produce(
    'lagos',
    Array.from({ length: 24 }, (_, at) => ({ value, partition: at % 3 })),
  );
});

test('switching brokers off on the map shows a forecast and stops nothing', async () => {
  const page = await open(cluster.url());
  const outcomes = () =>
    page
      .locator('.partition-map ol > li')
      .evaluateAll(rows => rows.map(row => row.querySelector('.badge')?.textContent ?? '').join());
  await button(page, 'Broker 2').click();
  await see(page, 'Simulation only');
  await see(page, 'The cluster would keep serving all partitions');
  // The affected topic moves to the front.
  await expect.poll(outcomes).toBe(',New leader,,,,');

  await button(page, 'Broker 1').click();
  await see(page, '1 of 3, no majority');
  await expect.poll(outcomes).toBe('Offline,Offline,Offline,Offline,Offline,Rejects acks=all');

  await button(page, 'Broker 2').click();
  await page.getByLabel('Data is lost, too').check();
  await expect.poll(outcomes).toBe('Records lost,Records lost,Records lost,New leader,,');
  await picture(page, 'simulation-loss');
  expect(await cluster.json('cluster', 'health')).toMatchObject({ brokersFenced: [] });

  await button(page, 'End simulation').click();
  await expect.poll(outcomes).toBe(',,,,,');
});

test.for([
  ['broker:9', 'broker:9 does not exist'],
  ['zone:a', 'is not a target'],
])('the forecast for %s is rejected', async ([target, message]) => {
  const response = await fetch(`${cluster.url()}/api/v1/whatif?lose=${target}`);
  expect(await response.text()).toContain(message);
  expect(response.status).toBe(400);
});

test('the Balance page shows the plan, the moves that follow it, and an unmet goal', async () => {
  const page = await open(`${cluster.url()}/balance`);
  await cluster.kcli('partition', 'unpin', 'lagos');
  await refreshUntil(page, /lagos\/\dReassign 1 → 23\.8\d MiBReplica counts\w+/);
  await see(page, 'raudal.balance.mode=advise');
  await picture(page, 'balance-plan');

  await cluster.kcli(
    'config',
    'set',
    'broker/default',
    'raudal.balance.bytes.per.second=1024',
    'raudal.balance.mode=auto',
  );
  await refreshUntil(page, /of 3\.8\d MiB/);
  await see(table(page, 'Ongoing moves'), '1 → 2');

  // Two brokers cannot hold the three replicas of `rios`.
  await cluster.kcli('config', 'set', 'broker/3', 'raudal.broker.leaving=true');
  await refreshUntil(page, /Unmet goalsEvacuation, broker 3/);
  await see(page, 'decommissioning');
  expect(await barriers(page)).toEqual([]);
  await picture(page, 'balance-moves');
  await page.setViewportSize({ width: 360, height: 800 });
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
  await picture(page, 'balance-moves-narrow');
});

async function refreshUntil(page: Page, text: RegExp): Promise<void> {
  const refreshed = async () => {
    await button(page, 'Refresh').click();
    return page.getByRole('main').textContent();
  };
  await expect.poll(refreshed).toMatch(text);
}
