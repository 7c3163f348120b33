//! Gives the target's schema registry the schemas of the source's, under the same IDs, because records name their schema
//! by its ID.
//!
//! Both `_schemas` topics are replayed and compared, and what the target lacks is appended to its topic. A plain copy of
//! the topic would overwrite the target's own schemas, and would loop in a two-way mirror.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::admin::NewTopic;
use client::consumer::SliceRequest;
use client::metadata::Topic;
use client::{ConsumerConfig, IsolationLevel, OffsetSpec};
use registry::{RegistryMerge, RegistryState, TOPIC};
use tokio::time::{sleep, timeout};
use types::{ErrorCode, Offset, TopicPartition, Uuid};

use crate::flow_state::FlowState;
use crate::formats::MirrorStateRecord;
use crate::journal::StateTopicWriter;
use crate::range_reader::LogRangeReader;
use crate::schema_hold::SchemaHold;
use crate::settings::FlowConfig;
use crate::{AliasedCluster, ClusterPair, Error, Result, topics};

/// The name of this task in warnings and in the status.
pub(crate) const TASK: &str = "schemas";
/// The longest time between two rounds. A new record in the source starts a round at once.
const ROUND_INTERVAL: Duration = Duration::from_secs(5);
/// How often a source without `_schemas` is checked for it.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(1);
/// The same if the mirror's principal may not describe the topic. The source's authorizer logs each attempt.
const DENIED_INTERVAL: Duration = Duration::from_mins(1);
const REPLICAS_MAX: i16 = 3;
const HIDDEN_REMEDY: &str = "allow READ on that topic, or set sync.schemas.enabled = false";

/// The result of comparing the two registries.
#[derive(Clone, Debug)]
pub struct SchemaComparison {
    /// Schema versions in the source.
    pub version_count: usize,
    /// Those of them that the target lacks.
    pub missing_count: usize,
    /// The subjects that cannot be copied, each with the reason.
    pub conflicts: BTreeMap<String, String>,
}

impl SchemaComparison {
    fn of(merge: RegistryMerge) -> Self {
        Self {
            version_count: merge.version_count,
            missing_count: merge.missing_count,
            conflicts: merge.conflicts,
        }
    }

    /// One line about the conflicts, if there are any.
    pub(crate) fn conflict_summary(&self) -> Option<String> {
        let (subject, reason) = self.conflicts.first_key_value()?;
        let others = match self.conflicts.len() - 1 {
            0 => String::new(),
            count => format!("; `kcli mirror plan` lists {count} more"),
        };
        Some(format!("subject {subject} is not copied: {reason}{others}"))
    }
}

/// The state of a registry, replayed from its topic.
#[derive(Debug, Default)]
struct RegistryReader {
    state: RegistryState,
    /// The topic's ID and log start offset. If either changes, records that were replayed may be gone.
    origin: (Uuid, Offset),
    next_offset: Offset,
}

impl RegistryReader {
    /// Replays the new records, and passes those that have a value to `on_record`. Returns whether the state may differ.
    async fn catch_up(
        &mut self,
        side: &AliasedCluster,
        topic: &Topic,
        mut on_record: impl FnMut(MirrorStateRecord) + Send,
    ) -> Result<bool> {
        if topic.partitions.len() > 1 {
            let alias = &side.alias;
            let reason = "has several partitions, but a schema registry needs exactly one";
            return Err(Error::State(format!("{alias}: {TOPIC} {reason}")));
        }
        let partition = TopicPartition::new(TOPIC, 0);
        let bounds = side.bounds(&partition, IsolationLevel::ReadCommitted);
        let bounds = bounds.await?;
        let (before, origin) = ((self.origin, self.next_offset), (topic.id, bounds.start));
        if self.origin != origin || bounds.end < self.next_offset {
            (self.state, self.origin, self.next_offset) =
                (RegistryState::default(), origin, bounds.start);
        }
        let unread = self.next_offset..bounds.end;
        let mut records = LogRangeReader::committed(side, &partition, unread).records();
        while let Some(item) = records.next().await? {
            let key = item.record.key.unwrap_or_default();
            self.state.replay(&key, item.record.value.as_deref());
            if let Some(value) = item.record.value {
                on_record((key, value));
            }
        }
        self.next_offset = bounds.end;
        Ok(before != (self.origin, self.next_offset))
    }
}

/// Compares the registries without changing anything. `None` if the source has no `_schemas` that the mirror may describe.
pub(crate) async fn compare(pair: &ClusterPair) -> Result<Option<SchemaComparison>> {
    let cluster = pair.source.client().all_topics().await;
    let cluster = cluster.map_err(pair.source.blame())?;
    let Some(topic) = cluster.topics.get(TOPIC) else {
        return Ok(None);
    };
    let (mut source, mut target) = (RegistryReader::default(), RegistryReader::default());
    source.catch_up(&pair.source, topic, drop).await?;
    match pair.target.topic(TOPIC).await? {
        Some(topic) => _ = target.catch_up(&pair.target, &topic, drop).await?,
        None => create_topic(&pair.target, true).await?,
    }
    let merge = RegistryMerge::new(&source.state, &target.state);
    Ok(Some(SchemaComparison::of(merge)))
}

/// Whether the principal may not describe `_schemas`. Kafka then does not tell whether it exists.
async fn is_hidden(side: &AliasedCluster) -> Result<bool> {
    match side.topic(TOPIC).await {
        Err(error) if error.is_denied() => Ok(true),
        topic => topic.map(|_topic| false),
    }
}

/// A warning if the flow is to copy schemas, but cannot tell whether the source has any.
pub(crate) async fn warning(flow: &FlowConfig, pair: &ClusterPair) -> Option<String> {
    let source = &pair.source;
    (flow.syncs_schemas && matches!(is_hidden(source).await, Ok(true))).then(|| {
        format!(
            "{}: the principal may not describe {TOPIC}, so schemas are not copied if there are any; {HIDDEN_REMEDY}",
            source.alias
        )
    })
}

/// Fails if the source's schemas are hidden, and the target has schemas that their IDs could name instead.
pub(crate) async fn require_comparable(pair: &ClusterPair) -> Result<()> {
    let (source, target) = (&pair.source, &pair.target);
    if !is_hidden(source).await? || is_hidden(target).await? {
        return Ok(());
    }
    let mut reader = RegistryReader::default();
    if let Some(topic) = target.topic(TOPIC).await? {
        reader.catch_up(target, &topic, drop).await?;
    }
    if RegistryMerge::new(&reader.state, &RegistryState::default()).version_count == 0 {
        return Ok(());
    }
    Err(Error::Incompatible(format!(
        "records may get the wrong schema: {} has schemas, and the principal may not describe {TOPIC} in {}; {HIDDEN_REMEDY}",
        target.alias, source.alias
    )))
}

/// Creates `_schemas` with the configs that the registry gives it, or only validates the request.
async fn create_topic(target: &AliasedCluster, validates_only: bool) -> Result<()> {
    let configs = [
        ("cleanup.policy", "compact"),
        ("flush.messages", "1"),
        ("unclean.leader.election.enable", "false"),
    ];
    let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let topic = NewTopic {
        name: TOPIC.to_owned(),
        partition_count: Some(1),
        replication_factor: Some(target.broker_count().await?.min(REPLICAS_MAX)),
        assignment: Vec::new(),
        configs: configs.into(),
    };
    let mut errors = topics::create(target, &[topic], validates_only).await?;
    errors.remove(TOPIC).map_or(Ok(()), Err)
}

/// Replaces the topics that wait for their schemas. A translating flow copies all records regardless, like MirrorMaker 2.
pub(crate) fn hold(pair: &ClusterPair, flow_state: &FlowState, next: SchemaHold) {
    if pair.rules.preserves_offsets {
        let sender = &flow_state.schema_hold;
        sender.send_if_modified(|known| std::mem::replace(known, next) != *known);
    }
}

/// Waits until the flow's [`SchemaHold`] covers all schemas that the source has now, and thus those of all fetched records.
pub(crate) async fn wait_for_comparison(pair: &ClusterPair, flow_state: &FlowState) {
    let mut holds = flow_state.schema_hold.subscribe();
    while holds.borrow().compared_end.is_some() && was_listed(&pair.target) {
        // An error that lasts is reported by `watch`.
        let end = Box::pin(log_end(&pair.source)).await.unwrap_or(Offset::MAX);
        let compared = holds.wait_for(|hold| hold.compared_end.is_none_or(|known| known >= end));
        if timeout(DISCOVERY_INTERVAL, compared).await.is_ok() {
            return;
        }
    }
}

/// Whether the cluster had `_schemas` when the flow last listed its topics.
fn was_listed(side: &AliasedCluster) -> bool {
    side.client().cluster().topics.contains_key(TOPIC)
}

/// The last stable offset of `_schemas`, or 0 if it does not exist.
async fn log_end(side: &AliasedCluster) -> Result<Offset> {
    if !was_listed(side) && side.topic(TOPIC).await?.is_none() {
        return Ok(0);
    }
    let partitions = [TopicPartition::new(TOPIC, 0)];
    let ends = side.offsets(
        &partitions,
        OffsetSpec::Latest,
        IsolationLevel::ReadCommitted,
    );
    let end = ends.await?.into_values().next();
    end.unwrap_or(Ok(Offset::MAX))
}

/// Keeps the target's registry up to date for as long as it is polled.
pub(crate) async fn watch(pair: &ClusterPair, flow_state: &FlowState) -> Infallible {
    loop {
        // The registries are read again after a failure, because compaction may remove tombstones during an outage.
        let Err(error) = Box::pin(follow(pair, flow_state)).await;
        flow_state.on_outcome::<()>(TASK, Err(error));
        sleep(ROUND_INTERVAL).await;
    }
}

async fn follow(pair: &ClusterPair, flow_state: &FlowState) -> Result<Infallible> {
    // A long poll would delay the other fetches of a shared client.
    let source_side = pair.source.again().await?;
    let (mut source, mut target) = (RegistryReader::default(), RegistryReader::default());
    let (mut conflict, mut is_compared) = (None, false);
    loop {
        let topic = match source_side.topic(TOPIC).await {
            Ok(topic) => topic.ok_or(DISCOVERY_INTERVAL),
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                Err(DENIED_INTERVAL)
            }
            Err(error) => return Err(error),
        };
        let topic = match topic {
            Ok(topic) => topic,
            Err(pause) => {
                let compared_end = (pause == DISCOVERY_INTERVAL).then_some(0);
                hold(
                    pair,
                    flow_state,
                    SchemaHold::of(&BTreeMap::new(), compared_end),
                );
                is_compared = false;
                flow_state.on_outcome(TASK, Ok(()));
                sleep(pause).await;
                continue;
            }
        };
        let mut has_changed = source.catch_up(&source_side, &topic, drop).await?;
        let target_topic = ensure_topic(&pair.target).await?;
        has_changed |= target.catch_up(&pair.target, &target_topic, drop).await?;
        if has_changed || !is_compared {
            is_compared = true;
            let mut merge = RegistryMerge::new(&source.state, &target.state);
            if !merge.records.is_empty() {
                let count = merge.records.len();
                append(&pair.target, &target_topic, &mut target, merge.records).await?;
                flow_state.notify(format!("{TASK}: wrote {count} records to {TOPIC}"));
                merge = RegistryMerge::new(&source.state, &target.state);
            }
            let has_own = RegistryMerge::new(&target.state, &source.state).missing_count > 0;
            let next = SchemaHold::of(&merge.conflicts, has_own.then_some(source.next_offset));
            hold(pair, flow_state, next);
            conflict = SchemaComparison::of(merge).conflict_summary();
        }
        let outcome = conflict.clone().map(Error::State).map_or(Ok(()), Err);
        flow_state.on_outcome(TASK, outcome);
        wait_for_records(&source_side, topic, source.next_offset).await;
    }
}

async fn ensure_topic(target: &AliasedCluster) -> Result<Arc<Topic>> {
    if let Some(topic) = target.topic(TOPIC).await? {
        return Ok(topic);
    }
    create_topic(target, false).await?;
    let unknown = || Error::State(format!("{}: {TOPIC} is not available yet", target.alias));
    target.topic(TOPIC).await?.ok_or_else(unknown)
}

/// Appends the records, and restores those that the target's registry wrote under the same keys since `reader` caught up.
/// Kafka has no conditional append that would prevent this race.
async fn append(
    target: &AliasedCluster,
    topic: &Topic,
    reader: &mut RegistryReader,
    records: Vec<registry::RegistryRecord>,
) -> Result<()> {
    let entry = |record: registry::RegistryRecord| Some((record.key.into(), record.value?.into()));
    let written: Vec<MirrorStateRecord> = records.into_iter().filter_map(entry).collect();
    let (pen, mut log) = (StateTopicWriter::new(target, TOPIC)?, Vec::new());
    pen.write(written.clone()).await?;
    let collect = |entry| log.push(entry);
    reader.catch_up(target, topic, collect).await?;
    pen.write(overwritten(&written, &log)).await
}

/// The records of other writers in `log` whose key now has the value from `written`.
fn overwritten(written: &[MirrorStateRecord], log: &[MirrorStateRecord]) -> Vec<MirrorStateRecord> {
    let own: BTreeMap<_, _> = written.iter().map(|(key, value)| (key, value)).collect();
    let (mut foreign, mut replaced) = (BTreeMap::new(), BTreeMap::new());
    for entry @ (key, value) in log {
        if own.get(key) == Some(&value) {
            replaced.extend(foreign.remove_entry(key));
        } else {
            replaced.remove(key);
            foreign.insert(key, entry);
        }
    }
    replaced.into_values().cloned().collect()
}

/// Long-polls the source, so that a new schema is copied about as quickly as the first record that uses it.
async fn wait_for_records(source: &AliasedCluster, topic: Arc<Topic>, offset: Offset) {
    let leader = topic.partition(0).map_or(-1, |partition| partition.leader);
    let request = [SliceRequest {
        topic,
        partition: 0,
        offset,
        bytes_max: 1,
    }];
    let config = ConsumerConfig {
        isolation_level: IsolationLevel::ReadCommitted,
        fetch_min_bytes: 1,
        fetch_wait_max: ROUND_INTERVAL,
        ..ConsumerConfig::default()
    };
    let fetched = source.client().fetch_slices(leader, &request, &config);
    // The next round reports an error that lasts.
    let pause = match fetched.await {
        Ok(outcome) if outcome.slices.iter().all(|(_, slice)| slice.is_ok()) => outcome.pause,
        _ => DISCOVERY_INTERVAL,
    };
    sleep(pause).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(text: &'static str) -> Vec<MirrorStateRecord> {
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        pairs
            .map(|(key, value)| (key.into(), value.into()))
            .collect()
    }

    #[test]
    fn a_concurrent_registration_is_restored_only_if_the_mirror_replaced_it() {
        for (log, restored) in [
            ("a=mirror b=mirror", ""),
            ("c=own a=mirror", ""),
            ("a=mirror a=own", ""),
            ("a=mirror a=mirror", ""),
            ("a=old a=own b=mirror a=mirror", "a=own"),
            ("a=own a=mirror a=newer", ""),
        ] {
            let found = overwritten(&entries("a=mirror b=mirror"), &entries(log));
            assert_eq!(found, entries(restored), "{log}");
        }
    }
}
