import type { Tiering, TopicDetail } from '../../api/types.ts';
import { Badge } from '../../components/Badge.tsx';
import { Facts } from '../../components/Facts.tsx';
import { type Column, counted } from '../../components/Table.tsx';
import { Bytes } from '../../components/values.tsx';
import { useTexts } from '../../lib/language.tsx';
import { bucketMode } from '../../lib/tiering.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';

/** Labels a topic that is in the bucket. */
export function TieringBadge({ of }: { of: Tiering | null }) {
  const t = useTexts({ en, es });
  const mode = bucketMode(of);
  return mode && <Badge tone="info">{t.tieringModes[mode]}</Badge>;
}

/** How much of a topic is on the disks, in the bucket, and waiting for its upload. */
export function TieringFacts({ topic: { tiering, sizeBytes } }: { topic: TopicDetail }) {
  const t = useTexts({ en, es });
  const mode = bucketMode(tiering);
  return (
    <Facts
      of={[
        [t.storage, mode && t.tieringModes[mode], 'tieringMode'],
        [t.localBytes, <Bytes of={sizeBytes} />, 'localBytes'],
        [t.remoteBytes, <Bytes of={tiering?.remoteBytes} />, 'remoteBytes'],
        [t.lagBytes, <Bytes of={tiering?.lagBytes} />, 'lagBytes'],
      ]}
    />
  );
}

interface Sized {
  sizeBytes: number | null;
  tiering: Tiering | null;
}

/** The size columns of a table of topics or partitions. */
export function sizeColumns(t: typeof en, withRemote: boolean): Column<Sized>[] {
  const size = { ...counted('sizeBytes', t.size, Bytes), isExtra: true };
  if (!withRemote) return [size];
  const remote = (id: 'remoteBytes' | 'lagBytes'): Column<Sized> => ({
    id,
    header: t[id],
    term: id,
    isNumber: true,
    isExtra: true,
    sortBy: row => row.tiering?.[id],
    cell: row => <Bytes of={row.tiering?.[id]} />,
  });
  return [{ ...size, header: t.localBytes, term: 'localBytes' }, remote('remoteBytes'), remote('lagBytes')];
}
