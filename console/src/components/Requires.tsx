import type { ReactNode } from 'react';
import { type Operation, usePermissions } from '../app/permissions.ts';
import { useTexts } from '../lib/language.tsx';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import { Denied, Loading } from './notes.tsx';
import { marked } from './Text.tsx';

interface Props {
  operation: Operation;
  /** Without a topic, the resource is the cluster. */
  topic?: string;
  children: ReactNode;
}

/** Shows its children, or names the permission that the user lacks for them. */
export function Requires({ operation, topic, children }: Props) {
  const t = useTexts({ en, es });
  const { isPending, allows } = usePermissions(topic === undefined ? 'CLUSTER' : 'TOPIC', topic);
  if (isPending) return <Loading />;
  if (allows(operation)) return children;
  return (
    <Denied>
      <p className="verbatim">{marked(t.requires(operation, topic))}</p>
    </Denied>
  );
}
