import { useApi } from '../../api/query.ts';
import type { BlockedGroupsView } from '../../api/types.ts';

/** Returns a function that lists why a share group's dead letters cannot be written. */
export function useBlockedCauses(enabled: boolean): (group: string) => string[] {
  const groups =
    useApi<BlockedGroupsView>('/share-groups/blocked', { every: 3000, enabled }).data?.groups ?? [];
  return group => groups.filter(blocked => blocked.group === group).map(blocked => blocked.cause);
}
