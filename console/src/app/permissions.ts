import { useApi } from '../api/query.ts';
import type { PermissionsView } from '../api/types.ts';
import { useSession } from './session.ts';

export type Operation =
  'READ' | 'WRITE' | 'CREATE' | 'DELETE' | 'ALTER' | 'DESCRIBE' | 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS';

/** A user with few permissions sees no events about ACLs, so the permissions are polled. */
const REFRESH_MS = 10_000;

/** What to offer for a resource or, without a name, for any resource of the type. Brokers still authorize each request. */
export function usePermissions(
  resourceType: 'CLUSTER' | 'TOPIC' | 'GROUP' | 'SUBJECT',
  resourceName?: string,
) {
  const session = useSession();
  const query = useApi<PermissionsView>('/permissions', {
    params: { resourceType, resourceName },
    every: REFRESH_MS,
  });
  const operations = query.isPlaceholderData ? undefined : query.data?.operations;
  // Without logins there are rarely ACLs, so pages do not wait. After a failure, everything is offered.
  const isPending = !operations && query.errorUpdateCount === 0 && session?.user !== null;
  const allows = (operation: Operation) => operations?.includes(operation) ?? !isPending;
  return {
    isPending,
    allows,
    /** Like `allows`, but false in a read-only console. */
    allowsChange: (operation: Operation) => Boolean(session?.mayWrite) && allows(operation),
  };
}
