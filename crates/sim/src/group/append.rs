//! What a shard decided becomes one batch of its partition, and part of what happened in truth.

use coordinator::{ConsumerPart, Record};
use storage::{Admission, Origin};
use types::{ErrorCode, LeaderEpoch, NodeId, Offset, ProducerIdAndEpoch};

use crate::log::{self, Batch, Part};
use crate::message::Key;
use crate::plan::FAULTS_END;
use crate::say;
use crate::world::World;

/// In some runs so many batches are appended for one that cannot be.
const FAILS_ONCE_IN: u64 = 100;

impl World {
    /// Appends one batch, if this broker has led since that epoch and its disk takes it. Returns where it ends.
    pub(super) fn append_batch(
        &mut self,
        id: NodeId,
        key: Key,
        led_since: LeaderEpoch,
        records: &[Record],
    ) -> Option<Offset> {
        let value = self.clients.fresh_value();
        let offset =
            self.append_entries(id, key, led_since, (value, encode(records)), Part::Plain)?;
        say!(self, id, "{} {offset}: {}", self.name(key), show(records));
        for record in records {
            self.note_appended(key, offset, value, record);
        }
        if let Some(group) = ended(records) {
            self.truth.owners.on_ended(group);
        }
        Some(offset + 1)
    }

    /// Appends offsets as one batch of a transaction, which has that number in the ledger. Returns where it ends.
    pub(super) fn append_pending(
        &mut self,
        (id, key, led_since): (NodeId, Key, LeaderEpoch),
        records: &[Record],
        producer: ProducerIdAndEpoch,
        (admission, transaction): (Admission, usize),
    ) -> Result<Offset, ErrorCode> {
        let (value, part) = (self.clients.fresh_value(), Part::Of(producer));
        let record = log::Record {
            part,
            ..log::Record::plain(value, self.true_ms())
        };
        self.judge(id, key, &record, Origin::Groups(admission))?;
        self.truth.ledger.on_position(value, transaction);
        let offset = self.append_entries(id, key, led_since, (value, encode(records)), part);
        let offset = offset.ok_or(ErrorCode::NotCoordinator)?;
        let name = self.name(key);
        say!(self, id, "{name} {offset}: {} {part:?}", show(records));
        Ok(offset + 1)
    }

    /// Appends a record of that value, which stands for a batch of a coordinator. Returns its offset.
    pub fn append_entries(
        &mut self,
        id: NodeId,
        key: Key,
        led_since: LeaderEpoch,
        (value, batch): (u64, Batch),
        part: Part,
    ) -> Option<Offset> {
        // Transactions write so much that a coordinator would load all the time.
        let has_healed = self.plan.transactions.is_some() && self.now > FAULTS_END;
        if self.plan.seed % 7 == 2 && value.is_multiple_of(FAILS_ONCE_IN) && !has_healed {
            say!(self, id, "cannot write to {}", self.name(key));
            return None;
        }
        self.groups.batches.insert(value, batch);
        let (replica, _) = self.replica(id, key)?;
        if replica.led_since() != Some(led_since) {
            return None;
        }
        let record = log::Record {
            part,
            ..log::Record::plain(value, self.true_ms())
        };
        self.append_as_leader(id, key, record)
    }

    /// What happens in truth when a record is appended.
    fn note_appended(&mut self, key: Key, offset: Offset, batch: u64, record: &Record) {
        match record {
            Record::OffsetCommit {
                partition,
                value: Some(value),
                ..
            } => self
                .truth
                .register
                .on_appended(key, *partition, value.offset, offset, batch),
            Record::ConsumerGroup {
                part: ConsumerPart::Member(member, None),
                ..
            } => self.truth.owners.on_buried(member),
            Record::OffsetCommit { .. }
            | Record::ClassicGroup { .. }
            | Record::ConsumerGroup { .. } => {}
        }
    }
}

fn encode(records: &[Record]) -> Batch {
    let encoded = records.iter().map(Record::encode);
    encoded
        .map(|it| it.expect("names here are short"))
        .collect()
}

/// The group that the batch ends. It goes on if a later record is about it, perhaps in the other protocol.
fn ended(records: &[Record]) -> Option<u8> {
    let mut last = None;
    for record in records {
        match record {
            Record::ConsumerGroup {
                group,
                part: ConsumerPart::Metadata(value),
            } => last = Some((group, value.is_some())),
            Record::ClassicGroup { group, value } => last = Some((group, value.is_some())),
            Record::ConsumerGroup { .. } | Record::OffsetCommit { .. } => {}
        }
    }
    let (group, _) = last.filter(|(_, is_there)| !is_there)?;
    group.trim_start_matches('g').parse().ok()
}

fn show(records: &[Record]) -> String {
    let lines = records.iter().map(|record| match record {
        Record::OffsetCommit {
            group,
            partition,
            value,
            ..
        } => {
            let offset = value.as_ref().map(|value| value.offset);
            format!("{group} {partition} = {offset:?}")
        }
        Record::ClassicGroup { group, value } => {
            let members = value.as_ref().map(|value| {
                let members = value.members.iter();
                let ids = members.map(|it| format!("{}:{:?}", it.member_id, it.assignment));
                (value.generation, ids.collect::<Vec<_>>())
            });
            format!("{group} {members:?}")
        }
        Record::ConsumerGroup { group, part } => format!("{group} {part:?}"),
    });
    lines.collect::<Vec<_>>().join("; ")
}
