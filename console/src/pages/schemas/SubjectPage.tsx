import './schemas.css';
import { Link } from 'wouter';
import { useApi } from '../../api/query.ts';
import type { SchemaLine, SubjectDetail } from '../../api/types.ts';
import { Select } from '../../components/controls.tsx';
import { Facts } from '../../components/Facts.tsx';
import { Answer } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/schemas.ts';
import es from '../../messages/es/schemas.ts';

/** One version of a subject, and what has changed in it. */
export function SubjectPage({ name }: { name: string }) {
  const t = useTexts({ en, es });
  const [version, setVersion] = useUrlState('version');
  const [against, setAgainst] = useUrlState('against');
  const params = { name, version: version || undefined, against: against || undefined };
  const subject = useApi<SubjectDetail>('/subject', { params, every: 10_000 });
  return (
    <div className="page">
      <div className="page-head">
        <h1 className="name">
          <Text of={name} />
        </h1>
        <span className="actions small">
          <Link href="/schemas">{t.all}</Link>
        </span>
      </div>
      <Answer of={subject}>
        {it => {
          const options = it.versions.map((number): [string, string] => [`${number}`, `${number}`]);
          return (
            <>
              <Facts
                of={[
                  ['ID', it.id],
                  [t.type, it.schemaType],
                  [t.compatibility, it.compatibility, 'compatibility'],
                ]}
              />
              <div className="schema-versions">
                <Select
                  isField
                  label={t.version}
                  value={`${it.version}`}
                  options={options}
                  onChange={setVersion}
                />
                <Select
                  isField
                  label={t.against}
                  value={`${it.against ?? it.version}`}
                  options={options}
                  onChange={setAgainst}
                />
              </div>
              <pre className="schema">
                {blocks(it.lines).map(block => (
                  <Block key={block.first} of={block} />
                ))}
              </pre>
            </>
          );
        }}
      </Answer>
    </div>
  );
}

interface Lines extends SchemaLine {
  first: number;
}

const SIGNS = { same: ' ', removed: '−', added: '+' };

/** Neighbouring lines of one kind as one text, so that a schema of 50,000 lines is a few elements. */
function blocks(lines: SchemaLine[]): Lines[] {
  const all: Lines[] = [];
  for (const [first, { change, text }] of lines.entries()) {
    const [last, line] = [all.at(-1), `${SIGNS[change]} ${text}\n`];
    if (last?.change === change) last.text += line;
    else all.push({ first, change, text: line });
  }
  return all;
}

function Block({ of }: { of: Lines }) {
  const Tag = ({ same: 'span', removed: 'del', added: 'ins' } as const)[of.change];
  return (
    <Tag>
      <Text of={of.text} keep={'\n\t'} />
    </Tag>
  );
}
