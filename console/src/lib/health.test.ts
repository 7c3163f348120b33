import { expect, test } from 'vitest';
import type { Health } from '../api/types.ts';
import { causes, mayBeSplit } from './health.ts';

const healthy: Health = {
  isHealthy: true,
  reasons: [],
  warnings: [],
  brokersUp: [1, 2],
  brokersFenced: [],
  partitions: 44,
  offlinePartitions: 0,
  underMinIsrPartitions: 0,
  underReplicatedPartitions: 0,
  quorum: null,
  badLogDirs: [],
  missingRecords: [],
  troubles: [],
};

test('reasons are told once for each kind', () => {
  const health: Health = {
    ...healthy,
    isHealthy: false,
    reasons: [
      { code: 'brokerFenced', message: 'broker 3 is fenced' },
      { code: 'diskFull', message: 'broker 2: /data is full' },
      { code: 'partitionUnderReplicated', message: 'topic ciudades: partition 0 is under-replicated' },
      { code: 'partitionUnderReplicated', message: '43 more topics have under-replicated partitions' },
    ],
    brokersFenced: [3],
    underReplicatedPartitions: 44,
  };
  const told = causes(health).map(({ code, count, nodes }) => ({ code, count, nodes }));
  expect(told).toEqual([
    { code: 'brokerFenced', count: 1, nodes: [3] },
    { code: 'diskFull', count: 1, nodes: [2] },
    { code: 'partitionUnderReplicated', count: 44, nodes: [] },
  ]);
});

test('a healthy cluster shows its warnings, and only a critical mismatch suggests a split', () => {
  const health = { ...healthy, warnings: [{ code: 'votersDiffer', message: 'broker 1: …' }] };
  expect(causes(health).map(cause => cause.code)).toEqual(['votersDiffer']);
  expect(mayBeSplit(health)).toBe(false);
  expect(mayBeSplit({ ...healthy, reasons: [{ code: 'votersNoMajority', message: '' }] })).toBe(true);
});
