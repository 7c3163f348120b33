//! Reads the logs of `__consumer_offsets` and `__transaction_state` with the coordinators'
//! decoders.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use coordinator::runtime::{ReplayEntry, read_entries};
use coordinator::transaction::{self, TRANSACTIONS_TOPIC, TransactionPhase};
use coordinator::{GroupRecord, OFFSETS_TOPIC};
use protocol::records::{Batch, Outcome};
use types::ProducerId;

/// What a key that has a value stands for.
#[derive(Debug)]
enum Kept {
    Offset(Arc<str>),
    Group(Arc<str>),
    ShareGroup(Arc<str>),
    StreamsGroup(Arc<str>),
    OpenTransaction(Arc<str>),
    /// A record of a type that the group coordinator does not know, and skips.
    Foreign,
    Unreadable,
}

/// A key, and what it stands for from now on.
type Change = (Vec<u8>, Option<Kept>);

/// The newest record of each key.
#[derive(Debug, Default)]
pub(super) struct CoordinatorLogState {
    kept: HashMap<Vec<u8>, Kept>,
    /// Offsets in transactions that have not ended, in the log that is being read.
    pending: HashMap<ProducerId, Vec<Change>>,
    unreadable_batch_count: usize,
}

/// A summary of the contents of coordinator logs.
#[derive(Debug, Default)]
pub(super) struct CoordinatorLogSummary {
    pub(super) groups: BTreeSet<Arc<str>>,
    pub(super) share_groups: BTreeSet<Arc<str>>,
    pub(super) streams_groups: BTreeSet<Arc<str>>,
    pub(super) offset_count: usize,
    pub(super) open_transactions: BTreeSet<Arc<str>>,
    pub(super) foreign_count: usize,
    pub(super) unreadable_count: usize,
}

impl CoordinatorLogState {
    /// Takes the next batch of a log of that topic.
    pub(super) fn read(&mut self, topic: &str, batch: &Batch) {
        let decode = match topic {
            OFFSETS_TOPIC => of_group,
            TRANSACTIONS_TOPIC => of_transaction,
            _ => return,
        };
        let read = read_entries(batch, 0, |entry| match entry {
            ReplayEntry::Record(key, value) => self.set(key.to_vec(), decode(key, value)),
            ReplayEntry::Pending(producer, key, value) => {
                let pending = self.pending.entry(producer).or_default();
                pending.push((key.to_vec(), decode(key, value)));
            }
            ReplayEntry::Marker(producer, outcome) => {
                let pending = self.pending.remove(&producer);
                for (key, kept) in pending
                    .filter(|_| outcome == Outcome::Commit)
                    .unwrap_or_default()
                {
                    self.set(key, kept);
                }
            }
        });
        self.unreadable_batch_count += usize::from(read.is_err());
    }

    fn set(&mut self, key: Vec<u8>, kept: Option<Kept>) {
        match kept {
            Some(kept) => self.kept.insert(key, kept),
            None => self.kept.remove(&key),
        };
    }

    /// The log is read.
    pub(super) fn add_to(self, summary: &mut CoordinatorLogSummary) {
        summary.unreadable_count += self.unreadable_batch_count;
        for kept in self.kept.into_values() {
            summary.offset_count += usize::from(matches!(kept, Kept::Offset(_)));
            match kept {
                Kept::Offset(group) | Kept::Group(group) => summary.groups.extend([group]),
                Kept::ShareGroup(group) => summary.share_groups.extend([group]),
                Kept::StreamsGroup(group) => summary.streams_groups.extend([group]),
                Kept::OpenTransaction(id) => summary.open_transactions.extend([id]),
                Kept::Foreign => summary.foreign_count += 1,
                Kept::Unreadable => summary.unreadable_count += 1,
            }
        }
    }
}

impl CoordinatorLogSummary {
    pub(super) fn extend(&mut self, other: Self) {
        self.groups.extend(other.groups);
        self.share_groups.extend(other.share_groups);
        self.streams_groups.extend(other.streams_groups);
        self.offset_count += other.offset_count;
        self.open_transactions.extend(other.open_transactions);
        self.foreign_count += other.foreign_count;
        self.unreadable_count += other.unreadable_count;
    }
}

fn of_group(key: &Bytes, value: Option<&Bytes>) -> Option<Kept> {
    Some(match GroupRecord::decode(key, Some(value?)) {
        Ok(Some(GroupRecord::OffsetCommit { group, .. })) => Kept::Offset(group),
        Ok(Some(GroupRecord::ShareGroup { group, .. })) => Kept::ShareGroup(group),
        Ok(Some(GroupRecord::StreamsGroup { group, .. })) => Kept::StreamsGroup(group),
        Ok(Some(record)) => Kept::Group(Arc::clone(record.group())),
        Ok(None) => Kept::Foreign,
        Err(_) => Kept::Unreadable,
    })
}

fn of_transaction(key: &Bytes, value: Option<&Bytes>) -> Option<Kept> {
    let Ok(Some(record)) = transaction::TransactionRecord::decode(key, Some(value?)) else {
        return Some(Kept::Unreadable);
    };
    let is_open = matches!(
        record.transaction?.phase,
        TransactionPhase::Ongoing | TransactionPhase::Prepare(_)
    );
    is_open.then_some(Kept::OpenTransaction(record.id))
}
