//! `DeleteRecords` in partitions with other replicas: a client is told "deleted" once no live replica has the records
//! any more, and none brings them back.

use std::fmt::Debug;
use std::path::Path;
use std::time::Duration;

use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsResponse, DeleteRecordsTopic,
};
use replication::FollowerAck;
use storage::disk::fault::DiskOperation;
use tokio::time::{sleep, timeout};
use types::LeaderEpoch;

use super::pair::{Pair, change};
use super::replicas::elect;
use super::*;
use crate::partition::Partition;

fn request(offset: i64, timeout_ms: i32) -> DeleteRecordsRequest {
    DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "t".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset,
            }],
        }],
        timeout_ms,
    }
}

/// The code and the low watermark.
fn result(answer: &DeleteRecordsResponse) -> (ErrorCode, i64) {
    let partition = &answer.topics[0].partitions[0];
    let code = ErrorCode::from_wire(partition.error_code);
    (code.expect("known"), partition.low_watermark)
}

async fn answered<E: Debug>(
    sent: impl Future<Output = Result<DeleteRecordsResponse, E>>,
) -> (ErrorCode, i64) {
    let answer = timeout(testkit::TIMEOUT, sent).await;
    result(&answer.expect("in time").expect("answered"))
}

async fn until(is_so: impl Fn() -> bool) {
    let waiting = async {
        while !is_so() {
            sleep(Duration::from_millis(2)).await;
        }
    };
    let waited = timeout(testkit::TIMEOUT, waiting).await;
    waited.expect("in time");
}

/// Broker 1 leads; the test plays the followers.
struct Leader {
    broker: TestBroker,
    id: TopicId,
    client: Client,
}

impl Leader {
    /// With three committed records.
    async fn new(replicas: &[i32]) -> Self {
        let broker = TestBroker::start().await;
        let id = topic_id("t");
        let created = vec![topic("t", id), partition(id, 0, replicas, &[1], 1)];
        broker.apply(created).await;
        broker
            .set_topic_config("t", "min.insync.replicas", "1")
            .await;
        let client = broker.client().await;
        let produced = client.produce("t", batch(&["a", "b", "c"])).await;
        assert_code(produced.error_code, ErrorCode::None);
        Self { broker, id, client }
    }

    fn partition(&self) -> Arc<Partition> {
        let partitions = &self.broker.state.core.partitions;
        partitions.get_by_name("t", 0).expect("a replica")
    }

    /// A follower acknowledges all records, and its log start offset if it has the version for that.
    fn tell(&self, follower: i32, epoch: i32, log_start_offset: i64) {
        let acked = FollowerAck {
            log_end_offset: 3,
            log_start_offset,
        };
        let partition = self.partition();
        let heard = partition.on_follower_acked(NodeId(follower), LeaderEpoch(epoch), acked);
        heard.expect("counts");
    }

    /// The request still waits after all that was told has been looked at.
    async fn waits(&self) {
        let partition = self.partition();
        until(|| partition.deletion_count() == 1).await;
        // Another request goes through the same thread, behind the tasks that were woken.
        self.broker.client().await.fetch("t", 3).await;
        assert_eq!(partition.deletion_count(), 1);
    }

    async fn fence(&self, node: i32) {
        let image = Arc::clone(&self.broker.state.core.image());
        let change = v1::BrokerChange {
            broker_id: node,
            broker_epoch: image.broker(NodeId(node)).expect("registered").epoch.0,
            fenced: Some(true),
            ..v1::BrokerChange::default()
        };
        self.broker.apply(vec![change.into()]).await;
    }
}

#[tokio::test]
async fn a_follower_that_says_nothing_makes_the_answer_time_out() {
    let leader = Leader::new(&[1, 2]).await;
    let answer = leader.client.call(&request(2, 40), 2).await;
    assert_eq!(result(&answer), (ErrorCode::RequestTimedOut, -1));
    leader.tell(2, 0, 1);
    let answer = leader.client.call(&request(2, 40), 2).await;
    assert_eq!(result(&answer), (ErrorCode::RequestTimedOut, 1));
    assert_eq!(leader.partition().deletion_count(), 0);
    // The records are deleted here, and trying again waits for the same.
    assert_eq!(leader.client.fetch("t", 2).await.log_start_offset, 2);
    leader.tell(2, 0, 2);
    let answer = leader.client.call(&request(2, 0), 2).await;
    assert_eq!(result(&answer), (ErrorCode::None, 2));
}

#[tokio::test]
async fn every_live_replica_has_to_delete_the_records_in_sync_or_not() {
    let leader = Leader::new(&[1, 2, 3]).await;
    let sent = leader.client.connection.send(&request(-1, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    leader.tell(2, 0, 3);
    leader.waits().await;
    leader.tell(3, 0, 2);
    leader.waits().await;
    leader.tell(3, 0, 3);
    assert_eq!(answered(sent).await, (ErrorCode::None, 3));
}

#[tokio::test]
async fn a_replica_that_is_fenced_or_removed_is_waited_for_no_longer() {
    let leader = Leader::new(&[1, 2, 3]).await;
    let sent = leader.client.connection.send(&request(3, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    leader.fence(2).await;
    leader.waits().await;
    leader
        .broker
        .apply(vec![change(1, &[1, 2], &[1], None)])
        .await;
    assert_eq!(answered(sent).await, (ErrorCode::None, 3));
}

#[tokio::test]
async fn a_replica_that_is_added_while_a_client_waits_is_waited_for() {
    let leader = Leader::new(&[1, 2]).await;
    let sent = leader.client.connection.send(&request(3, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    leader
        .broker
        .apply(vec![change(1, &[1, 2, 3], &[1], None)])
        .await;
    leader.tell(2, 0, 3);
    leader.waits().await;
    leader.tell(3, 0, 3);
    assert_eq!(answered(sent).await, (ErrorCode::None, 3));
}

#[tokio::test]
async fn another_leader_ends_the_wait() {
    let leader = Leader::new(&[1, 2]).await;
    let sent = leader.client.connection.send(&request(3, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    let in_sync = change(1, &[1, 2], &[1, 2], None);
    leader
        .broker
        .apply(vec![in_sync, elect(leader.id, 2, 2)])
        .await;
    assert_eq!(answered(sent).await, (ErrorCode::NotLeaderOrFollower, -1));
}

#[tokio::test]
async fn a_leader_that_leads_on_asks_its_followers_again() {
    let leader = Leader::new(&[1, 2, 3]).await;
    leader.tell(2, 0, 3);
    let sent = leader.client.connection.send(&request(3, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    leader.broker.apply(vec![elect(leader.id, 1, 1)]).await;
    leader.tell(3, 1, 3);
    leader.waits().await;
    leader.tell(2, 1, 3);
    assert_eq!(answered(sent).await, (ErrorCode::None, 3));
}

#[tokio::test]
async fn the_end_of_the_topic_ends_the_wait() {
    let leader = Leader::new(&[1, 2]).await;
    let sent = leader.client.connection.send(&request(3, PATIENT_MS), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    let removed = v1::RemoveTopic {
        topic_id: leader.id.0.as_bytes().to_vec().into(),
    };
    leader.broker.apply(vec![removed.into()]).await;
    let code = ErrorCode::UnknownTopicOrPartition;
    assert_eq!(answered(sent).await, (code, -1));
}

#[tokio::test]
async fn a_client_that_leaves_is_forgotten() {
    let leader = Leader::new(&[1, 2]).await;
    let other = leader.broker.client().await;
    let sent = other.connection.send(&request(3, PATIENT_MS), 2);
    leader.waits().await;
    drop((sent, other));
    until(|| leader.partition().deletion_count() == 0).await;
}

#[tokio::test]
async fn the_leaders_own_disk_may_hang() {
    let leader = Leader::new(&[1]).await;
    let (release, held) = std::sync::mpsc::channel::<()>();
    leader.broker.disk.meanwhile(DiskOperation::Sync, move || {
        held.recv().expect_err("dropped");
    });
    let sent = leader.client.connection.send(&request(3, 0), 2);
    let sent = sent.expect("sent");
    leader.waits().await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(10)).await;
    tokio::time::resume();
    assert_eq!(answered(sent).await, (ErrorCode::RequestTimedOut, -1));
    drop(release);
}

const START_FILE: &str = "/data/log-start-offset-checkpoint";

/// Two brokers, each with ten records.
async fn pair() -> (Pair, ClientConnection) {
    let mut pair = Pair::new().await;
    pair.leader.receive();
    pair.follower.receive();
    for _ in 0..10 {
        pair.leader.produce(&batch(&["a"]));
    }
    pair.agrees_at(10).await;
    let client = connect(pair.leader.address).await;
    (pair, client)
}

#[tokio::test]
async fn what_a_client_was_told_is_deleted_stays_so_with_the_next_leader() {
    let (pair, client) = pair().await;
    for offset in [4, 7] {
        // Writes of log starts have a pause between them.
        pair.follower.clock.advance(Duration::from_secs(1));
        let sent = client.send(&request(offset, PATIENT_MS), 2).expect("sent");
        assert_eq!(answered(sent).await, (ErrorCode::None, offset));
        assert_eq!(pair.follower.partition().log_start_offset(), offset);
        // As a restart finds it.
        let kept = pair.follower.disk.contents(Path::new(START_FILE));
        let kept = String::from_utf8(kept.expect("written")).expect("text");
        assert!(kept.contains(&format!("t 0 {offset}\n")), "{kept}");
    }
    pair.apply(&[elect(topic_id("t"), 2, 1)]).await;
    let readable = pair.follower.partition().readable(LeaderEpoch(1));
    assert_eq!(readable.expect("it leads").log_start_offset, 7);
}

#[tokio::test]
async fn deletions_in_a_row_are_written_down_together_by_the_follower() {
    let (pair, client) = pair().await;
    let sent = client.send(&request(1, PATIENT_MS), 2).expect("sent");
    assert_eq!(answered(sent).await, (ErrorCode::None, 1));
    let sent: Vec<_> = (2..=9)
        .map(|offset| client.send(&request(offset, PATIENT_MS), 2).expect("sent"))
        .collect();
    // The follower has heard of all, and its clock stands still.
    until(|| pair.follower.partition().log_start_offset() == 9).await;
    let kept = || pair.follower.disk.contents(Path::new(START_FILE));
    let first = kept();
    assert!(first.is_some_and(|text| text.ends_with(b"t 0 1\n")));
    pair.follower.clock.advance(Duration::from_secs(1));
    for one in sent {
        assert_eq!(answered(one).await, (ErrorCode::None, 9));
    }
    assert!(kept().is_some_and(|text| text.ends_with(b"t 0 9\n")));
}

#[tokio::test]
async fn a_replica_that_was_away_during_the_deletion_takes_it_over_when_it_follows() {
    let mut pair = Pair::new().await;
    pair.leader.receive();
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    for _ in 0..3 {
        let records = batch(&["a"]);
        pair.leader.produce(&records);
    }
    // It has all records of an earlier time.
    let reader = pair.leader.partition().log().lock().reader();
    let records = reader.read(0, 1 << 20, 3, true).expect("readable").bytes;
    let follower = pair.follower.partition();
    let copied = follower.log().lock().append_as_follower(records);
    copied.expect("copied");
    let client = connect(pair.leader.address).await;
    let sent = client.send(&request(2, 0), 2).expect("sent");
    assert_eq!(answered(sent).await, (ErrorCode::RequestTimedOut, -1));
    assert_eq!(follower.log_start_offset(), 0);
    pair.follower.receive();
    let sent = client.send(&request(2, PATIENT_MS), 2).expect("sent");
    assert_eq!(answered(sent).await, (ErrorCode::None, 2));
    assert_eq!(follower.log_start_offset(), 2);
}
