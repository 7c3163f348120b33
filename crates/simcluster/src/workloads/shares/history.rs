//! What the members of a share group have seen of one record, and the guarantees that this must satisfy.
//!
//! Members miss the deliveries whose response is lost, and a failed acknowledgement may still take effect. Each check
//! therefore uses only what is certain.

use client::consumer::ConsumerRecord;
use client::share::{AcknowledgeType, ShareRecord};
use tokio::time::Instant;
use types::ErrorCode;

use crate::violation::check;

#[derive(Debug, Default)]
pub(super) struct JobHistory {
    /// In the order of their arrival.
    pub(super) deliveries: Vec<JobDelivery>,
    /// The highest delivery count in a dead letter of the record.
    pub(super) dead_letter_deliveries: Option<i64>,
}

#[derive(Debug)]
pub(super) struct JobDelivery {
    pub(super) acquired: ShareRecord,
    pub(super) received_at: Instant,
    pub(super) acknowledgements: Vec<JobAcknowledgement>,
}

#[derive(Debug)]
pub(super) struct JobAcknowledgement {
    pub(super) decision: AcknowledgeType,
    pub(super) queued_at: Instant,
    pub(super) result: Option<(Instant, client::Result<()>)>,
}

impl JobHistory {
    /// Checks the history of a record in the log, once the queue has drained.
    pub(super) fn check(&self, job: &ConsumerRecord, has_dead_letters: bool, delivery_limit: i64) {
        let name = format!("offset {} of partition {}", job.offset, job.partition);
        let is_same = |delivery: &JobDelivery| delivery.acquired.record.value == job.value;
        check!(
            "Q1",
            self.deliveries.iter().all(is_same),
            "{name} was delivered with another value: {self:?}"
        );
        self.check_locks(&name);
        self.check_confirmed_accepts(&name);
        let is_accepted = self.first_attempt(AcknowledgeType::Accept).is_some();
        let is_failed = self.first_attempt(AcknowledgeType::Reject).is_some()
            || self.has_reached(delivery_limit);
        let has_letter = self.dead_letter_deliveries.is_some();
        check!(
            "Q1",
            is_failed || (is_accepted && !has_letter),
            "{name} was given up: {self:?}"
        );
        check!(
            "Q4",
            is_accepted || has_letter || !has_dead_letters,
            "{name} has no dead letter: {self:?}"
        );
    }

    /// Checks that no delivery came before the previous record with the same key could be finished.
    pub(super) fn check_follows(&self, previous: &Self, delivery_limit: i64) {
        let Some(first) = self.deliveries.first() else {
            return;
        };
        let is_decided = [AcknowledgeType::Accept, AcknowledgeType::Reject]
            .into_iter()
            .filter_map(|decision| previous.first_attempt(decision))
            .any(|queued_at| queued_at <= first.received_at);
        check!(
            "key-order",
            is_decided || previous.has_reached(delivery_limit),
            "{first:?} has overtaken {previous:?}"
        );
    }

    /// A leader that loads the state again has dropped its locks. It then repeats a delivery count, because acquisitions are not stored.
    fn check_locks(&self, name: &str) {
        for (holder, next) in self.deliveries.iter().zip(self.deliveries.iter().skip(1)) {
            let is_same_state = next.acquired.leader_id() == holder.acquired.leader_id()
                && next.acquired.delivery_count > holder.acquired.delivery_count;
            check!(
                "Q2",
                !is_same_state || holder.locked_until() <= next.received_at,
                "{name} had two holders: {holder:?} and {next:?}"
            );
        }
    }

    fn check_confirmed_accepts(&self, name: &str) {
        for accepted in &self.deliveries {
            let Some((AcknowledgeType::Accept, confirmed_at)) = accepted.confirmation() else {
                continue;
            };
            for other in &self.deliveries {
                check!(
                    "Q3",
                    other.acquired.requested_at() <= confirmed_at,
                    "{name} came again after {accepted:?}: {other:?}"
                );
            }
        }
    }

    /// When the first acknowledgement of this type was queued that may have taken effect.
    fn first_attempt(&self, decision: AcknowledgeType) -> Option<Instant> {
        self.deliveries
            .iter()
            .flat_map(|delivery| &delivery.acknowledgements)
            .filter(|sent| sent.decision == decision && !sent.is_refused())
            .map(|sent| sent.queued_at)
            .min()
    }

    fn has_reached(&self, delivery_limit: i64) -> bool {
        self.deliveries
            .iter()
            .map(|delivery| delivery.acquired.delivery_count.into())
            .chain(self.dead_letter_deliveries)
            .any(|count| count >= delivery_limit)
    }
}

impl JobDelivery {
    /// The earliest time at which the lock may have ended. Only a response proves that the share session was still open.
    fn locked_until(&self) -> Instant {
        let duration = self.acquired.lock_timeout();
        let mut expires_at = self.acquired.requested_at() + duration;
        let mut open_at = self.received_at;
        for sent in &self.acknowledgements {
            if sent.confirmed_at().is_some() || sent.is_refused() {
                open_at = sent.queued_at;
            }
            if sent.decision == AcknowledgeType::Renew
                && sent.confirmed_at().is_some_and(|at| at < expires_at)
            {
                expires_at = sent.queued_at + duration;
            }
        }
        open_at.min(expires_at)
    }

    /// The decision that the leader has stored. A renewal is confirmed without a write.
    fn confirmation(&self) -> Option<(AcknowledgeType, Instant)> {
        let last = self.acknowledgements.last()?;
        (last.decision != AcknowledgeType::Renew).then_some((last.decision, last.confirmed_at()?))
    }
}

impl JobAcknowledgement {
    fn confirmed_at(&self) -> Option<Instant> {
        let (at, result) = self.result.as_ref()?;
        result.is_ok().then_some(*at)
    }

    /// Whether the leader has responded that it applied nothing.
    fn is_refused(&self) -> bool {
        matches!(&self.result, Some((_, Err(error))) if error.code() == Some(ErrorCode::InvalidRecordState))
    }
}
