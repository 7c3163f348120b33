import { beforeAll, expect, test } from 'vitest';
import { barriers, browserOfFile, cells, link, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile('--tiered');
const open = browserOfFile();

beforeAll(async () => {
  const uploaded = '--config=remote.storage.enable=true';
  await cluster.kcli('topic', 'create', 'archive', '-p', '1', uploaded, '-c', 'local.retention.ms=1');
  await cluster.kcli('topic', 'create', 'latest', uploaded, '-c', 'cleanup.policy=compact');
  await cluster.kcli('topic', 'create', 'scratch');
  await cluster.produce(
    'archive',
    Array.from({ length: 1000 }, () => ({ value: 'x'.repeat(100) })),
  );
  await cluster.kcli('remote', 'flush');
});

test.for([
  { locale: 'en-GB', all: 'All topics', tiered: 'tiered', copied: 'copied', time: 'Restorable as of' },
  {
    locale: 'es-ES',
    all: 'Todos los topics',
    tiered: 'por niveles',
    copied: 'copiado',
    time: 'Restaurable hasta',
  },
])('the recovery point and the sizes of tiered topics are shown in $locale', async ({ locale, ...words }) => {
  const page = await open(cluster.url(), { locale });
  await page.locator('.facts > div', { hasText: words.time }).locator('time').first().waitFor();
  await picture(page, `tiered-overview-${locale}`);

  await page.goto(`${cluster.url()}/topics`);
  await expect
    .poll(cells(table(page, words.all), 0, 5, 6, 7))
    .toEqual([
      expect.stringMatching(`^archive${words.tiered} . 0 B . [\\d.,]+ KiB . 0 B$`),
      `latest${words.copied} | 0 B | 0 B | 0 B`,
      'scratch | 0 B | 0 B | 0 B',
    ]);
  expect(await barriers(page)).toEqual([]);
  await picture(page, `tiered-topics-${locale}`);

  await link(page, 'archive').click();
  await see(page.locator('.facts'), words.tiered);
  await see(page.locator('.facts'), /\d KiB/);
  await picture(page, `tiered-topic-${locale}`);
});
