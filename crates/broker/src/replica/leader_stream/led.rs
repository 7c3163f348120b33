//! Reads the partitions that this broker leads for one connection to a follower: from memory, from
//! the page cache if the follower is slightly behind, or from the disk, on the catch-up lane, if it
//! is far behind.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use config::ConfigValue;
use metadata::TieringMode;
use metadata::feature::RaudalVersion;
use replication::LeaderLog;
use replication::{
    AckError, FollowerAck, FollowerRejection, LeaderOffsets, LedPartitions, LogExtent,
    OpenDecision, OpenedPartition, OutboundData, OutboundRecords, PartitionKey, ReadBackoff,
    ReconcileAction, ReplicationLane, SessionId,
};
use rpc::replication::LeaderFrame;
use storage::{LogReader, ReadError, ReadResult};
use tokio::sync::oneshot;
use tracing::{debug, warn};
use types::Offset;

use super::LIMITS;
use crate::partition::{FollowerConnection, LostRanges, Partition, ReplicationPayload};
use crate::replica::ReplicationState;
use crate::replica::bucket::{live_lane, zone_of};
use crate::zones::ZoneRelation;

/// Reads of files in one turn of the connection's task. Each may have to open its file first, which takes 200 µs from the
/// disk, and a follower with a new disk needs one of every partition.
const READS_PER_TURN: usize = 32;

const SKIPS_UPLOADED_KEY: &str = "follower.fetch.last.tiered.offset.enable";

/// A read on its way.
#[derive(Debug)]
struct Reading {
    partition: Arc<Partition>,
    session: SessionId,
    from: Offset,
    /// Where the log ended when the read began.
    log_end_offset: Offset,
    result: oneshot::Receiver<Result<ReadResult, ReadError>>,
}

/// One connection's access to the partitions that this broker leads.
pub(super) struct StreamLeaderPartitions {
    state: Arc<ReplicationState>,
    connection: FollowerConnection,
    zone: ZoneRelation,
    reading: Option<Reading>,
    /// The producer snapshot that a worker is reading.
    producers: Option<oneshot::Receiver<Result<Vec<u8>, ReadBackoff>>>,
    /// Of this turn.
    read_count: usize,
}

impl StreamLeaderPartitions {
    pub(super) fn new(state: Arc<ReplicationState>, connection: FollowerConnection) -> Self {
        Self {
            zone: zone_of(&state, connection.follower),
            state,
            connection,
            reading: None,
            producers: None,
            read_count: 0,
        }
    }

    /// Other tasks have run.
    pub(super) fn begin_turn(&mut self) {
        self.read_count = 0;
    }

    /// Counts the records of a frame that goes to the follower.
    pub(super) fn on_frame(&self, frame: &LeaderFrame) {
        self.state
            .core
            .zones
            .traffic
            .replication
            .add(self.zone, frame.record_bytes());
    }

    pub(super) fn connection(&self) -> &FollowerConnection {
        &self.connection
    }

    /// Whether the follower is still the process that the connection was made to.
    pub(super) fn is_same_process(&self) -> bool {
        let image = self.state.core.image();
        let broker = image.broker(self.connection.follower);
        broker.is_some_and(|broker| broker.epoch == self.connection.broker_epoch)
    }

    /// The lane that should carry the partition instead of this one. The catch-up lane keeps it until its follower is near.
    fn other_live_lane(&self, partition: &Partition) -> Option<ReplicationLane> {
        let (own, follower) = (self.connection.lane, self.connection.follower);
        Some(live_lane(&self.state, partition, follower, self.zone))
            .filter(|lane| own.is_live() && *lane != own)
    }

    /// Records that were appended a short while ago. A replica for which the page cache does not do goes to the other lane.
    fn read_cached(
        &mut self,
        partition: &Partition,
        session: SessionId,
        (reader, gaps): (&LogReader, &LostRanges),
        (from, horizon): (Offset, Offset),
    ) -> OutboundData<Vec<Bytes>> {
        self.read_count += 1;
        let end = reader.log_end_offset();
        let read = || reader.try_read_cached(from, LIMITS.frame_bytes, end, true);
        match gaps.checked_read(from, read) {
            Ok(read) if !read.bytes.is_empty() && read.next_offset >= horizon => {
                to_records(partition, session, from, read)
                    .map_or(OutboundData::Gone, OutboundData::Records)
            }
            Ok(_) | Err(ReadError::WouldBlock) => OutboundData::TooOld,
            Err(error) => unreadable(partition, &error),
        }
    }

    fn read_on_worker(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        (reader, gaps): (LogReader, LostRanges),
        from: Offset,
        bytes_max: usize,
    ) -> OutboundData<Vec<Bytes>> {
        let log_end_offset = reader.log_end_offset();
        let read =
            move || gaps.checked_read(from, || reader.read(from, bytes_max, log_end_offset, true));
        let Ok(result) = self.state.core.workers.run(read) else {
            // The threads have too much to do.
            return OutboundData::Unreadable(ReadBackoff::LogChanged);
        };
        self.reading = Some(Reading {
            partition: Arc::clone(partition),
            session,
            from,
            log_end_offset,
            result,
        });
        OutboundData::Reading
    }

    /// The end of the read on its way; pending without one.
    pub(super) fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<OutboundData<Vec<Bytes>>> {
        let Some(reading) = &mut self.reading else {
            return Poll::Pending;
        };
        // There is no result if the thread gave up.
        let result = ready!(Pin::new(&mut reading.result).poll(cx)).ok();
        let Some(read) = self.reading.take() else {
            return Poll::Pending;
        };
        Poll::Ready(match result {
            Some(Ok(result)) if !result.bytes.is_empty() => self.on_read(&read, result),
            Some(Err(error)) => {
                self.state.core.report_damage(&read.partition);
                unreadable(&read.partition, &error)
            }
            Some(Ok(_)) | None => OutboundData::Unreadable(ReadBackoff::LogChanged),
        })
    }

    /// The result of [`LedPartitions::read_producers`]; pending without one.
    pub(super) fn poll_producers(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Vec<u8>, ReadBackoff>> {
        let Some(result) = &mut self.producers else {
            return Poll::Pending;
        };
        let result = ready!(Pin::new(result).poll(cx));
        self.producers = None;
        Poll::Ready(result.unwrap_or(Err(ReadBackoff::Storage)))
    }

    fn on_read(&self, read: &Reading, result: ReadResult) -> OutboundData<Vec<Bytes>> {
        let (partition, bytes) = (&read.partition, result.bytes.len());
        let Some(mut records) = to_records(partition, read.session, read.from, result) else {
            return OutboundData::Gone;
        };
        self.charge_quota(partition, bytes);
        // What has been appended since comes on the other lane.
        records.has_more = records.end_offset < read.log_end_offset;
        OutboundData::Records(records)
    }

    /// Counts what is sent on the catch-up lane against the leader's replication quota.
    fn charge_quota(&self, partition: &Partition, bytes: usize) {
        if self.connection.lane == ReplicationLane::CatchUp
            && partition.is_catching_up(self.connection.follower)
        {
            self.state.leader_throttle.spend(
                &self.state,
                partition.topic_partition(),
                self.connection.follower,
                bytes,
            );
        }
    }
}

/// What was read for a session, if that goes on there.
fn to_records(
    partition: &Partition,
    session: SessionId,
    from: Offset,
    read: ReadResult,
) -> Option<OutboundRecords<Vec<Bytes>>> {
    let sent = partition.on_read(session, from, read.next_offset)?;
    partition.traffic().on_sent_to_follower(read.bytes.len());
    Some(OutboundRecords {
        base_offset: from,
        end_offset: read.next_offset,
        bytes: read.bytes.len(),
        batches: vec![read.bytes],
        offsets: sent.offsets,
        has_more: sent.has_more,
    })
}

fn unreadable(partition: &Partition, error: &ReadError) -> OutboundData<Vec<Bytes>> {
    OutboundData::Unreadable(backoff_after(partition, error))
}

fn backoff_after(partition: &Partition, error: &ReadError) -> ReadBackoff {
    match error {
        // Retention or a deletion of records went past: the handshake finds out where to begin.
        ReadError::OffsetOutOfRange { .. } | ReadError::Changed | ReadError::WouldBlock => {
            ReadBackoff::LogChanged
        }
        ReadError::Storage(error) => {
            let partition = partition.topic_partition();
            warn!(%partition, %error, "records cannot be read for a follower");
            ReadBackoff::Storage
        }
    }
}

impl LedPartitions for StreamLeaderPartitions {
    type Partition = Arc<Partition>;
    type Records = Vec<Bytes>;

    fn key(&self, partition: &Arc<Partition>) -> PartitionKey {
        partition.key()
    }

    fn open(&mut self, partition: &Arc<Partition>, handle: u32) -> Option<OpenedPartition> {
        if let Some(lane) = self.other_live_lane(partition) {
            let peers = &self.state.followers;
            peers
                .lane(self.connection.follower, lane)
                .touch(Arc::clone(partition));
            return None;
        }
        let session = self.state.session_id();
        let opening = partition.open_stream(&self.connection, session, handle);
        let OpenDecision::Open(leader_epoch) = opening else {
            return None;
        };
        Some(OpenedPartition {
            session,
            leader_epoch,
        })
    }

    fn has(&mut self, partition: &Arc<Partition>, session: SessionId) -> bool {
        partition.is_carried_by(session) && self.other_live_lane(partition).is_none()
    }

    fn close(&mut self, partition: &Arc<Partition>, session: SessionId) {
        partition.close_stream(session);
    }

    fn leader_log(
        &mut self,
        partition: &Arc<Partition>,
        position: &LogExtent,
    ) -> Option<LeaderLog> {
        RaudalVersion::of(&self.state.core.image())
            .protects_replicas()
            .then(|| partition.leader_log(position))?
    }

    fn restart_offset(
        &mut self,
        partition: &Arc<Partition>,
        position: &LogExtent,
        restarted_at: Option<Offset>,
    ) -> Option<Offset> {
        let tiered = partition.tiered_state();
        let tiered = tiered.filter(|tiered| tiered.mode == TieringMode::Tiered)?;
        let (state, image) = (&self.state, self.state.core.image());
        let value = state
            .core
            .with_broker_layers(&image, |layers| layers.broker_value(SKIPS_UPLOADED_KEY));
        // Tiering is switched off only when all replicas start at the same offset.
        let skips_uploaded = value == Some(ConfigValue::Boolean(true))
            && partition.settings().tiering_mode != Some(TieringMode::Disabled);
        partition.restart_offset(position, restarted_at, &tiered, skips_uploaded)
    }

    fn read_producers(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        offset: Offset,
    ) -> Result<(), ReadBackoff> {
        let job = partition.follower_snapshot_job(session, offset);
        let (job, partition) = (job.ok_or(ReadBackoff::LogChanged)?, Arc::clone(partition));
        let result = self.state.core.workers.run_if_wanted(move |_is_wanted| {
            let snapshot = job.run().map(Vec::from);
            snapshot.map_err(|error| backoff_after(&partition, &error))
        });
        self.producers = Some(result.map_err(|_busy| ReadBackoff::LogChanged)?);
        Ok(())
    }

    fn on_position(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        position: &LogExtent,
    ) -> Result<ReconcileAction, AckError> {
        let follower = self.connection.follower;
        let (image, (topic_id, index)) = (self.state.core.image(), partition.key());
        // A replica that a reassignment adds would replace one that may have the records.
        let may_skip = RaudalVersion::of(&image).protects_replicas()
            && image
                .partition(topic_id, index)
                .is_some_and(|known| !known.adding_replicas.contains(&follower));
        let answer = partition.on_position(follower, session, position, may_skip);
        let partition = partition.topic_partition();
        match &answer {
            Ok(answer) => {
                debug!(
                    %partition, %follower, ?position, ?answer,
                    "responding to a follower's position"
                );
            }
            Err(error) => {
                debug!(%partition, %follower, %error, "ignoring a follower's position");
            }
        }
        answer
    }

    fn on_ack(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        acked: FollowerAck,
    ) -> Result<(), AckError> {
        let follower = self.connection.follower;
        match partition.on_ack(follower, session, acked) {
            Ok(true) => self.state.isr.add(partition),
            Ok(false) => {}
            Err(error) => {
                let partition = partition.topic_partition();
                debug!(%partition, %follower, %error, "ignoring a follower's acknowledgement");
                return Err(error);
            }
        }
        Ok(())
    }

    fn on_refused(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        reason: FollowerRejection,
    ) {
        let follower = self.connection.follower;
        let name = partition.topic_partition();
        match reason {
            // It has waited for its metadata, and will be asked again.
            FollowerRejection::Behind => {}
            FollowerRejection::Storage => {
                debug!(partition = %name, %follower, %reason, "replication to a follower pauses");
                if partition.on_write_failure(follower, session) {
                    self.state.isr.add(partition);
                }
            }
            FollowerRejection::HasCommittedRecords if partition.on_committed_elsewhere(session) => {
                self.state.core.report_integrity(partition);
                self.state.isr.give_up(partition.key());
            }
            FollowerRejection::HasLongerLog if partition.on_longer_log(follower, session) => {
                warn!(partition = %name, %follower, "handing the leadership over to a follower with a longer log");
                self.state.isr.add(partition);
            }
            _ => debug!(partition = %name, %follower, %reason, "follower refuses"),
        }
    }

    fn take(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        bytes_max: usize,
    ) -> OutboundData<Vec<Bytes>> {
        match partition.take(session, bytes_max) {
            ReplicationPayload::Records(records) => {
                partition.traffic().on_sent_to_follower(records.bytes);
                self.charge_quota(partition, records.bytes);
                OutboundData::Records(records)
            }
            ReplicationPayload::Read {
                reader,
                from,
                horizon,
                gaps,
            } => match self.connection.lane {
                ReplicationLane::Live | ReplicationLane::Bucket => self.read_cached(
                    partition,
                    session,
                    (&reader.checking_epochs(), &gaps),
                    (from, horizon),
                ),
                ReplicationLane::CatchUp => self.read_on_worker(
                    partition,
                    session,
                    (reader.checking_epochs(), gaps),
                    from,
                    bytes_max,
                ),
            },
            ReplicationPayload::Offsets(offsets) => OutboundData::Offsets(offsets),
            ReplicationPayload::Nothing => OutboundData::Nothing,
            ReplicationPayload::Gone => OutboundData::Gone,
        }
    }

    fn is_turn_over(&self) -> bool {
        self.read_count >= READS_PER_TURN
    }

    fn take_offsets(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
    ) -> Option<LeaderOffsets> {
        partition.take_offsets(session)
    }

    fn hand_over(&mut self, partition: Arc<Partition>) {
        if self.connection.lane == ReplicationLane::CatchUp {
            partition.on_caught_up(self.connection.follower);
        }
        let peers = &self.state.followers;
        let lane = self.connection.lane.other();
        peers.lane(self.connection.follower, lane).touch(partition);
    }

    fn throttled_rate(&mut self, partition: &Arc<Partition>) -> Option<u64> {
        let (state, follower) = (&self.state, self.connection.follower);
        if !partition.is_catching_up(follower) {
            return None;
        }
        let quotas = [
            (&state.leader_throttle, state.core.node_id()),
            (&state.follower_throttle, follower),
        ];
        let name = partition.topic_partition();
        let rates = quotas
            .into_iter()
            .filter_map(|(quota, node)| quota.rate(state, node, name, follower));
        rates.min()
    }

    fn is_in_sync(&mut self, partition: &Arc<Partition>) -> bool {
        partition.has_in_isr(self.connection.follower)
    }

    fn held_back(&mut self, partition: &Arc<Partition>) -> Option<Duration> {
        self.state.leader_throttle.pause(
            &self.state,
            partition.topic_partition(),
            self.connection.follower,
        )
    }
}
