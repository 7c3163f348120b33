//! A group shard in its runtime, on an in-memory partition.

mod histories;
mod transactions;

use metadata::replay;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::OffsetFetchRequestGroup;
use protocol::messages::sync_group::SyncGroupRequest;

use super::*;
use crate::runtime::testing::{RELOAD_BACKOFF, TestEvent, TestRuntime, context};
use crate::testing::{caller, partition_record, topic_record};

const LOADING: ErrorCode = ErrorCode::CoordinatorLoadInProgress;
const NOT_WRITABLE: ErrorCode = ErrorCode::CoordinatorNotAvailable;

struct Scene {
    owner: TestRuntime<GroupShard>,
    image: MetadataImage,
    now: Duration,
    wall_ms: i64,
}

impl Scene {
    /// A shard whose log is to be read.
    fn new() -> Self {
        Self {
            owner: TestRuntime::new(),
            image: MetadataImage::empty(),
            now: Duration::from_secs(1),
            wall_ms: 1,
        }
    }

    /// One that serves, with a topic "t" of one partition.
    fn serving() -> Self {
        let mut scene = Self::new();
        scene.create_topic("t", 1);
        scene.load();
        scene
    }

    fn run<T>(&mut self, event: impl TestEvent<GroupShard, T>) -> T {
        let settings = GroupCoordinatorConfig::default();
        let cx = context(self.now, self.wall_ms, &self.image, &settings);
        self.owner.run(&cx, event)
    }

    fn load(&mut self) {
        let shard = self.owner.replayed(0, &self.image);
        let end = self.owner.partition.end();
        self.run(|runtime, log, cx| runtime.on_loaded(log, cx, shard, end));
    }

    fn commit_all(&mut self) {
        self.run(|_, log, _| log.high_watermark = log.end());
    }

    fn create_topic(&mut self, name: &str, id: u8) {
        let id = [id; 16];
        let records = [topic_record(name, &id), partition_record(&id, 0, None)];
        let replayed = replay(&self.image, self.image.offset() + 1, &records);
        let (image, delta) = replayed.expect("records that fit");
        self.image = image;
        self.run(|runtime, log, cx| runtime.on_metadata(log, cx, &delta));
    }

    /// Time passes, and deadlines are met.
    fn pass(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
        while self
            .owner
            .runtime
            .next_deadline()
            .is_some_and(|due| due <= self.now)
        {
            self.run(|runtime, log, cx| runtime.on_timer(log, cx));
        }
    }

    fn ask(&mut self, client: u64, request: &GroupRequest) -> Result<(), ErrorCode> {
        let caller = caller("c", "/h", 1, 1);
        self.run(|runtime, log, cx| runtime.handle(log, cx, (&caller, request), client))
    }

    /// The code of what the client was answered, `None` if it waits. Sent away counts as -1.
    fn code(&self, client: u64) -> Option<i16> {
        let (_, answer) = self.owner.responses.iter().find(|(it, _)| *it == client)?;
        Some(match answer {
            None => -1,
            Some(GroupResponse::OffsetCommit(answer)) => answer.topics[0].partitions[0].error_code,
            Some(GroupResponse::OffsetFetch(answer)) => answer.error_code,
            Some(GroupResponse::ConsumerHeartbeat(answer)) => answer.error_code,
            Some(answer) => panic!("not asked for: {answer:?}"),
        })
    }
}

fn commit() -> GroupRequest {
    GroupRequest::OffsetCommit(OffsetCommitRequest {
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

fn fetch() -> GroupRequest {
    fetch_with(true)
}

fn fetch_with(is_metadata_current: bool) -> GroupRequest {
    GroupRequest::OffsetFetch {
        group: OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        },
        require_stable: false,
        is_metadata_current,
    }
}

/// A member of a consumer group joins.
fn join() -> GroupRequest {
    GroupRequest::ConsumerHeartbeat(ConsumerGroupHeartbeatRequest {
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
    assert_eq!(scene.ask(1, &commit()), Err(LOADING));
    let codes = [
        (commit(), ErrorCode::CoordinatorLoadInProgress),
        (
            GroupRequest::Heartbeat(HeartbeatRequest::default()),
            ErrorCode::None,
        ),
        (
            GroupRequest::Sync(SyncGroupRequest::default()),
            ErrorCode::RebalanceInProgress,
        ),
    ];
    for (request, code) in codes {
        assert_eq!(request.rejected(LOADING), request.refused(code));
    }
    scene.load();
    assert_eq!(scene.ask(1, &fetch()), Ok(()));
}

#[test]
fn after_a_failed_append_only_what_the_log_says_is_known() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.owner.partition.appends_fail = true;
    assert_eq!(scene.ask(2, &commit()), Ok(()));
    assert_eq!((scene.code(1), scene.code(2)), (Some(-1), Some(-1)));
    assert_eq!(scene.owner.partition.loads.len(), 1);
    assert_eq!(scene.ask(3, &fetch()), Err(LOADING));
    scene.load();
    assert_eq!(scene.ask(3, &fetch()), Err(LOADING), "uncommitted");
    scene.commit_all();
    assert_eq!(scene.ask(3, &fetch()), Ok(()));
    // What another reading of the log found comes too late.
    let stale = GroupShard::new(0, &scene.image);
    scene.run(|runtime, log, cx| runtime.on_loaded(log, cx, stale, 0));
    assert_eq!(scene.ask(4, &fetch()), Ok(()));
    let committed = |client: usize| match &scene.owner.responses[client] {
        (_, Some(GroupResponse::OffsetFetch(answer))) => {
            answer.topics[0].partitions[0].committed_offset
        }
        other => panic!("{other:?}"),
    };
    assert_eq!((committed(2), committed(3)), (5, 5));
}

#[test]
fn a_repeated_append_failure_delays_the_reload() {
    let mut scene = Scene::serving();
    scene.owner.partition.appends_fail = true;
    for seconds in [0, 9, 10] {
        scene.pass(seconds);
        assert_eq!(scene.ask(1, &commit()), Ok(()));
        scene.load();
    }
    let at_once = Duration::ZERO;
    assert_eq!(
        scene.owner.partition.loads,
        [at_once, RELOAD_BACKOFF, at_once]
    );
}

#[test]
fn without_current_metadata_each_offset_fetch_waits_for_a_record_of_its_own() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.commit_all();
    assert_eq!(scene.ask(2, &fetch_with(false)), Ok(()));
    assert_eq!((scene.code(1), scene.code(2)), (Some(0), None));
    let end = scene.owner.partition.end();
    assert_eq!(scene.ask(3, &fetch_with(false)), Ok(()));
    scene.run(|_, log, _| log.high_watermark = end);
    assert_eq!((scene.code(2), scene.code(3)), (Some(0), None));
    scene.commit_all();
    assert_eq!(scene.code(3), Some(0));
}

#[test]
fn an_offset_fetch_that_times_out_gets_an_error_that_clients_retry() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    assert_eq!(scene.ask(2, &fetch()), Ok(()));
    scene.pass(5);
    assert_eq!(scene.code(1), Some(NOT_WRITABLE.to_wire()));
    assert_eq!(scene.code(2), Some(LOADING.to_wire()));
}

#[test]
fn an_unconfirmed_offset_fetch_is_redirected_only_if_the_broker_has_resigned() {
    let resigned = ErrorCode::NotCoordinator;
    for (cause, expected) in [(NOT_WRITABLE, LOADING), (resigned, resigned)] {
        let mut scene = Scene::serving();
        scene.owner.partition.writable = Err(cause);
        assert_eq!(scene.ask(1, &fetch_with(false)), Ok(()));
        assert_eq!(scene.code(1), Some(expected.to_wire()));
    }
}

#[test]
fn clients_that_wait_are_sent_away_when_another_broker_leads() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.run(|runtime, _, _| runtime.unload());
    assert_eq!(scene.code(1), Some(-1));
    assert_eq!(scene.ask(2, &commit()), Err(ErrorCode::NotCoordinator));
    scene.load();
    assert_eq!(scene.ask(2, &commit()), Err(ErrorCode::NotCoordinator));
}

#[test]
fn members_that_could_not_be_served_have_time_to_be_heard_again() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &join()), Ok(()));
    scene.commit_all();
    scene.owner.partition.writable = Err(NOT_WRITABLE);
    assert_eq!(scene.ask(2, &join()), Err(NOT_WRITABLE));
    let end = scene.owner.partition.end();
    for _ in 0..100 {
        scene.pass(1);
    }
    scene.owner.partition.writable = Ok(());
    for _ in 0..4 {
        scene.pass(1);
    }
    assert_eq!(scene.owner.partition.end(), end, "its session is long over");
    scene.pass(2);
    assert!(scene.owner.partition.end() > end, "it stayed silent");
}

#[test]
fn news_of_topics_wait_until_something_can_be_written() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &join()), Ok(()));
    scene.pass(2);
    scene.commit_all();
    scene.owner.partition.writable = Err(NOT_WRITABLE);
    let end = scene.owner.partition.end();
    scene.create_topic("later", 2);
    scene.pass(2);
    assert_eq!(scene.owner.partition.end(), end);
    scene.owner.partition.writable = Ok(());
    for _ in 0..8 {
        scene.pass(1);
    }
    assert!(
        scene.owner.partition.end() > end,
        "the group has a new target"
    );
}

#[test]
fn offsets_expire_only_by_a_trusted_clock() {
    let mut scene = Scene::serving();
    assert_eq!(scene.ask(1, &commit()), Ok(()));
    scene.commit_all();
    let end = scene.owner.partition.end();
    scene.wall_ms = 30 * 86_400_000;
    for is_trusted in [false, true] {
        scene.owner.partition.is_clock_trusted = is_trusted;
        scene.pass(3600);
        assert_eq!(scene.owner.partition.end() > end, is_trusted);
    }
}
