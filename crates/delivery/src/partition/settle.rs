//! The end of a delivery: acknowledgements, and records that are given back.

use std::time::Duration;

use super::SharePartition;
use crate::ranges::{RangeEntry, RangeStatus, Span};
use crate::{
    AcknowledgeError, AcknowledgeOutcome, AcknowledgeType, AcknowledgementBatch, DeadLetterCause,
    RecordState, WriteId, validate_acknowledgements,
};

impl SharePartition {
    /// Applies all of a member's acknowledgements, or none. Offsets below the start offset or the log start offset
    /// are ignored. `is_renew_ack` is the request's `IsRenewAck`.
    ///
    /// # Errors
    ///
    /// `INVALID_RECORD_STATE` if the member does not hold a record or may not renew locks, and `INVALID_REQUEST` if
    /// the batches are malformed or reach beyond the window.
    pub fn acknowledge(
        &mut self,
        member: &str,
        batches: &[AcknowledgementBatch<'_>],
        is_renew_ack: bool,
        now: Duration,
    ) -> Result<AcknowledgeOutcome, AcknowledgeError> {
        validate_acknowledgements(batches, is_renew_ack)?;
        let floor = self.ranges.start().max(self.log_start);
        for batch in batches.iter().filter(|batch| batch.last_offset >= floor) {
            self.check_holder(member, batch.first_offset.max(floor)..batch.last_offset + 1)?;
            if !self.config.renew && batch.types.contains(&(AcknowledgeType::Renew as i8)) {
                return Err(AcknowledgeError::invalid_state(
                    "The group does not allow renewing locks: share.renew.acknowledge.enable is false.",
                ));
            }
        }
        let mut outcome = AcknowledgeOutcome::default();
        let mut needs_commit = false;
        for (first, end, kind) in batches.iter().flat_map(AcknowledgementBatch::runs) {
            // An ignored offset waits too: the request may repeat one whose write is still under way.
            needs_commit |= kind != AcknowledgeType::Renew;
            self.update(first.max(floor)..end, |this, span, entry| {
                outcome.records[kind as usize] += span.end - span.start;
                this.settle(span, entry, kind, now);
            });
        }
        outcome.wait_for = self.last_write().filter(|_| needs_commit);
        Ok(outcome)
    }

    /// Gives back all records of a member that has closed its session, without a back-off. Returns the write that stores
    /// this, if the member held any.
    pub fn release_member(&mut self, member: &str) -> Option<WriteId> {
        self.ranges.members.give_up_place(member);
        if self.ranges.members.locks(member) == 0 {
            return None;
        }
        self.update(self.window(), |this, span, entry| {
            if matches!(&entry.status, RangeStatus::Acquired { member: holder, .. } if **holder == *member) {
                this.give_back(span, &entry, None);
            }
        });
        self.last_write()
    }

    /// Like [`Self::release_member`], for a member that has lost its connection. It may still be working, so under order
    /// by key it keeps its locks until they expire.
    pub fn on_disconnected(&mut self, member: &str) {
        if self.config.order_by_key {
            self.ranges.members.give_up_place(member);
        } else {
            self.release_member(member);
        }
    }

    fn check_holder(&self, member: &str, span: Span) -> Result<(), AcknowledgeError> {
        if span.end > self.ranges.end() {
            // Kafka's error code depends on whether anything is in flight.
            let message = "The acknowledged offsets are beyond the acquired records.";
            return Err(if self.window().is_empty() {
                AcknowledgeError::invalid_state(message)
            } else {
                AcknowledgeError::invalid_request(message)
            });
        }
        self.ranges
            .overlapping(span)
            .try_for_each(|(_, entry)| match &entry.status {
                RangeStatus::Acquired { member: holder, .. } if **holder == *member => Ok(()),
                RangeStatus::Acquired { .. } => Err(AcknowledgeError::invalid_state(
                    "Another member has acquired the record.",
                )),
                _ => Err(AcknowledgeError::invalid_state(
                    "The record is not acquired. Its lock may have expired.",
                )),
            })
    }

    fn settle(&mut self, span: Span, mut entry: RangeEntry, kind: AcknowledgeType, now: Duration) {
        match kind {
            AcknowledgeType::Gap => self.archive(span, &entry),
            AcknowledgeType::Accept => self.store(
                span,
                entry.with(RangeStatus::Finished(RecordState::Acknowledged)),
            ),
            AcknowledgeType::Release => self.give_back(span, &entry, Some(now)),
            AcknowledgeType::Reject => self.discard(span, &entry, DeadLetterCause::Rejected),
            AcknowledgeType::Renew => {
                if let RangeStatus::Acquired { until, .. } = &mut entry.status {
                    *until = now.saturating_add(self.config.lock_duration);
                }
                self.ranges.set(span, entry);
            }
        }
    }

    /// Ends a delivery that has failed. The back-off counts from `backoff_from`; without it there is none.
    pub(super) fn give_back(
        &mut self,
        span: Span,
        entry: &RangeEntry,
        backoff_from: Option<Duration>,
    ) {
        if entry.deliveries >= self.config.delivery_limit {
            self.counters.exhausted += span.end - span.start;
            return self.discard(span, entry, DeadLetterCause::DeliveryLimit);
        }
        let backoff = self.config.backoff_after(entry.deliveries);
        let status = match backoff_from {
            Some(now) if !backoff.is_zero() => RangeStatus::BackingOff {
                until: now.saturating_add(backoff),
            },
            _ => RangeStatus::Available,
        };
        self.store(span, entry.with(status));
    }

    fn discard(&mut self, span: Span, entry: &RangeEntry, cause: DeadLetterCause) {
        if self.config.dead_letters {
            let write = self.writes.next_id();
            self.store(span, entry.with(RangeStatus::Archiving { cause, write }));
        } else {
            self.archive(span, entry);
        }
    }
}
