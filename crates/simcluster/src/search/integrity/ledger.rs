//! The committed records of one partition, against which every response and every disk is checked.
//!
//! A record is committed once it was acknowledged with `acks=all`, or a consumer has read it.

use std::collections::BTreeMap;
use std::ops::Range;

use types::{Offset, TopicPartition};

use super::plan::{DamageTopicPlan, TopicUsage};
use super::segments::{CopyLocation, RecordContent, StoredCopies, StoredRecord};
use crate::violation::check;

#[derive(Debug)]
pub(super) struct PartitionLedger {
    pub(super) plan: DamageTopicPlan,
    /// The assigned replicas in the latest metadata.
    pub(super) replicas: Vec<i32>,
    /// The lowest `min.insync.replicas` that was in effect, which the replication factor limits.
    pub(super) min_isr: usize,
    /// The greatest offset that `DeleteRecords` was sent with.
    pub(super) deleted_before: Offset,
    /// Indexed by the records' numbers.
    sent: Vec<SentRecord>,
    committed: BTreeMap<Offset, CommittedRecord>,
}

#[derive(Debug)]
struct SentRecord {
    key: String,
    /// Compaction may remove it, because a later record with its key was sent.
    is_superseded: bool,
    offset: Option<Offset>,
    /// Whether `read_committed` shows it; `None` if the outcome of its transaction is unknown.
    is_visible: Option<bool>,
}

#[derive(Debug)]
struct CommittedRecord {
    content: RecordContent,
    /// Its first copy that was found on a disk, which has the right leader epoch.
    original: Option<StoredRecord>,
    /// Whether some disk had an intact copy at the last scan.
    is_kept: bool,
}

impl PartitionLedger {
    pub(super) fn new(plan: DamageTopicPlan) -> Self {
        Self {
            replicas: plan.replicas.clone(),
            min_isr: plan.min_isr,
            plan,
            deleted_before: 0,
            sent: Vec::new(),
            committed: BTreeMap::new(),
        }
    }

    pub(super) fn partition(&self) -> TopicPartition {
        TopicPartition::new(self.plan.name, 0)
    }

    /// Registers a record before it is sent, and returns its number.
    pub(super) fn on_send(&mut self, key: &str) -> u32 {
        let usage = self.plan.usage;
        if !matches!(usage, TopicUsage::Plain | TopicUsage::Transactional) {
            let earlier = self.sent.iter_mut().filter(|sent| sent.key == key);
            earlier.for_each(|sent| sent.is_superseded = true);
        }
        self.sent.push(SentRecord {
            key: key.to_owned(),
            is_superseded: false,
            offset: None,
            is_visible: (usage != TopicUsage::Transactional).then_some(true),
        });
        u32::try_from(self.sent.len() - 1).expect("a run has few records")
    }

    pub(super) fn on_acknowledged(&mut self, number: u32, offset: Offset) {
        let (name, content) = (self.plan.name, RecordContent::Numbered(number));
        let former = self.committed.get(&offset).map(|record| record.content);
        check!(
            "offset-reuse",
            former.is_none_or(|former| former == content),
            "{name} has acknowledged {content:?} at offset {offset}, where {former:?} was committed"
        );
        self.commit(offset, content);
    }

    pub(super) fn on_transaction_end(&mut self, numbers: &[u32], is_commit: bool) {
        for &number in numbers {
            self.sent[number as usize].is_visible = Some(is_commit);
        }
    }

    /// Checks a record that a consumer has received. `is_visible` is the verdict of `read_committed`, if that was used.
    pub(super) fn on_read(&mut self, broker: i32, record: StoredRecord, is_visible: Option<bool>) {
        let StoredRecord {
            offset,
            content,
            topic,
            ..
        } = record;
        let expected = self.committed.get(&offset).map(|record| record.content);
        check!(
            "wrong-record",
            expected.is_none_or(|expected| expected == content),
            "broker {broker} serves {content:?} at offset {offset} of {topic}, where {expected:?} was committed"
        );
        // A commit that is retried is written twice, so only its acknowledgement counts.
        if self.plan.usage == TopicUsage::CommittedOffsets {
            return;
        }
        if let Some(sent) = self.sent_record(content) {
            check!(
                "wrong-record",
                sent.offset.is_none_or(|committed| committed == offset),
                "broker {broker} serves the record of offset {:?} at offset {offset} of {topic}",
                sent.offset
            );
            check!(
                "transaction-outcome",
                (is_visible.zip(sent.is_visible)).is_none_or(|(seen, expected)| seen == expected),
                "broker {broker} reverses the outcome of the transaction at offset {offset} of {topic}"
            );
        }
        self.commit(offset, content);
    }

    /// Checks the offsets that a consumer has passed without receiving a record.
    pub(super) fn on_skip(&self, broker: i32, offsets: Range<Offset>) {
        let mut skipped = self.required_offsets();
        skipped.retain(|offset| offsets.contains(offset));
        check!(
            "skipped-record",
            skipped.is_empty(),
            "a consumer of broker {broker} skips the offsets {skipped:?} of {}",
            self.plan.name
        );
    }

    /// The offsets of the committed records that neither compaction nor `DeleteRecords` may have removed.
    pub(super) fn required_offsets(&self) -> Vec<Offset> {
        let records = self.committed.range(self.deleted_before..);
        let required = records.filter(|(_, record)| self.must_keep(record.content));
        required.map(|(&offset, _)| offset).collect()
    }

    pub(super) fn end_offset(&self) -> Offset {
        self.committed.keys().last().map_or(0, |last| last + 1)
    }

    /// The first offset of the latest leader epoch that has committed records.
    pub(super) fn latest_epoch_start(&self) -> Offset {
        let originals = self.committed.values().filter_map(|record| record.original);
        let first = originals.min_by_key(|record| std::cmp::Reverse(record.leader_epoch));
        first.map_or(0, |record| record.offset)
    }

    /// The number and key of each record that is committed, and is the last one with its key.
    pub(super) fn latest_by_key(&self) -> Vec<(u32, String)> {
        let numbered = (0..).zip(&self.sent);
        let latest = numbered.filter(|(_, sent)| !sent.is_superseded && sent.offset.is_some());
        latest
            .map(|(number, sent)| (number, sent.key.clone()))
            .collect()
    }

    /// Where these copies have the committed record of the offset intact.
    pub(super) fn location(&self, offset: Offset, copies: &StoredCopies) -> Option<CopyLocation> {
        copies.get(&self.committed.get(&offset)?.original?).copied()
    }

    /// Compares all disks with the last scan. Returns the offsets whose last intact copy has vanished since then.
    pub(super) fn on_scan(&mut self, disks: &[&StoredCopies]) -> Vec<Offset> {
        let mut vanished = Vec::new();
        for (&offset, record) in &mut self.committed {
            let identity = (offset, record.content, self.plan.name);
            record.original = record.original.or_else(|| {
                let mut stored = disks.iter().flat_map(|copies| copies.keys());
                stored
                    .find(|it| (it.offset, it.content, it.topic) == identity)
                    .copied()
            });
            let locations = disks
                .iter()
                .filter_map(|copies| copies.get(&record.original?));
            match locations.max() {
                Some(CopyLocation::Replacement) => {}
                Some(CopyLocation::Stray | CopyLocation::Log) => record.is_kept = true,
                None if std::mem::take(&mut record.is_kept) => vanished.push(offset),
                None => {}
            }
        }
        vanished
    }

    /// The record is no longer promised, and its offset may be used again.
    pub(super) fn forget(&mut self, offset: Offset) {
        match self.committed.remove(&offset).map(|record| record.content) {
            Some(RecordContent::Numbered(number)) => self.sent[number as usize].offset = None,
            // Nothing else records the outcome of its transaction.
            Some(RecordContent::Marker { .. }) => {
                for (_, record) in self.committed.range(..offset).rev() {
                    let RecordContent::Numbered(number) = record.content else {
                        break;
                    };
                    self.sent[number as usize].is_visible = None;
                }
            }
            Some(RecordContent::Other) | None => {}
        }
    }

    /// Forgets the records that no replica has in its log. `logs` are the copies on the replicas' disks.
    pub(super) fn accept_loss(&mut self, logs: &[&StoredCopies]) {
        let mut lost: Vec<_> = self.committed.keys().copied().collect();
        lost.retain(|&offset| {
            let mut locations = logs.iter().map(|copies| self.location(offset, copies));
            !locations.any(|location| location == Some(CopyLocation::Log))
        });
        lost.into_iter().for_each(|offset| self.forget(offset));
    }

    fn commit(&mut self, offset: Offset, content: RecordContent) {
        if let RecordContent::Numbered(number) = content {
            self.sent[number as usize].offset = Some(offset);
        }
        self.committed.entry(offset).or_insert(CommittedRecord {
            content,
            original: None,
            is_kept: false,
        });
    }

    fn must_keep(&self, content: RecordContent) -> bool {
        let sent = self.sent_record(content);
        sent.is_none_or(|sent| !sent.is_superseded)
    }

    fn sent_record(&self, content: RecordContent) -> Option<&SentRecord> {
        let RecordContent::Numbered(number) = content else {
            return None;
        };
        self.sent.get(number as usize)
    }
}
