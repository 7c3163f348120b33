import type { Config } from '../api/types.ts';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/configs.ts';
import es from '../messages/es/configs.ts';
import { marked } from './Text.tsx';

export type ConfigText = Pick<Config, 'value' | 'readableValue'>;

/** Kafka's `Long.MAX_VALUE`, with which limits and intervals are switched off. */
const UNLIMITED = '9223372036854775807';

/** A config's value. A duration or a size is shown with a unit, followed by the number that Kafka's tools show. */
export function ConfigValue({ of, isSensitive }: { of: ConfigText; isSensitive?: boolean }) {
  const t = useTexts({ en, es });
  if (isSensitive) return <em className="soft">{t.secret}</em>;
  if (of.value === null) return <em className="soft">{t.notSet}</em>;
  if (of.value === UNLIMITED) return <em title={UNLIMITED}>{t.unlimited}</em>;
  return (
    <code className="verbatim">
      {marked(of.readableValue ?? of.value, '\n')}
      {of.readableValue && <span className="soft"> ({of.value})</span>}
    </code>
  );
}
