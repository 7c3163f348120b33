import { useQuery } from '@tanstack/react-query';
import { type ApiError, get } from '../../api/client.ts';
import type { TopicSummary, TopicTraffic, Traffic } from '../../api/types.ts';
import type { Column } from '../../components/Table.tsx';
import { Unknown } from '../../components/values.tsx';
import { useLanguage, useTexts } from '../../lib/language.tsx';
import { quantity } from '../../lib/units.ts';
import en from '../../messages/en/topics.ts';
import es from '../../messages/es/topics.ts';

/** The columns with the write rates of topics. Each measurement queries every partition twice, so it is optional. */
export function useTrafficColumns(isWanted: boolean) {
  const t = useTexts({ en, es });
  const { language } = useLanguage();
  const traffic = useQuery<Traffic, ApiError>({
    queryKey: ['/cluster/traffic'],
    queryFn: ({ signal }) => get<Traffic>('/cluster/traffic', {}, signal),
    meta: { isMeasured: true },
    refetchInterval: 2000,
    gcTime: 0,
    enabled: isWanted,
  });
  if (!isWanted) return { trafficColumns: [], trafficError: null };

  const rates = new Map(traffic.data?.topics.map(topic => [topic.name, topic]));
  const column = (
    id: Exclude<keyof TopicTraffic, 'name'>,
    header: string,
    unit: string,
  ): Column<TopicSummary> => {
    const rateOf = ({ name }: TopicSummary) => rates.get(name)?.[id] ?? null;
    const cell = (topic: TopicSummary) => {
      const rate = rateOf(topic);
      return rate === null ? <Unknown /> : <span className="numbers">{quantity(rate, unit, language)}</span>;
    };
    return { id, header, isNumber: true, sortBy: rateOf, cell };
  };
  return {
    trafficColumns: [
      { ...column('recordsPerSecond', t.recordsIn, 'records/s'), isExtra: true },
      column('bytesPerSecond', t.bytesIn, 'bytes/s'),
    ],
    trafficError: traffic.error,
  };
}
