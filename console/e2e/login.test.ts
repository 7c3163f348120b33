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
  field,
  link,
  see,
  table,
} from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile('--secure');
const open = browserOfFile();
const REFUSED = /status of 40[134]/;
const PASSWORD = 'contraseña de Alicia';

async function logIn(page: Page, password = PASSWORD, user = 'alicia'): Promise<void> {
  await field(page, 'Username').fill(user);
  await page.getByLabel('Password').fill(password);
  await button(page, 'Log in').click();
}

beforeAll(async () => {
  await cluster.kcli('topic', 'create', 'public', 'salaries');
  await cluster.produce('public', [{ value: 'for all' }]);
  await cluster.produce('salaries', [{ value: 'secret' }]);
  await cluster.fed(PASSWORD, 'user', 'create', 'alicia', '--password-stdin');
  await cluster.kcli('acl', 'create', 'alicia', 'read', 'topic', 'public');
  for (const [user, operations] of Object.entries({
    operator: 'all',
    auditor: 'describe,describe-configs',
  })) {
    await cluster.fed(PASSWORD, 'user', 'create', user, '--password-stdin');
    await cluster.kcli('acl', 'create', user, operations, 'cluster');
  }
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
  expect(await page.getByText('Your session has ended').count()).toBe(0);
});

test('the login page warns once of a logout that has not reached every broker', async () => {
  const page = await open(`${cluster.url()}/topics`, { mayFail: REFUSED });
  await logIn(page);
  await page.route('**/api/v1/session', async route => {
    if (route.request().method() !== 'DELETE') return route.fallback();
    await page.context().clearCookies();
    await route.fulfill({ status: 202, json: { reason: 'broker 2 is down' } });
  });
  await button(page, 'Log out').click();
  await see(page, 'broker 2 is down');
  await page.reload();
  await button(page, 'Log in').waitFor();
  expect(await page.getByText('broker 2 is down').count()).toBe(0);
});

test('a user sees and does only what the ACLs allow', async () => {
  const page = await open(`${cluster.url(2)}/topics`, { mayFail: REFUSED });
  await logIn(page);
  await expect.poll(cells(table(page, 'All topics'), 0)).toEqual(['public']);
  expect(await button(page, 'Create topic').count()).toBe(0);
  expect(
    (await page.getByRole('navigation', { name: 'Menu' }).getByRole('link').allTextContents()).join(' '),
  ).toBe('Topics Groups Transactions Schemas Overview Brokers Mirrors Timeline');
  const pages = {
    Overview: 'The resources visible to this user are healthy',
    Brokers: 'Broker 3',
    Timeline: 'Topic public was created',
    Groups: 'No groups yet',
  };
  for (const [name, text] of Object.entries(pages)) {
    await link(page.getByRole('navigation', { name: 'Menu' }), name).click();
    await page.getByRole('heading', { level: 1, name }).waitFor();
    await see(page.getByRole('main'), text);
    expect(await page.getByRole('main').textContent()).not.toMatch(/salaries|not authorized/);
    await picture(page, `restricted-${name.toLowerCase()}`);
  }
  for (const path of ['topics/salaries/records', 'topics/public/settings', 'quorum', 'balance', 'charts']) {
    await page.goto(`${cluster.url(2)}/${path}`);
    await see(page, 'This user is not authorized');
  }

  await page.goto(`${cluster.url(2)}/topics/public/records`);
  await see(table(page, 'Records'), 'for all');
  expect(await button(page, 'Produce').or(link(page, 'Configuration')).count()).toBe(0);
  const produced = await page.request.post(`${cluster.url(2)}/api/v1/topics/public/records`, {
    data: { value: 'x' },
  });
  expect(produced.status()).toBe(403);
  await table(page, 'Records').getByRole('link').click();
  await button(page, 'Copy link').waitFor();
  expect(await button(page, 'Resend').count()).toBe(0);
  await confirm(page.getByRole('dialog'), 'Close');

  await link(page, 'Partitions').click();
  await cluster.kcli('acl', 'create', 'alicia', 'alter,describe-configs', 'topic', 'public');
  await expect
    .poll(() => page.locator('.section .actions .button').allTextContents())
    .toEqual(['Add partitions']);
  await link(page, 'Configuration').click();
  await see(page, 'retention.ms');
  expect(await button(page, 'Edit retention.ms').count()).toBe(0);
});

test('a session that has ended gives way to the login', async () => {
  const page = await open(`${cluster.url(3)}/topics`, { mayFail: REFUSED });
  await logIn(page);
  await link(page, 'public').waitFor();
  await page.context().clearCookies();
  await see(page, 'Your session has ended');
  await button(page, 'Log in').waitFor();
});

const MARKUP = '<img src=x onerror=alert(1)>&/?';

async function openAs(user: string, path: string, mayFail = REFUSED): Promise<Page> {
  const page = await open(`${cluster.url()}${path}`, { mayFail });
  await logIn(page, PASSWORD, user);
  await button(page, 'Log out').waitFor();
  return page;
}

async function checkAppearance(page: Page, name: string): Promise<void> {
  expect(await barriers(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)).toBe(true);
  await picture(page, `access-${name}`);
}

/** The rows of a dialog's table of current and new values. To be polled. */
const changes = (dialog: Locator) => cells(dialog, 0, 1, 2);

/** The ACLs of a user according to kcli. To be polled. */
const aclsOf = (user: string) => async () =>
  (await cluster.json<Record<string, string>[]>('acl', 'list', '--user', user)).map(
    acl => `${acl.permission} ${acl.operation} ${acl.kind} ${acl.name} ${acl.pattern}`,
  );

test('an administrator creates, explains and deletes ACLs', async () => {
  const page = await openAs('operator', '/access', /status of 400/);
  let dialog = await dialogOf(page, 'Create ACLs');
  await field(dialog, 'Principal').fill(MARKUP);
  await choose(dialog, 'Preset', 'Consumer');
  await field(dialog, 'Topic').fill('public');
  await field(dialog, 'Consumer group').fill(MARKUP);
  await field(dialog, 'Host').fill('example');
  await see(dialog, 'ACLs match IP addresses, not host names');
  await field(dialog, 'Host').fill('');
  await expect.poll(changes(dialog)).toContain(`User:${MARKUP} · Read · Group ${MARKUP} | no ACL | Allow`);
  await checkAppearance(page, 'create-acls');
  expect(await aclsOf(MARKUP)()).toEqual([]);
  await confirm(dialog, 'Create ACLs');
  await cluster.kcli('acl', 'create', 'twin', '--consumer', '--topic', 'public', '--group', MARKUP);
  const consumer = [
    'allow read topic public literal',
    'allow describe topic public literal',
    `allow read group ${MARKUP} literal`,
  ];
  await expect.poll(aclsOf(MARKUP)).toEqual(consumer);
  await expect.poll(aclsOf('twin')).toEqual(consumer);

  await choose(page, 'Principal', `User:${MARKUP}`);
  dialog = await dialogOf(page, 'Create ACLs');
  await choose(dialog, 'Preset', 'Custom');
  await choose(dialog, 'Permission', 'Deny');
  await field(dialog, 'Resource name').fill('pub');
  await dialog.getByLabel('Read').check();
  await dialog.getByLabel('Match the names as prefixes').check();
  await expect.poll(changes(dialog)).toEqual([`User:${MARKUP} · Read · Topic pub (prefix) | no ACL | Deny`]);
  await checkAppearance(page, 'custom-acl');
  await confirm(dialog, 'Create ACLs');
  await expect.poll(aclsOf(MARKUP)).toContain('deny read topic pub prefixed');
  await button(page, 'Delete 4 ACLs').waitFor();
  await checkAppearance(page, 'acls');

  await link(page, 'Check access').click();
  await field(page, 'Principal').fill(MARKUP);
  await field(page, 'Resource name').fill('public');
  await see(page, `Deny · User:${MARKUP} · Read · Topic pub (prefix)`);
  await checkAppearance(page, 'check');
  await choose(page, 'Operation', 'Describe');
  await see(page, 'This ACL allows the operation');
  await choose(page, 'Operation', 'Delete');
  await see(page, 'none allows this operation');
  await field(page, 'Principal').fill('operator');
  await see(page, 'allowed on the cluster resource');
  await field(page, 'Principal').fill('admin');
  await see(page, 'super.users');

  await link(page, 'ACLs').click();
  await choose(page, 'Principal', `User:${MARKUP}`);
  await confirm(await dialogOf(page, 'Delete 4 ACLs'), 'Delete 4 ACLs');
  await expect.poll(aclsOf(MARKUP)).toEqual([]);
  expect(await aclsOf('twin')()).toEqual(consumer);
  await link(page, 'History').click();
  await see(page, `ACL deleted: User:${MARKUP} DENY READ TOPIC pub · User:operator`);
});

test('an administrator creates a user, changes the password and deletes the user', async () => {
  const page = await openAs('operator', '/access/users');
  const urls: string[] = [];
  page.on('request', request => urls.push(request.url()));
  const users = async () => (await cluster.json<{ user: string }[]>('user', 'list')).map(row => row.user);
  const loginStatus = async (password: string) => {
    const body = JSON.stringify({ user: MARKUP, password });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`${cluster.url()}/api/v1/session`, { method: 'POST', headers, body })).status;
  };
  const enter = async (dialog: Locator, password: string) => {
    await dialog.getByLabel('Password', { exact: true }).fill(password);
    await dialog.getByLabel('Repeat the password').fill(password);
  };

  let dialog = await dialogOf(page, 'Create user');
  await field(dialog, 'User').fill(MARKUP);
  await enter(dialog, 'secret-one');
  await checkAppearance(page, 'create-user');
  await confirm(dialog, 'Create user');
  await expect.poll(users).toContain(MARKUP);
  expect(await loginStatus('secret-one')).toBe(200);

  await cluster.fed(
    'secret-one',
    'user',
    'create',
    MARKUP,
    '--password-stdin',
    '--mechanism',
    'SCRAM-SHA-256',
  );
  await see(table(page, 'Users'), 'SCRAM-SHA-256, SCRAM-SHA-512');
  await checkAppearance(page, 'users');
  dialog = await dialogOf(page, `Change password ${MARKUP}`);
  await enter(dialog, 'secret-two');
  expect(await changes(dialog)()).toEqual([
    'SCRAM-SHA-512 | current password | new password',
    'SCRAM-SHA-256 | current password | no password',
  ]);
  await confirm(dialog, 'Change password');
  await expect.poll(() => cluster.kcli('user', 'list')).not.toContain('SCRAM-SHA-256');
  expect([await loginStatus('secret-two'), await loginStatus('secret-one')]).toEqual([200, 401]);

  const post = (name: string, password: unknown) =>
    page.request.post(`${cluster.url()}/api/v1/users`, {
      data: { name, password, mechanism: 'SCRAM-SHA-512' },
    });
  expect((await post(MARKUP, 'secret-three')).status()).toBe(409);
  const malformed = await post('eva', 987654);
  expect(malformed.status()).toBe(400);
  expect(await malformed.text()).not.toContain('987654');

  dialog = await dialogOf(page, `Delete ${MARKUP}`);
  await dialog.getByRole('textbox').fill(MARKUP);
  await confirm(dialog, 'Delete user');
  await expect.poll(users).not.toContain(MARKUP);
  await link(page, 'History').click();
  await see(page, `The password of user ${MARKUP} was changed (SCRAM-SHA-512) · User:operator`);
  expect(urls.join()).not.toContain('secret');
});

test('an administrator sets, edits and removes quotas', async () => {
  const page = await openAs('operator', '/access/quotas', /status of 400/);
  const quotas = () => cluster.json('quota', 'list');
  const entity = `User ${MARKUP}, Client ID <default>`;
  let dialog = await dialogOf(page, 'Set quotas');
  await choose(dialog, 'Entity', 'User and client ID');
  await field(dialog, 'User').fill(MARKUP);
  await dialog.getByLabel('Default for client IDs').check();
  await field(dialog, 'Produce rate').fill('fast');
  await see(dialog, 'expected a value such as');
  await field(dialog, 'Produce rate').fill('1MiB');
  await field(dialog, 'Request time').fill('50');
  await expect
    .poll(changes(dialog))
    .toEqual(['Produce rate | not set | 1MiB/s', 'Request time | not set | 50%']);
  await checkAppearance(page, 'set-quotas');
  expect(await quotas()).toEqual([]);
  await confirm(dialog, 'Set quotas');
  const limits = { producer_byte_rate: 1 << 20, request_percentage: 50 };
  await expect.poll(quotas).toEqual([{ user: MARKUP, clientId: '<default>', ip: null, limits }]);
  await see(table(page, 'Quotas'), '1MiB/s');
  await checkAppearance(page, 'quotas');

  dialog = await dialogOf(page, `Edit ${entity}`);
  await field(dialog, 'Produce rate').fill('1.5m');
  await field(dialog, 'Request time').fill('');
  await expect
    .poll(changes(dialog))
    .toEqual(['Produce rate | 1MiB/s | 1.5MiB/s', 'Request time | 50% | not set']);
  await confirm(dialog, 'Set quotas');
  await see(table(page, 'Quotas'), '1.5MiB/s');
  await confirm(await dialogOf(page, `Remove ${entity}`), 'Remove quotas');
  await expect.poll(quotas).toEqual([]);
  await link(page, 'History').click();
  await see(page, 'producer_byte_rate 1048576 → 1572864 · User:operator');
  await checkAppearance(page, 'history');
});

test('access control names the permission that a user lacks, and the API rejects the changes', async () => {
  const limited = await openAs('alicia', '/access');
  await see(limited, 'This page requires the DESCRIBE permission on the cluster');
  await checkAppearance(limited, 'unauthorized');
  expect(
    await (
      await limited.request.get(`${cluster.url()}/api/v1/events?kind=aclCreated,userCreated&since=0`)
    ).json(),
  ).toMatchObject({ events: [] });
  for (const path of [
    'acls',
    'users',
    'quotas',
    'acls/explanation?principal=a&operation=ALTER&resourceType=CLUSTER',
  ])
    expect((await limited.request.get(`${cluster.url()}/api/v1/${path}`)).status(), path).toBe(403);

  const page = await openAs('auditor', '/access');
  for (const route of [
    'POST acls',
    'DELETE acls',
    'POST users',
    'PUT users/password',
    'DELETE users?name=alicia',
    'POST quotas',
  ]) {
    const [method, path] = route.split(' ');
    const response = await page.request.fetch(`${cluster.url()}/api/v1/${path}`, { method, data: {} });
    expect(response.status(), route).toBe(403);
  }
  await choose(page, 'Language', 'Español');
  await page.setViewportSize({ width: 360, height: 800 });
  await page.emulateMedia({ colorScheme: 'dark' });
  for (const tab of ['ACL', 'Usuarios', 'Cuotas']) {
    await link(page, tab).click();
    await page.getByRole('searchbox', { name: `Buscar ${tab}` }).waitFor();
    expect(await page.getByRole('button', { name: /^(Crear|Borrar|Cambiar|Definir)/ }).count()).toBe(0);
    await checkAppearance(page, `read-only-${tab}`);
  }
});

test('an ACL that can never match is reported before and after its creation', async () => {
  const page = await openAs('operator', '/access');
  const dialog = await dialogOf(page, 'Create ACLs');
  await field(dialog, 'Principal').fill('bob');
  await choose(dialog, 'Preset', 'Custom');
  await choose(dialog, 'Permission', 'Deny');
  await field(dialog, 'Resource name').fill('pii-*');
  await dialog.getByLabel('Read').check();
  await see(dialog, '1 ACL can never match');
  await confirm(dialog, 'Create ACLs');
  await see(page, '1 ACL can never match');
  await checkAppearance(page, 'never-matches');
});

test('resending requires Read on the source and Write on the target', async () => {
  await cluster.kcli('topic', 'create', 'inbox', 'outbox', 'private', '-p', '1');
  for (const topic of ['inbox', 'private']) await cluster.produce(topic, [{ value: topic }]);
  await cluster.fed(PASSWORD, 'user', 'create', 'clerk', '--password-stdin');
  for (const acl of ['read topic inbox', 'write topic outbox', 'describe topic private'])
    await cluster.kcli('acl', 'create', 'clerk', ...acl.split(' '));
  const page = await open(`${cluster.url()}/topics/inbox/records?record=0-0`, { mayFail: REFUSED });
  await logIn(page, PASSWORD, 'clerk');
  const dialog = await dialogOf(page, 'Resend');
  await see(dialog, 'Producing to inbox requires the Write permission');
  expect(await button(dialog, 'Send').isDisabled()).toBe(true);
  await choose(dialog, 'Topic', 'outbox');
  await confirm(dialog, 'Send');
  const copied = await page.request.post(`${cluster.url()}/api/v1/topics/outbox/records`, {
    headers: { 'x-raudal-console': '1' },
    data: { copyFrom: { topic: 'private', partition: 0, offset: 0, parts: ['value'] } },
  });
  expect((await copied.json()).error.kafkaError).toBe('TOPIC_AUTHORIZATION_FAILED');
  expect(await cluster.records('outbox')).toMatchObject([{ value: 'inbox' }]);
});
