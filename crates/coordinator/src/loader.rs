//! From the records of a partition to its shard.

use bytes::Bytes;
use types::PartitionIndex;

use crate::entries::Entry;
use crate::handover::Complete;
use crate::place::Places;
use crate::record::Record;
use crate::records::RecordError;
use crate::shard::Shard;

/// Replays the log of one partition.
///
/// Where groups have moved, records of those that belong to another partition now are passed over, and those of groups that
/// came from another one count only if all of them have come: see [`Complete`].
#[derive(Debug)]
pub struct Loader {
    shard: Shard,
    places: Option<Places>,
    index: PartitionIndex,
    /// The partition whose groups have not all come yet, as far as the log was read.
    awaited: Option<PartitionIndex>,
    /// Records of groups that came from there.
    held_back: Vec<Record>,
}

impl Loader {
    /// For the partition of that index. `None`: the topic is being created, so that no group has moved.
    #[must_use]
    pub fn new(places: Option<Places>, index: PartitionIndex) -> Self {
        Self {
            shard: Shard::loading(),
            places,
            index,
            awaited: places.and_then(|places| places.former(index)),
            held_back: Vec::new(),
        }
    }

    /// The next entry of the log.
    ///
    /// # Errors
    /// If it cannot be read. It is passed over.
    pub fn read(&mut self, entry: Entry<'_>) -> Result<(), RecordError> {
        match entry {
            Entry::Record(key, value) => self.replay(key, value)?,
            Entry::Pending(producer, key, value) => {
                if let Some(record) = Record::decode(key, value)?.filter(|it| self.keeps(it)) {
                    self.shard.replay_pending(producer, &record);
                }
            }
            // No answer waits for it: the shard serves once the whole log is committed.
            Entry::Marker(producer, outcome) => self.shard.on_marker(producer, outcome, 0),
        }
        Ok(())
    }

    /// Whether the record's group belongs to this partition now.
    fn keeps(&self, record: &Record) -> bool {
        let moved = self.places.filter(Places::have_moved);
        moved.is_none_or(|places| places.partition_of(record.group()) == self.index)
    }

    /// The next record outside of transactions.
    ///
    /// # Errors
    /// If it cannot be read. It is passed over.
    pub fn replay(&mut self, key: &Bytes, value: Option<&Bytes>) -> Result<(), RecordError> {
        if Complete::is_key(key) {
            self.awaited = None;
            for record in self.held_back.drain(..) {
                self.shard.replay(&record);
            }
            return Ok(());
        }
        let Some(record) = Record::decode(key, value)? else {
            return Ok(());
        };
        if !self.keeps(&record) {
            return Ok(());
        }
        let has_moved = |places: Places| places.has_moved(record.group());
        if self.awaited.is_some() && self.places.is_some_and(has_moved) {
            self.held_back.push(record);
            return Ok(());
        }
        self.shard.replay(&record);
        Ok(())
    }

    /// The log is read.
    #[must_use]
    pub fn finish(mut self) -> Shard {
        self.shard.set_places(self.places, self.awaited);
        self.shard
    }
}
