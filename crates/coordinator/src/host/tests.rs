//! A shard on a host that the tests control.

mod transactions;

use bytes::Bytes;
use metadata::{MetadataRecord, replay, v1};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::OffsetFetchRequestGroup;
use protocol::messages::sync_group::SyncGroupRequest;
use types::{ProducerId, Uuid};

use super::*;
use crate::{Entry, Loader, Settings};

const PAUSES: Pauses = Pauses {
    grace: Duration::from_secs(5),
    retry_after: Duration::from_secs(1),
};

/// What the host was asked for, and what it says.
struct Log {
    records: Vec<Record>,
    /// Which of them are in whose transaction.
    transactions: Vec<(usize, ProducerId)>,
    /// How many records were before each marker.
    markers: Vec<(usize, Marker)>,
    may_write: Result<(), Refusal>,
    appends_fail: bool,
    surely_leads: bool,
    load_count: usize,
    /// Clients are numbers. `None` for one that was sent away.
    answers: Vec<(u32, Option<Answer>)>,
}

impl Log {
    fn end(&self) -> Offset {
        Offset::try_from(self.records.len() + self.markers.len()).expect("short")
    }
}

impl Host for Log {
    type Client = u32;

    fn may_write(&mut self) -> Result<(), Refusal> {
        self.may_write
    }

    fn surely_leads(&mut self) -> bool {
        self.surely_leads
    }

    fn append(&mut self, records: &[Record], _now: Now) -> Option<Offset> {
        if self.appends_fail {
            return None;
        }
        self.records.extend_from_slice(records);
        Some(self.end())
    }

    fn append_in_transaction(
        &mut self,
        records: &[Record],
        producer: ProducerIdAndEpoch,
        _now: Now,
    ) -> Result<Offset, ErrorCode> {
        if self.appends_fail {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        self.transactions.extend(
            (self.records.len()..)
                .take(records.len())
                .map(|at| (at, producer.id)),
        );
        self.records.extend_from_slice(records);
        Ok(self.end())
    }

    fn load(&mut self) {
        self.load_count += 1;
    }

    fn answer(&mut self, client: u32, answer: Answer) {
        self.answers.push((client, Some(answer)));
    }

    fn send_away(&mut self, client: u32) {
        self.answers.push((client, None));
    }

    fn is_gone(_client: &u32) -> bool {
        false
    }
}

struct Scene {
    shard: HostedShard<u32>,
    log: Log,
    image: MetadataImage,
    now: Duration,
    committed: Offset,
    /// When the shard wants to be looked at.
    due: Option<Duration>,
}

impl Scene {
    /// A shard whose log is to be read.
    fn new() -> Self {
        Self {
            shard: HostedShard::loading(0, PAUSES),
            log: Log {
                records: Vec::new(),
                transactions: Vec::new(),
                markers: Vec::new(),
                may_write: Ok(()),
                appends_fail: false,
                surely_leads: true,
                load_count: 0,
                answers: Vec::new(),
            },
            image: MetadataImage::empty(),
            now: Duration::from_secs(1),
            committed: 0,
            due: None,
        }
    }

    /// One that serves, with a topic "t" of one partition.
    fn serving() -> Self {
        let mut scene = Self::new();
        scene.create_topic("t", 1);
        scene.load();
        scene
    }

    fn visit<T>(
        &mut self,
        act: impl FnOnce(&mut HostedShard<u32>, &mut Log, &Context<'_>) -> T,
    ) -> T {
        let at = Context {
            now: Now {
                monotonic: self.now,
                wall_ms: 1,
            },
            image: &self.image,
            settings: &Settings::default(),
        };
        let result = act(&mut self.shard, &mut self.log, &at);
        self.due = self
            .shard
            .on_high_watermark(&mut self.log, &at, self.committed);
        result
    }

    fn load(&mut self) {
        let mut loader = Loader::new(None, 0);
        for at in 0..=self.log.records.len() {
            for (_, marker) in self.log.markers.iter().filter(|it| it.0 == at) {
                loader
                    .read(Entry::Marker(marker.producer.id, marker.end.outcome))
                    .expect("a marker");
            }
            let Some(record) = self.log.records.get(at) else {
                break;
            };
            let (key, value) = record.encode().expect("short");
            let entry = match self.log.transactions.iter().find(|it| it.0 == at) {
                Some((_, producer)) => Entry::Pending(*producer, &key, value.as_ref()),
                None => Entry::Record(&key, value.as_ref()),
            };
            loader.read(entry).expect("our own");
        }
        let shard = loader.finish();
        let end = self.log.end();
        self.visit(|hosted, log, at| hosted.on_loaded(log, at, shard, end));
    }

    fn commit_all(&mut self) {
        self.committed = self.log.end();
        self.visit(|_, _, _| ());
    }

    fn create_topic(&mut self, name: &str, id: u8) {
        let topic_id = Bytes::copy_from_slice(&[id; 16]);
        let records: [MetadataRecord; 2] = [
            v1::Topic {
                name: name.to_owned(),
                topic_id: topic_id.clone(),
                ..v1::Topic::default()
            }
            .into(),
            v1::Partition {
                topic_id,
                replicas: vec![1],
                ..v1::Partition::default()
            }
            .into(),
        ];
        let replayed = replay(&self.image, self.image.offset() + 1, &records);
        let (image, delta) = replayed.expect("records that fit");
        self.image = image;
        self.visit(|shard, log, at| shard.on_image(log, at, &delta));
    }

    /// Time passes, and deadlines are met.
    fn pass(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
        while self.due.is_some_and(|due| due <= self.now) {
            self.visit(|shard, log, at| shard.on_time(log, at));
        }
    }

    fn ask(&mut self, client: u32, request: &Request) -> Result<(), Refusal> {
        let caller = Caller {
            client_id: "c".into(),
            client_host: "/h".into(),
            version: 1,
            fresh_id: Uuid::ONE,
            topic_filter: None,
        };
        self.visit(|shard, log, at| shard.ask(log, at, &caller, request, client))
    }

    /// The code of what the client was answered, `None` if it waits. Sent away counts as -1.
    fn code(&self, client: u32) -> Option<i16> {
        let (_, answer) = self.log.answers.iter().find(|(it, _)| *it == client)?;
        Some(match answer {
            None => -1,
            Some(Answer::OffsetCommit(answer)) => answer.topics[0].partitions[0].error_code,
            Some(Answer::OffsetFetch(answer)) => answer.error_code,
            Some(Answer::ConsumerHeartbeat(answer)) => answer.error_code,
            Some(answer) => panic!("not asked for: {answer:?}"),
        })
    }
}

fn commit() -> Request {
    Request::OffsetCommit(OffsetCommitRequest {
        group_id: "g".into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: 5,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    })
}

fn fetch() -> Request {
    Request::OffsetFetch {
        group: OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        },
        require_stable: false,
    }
}

/// A member of a consumer group joins.
fn join() -> Request {
    Request::ConsumerHeartbeat(ConsumerGroupHeartbeatRequest {
        group_id: "members".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_names: Some(vec!["t".into(), "later".into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    })
}

#[test]
fn answers_leave_once_their_records_are_committed() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    assert_eq!(scene.ask(2, &fetch()), Ok(()));
    assert_eq!((scene.code(1), scene.code(2)), (None, None));
    scene.commit_all();
    assert_eq!((scene.code(1), scene.code(2)), (Some(0), Some(0)));
}

#[test]
fn while_the_log_is_read_members_go_on_and_others_wait() {
    let mut scene = Scene::new();
    assert_eq!(scene.ask(1, &commit()), Err(Refusal::Loading));
    let codes = [
        (commit(), ErrorCode::CoordinatorLoadInProgress),
        (
            Request::Heartbeat(HeartbeatRequest::default()),
            ErrorCode::None,
        ),
        (
            Request::Sync(SyncGroupRequest::default()),
            ErrorCode::RebalanceInProgress,
        ),
    ];
    for (request, code) in codes {
        assert_eq!(Refusal::Loading.answer(&request), request.refused(code));
    }
    scene.load();
    assert_eq!(scene.ask(1, &fetch()), Ok(()));
}

#[test]
fn after_a_failed_append_only_what_the_log_says_is_known() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.log.appends_fail = true;
    assert_eq!(scene.ask(2, &commit()), Ok(()));
    assert_eq!((scene.code(1), scene.code(2)), (Some(-1), Some(-1)));
    assert_eq!(scene.log.load_count, 1);
    assert_eq!(scene.ask(3, &fetch()), Err(Refusal::Loading));
    scene.load();
    assert_eq!(scene.ask(3, &fetch()), Err(Refusal::Loading), "uncommitted");
    scene.commit_all();
    assert_eq!(scene.ask(3, &fetch()), Ok(()));
    // What another reading of the log found comes too late.
    let stale = Shard::loading();
    scene.visit(|shard, log, at| shard.on_loaded(log, at, stale, 0));
    assert_eq!(scene.ask(4, &fetch()), Ok(()));
    let committed = |client: usize| match &scene.log.answers[client] {
        (_, Some(Answer::OffsetFetch(answer))) => answer.topics[0].partitions[0].committed_offset,
        other => panic!("{other:?}"),
    };
    assert_eq!((committed(2), committed(3)), (5, 5));
}

#[test]
fn a_broker_that_may_have_been_replaced_takes_commits_and_shows_none() {
    let mut scene = Scene::serving();
    scene.log.surely_leads = false;
    assert_eq!(scene.ask(1, &fetch()), Err(Refusal::CutOff));
    assert_eq!(scene.ask(2, &commit()), Ok(()));
}

#[test]
fn clients_that_wait_are_sent_away_when_another_broker_leads() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.visit(|shard, log, _| shard.end(log));
    assert_eq!(scene.code(1), Some(-1));
    assert_eq!(scene.ask(2, &commit()), Err(Refusal::NotHere));
    scene.load();
    assert_eq!(scene.ask(2, &commit()), Err(Refusal::NotHere));
}

#[test]
fn members_that_could_not_be_served_have_time_to_be_heard_again() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &join()), Ok(()));
    scene.commit_all();
    scene.log.may_write = Err(Refusal::CannotWrite);
    assert_eq!(scene.ask(2, &join()), Err(Refusal::CannotWrite));
    let end = scene.log.end();
    for _ in 0..100 {
        scene.pass(1);
    }
    scene.log.may_write = Ok(());
    for _ in 0..4 {
        scene.pass(1);
    }
    assert_eq!(scene.log.end(), end, "its session is long over");
    scene.pass(2);
    assert!(scene.log.end() > end, "it stayed silent");
}

#[test]
fn news_of_topics_wait_until_something_can_be_written() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &join()), Ok(()));
    scene.pass(2);
    scene.commit_all();
    scene.log.may_write = Err(Refusal::CannotWrite);
    let end = scene.log.end();
    scene.create_topic("later", 2);
    scene.pass(2);
    assert_eq!(scene.log.end(), end);
    scene.log.may_write = Ok(());
    for _ in 0..8 {
        scene.pass(1);
    }
    assert!(scene.log.end() > end, "the group has a new target");
}
