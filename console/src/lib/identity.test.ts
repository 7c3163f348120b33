import { expect, test } from 'vitest';
import type { Broker } from '../api/types.ts';
import { identity } from './identity.ts';

test('the bootstrap address is that of the serving broker, or of the first one', () => {
  const brokers = [
    { id: 1, host: 'kafka-1', port: 9092 },
    { id: 2, host: 'fd00::2', port: 9092 },
  ] as Broker[];
  const cluster = { clusterId: 'abc', brokers };
  expect(identity(cluster, 2)).toEqual({ id: 'abc', bootstrap: '[fd00::2]:9092' });
  expect(identity(cluster, 7).bootstrap).toBe('kafka-1:9092');
  expect(identity({ ...cluster, brokers: [] }, 1).bootstrap).toBeUndefined();
});
