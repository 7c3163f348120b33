import type { TieredStorage } from '../../api/types.ts';
import { Facts } from '../../components/Facts.tsx';
import { Time } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/overview.ts';
import es from '../../messages/es/overview.ts';

/** The time up to which the cluster can be restored from its bucket. */
export function RecoveryPoint({ of: { bucket, restorableAt } }: { of: TieredStorage }) {
  const t = useTexts({ en, es });
  const time =
    restorableAt === null ? null : (
      <>
        <Time at={restorableAt} /> (<Time at={restorableAt} isRelative />)
      </>
    );
  return (
    <Facts
      of={[
        [t.restorableAt, time, 'restorableAt'],
        [t.bucket, bucket],
      ]}
    />
  );
}
