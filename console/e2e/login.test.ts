import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { barriers, browserOfFile, button, cells, dialogOf, field, link, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile('--secure');
const open = browserOfFile();
const REFUSED = /status of 40[134]/;
const PASSWORD = 'contraseña de Alicia';

async function logIn(page: Page, password = PASSWORD): Promise<void> {
  await field(page, 'Username').fill('alicia');
  await page.getByLabel('Password').fill(password);
  await button(page, 'Log in').click();
}

beforeAll(async () => {
  await cluster.kcli('topic', 'create', 'public', 'salaries');
  await cluster.produce('public', [{ value: 'for all' }]);
  await cluster.produce('salaries', [{ value: 'secret' }]);
  await cluster.fed(PASSWORD, 'user', 'create', 'alicia', '--password-stdin');
  await cluster.kcli('acl', 'create', 'alicia', 'read', 'topic', 'public');
});

test('a link leads on after the login, and logging out ends the session', async () => {
  const page = await open(`${cluster.url()}/topics/public/records`, { mayFail: REFUSED });
  await logIn(page, 'wrong');
  await see(page, 'Incorrect username or password');
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    expect(await barriers(page)).toEqual([]);
  }
  await picture(page, 'login');
  await logIn(page);
  await see(table(page, 'Records'), 'for all');
  expect(await page.evaluate(() => document.cookie)).toBe('');
  await button(page, 'Log out').click();
  await button(page, 'Log in').waitFor();
  expect(await page.getByText('for all').count()).toBe(0);
  await page.reload();
  await button(page, 'Log in').waitFor();
});

test('a user sees and does only what the ACLs allow', async () => {
  const page = await open(`${cluster.url(2)}/topics`, { mayFail: REFUSED });
  await logIn(page);
  await expect.poll(cells(table(page, 'All topics'), 0)).toEqual(['public']);
  const pages = {
    Overview: 'The resources visible to this user are healthy',
    Brokers: 'Broker 3',
    Quorum: 'This user is not authorized',
    Charts: 'This user is not authorized',
    Timeline: 'Topic public was created',
    Groups: 'No groups yet',
  };
  for (const [name, text] of Object.entries(pages)) {
    await link(page.getByRole('navigation', { name: 'Menu' }), name).click();
    await page.getByRole('heading', { level: 1, name }).waitFor();
    await see(page.getByRole('main'), text);
    expect(await page.getByRole('main').textContent()).not.toContain('salaries');
    await picture(page, `restricted-${name.toLowerCase()}`);
  }
  await page.goto(`${cluster.url(2)}/topics/salaries/records`);
  await see(page, 'This user is not authorized');

  await page.goto(`${cluster.url(2)}/topics/public/records`);
  const dialog = await dialogOf(page, 'Produce');
  await field(dialog, 'Value').fill('not allowed');
  await button(dialog, 'Send').click();
  await see(dialog, 'This user is not authorized');
  expect(await cluster.records('public')).toHaveLength(1);
});

test('a session that has ended gives way to the login', async () => {
  const page = await open(`${cluster.url(3)}/topics`, { mayFail: REFUSED });
  await logIn(page);
  await link(page, 'public').waitFor();
  await page.context().clearCookies();
  await button(page, 'Log in').waitFor();
});
