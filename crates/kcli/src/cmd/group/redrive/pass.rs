//! One pass over a dead-letter topic, which either counts the dead letters or produces them.

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;

use client::consumer::ConsumerRecord;
use client::producer::{Delivery, Record};
use client::{Admin, ConsumerConfig, Producer};
use inspect::groups::GroupOffsetKind;
use types::{Offset, TopicPartition};

use super::dead_letter::DeadLetterId;
use super::reader::{RangeReader, SourceRecords};
use crate::failure::{CommandFailure, Result};

/// The dead letters to redrive.
#[derive(Debug)]
pub(super) struct RedriveScope {
    /// The share group.
    pub(super) group: String,
    /// The group whose committed offsets in the dead-letter topic record the progress.
    pub(super) progress_group: String,
    /// The partitions of the dead-letter topic.
    pub(super) partitions: Vec<DeadLetterPartition>,
    /// Whether the copy in a dead letter includes the record's headers. Apache Kafka omits them.
    pub(super) copies_have_headers: bool,
}

/// A partition of a dead-letter topic.
#[derive(Debug)]
pub(super) struct DeadLetterPartition {
    pub(super) partition: TopicPartition,
    /// The log when the command began. A record that fails again lands beyond it, and waits for the next run.
    pub(super) log: Range<Offset>,
    /// Earlier runs have handled the dead letters below this offset.
    pub(super) resume_at: Offset,
}

/// What became of the dead letters of one source partition.
#[derive(Debug, Default)]
pub(super) struct RedriveCounts {
    pub(super) redriven: usize,
    pub(super) duplicates: usize,
    /// The source offsets of the records that cannot be produced again.
    pub(super) missing: Vec<Offset>,
}

/// A record that was handed to the producer.
struct PendingRecord {
    letter_offset: Offset,
    source: TopicPartition,
    /// `None` in a pass that only counts.
    delivery: Option<Delivery>,
}

/// The state of a pass.
#[derive(Debug)]
pub(super) struct RedrivePass<'a> {
    admin: &'a Admin,
    config: &'a ConsumerConfig,
    scope: &'a RedriveScope,
    /// `None` in a pass that only counts.
    producer: Option<&'a Producer>,
    sources: SourceRecords,
    seen: HashSet<DeadLetterId>,
    /// The results so far, by source partition.
    pub(super) counts: BTreeMap<TopicPartition, RedriveCounts>,
}

impl<'a> RedrivePass<'a> {
    pub(super) fn new(
        admin: &'a Admin,
        config: &'a ConsumerConfig,
        scope: &'a RedriveScope,
        producer: Option<&'a Producer>,
    ) -> Self {
        Self {
            admin,
            config,
            scope,
            producer,
            sources: SourceRecords::new(admin, config),
            seen: HashSet::new(),
            counts: BTreeMap::new(),
        }
    }

    /// Handles all new dead letters. The progress is committed only for records that the source topic has acknowledged.
    pub(super) async fn run(&mut self) -> Result {
        let scope = self.scope;
        // A user who may not commit the progress is refused before anything is produced.
        for part in &scope.partitions {
            self.commit(&part.partition, part.resume_at).await?;
        }
        let partitions = scope.partitions.iter();
        if partitions
            .clone()
            .all(|part| part.resume_at >= part.log.end)
        {
            return Ok(());
        }
        // The duplicate of a dead letter may have been written after an earlier run.
        for part in partitions {
            let mut reader = self.reader(part, part.log.start..part.resume_at);
            while let letters @ [_, ..] = reader.next().await?.as_slice() {
                let ids = letters.iter();
                let ids = ids.filter_map(|letter| DeadLetterId::of(letter, &scope.group));
                self.seen.extend(ids);
            }
        }
        for part in &scope.partitions {
            let mut reader = self.reader(part, part.resume_at..part.log.end);
            while let letters @ [.., last] = reader.next().await?.as_slice() {
                let (next, result) = match self.redrive(letters).await {
                    Ok(()) => (last.offset + 1, Ok(())),
                    Err((offset, failure)) => (offset, Err(self.explain(failure, part, offset))),
                };
                self.commit(&part.partition, next).await?;
                result?;
            }
        }
        Ok(())
    }

    fn reader(&self, part: &DeadLetterPartition, range: Range<Offset>) -> RangeReader {
        RangeReader::new(self.admin, self.config, &part.partition, range)
    }

    /// Produces the records, and waits for their acknowledgement. Fails with the offset of the first dead letter that
    /// was not handled.
    async fn redrive(
        &mut self,
        letters: &[ConsumerRecord],
    ) -> Result<(), (Offset, CommandFailure)> {
        let (mut pending, mut unsent) = (Vec::new(), Ok(()));
        for letter in letters {
            match self.send(letter).await {
                Ok(sent) => pending.extend(sent),
                Err(failure) => {
                    unsent = Err((letter.offset, failure));
                    break;
                }
            }
        }
        let mut result = Ok(());
        for sent in pending {
            if let Some(delivery) = &sent.delivery
                && let Err(error) = delivery.wait().await
            {
                result = result.and(Err((sent.letter_offset, error.into())));
            } else {
                self.counts.entry(sent.source).or_default().redriven += 1;
            }
        }
        result.and(unsent)
    }

    async fn send(&mut self, letter: &ConsumerRecord) -> Result<Option<PendingRecord>> {
        let Some(id) = DeadLetterId::of(letter, &self.scope.group) else {
            return Ok(None);
        };
        if !self.seen.insert(id.clone()) {
            self.counts.entry(id.partition).or_default().duplicates += 1;
            return Ok(None);
        }
        let Some(record) = self.original(&id, letter).await? else {
            let counts = self.counts.entry(id.partition).or_default();
            counts.missing.push(id.offset);
            return Ok(None);
        };
        let delivery = match self.producer {
            Some(producer) => Some(producer.send(&record).await?),
            None => None,
        };
        Ok(Some(PendingRecord {
            letter_offset: letter.offset,
            source: id.partition,
            delivery,
        }))
    }

    /// The record that a dead letter stands for, if it can still be had and its partition exists.
    ///
    /// A dead letter without a value is never taken for the copy of a tombstone: its value may have been omitted, and a
    /// tombstone would delete the key from a compacted topic.
    async fn original(
        &mut self,
        id: &DeadLetterId,
        letter: &ConsumerRecord,
    ) -> Result<Option<Record>> {
        if self.sources.log(&id.partition).await?.is_none() {
            return Ok(None);
        }
        let copy = letter.value.is_some().then(|| letter.clone());
        let current_id = self.admin.client().topic(&id.partition.topic).await?.id;
        let is_recreated = id.topic_id.is_some_and(|topic_id| topic_id != current_id);
        if is_recreated || (copy.is_some() && self.scope.copies_have_headers) {
            return Ok(copy.map(|copy| id.record(copy)));
        }
        let matches = |source: &ConsumerRecord| {
            (letter.key.is_none() || letter.key == source.key)
                && (letter.value.is_none() || letter.value == source.value)
        };
        let source = self.sources.get(&id.partition, id.offset).await?;
        let original = source.filter(matches).or(copy);
        Ok(original.map(|original| id.record(original)))
    }

    async fn commit(&self, partition: &TopicPartition, offset: Offset) -> Result {
        if self.producer.is_some() {
            let (group, offsets) = (&self.scope.progress_group, [(partition.clone(), offset)]);
            let written = GroupOffsetKind::Committed.write(self.admin, group, &offsets);
            for result in written.await?.into_values() {
                result?;
            }
        }
        Ok(())
    }

    fn explain(
        &self,
        failure: CommandFailure,
        part: &DeadLetterPartition,
        offset: Offset,
    ) -> CommandFailure {
        let TopicPartition { topic, partition } = &part.partition;
        failure.hint(format!(
            "the redrive stopped at offset {offset} of {}; to skip that dead letter: kcli group reset {} \
             --topics {topic}:{partition} --to {}",
            part.partition,
            self.scope.progress_group,
            offset + 1
        ))
    }
}
