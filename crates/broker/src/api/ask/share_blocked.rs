//! The subject `share blocked`: the share groups whose dead letters this broker cannot write.

use std::collections::BTreeSet;

use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::Serialize;

use super::Asking;

/// The list ends once its group IDs and causes have this size.
const TEXT_BYTES_MAX: usize = 512 * 1024;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct BlockedGroupListing {
    group: String,
    cause: String,
}

/// Covers the groups that `ListGroups` shows to the client. A dead-letter topic is named only to a client that may
/// describe it or the group's configs.
pub(super) fn answer(asking: &Asking) -> BTreeSet<BlockedGroupListing> {
    let allows = |operation, kind, name: &str| {
        asking.with_guard(|guard| guard.authorize(operation, kind, name))
    };
    let (mut listed, mut text_bytes) = (BTreeSet::new(), 0);
    for share in asking.state.shares.all() {
        let Some((topic, error)) = share.dead_letter_blockage() else {
            continue;
        };
        let group = share.key.group.to_string();
        if !allows(Operation::Describe, ResourceKind::Cluster, CLUSTER)
            && !allows(Operation::Describe, ResourceKind::Group, &group)
        {
            continue;
        }
        let cause = if allows(Operation::Describe, ResourceKind::Topic, &topic)
            || allows(Operation::DescribeConfigs, ResourceKind::Group, &group)
        {
            format!("dead letters cannot be written to {topic}: {error}")
        } else {
            "dead letters cannot be written to the group's dead-letter topic".to_owned()
        };
        let size = group.len() + cause.len();
        if listed.insert(BlockedGroupListing { group, cause }) {
            text_bytes += size;
        }
        if text_bytes >= TEXT_BYTES_MAX {
            break;
        }
    }
    listed
}
