//! The state machine of a producer's transaction. Pure.
//!
//! ```text
//! Ready ─begin─▶ Open ────commit────▶ Ending(Commit) ─┐
//!   ▲              │ error, abort        │ refused    ├─▶ Bumping (first protocol, after doubts) ─┐
//!   │              └──▶ Doomed ◀─────────┘            │                                           │
//!   │                     └───abort──▶ Ending(Abort) ─┤          any ─fenced─▶ Finished           │
//!   └─────────────────────────────────────────────────┴───────────────────────────────────────────┘
//! ```
//!
//! In the first protocol all transactions of a producer have the same epoch, so a request whose answer was lost could
//! arrive late, and count for the next transaction. The epoch is bumped after every transaction with such a request.

use std::collections::BTreeSet;

use protocol::Str;
use protocol::records::Outcome;
use types::{ErrorCode, ProducerIdAndEpoch, TopicPartition};

use super::{TransactionError, TransactionProtocol};
use crate::{Error, Result};

/// The partitions that were added to the transaction.
pub(crate) type AddedPartitions = Result<(Vec<TopicPartition>, AttemptCount)>;

/// The transaction state of one producer, protected by the accumulator's lock.
#[derive(Debug)]
pub(crate) struct TransactionManager {
    transactional_id: Str,
    identity: ProducerIdAndEpoch,
    protocol: TransactionProtocol,
    phase: Phase,
    progress: Progress,
}

#[derive(Debug)]
enum Phase {
    Ready,
    Open,
    /// Only an abort can follow.
    Doomed(Error),
    /// `EndTxn` is requested.
    Ending(Outcome),
    /// The transaction has ended, and the next one needs another epoch. With `Commit` the application does not know yet
    /// that it has committed, and must not be told anything else.
    Bumping(Outcome),
    Finished(TransactionError),
}

/// What the open transaction has done so far.
#[derive(Debug, Default)]
struct Progress {
    /// Whether the coordinator may know of the transaction.
    is_started: bool,
    /// What the coordinator was told, in the first protocol.
    partitions: BTreeSet<TopicPartition>,
    groups: BTreeSet<String>,
    is_adding: bool,
    is_sending_offsets: bool,
    /// Whether sequence numbers may have a gap, or a request may still be on its way.
    has_doubts: bool,
    /// How many `EndTxn` requests the coordinator may have carried out.
    end_count: u32,
}

/// What the producer does next to end its transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndTxnStep {
    /// Send `EndTxn`.
    End,
    /// Send `InitProducerId` with the current epoch.
    BumpEpoch,
    Done,
}

/// Whether a successful request may have a duplicate in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AttemptCount {
    /// No duplicate can be in flight.
    One,
    /// An earlier attempt may still arrive.
    Several,
}

/// The state of one attempt to send `EndTxn`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndTxnAttempt {
    Sent,
    /// The coordinator has not acted on it. `NOT_COORDINATOR` does not prove that: it also follows an append.
    PutOff,
}

impl TransactionManager {
    pub(crate) fn new(
        transactional_id: Str,
        identity: ProducerIdAndEpoch,
        protocol: TransactionProtocol,
    ) -> Self {
        Self {
            transactional_id,
            identity,
            protocol,
            phase: Phase::Ready,
            progress: Progress::default(),
        }
    }

    pub(crate) fn transactional_id(&self) -> &Str {
        &self.transactional_id
    }

    pub(crate) fn identity(&self) -> ProducerIdAndEpoch {
        self.identity
    }

    pub(crate) fn protocol(&self) -> TransactionProtocol {
        self.protocol
    }

    pub(crate) fn begin(&mut self) -> Result<(), TransactionError> {
        if !matches!(self.phase, Phase::Ready) {
            return Err(self.obstacle("begin a transaction"));
        }
        self.phase = Phase::Open;
        Ok(())
    }

    /// Whether records and offsets are accepted.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Open)
    }

    pub(crate) fn check_open(&mut self, call: &'static str) -> Result<(), TransactionError> {
        self.notice_dropped_offsets();
        match self.is_open() {
            true => Ok(()),
            false => Err(self.obstacle(call)),
        }
    }

    /// Why a call cannot be made in this phase.
    fn obstacle(&self, call: &'static str) -> TransactionError {
        let wrong = |state| TransactionError::WrongState { call, state };
        match &self.phase {
            Phase::Ready => wrong("no transaction is open"),
            Phase::Open => wrong("a transaction is open"),
            Phase::Doomed(cause) => TransactionError::MustAbort(cause.clone()),
            Phase::Ending(Outcome::Commit) | Phase::Bumping(Outcome::Commit) => {
                TransactionError::CommitUnknown(not_done(
                    call,
                    "a commit is still waiting for its response",
                ))
            }
            Phase::Ending(Outcome::Abort) | Phase::Bumping(Outcome::Abort) => {
                TransactionError::MustAbort(not_done(
                    call,
                    "an abort is still waiting for the coordinator's response",
                ))
            }
            Phase::Finished(error) => error.clone(),
        }
    }

    /// A record is queued.
    pub(crate) fn on_queued(&mut self) {
        self.progress.is_started = true;
    }

    /// A record or offsets were refused before they were queued.
    pub(crate) fn on_unsent(&mut self, error: Error) -> TransactionError {
        if self.is_open() {
            self.phase = Phase::Doomed(error);
        }
        self.obstacle("send")
    }

    /// The error for all records that still wait, if they are not to be sent any more.
    pub(crate) fn reason_to_drop(&self) -> Option<&Error> {
        match &self.phase {
            Phase::Doomed(cause) => Some(cause),
            Phase::Finished(error) => error.cause(),
            _ => None,
        }
    }

    /// Whether the coordinator must be told of the partition before a record is sent there.
    pub(crate) fn must_add(&self, partition: impl FnOnce() -> TopicPartition) -> bool {
        self.protocol == TransactionProtocol::V1 && !self.progress.partitions.contains(&partition())
    }

    /// Whether `AddPartitionsToTxn` is in flight. The transaction does not end before its answer.
    pub(crate) fn is_adding(&self) -> bool {
        self.progress.is_adding
    }

    pub(crate) fn on_adding(&mut self) {
        self.progress.is_adding = true;
    }

    pub(crate) fn on_added(&mut self, added: Result<(Vec<TopicPartition>, AttemptCount)>) {
        self.progress.is_adding = false;
        match added {
            Ok((partitions, tries)) => {
                self.progress.partitions.extend(partitions);
                self.on_succeeded(tries);
            }
            Err(error) => self.on_failure(error),
        }
    }

    /// A request to a coordinator has succeeded.
    pub(crate) fn on_succeeded(&mut self, tries: AttemptCount) {
        self.progress.has_doubts |= tries == AttemptCount::Several;
    }

    /// Offsets are about to be sent. Returns whether the coordinator must be told of the group first.
    pub(crate) fn on_sending_offsets(&mut self, group_id: &str) -> bool {
        self.progress.is_started = true;
        self.progress.is_sending_offsets = true;
        self.protocol == TransactionProtocol::V1 && self.progress.groups.insert(group_id.to_owned())
    }

    pub(crate) fn on_offsets_answered(
        &mut self,
        result: Result<()>,
    ) -> Result<(), TransactionError> {
        self.progress.is_sending_offsets = false;
        if let Err(error) = result {
            self.on_failure(error);
        }
        self.check_open("send offsets")
    }

    /// The application has dropped the future that sent offsets, so they may be in the transaction or not.
    fn notice_dropped_offsets(&mut self) {
        if std::mem::take(&mut self.progress.is_sending_offsets) {
            self.on_failure(not_done("send offsets", "the call was cancelled"));
        }
    }

    /// A batch or a request of the open transaction has failed for good. The first error is the one that is reported.
    ///
    /// A leader's `INVALID_PRODUCER_EPOCH` does not finish the producer: in the second protocol it also follows a
    /// timeout, after which an abort returns the next epoch.
    pub(crate) fn on_failure(&mut self, error: Error) {
        self.progress.has_doubts = true;
        match (&self.phase, error.code()) {
            (Phase::Finished(_), _) => {}
            (_, Some(ErrorCode::ProducerFenced)) => self.finish(error),
            (_, Some(code)) if is_about_the_id(code) => self.finish(error),
            (Phase::Open, _) => self.phase = Phase::Doomed(error),
            _ => {}
        }
    }

    fn finish(&mut self, error: Error) {
        self.phase = Phase::Finished(match error.code().is_some_and(is_fencing) {
            true => TransactionError::Fenced(error),
            false => TransactionError::Failed(error),
        });
    }

    /// The application aborts: records that still wait are not sent.
    pub(crate) fn give_up(&mut self) {
        if self.is_open() {
            self.phase = Phase::Doomed(not_done("produce", "the transaction is aborted"));
        }
    }

    /// Ends the transaction, or goes on with that. All records have their result.
    pub(crate) fn end(&mut self, outcome: Outcome) -> Result<EndTxnStep, TransactionError> {
        self.notice_dropped_offsets();
        match (&self.phase, outcome) {
            (Phase::Open, _) | (Phase::Doomed(_), Outcome::Abort) => {
                if !self.progress.is_started {
                    return Ok(self.become_ready());
                }
                self.phase = Phase::Ending(outcome);
                Ok(EndTxnStep::End)
            }
            (Phase::Ending(requested), _) if *requested == outcome => Ok(EndTxnStep::End),
            (Phase::Bumping(ended), _) if *ended == outcome => Ok(EndTxnStep::BumpEpoch),
            (_, Outcome::Commit) => Err(self.obstacle("commit")),
            (_, Outcome::Abort) => Err(self.obstacle("abort")),
        }
    }

    pub(crate) fn on_end_try(&mut self, event: EndTxnAttempt) {
        let count = &mut self.progress.end_count;
        *count = match event {
            EndTxnAttempt::Sent => count.saturating_add(1),
            EndTxnAttempt::PutOff => count.saturating_sub(1),
        };
    }

    /// `EndTxn` has a result: in the second protocol the next identity. `offered` is the protocol that the cluster has
    /// now.
    pub(crate) fn on_ended(
        &mut self,
        ended: Result<Option<ProducerIdAndEpoch>>,
        offered: TransactionProtocol,
    ) -> Result<EndTxnStep, TransactionError> {
        let Phase::Ending(outcome) = self.phase else {
            return Err(self.obstacle("end the transaction"));
        };
        let next = match ended {
            Ok(next) => next,
            // The first protocol has nothing to abort if no partition has reached the coordinator.
            Err(error)
                if error.code() == Some(ErrorCode::InvalidTxnState)
                    && (outcome, self.protocol) == (Outcome::Abort, TransactionProtocol::V1) =>
            {
                self.progress.has_doubts = true;
                None
            }
            Err(error) => return Err(self.on_not_ended(outcome, error)),
        };
        // The second protocol begins each transaction with sequence 0, which takes a new epoch.
        let must_bump =
            self.progress.has_doubts || self.progress.end_count > 1 || offered != self.protocol;
        self.protocol = offered;
        match next {
            Some(next) => self.identity = next,
            None if must_bump => {
                self.phase = Phase::Bumping(outcome);
                return Ok(EndTxnStep::BumpEpoch);
            }
            None => {}
        }
        Ok(self.become_ready())
    }

    fn on_not_ended(&mut self, outcome: Outcome, error: Error) -> TransactionError {
        use ErrorCode as E;
        let is_final = |code| is_fencing(code) || is_about_the_id(code);
        match (outcome, error.code()) {
            (Outcome::Commit, Some(code)) if is_final(code) && self.progress.end_count > 1 => {
                self.phase = Phase::Finished(TransactionError::OutcomeLost(error));
            }
            (_, Some(code)) if is_final(code) => self.finish(error),
            // The coordinator has aborted it. Had an earlier try committed it, this one would have succeeded.
            (Outcome::Commit, Some(E::InvalidTxnState | E::TransactionAbortable)) => {
                self.progress.has_doubts = true;
                self.phase = Phase::Doomed(error);
            }
            (Outcome::Commit, _) => return TransactionError::CommitUnknown(error),
            (Outcome::Abort, _) if may_pass(&error) => return TransactionError::MustAbort(error),
            (Outcome::Abort, _) => self.finish(error),
        }
        self.obstacle("end the transaction")
    }

    /// `InitProducerId` has a result. A commit has succeeded whatever it is: the next `begin` reports the error.
    pub(crate) fn on_bumped(
        &mut self,
        bumped: Result<ProducerIdAndEpoch>,
    ) -> Result<EndTxnStep, TransactionError> {
        let is_committed = matches!(self.phase, Phase::Bumping(Outcome::Commit));
        let error = match bumped {
            Ok(identity) => {
                self.identity = identity;
                return Ok(self.become_ready());
            }
            Err(error) if may_pass(&error) => {
                // A commit is reported now. An abort, of nothing, then tries the bump again.
                self.phase = Phase::Bumping(Outcome::Abort);
                TransactionError::MustAbort(error)
            }
            Err(error) => {
                self.finish(error);
                self.obstacle("abort")
            }
        };
        match is_committed {
            true => Ok(EndTxnStep::Done),
            false => Err(error),
        }
    }

    fn become_ready(&mut self) -> EndTxnStep {
        self.phase = Phase::Ready;
        self.progress = Progress::default();
        EndTxnStep::Done
    }
}

fn is_fencing(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch
    )
}

/// Whether the coordinator will refuse every request with this transactional id and producer id.
fn is_about_the_id(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::TransactionalIdAuthorizationFailed | ErrorCode::InvalidProducerIdMapping
    )
}

fn may_pass(error: &Error) -> bool {
    error.is_retriable() || matches!(error, Error::TimedOut { .. })
}

fn not_done(what: &str, why: &str) -> Error {
    let code = ErrorCode::OperationNotAttempted.to_wire();
    Error::refused(code, Some(why), what.to_owned())
}

#[cfg(test)]
#[path = "state_tests.rs"]
mod tests;
