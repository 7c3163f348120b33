import type { ReactNode } from 'react';
import type { Query } from '../../api/query.ts';
import { useSession } from '../../app/session.ts';
import { Button } from '../../components/controls.tsx';
import { Answer, Note } from '../../components/notes.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';

/** Events also refresh the lists, but the broker that responds may not have applied the change yet. */
export const REFRESH_MS = 10_000;

interface AnswerProps<T> {
  of: Query<T>;
  /** The operation on the cluster that the query requires. */
  operation: string;
  children: (data: T) => ReactNode;
}

/** Like `Answer`, but names the permission that an unauthorized user lacks. */
export function AuthorizedAnswer<T>({ of, operation, children }: AnswerProps<T>) {
  const t = useTexts({ en, es });
  if (of.error?.kafkaError !== 'CLUSTER_AUTHORIZATION_FAILED') return <Answer of={of}>{children}</Answer>;
  return (
    <Note tone="info" title={t.needsToView(operation)}>
      <p>{t.grantHint}</p>
      <code>kcli acl create USER {operation} cluster</code>
    </Note>
  );
}

export function NoAuthorizer() {
  const t = useTexts({ en, es });
  return (
    <Note tone="warn" title={t.noAuthorizer}>
      <p>{t.noAuthorizerHint}</p>
      <code className="verbatim">
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      </code>
    </Note>
  );
}

/** Whether to offer changes: the user must be authorized, and the console must not be read-only. */
export const useMayChange = (mayAlter: boolean) => Boolean(useSession()?.mayWrite) && mayAlter;

interface ButtonProps {
  mayAlter: boolean;
  /** The operation on the cluster that changes require. */
  operation: string;
  onClick: () => void;
  children: ReactNode;
}

/** The main action of a tab, or the permission that the user lacks for it. */
export function ChangeButton({ mayAlter, operation, onClick, children }: ButtonProps) {
  const t = useTexts({ en, es });
  if (!useSession()?.mayWrite) return null;
  if (!mayAlter) return <p className="soft small">{t.needsToChange(operation)}</p>;
  return (
    <Button look="primary" onClick={onClick}>
      {children}
    </Button>
  );
}
