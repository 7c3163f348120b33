import { test } from 'vitest';
import { browserOfFile, see } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { PICTURES, picture } from './pictures.ts';

const cluster = clusterOfFile();
const open = browserOfFile();

test.runIf(PICTURES)('the picture in the README shows the overview during a failover', async () => {
  await cluster.kcli('topic', 'create', 'customers', 'orders', 'payments', 'shipments', '-p', '3');
  await cluster.kcli('cluster', 'health', '--wait', '60s');
  const page = await open(cluster.url(), { viewport: { width: 1200, height: 800 } });
  await see(page, 'The cluster is healthy');

  await cluster.kcli('dev', 'kill', '2');
  await see(page, '12 under-replicated partitions');
  await see(page, '4 partitions have new leaders');
  const chips = page.getByRole('img', { name: /^Replicas: .*2 offline/ });
  await chips.nth(11).waitFor();

  // The picture ends above the throughput charts, which are empty in an idle cluster.
  const charts = page.locator('.panel', { has: page.locator('.throughput') });
  const height = await charts.evaluate(panel => panel.getBoundingClientRect().top);
  await page.setViewportSize({ width: 1200, height: Math.floor(height) });
  await picture(page, 'console-failover', { fullPage: false });
});
