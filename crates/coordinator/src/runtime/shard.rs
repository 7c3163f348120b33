//! The two sides of the runtime: what a coordinator implements, and what a broker provides.

use std::fmt::{self, Debug};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::{MetadataDelta, MetadataImage};
use types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex, ProducerIdAndEpoch, TimestampMs};

use super::deferred::DeferredResponses;
use super::replay::ReplayEntry;
use crate::records::CoordinatorRecordError;

/// An encoded record. A value of `None` is a tombstone.
pub type EncodedKeyValue = (Bytes, Option<Bytes>);

/// The records of one batch. They are encoded while the batch is built, which saves a list.
pub type EncodedRecords<'a> =
    &'a mut dyn Iterator<Item = Result<EncodedKeyValue, CoordinatorRecordError>>;

/// Identifies a request until it has its response. Unique within one runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The current time on both clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoordinatorTime {
    /// Time since an arbitrary start, for timeouts. It never decreases.
    pub monotonic: Duration,
    /// Milliseconds since 1970, for records. It may jump.
    pub wall_ms: TimestampMs,
}

/// The inputs that accompany every event.
#[derive(Debug)]
pub struct ShardContext<'a, T> {
    /// The current time.
    pub now: CoordinatorTime,
    /// The cluster's metadata.
    pub image: &'a MetadataImage,
    /// The coordinator's configuration.
    pub settings: &'a T,
}

/// An append failed, so the shard may be ahead of its log. A shard that returns this is reloaded.
#[derive(Debug)]
pub struct AppendFailed;

/// The state machine of a coordinator for one partition of its internal topic.
///
/// Its state is divided by *key*: a group id or a transactional id. A response waits until the records that were
/// appended for its key are committed.
pub trait CoordinatorShard: Debug + Sized + 'static {
    /// The internal topic.
    const TOPIC: &'static str;

    /// A request for one key.
    type Request<'a>;
    /// The response to a request.
    type Response: Debug;
    /// What the shard needs from the broker besides its log: see [`PartitionWriter::perform`].
    type Action<'a>;
    /// The coordinator's configuration.
    type Settings;

    /// The partition that holds the key, or `None` while the topic does not exist. The default is Kafka's hash.
    fn partition_for(image: &MetadataImage, key: &str) -> Option<PartitionIndex> {
        let count = PartitionIndex::try_from(image.topic(Self::TOPIC)?.partition_count()).ok()?;
        (count > 0).then(|| kafka_partition(java_hash(key), count))
    }

    /// How long a response waits for the high watermark before it fails.
    fn commit_timeout(settings: &Self::Settings) -> Duration;

    /// Turns a response into one that carries only the error.
    fn fail_response(response: Self::Response, code: ErrorCode) -> Self::Response;

    /// Creates an empty shard, into which the partition's log is replayed.
    fn new(partition: PartitionIndex, image: &MetadataImage) -> Self;

    /// Applies the next entry of the log during a load.
    ///
    /// # Errors
    /// The entry cannot be decoded. The load skips it.
    fn replay(&mut self, entry: ReplayEntry<'_>) -> Result<(), CoordinatorRecordError>;

    /// Follows the last [`CoordinatorShard::replay`]. The image is not older than this broker's election.
    fn finish_replay(&mut self, _image: &MetadataImage) {}

    /// Whether the log must be replayed again because the image assigns keys to partitions by another rule.
    fn needs_reload(&self, _image: &MetadataImage) -> bool {
        false
    }

    /// The replayed log is committed, and requests follow. Timers are armed here.
    fn on_active(&mut self, _step: &mut ShardStep<'_, Self>) {}

    /// Checks a request before [`CoordinatorShard::handle`]. `active` is `None` while the shard is not active. The
    /// runtime then rejects the request anyway, but an error from here takes precedence.
    ///
    /// # Errors
    /// The error code for the client.
    fn validate(
        _active: Option<&Self>,
        _writer: &mut dyn PartitionWriter<Self>,
        _cx: &ShardContext<'_, Self::Settings>,
        _request: &Self::Request<'_>,
    ) -> Result<(), ErrorCode> {
        Ok(())
    }

    /// Handles a request. The shard responds to `id` exactly once, in this step or a later one.
    ///
    /// # Errors
    /// An append failed. The same holds for the three events below, which also reach a shard that is not active yet.
    fn handle(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        id: RequestId,
        request: Self::Request<'_>,
    ) -> Result<(), AppendFailed>;

    /// Topics or feature levels have changed.
    fn on_metadata(
        &mut self,
        _step: &mut ShardStep<'_, Self>,
        _delta: &MetadataDelta,
    ) -> Result<(), AppendFailed> {
        Ok(())
    }

    /// Reports the high watermark after every event, whether it has moved or not.
    fn on_committed(
        &mut self,
        _step: &mut ShardStep<'_, Self>,
        _high_watermark: Offset,
    ) -> Result<(), AppendFailed> {
        Ok(())
    }

    /// Runs the timers that are due. There may be none.
    fn on_timer(&mut self, _step: &mut ShardStep<'_, Self>) -> Result<(), AppendFailed> {
        Ok(())
    }

    /// The monotonic time at which [`CoordinatorShard::on_timer`] has work, or an earlier one.
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// Whether the shard has suspended its timers and polls for a writable partition. Deferred responses then time
    /// out at those polls.
    fn is_paused(&self) -> bool {
        false
    }
}

/// The broker, as the shard of one partition uses it.
pub trait PartitionWriter<S: CoordinatorShard> {
    /// Checks that the partition would accept an append now.
    ///
    /// # Errors
    /// `NOT_COORDINATOR`, or `COORDINATOR_NOT_AVAILABLE` if the partition is under min ISR or the disk is full.
    fn check_writable(&mut self) -> Result<(), ErrorCode>;

    /// Whether it is certain that no other broker has become the partition's leader.
    fn has_leader_lease(&mut self) -> bool;

    /// Whether state may expire by the wall clock. False while other nodes have yet to confirm that clock.
    fn is_clock_trusted(&mut self) -> bool {
        true
    }

    /// The partition's current leader epoch, or `None` if this broker has resigned since its election.
    fn leader_epoch(&mut self) -> Option<LeaderEpoch>;

    /// Appends one batch and returns its end offset (exclusive). Shards call [`ShardStep::append`] instead.
    ///
    /// # Errors
    /// Nothing was appended.
    fn append(
        &mut self,
        records: EncodedRecords<'_>,
        now_ms: TimestampMs,
    ) -> Result<Offset, AppendFailed>;

    /// Appends one batch inside the producer's transaction, and returns its end offset (exclusive).
    ///
    /// # Errors
    /// The error code for the client: the producer is fenced, or the partition is not in its transaction or not writable.
    fn append_in_transaction(
        &mut self,
        records: EncodedRecords<'_>,
        producer: ProducerIdAndEpoch,
        now_ms: TimestampMs,
    ) -> Result<Offset, ErrorCode>;

    /// Starts to replay the log after `delay`. [`super::ShardRuntime::on_loaded`] follows.
    fn load(&mut self, delay: Duration);

    /// Carries out an action of the shard. It runs under the shard's lock and must not block.
    fn perform(&mut self, action: S::Action<'_>);
}

/// What a shard can read and do during one event.
pub struct ShardStep<'a, S: CoordinatorShard> {
    /// The current time.
    pub now: CoordinatorTime,
    /// The cluster's metadata.
    pub image: &'a MetadataImage,
    /// The coordinator's configuration.
    pub settings: &'a S::Settings,
    /// Whether [`CoordinatorShard::on_active`] has been reached.
    pub is_active: bool,
    /// The leader epoch in which this broker became the leader.
    pub elected_epoch: LeaderEpoch,
    /// How many shards were discarded since that election.
    pub reload_count: u64,
    /// The broker.
    pub writer: &'a mut dyn PartitionWriter<S>,
    pub(super) deferred: &'a mut DeferredResponses<(RequestId, S::Response)>,
    pub(super) is_abandoned: &'a dyn Fn(RequestId) -> bool,
}

impl<S: CoordinatorShard> ShardStep<'_, S> {
    /// The time from which ages are computed. Its wall clock is 0, at which nothing is old, unless that clock is trusted.
    pub(crate) fn expiry_time(&mut self) -> CoordinatorTime {
        let mut time = self.now;
        if !self.writer.is_clock_trusted() {
            time.wall_ms = 0;
        }
        time
    }

    /// Appends one batch and returns its end offset (exclusive). Later responses for `keys` wait until it is committed.
    ///
    /// # Errors
    /// Nothing was appended. The shard passes this on to the runtime.
    pub fn append<'k>(
        &mut self,
        keys: impl IntoIterator<Item = &'k Arc<str>>,
        mut records: impl Iterator<Item = Result<EncodedKeyValue, CoordinatorRecordError>>,
    ) -> Result<Offset, AppendFailed> {
        let end_offset = self.writer.append(&mut records, self.now.wall_ms)?;
        for key in keys {
            self.on_written(key, end_offset);
        }
        Ok(end_offset)
    }

    /// Makes later responses for the key wait for a batch that did not go through [`ShardStep::append`].
    pub fn on_written(&mut self, key: &Arc<str>, end_offset: Offset) {
        self.deferred.on_written(key, end_offset);
    }

    /// Responds once everything that has been appended for the key so far is committed.
    pub fn respond(&mut self, key: &str, id: RequestId, response: S::Response) {
        let deadline = self.now.monotonic + S::commit_timeout(self.settings);
        self.deferred.defer(key, (id, response), deadline);
    }

    /// Responds without waiting. The response must not reveal any of the shard's state.
    pub fn respond_now(&mut self, id: RequestId, response: S::Response) {
        self.deferred.complete_now((id, response));
    }

    /// Whether the request's client has disconnected, so that it needs no response.
    #[must_use]
    pub fn is_abandoned(&self, id: RequestId) -> bool {
        (self.is_abandoned)(id)
    }
}

impl<S: CoordinatorShard> Debug for ShardStep<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShardStep").finish_non_exhaustive()
    }
}

/// The partition that Kafka chooses for a hash. `i32::MIN` has no absolute value, and Kafka takes 0 for it.
pub(crate) fn kafka_partition(hash: i32, partition_count: PartitionIndex) -> PartitionIndex {
    hash.checked_abs().unwrap_or(0) % partition_count
}

/// Java's `String.hashCode`, which counts UTF-16 units.
pub(crate) fn java_hash(text: &str) -> i32 {
    let add = |hash: i32, unit: u16| hash.wrapping_mul(31).wrapping_add(i32::from(unit));
    text.encode_utf16().fold(0, add)
}
