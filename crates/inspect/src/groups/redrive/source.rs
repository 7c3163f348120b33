//! Checks a dead letter against its source partition.

use std::collections::HashMap;
use std::ops::Range;

use client::IsolationLevel::{self, ReadCommitted, ReadUncommitted};
use client::OffsetSpec;
use client::admin::{AskError, ResourceKind};
use client::consumer::ConsumerRecord;
use client::producer::Record;
use types::{ErrorCode, Offset, ProducerIdAndEpoch, TopicPartition, Uuid};

use super::dead_letter::{DeadLetter, SourceTransaction, hash_of};
use super::error::{RedriveError, Result};
use super::progress::PendingRedrive;
use super::reader::{RangeReader, log_range};
use super::{Redrive, config_value};

/// What is done with a dead letter.
#[derive(Debug)]
pub(super) enum RedriveVerdict {
    /// The record is produced, with a warning for each check that was not possible.
    Produce(Record, Vec<&'static str>),
    Duplicate,
    Aborted,
    /// Neither the dead letter nor the source partition has the record.
    Missing,
    /// The dead letter has a copy, but its source partition does not exist.
    NoPartition,
    /// This record cannot be produced. It is kept until it can, or until the user skips it.
    Rejected(RedriveError),
    /// The obstacle is temporary or is not the record's, so the record is always kept.
    Deferred(RedriveError),
}

/// A source partition as it was before the run produced anything to it.
#[derive(Debug)]
pub(super) struct RedriveSource<'a> {
    redrive: &'a Redrive<'a>,
    partition: TopicPartition,
    topic_id: Uuid,
    pub(super) log: Range<Offset>,
    last_stable_offset: Offset,
    /// `None` if the user may not describe the topic's configs.
    is_compacted: Option<bool>,
    /// Whether the partition knows a transactional producer; `None` until that is needed.
    has_transactions: Option<bool>,
    /// `None` until it is needed.
    bypasses_deny: Option<bool>,
    /// The latest read with each isolation level, because dead letters often have neighbouring offsets.
    reads: [(Range<Offset>, Vec<ConsumerRecord>); 2],
    /// The latest offset and value of each key from `scanned_from` on. Keys and values are hashed.
    latest_values: HashMap<u64, (Offset, u64)>,
    scanned_from: Offset,
}

impl<'a> RedriveSource<'a> {
    /// `None` if the partition does not exist.
    ///
    /// # Errors
    /// The user may not describe the topic, or the partition is offline.
    pub(super) async fn open(
        redrive: &'a Redrive<'a>,
        partition: &TopicPartition,
    ) -> Result<Option<Self>> {
        let admin = redrive.admin;
        // A topic that the user may not describe is not listed either, and must not pass for deleted.
        let topic = match admin.client().fresh_topic(&partition.topic).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                return Ok(None);
            }
            topic => topic?,
        };
        let Some(log) = log_range(admin, partition).await? else {
            return Ok(None);
        };
        let latest = [(partition.clone(), OffsetSpec::Latest)];
        let stable = admin
            .list_offsets(&latest, ReadCommitted)
            .await?
            .remove(partition);
        let policy = config_value(
            admin,
            ResourceKind::Topic,
            &partition.topic,
            "cleanup.policy",
        );
        let policy = if_authorized(policy.await.map_err(Into::into))?;
        Ok(Some(Self {
            redrive,
            partition: partition.clone(),
            topic_id: topic.id,
            last_stable_offset: stable.transpose()?.map_or(log.start, |found| found.offset),
            is_compacted: policy.map(|policy| policy.contains("compact")),
            has_transactions: None,
            bypasses_deny: None,
            reads: Default::default(),
            latest_values: HashMap::new(),
            scanned_from: log.end,
            log,
        }))
    }

    /// Decides whether the record of a dead letter can be produced, and is still valid.
    pub(super) async fn check(&mut self, letter: &DeadLetter) -> Result<RedriveVerdict> {
        let redrive = self.redrive;
        if !redrive.options.assume_genuine && self.bypasses_deny(&letter.record.topic).await? {
            return Ok(rejected(
                "a user whom a DENY ACL forbids to write to the topic may have written their dead letters",
                "--assume-genuine",
            ));
        }
        if may_have_stale_offset(letter, redrive) && !redrive.options.assume_same_offsets {
            return Ok(rejected(
                "their dead letters have no copy, and a mirror or a migration may have put other records at their offsets",
                "--assume-same-offsets",
            ));
        }
        let is_committed = letter.transaction == SourceTransaction::Committed;
        let stored = if !letter.has_copy || !redrive.copies_have_headers {
            self.original(letter).await?
        } else if is_committed {
            None
        } else {
            if_authorized(self.original(letter).await)?.flatten()
        };
        let Some(original) = stored
            .as_ref()
            .or(letter.has_copy.then_some(&letter.record))
        else {
            return Ok(RedriveVerdict::Missing);
        };
        let needs_proof = stored.is_none()
            && !redrive.options.assume_committed
            && self.may_be_aborted(letter).await?;
        let mut warnings = Vec::new();
        match &stored {
            _ if is_committed => {}
            Some(stored) if stored.producer_id < 0 => {}
            Some(stored) if stored.offset >= self.last_stable_offset => {
                return Ok(RedriveVerdict::Deferred(RedriveError::Failed("a transaction is still open".to_owned())));
            }
            Some(stored) => {
                if self.get(stored.offset, ReadCommitted).await?.is_none() {
                    return Ok(RedriveVerdict::Aborted);
                }
            }
            None if needs_proof => {
                return Ok(rejected(
                    "their transaction may have been aborted, and the source records are deleted or you may not read them",
                    "--assume-committed",
                ));
            }
            None => warnings.push(
                "were not checked for aborted transactions, because the source records are deleted or you may not read them",
            ),
        }
        if original.key.is_some() && !redrive.options.overwrite_keys {
            if self.is_compacted.is_none() {
                warnings.push("replace newer values if the topic is compacted, but you may not describe its configs");
            } else if self.is_compacted == Some(true) {
                match if_authorized(self.key_conflict(letter, original).await)? {
                    Some(Some(reason)) => return Ok(rejected(reason, "--overwrite-keys")),
                    Some(None) => {}
                    None => warnings.push("may replace newer values, because the topic is compacted and you may not read it"),
                }
            }
        }
        Ok(RedriveVerdict::Produce(
            letter.redriven(original.clone()),
            warnings,
        ))
    }

    /// Asks the partition's leader. Apache Kafka cannot tell.
    async fn bypasses_deny(&mut self, dead_letter_topic: &str) -> Result<bool> {
        if let Some(known) = self.bypasses_deny {
            return Ok(known);
        }
        let topic = self
            .redrive
            .admin
            .client()
            .fresh_topic(&self.partition.topic)
            .await?;
        let leader = topic
            .partition(self.partition.partition)
            .map_or(-1, |found| found.leader);
        let topics = [&*topic.name, dead_letter_topic];
        let bypasses = match Box::pin(self.redrive.admin.ask(
            leader,
            "redrive bypasses deny",
            &topics,
        ))
        .await
        {
            Err(AskError::Failed(error)) if error.code() != Some(ErrorCode::UnsupportedVersion) => {
                return Err(error.into());
            }
            answer => answer.unwrap_or(false),
        };
        Ok(*self.bypasses_deny.insert(bypasses))
    }

    /// Whether the partition is known to have the batch.
    pub(super) async fn has_batch(&self, pending: &PendingRedrive) -> Result<bool> {
        let start = pending.source_end.max(self.log.start);
        let mut reader = self.reader(start..self.log.end, ReadUncommitted);
        let obstacle = loop {
            let record = match if_authorized(reader.next_record().await)? {
                Some(Some(record)) => record,
                Some(None) if start == pending.source_end => return Ok(false),
                Some(None) => break "records have since been deleted from",
                None => break "you may not read",
            };
            if ProducerIdAndEpoch::new(record.producer_id, record.producer_epoch)
                == pending.producer
            {
                return Ok(true);
            }
        };
        self.redrive.caller.warn(format!(
            "{obstacle} {}, so the last batch of an interrupted run may be repeated",
            self.partition
        ));
        Ok(false)
    }

    /// Whether there is a sign that a record which cannot be read belonged to a transaction with an unknown outcome.
    async fn may_be_aborted(&mut self, letter: &DeadLetter) -> Result<bool> {
        if letter.transaction != SourceTransaction::Unknown {
            return Ok(letter.transaction != SourceTransaction::Committed);
        }
        if self.has_transactions.is_none() {
            let described = self
                .redrive
                .admin
                .describe_producers(std::slice::from_ref(&self.partition))
                .await;
            let producers = described.and_then(|mut all| all.remove(&self.partition).transpose());
            let producers = if_authorized(producers.map_err(Into::into))?.flatten();
            self.has_transactions = Some(producers.iter().flatten().any(|producer| {
                producer.coordinator_epoch >= 0 || producer.transaction_start_offset.is_some()
            }));
        }
        Ok(self.has_transactions == Some(true))
    }

    /// Frees the records of the latest reads.
    pub(super) fn clear_reads(&mut self) {
        self.reads = Default::default();
    }

    fn has_offset_of(&self, letter: &DeadLetter) -> bool {
        letter.id.topic_id.is_none_or(|id| id == self.topic_id)
            && self.log.contains(&letter.id.offset)
    }

    async fn original(&mut self, letter: &DeadLetter) -> Result<Option<ConsumerRecord>> {
        if !self.has_offset_of(letter) {
            return Ok(None);
        }
        let stored = self.get(letter.id.offset, ReadUncommitted).await?;
        Ok(stored.filter(|stored| letter.stands_for(stored)))
    }

    async fn get(
        &mut self,
        offset: Offset,
        level: IsolationLevel,
    ) -> Result<Option<ConsumerRecord>> {
        let (slot, end) = match level {
            ReadUncommitted => (0, self.log.end),
            ReadCommitted => (1, self.last_stable_offset),
        };
        if !self.reads[slot].0.contains(&offset) {
            let records = self.reader(offset..end, level).next().await?;
            let end = records.last().map_or(end, |last| last.offset + 1);
            self.reads[slot] = (offset..end, records);
        }
        let records = &self.reads[slot].1;
        let index = records.binary_search_by_key(&offset, |record| record.offset);
        Ok(index.ok().map(|index| records[index].clone()))
    }

    /// The reason to keep the record, unless its key still has its value. Records above the last stable offset count,
    /// because they may be committed.
    async fn key_conflict(
        &mut self,
        letter: &DeadLetter,
        original: &ConsumerRecord,
    ) -> Result<Option<&'static str>> {
        let from = if self.has_offset_of(letter) {
            letter.id.offset
        } else {
            self.log.start
        };
        if from < self.scanned_from {
            let stable = self.last_stable_offset.clamp(from, self.scanned_from);
            for (range, level) in [
                (from..stable, ReadCommitted),
                (stable..self.scanned_from, ReadUncommitted),
            ] {
                let mut reader = self.reader(range, level);
                while let Some(record) = reader.next_record().await? {
                    let key = hash_of(&record.key);
                    if !self.latest_values.contains_key(&key) {
                        self.redrive.add_entry()?;
                    }
                    let latest = self.latest_values.entry(key).or_default();
                    *latest = (record.offset, hash_of(&record.value)).max(*latest);
                }
            }
            self.scanned_from = from;
        }
        Ok(match self.latest_values.get(&hash_of(&original.key)) {
            Some((_, value)) if *value == hash_of(&original.value) => None,
            Some(_) => {
                Some("the topic is compacted, and their keys have since been changed or deleted")
            }
            None => Some(
                "the compacted topic no longer has their keys, and does not show whether retention or a tombstone removed them",
            ),
        })
    }

    fn reader(&self, range: Range<Offset>, level: IsolationLevel) -> RangeReader {
        RangeReader::new(
            self.redrive.admin,
            &self.redrive.options.consumer,
            &self.partition,
            range,
            level,
        )
    }
}

/// Whether only an offset identifies the record, and that offset may be another cluster's. Kafka writes dead letters
/// without a producer ID, whereas Raudal's mirror has one. MirrorMaker 2 may have none, but leaves its topics.
fn may_have_stale_offset(letter: &DeadLetter, redrive: &Redrive<'_>) -> bool {
    !letter.has_copy
        && letter.id.topic_id.is_none()
        && (letter.record.producer_id >= 0 || redrive.is_mirror_target)
}

fn rejected(reason: &str, option: &str) -> RedriveVerdict {
    RedriveVerdict::Rejected(RedriveError::Failed(format!(
        "{reason} ({option} produces them anyway)"
    )))
}

/// Redriving a copy requires only the right to write to its topic, so a check that needs more is optional.
fn if_authorized<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => Ok(None),
        result => result.map(Some),
    }
}
