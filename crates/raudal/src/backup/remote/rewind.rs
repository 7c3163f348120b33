//! Finds the time up to which the restore is complete, and the groups that have committed offsets after it.

use std::collections::BTreeSet;
use std::time::Duration;

use bucket::{BucketClient, Error, if_intact};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use metadata::backup::MetadataBackup;
use metadata::{MetadataImage, TieringMode};
use protocol::Message as _;
use protocol::data::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::data::offset_commit::OffsetCommitKey;
use protocol::records::{BatchError, split_batches};
use protocol::wire::Reader;
use tiering::names::{RESTORE_POINTS_SUFFIX, backup_prefix};
use tiering::{BrokerRestorePoints, ClusterRestorePoints, PartitionFolder};
use types::{OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_STATE_TOPIC, TimestampMs, is_internal_topic};

use super::notify;
use super::partitions::RestoredPartition;
use super::pointer::enabling_config;

const CONCURRENT_PARTITIONS_MAX: usize = 8;
/// The largest uncompressed batch of `__consumer_offsets` that is read.
const BATCH_BYTES_MAX: usize = 128 << 20;

/// What the report says about the rewind of groups.
pub(super) struct RewindAdvice<'a> {
    /// For each of the users' topics in the bucket, the partition that is complete up to the earliest time. They are in
    /// the order of these times, and there is at least one.
    pub(super) limits: Vec<&'a RestoredPartition<'a>>,
    transaction_timeout_ms: i64,
    /// The groups whose restored offsets may be ahead of their restored output.
    pub(super) groups: BTreeSet<String>,
    /// Whether the same holds for groups whose names are unknown, such as share groups.
    pub(super) has_other_groups: bool,
}

/// Must precede the search for manifests, so that a running cluster's points are not newer than those.
pub(super) async fn read_restore_points(
    client: &BucketClient,
    backup: &MetadataBackup,
    generation: i64,
) -> Result<ClusterRestorePoints, Error> {
    let prefix = backup_prefix(backup.image.cluster_id().unwrap_or_default(), generation);
    let mut brokers = Vec::new();
    for object in client.list(&prefix).await? {
        if object.name.ends_with(RESTORE_POINTS_SUFFIX) {
            let bytes = if_intact(client.get(&object.name).await, &mut Vec::new())?;
            match BrokerRestorePoints::decode(&bytes.unwrap_or_default()) {
                Ok(points) => brokers.push(points),
                Err(error) => notify(&format!("warning: skipping {}: {error}", object.name)),
            }
        }
    }
    Ok(ClusterRestorePoints::new(
        brokers,
        backup.image.offset(),
        backup.taken_ms,
    ))
}

/// The points reveal a lost manifest. Their times replace those of the records, which producers choose.
pub(super) fn apply_restore_points(
    points: &ClusterRestorePoints,
    found: &mut RestoredPartition<'_>,
) {
    let key = (found.topic.id(), found.index);
    let end_offset = found.state.map_or(0, |state| state.end_offset);
    if let Some(time) = points.complete_until(key, end_offset) {
        found.complete_until = if found.problems.is_empty() {
            Some(time)
        } else {
            found.complete_until.min(Some(time))
        };
    }
    let last = points.uploaded_end(key) - 1;
    if end_offset <= last
        && found
            .state
            .is_none_or(|state| state.mode != TieringMode::Disabled)
    {
        found.lost_segment_count += usize::from(found.records().is_some());
        let problem = format!(
            "offsets {end_offset} to {last}: they were uploaded, but no readable manifest has them"
        );
        found.problems.push(problem);
    }
}

impl<'a> RewindAdvice<'a> {
    /// `None` if the bucket has none of the users' topics.
    pub(super) async fn find(
        client: &BucketClient,
        image: &MetadataImage,
        partitions: &'a [RestoredPartition<'a>],
        transaction_timeout: Duration,
    ) -> Result<Option<Self>, Error> {
        let mut advice = Self {
            limits: limits(image, partitions),
            transaction_timeout_ms: transaction_timeout
                .as_millis()
                .try_into()
                .unwrap_or(i64::MAX),
            groups: BTreeSet::new(),
            has_other_groups: false,
        };
        let Some(earliest) = advice.limits.first() else {
            return Ok(None);
        };
        let (complete_until, rewind_ms) = (earliest.complete_until, advice.rewind_ms(earliest));
        // A transaction's marker follows all of its records, so the last timestamp needs no margin unless a marker is lost.
        let ahead = |topic: &'static str| {
            partitions.iter().filter(move |found| {
                let is_later = found.last_timestamp >= complete_until.or(Some(0));
                &**found.topic.name() == topic && (is_later || !found.cut_transactions.is_empty())
            })
        };
        advice.has_other_groups = ahead(SHARE_STATE_TOPIC).next().is_some();
        let cluster_id = image.cluster_id().unwrap_or_default();
        let mut searches = stream::iter(ahead(OFFSETS_TOPIC))
            .map(|found| async move {
                let groups = groups_since(client, cluster_id, found, rewind_ms).await;
                if_intact(groups, &mut Vec::new())
            })
            .buffer_unordered(CONCURRENT_PARTITIONS_MAX);
        while let Some(groups) = searches.try_next().await? {
            advice.has_other_groups |= groups.is_none();
            advice.groups.extend(groups.unwrap_or_default());
        }
        drop(searches);
        Ok(Some(advice))
    }

    /// The time before which no offset commit depends on the partition's lost records. A transaction can commit offsets
    /// before it appends its last record, so the longest transaction is subtracted.
    pub(super) fn rewind_ms(&self, found: &RestoredPartition<'_>) -> TimestampMs {
        let complete_until = found.complete_until.unwrap_or(0);
        (complete_until.saturating_sub(self.transaction_timeout_ms)).max(0)
    }
}

fn limits<'a>(
    image: &MetadataImage,
    partitions: &'a [RestoredPartition<'a>],
) -> Vec<&'a RestoredPartition<'a>> {
    let topics = partitions.chunk_by(|a, b| a.topic.id() == b.topic.id());
    let in_bucket = topics.filter(|all| {
        let name: &str = all[0].topic.name();
        let is_enabled = enabling_config(image, name).is_none()
            || all.iter().any(|found| found.records().is_some());
        is_enabled && !is_internal_topic(name) && name != SCHEMAS_TOPIC
    });
    let limiting = in_bucket.filter_map(|all| all.iter().min_by_key(|found| found.complete_until));
    let mut limiting = Vec::from_iter(limiting);
    limiting.sort_by_key(|found| found.complete_until);
    limiting
}

/// The groups with a commit at or after `since_ms` in one partition of `__consumer_offsets`. Only such chunks are downloaded.
async fn groups_since(
    client: &BucketClient,
    cluster_id: &str,
    found: &RestoredPartition<'_>,
    since_ms: TimestampMs,
) -> Result<BTreeSet<String>, Error> {
    let folder = PartitionFolder {
        cluster_id,
        folder: found.state.unwrap_or_default().folder,
        partition: found.index,
    };
    let (segments, mut groups) = (found.commit_segments.iter(), BTreeSet::new());
    for segment in segments.filter(|segment| segment.max_timestamp >= since_ms) {
        let name = folder.name(segment.log());
        let index = client.segment_index(&folder, segment).await?;
        let chunks = index.chunks_from(0).iter();
        for chunk in chunks.filter(|chunk| chunk.max_timestamp >= since_ms) {
            let batches = client.get_range(&name, chunk.positions.clone()).await?;
            add_groups(batches, since_ms, &mut groups)
                .map_err(|error| Error::Corrupt(error.to_string()))?;
        }
    }
    Ok(groups)
}

fn add_groups(
    batches: Bytes,
    since_ms: TimestampMs,
    groups: &mut BTreeSet<String>,
) -> Result<(), BatchError> {
    for batch in split_batches(batches) {
        let batch = batch?;
        if batch.header.is_control() || batch.header.max_timestamp < since_ms {
            continue;
        }
        for record in batch.records(BATCH_BYTES_MAX)? {
            let record = record?;
            groups.extend(record.value.and(record.key).and_then(committing_group));
        }
    }
    Ok(())
}

/// `None` unless the key is that of an offset commit.
fn committing_group(key: Bytes) -> Option<String> {
    let mut reader = Reader::new(key);
    let commits = [
        OffsetCommitKey::RECORD_TYPE,
        LegacyOffsetCommitKey::RECORD_TYPE,
    ];
    reader.i16().ok().filter(|kind| commits.contains(kind))?;
    let key = OffsetCommitKey::decode(&mut reader, 0).ok()?;
    Some(key.group.to_string())
}
