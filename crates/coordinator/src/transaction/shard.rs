//! The transaction coordinator's shard: the transactional ids of one partition of `__transaction_state`.
//!
//! ```text
//!  request ─► rules ─► table, batch ─► append ─► high watermark ─┬─► response
//!               ▲                                                └─► Prepare: markers ─► Complete
//!               └──────────────────────── parked requests ◄──────────────────────────────────┘
//! ```
//!
//! Unlike a group shard, this one changes its table before it appends, so that `Complete` can wait for the next batch.
//! No response or marker is sent before the records that it depends on are committed.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::feature::TRANSACTION_VERSION;
use metadata::{MetadataDelta, MetadataImage};
use types::{ErrorCode, Offset, PartitionIndex, ProducerId};

use super::TRANSACTIONS_TOPIC;
use super::markers::{PendingTxnMarkers, TxnMarkerBatch};
use super::parked::{PARK_MAX, ParkedRequests, RETRY_MIN, UndecidedRequest};
use super::record::TransactionRecord;
use super::request::{TransactionRequest, TransactionResponse};
use super::rules::{TransactionDecision, TransactionRules};
use super::state::{TransactionMetadata, TransactionPhase, TransactionVersion, TransactionalId};
use super::table::TransactionTable;
use crate::records::{CoordinatorRecordError, NAME_BYTES_MAX};
use crate::runtime::{
    AppendFailed, CoordinatorShard, PartitionWriter, ReplayEntry, RequestId, ShardContext,
    ShardStep,
};

/// How long `Complete` waits for another record to share its batch. If it is lost, the markers are merely written again.
const COMPLETE_LINGER: Duration = Duration::from_millis(100);
/// How often the shard checks whether its partition has become writable again.
const WRITABLE_POLL: Duration = Duration::from_millis(200);
/// The most timeouts and expirations in one step. The rest are left for the next step, which is due at once.
const DEADLINES_PER_STEP: usize = 64;
/// Half of the smallest segment. A larger record gets a batch of its own.
const BATCH_BYTES_MAX: usize = 512 * 1024;
/// Each load numbers its [`TxnMarkerBatch`] from another range, so that a late response to a discarded shard is ignored.
const MARKER_NUMBER_BITS: u32 = 40;

type TransactionStep<'a> = ShardStep<'a, TransactionShard>;

/// The transaction coordinator's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionSettings {
    /// `transaction.max.timeout.ms`.
    pub timeout_max: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// How long a response waits for the high watermark.
    pub commit_timeout: Duration,
}

/// What a [`TransactionShard`] needs from its broker besides the log.
#[derive(Debug)]
pub enum TransactionAction<'a> {
    /// Store an unused producer id here. A broker that has run out leaves `None` and reserves another block.
    AllocateProducerId(&'a mut Option<ProducerId>),
    /// Send the markers to their leader, in the order of these actions. [`TransactionShard::on_markers_written`] must
    /// follow later, also after a failure.
    SendMarkers(TxnMarkerBatch),
    /// Report that this id's transaction has timed out and is being aborted.
    ReportTimeout(&'a str, &'a TransactionMetadata),
}

/// The transactional ids of one partition.
#[derive(Debug)]
pub struct TransactionShard {
    table: TransactionTable,
    /// Records that are in the table but not in the log yet.
    batch: Vec<TransactionRecord>,
    /// The monotonic time by which the batch must be appended.
    batch_due: Option<Duration>,
    /// The responses of this step. They are passed on after the append.
    responses: Vec<(TransactionalId, RequestId, TransactionResponse)>,
    /// The ids that this step has prepared.
    newly_prepared: Vec<TransactionalId>,
    /// Prepared ids, with the high watermark that commits each.
    prepared: VecDeque<(Offset, TransactionalId)>,
    parked: ParkedRequests,
    deliveries: PendingTxnMarkers,
    /// Timeouts and expirations wait until this monotonic time, because the partition was not writable.
    paused_until: Duration,
}

impl CoordinatorShard for TransactionShard {
    const TOPIC: &'static str = TRANSACTIONS_TOPIC;

    /// The transactional id and the request.
    type Request<'a> = (&'a str, TransactionRequest);
    type Response = TransactionResponse;
    type Action<'a> = TransactionAction<'a>;
    type Settings = TransactionSettings;

    fn commit_timeout(settings: &TransactionSettings) -> Duration {
        settings.commit_timeout
    }

    fn fail_response(_response: TransactionResponse, code: ErrorCode) -> TransactionResponse {
        TransactionResponse::Refused(code)
    }

    fn new(_partition: PartitionIndex, _image: &MetadataImage) -> Self {
        Self {
            table: TransactionTable::default(),
            batch: Vec::new(),
            batch_due: None,
            responses: Vec::new(),
            newly_prepared: Vec::new(),
            prepared: VecDeque::new(),
            parked: ParkedRequests::default(),
            deliveries: PendingTxnMarkers::new(0),
            paused_until: Duration::ZERO,
        }
    }

    fn replay(&mut self, entry: ReplayEntry<'_>) -> Result<(), CoordinatorRecordError> {
        match entry {
            ReplayEntry::Record(key, value) => self.table.replay(key, value),
            ReplayEntry::Pending(..) | ReplayEntry::Marker(..) => Ok(()),
        }
    }

    /// Resumes the transactions that the previous coordinator had prepared.
    fn on_active(&mut self, step: &mut TransactionStep<'_>) {
        self.deliveries = PendingTxnMarkers::new(step.reload_count << MARKER_NUMBER_BITS);
        self.table
            .begin(step.expiry_time(), step.settings.id_expiration);
        let all = self.table.iter();
        let prepared = all.filter(|(_, known)| matches!(known.phase, TransactionPhase::Prepare(_)));
        let mut prepared: Vec<_> = prepared.map(|(id, _)| (0, Arc::clone(id))).collect();
        // Seeded tests need an order that does not depend on hashing.
        prepared.sort_unstable();
        self.prepared = prepared.into();
    }

    fn validate(
        _active: Option<&Self>,
        _writer: &mut dyn PartitionWriter<Self>,
        cx: &ShardContext<'_, TransactionSettings>,
        (id, request): &Self::Request<'_>,
    ) -> Result<(), ErrorCode> {
        if id.is_empty() || id.len() > NAME_BYTES_MAX {
            return Err(ErrorCode::InvalidRequest);
        }
        let allowed = 1..=cx.settings.timeout_max.as_millis();
        if let TransactionRequest::Init { timeout_ms, .. } = request
            && !u128::try_from(*timeout_ms).is_ok_and(|ms| allowed.contains(&ms))
        {
            return Err(ErrorCode::InvalidTransactionTimeout);
        }
        Ok(())
    }

    fn handle(
        &mut self,
        step: &mut TransactionStep<'_>,
        request_id: RequestId,
        (id, request): Self::Request<'_>,
    ) -> Result<(), AppendFailed> {
        let undecided = UndecidedRequest {
            id: self.table.id(id),
            request_id,
            request,
            until: step.now.monotonic + PARK_MAX,
            has_aborted: false,
        };
        self.run(step, |shard, step| shard.decide(step, undecided))
    }

    /// Partitions that still lack a marker may have another leader, or may be deleted.
    fn on_metadata(
        &mut self,
        step: &mut TransactionStep<'_>,
        delta: &MetadataDelta,
    ) -> Result<(), AppendFailed> {
        if delta.topics.is_empty() {
            return Ok(());
        }
        self.run(step, |shard, step| {
            for id in shard.deliveries.ids() {
                shard.send_markers(step, &id);
            }
        })
    }

    /// Sends the markers of the transactions whose outcome is now committed.
    fn on_committed(
        &mut self,
        step: &mut TransactionStep<'_>,
        high_watermark: Offset,
    ) -> Result<(), AppendFailed> {
        self.run(step, |shard, step| {
            while let Some((_, id)) = shard
                .prepared
                .pop_front_if(|(end, _)| *end <= high_watermark)
            {
                if let Some(transaction) = shard.table.get(&id)
                    && let TransactionPhase::Prepare(outcome) = transaction.phase
                {
                    shard.deliveries.begin(&id, transaction, outcome);
                    shard.send_markers(step, &id);
                }
            }
        })
    }

    fn on_timer(&mut self, step: &mut TransactionStep<'_>) -> Result<(), AppendFailed> {
        let now = step.now.monotonic;
        self.run(step, |shard, step| {
            for id in shard.deliveries.take_due(now) {
                shard.send_markers(step, &id);
            }
            if shard.parked.next_deadline().is_some_and(|due| due <= now) {
                let parked = shard.parked.take_all();
                shard.retry(step, parked);
            }
            shard.expire(step);
        })
    }

    fn next_deadline(&self) -> Option<Duration> {
        let of_ids = self.table.next_deadline();
        let deadlines = [
            of_ids.map(|(due, _)| self.paused_until.max(*due)),
            self.batch_due,
            self.parked.next_deadline(),
            self.deliveries.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }
}

impl TransactionShard {
    /// The transactional ids, including changes that are not committed yet.
    #[must_use]
    pub const fn table(&self) -> &TransactionTable {
        &self.table
    }

    /// The leader has responded with one code for each partition. `codes` is empty if the request failed.
    ///
    /// # Errors
    /// An append failed.
    pub fn on_markers_written(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        markers: &TxnMarkerBatch,
        codes: &[ErrorCode],
    ) -> Result<(), AppendFailed> {
        // A shard of an earlier election sent these markers, and its numbers may equal this one's.
        if markers.marker.end.coordinator_epoch < step.elected_epoch.0 {
            return Ok(());
        }
        self.run(step, |shard, step| {
            shard
                .deliveries
                .on_answer(markers, codes, step.now.monotonic);
            shard.maybe_complete(step, &markers.id);
        })
    }

    /// Runs an event, appends the batch if it is due, and then responds.
    fn run(
        &mut self,
        step: &mut TransactionStep<'_>,
        event: impl FnOnce(&mut Self, &mut TransactionStep<'_>),
    ) -> Result<(), AppendFailed> {
        let now = step.now.monotonic;
        // Between events the batch has only `Complete` records, which can wait until the partition is writable.
        if self.batch_due.is_some_and(|due| due <= now) && step.writer.check_writable().is_err() {
            self.batch_due = Some(now + WRITABLE_POLL);
        }
        event(self, step);
        if self.batch_due.take_if(|due| *due <= now).is_some() {
            let end_offset = self.append_batch(step)?;
            self.batch.clear();
            let prepared = self.newly_prepared.drain(..);
            self.prepared.extend(prepared.map(|id| (end_offset, id)));
        }
        for (id, request_id, response) in self.responses.drain(..) {
            step.respond(&id, request_id, response);
        }
        Ok(())
    }

    fn append_batch(&self, step: &mut TransactionStep<'_>) -> Result<Offset, AppendFailed> {
        let level = step.image.feature_level(TRANSACTION_VERSION);
        let mut encoded = Vec::with_capacity(self.batch.len());
        let mut bytes = 0;
        for record in &self.batch {
            let (key, value) = record.encode(level).map_err(|_too_long| AppendFailed)?;
            let record_bytes = key.len() + value.as_ref().map_or(0, Bytes::len);
            if bytes > 0 && bytes + record_bytes > BATCH_BYTES_MAX {
                // The responses for all ids wait for the last part.
                step.append([], encoded.drain(..))?;
                bytes = 0;
            }
            bytes += record_bytes;
            encoded.push(Ok((key, value)));
        }
        step.append(
            self.batch.iter().map(|record| &record.id),
            encoded.into_iter(),
        )
    }

    fn decide(&mut self, step: &mut TransactionStep<'_>, mut undecided: UndecidedRequest) {
        let UndecidedRequest { id, request, .. } = &undecided;
        let known = self.table.get(id);
        let is_describe = *request == TransactionRequest::Describe;
        // The outcome of a prepared transaction is final, so requests see it as the complete one that it will become.
        let completed = known.filter(|_| !is_describe);
        let completed = completed.and_then(|known| known.completed(step.now.wall_ms));
        let decision = with_rules(step, |rules| {
            rules.decide(completed.as_ref().or(known), request)
        });
        let response = match decision {
            TransactionDecision::Respond(response) if step.writer.has_leader_lease() => response,
            TransactionDecision::Respond(_) if is_describe => {
                TransactionResponse::Refused(ErrorCode::CoordinatorNotAvailable)
            }
            TransactionDecision::Respond(response) => self.prove_leadership(step, id, response),
            _ if completed.is_some() => return self.park_until_complete(step, undecided),
            TransactionDecision::NeedsProducerId => {
                let code = ErrorCode::CoordinatorLoadInProgress;
                return self.park(step, undecided, Duration::ZERO, code);
            }
            _ if let Err(code) = step.writer.check_writable() => TransactionResponse::Refused(code),
            TransactionDecision::Change(next, response) => {
                self.change(step, id, Some(next));
                response
            }
            TransactionDecision::AbortFirst(aborted) => {
                self.change(step, id, Some(aborted));
                undecided.has_aborted =
                    matches!(request, TransactionRequest::Init { current: None, .. });
                return self.park_until_complete(step, undecided);
            }
        };
        let response = undecided.annotate(response);
        self.responses
            .push((undecided.id, undecided.request_id, response));
    }

    /// Without a lease, another broker may have become the id's coordinator. The id's record is therefore written again
    /// before the response is sent: only the real leader can commit it.
    fn prove_leadership(
        &mut self,
        step: &mut TransactionStep<'_>,
        id: &TransactionalId,
        response: TransactionResponse,
    ) -> TransactionResponse {
        if let Err(code) = step.writer.check_writable() {
            return TransactionResponse::Refused(code);
        }
        let record = TransactionRecord {
            id: Arc::clone(id),
            transaction: self.table.get(id).cloned(),
        };
        self.push(record, step.now.monotonic);
        response
    }

    fn park_until_complete(&mut self, step: &mut TransactionStep<'_>, request: UndecidedRequest) {
        let until = request.until;
        self.park(step, request, until, ErrorCode::ConcurrentTransactions);
    }

    /// Parks the request, or rejects it with `code` if it has waited long enough.
    fn park(
        &mut self,
        step: &mut TransactionStep<'_>,
        request: UndecidedRequest,
        retry_at: Duration,
        code: ErrorCode,
    ) {
        let now = step.now.monotonic;
        if now < request.until && self.parked.has_room(&request.id) {
            return self.parked.push(request, retry_at.max(now + RETRY_MIN));
        }
        let mut response = TransactionResponse::Refused(code);
        // An abort that is not committed yet may still be lost.
        let mut uncommitted = self
            .prepared
            .iter()
            .map(|(_, id)| id)
            .chain(&self.newly_prepared);
        if request.has_aborted && !uncommitted.any(|id| *id == request.id) {
            response = request.annotate(response);
        }
        step.respond_now(request.request_id, response);
    }

    fn retry(
        &mut self,
        step: &mut TransactionStep<'_>,
        parked: impl IntoIterator<Item = UndecidedRequest>,
    ) {
        for request in parked {
            if !step.is_abandoned(request.request_id) {
                self.decide(step, request);
            }
        }
    }

    /// Changes the table, and adds the record to the batch. `None` removes the id.
    fn change(
        &mut self,
        step: &TransactionStep<'_>,
        id: &TransactionalId,
        transaction: Option<TransactionMetadata>,
    ) {
        let linger = match transaction.as_ref().map(|next| next.phase) {
            Some(TransactionPhase::Prepare(_)) => {
                self.newly_prepared.push(Arc::clone(id));
                Duration::ZERO
            }
            Some(TransactionPhase::Complete(_)) => COMPLETE_LINGER,
            _ => Duration::ZERO,
        };
        let id = Arc::clone(id);
        let record = TransactionRecord { id, transaction };
        (self.table).apply(record.clone(), step.now, step.settings.id_expiration);
        self.push(record, step.now.monotonic + linger);
    }

    fn push(&mut self, record: TransactionRecord, due: Duration) {
        let phase =
            |record: &TransactionRecord| record.transaction.as_ref().map(|known| known.phase);
        // Leaders that waited for the same transaction add their partitions with one record.
        (self.batch).pop_if(|last| last.id == record.id && phase(last) == phase(&record));
        self.batch.push(record);
        self.batch_due = Some(self.batch_due.map_or(due, |known| known.min(due)));
    }

    fn send_markers(&mut self, step: &mut TransactionStep<'_>, id: &TransactionalId) {
        let coordinator_epoch = step.writer.leader_epoch().unwrap_or(step.elected_epoch);
        for markers in self.deliveries.send(id, step.image, coordinator_epoch) {
            step.writer.perform(TransactionAction::SendMarkers(markers));
        }
        self.maybe_complete(step, id);
    }

    fn maybe_complete(&mut self, step: &mut TransactionStep<'_>, id: &TransactionalId) {
        if !self.deliveries.take_if_done(id) {
            return;
        }
        let prepared = self.table.get(id);
        let completed = prepared.and_then(|prepared| prepared.completed(step.now.wall_ms));
        assert!(
            completed.is_some(),
            "a transaction stays prepared until its markers are written"
        );
        self.change(step, id, completed);
        let parked = self.parked.take(id);
        self.retry(step, parked);
    }

    /// Aborts the transactions that have timed out, and removes the ids that have expired.
    fn expire(&mut self, step: &mut TransactionStep<'_>) {
        let now = step.now.monotonic;
        for _ in 0..DEADLINES_PER_STEP {
            let Some((_, id)) = self.table.next_deadline().filter(|(due, _)| *due <= now) else {
                break;
            };
            if step.writer.check_writable().is_err() {
                self.paused_until = now + WRITABLE_POLL;
                break;
            }
            let id = Arc::clone(id);
            let open = self
                .table
                .get(&id)
                .filter(|known| known.phase == TransactionPhase::Ongoing);
            let aborted = open.map(|open| with_rules(step, |rules| rules.time_out(open)));
            if let Some(aborted) = &aborted {
                (step.writer).perform(TransactionAction::ReportTimeout(&id, aborted));
            }
            self.change(step, &id, aborted);
        }
    }
}

fn with_rules<T>(
    step: &mut TransactionStep<'_>,
    decide: impl FnOnce(&mut TransactionRules<'_>) -> T,
) -> T {
    decide(&mut TransactionRules {
        now_ms: step.now.wall_ms,
        protocol: TransactionVersion::of_level(step.image.feature_level(TRANSACTION_VERSION)),
        new_producer_id: &mut || {
            let mut id = None;
            (step.writer).perform(TransactionAction::AllocateProducerId(&mut id));
            id
        },
    })
}
