//! Combines a backup's pointer with the newest manifest. Either of them can be the more recent one.

use metadata::{ConfigResourceType, MetadataImage, TieredState, TieringMode, v1};
use tiering::RemoteManifest;
use types::{SCHEMAS_TOPIC, is_internal_topic};

/// The record that enables tiering for a topic; `None` if it is enabled. Without it, the restored leaders would delete
/// the records of a topic that was enabled after the backup.
pub(super) fn enabling_config(image: &MetadataImage, topic: &str) -> Option<v1::Config> {
    const ENABLE: &str = "remote.storage.enable";
    const DELETE: &str = "remote.log.delete.on.disable";
    let is_set = |key| {
        let value = image.config(ConfigResourceType::Topic, topic, key);
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    };
    let is_copied_by_default = is_internal_topic(topic) || topic == SCHEMAS_TOPIC;
    if is_set(ENABLE) || (is_copied_by_default && !is_set(DELETE)) {
        return None;
    }
    let (key, value) = if is_copied_by_default {
        (DELETE, false)
    } else {
        (ENABLE, true)
    };
    Some(v1::Config {
        resource_type: v1::ResourceType::Topic.into(),
        resource_name: topic.to_owned(),
        key: key.to_owned(),
        value: Some(value.to_string()),
    })
}

/// The pointer of the restored partition. `stays_disabled` says that tiering was disabled after `newest` was written.
pub(super) fn restored(
    known: &TieredState,
    newest: Option<&RemoteManifest>,
    stays_disabled: bool,
) -> TieredState {
    let empty = |mode, offset| TieredState::empty_after(Some(known), known.folder, mode, offset);
    match newest {
        _ if stays_disabled => empty(TieringMode::Disabled, 0),
        Some(manifest) if manifest.mode != TieringMode::Disabled => manifest.state_after(known),
        Some(manifest) if Some(manifest.id) > known.manifest => empty(TieringMode::Disabled, 0),
        // A greater start offset would delete the records that disks still have.
        _ => empty(known.mode, known.start_offset),
    }
}

#[cfg(test)]
mod tests {
    use TieringMode::{Copied, Disabled, Tiered};
    use tiering::RemoteSegment;

    use super::*;

    fn manifest(number: u64, mode: TieringMode, start: i64, end: i64) -> RemoteManifest {
        let mut manifest = RemoteManifest::default();
        (manifest.id.number, manifest.mode) = (number, mode);
        manifest.start_offset = start;
        manifest
            .segments
            .extend((start..end).map(|offset| RemoteSegment {
                id: manifest.id,
                base_offset: offset,
                end_offset: offset + 1,
                bytes: 1,
                max_timestamp: 0,
                newest_ms: 0,
            }));
        manifest
    }

    fn extent(known: &TieredState, newest: Option<&RemoteManifest>) -> (TieringMode, i64, i64) {
        let state = restored(known, newest, false);
        (state.mode, state.start_offset, state.end_offset)
    }

    #[test]
    fn records_that_the_backup_or_the_manifest_has_deleted_stay_deleted() {
        let first = manifest(1, Tiered, 0, 5);
        let known = first.state_after(&TieredState::default()).starting_at(3);
        assert_eq!(extent(&known, Some(&first)), (Tiered, 3, 5));
        assert_eq!(
            extent(&known, Some(&manifest(2, Tiered, 0, 9))),
            (Tiered, 3, 9)
        );
        assert_eq!(
            extent(&known, Some(&manifest(2, Tiered, 7, 9))),
            (Tiered, 7, 9)
        );
        assert_eq!(extent(&known.starting_at(8), Some(&first)), (Tiered, 8, 8));
        assert_eq!(extent(&known, None), (Tiered, 3, 3));
        assert_eq!(restored(&known, Some(&first), true).mode, Disabled);
    }

    #[test]
    fn the_later_of_two_modes_is_restored() {
        let copied = manifest(1, Copied, 0, 5).state_after(&TieredState::default());
        assert_eq!(
            extent(&copied, Some(&manifest(2, Tiered, 0, 3))),
            (Tiered, 0, 3)
        );
        let disabling = manifest(2, Disabled, 0, 0);
        assert_eq!(extent(&copied, Some(&disabling)), (Disabled, 0, 0));
        let disabled = disabling.state_after(&copied);
        let enabled = TieredState::empty_after(Some(&disabled), copied.folder, Tiered, 4);
        assert_eq!(extent(&enabled, Some(&disabling)), (Tiered, 4, 4));
    }
}
