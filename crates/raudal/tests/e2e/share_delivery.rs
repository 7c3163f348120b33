//! The delivery of records to share groups, over the wire.

mod dead_letters;
mod key_order;
pub(crate) mod member;

use std::time::Duration;

use lab::cluster::{ClusterLayout, LabCluster, ServerInstallation};
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::records::{BatchBuilder, Compression, Record, RecordHeader};
use tempfile::TempDir;
use types::{Clock as _, ErrorCode, ProducerEpoch, ProducerId, SystemClock, TopicId};

use crate::support::{Client, Server};
use member::{
    ACCEPT, GROUP, Member, REJECT, RELEASE, TOPIC, append, await_records, configure, eventually,
    initialize,
};

const OVERRIDES: [&str; 6] = [
    "listeners=PLAINTEXT://localhost:0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.share.assignment.interval.ms=0",
    "group.share.min.record.lock.duration.ms=1000",
];
const EARLIEST: (&str, &str) = ("share.auto.offset.reset", "earliest");
const DEAD_LETTERS: [(&str, &str); 3] = [
    EARLIEST,
    ("errors.deadletterqueue.topic.name", "dlq.jobs"),
    ("errors.deadletterqueue.copy.record.enable", "true"),
];
const ENABLE_DEAD_LETTERS: [(&str, &str); 1] = [("errors.deadletterqueue.group.enable", "true")];
/// How long a fetch waits that is expected to find nothing.
const BRIEF_MS: i32 = 200;

/// One broker with the topic `jobs` and the share group `g`.
struct Queue {
    server: Server,
    client: Client,
    dir: TempDir,
}

impl Queue {
    fn new(group_configs: &[(&str, &str)]) -> Self {
        Self::with_overrides(group_configs, &[])
    }

    fn with_overrides(group_configs: &[(&str, &str)], overrides: &[&str]) -> Self {
        let queue = Self::start(TempDir::new().expect("a folder"), overrides);
        assert_eq!(queue.client.create_topic("jobs", 1), 0);
        configure(&queue.client, GROUP, "g", group_configs);
        initialize(&[queue.server.port()]);
        queue
    }

    fn start(dir: TempDir, overrides: &[&str]) -> Self {
        let args: Vec<_> = OVERRIDES
            .iter()
            .chain(overrides)
            .flat_map(|text| ["--override", text])
            .collect();
        let server = Server::start(dir.path(), &args);
        Self {
            client: Client::connect(server.port()),
            server,
            dir,
        }
    }

    fn crash(self) -> Self {
        self.server.kill();
        Self::start(self.dir, &[])
    }

    fn member(&self, id: &str) -> Member {
        Member::connect(self.server.port(), id)
    }

    /// Appends one batch of `count` records.
    fn produce(&self, count: usize) {
        eventually(|| self.client.produce("jobs", &vec!["job"; count]).ok());
    }
}

fn now_ms() -> i64 {
    SystemClock::new().wall_ms()
}

fn keyed(keys: &[&str], timestamp: i64) -> BatchBuilder {
    let mut batch = BatchBuilder::new(Compression::Lz4);
    for key in keys {
        let headers = [RecordHeader::new("trace", Some("7".into()))];
        batch
            .append(timestamp, Some(key.as_bytes()), Some(b"job"), &headers)
            .expect("appends");
    }
    batch
}

fn headers(record: &Record) -> Vec<String> {
    let text = |header: &RecordHeader| {
        String::from_utf8_lossy(header.value.as_deref().unwrap_or_default()).into_owned()
    };
    record
        .headers
        .iter()
        .map(|header| format!("{}={}", header.key, text(header)))
        .collect()
}

#[test]
fn only_released_and_unacknowledged_records_return_after_a_crash() {
    let queue = Queue::new(&[EARLIEST]);
    queue.produce(4);
    let mut member = queue.member("a");
    assert_eq!(member.take(10), [(0, 3, 1)]);
    member.acknowledge(1, 1, ACCEPT);
    member.acknowledge(2, 2, RELEASE);
    member.acknowledge(3, 3, REJECT);
    assert_eq!(
        member.try_acknowledge(1, 1, ACCEPT),
        ErrorCode::InvalidRecordState.to_wire()
    );
    assert_eq!(member.take(10), [(2, 2, 2)]);
    let queue = queue.crash();
    assert_eq!(queue.member("a").take(10), [(0, 0, 1), (2, 2, 2)]);
}

#[test]
fn the_start_offset_of_latest_survives_a_crash_before_any_acknowledgement() {
    let queue = Queue::new(&[("share.auto.offset.reset", "latest")]);
    queue.produce(2);
    let mut member = queue.member("a");
    let first = eventually(|| {
        let acquired = member.poll(10, BRIEF_MS);
        queue.produce(1);
        acquired.first().map(|range| range.0)
    });
    assert!(first >= 2, "{first}");
    let queue = queue.crash();
    assert_eq!(queue.member("a").take(1), [(first, first, 1)]);
}

#[test]
fn by_duration_starts_at_the_first_record_that_is_young_enough() {
    let queue = Queue::new(&[("share.auto.offset.reset", "by_duration:PT1H")]);
    for age_ms in [7_200_000, 1_800_000] {
        assert_eq!(
            append(&queue.client, keyed(&["k"], now_ms() - age_ms), None),
            0
        );
    }
    assert_eq!(queue.member("a").take(10), [(1, 1, 1)]);
}

#[test]
fn records_return_when_their_lock_expires_or_their_connection_closes() {
    let queue = Queue::new(&[EARLIEST, ("share.record.lock.duration.ms", "1000")]);
    queue.produce(2);
    let (mut first, mut second) = (queue.member("a"), queue.member("b"));
    assert_eq!(first.take(1), [(0, 0, 1)]);
    configure(
        &queue.client,
        GROUP,
        "g",
        &[("share.record.lock.duration.ms", "60000")],
    );
    let mut third = queue.member("c");
    assert_eq!(third.take(1).len(), 1);
    assert_eq!(second.take(1).len(), 1);
    assert_eq!(
        first.try_acknowledge(0, 0, ACCEPT),
        ErrorCode::InvalidRecordState.to_wire()
    );
    drop(third);
    assert_eq!(first.take(1).len(), 1);
}

#[test]
fn one_slow_record_does_not_stall_its_partition() {
    let queue = Queue::new(&[EARLIEST, ("share.partition.max.record.locks", "100")]);
    (0..10).for_each(|_| queue.produce(50));
    let (mut slow, mut fast) = (queue.member("slow"), queue.member("fast"));
    assert_eq!(slow.take(1), [(0, 0, 1)]);
    let mut next = 1;
    while next < 500 {
        let acquired = fast.take(500);
        let (first, last) = (acquired[0].0, acquired[acquired.len() - 1].1);
        assert_eq!(first, next);
        assert!(
            last - first < 50,
            "more than half of the locks: {acquired:?}"
        );
        fast.acknowledge(first, last, ACCEPT);
        next = last + 1;
    }
}

#[test]
fn a_rejected_record_waits_for_its_dead_letter_topic_even_across_a_crash() {
    let queue = Queue::new(&DEAD_LETTERS);
    let timestamp = now_ms() - 60_000;
    assert_eq!(
        append(&queue.client, keyed(&["k0", "k1"], timestamp), None),
        0
    );
    let mut member = queue.member("a");
    assert_eq!(member.take(10), [(0, 1, 1)]);
    member.acknowledge(1, 1, REJECT);
    let queue = queue.crash();
    assert_eq!(queue.client.create_topic("dlq.jobs", 1), 0);
    let mut member = queue.member("a");
    assert_eq!(member.take(10), [(0, 0, 1)]);
    assert_eq!(member.poll(10, BRIEF_MS), []);
    assert_eq!(
        queue.client.fetch("dlq.jobs"),
        [],
        "the topic has not opted in"
    );

    configure(&queue.client, TOPIC, "dlq.jobs", &ENABLE_DEAD_LETTERS);
    let (written_at, letter) = await_records(&queue.client, "dlq.jobs", 1).remove(0);
    assert_eq!(written_at, timestamp);
    assert_eq!(
        (letter.key.as_deref(), letter.value.as_deref()),
        (Some(&b"k1"[..]), Some(&b"job"[..]))
    );
    let topic_id = TopicId(queue.client.metadata("jobs", false).topics[0].topic_id);
    let expected = [
        "trace=7",
        &format!("__dlq.errors.topic.id={topic_id}"),
        "__dlq.errors.topic=jobs",
        "__dlq.errors.partition=0",
        "__dlq.errors.offset=1",
        "__dlq.errors.group=g",
        "__dlq.errors.delivery.count=1",
        "__dlq.errors.message=Offset rejected by client.",
        "__dlq.errors.leader.epoch=0",
        "__dlq.errors.transaction=none",
        "__dlq.errors.copy=complete",
    ];
    let mut headers = headers(&letter);
    let failed_at = headers.remove(8).replace("__dlq.errors.timestamp=", "");
    assert!(failed_at.parse::<i64>().expect("a time") > timestamp);
    assert_eq!(headers, expected);
}

#[test]
fn redeliveries_back_off_and_end_in_a_dead_letter_topic_that_is_created() {
    let configs = [
        EARLIEST,
        DEAD_LETTERS[1],
        ("share.delivery.count.limit", "3"),
        ("raudal.share.retry.backoff.ms", "300"),
    ];
    let queue = Queue::with_overrides(
        &configs,
        &["errors.deadletterqueue.auto.create.topics.enable=true"],
    );
    queue.produce(1);
    let (mut member, clock) = (queue.member("a"), SystemClock::new());
    assert_eq!(member.take(1), [(0, 0, 1)]);
    for (count, backoff_ms) in [(2, 300), (3, 600)] {
        let released = clock.monotonic();
        member.acknowledge(0, 0, RELEASE);
        assert_eq!(member.take(1), [(0, 0, count)]);
        assert!(clock.monotonic() >= released + Duration::from_millis(backoff_ms));
    }
    member.acknowledge(0, 0, RELEASE);
    let (_, letter) = await_records(&queue.client, "dlq.jobs", 1).remove(0);
    assert_eq!(letter.value, None, "records are not copied by default");
    let expected = [
        "__dlq.errors.delivery.count=3",
        "__dlq.errors.message=Offset delivery count exceeded the threshold.",
    ];
    assert_eq!(headers(&letter)[5..7], expected);
}

#[test]
fn a_delay_holds_records_back_until_they_are_old_enough() {
    let queue = Queue::new(&[EARLIEST, ("raudal.share.delivery.delay.ms", "700")]);
    let produced_ms = now_ms();
    queue.produce(1);
    assert_eq!(queue.member("a").take(1), [(0, 0, 1)]);
    assert!(now_ms() - produced_ms >= 699);
}

#[test]
fn one_record_of_a_key_is_delivered_at_a_time() {
    let queue = Queue::new(&[EARLIEST, ("raudal.share.ordering", "key")]);
    assert_eq!(
        append(
            &queue.client,
            keyed(&["x", "y", "x", "z", "x"], now_ms()),
            None
        ),
        0
    );
    let (mut first, mut second) = (queue.member("a"), queue.member("b"));
    assert_eq!(first.take(10), [(0, 1, 1), (3, 3, 1)]);
    assert_eq!(second.poll(10, BRIEF_MS), []);
    first.acknowledge(0, 0, RELEASE);
    assert_eq!(second.take(10), [(0, 0, 2)]);
    second.acknowledge(0, 0, ACCEPT);
    assert_eq!(first.take(10), [(2, 2, 1)]);
}

#[test]
fn each_append_wakes_one_of_the_waiting_members() {
    const MEMBERS: usize = 4;
    let queue = Queue::new(&[EARLIEST]);
    std::thread::scope(|scope| {
        let (done, results) = std::sync::mpsc::sync_channel(MEMBERS);
        for id in 0..MEMBERS {
            let (mut member, done) = (queue.member(&id.to_string()), done.clone());
            // The member is returned, so that its record stays locked.
            scope.spawn(move || done.send((member.take(1), member)).expect("the test waits"));
        }
        let mut members = Vec::new();
        for offset in (0..).take(MEMBERS) {
            queue.produce(1);
            let (acquired, member) = results.recv().expect("a member is served");
            assert_eq!(acquired, [(offset, offset, 1)]);
            members.push(member);
        }
    });
}

#[test]
fn the_turn_passes_on_when_a_new_member_shrinks_the_shares() {
    let queue = Queue::new(&[EARLIEST, ("share.partition.max.record.locks", "100")]);
    queue.produce(40);
    let mut holder = queue.member("holder");
    assert_eq!(holder.take(40), [(0, 39, 1)]);
    let members = [holder, queue.member("b"), queue.member("c")];
    std::thread::scope(|scope| {
        let (done, results) = std::sync::mpsc::sync_channel(members.len());
        for mut member in members {
            let (done, began_ms) = (done.clone(), now_ms());
            scope.spawn(move || {
                done.send((member.poll(1, 4000), member))
                    .expect("the test waits");
            });
            eventually(|| (now_ms() > began_ms + 200).then_some(()));
        }
        queue.produce(1);
        let served = results
            .recv_timeout(Duration::from_secs(2))
            .expect("served before any fetch expires");
        assert_eq!(served.0, [(40, 40, 1)]);
        assert_eq!(results.iter().take(2).count(), 2);
    });
}

#[test]
fn read_committed_skips_aborted_records_and_waits_for_open_transactions() {
    let queue = Queue::new(&[EARLIEST, ("share.isolation.level", "read_committed")]);
    let client = &queue.client;
    let find = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec!["t".into()],
        ..Default::default()
    };
    eventually(|| (client.ask(&find, 6).coordinators[0].error_code == 0).then_some(()));
    let init = InitProducerIdRequest {
        transactional_id: Some("t".into()),
        transaction_timeout_ms: 60_000,
        ..InitProducerIdRequest::default()
    };
    let producer =
        eventually(|| Some(client.ask(&init, 5)).filter(|response| response.error_code == 0));
    let (mut member, mut epoch) = (queue.member("a"), producer.producer_epoch);
    for committed in [false, true] {
        eventually(|| {
            let mut batch = keyed(&["x", "y"], now_ms());
            batch
                .set_producer(ProducerId(producer.producer_id), ProducerEpoch(epoch), 0)
                .set_transactional(true);
            (append(client, batch, Some("t".into())) == 0).then_some(())
        });
        assert_eq!(member.poll(10, BRIEF_MS), []);
        let end = EndTxnRequest {
            transactional_id: "t".into(),
            producer_id: producer.producer_id,
            producer_epoch: epoch,
            committed,
        };
        epoch =
            eventually(|| Some(client.ask(&end, 5)).filter(|response| response.error_code == 0))
                .producer_epoch;
    }
    assert_eq!(member.take(10), [(3, 4, 1)]);
}

#[test]
fn a_reset_takes_effect_though_an_old_session_keeps_the_share_partition_in_memory() {
    let queue = Queue::new(&[EARLIEST]);
    queue.produce(3);
    let mut old = queue.member("old");
    assert_eq!(old.take(10), [(0, 2, 1)]);
    old.acknowledge(0, 2, ACCEPT);
    let reset = AlterShareGroupOffsetsRequest {
        group_id: "g".into(),
        topics: vec![AlterShareGroupOffsetsRequestTopic {
            topic_name: "jobs".into(),
            partitions: vec![AlterShareGroupOffsetsRequestPartition {
                partition_index: 0,
                start_offset: 1,
            }],
        }],
    };
    let response = queue.client.ask(&reset, 0);
    assert_eq!(
        (
            response.error_code,
            response.responses[0].partitions[0].error_code
        ),
        (0, 0)
    );
    let mut new = queue.member("new");
    assert_eq!(new.take(10), [(1, 2, 1)]);
    new.acknowledge(1, 2, ACCEPT);

    // The same session returns after a pause, as that of a member that has left and joined again does.
    assert_eq!(queue.client.ask(&reset, 0).error_code, 0);
    let reset_ms = now_ms();
    eventually(|| (now_ms() > reset_ms + 600).then_some(()));
    assert_eq!(new.take(10), [(1, 2, 1)]);
}

#[test]
fn fetches_and_acknowledgements_need_read_on_the_group_and_the_topic() {
    const DENY: i8 = 2;
    const READ: i8 = 3;
    let overrides = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    let queue = Queue::with_overrides(&[EARLIEST], &overrides);
    let deny_read = |resource_type, name: &str| {
        let acl = AclCreation {
            resource_type,
            resource_name: name.into(),
            resource_pattern_type: 3,
            principal: "User:*".into(),
            host: "*".into(),
            operation: READ,
            permission_type: DENY,
        };
        let response = queue.client.ask(
            &CreateAclsRequest {
                creations: vec![acl],
            },
            3,
        );
        assert_eq!(response.results[0].error_code, 0);
    };
    queue.produce(2);
    let mut member = queue.member("a");
    assert_eq!(member.take(1), [(0, 0, 1)]);
    deny_read(2, "jobs");
    let denied = ErrorCode::TopicAuthorizationFailed.to_wire();
    assert_eq!(member.try_acknowledge(0, 0, ACCEPT), denied);
    let partition = member
        .request(1, 0)
        .responses
        .remove(0)
        .partitions
        .remove(0);
    assert_eq!((partition.error_code, partition.records.len()), (denied, 0));
    deny_read(3, "g");
    assert_eq!(
        member.request(1, 0).error_code,
        ErrorCode::GroupAuthorizationFailed.to_wire()
    );
}

#[test]
fn other_brokers_name_the_leader_and_take_its_dead_letters() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let layout = (OVERRIDES[1..]
        .iter()
        .filter_map(|text| text.split_once('=')))
    .fold(ClusterLayout::default(), |layout, (key, value)| {
        layout.with(key, value)
    });
    let installation = ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into());
    let cluster = runtime
        .block_on(LabCluster::start(&installation, layout))
        .expect("it starts");
    let ports = [1, 2, 3].map(|id| cluster.address(id).port);
    let client = Client::connect(ports[0]);
    let topics =
        [("jobs", [1, 2, 3]), ("dlq.jobs", [2, 3, 1])].map(|(name, brokers)| CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatableReplicaAssignment {
                partition_index: 0,
                broker_ids: brokers.into(),
            }],
            configs: Vec::new(),
        });
    let request = CreateTopicsRequest {
        topics: topics.into(),
        timeout_ms: 30_000,
        validate_only: false,
    };
    assert!(
        client
            .ask(&request, 7)
            .topics
            .iter()
            .all(|topic| topic.error_code == 0)
    );
    configure(&client, TOPIC, "dlq.jobs", &ENABLE_DEAD_LETTERS);
    configure(&client, GROUP, "g", &DEAD_LETTERS);
    initialize(&ports);
    let month_ago = now_ms() - 30 * 86_400_000;
    configure(&client, TOPIC, "jobs", &[("retention.ms", "-1")]);
    eventually(|| (append(&client, keyed(&["good", "bad"], month_ago), None) == 0).then_some(()));

    let redirected = Member::connect(ports[2], "a").request(10, 20_000);
    let partition = &redirected.responses[0].partitions[0];
    assert_eq!(
        partition.error_code,
        ErrorCode::NotLeaderOrFollower.to_wire()
    );
    assert_eq!(
        (
            partition.current_leader.leader_id,
            redirected.node_endpoints[0].node_id
        ),
        (1, 1)
    );

    let mut member = Member::connect(ports[0], "a");
    assert_eq!(member.take(10), [(0, 1, 1)]);
    member.acknowledge(1, 1, REJECT);
    let (written_at, letter) = await_records(&Client::connect(ports[1]), "dlq.jobs", 1).remove(0);
    assert_eq!(letter.key.as_deref(), Some(&b"bad"[..]));
    assert!(
        written_at > now_ms() - 60_000,
        "retention would delete it at once"
    );
}
