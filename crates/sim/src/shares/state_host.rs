//! The real share coordinator on a modelled partition of `__share_group_state`.

use std::time::Duration;

use bytes::Bytes;
use coordinator::runtime::{
    AppendFailed, CoordinatorShard, CoordinatorTime, EncodedKeyValue, EncodedRecords,
    PartitionWriter, ReplayEntry, ShardContext, ShardRuntime,
};
use coordinator::share_state::{
    ShareStateAction, ShareStateRequest, ShareStateResponse, ShareStateSettings, ShareStateShard,
};
use metadata::feature::RAUDAL_VERSION;
use metadata::{MetadataImage, MetadataRecord, replay, v1};
use types::{
    ErrorCode, LeaderEpoch, Offset, ProducerIdAndEpoch, SharePartitionKey, TimestampMs, TopicId,
    Uuid,
};

use crate::random::{SimRandom, ms};

const TOPIC_ID: [u8; 16] = [1; 16];
const SETTINGS: ShareStateSettings = ShareStateSettings {
    updates_per_snapshot: 5,
    cold_snapshot_interval: ms(1_000),
    prune_interval: ms(1_000),
    commit_timeout: ms(500),
};

/// Identifies a call and its repeats.
pub(super) type CallId = u64;

type Runtime = ShardRuntime<ShareStateShard, CallId>;

#[derive(Debug, Default)]
struct StateTopic {
    records: Vec<EncodedKeyValue>,
    start: usize,
    high_watermark: usize,
}

fn offset(index: usize) -> Offset {
    Offset::try_from(index).expect("a short log")
}

impl PartitionWriter<ShareStateShard> for StateTopic {
    fn check_writable(&mut self) -> Result<(), ErrorCode> {
        Ok(())
    }

    fn has_leader_lease(&mut self) -> bool {
        true
    }

    fn leader_epoch(&mut self) -> Option<LeaderEpoch> {
        None
    }

    fn append(
        &mut self,
        records: EncodedRecords<'_>,
        _now_ms: TimestampMs,
    ) -> Result<Offset, AppendFailed> {
        self.records
            .extend(records.map(|record| record.expect("a small record")));
        Ok(offset(self.records.len()))
    }

    fn append_in_transaction(
        &mut self,
        _: EncodedRecords<'_>,
        _: ProducerIdAndEpoch,
        _: TimestampMs,
    ) -> Result<Offset, ErrorCode> {
        Err(ErrorCode::InvalidTxnState)
    }

    fn load(&mut self, _delay: Duration) {
        unreachable!("nothing in this scene makes a shard reload");
    }

    fn perform(&mut self, ShareStateAction::Prune(start): ShareStateAction) {
        self.start = self.start.max(usize::try_from(start).expect("an offset"));
    }
}

/// The broker that is the share coordinator.
#[derive(Debug)]
pub(super) struct ShareStateHost {
    runtime: Runtime,
    topic: StateTopic,
    image: MetadataImage,
    key: SharePartitionKey,
}

fn new_runtime() -> Runtime {
    ShardRuntime::new(LeaderEpoch(0), Duration::ZERO, |_| false)
}

impl ShareStateHost {
    pub(super) fn new() -> Self {
        let topic_id = Bytes::from_static(&TOPIC_ID);
        let level = v1::FeatureLevel {
            name: RAUDAL_VERSION.to_owned(),
            level: 9,
        };
        let topic = v1::Topic {
            name: "t".to_owned(),
            topic_id: topic_id.clone(),
            ..v1::Topic::default()
        };
        let partition = v1::Partition {
            topic_id,
            replicas: vec![0],
            isr: vec![0],
            leader: Some(0),
            ..v1::Partition::default()
        };
        let records: [MetadataRecord; 3] = [level.into(), topic.into(), partition.into()];
        let mut host = Self {
            runtime: new_runtime(),
            topic: StateTopic::default(),
            image: replay(&MetadataImage::empty(), 0, &records)
                .expect("valid records")
                .0,
            key: SharePartitionKey {
                group: "g".into(),
                topic_id: TopicId(Uuid::from_bytes(TOPIC_ID)),
                partition: 0,
            },
        };
        host.load(Duration::ZERO);
        host
    }

    fn step<T>(
        &mut self,
        now: Duration,
        event: impl FnOnce(&mut Runtime, &mut StateTopic, &ShardContext<'_, ShareStateSettings>) -> T,
    ) -> T {
        let now = CoordinatorTime {
            monotonic: now,
            wall_ms: 0,
        };
        let cx = ShardContext {
            now,
            image: &self.image,
            settings: &SETTINGS,
        };
        let result = event(&mut self.runtime, &mut self.topic, &cx);
        let high_watermark = offset(self.topic.high_watermark);
        self.runtime
            .on_high_watermark(&mut self.topic, &cx, high_watermark);
        result
    }

    fn load(&mut self, now: Duration) {
        let mut shard = ShareStateShard::new(0, &self.image);
        for (key, value) in &self.topic.records[self.topic.start..] {
            shard
                .replay(ReplayEntry::Record(key, value.as_ref()))
                .expect("a coordinator's record");
        }
        shard.finish_replay(&self.image);
        self.runtime = new_runtime();
        let end = offset(self.topic.records.len());
        self.step(now, |runtime, topic, cx| {
            runtime.on_loaded(topic, cx, shard, end);
        });
    }

    /// The high watermark, or an offset between it and the log end.
    fn some_uncommitted(&self, random: &mut SimRandom) -> usize {
        self.topic
            .records
            .len()
            .min(self.topic.high_watermark + random.between(0, 3) as usize)
    }

    /// Another replica takes over. The calls that were waiting get no response.
    pub(super) fn fail_over(&mut self, now: Duration, random: &mut SimRandom) {
        self.topic.records.truncate(self.some_uncommitted(random));
        self.load(now);
    }

    /// The followers make some progress, and the timers run.
    pub(super) fn replicate(&mut self, now: Duration, random: &mut SimRandom) {
        self.topic.high_watermark = self.some_uncommitted(random);
        self.step(now, |runtime, topic, cx| runtime.on_timer(topic, cx));
    }

    /// Accepts a call, or rejects it at once.
    pub(super) fn handle(
        &mut self,
        now: Duration,
        id: CallId,
        request: &ShareStateRequest,
    ) -> Result<(), ErrorCode> {
        let key = self.key.clone();
        self.step(now, |runtime, topic, cx| {
            runtime.handle(topic, cx, (&key, request), id)
        })
    }

    pub(super) fn take_responses(&mut self) -> impl Iterator<Item = (CallId, ShareStateResponse)> {
        self.runtime
            .take_responses()
            .map(|(id, response)| (id, response.unwrap_or(Err(ErrorCode::NotCoordinator))))
    }
}
