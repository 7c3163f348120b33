import type { ReactNode } from 'react';
import { Term, type TermName } from './Term.tsx';
import { marked } from './Text.tsx';
import { Unknown } from './values.tsx';

/** What it is called, its value, and the word of Kafka's that explains it. */
export type Fact = [label: string, value: ReactNode, term?: TermName];

/** The main figures of a page, side by side. */
export function Facts({ of }: { of: Fact[] }) {
  return (
    <dl className="panel facts">
      {of.map(([label, value, term]) => (
        <div key={label}>
          <dt>{term ? <Term of={term}>{label}</Term> : label}</dt>
          <dd>{marked(value) ?? <Unknown />}</dd>
        </div>
      ))}
    </dl>
  );
}
