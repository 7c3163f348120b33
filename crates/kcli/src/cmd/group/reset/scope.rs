//! The partitions to reset: `--topics T:0,1`.

use std::collections::BTreeSet;

use client::Admin;
use types::TopicPartition;

use crate::failure::Result;
use crate::notation::PartitionSelector;
use crate::topics;

/// All selected partitions.
///
/// # Errors
/// One of them does not exist.
pub(super) async fn partitions(
    admin: &Admin,
    parts: &[PartitionSelector],
) -> Result<BTreeSet<TopicPartition>> {
    let mut all = BTreeSet::new();
    for part in parts {
        all.extend(topics::select(admin.client(), part, None).await?);
    }
    Ok(all)
}
