//! A shard on a host that the tests control.

mod epochs;
mod life;
mod records;

use std::time::Duration;

use bytes::Bytes;
use metadata::feature::TRANSACTION_VERSION;
use metadata::{MetadataRecord, replay, v1};
use protocol::records::Outcome::{self, Abort, Commit};
use types::{ErrorCode, LeaderEpoch, Offset, ProducerId, ProducerIdAndEpoch, TopicPartition};

use super::*;
use crate::Now;
use crate::handover::KeyAndValue;
use crate::host::Refusal;

const SETTINGS: Settings = Settings {
    timeout_max: Duration::from_mins(15),
    id_expiration: Duration::from_hours(1),
    commit_timeout: Duration::from_secs(5),
};
const TIMEOUT_MS: i32 = 60_000;
const ID: &str = "id";

#[derive(Default)]
struct Broker {
    log: Vec<KeyAndValue>,
    batch_count: usize,
    refusal: Option<Refusal>,
    is_cut_off: bool,
    epoch: i32,
    appends_fail: bool,
    lacks_ids: bool,
    last_id: i64,
    load_count: usize,
    sent: Vec<Markers>,
    timed_out: Vec<String>,
    answers: Vec<Answer>,
}

impl Host for Broker {
    type Client = ();

    fn may_write(&mut self) -> Result<(), Refusal> {
        self.refusal.map_or(Ok(()), Err)
    }

    fn surely_leads(&mut self) -> bool {
        !self.is_cut_off
    }

    fn leader_epoch(&mut self) -> LeaderEpoch {
        LeaderEpoch(self.epoch)
    }

    fn append(&mut self, records: Vec<KeyAndValue>, _now: Now) -> Option<Offset> {
        assert_eq!(self.refusal, None, "it was not asked");
        if self.appends_fail {
            return None;
        }
        self.log.extend(records);
        self.batch_count += 1;
        Offset::try_from(self.log.len()).ok()
    }

    fn load(&mut self) {
        self.load_count += 1;
    }

    fn new_producer_id(&mut self) -> Option<ProducerId> {
        self.last_id += i64::from(!self.lacks_ids);
        (!self.lacks_ids).then_some(ProducerId(self.last_id))
    }

    fn send_markers(&mut self, markers: Markers) {
        self.sent.push(markers);
    }

    fn on_timed_out(&mut self, id: &str, _aborted: &Transaction) {
        self.timed_out.push(id.to_owned());
    }

    fn answer(&mut self, (): (), answer: Answer) {
        self.answers.push(answer);
    }

    fn is_gone((): &()) -> bool {
        false
    }
}

/// Topic "t" has the partitions 0 and 1, led by the brokers 0 and 1.
struct Scene {
    shard: HostedShard<()>,
    broker: Broker,
    image: MetadataImage,
    now: Duration,
    committed: Offset,
    due: Option<Duration>,
}

fn partition(index: i32, leader: Option<i32>) -> v1::Partition {
    v1::Partition {
        topic_id: Bytes::from_static(&[1; 16]),
        index,
        replicas: vec![0, 1],
        isr: vec![0, 1],
        leader,
        ..v1::Partition::default()
    }
}

fn image(level: i32, leaders: &[Option<i32>]) -> MetadataImage {
    let name = TRANSACTION_VERSION.to_owned();
    let topic = v1::Topic {
        name: "t".to_owned(),
        topic_id: Bytes::from_static(&[1; 16]),
        ..v1::Topic::default()
    };
    let mut records: Vec<MetadataRecord> =
        vec![v1::FeatureLevel { name, level }.into(), topic.into()];
    records.extend(
        (0..)
            .zip(leaders)
            .map(|(index, leader)| partition(index, *leader).into()),
    );
    replay(&MetadataImage::empty(), 0, &records)
        .expect("records that fit")
        .0
}

const fn producer(id: i64, epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch::new(id, epoch)
}

const fn is(id: i64, epoch: i16) -> Answer {
    Answer::Producer(producer(id, epoch))
}

const fn init(current: Option<ProducerIdAndEpoch>) -> Request {
    Request::Init {
        timeout_ms: TIMEOUT_MS,
        current,
    }
}

fn partitions(indexes: &[i32]) -> Vec<TopicPartition> {
    indexes
        .iter()
        .map(|it| TopicPartition::new("t", *it))
        .collect()
}

fn add(producer: ProducerIdAndEpoch, indexes: &[i32]) -> Request {
    let (partitions, protocol) = (partitions(indexes), Protocol::Second);
    Request::Add {
        producer,
        partitions,
        protocol,
    }
}

const fn end(producer: ProducerIdAndEpoch, outcome: Outcome) -> Request {
    Request::End {
        producer,
        outcome,
        protocol: Protocol::Second,
    }
}

impl Scene {
    fn new(level: i32) -> Self {
        let mut scene = Self {
            shard: HostedShard::loading(LeaderEpoch(0)),
            broker: Broker::default(),
            image: image(level, &[Some(0), Some(1)]),
            now: Duration::from_secs(1),
            committed: 0,
            due: None,
        };
        scene.load();
        scene
    }

    /// Producer 1 has an open transaction in both partitions, in epoch 0.
    fn open(level: i32) -> Self {
        let mut scene = Self::new(level);
        assert_eq!(scene.call(init(None)), is(1, 0));
        assert_eq!(scene.call(add(producer(1, 0), &[0, 1])), Answer::Added);
        scene
    }

    fn visit(&mut self, act: impl FnOnce(&mut HostedShard<()>, &mut Broker, &Context<'_>)) {
        let wall_ms = i64::try_from(self.now.as_millis()).expect("short");
        let at = Context {
            now: Now {
                monotonic: self.now,
                wall_ms,
            },
            image: &self.image,
            settings: &SETTINGS,
        };
        act(&mut self.shard, &mut self.broker, &at);
        self.due = self
            .shard
            .on_high_watermark(&mut self.broker, &at, self.committed);
    }

    fn log_end(&self) -> Offset {
        Offset::try_from(self.broker.log.len()).expect("short")
    }

    fn load(&mut self) {
        let (mut table, end) = (Table::default(), self.log_end());
        for (key, value) in &self.broker.log {
            table.replay(key, value.as_ref()).expect("our own");
        }
        self.visit(|shard, _, _| shard.on_loaded(table, end));
    }

    /// Another broker takes over, with all that is in the log.
    fn fail_over(&mut self) {
        self.visit(|shard, broker, _| shard.end(broker));
        self.broker.epoch += 1;
        self.shard = HostedShard::loading(LeaderEpoch(self.broker.epoch));
        self.broker.sent.clear();
        self.load();
    }

    fn ask(&mut self, request: Request) {
        self.visit(|shard, broker, at| shard.ask(broker, at, ID, request, ()));
    }

    fn commit_all(&mut self) {
        while self.committed < self.log_end() {
            self.committed = self.log_end();
            self.visit(|_, _, _| ());
        }
    }

    fn answer_markers(&mut self, markers: &Markers, code: ErrorCode) {
        let codes = vec![code; markers.partitions.len()];
        self.visit(|shard, broker, at| shard.on_markers_written(broker, at, markers, &codes));
    }

    /// Followers and leaders do all that they were asked for. Returns the markers.
    fn settle(&mut self) -> Vec<Markers> {
        self.commit_all();
        let sent = std::mem::take(&mut self.broker.sent);
        sent.iter()
            .for_each(|it| self.answer_markers(it, ErrorCode::None));
        self.commit_all();
        sent
    }

    fn answers(&mut self) -> Vec<Answer> {
        std::mem::take(&mut self.broker.answers)
    }

    fn call(&mut self, request: Request) -> Answer {
        self.ask(request);
        self.settle();
        let [answer] = self.answers().try_into().expect("one answer");
        answer
    }

    fn pass(&mut self, ms: i32) {
        self.now += Duration::from_millis(ms.try_into().expect("positive"));
        while self.due.is_some_and(|due| due <= self.now) {
            self.visit(|shard, broker, at| shard.on_time(broker, at));
        }
    }

    fn logged(&self) -> Vec<&'static str> {
        let records = self.broker.log.iter();
        let records = records.map(|(key, value)| {
            Record::decode(key, value.as_ref())
                .expect("whole")
                .expect("known")
        });
        records
            .map(|it| it.transaction.map_or("tombstone", |it| it.phase.name()))
            .collect()
    }
}
