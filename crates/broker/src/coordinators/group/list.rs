//! Listing groups: of all shards here, or of none.

use coordinator::Standing;
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use types::ErrorCode;

use super::Groups;

impl Groups {
    /// The groups that this broker coordinates, as far as they pass the filters.
    ///
    /// # Errors
    /// The code to answer instead: a list without the groups that are still being loaded would pass for a
    /// whole one.
    pub(crate) fn list(&self, filters: &ListGroupsRequest) -> Result<Vec<ListedGroup>, ErrorCode> {
        if self.shards.is_closed() {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        let mut groups = Vec::new();
        for hosted in self.shards.all() {
            let listed = self.visit(&hosted, |shard, _broker, at| shard.list(at.image, filters));
            let listed = listed.ok_or(ErrorCode::CoordinatorNotAvailable)?;
            groups.extend(listed.map_err(|refusal| refusal.code())?);
        }
        Ok(groups)
    }

    /// Whether this broker leads a partition of `__consumer_offsets`.
    pub(crate) fn has_shards(&self) -> bool {
        !self.shards.is_empty()
    }

    /// Shows every group under the lock of its shard. Returns how many shards are still being loaded.
    pub(crate) fn for_each(&self, mut show: impl FnMut(Standing<'_>)) -> usize {
        let mut loading_count = 0;
        for hosted in self.shards.all() {
            hosted.look(self, |hosted| match hosted.shard() {
                Some(shard) if shard.is_active() => shard.standings().for_each(&mut show),
                _ => loading_count += 1,
            });
        }
        loading_count
    }
}
