import { send } from '../api/client.ts';
import { useApi } from '../api/query.ts';
import type { Session } from '../api/types.ts';

/** Who is logged in, and whether the console is read-only. */
export function useSession(): Session | undefined {
  return useApi<Session>('/session').data;
}

/** The page is loaded anew, so that nothing of what the user has seen stays in it. */
export async function logOut(): Promise<void> {
  await send('DELETE', '/session');
  location.reload();
}
