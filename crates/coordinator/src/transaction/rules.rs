//! The state transitions of one transactional id, without timers, appends or waiting.
//!
//! `EndTxn` of protocol v2, where "again" is the epoch before the last one:
//!
//! ```text
//!                     abort      abort again     commit     commit again
//!  Empty              prepare    fenced          invalid    fenced
//!  Ongoing            prepare    fenced          prepare    fenced
//!  CompleteAbort      prepare    ok              invalid    invalid
//!  CompleteCommit     prepare    invalid         invalid    ok
//! ```

use std::collections::BTreeSet;

use protocol::records::Outcome;
use types::{ErrorCode, ProducerId, ProducerIdAndEpoch, TimestampMs, TopicPartition};

use super::request::{TransactionRequest, TransactionResponse};
use super::state::{TransactionMetadata, TransactionPhase, TransactionVersion};

/// The highest epoch that a producer gets. The one above is kept for the markers that end or fence it.
const EPOCH_MAX: i16 = i16::MAX - 1;

/// The result of applying the rules to a request.
#[derive(Debug)]
pub(super) enum TransactionDecision {
    /// Nothing changes.
    Respond(TransactionResponse),
    /// Write this metadata, then respond.
    Change(TransactionMetadata, TransactionResponse),
    /// Write this abort, and decide the request again when the abort is complete.
    AbortFirst(TransactionMetadata),
    /// The broker has run out of producer ids.
    NeedsProducerId,
}

/// What the rules may look at besides the transaction.
pub(super) struct TransactionRules<'a> {
    pub(super) now_ms: TimestampMs,
    /// The cluster's transaction version, which applies when the coordinator aborts a transaction.
    pub(super) protocol: TransactionVersion,
    pub(super) new_producer_id: &'a mut dyn FnMut() -> Option<ProducerId>,
}

impl TransactionRules<'_> {
    /// A prepared transaction must be shown as complete, except to [`TransactionRequest::Describe`].
    pub(super) fn decide(
        &mut self,
        known: Option<&TransactionMetadata>,
        request: &TransactionRequest,
    ) -> TransactionDecision {
        let decided = match (request, known) {
            (
                TransactionRequest::Init {
                    timeout_ms,
                    current,
                },
                _,
            ) => self.init(known, *timeout_ms, *current),
            (TransactionRequest::Describe, None) => Err(ErrorCode::TransactionalIdNotFound),
            (TransactionRequest::Describe, Some(known)) => Ok(TransactionDecision::Respond(
                TransactionResponse::Described(Box::new(known.clone())),
            )),
            (_, None) => Err(ErrorCode::InvalidProducerIdMapping),
            (
                TransactionRequest::Add {
                    producer,
                    partitions,
                    protocol,
                },
                Some(known),
            ) => check(known, *producer).map(|()| self.add(known, partitions, *protocol)),
            (
                TransactionRequest::Verify {
                    producer,
                    partitions,
                },
                Some(known),
            ) => check(known, *producer).map(|()| verify(known, partitions)),
            (
                TransactionRequest::End {
                    producer,
                    outcome,
                    protocol,
                },
                Some(known),
            ) => match protocol {
                TransactionVersion::V1 => self.end_in_epoch(known, *producer, *outcome),
                TransactionVersion::V2 => self.end_with_epoch(known, *producer, *outcome),
            },
        };
        decided
            .unwrap_or_else(|code| TransactionDecision::Respond(TransactionResponse::Refused(code)))
    }

    /// The open transaction has passed its timeout. As in Kafka, only protocol v2 lets its producer go on.
    pub(super) fn time_out(&mut self, open: &TransactionMetadata) -> TransactionMetadata {
        let may_go_on = self.protocol == TransactionVersion::V2;
        let mut aborted = self.abort_in_place(open, may_go_on);
        if may_go_on && open.producer.epoch.0 >= EPOCH_MAX {
            // The abort does not wait for an id. Without one the producer has to call `InitProducerId`.
            aborted.next_id = (self.new_producer_id)();
        }
        aborted
    }

    fn init(
        &mut self,
        known: Option<&TransactionMetadata>,
        timeout_ms: i32,
        current: Option<ProducerIdAndEpoch>,
    ) -> Result<TransactionDecision, ErrorCode> {
        let is_again = known.is_some_and(|known| current.is_some() && known.former == current);
        if let (Some(known), Some(current)) = (known, current)
            && current != known.producer
            && !is_again
        {
            return Err(ErrorCode::ProducerFenced);
        }
        let producer = match known {
            Some(open) if open.phase == TransactionPhase::Ongoing => {
                return Ok(TransactionDecision::AbortFirst(
                    self.abort_in_place(open, current.is_some()),
                ));
            }
            Some(known) if is_again && known.producer.epoch.0 <= EPOCH_MAX => known.producer,
            Some(known) if known.producer.epoch.0 < EPOCH_MAX => raised(known.producer),
            _ => match (self.new_producer_id)() {
                Some(id) => ProducerIdAndEpoch::new(id.0, 0),
                None => return Ok(TransactionDecision::NeedsProducerId),
            },
        };
        let next = TransactionMetadata {
            producer,
            former: current,
            next_id: None,
            timeout_ms,
            phase: TransactionPhase::Empty,
            partitions: BTreeSet::new(),
            started_ms: -1,
            updated_ms: self.now_ms,
            protocol: known.map_or(TransactionVersion::V1, |known| known.protocol),
        };
        Ok(TransactionDecision::Change(
            next,
            TransactionResponse::Producer(producer),
        ))
    }

    fn add(
        &self,
        known: &TransactionMetadata,
        partitions: &[TopicPartition],
        protocol: TransactionVersion,
    ) -> TransactionDecision {
        let is_open = known.phase == TransactionPhase::Ongoing;
        if is_open && partitions.iter().all(|it| known.partitions.contains(it)) {
            return TransactionDecision::Respond(TransactionResponse::Added);
        }
        let mut next = TransactionMetadata {
            former: None,
            phase: TransactionPhase::Ongoing,
            started_ms: if is_open {
                known.started_ms
            } else {
                self.now_ms
            },
            updated_ms: self.now_ms,
            protocol,
            ..known.clone()
        };
        next.partitions.extend(partitions.iter().cloned());
        TransactionDecision::Change(next, TransactionResponse::Added)
    }

    /// `EndTxn` of protocol v1: the epoch stays.
    fn end_in_epoch(
        &self,
        known: &TransactionMetadata,
        producer: ProducerIdAndEpoch,
        outcome: Outcome,
    ) -> Result<TransactionDecision, ErrorCode> {
        check(known, producer)?;
        let answer = TransactionResponse::Producer(producer);
        match known.phase {
            TransactionPhase::Ongoing => Ok(TransactionDecision::Change(
                self.prepared(known, outcome, TransactionVersion::V1),
                answer,
            )),
            TransactionPhase::Complete(earlier) if earlier == outcome => {
                Ok(TransactionDecision::Respond(answer))
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// `EndTxn` of protocol v2: the markers and the next transaction have the next epoch.
    fn end_with_epoch(
        &mut self,
        known: &TransactionMetadata,
        producer: ProducerIdAndEpoch,
        outcome: Outcome,
    ) -> Result<TransactionDecision, ErrorCode> {
        if let TransactionPhase::Complete(earlier) = known.phase
            && known.former == Some(producer)
            && known.producer.epoch.0 <= EPOCH_MAX
        {
            return match earlier == outcome {
                true => Ok(TransactionDecision::Respond(TransactionResponse::Producer(
                    known.producer,
                ))),
                false => Err(ErrorCode::InvalidTxnState),
            };
        }
        check(known, producer)?;
        let is_open = known.phase == TransactionPhase::Ongoing;
        // A producer cannot know whether a leader has added a partition for it, so it may always abort.
        if !is_open && outcome == Outcome::Commit {
            return Err(ErrorCode::InvalidTxnState);
        }
        let mut next = TransactionMetadata {
            producer: raised(producer),
            former: Some(producer),
            started_ms: if is_open {
                known.started_ms
            } else {
                self.now_ms
            },
            ..self.prepared(known, outcome, TransactionVersion::V2)
        };
        let mut answer = next.producer;
        if producer.epoch.0 >= EPOCH_MAX {
            let Some(id) = (self.new_producer_id)() else {
                return Ok(TransactionDecision::NeedsProducerId);
            };
            next.next_id = Some(id);
            answer = ProducerIdAndEpoch::new(id.0, 0);
        }
        Ok(TransactionDecision::Change(
            next,
            TransactionResponse::Producer(answer),
        ))
    }

    /// Aborts without the producer's `EndTxn`. It may still be writing, so the markers have a higher epoch.
    fn abort_in_place(&self, open: &TransactionMetadata, may_go_on: bool) -> TransactionMetadata {
        TransactionMetadata {
            producer: raised(open.producer),
            former: may_go_on.then_some(open.producer),
            ..self.prepared(open, Outcome::Abort, self.protocol)
        }
    }

    fn prepared(
        &self,
        known: &TransactionMetadata,
        outcome: Outcome,
        protocol: TransactionVersion,
    ) -> TransactionMetadata {
        TransactionMetadata {
            phase: TransactionPhase::Prepare(outcome),
            updated_ms: self.now_ms,
            protocol,
            ..known.clone()
        }
    }
}

/// Whether that is the producer that may write.
fn check(known: &TransactionMetadata, producer: ProducerIdAndEpoch) -> Result<(), ErrorCode> {
    if producer.id != known.producer.id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if producer.epoch != known.producer.epoch || producer.epoch.0 > EPOCH_MAX {
        return Err(ErrorCode::ProducerFenced);
    }
    Ok(())
}

fn verify(known: &TransactionMetadata, partitions: &[TopicPartition]) -> TransactionDecision {
    let belongs = partitions.iter().map(|it| known.partitions.contains(it));
    TransactionDecision::Respond(TransactionResponse::Verified(belongs.collect()))
}

const fn raised(producer: ProducerIdAndEpoch) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch::new(producer.id.0, producer.epoch.0.saturating_add(1))
}
