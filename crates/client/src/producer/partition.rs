//! The batches of one partition. Keeps their order, limits how many are in flight, and assigns sequence numbers
//! without a gap. A state machine: time is an argument, and nothing waits here.
//!
//! ```text
//! append ─▶ queue ─── take ───▶ in flight ─on_result─▶ completed
//!             ▲                                │
//!             └─────── retriable error ────────┘   the next batch is sent only when none is in
//!                                                  flight, to keep order and sequence
//! ```
//!
//! A log that does not know the producer accepts any sequence number. So the first batch with a new producer id is
//! sent alone: otherwise the second one could be written before it.
//!
//! A batch that may be in the log already is sent alone, too. The log recognises only its last five batches as
//! duplicates, and later ones would push this one out.
//!
//! Nothing is sent to a new leader while the old one has not answered: it might still hold a batch. Later batches
//! could then be written before that one, and push it out of the five that are recognised.
//!
//! A batch that failed for good leaves a gap in the sequence. If it was certainly not written and is the last one,
//! its numbers are used again. Otherwise the partition continues with a new producer id, from sequence 0, once no
//! batch with the old id is in flight.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use types::ErrorCode;

use super::batch::{IdempotentIdentity, ProducerBatch, SequenceStamp, add_to_sequence};
use super::record::{BatchOutcome, WrittenBatch};
use crate::{Error, ProducerConfig};

/// The queue of one partition.
#[derive(Debug, Default)]
pub(super) struct PartitionQueue {
    /// The waiting batches, oldest first.
    queue: VecDeque<ProducerBatch>,
    in_flight_count: usize,
    /// The broker and the identity of the batches in flight. Nothing is sent to another broker or with another
    /// identity until they are answered, because a later batch might then be written before an earlier one.
    in_flight_node: i32,
    in_flight_identity: Option<IdempotentIdentity>,
    /// After a failure: nothing is sent until no batch is in flight.
    is_recovering: bool,
    /// The earliest time for a retry.
    retry_at: Option<Instant>,
    identity: Option<IdempotentIdentity>,
    next_sequence: i32,
    /// An identity that must not be used again.
    retired: Option<IdempotentIdentity>,
    /// The identity that the log knows, because a batch was written with it.
    logged_identity: Option<IdempotentIdentity>,
    /// The batch in flight may be in the log already, so no other one is sent until it is answered.
    is_alone: bool,
}

/// What changed when a batch was handled.
#[derive(Debug, Default)]
pub(super) struct BatchSettlement {
    /// The bytes of the buffer that were freed.
    pub(super) freed_bytes: usize,
    /// The number of batches that got a result.
    pub(super) ended_count: usize,
    /// The number of batches that were added by a split.
    pub(super) added_count: usize,
    /// The error of the first batch that failed for good.
    pub(super) failure: Option<Error>,
}

impl BatchSettlement {
    fn add(&mut self, other: Self) {
        self.freed_bytes += other.freed_bytes;
        self.ended_count += other.ended_count;
        self.failure = self.failure.take().or(other.failure);
    }
}

impl PartitionQueue {
    /// The batch that is being filled.
    pub(super) fn open_batch(&mut self) -> Option<&mut ProducerBatch> {
        self.queue.back_mut().filter(|batch| batch.is_open())
    }

    /// Adds an empty batch at the end.
    pub(super) fn push(&mut self, batch: ProducerBatch) -> &mut ProducerBatch {
        self.queue.push_back(batch);
        let last = self.queue.len() - 1;
        &mut self.queue[last]
    }

    /// Whether no batch is waiting.
    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty()
    }

    /// Whether the queue needs an identity other than `current` before it can send.
    pub(super) fn needs_other_than(&self, current: Option<IdempotentIdentity>) -> bool {
        let first = self.queue.front();
        if first.is_some_and(|batch| batch.stamp().is_some()) {
            return false;
        }
        match current {
            None => self.identity.is_none(),
            Some(current) => self.identity.is_none() && self.retired == Some(current),
        }
    }

    /// The size of the next batch in bytes, before compression if it is still open.
    pub(super) fn next_bytes(&self) -> usize {
        self.queue.front().map_or(0, ProducerBatch::size_bytes)
    }

    /// A transactional producer has a new epoch: the next batch has sequence 0. No batch waits or is in flight.
    pub(super) fn on_new_epoch(&mut self) {
        (self.identity, self.retired) = (None, None);
    }

    /// Ends the pause before a retry, because the partition has a new leader.
    pub(super) fn on_new_leader(&mut self) {
        self.retry_at = None;
    }

    /// Stores an error, to be reported if the batches time out.
    pub(super) fn note_error(&mut self, error: &Error) {
        for batch in &mut self.queue {
            batch.last_error = Some(error.clone());
        }
    }

    /// The earliest time at which a batch can be sent; `None` if a response or a record must come first.
    pub(super) fn ready_at(&self, config: &ProducerConfig, is_flushing: bool) -> Option<Instant> {
        let first = self.queue.front()?;
        let own = first.stamp().map(|stamp| stamp.identity).or(self.identity);
        let is_other = own != self.in_flight_identity;
        let is_new = own.is_some() && own != self.logged_identity;
        let must_be_alone = is_new || self.is_alone || (own.is_some() && first.is_uncertain);
        let is_blocked =
            self.in_flight_count > 0 && (self.is_recovering || is_other || must_be_alone);
        if is_blocked || self.in_flight_count >= config.in_flight_max {
            return None;
        }
        let is_full = self.queue.len() > 1
            || !first.is_open()
            || first.size_bytes() >= config.batch_bytes
            || is_flushing;
        let ready = match is_full {
            true => first.created,
            false => first.created + config.linger,
        };
        Some(self.retry_at.map_or(ready, |at| ready.max(at)))
    }

    /// Whether a batch can be sent to this broker: not while another broker has not answered. A former leader that is
    /// cut off may hold batches that the new one lacks.
    pub(super) fn may_go_to(&self, node_id: i32) -> bool {
        self.in_flight_count == 0 || self.in_flight_node == node_id
    }

    /// Takes the oldest batch, to be sent to this broker now. `current` is the producer's identity; `None` if the
    /// producer is not idempotent.
    pub(super) fn take(
        &mut self,
        current: Option<IdempotentIdentity>,
        node_id: i32,
    ) -> Option<ProducerBatch> {
        if self.in_flight_count == 0 {
            self.is_recovering = false;
            self.retry_at = None;
        }
        let mut batch = self.queue.pop_front()?;
        if batch.stamp().is_none()
            && let Some(stamp) = self.next_stamp(current, batch.record_count())
        {
            batch.set_stamp(Some(stamp));
        }
        self.in_flight_count += 1;
        self.in_flight_node = node_id;
        self.in_flight_identity = batch.stamp().map(|stamp| stamp.identity);
        self.is_alone = batch.is_uncertain && batch.stamp().is_some();
        Some(batch)
    }

    fn next_stamp(
        &mut self,
        current: Option<IdempotentIdentity>,
        count: i32,
    ) -> Option<SequenceStamp> {
        let identity = match (self.identity, current) {
            (_, None) => return None,
            (Some(own), Some(_)) => own,
            (None, Some(current)) => {
                self.identity = Some(current);
                self.next_sequence = 0;
                current
            }
        };
        let base_sequence = self.next_sequence;
        self.next_sequence = add_to_sequence(base_sequence, count);
        Some(SequenceStamp {
            identity,
            base_sequence,
        })
    }

    /// Handles the result of a batch.
    pub(super) fn on_result(
        &mut self,
        mut batch: ProducerBatch,
        result: Result<BatchOutcome, Error>,
        now: Instant,
        backoff: Duration,
    ) -> BatchSettlement {
        self.in_flight_count -= 1;
        let identity = batch.stamp().map(|stamp| stamp.identity);
        let error = match result {
            Ok(outcome) => {
                self.logged_identity = identity;
                return end(batch, outcome);
            }
            Err(error) => error,
        };
        let verdict = self.verdict(&batch, &error, now);
        batch.last_error = Some(error.clone());
        match verdict {
            Verdict::Known => {
                self.logged_identity = identity;
                let outcome = BatchOutcome::Written(WrittenBatch {
                    base_offset: -1,
                    append_time_ms: -1,
                    at: now,
                });
                end(batch, outcome)
            }
            Verdict::Retry { renew } => {
                batch.is_uncertain |= !is_refused_unwritten(&error);
                self.is_recovering = true;
                self.retry_at = Some(now + backoff);
                self.requeue(batch);
                if renew {
                    self.renew();
                }
                BatchSettlement::default()
            }
            Verdict::Split => match batch.split(SPLIT_BYTES_MAX) {
                Some((first, second)) => {
                    self.is_recovering = true;
                    self.requeue(first);
                    self.requeue(second);
                    BatchSettlement {
                        added_count: 1,
                        ..BatchSettlement::default()
                    }
                }
                None => {
                    let is_surely_absent = !batch.is_uncertain;
                    self.give_up(batch, error, is_surely_absent)
                }
            },
            Verdict::Fail { is_surely_absent } => self.give_up(batch, error, is_surely_absent),
        }
    }

    fn verdict(&self, batch: &ProducerBatch, error: &Error, now: Instant) -> Verdict {
        use ErrorCode as E;
        let is_over = now >= batch.deadline;
        let is_stamped = batch.stamp().is_some();
        match error.code() {
            Some(E::DuplicateSequenceNumber) => Verdict::Known,
            // The batch before this one has failed, so this one was out of order. It is retried with the same
            // numbers.
            Some(E::OutOfOrderSequenceNumber) if is_stamped && self.is_recovering && !is_over => {
                Verdict::Retry { renew: false }
            }
            // New numbers are only safe if no earlier try can have written the batch. Otherwise it could be in the
            // log twice. A transaction has one epoch, so it fails instead.
            Some(
                E::OutOfOrderSequenceNumber
                | E::UnknownProducerId
                | E::InvalidProducerEpoch
                | E::ProducerFenced,
            ) if is_stamped && !is_over && !batch.is_uncertain && !batch.is_transactional() => {
                Verdict::Retry { renew: true }
            }
            Some(E::MessageTooLarge | E::RecordListTooLarge) => Verdict::Split,
            _ if error.is_retriable() && !is_over => Verdict::Retry { renew: false },
            _ => Verdict::Fail {
                is_surely_absent: !batch.is_uncertain && is_refused_unwritten(error),
            },
        }
    }

    /// Fails a batch for good, and avoids a gap in the sequence numbers.
    fn give_up(
        &mut self,
        batch: ProducerBatch,
        error: Error,
        is_surely_absent: bool,
    ) -> BatchSettlement {
        if let Some(stamp) = batch.stamp()
            && self.identity.is_some_and(|own| own != stamp.identity)
        {
            // Later batches already have a new identity.
            self.is_recovering = true;
        } else if let Some(stamp) = batch.stamp() {
            let later = self.queue.iter().any(|other| other.stamp().is_some());
            let is_last = !later && self.in_flight_count == 0;
            if is_surely_absent && is_last && self.identity == Some(stamp.identity) {
                self.next_sequence = stamp.base_sequence;
            } else {
                self.is_recovering = true;
                self.renew();
            }
        }
        end(batch, BatchOutcome::Failed(error))
    }

    /// Stops using the identity. Batches get new numbers when they are sent next. Those in flight may still succeed
    /// with the old numbers. Those that may be in the log keep theirs, so that the broker recognises them.
    fn renew(&mut self) {
        self.retired = self.identity.take().or(self.retired);
        for batch in self.queue.iter_mut().filter(|batch| !batch.is_uncertain) {
            batch.set_stamp(None);
        }
    }

    fn requeue(&mut self, mut batch: ProducerBatch) {
        let is_outdated = batch
            .stamp()
            .is_some_and(|s| Some(s.identity) != self.identity);
        if is_outdated && !batch.is_uncertain {
            batch.set_stamp(None);
        }
        let later = self.queue.iter().position(|b| b.order() > batch.order());
        self.queue.insert(later.unwrap_or(self.queue.len()), batch);
    }

    /// Fails the batches whose `delivery.timeout.ms` has passed.
    pub(super) fn expire(
        &mut self,
        now: Instant,
        what: &str,
        allowed: Duration,
    ) -> BatchSettlement {
        let mut settled = BatchSettlement::default();
        while self
            .queue
            .front()
            .is_some_and(|batch| batch.deadline <= now)
        {
            let Some(batch) = self.queue.pop_front() else {
                break;
            };
            let error = Error::TimedOut {
                what: what.to_owned(),
                after: allowed,
                last: batch.last_error.clone().map(Arc::new),
            };
            // A batch with sequence numbers was sent before, and may be in the log.
            settled.add(self.give_up(batch, error, false));
        }
        settled
    }

    /// Fails all batches that are not in flight.
    pub(super) fn fail_waiting(&mut self, error: &Error) -> BatchSettlement {
        let mut settled = BatchSettlement::default();
        while let Some(batch) = self.queue.pop_front() {
            settled.add(self.give_up(batch, error.clone(), false));
        }
        settled
    }

    /// When the oldest batch times out.
    pub(super) fn expires_at(&self) -> Option<Instant> {
        self.queue.front().map(|batch| batch.deadline)
    }
}

/// The largest batch that is split, because splitting decompresses it in memory.
const SPLIT_BYTES_MAX: usize = 256 * 1024 * 1024;

enum Verdict {
    /// The broker has the batch already.
    Known,
    Retry {
        renew: bool,
    },
    Split,
    Fail {
        is_surely_absent: bool,
    },
}

/// Whether this try has certainly written nothing, because the broker has checked and refused the batch. A retriable
/// error proves nothing: the batch may have been written without an acknowledgement, and a leader that was replaced
/// in the meantime returns the same codes.
fn is_refused_unwritten(error: &Error) -> bool {
    use ErrorCode as E;
    match error.code() {
        Some(E::NotEnoughReplicas) => true,
        Some(E::UnknownServerError | E::NotEnoughReplicasAfterAppend | E::RequestTimedOut) => false,
        Some(code) => !code.is_retriable() && matches!(error, Error::Refused(_)),
        None => false,
    }
}

fn end(mut batch: ProducerBatch, outcome: BatchOutcome) -> BatchSettlement {
    let freed_bytes = std::mem::take(&mut batch.charged_bytes);
    let failure = match &outcome {
        BatchOutcome::Failed(error) => Some(error.clone()),
        _ => None,
    };
    batch.complete(outcome);
    BatchSettlement {
        freed_bytes,
        ended_count: 1,
        added_count: 0,
        failure,
    }
}

#[cfg(test)]
#[path = "partition_tests.rs"]
mod tests;

#[cfg(test)]
#[path = "partition_model_tests.rs"]
mod model_tests;
