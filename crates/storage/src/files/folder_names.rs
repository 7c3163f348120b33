//! Names of folders that do not belong to a partition any more.
//!
//! ```text
//!   topic-0.<32 hex digits>-delete    removed after a delay, or by the next start
//!   topic-0-stray                     the metadata does not know it: see the module `dirs::strays`
//!   topic-0.<32 hex digits>-stray     the same, if the short name is taken or too long
//!   topic-0.<source id>-future        the copy of a log that is moving here
//!   topic-0.<target id>-moved         what a log has left behind, until the metadata name its new directory
//! ```
//!
//! If a topic's name is so long that nothing can be appended to it, it is cut, as Kafka does.

use std::sync::atomic::{AtomicU64, Ordering};

use types::{DirectoryId, PartitionIndex, TimestampMs, TopicPartition, Uuid};

use crate::disk::NAME_BYTES_MAX;

/// The end of the name of a folder that waits for its removal.
pub(crate) const DELETE_SUFFIX: &str = "-delete";
/// The end of the name of a folder that the metadata does not know.
const STRAY_SUFFIX: &str = "-stray";
/// An empty file in a stray folder that may have the only copy of records.
pub(crate) const KEEP_FILE: &str = "stray-keep";

pub(crate) const FUTURE_SUFFIX: &str = "-future";
pub(crate) const MOVED_SUFFIX: &str = "-moved";

/// Makes names unique that are created within one millisecond.
static RENAME_COUNT: AtomicU64 = AtomicU64::new(0);

/// The name of a folder that is to be deleted.
pub(crate) fn deleted_name(topic_partition: &TopicPartition, now_ms: TimestampMs) -> String {
    unique_name(topic_partition, now_ms, DELETE_SUFFIX)
}

/// The partition in the name of a folder that is to be deleted.
pub(crate) fn parse_deleted_name(name: &str) -> Option<TopicPartition> {
    let (partition, _unique) = name.strip_suffix(DELETE_SUFFIX)?.rsplit_once('.')?;
    TopicPartition::from_dir_name(partition)
}

/// The name of a folder that the metadata does not know; `None` if it would be too long. A folder with this name may
/// already exist.
pub(crate) fn stray_name(topic_partition: &TopicPartition) -> Option<String> {
    let name = format!("{topic_partition}{STRAY_SUFFIX}");
    (name.len() <= NAME_BYTES_MAX).then_some(name)
}

/// Like [`stray_name`], but unique.
pub(crate) fn unique_stray_name(topic_partition: &TopicPartition, now_ms: TimestampMs) -> String {
    unique_name(topic_partition, now_ms, STRAY_SUFFIX)
}

/// The partition index in the name of a stray folder, and the part that makes the name unique. That part is empty in
/// the first name that a partition's strays get, and sorts by time in the others.
pub(crate) fn parse_stray_name(name: &str) -> Option<(PartitionIndex, &str)> {
    let (_topic, tail) = name.strip_suffix(STRAY_SUFFIX)?.rsplit_once('-')?;
    let (index, unique) = tail.split_once('.').unwrap_or((tail, ""));
    Some((index.parse().ok()?, unique))
}

/// The name of a folder of a move, with the ID of the move's other directory. The topic is never cut.
pub(crate) fn move_name(
    topic_partition: &TopicPartition,
    other: DirectoryId,
    suffix: &str,
) -> String {
    let id = u128::from_be_bytes(*other.0.as_bytes());
    format!("{topic_partition}.{id:032x}{suffix}")
}

/// The inverse of [`move_name`].
pub(crate) fn parse_move_name(name: &str, suffix: &str) -> Option<(TopicPartition, DirectoryId)> {
    let (partition, id) = name.strip_suffix(suffix)?.rsplit_once('.')?;
    let id = u128::from_str_radix(id, 16)
        .ok()
        .filter(|_| id.len() == 32)?;
    Some((
        TopicPartition::from_dir_name(partition)?,
        DirectoryId(Uuid::from_bytes(id.to_be_bytes())),
    ))
}

/// Kafka's format: 32 hexadecimal digits, and the topic cut so that the name fits.
fn unique_name(topic_partition: &TopicPartition, now_ms: TimestampMs, suffix: &str) -> String {
    let count = RENAME_COUNT.fetch_add(1, Ordering::Relaxed);
    let partition = topic_partition.partition;
    let tail = format!("-{partition}.{now_ms:016x}{count:016x}{suffix}");
    let topic = &*topic_partition.topic;
    // The folder may not be Kafka's, and have letters of several bytes in its name.
    let room = topic.floor_char_boundary(NAME_BYTES_MAX.saturating_sub(tail.len()));
    format!("{}{tail}", &topic[..room])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_deleted_and_stray_folders_fit_and_are_no_partition_names() {
        for topic in ["t", &"x".repeat(249), &"é".repeat(124)] {
            for partition in [0, i32::MAX] {
                let tp = TopicPartition::new(topic, partition);
                let (deleted, stray) = (deleted_name(&tp, -1), unique_stray_name(&tp, 1));
                assert_ne!(stray, unique_stray_name(&tp, 1));
                for name in [deleted, stray].into_iter().chain(stray_name(&tp)) {
                    assert!(name.len() <= NAME_BYTES_MAX, "{name}");
                    assert_eq!(TopicPartition::from_dir_name(&name), None);
                }
            }
        }
    }

    #[test]
    fn a_stray_folder_keeps_its_name_if_that_is_short_enough() {
        let stray = |length: usize| stray_name(&TopicPartition::new("x".repeat(length), 0));
        assert_eq!(stray(3).as_deref(), Some("xxx-0-stray"));
        assert!(stray(247).is_some_and(|name| name.len() == 255));
        assert_eq!(stray(248), None);
    }
}
