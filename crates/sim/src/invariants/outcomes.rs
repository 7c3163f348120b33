//! T1, T3, T4, T5 and T7: each transaction has one outcome, the one that its producer asked for and was told.
//!
//! The ledger knows which transaction each record was written for. It follows what is committed in each partition without
//! the product's rules: a marker decides all records of its producer id since the marker before.

mod limits;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use protocol::records::Outcome;
use types::{NodeId, Offset, ProducerIdAndEpoch};

use super::GroundTruth;
use super::ledger::LedgerWrite;
use crate::log::{SimBatch, SimRecord, TransactionRole};
use crate::message::SimPartitionKey;
use crate::plan::FAULTS_END;
use crate::world::SimWorld;

/// T1 in reports.
pub const ATOMIC: &str = "transactions are atomic";
/// T3.
pub const FINAL: &str = "an acknowledged outcome is final";
/// T4.
pub const FENCED: &str = "fenced producers have no effect";
/// T5.
pub const LATE: &str = "late requests leave the next transaction alone";
/// T7.
pub const ONCE: &str = "each input exactly once";

impl GroundTruth {
    /// Whether an operator has taken away what some partition's records rest on. Transactions span partitions, so nothing
    /// is held against any of them.
    #[must_use]
    pub fn has_excuse(&self) -> bool {
        self.partitions.values().any(|it| it.is_excused)
    }

    pub(super) fn violated_by_transaction(&mut self, invariant: &'static str, text: String) {
        if !self.has_excuse() {
            self.violated(invariant, text);
        }
    }

    /// `InitProducerId` was answered to that client.
    pub fn on_initialised(&mut self, id: u8, client: u32, producer: ProducerIdAndEpoch) {
        let newest = &mut self.ledger.ids.entry(id).or_default().newest;
        *newest = Some(producer).max(*newest);
        let holder = *self.ledger.holders.entry(producer).or_insert(client);
        if holder != client {
            let text = format!("producers {holder} and {client} are both {producer}");
            self.violated_by_transaction(FENCED, text);
        }
    }

    /// `EndTxn` was answered with success.
    pub fn on_end_acked(&mut self, number: usize, outcome: Outcome, now: Duration) {
        let transaction = &mut self.ledger.transactions[number];
        transaction.is_told = true;
        if outcome == Outcome::Commit {
            self.ledger.committed_count += 1;
            let id = self.ledger.ids.entry(transaction.id).or_default();
            id.has_committed_after_faults |= now > FAULTS_END;
        }
        self.on_outcome(number, outcome, "by its acknowledgement");
    }

    fn on_outcome(&mut self, number: usize, outcome: Outcome, place: &str) {
        let transaction = &mut self.ledger.transactions[number];
        let known = transaction.outcome.replace(outcome);
        let position = &mut self.ledger.ids.entry(transaction.id).or_default().position;
        let (invariant, why) = match (known, transaction.asked, &transaction.inputs) {
            (Some(known), ..) if known == outcome => return,
            (Some(_), ..) if transaction.is_told => (FINAL, "it has the other outcome, too".into()),
            (Some(_), ..) => (ATOMIC, "it has the other outcome elsewhere".into()),
            _ if outcome == Outcome::Abort => return,
            (_, None | Some((Outcome::Abort, _)), _) => (LATE, "it was not asked to".into()),
            (_, Some((_, true)), _) => (FENCED, "its producer had been replaced".into()),
            (.., None) => return,
            (.., Some(inputs)) if inputs.start == *position => return *position = inputs.end,
            (.., Some(inputs)) => (ONCE, format!("it has {inputs:?}, and {position} is next")),
        };
        let producer = transaction.producer;
        let text = format!("transaction {number} of {producer}: {outcome:?} {place}, but {why}");
        self.violated_by_transaction(invariant, text);
    }

    /// The partition's next record is committed.
    fn on_next_record(
        &mut self,
        key: SimPartitionKey,
        record: &SimRecord,
        batches: &BTreeMap<u64, SimBatch>,
    ) {
        let history = self.ledger.partitions.entry(key).or_default();
        let offset = history.end;
        history.end += 1;
        match record.part {
            TransactionRole::Plain => history.count(offset, batches.get(&record.value)),
            TransactionRole::Of(producer) => {
                let open = history.open.entry(producer.id).or_default();
                open.push((offset, record.value));
            }
            TransactionRole::Marker(producer, end) => {
                let decided = history.open.remove(&producer.id).unwrap_or_default();
                for (offset, value) in &decided {
                    history.outcomes.insert(*offset, end.outcome);
                    let counts = end.outcome == Outcome::Commit;
                    history.count(*offset, batches.get(value).filter(|_| counts));
                }
                self.on_marker(key, offset, end.outcome, &decided);
            }
        }
    }

    fn on_marker(
        &mut self,
        key: SimPartitionKey,
        at: Offset,
        outcome: Outcome,
        decided: &[(Offset, u64)],
    ) {
        let place = format!("by the marker at offset {at} of {}", self.name(key));
        let mut numbers = BTreeSet::new();
        for (_, value) in decided {
            let (number, written) = self.ledger.writes[value];
            numbers.insert(number);
            let is_new = self.ledger.transactions[number]
                .decided
                .insert((key, written));
            if !is_new && outcome == Outcome::Commit && written != LedgerWrite::Position {
                self.violated_by_transaction(ONCE, format!("{value} is committed again {place}"));
            }
        }
        if numbers.len() > 1 {
            let text = format!("the transactions {numbers:?} are all ended {place}");
            self.violated_by_transaction(LATE, text);
        }
        for number in numbers {
            self.on_outcome(number, outcome, &place);
        }
    }

    /// At the end a committed transaction has all its writes, unless their topic was deleted.
    pub fn check_whole(&mut self) {
        let transactions = self.ledger.transactions.iter().enumerate();
        let mut committed = transactions.filter(|(_, it)| it.outcome == Some(Outcome::Commit));
        let torn = committed.find_map(|(number, it)| {
            let mut lacking = it.acked.difference(&it.decided);
            let (key, written) = lacking.find(|(key, _)| self.has_partition(*key))?;
            let name = self.name(*key);
            Some(format!(
                "transaction {number} is committed without its {written:?} in {name}"
            ))
        });
        if let Some(text) = torn {
            self.violated_by_transaction(ATOMIC, text);
        }
    }

    pub(super) fn has_partition(&self, key: SimPartitionKey) -> bool {
        self.newest.partition(key.0, key.1).is_some()
    }
}

impl SimWorld {
    /// A leader's high watermark moved: the ledger reads what is newly committed.
    pub fn follow_transactions(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
        high_watermark: Offset,
    ) {
        if self.plan.transactions.is_none() || self.truth.has_excuse() {
            return;
        }
        let from = self.truth.ledger.partitions.entry(key).or_default().end;
        let count = usize::try_from(high_watermark - from).unwrap_or(0);
        let records = self.replica(id, key).map(|(_, log)| log.read(from, count));
        for record in records.unwrap_or_default() {
            self.truth
                .on_next_record(key, &record, &self.groups.batches);
        }
    }
}
