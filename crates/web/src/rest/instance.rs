//! A consumer instance of the REST proxy: a group member, or a consumer with manual assignment.
//!
//! It polls only during a request, and never commits beyond the records that it has returned.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use client::admin::NewOffset;
use client::consumer::ConsumerRecord;
use client::group::Selection;
use client::{Admin, Consumer, ConsumerConfig, GroupConfig, GroupConsumer, OffsetSpec};
use patterns::NamePredicate;
use tokio::time::Instant;
use types::{Offset, TopicPartition};

use super::embedded::{ConsumedRecord, EmbeddedFormat, SchemaResolver};
use super::topics::find;
use crate::service::{RestError, Result};

/// Of one fetch from one broker, which an instance may hold.
const FETCH_BYTES_MAX: i32 = 1 << 20;
const WAIT_MAX: Duration = Duration::from_secs(30);
/// A member that is still joining gets so much longer, so that its first answer is not always empty.
const JOIN_WITHIN: Duration = Duration::from_secs(10);

/// Then records that were not handed out are fetched again: a member takes part in its group only while it polls.
const HELD_MAX: Duration = Duration::from_secs(1);

/// How long a request waits for records: long enough for one fetch at least.
pub(super) fn wait_of(timeout_ms: Option<i64>) -> Duration {
    let timeout_ms = timeout_ms.and_then(|it| u64::try_from(it).ok());
    Duration::from_millis(timeout_ms.unwrap_or(1000).max(50)).min(WAIT_MAX)
}

pub(super) fn consumer_config() -> ConsumerConfig {
    ConsumerConfig {
        fetch_bytes_max: FETCH_BYTES_MAX,
        decompressed_bytes_max: 32 << 20,
        ..ConsumerConfig::default()
    }
}

#[derive(Debug)]
pub(super) struct ConsumerInstance {
    pub(super) embedding: EmbeddedFormat,
    /// The timeout of requests that specify none.
    pub(super) timeout_ms: Option<i64>,
    admin: Admin,
    group: GroupConfig,
    config: ConsumerConfig,
    reader: Reader,
    /// The topic filter of a pattern subscription.
    predicate: Option<Arc<NamePredicate>>,
    /// Records polled but not returned yet. The reader is not polled again until they are returned.
    held: VecDeque<ConsumerRecord>,
    polled_at: Instant,
}

#[derive(Debug)]
enum Reader {
    Idle,
    /// With the topics that it has named.
    Member(Box<GroupConsumer>, Vec<String>),
    /// With the time of its last commit.
    Assigned(Box<Consumer>, Instant),
}

impl ConsumerInstance {
    pub(super) fn new(
        admin: Admin,
        group: GroupConfig,
        config: ConsumerConfig,
        embedding: EmbeddedFormat,
    ) -> Self {
        Self {
            embedding,
            timeout_ms: None,
            admin,
            group,
            config,
            reader: Reader::Idle,
            predicate: None,
            held: VecDeque::new(),
            polled_at: Instant::now(),
        }
    }

    pub(super) fn client(&self) -> &client::Client {
        self.admin.client()
    }

    /// The topics that it has named, or that its pattern has brought it.
    pub(super) fn topics(&self) -> Vec<String> {
        let mut topics = match &self.reader {
            Reader::Member(_, named) if !named.is_empty() => named.clone(),
            Reader::Member(..) => self
                .assignment()
                .iter()
                .map(|it| it.topic.to_string())
                .collect(),
            Reader::Idle | Reader::Assigned(..) => Vec::new(),
        };
        topics.dedup();
        topics
    }

    pub(super) fn assignment(&self) -> Vec<TopicPartition> {
        let mut all: Vec<_> = match &self.reader {
            Reader::Idle => Vec::new(),
            Reader::Member(member, _) => member.assignment().iter().cloned().collect(),
            Reader::Assigned(consumer, _) => consumer.assignment().cloned().collect(),
        };
        all.sort();
        all
    }

    pub(super) async fn subscribe(
        &mut self,
        selection: Selection,
        named: Vec<String>,
        predicate: Option<Arc<NamePredicate>>,
    ) -> Result<()> {
        if matches!(self.reader, Reader::Assigned(..)) {
            return Err(exclusive());
        }
        self.leave().await?;
        let client = self.admin.client().clone();
        let member =
            GroupConsumer::new(client, self.config.clone(), self.group.clone(), selection)?;
        self.reader = Reader::Member(Box::new(member), named);
        self.predicate = predicate;
        Ok(())
    }

    /// Reads these partitions from where the group has committed.
    pub(super) async fn assign(&mut self, partitions: Vec<TopicPartition>) -> Result<()> {
        if matches!(self.reader, Reader::Member(..)) {
            return Err(exclusive());
        }
        self.leave().await?;
        let client = self.admin.client().clone();
        for partition in &partitions {
            let topic = Box::pin(client.topic(&partition.topic)).await?;
            if topic.partition(partition.partition).is_none() {
                // The topic may have got more partitions since its metadata was stored.
                Box::pin(find(&self.admin, &partition.topic, partition.partition)).await?;
            }
        }
        let committed = BTreeMap::from_iter(self.committed(&partitions).await?);
        let mut consumer = Consumer::new(client, self.config.clone());
        for partition in partitions {
            match (committed.get(&partition), self.config.reset) {
                (Some(committed), _) => consumer.assign(partition, committed.offset),
                (None, Some(reset)) => consumer.assign_by_reset(partition, reset),
                (None, None) => {
                    return Err(RestError::new(
                        40903,
                        "A partition has no committed offset, and auto.offset.reset is none",
                    ));
                }
            }
        }
        Box::pin(consumer.resolve_positions()).await?;
        self.reader = Reader::Assigned(Box::new(consumer), Instant::now());
        Ok(())
    }

    /// Gives up all partitions, after a commit if commits are automatic.
    pub(super) async fn leave(&mut self) -> Result<()> {
        self.rewind();
        self.predicate = None;
        let positions = self.positions();
        match std::mem::replace(&mut self.reader, Reader::Idle) {
            Reader::Member(member, _) => Ok(Box::pin(member.close()).await?),
            Reader::Assigned(..) if self.group.is_auto_commit => self.commit(Some(positions)).await,
            Reader::Idle | Reader::Assigned(..) => Ok(()),
        }
    }

    /// # Cancel safety
    /// Cancel-safe: records that were not returned come with the next call.
    pub(super) async fn fetch(
        &mut self,
        schemas: &mut SchemaResolver,
        timeout_ms: Option<i64>,
        bytes_max: Option<i64>,
    ) -> Result<Vec<ConsumedRecord>> {
        if self.held.is_empty() || self.polled_at.elapsed() > HELD_MAX {
            self.rewind();
            self.held = self.poll(timeout_ms.or(self.timeout_ms)).await?.into();
            self.polled_at = Instant::now();
        }
        if let Some(predicate) = &self.predicate {
            // A pattern that has run out of its budget matches no topic, which must not look like an empty topic.
            predicate.check().map_err(invalid_pattern)?;
        }
        let shown = schemas
            .show(self.held.iter(), self.embedding, bytes_max)
            .await?;
        self.held.drain(..shown.len());
        Ok(shown)
    }

    async fn poll(&mut self, timeout_ms: Option<i64>) -> Result<Vec<ConsumerRecord>> {
        if let Reader::Assigned(_, committed_at) = &mut self.reader
            && self.group.is_auto_commit
            && committed_at.elapsed() >= self.group.auto_commit_interval
        {
            *committed_at = Instant::now();
            // As in Kafka's consumer, an automatic commit that fails is made up for by the next.
            drop(self.commit(None).await);
        }
        let (wait, start) = (wait_of(timeout_ms), Instant::now());
        match &mut self.reader {
            Reader::Idle => Err(RestError::new(
                40903,
                "The consumer has no subscription and no partitions",
            )),
            Reader::Assigned(consumer, _) => Ok(Box::pin(consumer.poll(wait)).await?),
            Reader::Member(member, _) => loop {
                let is_joining =
                    timeout_ms.is_none() && !member.is_settled() && start.elapsed() < JOIN_WITHIN;
                let records = Box::pin(member.poll(wait)).await?;
                if !records.is_empty() || !is_joining {
                    return Ok(records);
                }
            },
        }
    }

    /// Commits these offsets, or those of all records that were handed out.
    pub(super) async fn commit(
        &mut self,
        offsets: Option<Vec<(TopicPartition, NewOffset)>>,
    ) -> Result<()> {
        self.rewind();
        let offsets = offsets.unwrap_or_else(|| self.positions());
        match &mut self.reader {
            _ if offsets.is_empty() => {}
            Reader::Member(member, _) => Box::pin(member.commit_offsets(&offsets)).await?,
            Reader::Idle | Reader::Assigned(..) => {
                let outcomes =
                    Box::pin(self.admin.alter_offsets(&self.group.group_id, &offsets)).await?;
                outcomes.into_values().try_for_each(|it| it)?;
            }
        }
        Ok(())
    }

    pub(super) async fn committed(
        &mut self,
        partitions: &[TopicPartition],
    ) -> Result<Vec<(TopicPartition, client::admin::CommittedOffset)>> {
        let asked = [(self.group.group_id.as_str(), Some(partitions))];
        let mut committed = Vec::new();
        for (_, of_group) in Box::pin(self.admin.committed_offsets(&asked)).await? {
            for (partition, offset) in of_group? {
                committed.extend(
                    Some(offset?)
                        .filter(|it| it.offset >= 0)
                        .map(|it| (partition, it)),
                );
            }
        }
        Ok(committed)
    }

    /// Where partitions begin or end.
    pub(super) async fn look_up(
        &mut self,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
    ) -> Result<BTreeMap<TopicPartition, Offset>> {
        let asked: Vec<_> = partitions.iter().map(|key| (key.clone(), spec)).collect();
        self.list_offsets(&asked).await
    }

    /// The first offset at or after each time, or the end of a partition that has no such record.
    pub(super) async fn look_up_times(
        &mut self,
        times: &[(TopicPartition, OffsetSpec)],
    ) -> Result<BTreeMap<TopicPartition, Offset>> {
        let partitions: Vec<_> = times.iter().map(|(key, _)| key.clone()).collect();
        // The ends are read first, so that a record that is appended meanwhile is not skipped.
        let mut offsets = self.look_up(&partitions, OffsetSpec::Latest).await?;
        let found = self.list_offsets(times).await?;
        offsets.extend(found.into_iter().filter(|(_, offset)| *offset >= 0));
        Ok(offsets)
    }

    async fn list_offsets(
        &mut self,
        asked: &[(TopicPartition, OffsetSpec)],
    ) -> Result<BTreeMap<TopicPartition, Offset>> {
        if asked.is_empty() {
            return Ok(BTreeMap::new());
        }
        let found = Box::pin(self.admin.list_offsets(asked, self.config.isolation_level)).await?;
        found
            .into_iter()
            .map(|(partition, it)| Ok((partition, it?.offset)))
            .collect()
    }

    pub(super) fn seek(&mut self, offsets: BTreeMap<TopicPartition, Offset>) -> Result<()> {
        let own = self.assignment();
        if let Some(other) = offsets.keys().find(|it| own.binary_search(it).is_err()) {
            return Err(RestError::new(
                40903,
                format_args!("No current assignment for partition {other}"),
            ));
        }
        self.rewind();
        offsets
            .into_iter()
            .for_each(|(partition, offset)| self.go_to(partition, offset));
        Ok(())
    }

    /// Takes back the records that were not handed out.
    fn rewind(&mut self) {
        let mut firsts = BTreeMap::new();
        for record in self.held.drain(..) {
            firsts
                .entry(TopicPartition::new(record.topic, record.partition))
                .or_insert(record.offset);
        }
        firsts
            .into_iter()
            .for_each(|(partition, offset)| self.go_to(partition, offset));
    }

    fn go_to(&mut self, partition: TopicPartition, offset: Offset) {
        match &mut self.reader {
            Reader::Idle => {}
            Reader::Member(member, _) => member.seek(&partition, offset),
            Reader::Assigned(consumer, _) => consumer.assign(partition, offset),
        }
    }

    fn positions(&self) -> Vec<(TopicPartition, NewOffset)> {
        let position = |partition: &TopicPartition| match &self.reader {
            Reader::Idle => None,
            Reader::Member(member, _) => member.position(partition),
            Reader::Assigned(consumer, _) => consumer.position(partition),
        };
        let all = self.assignment().into_iter();
        all.filter_map(|it| position(&it).map(|offset| (it, offset.into())))
            .collect()
    }
}

pub(super) fn invalid_pattern(error: patterns::Error) -> RestError {
    RestError::new(422, format_args!("Invalid field `topic_pattern`: {error}"))
}

fn exclusive() -> RestError {
    RestError::new(
        40903,
        "A consumer cannot have both a subscription and assigned partitions: delete its \
         subscription first",
    )
}
