import { expect, test } from 'vitest';
import type { Health } from '../api/types.ts';
import { causes, condition } from './health.ts';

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
  margin: null,
  marginTopic: null,
  mayOmitTopics: false,
  quorum: null,
  badLogDirs: [],
  missingRecords: [],
  troubles: [],
};

const unhealthy = (...codes: string[]): Health => ({
  ...healthy,
  isHealthy: false,
  reasons: codes.map(code => ({ code, message: '' })),
});

test('a partition under repair is not shown as online', () => {
  expect(condition(unhealthy('bucketFailing'))).toBe('degraded');
  expect(condition(unhealthy('bucketFailing', 'partitionRepairing'))).toBe('repairing');
});

test('reasons are told once for each kind', () => {
  const health: Health = {
    ...healthy,
    isHealthy: false,
    reasons: [
      { code: 'brokerFenced', message: 'broker 3 is fenced', nodes: [3] },
      { code: 'diskFull', message: 'broker 2: /data is full', nodes: [2] },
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
  expect(condition(health)).toBe('healthy');
  expect(condition(unhealthy('votersNoMajority'))).toBe('split');
});

test('a lost quorum comes before offline partitions and fenced brokers', () => {
  const health = {
    ...unhealthy('quorumUnreachable', 'brokerFenced', 'partitionOffline'),
    offlinePartitions: 2,
  };
  expect(condition(health)).toBe('noQuorum');
  expect(causes(health)[0]?.code).toBe('quorumUnreachable');
});

test('partitions are not called online while a broker does not respond, and a denied request is no fault', () => {
  expect(condition(unhealthy('brokerFenced'))).toBe('degraded');
  expect(condition(unhealthy('brokerUnreachable'))).toBe('unreachable');
  const denied = { code: 'quorumUnreachable', message: 'CLUSTER_AUTHORIZATION_FAILED' };
  expect(condition({ ...unhealthy(), reasons: [denied] })).toBe('partial');
});

test('causes have the nodes and racks at fault, whatever the message begins with', () => {
  const message = 'the connections of rack c (brokers 5, 6) with brokers 1, 3 have stalled';
  const warnings = [{ code: 'linksStalling', message, nodes: [5, 6], racks: ['c'] }];
  expect(causes({ ...healthy, warnings })).toMatchObject([{ nodes: [5, 6], racks: ['c'] }]);
});
