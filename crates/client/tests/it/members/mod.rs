//! Consumers with and without a group, while topics, offsets and the group change.

mod cluster;
mod outages;

use std::time::Duration;

use client::group::Selection;
use client::{Consumer, Error, GroupConfig, GroupConsumer, GroupProtocol, Reset};
use protocol::ApiKey;
use types::{ErrorCode, TopicPartition};

use cluster::{Cluster, consumer, group};

const SOON: Duration = Duration::from_millis(50);
/// Longer than any step takes, and shorter than the client's timeouts.
const LONG: Duration = Duration::from_secs(20);

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

async fn member(cluster: &Cluster, reset: Option<Reset>, group: GroupConfig) -> GroupConsumer {
    let (client, selection) = (cluster.client().await, Selection::topics(["t"]));
    GroupConsumer::new(client, consumer(reset), group, selection).expect("starts")
}

/// Polls until there are `count` records, and returns their sorted partitions and offsets.
async fn read(member: &mut GroupConsumer, count: usize) -> Vec<(i32, i64)> {
    let mut read = Vec::new();
    let reading = async {
        while read.len() < count {
            let records = member.poll(SOON).await.expect("polls");
            read.extend(records.iter().map(|r| (r.partition, r.offset)));
        }
    };
    let is_done = tokio::time::timeout(LONG, reading).await.is_ok();
    assert!(is_done, "{count} records are there, and {read:?} came");
    read.sort_unstable();
    read
}

fn all(count: i64) -> Vec<(i32, i64)> {
    (0..count).map(|offset| (0, offset)).collect()
}

#[tokio::test]
async fn members_read_all_of_a_recreated_topic() {
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        for new_count in [6, 20] {
            let cluster = Cluster::start(&[10]).await;
            let config = GroupConfig {
                protocol,
                ..group()
            };
            cluster.state.lock().committed = [((id(1), 0), 0)].into();
            let mut member = member(&cluster, Some(Reset::Latest), config).await;
            assert_eq!(read(&mut member, 10).await, all(10));
            cluster.recreate(&[new_count]);
            let count = usize::try_from(new_count).expect("small");
            assert_eq!(read(&mut member, count).await, all(new_count));
            member.close().await.expect("commits");
            let state = cluster.state.lock();
            assert_eq!(state.committed[&(id(2), 0)], new_count, "{protocol:?}");
        }
    }
}

#[tokio::test]
async fn a_topic_that_was_gone_for_a_while_is_read_soon_after_it_is_back() {
    let cluster = Cluster::start(&[10]).await;
    let mut member = member(&cluster, Some(Reset::Latest), group()).await;
    // It has to know where the old topic ends. Otherwise it would begin at the end of the new one.
    while member.position(&partition(0)).is_none() {
        member.poll(SOON).await.expect("polls");
    }
    cluster.delete();
    while !member.assignment().is_empty() {
        member.poll(SOON).await.expect("polls");
    }
    cluster.recreate(&[20]);
    assert_eq!(read(&mut member, 20).await, all(20));
}

fn id(byte: u8) -> types::Uuid {
    types::Uuid::from_bytes([byte; 16])
}

#[tokio::test]
async fn a_consumer_without_a_group_reads_all_of_a_recreated_topic() {
    let cluster = Cluster::start(&[10]).await;
    let mut consumer = Consumer::new(cluster.client().await, consumer(Some(Reset::Latest)));
    consumer.assign(partition(0), 0);
    for count in [10, 20] {
        let mut read = Vec::new();
        while read.len() < count {
            let records = consumer.poll(SOON).await.expect("polls");
            read.extend(records.iter().map(|record| record.offset));
        }
        assert_eq!(read, (0..).take(count).collect::<Vec<_>>());
        cluster.recreate(&[20]);
    }
}

#[tokio::test]
async fn an_offset_read_in_a_topic_is_not_committed_for_the_next_one_of_its_name() {
    let cluster = Cluster::start(&[10]).await;
    let mut member = member(&cluster, Some(Reset::Earliest), group()).await;
    read(&mut member, 10).await;
    cluster.recreate(&[20]);
    member.commit().await.expect("there is nothing to commit");
    member.close().await.expect("there is nothing to commit");
    let state = cluster.state.lock();
    assert!(!state.committed.contains_key(&(id(2), 0)));
}

#[tokio::test]
async fn a_member_that_fell_out_commits_nothing_although_the_group_is_empty() {
    for is_closed in [false, true] {
        let cluster = Cluster::start(&[10]).await;
        let config = GroupConfig {
            poll_interval_max: Duration::from_millis(200),
            auto_commit_interval: Duration::from_secs(60),
            ..group()
        };
        let mut member = member(&cluster, Some(Reset::Earliest), config).await;
        read(&mut member, 10).await;
        // The application does not poll for too long, and the member leaves.
        cluster.next(ApiKey::LeaveGroup).await;
        // Another member reads on, and leaves.
        cluster.state.lock().committed.insert((id(1), 0), 600);
        let committed = match is_closed {
            true => {
                let closed = tokio::time::timeout(LONG, member.close()).await;
                closed.expect("there is no partition to give up")
            }
            false => member.commit().await,
        };
        let code = committed.expect_err("lost").code();
        assert_eq!(code, Some(ErrorCode::RebalanceInProgress));
        assert_eq!(cluster.state.lock().committed[&(id(1), 0)], 600);
    }
}

#[tokio::test]
async fn a_partition_without_an_offset_keeps_no_other_from_being_read_and_can_be_begun_anywhere() {
    let cluster = Cluster::start(&[3, 3]).await;
    cluster.state.lock().committed = [((id(1), 0), 0)].into();
    let mut member = member(&cluster, None, group()).await;
    let (mut read, mut error_count) = (Vec::new(), 0);
    while read.len() < 3 || error_count < 2 {
        match member.poll(SOON).await {
            Ok(records) => read.extend(records.iter().map(|r| (r.partition, r.offset))),
            Err(Error::NothingCommitted { partitions, .. }) => {
                assert_eq!(partitions, [partition(1)]);
                error_count += 1;
            }
            Err(error) => panic!("{error}"),
        }
    }
    assert_eq!(read, all(3));
    member.seek(&partition(1), 1);
    assert!(member.is_settled());
    while read.len() < 5 {
        let records = member.poll(SOON).await.expect("polls");
        read.extend(records.iter().map(|r| (r.partition, r.offset)));
    }
    assert_eq!(read[3..], [(1, 1), (1, 2)]);
}

#[tokio::test]
async fn a_partition_given_up_while_its_position_is_looked_up_is_not_read_again() {
    let cluster = Cluster::start(&[10]).await;
    cluster.state.lock().has_no_leader = true;
    let mut consumer = Consumer::new(cluster.client().await, consumer(Some(Reset::Earliest)));
    consumer.assign(partition(0), 50);
    tokio::select! {
        polled = consumer.poll(Duration::from_secs(60)) => panic!("{polled:?}"),
        () = cluster.next(ApiKey::ListOffsets) => {}
    }
    consumer.unassign(&partition(0));
    cluster.state.lock().has_no_leader = false;
    assert_eq!(consumer.poll(SOON).await.expect("polls").len(), 0);
    assert_eq!(consumer.assignment().count(), 0);
}

#[tokio::test]
async fn a_member_that_leaves_commits_again_what_has_not_changed() {
    let cluster = Cluster::start(&[3]).await;
    let config = GroupConfig {
        auto_commit_interval: Duration::from_secs(60),
        ..group()
    };
    let mut member = member(&cluster, Some(Reset::Earliest), config).await;
    read(&mut member, 3).await;
    member.commit().await.expect("commits");
    let before = cluster.state.lock().commit_count;
    member.close().await.expect("commits");
    assert_eq!(cluster.state.lock().commit_count, before + 1);
}
