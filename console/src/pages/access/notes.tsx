import type { AclWarningView } from '../../api/types.ts';
import { useSession } from '../../app/session.ts';
import { Note } from '../../components/notes.tsx';
import { Text } from '../../components/Text.tsx';
import { useTexts } from '../../lib/language.tsx';
import en from '../../messages/en/access.ts';
import es from '../../messages/es/access.ts';
import { AclSummary } from './acl.tsx';

/** Events also refresh the lists, but the broker that responds may not have applied the change yet. */
export const REFRESH_MS = 10_000;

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

const WARNINGS_MAX = 20;

/** The ACLs that can never match a request, each with the reason. */
export function AclWarnings({ of }: { of: AclWarningView[] }) {
  const t = useTexts({ en, es });
  if (of.length === 0) return null;
  return (
    <Note tone="warn" title={t.neverMatch(of.length)}>
      {of.slice(0, WARNINGS_MAX).map(({ acl, message, hint }) => (
        <p key={JSON.stringify(acl)} className="verbatim">
          {t.permissions[acl.permission]} · <AclSummary of={acl} />:{' '}
          <span lang="en">
            <Text of={`${message}; ${hint}`} />
          </span>
        </p>
      ))}
    </Note>
  );
}
