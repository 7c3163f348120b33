//! One pass over all partitions of a fetch, in the order of its fetch context.

use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::sync::Arc;

use protocol::messages::fetch::{EpochEndOffset, LeaderIdAndEpoch, PartitionData};
use protocol::{ApiKey, RecordSet};
use security::acl::{Operation, ResourceKind};
use storage::{LogReader, ReadError};
use types::{ErrorCode, LeaderEpoch, NodeId, Offset};

use super::empty_batches::EmptyBatchPolicy;
use super::nearest::ReplicaSelector;
use super::read::{FetchReadMode, FetchReadParams, FetchedRecords};
use super::remote::{self, RemoteFetchOutcome, RemoteFetchProgress};
use crate::access::ClientIdentity;
use crate::api::leader_hints::ResponseLeaderHints;
use crate::api::lookup::{self, TopicRef};
use crate::api::view::ListenerMetadataView;
use crate::fetch_session::{FetchPartitionParams, FetchTopicKey};
use crate::partition::{Partition, PartitionReadView};
use crate::state::BrokerState;
use crate::zones::ZoneRelation;
use replication::PartitionKey;

/// The first version whose response can name the current leader.
const FIRST_VERSION_WITH_LEADER: i16 = 12;
/// The first version whose clients know `KAFKA_STORAGE_ERROR`.
const FIRST_VERSION_WITH_STORAGE_ERROR: i16 = 6;
const UNKNOWN_OFFSET: Offset = -1;
/// The limit on attempts to read a log that changes under the reader, as compaction makes it do.
const LOOKS_MAX: usize = 3;
/// A search for a region takes system calls, and a fetch may have thousands of partitions that yield none.
const FRUITLESS_SEARCHES_MAX: usize = 8;
/// After this many reads that have found only empty batches, a pass continues on a worker thread.
const EMPTY_READS_MAX: usize = 16;

/// The parameters that apply to all partitions of a fetch. Kafka: `FetchParams`.
#[derive(Clone, Debug)]
pub(super) struct FetchParams {
    pub(super) version: i16,
    /// `read_committed`.
    pub(super) is_committed_only: bool,
    /// Soft bound on the bytes of the response.
    pub(super) max_bytes: usize,
    /// The fetch does not wait for new records, which is typical of tools that browse a log.
    pub(super) is_one_shot: bool,
    /// Whether a follower may serve the fetch (KIP-392).
    pub(super) may_follow: bool,
    pub(super) empty_batches: EmptyBatchPolicy,
    /// `None` if the broker that the consumer asks serves it.
    pub(super) selector: Option<ReplicaSelector>,
    /// The consumer has named no rack, and its library is not redirected to an inferred one.
    pub(super) is_never_redirected: bool,
    pub(super) zone: ZoneRelation,
    /// The client's identity, if there is an authorizer.
    pub(super) identity: Option<ClientIdentity>,
}

/// Data was not in the page cache. The pass must be repeated on a thread that may block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PageCacheMiss;

/// A partition's state during a pass, so that a delayed fetch can watch it from that point.
#[derive(Clone, Debug)]
pub(super) struct FetchPartitionStatus {
    pub(super) partition: Arc<Partition>,
    pub(super) leader_epoch: LeaderEpoch,
    /// End (exclusive) of what the reader may see.
    pub(super) up_to: Offset,
    pub(super) is_leader: bool,
    /// More can be read than the limits, or the end of a segment, let it return.
    pub(super) has_more: bool,
    /// The next records have to be downloaded or repaired, so appends do not concern the fetch.
    pub(super) awaits_storage: bool,
    /// The consumer has read up to the high watermark, and no transaction is open below it.
    pub(super) is_at_end: bool,
    pub(super) record_bytes: usize,
}

/// The result of one pass.
#[derive(Debug, Default)]
pub(super) struct FetchPass {
    /// One for each partition of the fetch context, in its order.
    pub(super) answers: Vec<PartitionData>,
    pub(super) seen: Vec<FetchPartitionStatus>,
    pub(super) record_bytes: usize,
    /// Must be answered at once: an error, a diverging epoch, a better replica, or a backlog, which does
    /// not become more by waiting. Kafka waits if a backlog in the newest segment is held back by the
    /// partition's limit alone.
    pub(super) is_urgent: bool,
    /// There is more to read, and the budget for responses has allowed less than the request.
    pub(super) is_cut_short: bool,
    pub(super) remote: RemoteFetchProgress,
    /// The partitions that have a preferred read replica, with their fetch offsets.
    pub(super) redirected: Vec<(PartitionKey, Offset)>,
}

impl FetchPass {
    /// Reads each partition once. This broker must lead those that are marked in `led`. The pass ends early, with a result
    /// that must be discarded, once `is_wanted` returns `false`.
    ///
    /// # Errors
    /// [`PageCacheMiss`], with [`FetchReadMode::Cached`] alone.
    pub(super) fn run(
        state: &BrokerState,
        hints: &mut ResponseLeaderHints<'_>,
        requested_partitions: &[FetchPartitionParams],
        led: &[bool],
        params: &FetchParams,
        reading: FetchReadMode,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Self, PageCacheMiss> {
        let mut round = Self {
            answers: Vec::with_capacity(requested_partitions.len()),
            seen: Vec::with_capacity(requested_partitions.len()),
            ..Self::default()
        };
        let memory = MemoryAllowance {
            left_bytes: Cell::new(state.response_budget.allowed_bytes()),
            has_cut_short: Cell::new(false),
            searches_left: Cell::new(FRUITLESS_SEARCHES_MAX),
        };
        let look = Look {
            state,
            view: hints.view(),
            params,
            reading,
            memory: &memory,
            last_authorized: &RefCell::default(),
        };
        for (i, requested_partition) in requested_partitions.iter().enumerate() {
            if !is_wanted() {
                break;
            }
            let must_lead = !params.may_follow || led.get(i).is_some_and(|led| *led);
            round.visit(look, hints, requested_partition, must_lead)?;
        }
        // Such a client would take a response without any record for the end of the log.
        if params.is_one_shot && round.record_bytes == 0 {
            for index in round.remote.downloading.drain(..) {
                round.answers[index] = storage_error(params, hints, &requested_partitions[index]);
            }
        }
        round.is_cut_short = memory.has_cut_short.get();
        Ok(round)
    }

    fn visit(
        &mut self,
        look: Look<'_>,
        hints: &mut ResponseLeaderHints<'_>,
        requested_partition: &FetchPartitionParams,
        must_lead: bool,
    ) -> Result<(), PageCacheMiss> {
        let max_bytes = look.params.max_bytes.saturating_sub(self.record_bytes);
        let is_first = self.record_bytes == 0;
        let mut looks_left = LOOKS_MAX;
        let mut answer = loop {
            looks_left -= 1;
            match look.at(
                requested_partition,
                must_lead,
                max_bytes,
                is_first,
                &mut self.remote,
            ) {
                Ok((answer, seen)) => {
                    self.is_urgent |= seen.has_more;
                    if seen.awaits_storage {
                        self.remote.downloading.push(self.answers.len());
                    }
                    if answer.preferred_read_replica >= 0 {
                        let offset = requested_partition.fetch_offset;
                        self.redirected.push((seen.partition.key(), offset));
                    }
                    self.seen.push(seen);
                    break answer;
                }
                // This error does not end the wait, or the client would repeat the fetch in a busy loop.
                Err(Refusal::Storage(seen)) => {
                    seen.partition.traffic().on_failed_fetch();
                    self.seen.push(seen);
                    self.answers
                        .push(storage_error(look.params, hints, requested_partition));
                    return Ok(());
                }
                Err(Refusal::Cold) => return Err(PageCacheMiss),
                Err(Refusal::Changed) if looks_left > 0 => {}
                Err(Refusal::Changed) => {
                    let code = ErrorCode::NotLeaderOrFollower;
                    break failed(look.params, hints, requested_partition, code);
                }
                Err(Refusal::Code(code)) => {
                    break failed(look.params, hints, requested_partition, code);
                }
            }
        };
        answer.partition_index = requested_partition.partition;
        self.record_bytes += answer.records.as_ref().map_or(0, RecordSet::len);
        self.is_urgent |= answer.error_code != 0
            || answer.diverging_epoch.epoch >= 0
            || answer.preferred_read_replica >= 0;
        self.answers.push(answer);
        Ok(())
    }
}

enum Refusal {
    Cold,
    /// The log was compacted, truncated or deleted under the reader.
    Changed,
    /// The records cannot be read from the bucket, or this replica has lost them.
    Storage(FetchPartitionStatus),
    Code(ErrorCode),
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Self {
        Self::Code(code)
    }
}

/// What a look at one partition needs besides the interest.
#[derive(Clone, Copy)]
struct Look<'a> {
    state: &'a BrokerState,
    view: ListenerMetadataView<'a>,
    params: &'a FetchParams,
    reading: FetchReadMode,
    memory: &'a MemoryAllowance,
    /// Consecutive partitions usually belong to the same topic, and a pass has one image.
    last_authorized: &'a RefCell<Option<FetchTopicKey>>,
}

/// How many more record bytes a pass may read into memory, by the broker's budget for responses.
struct MemoryAllowance {
    left_bytes: Cell<usize>,
    has_cut_short: Cell<bool>,
    /// How often the pass may still search in vain for a region once it may read no more.
    searches_left: Cell<usize>,
}

impl MemoryAllowance {
    fn count_read(&self, bytes: usize, is_cut_short: bool) {
        self.left_bytes.update(|left| left.saturating_sub(bytes));
        if is_cut_short {
            self.has_cut_short.set(true);
            self.searches_left.update(|left| left.saturating_sub(1));
        }
    }
}

impl Look<'_> {
    fn at(
        self,
        requested_partition: &FetchPartitionParams,
        must_lead: bool,
        max_bytes: usize,
        is_first: bool,
        remote: &mut RemoteFetchProgress,
    ) -> Result<(PartitionData, FetchPartitionStatus), Refusal> {
        let topic = topic_ref(&requested_partition.topic);
        self.check_access(&requested_partition.topic)?;
        let partition = lookup::find(
            self.state,
            self.view.image,
            topic,
            requested_partition.partition,
        )?;
        let current = requested_partition.current_leader_epoch;
        let readable = if must_lead {
            partition.readable(current)
        } else {
            partition.readable_anywhere(current)
        };
        let readable = readable.map_err(lookup::code_of)?;
        let mut seen = FetchPartitionStatus {
            leader_epoch: readable.leader_epoch,
            up_to: self.up_to(&readable),
            is_leader: readable.is_leader,
            has_more: false,
            awaits_storage: false,
            is_at_end: false,
            record_bytes: 0,
            partition,
        };
        let mut answer = PartitionData {
            high_watermark: readable.high_watermark.max(readable.log_start_offset),
            last_stable_offset: readable.last_stable_offset.max(readable.log_start_offset),
            log_start_offset: readable.log_start_offset,
            aborted_transactions: None,
            records: Some(RecordSet::new()),
            preferred_read_replica: -1,
            ..PartitionData::default()
        };
        if let Some(replica) = self.preferred_replica(requested_partition, &seen, &readable)? {
            answer.preferred_read_replica = replica.0;
            return Ok((answer, seen));
        }
        if let Some(diverging) = self.diverging(requested_partition, &seen.partition, &readable)? {
            answer.diverging_epoch = diverging;
            return Ok((answer, seen));
        }
        if remote::is_pointer_behind(&seen.partition, &readable, requested_partition.fetch_offset) {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        self.check_range(requested_partition.fetch_offset, &readable)?;
        let partition_bytes = usize::try_from(requested_partition.max_bytes).unwrap_or(0);
        let read = FetchReadParams {
            offset: requested_partition.fetch_offset,
            max_bytes: max_bytes.min(partition_bytes),
            up_to: seen.up_to,
            is_first,
            is_committed_only: self.params.is_committed_only,
        };
        let found = self.read_past_empty_batches(&readable, read, &mut seen, remote)?;
        let (records, next_offset, aborted) = (found.records, found.next_offset, found.aborted);
        if let Some(end) = found.apparent_end {
            (answer.high_watermark, answer.last_stable_offset) = (end, end);
        }
        answer.aborted_transactions = read.is_committed_only.then_some(aborted);
        // What does not fit behind other partitions' records comes first the next time.
        seen.has_more = !seen.awaits_storage
            && next_offset < read.up_to
            && (!records.is_empty() || !read.is_first);
        seen.is_at_end =
            read.offset == readable.high_watermark && read.offset == readable.last_stable_offset;
        seen.record_bytes = records.len();
        answer.records = Some(records);
        Ok((answer, seen))
    }

    /// Reads from the bucket or the disk until there is something to return, or the log ends.
    fn read_past_empty_batches(
        self,
        readable: &PartitionReadView,
        read: FetchReadParams,
        seen: &mut FetchPartitionStatus,
        remote: &mut RemoteFetchProgress,
    ) -> Result<FetchedRecords, Refusal> {
        let (left_bytes, chunk_count) =
            (self.memory.left_bytes.get(), remote.finished_chunks.len());
        let (mut rest, mut empty_read_count) = (read, 0);
        loop {
            check_gaps(readable, read.offset..rest.offset, seen)?;
            let mut found = if readable.is_remote(rest.offset) {
                self.read_remote(readable, rest, seen, remote)?
            } else {
                self.read(&readable.reader, rest, &seen.partition)?
            };
            // In a log that Kafka has compacted, the segment before a gap can end below it.
            check_gaps(readable, read.offset..found.next_offset, seen)?;
            if !(self.params.empty_batches).apply(&mut found, read, readable.log_end_offset) {
                return Ok(found);
            }
            empty_read_count += 1;
            if empty_read_count == EMPTY_READS_MAX && self.reading == FetchReadMode::Cached {
                return Err(Refusal::Cold);
            }
            rest.offset = found.next_offset;
            self.memory.left_bytes.set(left_bytes);
            // If the next chunk has to be downloaded, the client's next fetch needs these chunks again.
            remote.finished_chunks.truncate(chunk_count);
        }
    }

    /// Whether the consumer may read the topic.
    fn check_access(&self, key: &FetchTopicKey) -> Result<(), ErrorCode> {
        let Some(identity) = &self.params.identity else {
            return Ok(());
        };
        if self.last_authorized.borrow().as_ref() == Some(key) {
            return Ok(());
        }
        let (image, topic) = (self.view.image, topic_ref(key));
        let name = match topic {
            TopicRef::Name(name) => name,
            TopicRef::Id(_) => topic.image(image).ok_or(ErrorCode::UnknownTopicId)?.name(),
        };
        let wanted = (Operation::Read, ResourceKind::Topic, name);
        if identity
            .guard(&self.state.core, image)
            .authorize(wanted.0, wanted.1, name)
        {
            self.last_authorized.replace(Some(key.clone()));
            return Ok(());
        }
        let now = self.state.core.clock.monotonic();
        self.state
            .audit
            .denied(now, identity.named(), ApiKey::Fetch, wanted);
        Err(ErrorCode::TopicAuthorizationFailed)
    }

    /// Where the consumer should go instead.
    fn preferred_replica(
        self,
        requested_partition: &FetchPartitionParams,
        seen: &FetchPartitionStatus,
        readable: &PartitionReadView,
    ) -> Result<Option<NodeId>, ErrorCode> {
        let Some(selector) = &self.params.selector else {
            return Ok(None);
        };
        let (replica, offset) = (
            (&*seen.partition, readable),
            requested_partition.fetch_offset,
        );
        selector.select(&self.state.core, self.view, replica, offset, seen.up_to)
    }

    /// End (exclusive) of what this reader may see.
    fn up_to(self, readable: &PartitionReadView) -> Offset {
        if self.params.is_committed_only {
            readable.last_stable_offset
        } else {
            readable.high_watermark
        }
    }

    /// Where the reader's history leaves ours, if it does (KIP-595).
    fn diverging(
        self,
        requested_partition: &FetchPartitionParams,
        partition: &Partition,
        readable: &PartitionReadView,
    ) -> Result<Option<EpochEndOffset>, ErrorCode> {
        if !requested_partition.last_fetched_epoch.is_known() {
            return Ok(None);
        }
        let ours = partition
            .epoch_end(
                requested_partition.current_leader_epoch,
                requested_partition.last_fetched_epoch,
            )
            .map_err(lookup::code_of)?;
        if !ours.leader_epoch.is_known() || ours.end_offset < 0 {
            return Err(self.out_of_range());
        }
        if requested_partition.fetch_offset < readable.log_start_offset {
            return Err(self.out_of_range());
        }
        let is_diverging = ours.leader_epoch < requested_partition.last_fetched_epoch
            || ours.end_offset < requested_partition.fetch_offset;
        Ok(is_diverging.then_some(EpochEndOffset {
            epoch: ours.leader_epoch.0,
            end_offset: ours.end_offset,
        }))
    }

    fn check_range(self, offset: Offset, readable: &PartitionReadView) -> Result<(), ErrorCode> {
        if (readable.log_start_offset..=readable.log_end_offset).contains(&offset) {
            return Ok(());
        }
        let is_ahead = offset > readable.log_end_offset;
        Err(match is_ahead && !readable.is_leader {
            // The leader may well have it: the consumer must not reset its position, but ask there.
            true => ErrorCode::OffsetNotAvailable,
            false => self.out_of_range(),
        })
    }

    /// At this answer a consumer gives its position up. One who may have been deposed without hearing of
    /// it, as after a long pause, sends the consumer to look for the leader instead.
    fn out_of_range(self) -> ErrorCode {
        match self
            .state
            .core
            .lease
            .is_valid(&*self.state.core.clock, &self.state.core.metadata_cache)
        {
            true => ErrorCode::OffsetOutOfRange,
            false => ErrorCode::NotLeaderOrFollower,
        }
    }

    /// Like [`read`](Self::read), below the local start offset.
    fn read_remote(
        self,
        readable: &PartitionReadView,
        read: FetchReadParams,
        seen: &mut FetchPartitionStatus,
        remote: &mut RemoteFetchProgress,
    ) -> Result<FetchedRecords, Refusal> {
        let max_bytes = read.max_bytes.min(self.memory.left_bytes.get());
        let limited = FetchReadParams { max_bytes, ..read };
        match remote.read(
            self.state,
            &seen.partition,
            readable,
            limited,
            self.params.is_one_shot,
        ) {
            RemoteFetchOutcome::Records(found) => {
                self.memory
                    .count_read(found.records.len(), max_bytes < read.max_bytes);
                Ok(found)
            }
            RemoteFetchOutcome::Local => {
                let offset = readable.local_start_offset();
                self.read(
                    &readable.reader,
                    FetchReadParams { offset, ..read },
                    &seen.partition,
                )
            }
            RemoteFetchOutcome::Downloading => {
                seen.awaits_storage = true;
                Ok(FetchedRecords::none(read.offset))
            }
            RemoteFetchOutcome::Failed => {
                seen.awaits_storage = true;
                Err(Refusal::Storage(seen.clone()))
            }
        }
    }

    /// Reads from one segment of the local log.
    fn read(
        self,
        reader: &LogReader,
        read: FetchReadParams,
        partition: &Partition,
    ) -> Result<FetchedRecords, Refusal> {
        let nothing = || Ok(FetchedRecords::none(read.offset));
        if read.offset >= read.up_to {
            return nothing();
        }
        if self.memory.searches_left.get() > 0
            && let Some(found) = read.find_region(reader)
        {
            return Ok(found);
        }
        let left_bytes = self.memory.left_bytes.get();
        let is_limited = left_bytes < read.max_bytes;
        let max_bytes = read.max_bytes.min(left_bytes);
        if max_bytes == 0 && !read.is_first {
            self.memory.count_read(0, is_limited);
            return nothing();
        }
        match (FetchReadParams { max_bytes, ..read }).run(reader, partition, self.reading) {
            Ok((result, aborted)) => {
                let is_cut_short = is_limited && result.next_offset < read.up_to;
                self.memory.count_read(result.bytes.len(), is_cut_short);
                Ok(FetchedRecords::in_memory(self.state, result, aborted))
            }
            Err(ReadError::WouldBlock) => Err(Refusal::Cold),
            Err(ReadError::OffsetOutOfRange { .. }) => Err(self.out_of_range().into()),
            Err(ReadError::Changed) => Err(Refusal::Changed),
            Err(ReadError::Storage(error)) => {
                Err(self.state.core.on_failed_fetch(partition, &error).into())
            }
        }
    }
}

fn check_gaps(
    readable: &PartitionReadView,
    read: Range<Offset>,
    seen: &FetchPartitionStatus,
) -> Result<(), Refusal> {
    readable.gaps.check(read.start, read.end).map_err(|_gap| {
        Refusal::Storage(FetchPartitionStatus {
            awaits_storage: true,
            ..seen.clone()
        })
    })
}

pub(super) fn topic_ref(topic: &FetchTopicKey) -> TopicRef<'_> {
    match topic {
        FetchTopicKey::Name(name) => TopicRef::Name(name),
        FetchTopicKey::Id(id) => TopicRef::Id(*id),
    }
}

fn storage_error(
    params: &FetchParams,
    hints: &mut ResponseLeaderHints<'_>,
    requested_partition: &FetchPartitionParams,
) -> PartitionData {
    PartitionData {
        partition_index: requested_partition.partition,
        ..failed(
            params,
            hints,
            requested_partition,
            ErrorCode::KafkaStorageError,
        )
    }
}

fn failed(
    params: &FetchParams,
    hints: &mut ResponseLeaderHints<'_>,
    requested_partition: &FetchPartitionParams,
    code: ErrorCode,
) -> PartitionData {
    let code = match code {
        // They look for another leader, as they should, and do not take it for a fault that stays.
        ErrorCode::KafkaStorageError if params.version < FIRST_VERSION_WITH_STORAGE_ERROR => {
            ErrorCode::NotLeaderOrFollower
        }
        code => code,
    };
    // As in Kafka: an empty list where the partition was not even looked for, else none.
    let is_unknown = matches!(
        code,
        ErrorCode::TopicAuthorizationFailed
            | ErrorCode::UnknownTopicId
            | ErrorCode::UnknownTopicOrPartition
    );
    let mut answer = PartitionData {
        error_code: code.to_wire(),
        aborted_transactions: is_unknown.then(Vec::new),
        high_watermark: UNKNOWN_OFFSET,
        last_stable_offset: UNKNOWN_OFFSET,
        log_start_offset: UNKNOWN_OFFSET,
        records: Some(RecordSet::new()),
        preferred_read_replica: -1,
        ..PartitionData::default()
    };
    let is_elsewhere = matches!(
        code,
        ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch
    );
    if is_elsewhere
        && params.version >= FIRST_VERSION_WITH_LEADER
        && let Some(hint) = hints.leader_of(
            topic_ref(&requested_partition.topic),
            requested_partition.partition,
        )
    {
        answer.current_leader = LeaderIdAndEpoch {
            leader_id: hint.leader.0,
            leader_epoch: hint.leader_epoch.0,
        };
    }
    answer
}
