import type { AclListView, AclView } from '../../api/types.ts';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';

/** Kafka's usual spelling of an enum value: `DESCRIBE_CONFIGS` becomes `DescribeConfigs`. */
export const kafkaName = (word: string) =>
  word.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase());

export const asOptions = (words: string[]) => words.map((word): [string, string] => [word, kafkaName(word)]);

export const typeOptions = (list: AclListView) => asOptions(list.resourceTypes.map(type => type.name));

export const resourceType = (list: AclListView, name: string) =>
  list.resourceTypes.find(type => type.name === name);

export function AclResource({ of }: { of: AclView }) {
  const t = useTexts({ en, es });
  return (
    <>
      <span className="soft">{kafkaName(of.resourceType)}</span> <Text of={of.resourceName} />
      {of.patternType === 'PREFIXED' && <span className="soft"> ({t.prefix})</span>}
    </>
  );
}

/** An ACL without its permission, on one line. */
export function AclSummary({ of }: { of: AclView }) {
  const t = useTexts({ en, es });
  return (
    <>
      <Text of={of.principal} /> · {kafkaName(of.operation)} · <AclResource of={of} />
      {of.host !== '*' && (
        <>
          {` · ${t.host} `}
          <Text of={of.host} />
        </>
      )}
    </>
  );
}
