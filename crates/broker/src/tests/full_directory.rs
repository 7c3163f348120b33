//! A broker with two log directories, of which one is full.

use replication::SessionId;
use rpc::AlterPartitionError;
use storage::disk::FileSystemSpace;
use types::LeaderEpoch;

use super::offline_log::led_by_two;
use super::*;
use crate::partition::{AckRoute, Partition};
use crate::replica::relieve_full_directories;

/// New replicas alternate between the directories, beginning with `/a`.
async fn started() -> TestBroker {
    let broker = TestBroker::start_with(&[("log.dirs", "/a,/ab")]).await;
    broker.is_heard(std::time::Duration::from_secs(3));
    broker
}

fn fail_write(broker: &TestBroker, path: &str, kind: std::io::ErrorKind) {
    let error = storage::Error::Io {
        path: PathBuf::from(path).join("t-0"),
        source: Arc::new(kind.into()),
    };
    broker.state.disk_space.on_failed_write(&error);
}

fn fill(broker: &TestBroker, path: &str) {
    fail_write(broker, path, std::io::ErrorKind::StorageFull);
}

/// Each directory has 1000 MiB.
fn report_free_mib(broker: &TestBroker, free: [u64; 2]) {
    let spaces = free.map(|mib| {
        Some(FileSystemSpace {
            total_bytes: 1000 << 20,
            usable_bytes: mib << 20,
        })
    });
    let directories = broker.state.core.log_dirs.status().into_iter();
    let spaces: Vec<_> = directories.zip(spaces).collect();
    broker.state.disk_space.look(&spaces);
}

fn replica(broker: &TestBroker, id: TopicId) -> Arc<Partition> {
    broker.state.core.partitions.get(id, 0).expect("a replica")
}

fn follows_two(broker: &TestBroker, id: TopicId, epoch: i32) -> bool {
    let route = AckRoute::new(&Arc::default(), 0);
    replica(broker, id)
        .open_as_follower(SessionId(1), NodeId(2), LeaderEpoch(epoch), route)
        .is_ok()
}

#[tokio::test]
async fn above_the_min_isr_a_broker_wants_fencing_only_while_all_directories_are_full() {
    let broker = started().await;
    broker.create_replicated("t", &[1, 2, 3]).await;
    let disk_space = &broker.state.disk_space;
    fail_write(&broker, "/a", std::io::ErrorKind::PermissionDenied);
    assert!(!disk_space.is_full());
    fill(&broker, "/ab");
    assert!(disk_space.is_full() && !broker.wants_fencing());
    fill(&broker, "/a");
    assert!(broker.wants_fencing());
    report_free_mib(&broker, [60, 10]);
    assert!(disk_space.is_full() && !broker.wants_fencing());
    report_free_mib(&broker, [60, 50]);
    assert!(!disk_space.is_full());
}

#[tokio::test]
async fn at_the_min_isr_a_broker_wants_fencing_until_its_full_directory_has_no_leader() {
    let broker = started().await;
    for name in ["t", "u"] {
        broker.create_replicated(name, &[1, 2]).await;
        broker
            .set_topic_config(name, "min.insync.replicas", "2")
            .await;
    }
    fill(&broker, "/a");
    assert!(broker.wants_fencing());
    broker.apply(vec![led_by_two(topic_id("t")).1]).await;
    assert!(!broker.wants_fencing());
}

#[tokio::test]
async fn only_a_leader_in_the_full_directory_gives_up_and_it_follows_once_there_is_space() {
    let broker = started().await;
    let full = broker.create_replicated("t", &[1, 2, 3]).await;
    let other = broker.create_replicated("u", &[1, 2, 3]).await;
    broker.create_replicated("last", &[1]).await;
    fill(&broker, "/a");
    relieve_full_directories(&broker.state.replication);
    let (state, record) = led_by_two(full);
    let asked = broker.ask(|| Ok(state)).await;
    let topics: Vec<_> = asked.iter().map(|update| update.topic_id).collect();
    assert_eq!(topics, [full]);
    assert!(replica(&broker, full).is_leadership_suspended());
    assert!(replica(&broker, other).check_append(LeaderEpoch(0)).is_ok());

    broker.apply(vec![record, led_by_two(other).1]).await;
    assert!(follows_two(&broker, other, 1));
    assert!(!follows_two(&broker, full, 1));
    report_free_mib(&broker, [50, 50]);
    assert!(follows_two(&broker, full, 1));
}

#[tokio::test]
async fn a_leader_in_a_full_directory_stays_at_the_min_isr_unless_a_demoted_broker_can_join() {
    let broker = started().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    broker
        .set_topic_config("t", "min.insync.replicas", "2")
        .await;
    fill(&broker, "/a");
    let rejected = || Err(AlterPartitionError::StalePartitionEpoch);
    // As if the ISR had shrunk after the partition was queued.
    broker.state.replication.isr.give_up((id, 0));
    assert!(broker.ask(rejected).await.is_empty());

    let epoch = broker
        .state
        .core
        .image()
        .broker(NodeId(3))
        .expect("known")
        .epoch;
    let demotion = v1::BrokerChange {
        broker_id: 3,
        broker_epoch: epoch.0,
        demotion: Some(v1::Demotion::SlowDisk.into()),
        ..v1::BrokerChange::default()
    };
    broker.apply(vec![demotion.into()]).await;
    relieve_full_directories(&broker.state.replication);
    assert_eq!(broker.ask(rejected).await.len(), 1);
    assert!(!replica(&broker, id).is_leadership_suspended());
}

#[tokio::test]
async fn only_an_idle_follower_in_the_full_directory_ends_its_session() {
    let broker = started().await;
    for name in ["t", "u"] {
        let id = topic_id(name);
        let created = vec![topic(name, id), partition(id, 0, &[1, 2, 3], &[1, 2, 3], 2)];
        broker.apply(created).await;
        assert!(follows_two(&broker, id, 0));
    }
    fill(&broker, "/a");
    relieve_full_directories(&broker.state.replication);
    let has_session = ["t", "u"].map(|name| {
        let offsets = replication::LeaderOffsets {
            high_watermark: 0,
            log_start_offset: 0,
            producer_expiry_offset: 0,
        };
        let follower = replica(&broker, topic_id(name));
        follower.follow(SessionId(1), 0, offsets, None).is_ok()
    });
    assert_eq!(has_session, [false, true]);
}

#[tokio::test]
async fn new_replicas_avoid_a_full_directory() {
    let broker = started().await;
    fill(&broker, "/a");
    for name in ["t", "u"] {
        let id = broker.create_topic(name, 1).await;
        assert!(!replica(&broker, id).is_in_full_directory());
    }
}
