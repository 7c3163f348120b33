import { readFile } from 'node:fs/promises';
import type { Page } from 'playwright-core';
import { beforeAll, expect, test, vi } from 'vitest';
import { barriers, browserOfFile, button, choose, dialogOf, link, see } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { PATIENCE_MS } from './patience.ts';
import { PICTURES, picture } from './pictures.ts';

const cluster = clusterOfFile('--registry');
const open = browserOfFile();

interface View {
  path: string;
  /** There when the page has its data. */
  shows: string;
  /** A button that opens a dialog, in English and Spanish. */
  press?: [string, string];
}

const VIEWS: Record<string, View> = {
  overview: { path: '/', shows: '.throughput canvas' },
  brokers: { path: '/brokers', shows: '.broker-name' },
  broker: { path: '/brokers/2', shows: 'code:text-is("node.id")' },
  'broker-config': {
    path: '/brokers/2?config=log.retention.ms',
    shows: '.changes',
    press: ['Edit log.retention.ms', 'Editar log.retention.ms'],
  },
  balance: { path: '/balance', shows: '.load-disk' },
  simulation: { path: '/?off=broker:2', shows: '.forecast table' },
  reassignments: { path: '/reassignments', shows: '.page h1' },
  access: { path: '/access', shows: '.page h1' },
  transactions: { path: '/transactions', shows: '.page h1' },
  quorum: { path: '/quorum', shows: '.votes' },
  charts: { path: '/charts', shows: 'canvas' },
  timeline: { path: '/timeline', shows: '.event' },
  topics: { path: '/topics', shows: 'text=ciudades' },
  create: { path: '/topics', shows: 'dialog textarea', press: ['Create topic', 'Crear topic'] },
  topic: { path: '/topics/pedidos', shows: 'text=informes' },
  purge: { path: '/topics/pedidos', shows: '.changes', press: ['Delete records', 'Borrar registros'] },
  settings: { path: '/topics/pedidos/settings?config=retention', shows: 'code:text-is("retention.ms")' },
  history: { path: '/topics/pedidos/history', shows: '.event' },
  records: { path: '/topics/pedidos/records?text=quito', shows: 'mark' },
  record: { path: '/topics/pedidos/records?text=quito&record=0-1', shows: '.leaf' },
  resend: {
    path: '/topics/pedidos/records?record=0-1',
    shows: '.draft-header',
    press: ['Resend', 'Reenviar'],
  },
  columns: {
    path: '/topics/pedidos/records?column=value.ciudad&column=value.total',
    shows: '.paths [aria-pressed="false"]',
    press: ['Columns', 'Columnas'],
  },
  produce: { path: '/topics/ciudades/records', shows: 'dialog textarea', press: ['Produce', 'Producir'] },
  groups: { path: '/groups', shows: 'text=informes' },
  group: { path: '/groups?name=informes', shows: 'canvas' },
  reset: {
    path: '/groups?name=facturas',
    shows: '.changes',
    press: ['Reset offsets', 'Restablecer offsets'],
  },
  schemas: { path: '/schemas', shows: 'text=ciudades-value' },
  subject: { path: '/schemas?name=ciudades-value', shows: 'ins:has-text("<b>país</b>")' },
  missing: { path: '/nowhere', shows: '.empty' },
};

beforeAll(async () => {
  const fields = [
    { name: 'nombre', type: 'string' },
    { name: 'pais', type: 'string', doc: '<b>país</b>', default: '' },
  ];
  for (const count of [1, 2]) {
    const schema = JSON.stringify({ type: 'record', name: 'Ciudad', fields: fields.slice(0, count) });
    await cluster.fed(schema, 'registry', 'schema', 'register', 'ciudades-value', '-');
  }
  const cities = ['Bogotá', 'Quito', 'Lima', 'San José', 'Asunción'];
  const orders = Array.from({ length: 60 }, (_, at) => ({
    key: `cliente-${at % 7}`,
    value: {
      id: at,
      ciudad: cities[at % 5],
      total: 19.5 * at,
      pagado: at % 2 === 0,
      artículos: ['café', 'pan'],
    },
    headers: { trace: `4bf92f35${at}` },
    partition: at % 3,
  }));
  await cluster.kcli('topic', 'create', 'pedidos', 'ciudades', '-p', '3');
  await cluster.kcli('config', 'set', 'topic/pedidos', 'retention.ms=86400000');
  await cluster.produce(
    'ciudades',
    cities.map(value => ({ value })),
  );
  await cluster.produce('pedidos', orders.slice(0, 40));
  await cluster.readAs('facturas', 'pedidos');
  await cluster.produce('pedidos', orders.slice(40));
  cluster.join('informes', 'pedidos');
  await vi.waitFor(
    async () => expect(await cluster.kcli('group', 'describe', 'informes')).toMatch(/Stable/),
    PATIENCE_MS,
  );
});

test.skipIf(process.env.CONSOLE_BUILD)(
  'the brokers serve the console that is in crates/web/dist',
  async () => {
    const served = await (await fetch(cluster.url())).text();
    expect(served, 'build raudal again').toBe(await readFile('../crates/web/dist/index.html', 'utf8'));
  },
);

const LOOKS = [
  { locale: 'en', width: 1280 },
  { locale: 'es', width: 360 },
  ...(PICTURES
    ? [
        { locale: 'es', width: 1280 },
        { locale: 'en', width: 360 },
      ]
    : []),
];

test.for(LOOKS)(
  'every page in $locale, $width wide, light and dark, names its cluster, fits and has no barriers',
  async ({ locale, width }) => {
    const page = await open(cluster.url(), { locale, viewport: { width, height: 800 } });
    await page.getByRole('main').waitFor();
    const { clusterId } = await cluster.json<{ clusterId: string }>('cluster', 'info');
    const identity = [cluster.address(), clusterId];
    const found: string[] = [];
    for (const [name, view] of Object.entries(VIEWS)) {
      await show(page, view, locale);
      for (const text of identity) await see(page.getByRole('banner', { includeHidden: true }), text);
      expect(await page.title()).toContain(identity.join(' · '));
      for (const colorScheme of ['light', 'dark'] as const) {
        await page.emulateMedia({ colorScheme });
        // Dark differs from light in its colours alone.
        const seen = await barriers(
          page,
          colorScheme === 'dark' ? ['color-contrast', 'link-in-text-block'] : undefined,
        );
        found.push(...seen.map(it => `${name}, ${colorScheme}: ${it}`));
        await picture(page, `${name}-${locale}-${width}-${colorScheme}`);
      }
      if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth))
        found.push(`${name}: wider than the screen`);
    }
    expect(found).toEqual([]);
    expect(await page.locator('html').getAttribute('lang')).toBe(locale);
  },
);

async function show(page: Page, { path, shows, press }: View, locale: string): Promise<void> {
  // As a link does it, so that the script and axe-core are loaded once. The page between closes dialogs.
  await page.evaluate(() => history.pushState(null, '', '/nowhere'));
  await page.locator('main > .empty').waitFor();
  await page.evaluate(path => history.pushState(null, '', path), path);
  if (press) await button(page, press[locale === 'en' ? 0 : 1]).click();
  await page.locator(shows).first().waitFor();
  await expect.poll(() => page.locator('.loading').count()).toBe(0);
}

test('language and colours are chosen in the menu of a narrow screen, and stay', async () => {
  const page = await open(cluster.url(), { viewport: { width: 360, height: 800 } });
  await button(page, 'Menu').click();
  await choose(page, 'Theme', 'Dark');
  await choose(page, 'Language', 'Español');
  await link(page, 'Grupos').click();
  await page.reload();
  await see(page.getByRole('heading'), 'Grupos');
  expect(await page.evaluate(() => getComputedStyle(document.documentElement).colorScheme)).toBe('dark');
});

test('_schemas is listed as an internal topic, and its deletion warns that all schemas are lost', async () => {
  const page = await open(`${cluster.url()}/topics`);
  await link(page, 'ciudades').waitFor();
  expect(await link(page, '_schemas').count()).toBe(0);
  await page.getByLabel('Internal topics').check();
  await link(page, '_schemas').click();
  await see(await dialogOf(page, 'Delete topic'), 'This deletes all registered schemas');
  await picture(page, 'delete-schemas');
});

test('a page whose script has gone after an upgrade says so, and opens after a reload', async () => {
  const page = await open(`${cluster.url()}/topics`, { mayFail: /status of 404/ });
  await link(page, 'ciudades').waitFor();
  await page.route('**/assets/*', route => route.fulfill({ status: 404 }));
  await link(page, 'Quorum').click();
  await see(page.getByRole('alert'), 'This page could not be loaded');
  await page.unroute('**/assets/*');
  await button(page, 'Reload').click();
  await page.locator('.votes').waitFor();
});

// This test is the last one, because it leaves the cluster with a single voter.
test('voters that differ from the configured ones are a warning, and a fault once they are no majority', async () => {
  const page = await open(cluster.url());
  await cluster.kcli('quorum', 'remove-voter', '3', '--yes');
  await see(page, 'the configured voters differ from the quorum');
  await see(page, 'The cluster is healthy');
  await picture(page, 'voters-differ');

  await cluster.kcli('quorum', 'remove-voter', '2', '--yes');
  await see(page, 'The nodes may be running as separate clusters');
  await see(page, 'controller.quorum.voters lists 1,2,3');
  expect(await barriers(page)).toEqual([]);
  await picture(page, 'voters-no-majority');
  expect((await fetch(`${cluster.url()}/healthz/cluster`)).status).toBe(503);

  await choose(page, 'Language', 'Español');
  await link(page, 'Quórum').click();
  await see(page.locator('.quorum'), 'El quórum no incluye a la mayoría de los votantes configurados');
  await picture(page, 'voters-no-majority-quorum');
});
