//! Describes the log directories for load reports.

use std::os::unix::fs::MetadataExt;

use balance::model::DirectoryModel;

use super::cordon::{absolute, cordoned_ids};
use crate::broker_core::BrokerCore;

/// The online directories with their space. Blocks for the file systems, but visits no log.
pub(crate) fn directory_models(state: &BrokerCore) -> Vec<DirectoryModel> {
    let cordoned = cordoned_ids(state, &state.image());
    let spaces = state.log_dirs.spaces().into_iter();
    let models = spaces
        .filter(|(dir, _)| dir.offline.is_none())
        .map(|(dir, space)| {
            let used_bytes = space.map_or(0, |space| {
                space.total_bytes.saturating_sub(space.usable_bytes)
            });
            let deleted_bytes = state
                .log_dirs
                .bytes_awaiting_deletion(dir.directory_id)
                .min(used_bytes);
            DirectoryModel {
                id: dir.directory_id,
                path: absolute(&dir.path).display().to_string(),
                capacity_bytes: space.map_or(0, |space| space.total_bytes),
                used_bytes: used_bytes - deleted_bytes,
                deleted_bytes,
                file_system: dir.path.metadata().ok().map(|found| found.dev()),
                is_cordoned: cordoned.contains(&dir.directory_id),
            }
        });
    models.collect()
}
