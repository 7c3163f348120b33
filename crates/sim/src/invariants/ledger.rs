//! Records what transactional producers intended, what they were told, and what each partition has
//! committed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use coordinator::transaction::TransactionVersion;
use protocol::records::Outcome;
use types::{Offset, ProducerId, ProducerIdAndEpoch};

use crate::log::SimBatch;
use crate::message::SimPartitionKey;
use crate::transaction::call::{SimTxnContent, SimTxnWrite};

/// The ground truth about transactions.
#[derive(Debug, Default)]
pub struct TransactionLedger {
    /// The transactions, by number.
    pub(super) transactions: Vec<LedgerTransaction>,
    /// The transaction and the write of each record value.
    pub(super) writes: BTreeMap<u64, (usize, LedgerWrite)>,
    pub(super) partitions: BTreeMap<SimPartitionKey, CommittedHistory>,
    /// The client that received each `InitProducerId` response.
    pub(super) holders: BTreeMap<ProducerIdAndEpoch, u32>,
    pub(super) ids: BTreeMap<u8, LedgerTransactionalId>,
    pub(super) committed_count: u64,
}

/// One write of a transaction. A position has no sequence, and may be in the log twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LedgerWrite {
    Record(u64),
    Position,
}

/// A transaction as its producer intends it.
#[derive(Debug)]
pub(super) struct LedgerTransaction {
    pub(super) id: u8,
    pub(super) producer: ProducerIdAndEpoch,
    pub(super) protocol: TransactionVersion,
    /// What a chain has consumed for it.
    pub(super) inputs: Option<Range<Offset>>,
    /// What its `EndTxn` asks for, and whether a newer producer had its epoch by then.
    pub(super) asked: Option<(Outcome, bool)>,
    /// The outcome, from the first marker or acknowledgement.
    pub(super) outcome: Option<Outcome>,
    pub(super) is_told: bool,
    /// Its producer has begun another one.
    pub(super) has_successor: bool,
    pub(super) acked: BTreeSet<(SimPartitionKey, LedgerWrite)>,
    /// Its writes that a marker has decided.
    pub(super) decided: BTreeSet<(SimPartitionKey, LedgerWrite)>,
}

/// A transactional id.
#[derive(Debug, Default)]
pub(super) struct LedgerTransactionalId {
    /// The newest `InitProducerId` response. Producer ids increase.
    pub(super) newest: Option<ProducerIdAndEpoch>,
    /// Exclusive end of the inputs of its committed transactions.
    pub(super) position: Offset,
    pub(super) has_committed_after_faults: bool,
}

/// What is committed in one partition.
#[derive(Debug, Default)]
pub(super) struct CommittedHistory {
    /// The end offset (exclusive).
    pub(super) end: Offset,
    /// Offsets and values of records that wait for a marker.
    pub(super) open: BTreeMap<ProducerId, Vec<(Offset, u64)>>,
    /// The outcomes of the decided records, by offset.
    pub(super) outcomes: BTreeMap<Offset, Outcome>,
    /// For each key, the last offset that counts.
    pub(super) newest: BTreeMap<Bytes, Offset>,
}

impl TransactionLedger {
    /// A producer begins a transaction. Returns its number.
    pub fn on_begin(
        &mut self,
        id: u8,
        producer: ProducerIdAndEpoch,
        protocol: TransactionVersion,
        inputs: Option<Range<Offset>>,
    ) -> usize {
        let mut earlier = self.transactions.iter_mut();
        if let Some(before) = earlier.rfind(|it| it.producer == producer) {
            before.has_successor = true;
        }
        self.transactions.push(LedgerTransaction {
            id,
            producer,
            protocol,
            inputs,
            asked: None,
            outcome: None,
            is_told: false,
            has_successor: false,
            acked: BTreeSet::new(),
            decided: BTreeSet::new(),
        });
        self.transactions.len() - 1
    }

    /// The record of that value belongs to the transaction.
    pub fn on_record(&mut self, value: u64, transaction: usize) {
        self.writes
            .insert(value, (transaction, LedgerWrite::Record(value)));
    }

    /// The batch of that value has the transaction's position.
    pub fn on_position(&mut self, value: u64, transaction: usize) {
        self.writes
            .insert(value, (transaction, LedgerWrite::Position));
    }

    /// A write was acknowledged to its producer.
    pub fn on_acked(&mut self, write: &SimTxnWrite) {
        let written = match write.content {
            SimTxnContent::Record(value, _) => LedgerWrite::Record(value),
            SimTxnContent::Position(_) => LedgerWrite::Position,
        };
        let acked = &mut self.transactions[write.transaction].acked;
        acked.insert((write.key, written));
    }

    /// The producer sends its first `EndTxn`.
    pub fn on_end_asked(&mut self, number: usize, outcome: Outcome) {
        let transaction = &mut self.transactions[number];
        let newest = self.ids.entry(transaction.id).or_default().newest;
        transaction.asked = Some((outcome, newest > Some(transaction.producer)));
    }

    /// Whether the id has committed a transaction since the faults ended.
    #[must_use]
    pub fn has_committed_after_faults(&self, id: u8) -> bool {
        let id = self.ids.get(&id);
        id.is_some_and(|it| it.has_committed_after_faults)
    }

    /// How many commits were acknowledged.
    #[must_use]
    pub const fn committed_count(&self) -> u64 {
        self.committed_count
    }

    /// The partitions that have seen transactions.
    #[must_use]
    pub fn keys(&self) -> Vec<SimPartitionKey> {
        let partitions = self.partitions.iter();
        let seen = partitions.filter(|(_, it)| !it.outcomes.is_empty() || !it.open.is_empty());
        seen.map(|(key, _)| *key).collect()
    }
}

impl CommittedHistory {
    pub(super) fn count(&mut self, offset: Offset, batch: Option<&SimBatch>) {
        for (key, _) in batch.into_iter().flat_map(|batch| batch.iter()) {
            let newest = self.newest.entry(key.clone()).or_insert(offset);
            *newest = offset.max(*newest);
        }
    }
}
