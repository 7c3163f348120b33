//! The registration of the partition that keeps a group.

use std::sync::Arc;

use coordinator::{OFFSETS_TOPIC, Places};
use metadata::{MetadataImage, PartitionRegistration};
use types::PartitionIndex;

/// The partition that the group belongs to, and its registration; `None` while the topic does not exist.
pub(crate) fn partition_of<'a>(
    image: &'a MetadataImage,
    group_id: &str,
) -> Option<(PartitionIndex, &'a Arc<PartitionRegistration>)> {
    let index = Places::of(image)?.partition_of(group_id);
    let topic = image.topic(OFFSETS_TOPIC)?;
    Some((index, topic.partition(index)?))
}
