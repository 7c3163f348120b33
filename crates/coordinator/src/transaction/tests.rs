//! A transaction shard on an in-memory partition.

mod epochs;
mod histories;
mod life;
mod records;

use std::cell::{RefCell, RefMut};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use metadata::feature::TRANSACTION_VERSION;
use metadata::{MetadataDelta, MetadataImage, replay, v1};
use protocol::records::Outcome::{self, Abort, Commit};
use types::{ErrorCode, ProducerId, ProducerIdAndEpoch, TopicPartition};

use super::*;
use crate::runtime::testing::{TestEvent, TestRuntime, context, millis};
use crate::testing::topic_record;

const SETTINGS: TransactionSettings = TransactionSettings {
    timeout_max: Duration::from_mins(15),
    id_expiration: Duration::from_hours(1),
    commit_timeout: Duration::from_secs(5),
};
const TIMEOUT_MS: i32 = 60_000;
const ID: &str = "id";

/// What the shard's actions reach.
#[derive(Default)]
struct Broker {
    lacks_ids: bool,
    last_id: i64,
    sent: Vec<TxnMarkerBatch>,
    timed_out: Vec<String>,
}

impl Broker {
    fn perform(&mut self, action: TransactionAction<'_>) {
        match action {
            TransactionAction::AllocateProducerId(id) => {
                self.last_id += i64::from(!self.lacks_ids);
                *id = (!self.lacks_ids).then_some(ProducerId(self.last_id));
            }
            TransactionAction::SendMarkers(markers) => self.sent.push(markers),
            TransactionAction::ReportTimeout(id, _) => self.timed_out.push(id.to_owned()),
        }
    }
}

/// Topic "t" has the partitions 0 and 1, led by the brokers 0 and 1.
struct Scene {
    owner: TestRuntime<TransactionShard>,
    broker: Rc<RefCell<Broker>>,
    image: MetadataImage,
    now: Duration,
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

fn image(level: i32, leaders: &[Option<i32>]) -> (MetadataImage, MetadataDelta) {
    let name = TRANSACTION_VERSION.to_owned();
    let topic = topic_record("t", &[1; 16]);
    let mut records = vec![v1::FeatureLevel { name, level }.into(), topic];
    records.extend(
        (0..)
            .zip(leaders)
            .map(|(index, leader)| partition(index, *leader).into()),
    );
    replay(&MetadataImage::empty(), 0, &records).expect("records that fit")
}

const fn producer(id: i64, epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch::new(id, epoch)
}

const fn is(id: i64, epoch: i16) -> TransactionResponse {
    TransactionResponse::Producer(producer(id, epoch))
}

const fn init(current: Option<ProducerIdAndEpoch>) -> TransactionRequest {
    TransactionRequest::Init {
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

fn add(producer: ProducerIdAndEpoch, indexes: &[i32]) -> TransactionRequest {
    let (partitions, protocol) = (partitions(indexes), TransactionVersion::V2);
    TransactionRequest::Add {
        producer,
        partitions,
        protocol,
    }
}

const fn end(producer: ProducerIdAndEpoch, outcome: Outcome) -> TransactionRequest {
    TransactionRequest::End {
        producer,
        outcome,
        protocol: TransactionVersion::V2,
    }
}

impl Scene {
    fn new(level: i32) -> Self {
        let mut scene = Self {
            owner: TestRuntime::new(),
            broker: Rc::default(),
            image: image(level, &[Some(0), Some(1)]).0,
            now: Duration::from_secs(1),
        };
        let broker = Rc::clone(&scene.broker);
        scene.owner.partition.perform = Box::new(move |action| broker.borrow_mut().perform(action));
        scene.load();
        scene
    }

    /// Producer 1 has an open transaction in both partitions, in epoch 0.
    fn open(level: i32) -> Self {
        let mut scene = Self::new(level);
        assert_eq!(scene.call(init(None)), is(1, 0));
        assert_eq!(
            scene.call(add(producer(1, 0), &[0, 1])),
            TransactionResponse::Added
        );
        scene
    }

    fn broker(&self) -> RefMut<'_, Broker> {
        self.broker.borrow_mut()
    }

    fn run<T>(&mut self, event: impl TestEvent<TransactionShard, T>) -> T {
        let cx = context(self.now, millis(self.now), &self.image, &SETTINGS);
        self.owner.run(&cx, event)
    }

    fn table(&self) -> &TransactionTable {
        self.owner.runtime.active_shard().expect("loaded").table()
    }

    fn due(&self) -> Option<Duration> {
        self.owner.runtime.next_deadline()
    }

    fn load(&mut self) {
        let shard = self.owner.replayed(0, &self.image);
        let end = self.owner.partition.end();
        self.run(|runtime, log, cx| runtime.on_loaded(log, cx, shard, end));
    }

    /// Another broker takes over, with all that is in the log.
    fn fail_over(&mut self) {
        self.owner.elect_another_leader();
        self.broker().sent.clear();
        self.load();
    }

    /// Moves producer 1 to this epoch, through a record in the log and a failover.
    fn set_epoch(&mut self, epoch: i16) {
        let mut transaction = self.table().get(ID).cloned();
        transaction.as_mut().expect("known").producer = producer(1, epoch);
        let record = TransactionRecord {
            id: ID.into(),
            transaction,
        };
        (self.owner.partition.log).push(record.encode(2).expect("short"));
        self.fail_over();
        self.commit_all();
    }

    fn change_leaders(&mut self, leaders: &[Option<i32>]) {
        let delta;
        (self.image, delta) = image(2, leaders);
        self.run(|runtime, log, cx| runtime.on_metadata(log, cx, &delta));
    }

    fn ask(&mut self, request: TransactionRequest) {
        if let Err(code) = self.run(|runtime, log, cx| runtime.handle(log, cx, (ID, request), 0)) {
            (self.owner.responses).push((0, Some(TransactionResponse::Refused(code))));
        }
    }

    fn commit_all(&mut self) {
        while self.owner.partition.high_watermark < self.owner.partition.end() {
            self.run(|_, log, _| log.high_watermark = log.end());
        }
    }

    fn answer_markers(&mut self, markers: &TxnMarkerBatch, code: ErrorCode) {
        let codes = vec![code; markers.partitions.len()];
        self.run(|runtime, log, cx| {
            runtime.execute(log, cx, |shard, step| {
                shard.on_markers_written(step, markers, &codes)
            });
        });
    }

    /// Followers and leaders do all that they were asked for. Returns the markers.
    fn settle(&mut self) -> Vec<TxnMarkerBatch> {
        self.commit_all();
        let sent = std::mem::take(&mut self.broker().sent);
        sent.iter()
            .for_each(|it| self.answer_markers(it, ErrorCode::None));
        self.commit_all();
        sent
    }

    fn answers(&mut self) -> Vec<TransactionResponse> {
        let moved = || TransactionResponse::Refused(ErrorCode::NotCoordinator);
        let responses = self.owner.responses.drain(..);
        responses
            .map(|(_, response)| response.map_or_else(moved, TransactionResponse::for_client))
            .collect()
    }

    fn call(&mut self, request: TransactionRequest) -> TransactionResponse {
        self.ask(request);
        self.settle();
        let [answer] = self.answers().try_into().expect("one answer");
        answer
    }

    fn pass(&mut self, ms: i32) {
        self.now += Duration::from_millis(ms.try_into().expect("positive"));
        while self.due().is_some_and(|due| due <= self.now) {
            self.run(|runtime, log, cx| runtime.on_timer(log, cx));
        }
    }

    fn logged(&self) -> Vec<&'static str> {
        let records = self.owner.partition.log.iter();
        let records = records.map(|(key, value)| {
            TransactionRecord::decode(key, value.as_ref())
                .expect("whole")
                .expect("known")
        });
        records
            .map(|it| it.transaction.map_or("tombstone", |it| it.phase.name()))
            .collect()
    }
}
