import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { barriers, browserOfFile, button, cells, choose, confirm, dialogOf, see, table } from './browser.ts';
import { clusterOfFile } from './cluster.ts';
import { picture } from './pictures.ts';

const cluster = clusterOfFile(
  ...['transaction.state.log', 'share.coordinator.state.topic'].flatMap(it => [
    '-c',
    `${it}.num.partitions=1`,
  ]),
);
const open = browserOfFile();
const MARKUP = '<img src=x onerror=alert(1)>';

const kcli = (line: string) => cluster.kcli(...line.split(' '));
const valuesOf = async (topic: string) => (await cluster.records(topic)).map(record => record.value);

async function inspect(page: Page, name: string): Promise<void> {
  expect(await barriers(page), name).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth > innerWidth), name).toBe(false);
  await picture(page, name);
}

test('dead letters are previewed, redriven once, and the skipped records are counted', async () => {
  await kcli('topic create tareas dlq.tareas -p 1 -c errors.deadletterqueue.group.enable=true');
  await kcli('group reset obreros --share --topics tareas --to start --yes');
  await kcli('config set group/obreros errors.deadletterqueue.topic.name=dlq.tareas');
  await cluster.produce('tareas', [{ value: 'a' }, { value: 'b' }]);
  await kcli('consume tareas --share-group obreros -n 2 --acknowledge reject');
  await expect.poll(() => valuesOf('dlq.tareas')).toHaveLength(2);
  await cluster.produce('dlq.tareas', [
    { value: 'c', headers: { '__dlq.errors.group': MARKUP } },
    { value: 'd' },
  ]);

  const page = await open(`${cluster.url()}/groups?name=obreros`);
  // The first request handles one record, as it would handle 10,000 of a long topic.
  let isFirst = true;
  await page.route(/\/redrive\?/, route => {
    const isLimited = isFirst && !route.request().postDataJSON().dryRun;
    isFirst &&= !isLimited;
    return route.continue(isLimited ? { postData: { limit: 1 } } : {});
  });
  const dialog = await dialogOf(page, 'Redrive dead letters');
  await see(dialog, 'Dead letters to redrive from dlq.tareas: 2');
  await see(dialog, MARKUP);
  await see(dialog, 'dead-letter headers: 1');
  await inspect(page, 'group-redrive');
  expect(await valuesOf('tareas')).toEqual(['a', 'b']);

  await button(dialog, 'Redrive dead letters').click();
  await see(dialog, 'more records than one request handles');
  await see(dialog, 'Dead letters redriven from dlq.tareas: 1');
  await inspect(page, 'group-redrive-partial');
  await button(dialog, 'Continue').click();
  await confirm(dialog, 'Close');
  expect(await valuesOf('tareas')).toEqual(['a', 'b', 'a', 'b']);

  const narrow = { locale: 'es', viewport: { width: 390, height: 800 } };
  const phone = await open(`${cluster.url()}/groups?name=obreros`, narrow);
  const again = await dialogOf(phone, 'Reenviar la DLQ');
  await see(again, 'Registros por reenviar desde dlq.tareas: 0');
  expect(await button(again, 'Reenviar la DLQ').isDisabled()).toBe(true);
  await inspect(phone, 'group-redrive-es');
});

test('the offsets of one topic are deleted, unless a member is subscribed to it', async () => {
  await kcli('topic create lagos mares -p 2');
  await kcli('group reset pintores --topics lagos --topics mares --to start --yes');
  const leave = cluster.join('pintores', 'lagos');
  const page = await open(`${cluster.url()}/groups?name=pintores`, { mayFail: /status of 409/ });
  const dialog = await dialogOf(page, 'Delete offsets');
  await see(dialog, 'Members of the group are subscribed to this topic');
  await button(dialog, 'Delete offsets').click();
  await see(dialog, 'GROUP_SUBSCRIBED_TO_TOPIC');
  await inspect(page, 'group-delete-offsets-subscribed');

  await choose(dialog, 'Topic', 'mares');
  await expect.poll(cells(dialog, 0, 1, 2)).toEqual(['mares/0 | 0 | no offset', 'mares/1 | 0 | no offset']);
  await confirm(dialog, 'Delete offsets');
  await expect.poll(cells(table(page, 'Partitions'), 0)).toEqual(['lagos/0', 'lagos/1']);
  await leave();
});

test('the lag in an offline partition is unknown, and a reset names that partition', async () => {
  await kcli('topic create rios --replica-assignment 1,3');
  await kcli('group reset pescadores --topics rios --to start --yes');
  await kcli('dev stop 3');
  const page = await open(`${cluster.url()}/groups?name=pescadores`);
  await expect
    .poll(cells(table(page, 'Partitions'), 0, 2, 3, 4, 5))
    .toEqual(['rios/0 | 0 | 0 | 0 | 0 ms', 'rios/1 | 0 | –unknown | –unknown | –unknown']);
  expect((await page.locator('.facts dd').allTextContents()).slice(0, 2)).toEqual(['–unknown', '–unknown']);
  await inspect(page, 'group-offline');
  await see(await dialogOf(page, 'Reset offsets'), 'the offset of rios-1 was not reset');
});
