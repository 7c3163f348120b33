import './schemas.css';
import type { SchemaLine } from '../../api/types.ts';
import { Text } from '../../components/Text.tsx';

/** A schema, with the lines that differ from another version marked. */
export function SchemaDiff({ lines }: { lines: SchemaLine[] }) {
  return (
    <pre className="schema">
      {blocks(lines).map(block => (
        <Block key={block.first} of={block} />
      ))}
    </pre>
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
