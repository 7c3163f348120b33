import { beforeAll, expect, test } from 'vitest';
import { barriers, browserOfFile, cells, link, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile();
const open = browserOfFile();

beforeAll(async () => {
  await cluster.kcli('topic', 'create', 'ciudades', '--replica-assignment', '2:3:1');
  await cluster.produce('ciudades', [{ value: 'Bogotá' }]);
});

test('the leader is killed under open pages: they draw the failover, and records go on', async () => {
  const timeline = await open(`${cluster.url()}/timeline`);
  const overview = await open(cluster.url(3));
  const live = await open(`${cluster.url()}/topics/ciudades/records?from=live`);
  await see(timeline, 'No failovers in this time range');
  await see(overview, 'The cluster is healthy');
  await see(overview, 'If one node fails, the quorum keeps its majority');
  await overview
    .getByRole('img', { name: 'Replicas: 2 leader, 3 in sync (ISR), 1 in sync (ISR)' })
    .first()
    .waitFor();
  await see(live.locator('.badge'), 'live');

  await cluster.kcli('dev', 'kill', '2');
  const strip = timeline.getByRole('region', { name: 'Failover: broker 2' });
  await see(strip, 'Fenced');
  await see(strip, 'New leaders');
  await see(strip, 'Waiting for the broker');
  await see(timeline, 'Broker 2 is down (fenced).');
  await see(overview, 'Broker 2 is down (fenced)');
  await see(overview, 'The failure of one node can stop the controller quorum.');
  await overview
    .getByRole('img', { name: 'Replicas: 2 offline, 3 leader, 1 in sync (ISR)' })
    .first()
    .waitFor();
  await cluster.produce('ciudades', [{ value: 'Quito' }]);
  await expect.poll(cells(table(live, 'Records'), 3)).toEqual(['Quito']);
  expect(await barriers(overview)).toEqual([]);
  await picture(overview, 'overview-down');

  for (const [name, text] of [
    ['Brokers', 'down'],
    ['Quorum', 'cannot tolerate a voter failure'],
    ['Topics', 'at min ISR'],
    ['Groups', 'No groups yet'],
    ['Charts', 'A dashed line marks'],
  ] as const) {
    await link(overview.getByRole('navigation', { name: 'Menu' }), name).click();
    await see(overview.getByRole('main'), text);
    await picture(overview, `${name.toLowerCase()}-down`);
  }

  await cluster.kcli('dev', 'restart', '2');
  await see(strip, 'All its replicas are in sync');
  await link(overview, 'Overview').click();
  await see(overview, 'The cluster is healthy');
  expect(await barriers(timeline)).toEqual([]);
  await picture(timeline, 'timeline-failover');
});

test('when the broker that served the page dies, the page leads to the same page at another', async () => {
  const page = await open(`${cluster.url(3)}/topics/ciudades/records?text=bog`, {
    mayFail: /net::ERR_/,
  });
  await see(table(page, 'Records'), 'Bogotá');
  await page.locator('.state').waitFor();
  await cluster.kcli('dev', 'kill', '3');
  await see(page.getByRole('alert'), 'Broker 3 is not responding');
  await see(page.locator('.state'), 'State unknown');
  await picture(page, 'broker-gone');
  await link(page, 'Quorum').click();
  await see(page.getByRole('alert'), 'This page could not be loaded');
  expect(await barriers(page)).toEqual([]);
  await picture(page, 'page-not-loaded');
  await page.goBack();
  await link(page, 'Open on broker 1').click();
  await page.waitForURL(`${cluster.url(1)}/topics/ciudades/records?text=bog`);
  await see(table(page, 'Records'), 'Bogotá');
});

// Broker 3 is still down after the previous test.
test('a lost quorum is the headline, and the state is unknown once no broker responds', async () => {
  const page = await open(cluster.url(), { mayFail: /net::ERR_/ });
  const headline = page.locator('.verdict h2');
  await see(headline, 'The cluster is degraded');
  await cluster.kcli('topic', 'create', 'rios', '--replica-assignment', '2:1');
  await cluster.kcli('dev', 'kill', '2');
  await see(headline, 'The controller quorum is unavailable');
  await see(page.locator('.state'), 'No quorum');
  await picture(page, 'no-quorum');
  const main = page.getByRole('main');
  await see(main, 'Broker 2 is unreachable');
  expect(await main.innerText()).not.toMatch(/MTU|broker \?/);

  // The metadata still has broker 2 as the leader of `rios`, and the other pages must agree that it is not.
  for (const [name, text] of [
    ['Topics', 'offline'],
    ['Groups', 'This list is incomplete'],
    ['Transactions', 'This list is incomplete'],
    ['Reassignments', 'the controllers are not responding'],
    ['Brokers', 'unreachable'],
  ] as const) {
    await link(page.getByRole('navigation', { name: 'Menu' }), name).click();
    await see(main.getByRole('heading', { level: 1 }), name);
    await see(main, text);
    expect(await main.innerText()).not.toMatch(/Brokers? 1\b[^.]* unreachable|No groups yet/);
    await picture(page, `${name.toLowerCase()}-no-quorum`);
  }
  await link(page, 'Overview').click();
  await cluster.kcli('dev', 'kill', '1');
  await see(headline, 'The state of the cluster is unknown');
  await picture(page, 'state-unknown');
});
