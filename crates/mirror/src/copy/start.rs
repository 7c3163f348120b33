//! Starts the lane of a partition: asks both clusters where they are, and compares them.

use std::ops::Range;
use std::sync::Arc;

use client::IsolationLevel;
use client::metadata::{Partition, Topic};
use client::producer::Appender;
use types::{Offset, TopicPartition};

use super::lane::Lane;
use super::resume::{Family, Known, resume};
use crate::anchors::{Anchor, Anchors};
use crate::board::{Board, Track};
use crate::formats::Position;
use crate::stretch::Stretch;
use crate::topics::Route;
use crate::{Error, Pair, Result, Side};

/// What the failures of a partition say.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Doubts {
    /// The source had no such offset.
    pub(super) is_out_of_range: bool,
    /// The target keeps refusing the sequence: it remembers a batch that its log no longer has.
    pub(super) is_sequence_lost: bool,
}

/// A partition's topic and leader in one cluster.
#[derive(Clone, Debug)]
pub(super) struct End {
    pub(super) topic: Arc<Topic>,
    pub(super) partition: Partition,
}

impl End {
    async fn find(side: &Side, partition: &TopicPartition) -> Result<Self> {
        let found = side.topic(&partition.topic).await?.and_then(|topic| {
            let partition = topic.partition(partition.partition)?.clone();
            Some(Self { topic, partition })
        });
        let lacks = |what| Error::State(format!("{}: {partition} {what}", side.alias));
        let found = found.ok_or_else(|| lacks("does not exist"))?;
        match found.partition.has_leader() {
            true => Ok(found),
            false => Err(lacks("has no leader")),
        }
    }

    /// Whether the topic is another than the one with this id.
    fn replaces(&self, id: Option<&String>) -> bool {
        id.is_some_and(|id| Some(id) != self.id().as_ref() && self.id().is_some())
    }

    /// Brokers before 2.8 tell none.
    fn id(&self) -> Option<String> {
        (!self.topic.id.is_zero()).then(|| self.topic.id.to_string())
    }
}

/// A lane that is ready to fetch.
#[derive(Debug)]
pub(super) struct Started {
    pub(super) lane: Lane,
    pub(super) source: End,
    pub(super) target: End,
    pub(super) appender: Appender,
    /// Whether the source's log begins after the position.
    pub(super) has_skipped: bool,
    pub(super) position: Position,
}

/// One try to start a partition.
pub(super) struct Start {
    pub(super) pair: Pair,
    /// The target, over the connections for records.
    pub(super) writing: Side,
    pub(super) board: Arc<Board>,
    pub(super) partition: TopicPartition,
    pub(super) route: Route,
    pub(super) doubts: Doubts,
}

impl Start {
    /// `reading` is the source over the connections for records, which learn the partition's leader here.
    pub(super) async fn run(self, reading: &Side) -> Result<Started> {
        let (pair, partition) = (&self.pair, &self.partition);
        let remote = pair.remote(partition);
        let source = End::find(reading, partition).await?;
        let target = End::find(&self.writing, &remote).await?;
        // The target first: all that it has then lies within the source's bounds.
        let there = pair
            .target
            .bounds(&remote, IsolationLevel::ReadUncommitted)
            .await?;
        let here = pair.source_bounds(partition).await?;
        let (known, leader_epoch) = self.known((&source, &target), &here, there.end).await?;
        let upstream = known.anchor.upstream.max(here.start)..here.end;
        let downstream = (known.anchor.downstream - 1).max(there.start)..there.end;
        let originals = Stretch::of_source(pair, partition, upstream);
        let copies = Stretch::of_copy(pair, partition, downstream);
        let family = Family::of(&pair.source.alias);
        let mut resumed = resume(family, known, originals, copies).await?;
        if self.doubts.is_sequence_lost {
            resumed.writer = family.beginning_at(there.end);
        }
        let has_skipped = resumed.anchor.upstream < here.start;
        if has_skipped && resumed.anchor.upstream > 0 {
            self.warn(&format!(
                "offsets {} to {} were deleted in the source, perhaps before they were copied",
                resumed.anchor.upstream,
                here.start - 1
            ));
        }
        if has_skipped {
            resumed.anchor.upstream = here.start;
            // The copy lacks the source's first record, so all that it has is older.
            if !self.route.is_compacted {
                resumed.anchor.downstream = there.end;
            }
        }
        let is_moved = resumed.anchor.upstream != known.anchor.upstream;
        let leader_epoch = match is_moved {
            true => resumed.leader_epoch,
            false => leader_epoch,
        };
        let mut position = Position {
            source_id: source.id(),
            target_id: target.id(),
            ..Position::default()
        };
        position.move_to(resumed.anchor, leader_epoch);
        let appender = self
            .writing
            .client()
            .appender(target.partition.leader)
            .await;
        Ok(Started {
            lane: Lane::new(resumed, leader_epoch, &self.route),
            appender: appender.map_err(self.writing.blame())?,
            source,
            target,
            has_skipped,
            position,
        })
    }

    /// What the stored position says about these two logs, and the source's leader epoch there.
    async fn known(
        &self,
        (source, target): (&End, &End),
        source_bounds: &Range<Offset>,
        target_end: Offset,
    ) -> Result<(Known, i32)> {
        let track = self.board.track(&self.partition, |track| track.clone());
        let from = |anchor: Anchor| Known {
            anchor,
            copied_end: anchor.upstream,
            target_end,
            is_compacted: self.route.is_compacted,
        };
        // Each case follows from the stored position alone, so a start after a kill compares from the same place.
        let begin_again = |anchor| {
            let forget = |track: &mut Track| track.anchors = Anchors::default();
            self.board.track(&self.partition, forget);
            Ok((from(anchor), -1))
        };
        let Some(position) = track.position else {
            return begin_again(Anchor::ORIGIN);
        };
        if target.replaces(position.target_id.as_ref()) {
            self.warn("its copy was created again, and is filled anew");
            return begin_again(Anchor::ORIGIN);
        }
        // MirrorMaker 2 stores only the source's offset. Its last offset sync is near that.
        let copied_end = position.copied_end();
        let synced = track.anchors.last().map(|run| run.end());
        let usable = synced.filter(|it| it.downstream <= target_end && copied_end > 0);
        let anchor = position.anchor().or(usable).unwrap_or(Anchor::ORIGIN);
        let behind_copies = Anchor::new(0, anchor.downstream.min(target_end));
        if source.replaces(position.source_id.as_ref()) {
            self.warn("it was created again; its records follow the old ones");
            return begin_again(behind_copies);
        }
        if anchor.downstream > target_end {
            self.warn(&format!(
                "its copy has lost the offsets from {target_end} on; they are copied again"
            ));
            let earlier = track.anchors.before_downstream(target_end);
            return Ok((from(earlier.unwrap_or(Anchor::ORIGIN)), -1));
        }
        // The epoch is that of the last record. The markers after it may be of a later one, and are read again.
        let leader_epoch = position.leader_epoch.unwrap_or(-1);
        if let Some(end) = self.epoch_end(source, leader_epoch).await?
            && end < copied_end
        {
            if synced.is_some_and(|it| end < it.upstream && it.downstream <= anchor.downstream) {
                self.warn(&format!(
                    "the source has lost its records from offset {end} on; their copies stay"
                ));
            }
            return Ok((from(Anchor::new(end, anchor.downstream)), leader_epoch));
        }
        if self.doubts.is_out_of_range && self.ends_before(copied_end, source_bounds).await? {
            self.warn(&format!(
                "the source ends before offset {copied_end}, and is copied from its start"
            ));
            return begin_again(behind_copies);
        }
        Ok((
            Known {
                copied_end,
                ..from(anchor)
            },
            leader_epoch,
        ))
    }

    /// Where the records of this leader epoch end, if there has been an election since.
    async fn epoch_end(&self, source: &End, leader_epoch: i32) -> Result<Option<Offset>> {
        if leader_epoch < 0 || leader_epoch >= source.partition.leader_epoch {
            return Ok(None);
        }
        let client = self.pair.source.client();
        match client
            .epoch_end(&self.partition, &source.partition, leader_epoch)
            .await
        {
            Ok(end) => Ok((end >= 0).then_some(end)),
            Err(client::Error::Unsupported { .. }) => Ok(None),
            Err(error) => Err(self.pair.source.blame()(error)),
        }
    }

    /// Whether the source ends before this offset, open transactions included.
    async fn ends_before(&self, offset: Offset, bounds: &Range<Offset>) -> Result<bool> {
        if offset <= bounds.end {
            return Ok(false);
        }
        let whole = self
            .pair
            .source
            .bounds(&self.partition, IsolationLevel::ReadUncommitted);
        Ok(whole.await?.end < offset)
    }

    fn warn(&self, what: &str) {
        self.board.warn(format!("{}: {what}", self.partition));
    }
}
