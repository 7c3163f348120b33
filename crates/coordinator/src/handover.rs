//! Groups move to the partition of `__consumer_offsets` in which Kafka would keep them.
//!
//! From level 3 of `raudal.version` on, groups with a negative hash belong to another partition than before. Their records
//! are copied there once, by the leader of that partition:
//!
//! ```text
//!  leader of the former partition           leader of the new partition
//!    loads its log at level 3:                loads its log at level 3, finds no `HandoverCompleteRecord`:
//!    writes nothing more of these groups      answers for all other groups
//!                            ◄──── asks ────
//!    the newest record of each key ────────►  appends them, `HandoverCompleteRecord` last, and loads its log anew:
//!                                             answers for these groups, too
//! ```
//!
//! The former partition's records stay as they are. So whatever dies on the way, the next leader begins anew, and writes the
//! same records again. A log that has `HandoverCompleteRecord` has all records that were copied before it.

use std::collections::HashMap;

use bytes::{BufMut, Bytes, BytesMut};
use protocol::records::Outcome;
use types::{PartitionIndex, ProducerId};

use crate::partitioner::GroupPartitioner;
use crate::record::GroupRecord;
use crate::runtime::{EncodedKeyValue, ReplayEntry};

/// Gathers, from the log of the former partition, the newest record of each key of the groups that moved to another.
#[derive(Debug)]
pub struct MovedGroupsCollector {
    partitioner: GroupPartitioner,
    to: PartitionIndex,
    newest: HashMap<Bytes, (usize, Option<Bytes>)>,
    /// What producers wrote in transactions whose end was not read yet: the log may be Kafka's own.
    open: HashMap<ProducerId, Vec<(usize, EncodedKeyValue)>>,
    count: usize,
}

impl MovedGroupsCollector {
    /// For the groups that belong to `to` now.
    #[must_use]
    pub fn new(partitioner: GroupPartitioner, to: PartitionIndex) -> Self {
        Self {
            partitioner,
            to,
            newest: HashMap::new(),
            open: HashMap::new(),
            count: 0,
        }
    }

    /// The next entry of the log. One that cannot be read is passed over, as it is when the log is loaded.
    pub fn read(&mut self, entry: ReplayEntry<'_>) {
        match entry {
            ReplayEntry::Record(key, value) => {
                if let Some((position, record)) = self.take(key, value) {
                    self.keep(position, record);
                }
            }
            ReplayEntry::Pending(producer, key, value) => {
                if let Some(taken) = self.take(key, value) {
                    self.open.entry(producer).or_default().push(taken);
                }
            }
            ReplayEntry::Marker(producer, outcome) => {
                let written = self.open.remove(&producer);
                for (position, record) in written
                    .filter(|_| outcome == Outcome::Commit)
                    .unwrap_or_default()
                {
                    self.keep(position, record);
                }
            }
        }
    }

    /// The record and its position, if its group has moved to this partition.
    fn take(&mut self, key: &Bytes, value: Option<&Bytes>) -> Option<(usize, EncodedKeyValue)> {
        let record = GroupRecord::decode(key, value).ok()??;
        // Only Kafka can have written these to a former partition, and the copy could land after the new partition's marker.
        if record.is_share_or_streams() {
            return None;
        }
        let group = record.group();
        if !self.partitioner.has_moved(group) || self.partitioner.partition_of(group) != self.to {
            return None;
        }
        self.count += 1;
        // Slices would keep everything that was read with them in memory.
        let owned = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
        Some((self.count, (owned(key), value.map(owned))))
    }

    fn keep(&mut self, position: usize, (key, value): EncodedKeyValue) {
        if self
            .newest
            .get(&key)
            .is_none_or(|(known, _)| *known < position)
        {
            self.newest.insert(key, (position, value));
        }
    }

    /// The records in their order, as compaction would leave them.
    #[must_use]
    pub fn into_records(self) -> Vec<EncodedKeyValue> {
        let newest = self.newest.into_iter();
        let mut records: Vec<_> = newest
            .map(|(key, (position, value))| (position, key, value))
            .collect();
        records.sort_unstable_by_key(|(position, ..)| *position);
        let records = records.into_iter();
        records.map(|(_, key, value)| (key, value)).collect()
    }
}

/// The record that follows the last copied record of the groups which moved to a partition. Kafka passes over records whose type
/// it does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HandoverCompleteRecord {
    /// The partition they came from.
    pub former: PartitionIndex,
}

impl HandoverCompleteRecord {
    /// Far from Kafka's own types, which are numbered from 0 on.
    pub const RECORD_TYPE: i16 = 0x5241;
    const VERSION: i16 = 0;

    /// Whether a record with that key is one.
    #[must_use]
    pub fn is_key(key: &[u8]) -> bool {
        key.starts_with(&Self::RECORD_TYPE.to_be_bytes())
    }

    /// Key and value. All have the same key, so that compaction leaves one.
    #[must_use]
    pub fn encode(self) -> EncodedKeyValue {
        let key = Bytes::copy_from_slice(&Self::RECORD_TYPE.to_be_bytes());
        let mut value = BytesMut::with_capacity(6);
        value.put_i16(Self::VERSION);
        value.put_i32(self.former);
        (key, Some(value.freeze()))
    }
}

/// Bytes of a record beside its key and value, and of a batch's header: more than either ever has.
pub(crate) const RECORD_OVERHEAD_BYTES: usize = 32;
const BATCH_OVERHEAD_BYTES: usize = 128;

/// The batches in which the records are appended, the last with [`HandoverCompleteRecord`] at its end. None is larger than `batch_bytes`,
/// but for one with a single record that is.
#[must_use]
pub fn batches(
    records: Vec<EncodedKeyValue>,
    former: PartitionIndex,
    batch_bytes: usize,
) -> Vec<Vec<EncodedKeyValue>> {
    let complete = HandoverCompleteRecord { former }.encode();
    let mut batches = Vec::new();
    let (mut batch, mut size) = (Vec::new(), BATCH_OVERHEAD_BYTES);
    for record in records.into_iter().chain([complete]) {
        let (key, value) = &record;
        let bytes = key.len() + value.as_ref().map_or(0, Bytes::len) + RECORD_OVERHEAD_BYTES;
        if size + bytes > batch_bytes && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            size = BATCH_OVERHEAD_BYTES;
        }
        size += bytes;
        batch.push(record);
    }
    batches.push(batch);
    batches
}

#[cfg(test)]
mod tests;
