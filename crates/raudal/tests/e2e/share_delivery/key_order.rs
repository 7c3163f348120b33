//! Order by key when locks are lost, and what it costs in reads.

use super::*;

const ORDERED: (&str, &str) = ("raudal.share.ordering", "key");
const LONG_LOCKS: (&str, &str) = ("share.record.lock.duration.ms", "60000");

fn produce(client: &Client, keys: &[&str]) {
    eventually(|| (append(client, keyed(keys, now_ms()), None) == 0).then_some(()));
}

#[test]
fn a_key_stays_locked_after_a_controlled_shutdown_of_the_leader() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let overrides = OVERRIDES[1..]
        .iter()
        .filter_map(|text| text.split_once('='));
    let layout = overrides.fold(ClusterLayout::default(), |layout, (key, value)| {
        layout.with(key, value)
    });
    let installation = ServerInstallation::raudal(env!("CARGO_BIN_EXE_raudal").into());
    let mut cluster = runtime
        .block_on(LabCluster::start(&installation, layout))
        .expect("it starts");
    let ports = [1, 2, 3].map(|id| cluster.address(id).port);
    let client = Client::connect(ports[0]);
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: "jobs".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatableReplicaAssignment {
                partition_index: 0,
                broker_ids: vec![1, 2, 3],
            }],
            configs: Vec::new(),
        }],
        timeout_ms: 30_000,
        validate_only: false,
    };
    assert_eq!(client.ask(&request, 7).topics[0].error_code, 0);
    configure(&client, GROUP, "g", &[EARLIEST, ORDERED, LONG_LOCKS]);
    initialize(&ports);
    produce(&client, &["x", "x"]);
    let mut holder = Member::connect(ports[0], "a");
    assert_eq!(holder.take(10), [(0, 0, 1)]);

    runtime.block_on(cluster.stop(1)).expect("it stops");
    let observer = Client::connect(ports[1]);
    let leader = eventually(|| {
        Some(observer.metadata("jobs", false).topics[0].partitions[0].leader_id)
            .filter(|id| *id > 1)
    });
    let port = cluster.address(leader).port;
    produce(&Client::connect(port), &["x", "y"]);
    assert_eq!(Member::connect(port, "b").take(10), [(3, 3, 1)]);
}

#[test]
fn a_key_is_delivered_again_when_a_lock_from_before_a_restart_has_expired() {
    let queue = Queue::new(&[EARLIEST, ORDERED, ("share.record.lock.duration.ms", "1000")]);
    produce(&queue.client, &["x", "x"]);
    let (mut holder, asked_ms) = (queue.member("a"), now_ms());
    assert_eq!(holder.take(10), [(0, 0, 1)]);
    let queue = queue.crash();
    produce(&queue.client, &["x"]);
    assert!(matches!(queue.member("b").take(10)[..], [(0, 0, _)]));
    assert!(now_ms() - asked_ms >= 1_000);
}

#[test]
fn a_key_stays_locked_while_its_holder_reconnects() {
    let queue = Queue::new(&[EARLIEST, ORDERED, LONG_LOCKS]);
    produce(&queue.client, &["x", "x"]);
    assert_eq!(queue.member("a").take(10), [(0, 0, 1)]);
    let (mut holder, mut other) = (queue.member("a"), queue.member("b"));
    assert_eq!(other.poll(10, BRIEF_MS), []);
    assert_eq!(holder.poll(10, 0), []);
    holder.acknowledge(0, 0, ACCEPT);
    assert_eq!(other.take(10), [(1, 1, 1)]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_fetch_does_not_read_the_blocked_records_between_those_that_it_delivers() {
    const VALUE: &[u8] = &[0; 20_000];
    let queue = Queue::new(&[EARLIEST, ORDERED]);
    for key in [[b"x"; 20], [b"y"; 20]].concat() {
        eventually(|| {
            let mut batch = BatchBuilder::new(Compression::None);
            batch
                .append(now_ms(), Some(key), Some(VALUE), &[])
                .expect("appends");
            (append(&queue.client, batch, None) == 0).then_some(())
        });
    }
    let read_bytes = || -> usize {
        let io =
            std::fs::read_to_string(format!("/proc/{}/io", queue.server.pid())).expect("readable");
        io.split_whitespace()
            .nth(1)
            .and_then(|rchar| rchar.parse().ok())
            .expect("a number")
    };
    let (mut member, before) = (queue.member("a"), read_bytes());
    assert_eq!(
        [member.take(500), member.take(500)],
        [[(0, 0, 1)], [(20, 20, 1)]]
    );
    for (x, y) in (1..20).zip(21..) {
        member.acknowledge(x - 1, x - 1, ACCEPT);
        member.acknowledge(y - 1, y - 1, ACCEPT);
        assert_eq!(member.take(500), [(x, x, 1), (y, y, 1)]);
    }
    let read = read_bytes() - before;
    assert!(read <= 3 * 40 * VALUE.len(), "{read} bytes");
}
