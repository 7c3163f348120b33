//! The transactional ids of one partition, and when each one times out or expires.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::list_transactions::ListTransactionsRequest;
use types::{ProducerId, TimestampMs};

use super::record::TransactionRecord;
use super::state::{TransactionMetadata, TransactionPhase, TransactionalId};
use crate::records::CoordinatorRecordError;
use crate::runtime::CoordinatorTime;

/// The replayed state of a partition. An id takes no CPU time between its requests and deadlines.
#[derive(Debug, Default)]
pub struct TransactionTable {
    entries: HashMap<TransactionalId, Entry>,
    /// Monotonic.
    deadlines: BTreeSet<(Duration, TransactionalId)>,
}

#[derive(Debug)]
struct Entry {
    transaction: TransactionMetadata,
    /// Its place in `deadlines`.
    deadline: Option<Duration>,
}

impl TransactionTable {
    /// The next record of the log, while it is being loaded.
    ///
    /// # Errors
    /// If it cannot be read. It is passed over.
    pub fn replay(
        &mut self,
        key: &Bytes,
        value: Option<&Bytes>,
    ) -> Result<(), CoordinatorRecordError> {
        if let Some(record) = TransactionRecord::decode(key, value)? {
            self.set(record, None);
        }
        Ok(())
    }

    /// What is known of the id.
    #[must_use]
    pub fn get(&self, id: &str) -> Option<&TransactionMetadata> {
        self.entries.get(id).map(|entry| &entry.transaction)
    }

    /// All ids, in no order.
    pub fn iter(&self) -> impl Iterator<Item = (&TransactionalId, &TransactionMetadata)> {
        let entries = self.entries.iter();
        entries.map(|(id, entry)| (id, &entry.transaction))
    }

    /// The id, without an allocation if it is known.
    pub(super) fn id(&self, name: &str) -> TransactionalId {
        let known = self.entries.get_key_value(name);
        known.map_or_else(|| Arc::from(name), |(id, _)| Arc::clone(id))
    }

    /// The shard serves from now on: what is left of each id's time is counted from the wall clock.
    pub(super) fn begin(&mut self, now: CoordinatorTime, expiration: Duration) {
        for (id, entry) in &mut self.entries {
            entry.deadline = deadline_of(&entry.transaction, now, expiration);
            let deadline = entry.deadline.map(|at| (at, Arc::clone(id)));
            self.deadlines.extend(deadline);
        }
    }

    /// A record was decided.
    pub(super) fn apply(
        &mut self,
        record: TransactionRecord,
        now: CoordinatorTime,
        expiration: Duration,
    ) {
        let deadline = match (self.entries.get(&record.id), &record.transaction) {
            // The wall clock may have jumped since it began.
            (Some(known), Some(next))
                if known.transaction.phase == TransactionPhase::Ongoing
                    && next.phase == TransactionPhase::Ongoing =>
            {
                known.deadline
            }
            (_, Some(next)) => deadline_of(next, now, expiration),
            (_, None) => None,
        };
        self.set(record, deadline);
    }

    fn set(
        &mut self,
        TransactionRecord { id, transaction }: TransactionRecord,
        deadline: Option<Duration>,
    ) {
        let before = match transaction {
            Some(transaction) => self.entries.insert(
                Arc::clone(&id),
                Entry {
                    transaction,
                    deadline,
                },
            ),
            None => self.entries.remove(&id),
        };
        let before = before.and_then(|entry| entry.deadline);
        if before == deadline {
            return;
        }
        if let Some(before) = before {
            self.deadlines.remove(&(before, Arc::clone(&id)));
        }
        self.deadlines.extend(deadline.map(|at| (at, id)));
    }

    /// The id whose open transaction times out next, or that expires next, and when. Monotonic.
    pub(super) fn next_deadline(&self) -> Option<&(Duration, TransactionalId)> {
        self.deadlines.first()
    }
}

/// A clock that was ahead when the record was written does not make the time longer.
fn deadline_of(
    transaction: &TransactionMetadata,
    now: CoordinatorTime,
    expiration: Duration,
) -> Option<Duration> {
    let millis = |ms: i64| Duration::from_millis(u64::try_from(ms).unwrap_or(0));
    let (since_ms, time) = match transaction.phase {
        TransactionPhase::Ongoing => (
            transaction.started_ms,
            millis(transaction.timeout_ms.into()),
        ),
        TransactionPhase::Empty | TransactionPhase::Complete(_) => {
            (transaction.updated_ms, expiration)
        }
        TransactionPhase::Prepare(_) => return None,
    };
    let passed = millis(now.wall_ms.saturating_sub(since_ms));
    Some(now.monotonic + time.saturating_sub(passed))
}

/// Which transactions a `ListTransactions` asks for, apart from the names of their ids.
#[derive(Debug)]
pub struct ListTransactionsFilter {
    /// `None` for all.
    phases: Option<Vec<TransactionPhase>>,
    /// Empty for all.
    producer_ids: BTreeSet<ProducerId>,
    /// Transactions that began before that.
    started_before_ms: Option<TimestampMs>,
}

impl ListTransactionsFilter {
    /// That of a request which is answered at `now_ms`.
    #[must_use]
    pub fn new(request: &ListTransactionsRequest, now_ms: TimestampMs) -> Self {
        let names = &request.state_filters;
        let is_named = |phase: &TransactionPhase| names.iter().any(|name| **name == *phase.name());
        let duration_ms = request.duration_filter;
        Self {
            phases: (!names.is_empty())
                .then(|| TransactionPhase::ALL.into_iter().filter(is_named).collect()),
            producer_ids: request
                .producer_id_filters
                .iter()
                .copied()
                .map(ProducerId)
                .collect(),
            started_before_ms: (duration_ms >= 0).then(|| now_ms.saturating_sub(duration_ms)),
        }
    }

    /// Whether Kafka has a state of that name. Two of them are never shown.
    #[must_use]
    pub fn knows_state(name: &Str) -> bool {
        let mut shown = TransactionPhase::ALL.iter();
        shown.any(|phase| **name == *phase.name())
            || ["Dead", "PrepareEpochFence"].contains(&&**name)
    }

    /// Whether the transaction is asked for.
    #[must_use]
    pub fn passes(&self, transaction: &TransactionMetadata) -> bool {
        let (phases, ids) = (self.phases.as_ref(), &self.producer_ids);
        phases.is_none_or(|phases| phases.contains(&transaction.phase))
            && (ids.is_empty() || ids.contains(&transaction.producer.id))
            && self
                .started_before_ms
                .is_none_or(|ms| transaction.started_ms < ms)
    }
}
