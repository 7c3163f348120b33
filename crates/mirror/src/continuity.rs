//! Checks that a mirror topic is a prefix of its source, so that appending to it cannot mix two histories.

use std::collections::BTreeMap;

use client::IsolationLevel;
use client::consumer::SliceRequest;
use client::mirror_append::MirrorAppendOutcome;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use protocol::mirror_batch::{self, NO_EPOCH};
use protocol::records::Batch;
use tokio::sync::OnceCell;
use types::{ErrorCode, Offset, TopicPartition};

use crate::formats::CopyPosition;
use crate::mirror_topic::{self, AT_ONCE, AppendContent, MirrorLink};
use crate::pair::{PartitionEndpoint, topic_id};
use crate::records::{PositionedRecord, PositionedRecords};
use crate::topics::TopicToCopy;
use crate::{AliasedCluster, ClusterPair, Error, Result, journal};

/// A partition in both clusters.
#[derive(Clone, Debug)]
pub(crate) struct MirroredPartition {
    pub(crate) source: PartitionEndpoint,
    pub(crate) target: PartitionEndpoint,
}

impl MirroredPartition {
    /// The partitions of these topics. Fails if the target lacks one.
    pub(crate) fn all_of(pair: &ClusterPair, topics: &[TopicToCopy]) -> Result<Vec<Self>> {
        let partitions = topics.iter().flat_map(|topic| {
            PartitionEndpoint::all_of(&topic.source).map(|source| {
                let copy = topic.target.as_ref();
                let target =
                    copy.and_then(|copy| PartitionEndpoint::of(copy, source.partition.index));
                let (alias, name) = (&pair.target.alias, source.name());
                let target = target.ok_or_else(|| Error::State(format!("{alias} lacks {name}")))?;
                Ok(Self { source, target })
            })
        });
        partitions.collect()
    }

    /// The source's leader epoch in a position, if that is about these topics and ends at `end`.
    pub(crate) fn stored_epoch(&self, position: &CopyPosition, end: Offset) -> Option<i32> {
        let ids = (topic_id(&self.source.topic), topic_id(&self.target.topic));
        let is_current = (&position.source_id, &position.target_id) == (&ids.0, &ids.1);
        position
            .leader_epoch
            .filter(|_| is_current && position.copied_end() == end)
    }
}

/// What a log has at one offset.
#[derive(Debug)]
enum LogContent {
    /// The batch that spans the offset. It may have no record there.
    Batch(Batch),
    /// A transaction marker, or an aborted record.
    Hidden,
    /// Compaction or retention has removed the batch.
    Removed,
}

impl LogContent {
    async fn read(
        side: &AliasedCluster,
        endpoint: &PartitionEndpoint,
        offset: Offset,
    ) -> Result<Self> {
        let asked = [SliceRequest {
            topic: endpoint.topic.clone(),
            partition: endpoint.partition.index,
            offset,
            bytes_max: 1,
        }];
        let (leader, committed) = (
            endpoint.require_leader(side)?,
            IsolationLevel::ReadCommitted,
        );
        let fetched = side.client().fetch_once(leader, &asked, committed, 1).await;
        let slice = match fetched.map_err(side.blame())?.slices.pop() {
            Some((_, Err(error))) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                return Ok(Self::Removed);
            }
            Some((_, slice)) => slice.map_err(side.blame())?,
            None => client::consumer::Slice::default(),
        };
        let (alias, name) = (&side.alias, endpoint.name());
        let unreadable = || {
            Error::State(format!(
                "{alias}: offset {offset} of {name} cannot be read yet"
            ))
        };
        if slice.span.ok_or_else(unreadable)?.start > offset {
            return Ok(Self::Removed);
        }
        let mut batches = slice.batches.into_iter();
        let batch = batches.find(|batch| batch.span().contains(&offset));
        Ok(batch.map_or(Self::Hidden, |batch| Self::Batch(batch.into_batch())))
    }

    /// `None` unless a mirror has written it.
    fn source_epoch(&self) -> Option<i32> {
        match self {
            Self::Batch(batch) => mirror_batch::source_epoch(&batch.header),
            Self::Hidden | Self::Removed => None,
        }
    }

    fn record(&self, offset: Offset) -> Result<Option<PositionedRecord>> {
        let Self::Batch(batch) = self else {
            return Ok(None);
        };
        let mut records = PositionedRecords::of(batch)?;
        let found = records.find(|record| !record.as_ref().is_ok_and(|it| it.offset != offset));
        found.transpose()
    }
}

/// Whether the two logs cannot have had the same record at this offset. Each cluster compacts by itself.
fn differ(original: &LogContent, copy: &LogContent, offset: Offset) -> Result<bool> {
    Ok(match (original.record(offset)?, copy.record(offset)?) {
        (Some(original), Some(copy)) => !copy.is_copy_of(&original),
        (Some(_), None) => match copy {
            LogContent::Batch(batch) => mirror_batch::is_gap(&batch.header),
            LogContent::Hidden => true,
            LogContent::Removed => false,
        },
        (None, Some(_)) => matches!(original, LogContent::Hidden),
        (None, None) => false,
    })
}

/// Fails with [`Error::Diverged`] unless the source still has the history that the copy has before `end`. The result holds for
/// the source's leader epoch in `partition`. `stored_epoch` is a leader epoch under which the source had that history.
///
/// Returns the source's log start offset.
pub(crate) async fn check(
    pair: &ClusterPair,
    partition: &MirroredPartition,
    end: Offset,
    stored_epoch: Option<i32>,
) -> Result<Offset> {
    let (side, source, name) = (&pair.source, &partition.source, partition.source.name());
    let diverged = |what: String| Err(Error::Diverged(format!("{name} in {} {what}", side.alias)));
    let (leader, alias) = (&source.partition, &side.alias);
    source.require_leader(side)?;
    let bounds = side.bounds(&name, IsolationLevel::ReadUncommitted).await?;
    if bounds.start >= end {
        return Ok(bounds.start);
    }
    let copy = LogContent::read(&pair.target, &partition.target, end - 1).await?;
    let batch_epoch = copy.source_epoch().filter(|epoch| *epoch != NO_EPOCH);
    let epoch = batch_epoch.or(stored_epoch).or(copy.source_epoch());
    let require_current_leader = || {
        if epoch.is_some_and(|epoch| (0..epoch).contains(&leader.leader_epoch)) {
            return Err(Error::State(format!(
                "{alias}: {name} has an older leader epoch than its copy; if {alias} was restored, run `kcli mirror resync`"
            )));
        }
        Ok(())
    };
    if bounds.end < end {
        // A deposed leader, or a new one whose high watermark lags, proves nothing.
        require_current_leader()?;
        let log_end = epoch_end(side, source, leader.leader_epoch).await?;
        if log_end.is_some_and(|(_, log_end)| log_end >= end) {
            return Err(Error::State(format!(
                "{alias}: {name} is not committed up to offset {end} yet"
            )));
        }
        return diverged(format!(
            "ends at offset {}, and its copy at {end}",
            bounds.end
        ));
    }
    let original = LogContent::read(side, source, end - 1).await?;
    if differ(&original, &copy, end - 1)? {
        return diverged(format!("differs from its copy at offset {}", end - 1));
    }
    // No producer has replaced a mirrored batch, nor any before it. This is how a reversed flow begins.
    if original.source_epoch().is_some() {
        return Ok(bounds.start);
    }
    require_current_leader()?;
    let Some(epoch) = epoch else {
        return match (original, copy) {
            (LogContent::Removed, LogContent::Batch(_) | LogContent::Hidden) => Ok(bounds.start),
            _ => diverged(format!(
                "cannot be shown to equal its copy before offset {end}"
            )),
        };
    };
    if epoch < leader.leader_epoch
        && let Some((found, found_end)) = epoch_end(side, source, epoch).await?
        && (found_end < end || (batch_epoch.is_some() && (0..epoch).contains(&found)))
    {
        return diverged("has lost records that its copy has".to_owned());
    }
    Ok(bounds.start)
}

/// The leader's last epoch up to this one, and where it ends. `None` if the leader does not know that.
async fn epoch_end(
    side: &AliasedCluster,
    source: &PartitionEndpoint,
    epoch: i32,
) -> Result<Option<(i32, Offset)>> {
    if epoch < 0 {
        return Ok(None);
    }
    match side
        .client()
        .epoch_and_end(&source.name(), &source.partition, epoch)
        .await
    {
        Err(client::Error::Unsupported { .. }) => Ok(None),
        ended => Ok(Some(ended.map_err(side.blame())?).filter(|(_, end)| *end >= 0)),
    }
}

/// Fails unless each copy has all records of a source that ends at these offsets. Trims the copies to the source's start.
pub(crate) async fn require_complete(
    pair: &ClusterPair,
    topics: &[TopicToCopy],
    ends: &BTreeMap<TopicPartition, Offset>,
) -> Result<()> {
    let positions = &LazyPositions::new();
    let checks = stream::iter(MirroredPartition::all_of(pair, topics)?).map(async |partition| {
        let (target, name) = (&partition.target, partition.source.name());
        let link = MirrorLink::to(&pair.source, &partition.source.topic);
        let end = mirror_topic::require_end(&pair.target, target, &link).await?;
        let start = check_stored(pair, &partition, end, positions).await?;
        let trim = AppendContent::LogStart(start);
        if ends.get(&name) != Some(&end)
            || mirror_topic::append(&pair.target, target, &link, end, trim).await?
                != MirrorAppendOutcome::Appended
        {
            return Err(Error::State(format!(
                "{name} is copied only up to offset {end}"
            )));
        }
        Ok(())
    });
    checks.buffer_unordered(AT_ONCE).try_collect().await
}

/// A flow's stored positions, which are read when they are first needed.
pub(crate) type LazyPositions = OnceCell<BTreeMap<TopicPartition, CopyPosition>>;

/// As [`check`], for a caller that does not run the flow. The position topic is read only if the logs prove nothing.
pub(crate) async fn check_stored(
    pair: &ClusterPair,
    partition: &MirroredPartition,
    end: Offset,
    positions: &LazyPositions,
) -> Result<Offset> {
    let checked = Box::pin(check(pair, partition, end, None)).await;
    if !matches!(checked, Err(Error::Diverged(_))) {
        return checked;
    }
    let read = || {
        Box::pin(journal::positions(
            &pair.target,
            &pair.source.alias,
            &pair.rules,
        ))
    };
    let positions = positions.get_or_try_init(read).await?;
    let position = positions.get(&partition.source.name());
    match position.and_then(|position| partition.stored_epoch(position, end)) {
        Some(epoch) => Box::pin(check(pair, partition, end, Some(epoch))).await,
        None => checked,
    }
}
