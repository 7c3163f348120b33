//! Reading a partition: offsets, epochs, and a reader for its records.

use std::sync::Arc;

use metadata::{TieredState, TieringMode};
use replication::{LeaderState, ReplicaRole};
use storage::ReplicaDuty;
use storage::{LogReader, ProducerDescription};
use types::{LeaderEpoch, NodeId, Offset};

use super::lost_ranges::LostRanges;
use super::{Partition, State};
use crate::fetch_session::{FetchWait, IdlePartitionWatch};

/// Why this broker does not serve the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PartitionAccessError {
    /// Another broker leads it.
    NotLeader,
    /// The replica's log directory has failed.
    Stopped,
    /// The caller knows an older epoch than ours: it must refresh its metadata.
    OlderEpoch,
    /// The caller knows a newer epoch than ours: we have not heard of it yet.
    NewerEpoch,
}

/// A partition's offsets at one moment, and a reader of the log as it was then.
#[derive(Clone, Debug)]
pub(crate) struct PartitionReadView {
    pub(crate) reader: LogReader,
    /// See [`Partition::tiered_pointer`].
    pub(crate) tiered: Option<Arc<TieredState>>,
    /// The log start offset that clients see. That of a tiered partition may briefly exceed the high watermark.
    pub(crate) log_start_offset: Offset,
    pub(crate) last_stable_offset: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) log_end_offset: Offset,
    pub(crate) leader_epoch: LeaderEpoch,
    /// Whether "latest" may be answered: the high watermark has reached this epoch's start (KIP-207).
    /// Never on a follower.
    pub(crate) is_latest_known: bool,
    /// Whether this broker leads the partition, or reads as one of its followers.
    pub(crate) is_leader: bool,
    /// Whether this is a follower without a stream from its leader.
    pub(crate) is_disconnected: bool,
    /// What `reader` would skip, although it is unknown.
    pub(crate) gaps: LostRanges,
    /// Whether consumers may read here.
    may_serve: bool,
}

impl PartitionReadView {
    fn for_clients(self) -> Result<Self, PartitionAccessError> {
        if self.may_serve {
            Ok(self)
        } else {
            Err(PartitionAccessError::Stopped)
        }
    }

    /// Where the log on this broker's disk starts.
    pub(crate) fn local_start_offset(&self) -> Offset {
        self.reader.log_start_offset()
    }

    /// Whether this offset has to be read from the bucket.
    pub(crate) fn is_remote(&self, offset: Offset) -> bool {
        (self.log_start_offset..self.local_start_offset()).contains(&offset)
    }

    /// Whether any offset has to be read from the bucket.
    pub(crate) fn has_remote(&self) -> bool {
        self.is_remote(self.log_start_offset)
    }

    /// A reader without the deleted records that are still on the disk.
    pub(crate) fn visible_reader(&self) -> LogReader {
        self.reader.clone().starting_at(self.log_start_offset)
    }
}

/// The largest epoch that is not above the one asked for, and where it ends (exclusive).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EpochEnd {
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) end_offset: Offset,
}

impl Partition {
    /// The pointer into the bucket, if its mode is [`TieringMode::Tiered`]. Clients never read a copy.
    pub(crate) fn tiered_pointer(&self) -> Option<Arc<TieredState>> {
        self.tiered_state()
            .filter(|pointer| pointer.mode == TieringMode::Tiered)
    }

    /// The log start offset that clients see, given the local one.
    pub(crate) fn visible_start(&self, local_start_offset: Offset) -> Offset {
        self.tiered_pointer()
            .map_or(local_start_offset, |pointer| pointer.start_offset)
    }

    /// The partition's offsets, if this broker leads it. `current` is the epoch that the client believes
    /// in, `NONE` if it does not care.
    ///
    /// # Errors
    /// See [`PartitionAccessError`].
    pub(crate) fn readable(
        &self,
        current: LeaderEpoch,
    ) -> Result<PartitionReadView, PartitionAccessError> {
        let state = self.state.lock();
        state.leader_in(current)?;
        self.look(&state, current)?.for_clients()
    }

    /// The same, also where this broker follows: consumers may read from the nearest replica what it
    /// knows to be committed (KIP-392). Its high watermark lags behind the leader's.
    ///
    /// # Errors
    /// See [`PartitionAccessError`]; `NotLeader` while the partition has no leader, and while its log is cut to the leader's.
    pub(crate) fn readable_anywhere(
        &self,
        current: LeaderEpoch,
    ) -> Result<PartitionReadView, PartitionAccessError> {
        let state = self.state.lock();
        if let ReplicaRole::Follower(follower) = state.replica.role()
            && follower.leader().is_none()
        {
            return Err(PartitionAccessError::NotLeader);
        }
        self.look(&state, current)?.for_clients()
    }

    /// The partition as it stands here, leader or not: for comparing replicas. `None` if its log
    /// directory has failed.
    pub(crate) fn inspect(&self) -> Option<PartitionReadView> {
        let state = self.state.lock();
        self.look(&state, LeaderEpoch::NONE).ok()
    }

    /// The producers in this replica's log, on the leader and on followers (KIP-664).
    ///
    /// # Errors
    /// See [`PartitionAccessError`]; `NotLeader` while the log is truncated to the leader's.
    pub(crate) fn producers(&self) -> Result<Vec<ProducerDescription>, PartitionAccessError> {
        let state = self.state.lock();
        self.look(&state, LeaderEpoch::NONE)?;
        drop(state);
        Ok(self.log.lock().producers())
    }

    /// End (exclusive) of what `read_committed` consumers may read here, leader or not. `None` where
    /// [`inspect`](Self::inspect) has nothing.
    #[cfg(test)]
    pub(crate) fn last_stable_offset(&self) -> Option<Offset> {
        Some(self.inspect()?.last_stable_offset)
    }

    /// In-sync followers that are known to have everything below `offset`, with their log end offsets.
    /// Empty where this broker does not lead.
    pub(crate) fn followers_with(&self, offset: Offset) -> Vec<(NodeId, Offset)> {
        let state = self.state.lock();
        let Some(leading) = state.replica.leading() else {
            return Vec::new();
        };
        let isr = &leading.leader.registration().isr;
        let followers = leading.leader.followers();
        let known =
            followers.filter_map(|(node, progress)| Some((node, progress.log_end_offset()?)));
        known
            .filter(|(node, log_end_offset)| isr.contains(node) && *log_end_offset >= offset)
            .collect()
    }

    fn look(
        &self,
        state: &State,
        current: LeaderEpoch,
    ) -> Result<PartitionReadView, PartitionAccessError> {
        let leader = match state.replica.role() {
            ReplicaRole::Leader(leading) => Some(&*leading.leader),
            ReplicaRole::Follower(_) => None,
            ReplicaRole::Stopped(_) => return Err(PartitionAccessError::Stopped),
        };
        if state.health.is_suspended {
            return Err(PartitionAccessError::Stopped);
        }
        let leader_epoch = state.replica.leader_epoch();
        check_epoch(current, leader_epoch)?;
        if state.is_cutting {
            return Err(PartitionAccessError::NotLeader);
        }
        let log = self.log.lock();
        // A leader raises the local start offset after the commit, so a pointer that is read under the lock covers it.
        let tiered = self.tiered_pointer();
        Ok(PartitionReadView {
            reader: log.reader(),
            log_start_offset: tiered
                .as_ref()
                .map_or(log.log_start_offset(), |pointer| pointer.start_offset),
            tiered,
            last_stable_offset: log.last_stable_offset(state.replica.high_watermark()),
            high_watermark: state.replica.high_watermark(),
            log_end_offset: log.log_end_offset(),
            leader_epoch,
            is_latest_known: leader.is_some_and(LeaderState::may_answer_latest),
            is_leader: leader.is_some(),
            is_disconnected: matches!(state.replica.role(), ReplicaRole::Follower(follower) if follower.session().is_none()),
            gaps: LostRanges::of(&log),
            may_serve: log.state_without_segments().allows(ReplicaDuty::Serve),
        })
    }

    /// Where an epoch ends in this leader's log; `NONE` and -1 for an epoch newer than all.
    ///
    /// # Errors
    /// See [`PartitionAccessError`].
    pub(crate) fn epoch_end(
        &self,
        current: LeaderEpoch,
        asked: LeaderEpoch,
    ) -> Result<EpochEnd, PartitionAccessError> {
        let state = self.state.lock();
        state.leader_in(current)?;
        let (leader_epoch, end_offset) = self.log.lock().end_offset_for_epoch(asked);
        Ok(EpochEnd {
            leader_epoch,
            end_offset,
        })
    }

    /// Another fetch watches the partition, unless it has something to look at already: the partition is
    /// not in that leader epoch any more, or the high watermark is beyond what the fetch has seen.
    ///
    /// Returns whether it watches; [`Partition::unwatch`] must follow.
    pub(crate) fn watch(
        &self,
        wait: &Arc<FetchWait>,
        leader_epoch: LeaderEpoch,
        seen_high_watermark: Offset,
    ) -> bool {
        let mut state = self.state.lock();
        let is_unchanged = state.is_at(leader_epoch, seen_high_watermark);
        if is_unchanged {
            state.watchers.add(Arc::clone(wait));
        }
        is_unchanged
    }

    /// The same for a `read_committed` fetch, which has seen this last stable offset.
    pub(crate) fn watch_stable(
        &self,
        wait: &Arc<FetchWait>,
        leader_epoch: LeaderEpoch,
        seen_offset: Offset,
    ) -> bool {
        let mut state = self.state.lock();
        let high_watermark = state.replica.high_watermark();
        state.serves_in(leader_epoch)
            && !state.is_cutting
            && state.stable_watchers.add(wait, seen_offset, high_watermark)
    }

    /// Like [`watch`](Self::watch), for a fetch session that stops reading the partition. It needs no `unwatch`.
    pub(crate) fn watch_idle(
        &self,
        watch: &Arc<IdlePartitionWatch>,
        leader_epoch: LeaderEpoch,
        seen_high_watermark: Offset,
    ) -> bool {
        let mut state = self.state.lock();
        let is_unchanged = state.is_at(leader_epoch, seen_high_watermark);
        if is_unchanged {
            state.watchers.add_idle(watch);
        }
        is_unchanged
    }

    /// The fetch goes on.
    pub(crate) fn unwatch(&self, wait: &Arc<FetchWait>) {
        let mut state = self.state.lock();
        state.watchers.remove(wait);
        state.stable_watchers.remove(wait);
    }
}

impl State {
    fn is_at(&self, leader_epoch: LeaderEpoch, high_watermark: Offset) -> bool {
        self.serves_in(leader_epoch) && self.replica.high_watermark() == high_watermark
    }

    fn serves_in(&self, leader_epoch: LeaderEpoch) -> bool {
        !matches!(self.replica.role(), ReplicaRole::Stopped(_))
            && self.replica.leader_epoch() == leader_epoch
    }

    /// Checks that this broker leads in the epoch `current`. As in Kafka a follower reports a wrong epoch first, which
    /// tells the client whose metadata is stale.
    fn leader_in(&self, current: LeaderEpoch) -> Result<(), PartitionAccessError> {
        let leader = self.leader().map(drop);
        if !matches!(leader, Err(PartitionAccessError::Stopped)) {
            check_epoch(current, self.replica.leader_epoch())?;
        }
        leader
    }

    /// The leader's view, or why this broker does not answer for the partition.
    pub(super) fn leader(&self) -> Result<&LeaderState, PartitionAccessError> {
        match self.replica.role() {
            _ if self.health.is_suspended => Err(PartitionAccessError::Stopped),
            ReplicaRole::Leader(leading) => Ok(&leading.leader),
            ReplicaRole::Follower(_) => Err(PartitionAccessError::NotLeader),
            ReplicaRole::Stopped(_) => Err(PartitionAccessError::Stopped),
        }
    }
}

fn check_epoch(asked: LeaderEpoch, ours: LeaderEpoch) -> Result<(), PartitionAccessError> {
    if !asked.is_known() || asked == ours {
        return Ok(());
    }
    Err(if asked < ours {
        PartitionAccessError::OlderEpoch
    } else {
        PartitionAccessError::NewerEpoch
    })
}
