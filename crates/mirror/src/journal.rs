//! The compacted topics in which a flow keeps its state: positions, offset syncs, checkpoints and heartbeats.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::admin::NewTopic;
use client::producer::Record;
use client::{Producer, ProducerConfig};
use types::{TimestampMs, TopicPartition};

use crate::anchors::OffsetAnchors;
use crate::flow_state::FlowState;
use crate::formats::{CopyPosition, GroupCheckpoint, MirrorStateRecord, OffsetSync};
use crate::records::PositionedRecord;
use crate::settings::FlowPolicy;
use crate::state_topic::StateTopicCursor;
use crate::{AliasedCluster, ClusterPair, Result, topics};

/// MirrorMaker's default for its own topics.
const REPLICAS_MAX: i16 = 3;
/// Positions, checkpoints and heartbeats are compacted from this size on: a start reads them whole.
const SEGMENT_BYTES: &str = "16777216";
/// What is not written in this time is out of date anyway.
const WRITE_WITHIN: Duration = Duration::from_secs(15);
/// How often the stored positions and checkpoints are brought up to date. A deposed mirror that wakes from a pause can
/// overwrite them with older ones before it learns of the election.
pub(crate) const REPAIR_INTERVAL: Duration = Duration::from_mins(1);

/// How much history a state topic retains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HistoryRetention {
    /// Only the newest record of a key matters.
    Short,
    /// Older records help too, so segments have the usual size and age.
    Long,
}

/// Makes a compacted topic with one partition, unless it exists.
pub(crate) async fn ensure(
    side: &AliasedCluster,
    name: &str,
    factor: Option<i16>,
    past: HistoryRetention,
) -> Result<()> {
    // Who may only write to it must not be refused for want of the right to create it.
    if side.topic(name).await?.is_some() {
        return Ok(());
    }
    let topic = new_topic(side, name, factor, past).await?;
    let mut errors = topics::create(side, &[topic], false).await?;
    errors.remove(name).map_or(Ok(()), Err)
}

/// The topic that [`ensure`] creates.
pub(crate) async fn new_topic(
    side: &AliasedCluster,
    name: &str,
    factor: Option<i16>,
    past: HistoryRetention,
) -> Result<NewTopic> {
    let mut configs = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
    if past == HistoryRetention::Short {
        configs.insert("segment.bytes".to_owned(), SEGMENT_BYTES.to_owned());
    }
    let factor = match factor {
        Some(factor) => factor,
        None => side.broker_count().await?.min(REPLICAS_MAX),
    };
    Ok(NewTopic {
        name: name.to_owned(),
        partition_count: Some(1),
        replication_factor: Some(factor),
        assignment: Vec::new(),
        configs,
    })
}

/// Shows every record of a topic to `see`, partition by partition. A topic that does not exist has none.
pub(crate) async fn read(
    side: &AliasedCluster,
    name: &str,
    mut see: impl FnMut(PositionedRecord) + Send,
) -> Result<()> {
    let infallible = |item| {
        see(item);
        Ok(())
    };
    try_read(side, name, infallible).await
}

/// As [`read`], but stops at the first error of `see`.
pub(crate) async fn try_read(
    side: &AliasedCluster,
    name: &str,
    see: impl FnMut(PositionedRecord) -> Result<()> + Send,
) -> Result<()> {
    StateTopicCursor::default().read(side, name, see).await
}

/// The key and the value of a record, with null as empty.
pub(crate) fn parts(item: &PositionedRecord) -> (&[u8], &[u8]) {
    let (key, value) = (item.record.key.as_deref(), item.record.value.as_deref());
    (key.unwrap_or_default(), value.unwrap_or_default())
}

/// How far each partition of the source is copied.
pub(crate) async fn positions(
    target: &AliasedCluster,
    source_alias: &str,
    rules: &FlowPolicy,
) -> Result<BTreeMap<TopicPartition, CopyPosition>> {
    let mut positions = BTreeMap::new();
    let see = |item| {
        let (key, value) = parts(&item);
        if let Some(partition) = CopyPosition::partition_of(key, source_alias) {
            match CopyPosition::decode(value) {
                Some(position) => positions.insert(partition, position),
                None => positions.remove(&partition),
            };
        }
    };
    read(target, &rules.own_topics.positions, see).await?;
    Ok(positions)
}

/// What the offset syncs say of each partition of the source.
pub(crate) async fn anchors(pair: &ClusterPair) -> Result<HashMap<TopicPartition, OffsetAnchors>> {
    let mut anchors: HashMap<TopicPartition, OffsetAnchors> = HashMap::new();
    let see = |item| {
        let (key, value) = parts(&item);
        if let Some(sync) = OffsetSync::decode(key, value) {
            let known = anchors.entry(sync.partition).or_default();
            known.push_sync(sync.record);
        }
    };
    let (side, name) = pair.offset_syncs();
    if pair.rules.own_topics.has_syncs {
        read(side, &name, see).await?;
    }
    Ok(anchors)
}

/// The newest checkpoint of each group and partition, and when it was written.
pub(crate) async fn checkpoints(
    target: &AliasedCluster,
    source_alias: &str,
    rules: &FlowPolicy,
) -> Result<Vec<(GroupCheckpoint, TimestampMs)>> {
    let mut newest = BTreeMap::new();
    for (topic, is_share) in [
        (rules.naming.checkpoints(source_alias), false),
        (rules.own_topics.positions.clone(), true),
    ] {
        let see = |item: PositionedRecord| {
            let (key, value) = parts(&item);
            let decoded = if is_share {
                GroupCheckpoint::decode_share(key, value, source_alias)
            } else {
                GroupCheckpoint::decode(key, value)
            };
            match decoded.map(|checkpoint| checkpoint.with_headers(&item.record.headers)) {
                Some(checkpoint) => newest.insert(key.to_vec(), (checkpoint, item.timestamp_ms)),
                None => newest.remove(key),
            };
        };
        read(target, &topic, see).await?;
    }
    Ok(newest.into_values().collect())
}

/// Writes to one of the state topics.
#[derive(Debug)]
pub(crate) struct StateTopicWriter {
    side: AliasedCluster,
    topic: Arc<str>,
    producer: Producer,
}

impl StateTopicWriter {
    pub(crate) fn new(side: &AliasedCluster, topic: &str) -> Result<Self> {
        let config = ProducerConfig {
            may_create_topics: false,
            delivery_timeout: WRITE_WITHIN,
            block_max: WRITE_WITHIN,
            ..ProducerConfig::default()
        };
        let producer = Producer::new(side.client().clone(), config);
        Ok(Self {
            side: side.clone(),
            topic: topic.into(),
            producer: producer.map_err(side.blame())?,
        })
    }

    /// Writes all entries, in order, each to the partition that Java's producer chooses for its key.
    pub(crate) async fn write(&self, entries: Vec<MirrorStateRecord>) -> Result<()> {
        let records = entries.into_iter().map(|(key, value)| Record {
            key: Some(key),
            value: Some(value),
            ..Record::default()
        });
        self.write_records(records.collect()).await
    }

    /// As [`Self::write`], for records with headers or a partition. Their topic is replaced.
    pub(crate) async fn write_records(&self, records: Vec<Record>) -> Result<()> {
        let mut deliveries = Vec::new();
        for mut record in records {
            record.topic = Arc::clone(&self.topic);
            let sent = self.producer.send(&record).await;
            deliveries.push(sent.map_err(self.side.blame())?);
        }
        for delivery in deliveries {
            delivery.wait().await.map_err(self.side.blame())?;
        }
        Ok(())
    }
}

/// Persists the progress of partitions. It may lag safely, because comparing the logs recovers what
/// it lacks.
#[derive(Debug)]
pub(crate) struct FlowJournal {
    source_alias: Arc<str>,
    positions: StateTopicWriter,
    syncs: Option<StateTopicWriter>,
}

impl FlowJournal {
    /// Loads the journal into the flow state. The topic of positions must exist.
    pub(crate) async fn open(pair: &ClusterPair, flow_state: &FlowState) -> Result<Self> {
        let own = &pair.rules.own_topics;
        let (side, name) = pair.offset_syncs();
        if own.has_syncs {
            ensure(side, &name, own.syncs_factor, HistoryRetention::Long).await?;
        }
        for (partition, position) in
            positions(&pair.target, &pair.source.alias, &pair.rules).await?
        {
            flow_state.track(&partition, |copy_state| {
                copy_state.position = Some(position);
            });
        }
        for (partition, anchors) in anchors(pair).await? {
            flow_state.track(&partition, |copy_state| copy_state.anchors = anchors);
        }
        Ok(Self {
            source_alias: Arc::clone(&pair.source.alias),
            positions: StateTopicWriter::new(&pair.target, &own.positions)?,
            syncs: own
                .has_syncs
                .then(|| StateTopicWriter::new(side, &name))
                .transpose()?,
        })
    }

    /// Writes what has changed.
    pub(crate) async fn write(&self, flow_state: &FlowState) {
        let changes = flow_state.take_changes();
        let positions = async {
            let entries = changes.positions.iter();
            let entries = entries.map(|(key, it)| it.encode(&self.source_alias, key));
            let written = self.positions.write(entries.collect()).await;
            if flow_state
                .on_outcome("writing positions", written)
                .is_none()
            {
                flow_state.on_unwritten(changes.positions.iter().map(|(partition, _)| partition));
            }
        };
        let syncs = async {
            if let Some(pen) = self.syncs.as_ref().filter(|_| !changes.syncs.is_empty()) {
                let entries = changes.syncs.iter().map(OffsetSync::encode);
                flow_state.on_outcome("writing offset syncs", pen.write(entries.collect()).await);
            }
        };
        tokio::join!(positions, syncs);
    }
}
