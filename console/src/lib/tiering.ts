import type { Tiering } from '../api/types.ts';

/** The mode of a topic that is known to be in the bucket. `tiering` is null in a cluster without a bucket. */
export function bucketMode(tiering: Tiering | null): 'tiered' | 'copied' | null {
  const mode = tiering?.mode;
  return mode === 'tiered' || mode === 'copied' ? mode : null;
}

/** Whether a topic has remote sizes to show. If its mode is unknown, they are shown as unknown. */
export function mayBeInBucket(tiering: Tiering | null): boolean {
  return tiering !== null && tiering.mode !== 'local';
}
