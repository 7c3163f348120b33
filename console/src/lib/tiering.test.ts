import { expect, test } from 'vitest';
import { bucketMode, mayBeInBucket } from './tiering.ts';

const tiering = (mode: string | null) => ({ mode, localBytes: null, remoteBytes: null, lagBytes: null });

test.for([
  ['in a cluster without a bucket', null, null, false],
  ['that is not uploaded', tiering('local'), null, false],
  ['that is tiered', tiering('tiered'), 'tiered', true],
  ['that is copied', tiering('copied'), 'copied', true],
  ['that no leader has reported', tiering(null), null, true],
] as const)('the label and the remote sizes of a topic %s', ([, state, label, hasSizes]) => {
  expect([bucketMode(state), mayBeInBucket(state)]).toEqual([label, hasSizes]);
});
