//! Consumers while partition 1 is offline, or its leader hangs.

use std::time::Duration;

use client::consumer::{UnavailablePartitions, UnavailableReason};
use client::{Consumer, GroupConfig, GroupProtocol, Reset};
use protocol::ApiKey;

use super::cluster::{Cluster, Outage, consumer, group};
use super::{LONG, SOON, all, id, member, partition, read};

const OUTAGES: [Outage; 2] = [Outage::Offline, Outage::HangingLeader];

async fn cluster(outage: Outage) -> Cluster {
    let cluster = Cluster::start(&[3, 3]).await;
    cluster.state.lock().outage = Some(outage);
    cluster
}

fn is_named(unavailable: &UnavailablePartitions, outage: Outage) -> bool {
    assert!(!unavailable.contains_key(&partition(0)), "{unavailable:?}");
    matches!(
        (unavailable.get(&partition(1)), outage),
        (Some(UnavailableReason::Offline), Outage::Offline)
            | (Some(UnavailableReason::Silent(2)), Outage::HangingLeader)
    )
}

async fn offsets(consumer: &mut Consumer, count: usize) -> Vec<(i32, i64)> {
    let mut read = Vec::new();
    let reading = async {
        while read.len() < count {
            let records = consumer.poll(SOON).await.expect("polls");
            read.extend(records.iter().map(|r| (r.partition, r.offset)));
        }
    };
    let is_done = tokio::time::timeout(LONG, reading).await.is_ok();
    assert!(is_done, "{count} records are there, and {read:?} came");
    read
}

#[tokio::test]
async fn a_new_group_reads_and_commits_the_available_partitions_and_adds_the_other_later() {
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        for outage in OUTAGES {
            let cluster = cluster(outage).await;
            let config = GroupConfig {
                protocol,
                ..group()
            };
            let mut member = member(&cluster, Some(Reset::Earliest), config).await;
            assert_eq!(read(&mut member, 3).await, all(3));
            let settling = async {
                while !(member.is_settled() && is_named(&member.unavailable_partitions(), outage)) {
                    assert_eq!(member.poll(SOON).await.expect("polls").len(), 0);
                }
            };
            let settled = tokio::time::timeout(LONG, settling).await;
            settled.expect("the partition is named");
            member.commit().await.expect("commits");
            assert_eq!(cluster.state.lock().committed, [((id(1), 0), 3)].into());

            cluster.end_outage();
            assert_eq!(read(&mut member, 3).await, [(1, 0), (1, 1), (1, 2)]);
            assert!(member.unavailable_partitions().is_empty());
            member.close().await.expect("commits");
            assert_eq!(cluster.state.lock().committed[&(id(1), 1)], 3);
        }
    }
}

#[tokio::test]
async fn latest_does_not_skip_what_is_written_as_a_partition_returns() {
    let cluster = cluster(Outage::Offline).await;
    let mut member = member(&cluster, Some(Reset::Latest), group()).await;
    while member.position(&partition(0)).is_none() {
        member.poll(SOON).await.expect("polls");
    }
    cluster.state.lock().record_counts[1] = 5;
    cluster.state.lock().first_new = Some((1, 3));
    cluster.end_outage();
    assert_eq!(read(&mut member, 2).await, [(1, 3), (1, 4)]);
}

#[tokio::test]
async fn close_commits_the_positions_that_were_still_being_looked_up() {
    for is_reset_requested in [false, true] {
        let cluster = Cluster::start(&[3, 5]).await;
        cluster.state.lock().has_no_leader = true;
        let mut member = member(&cluster, Some(Reset::Latest), group()).await;
        while member.assignment().is_empty() {
            member.poll(Duration::ZERO).await.expect("polls");
            tokio::task::yield_now().await;
        }
        if is_reset_requested {
            tokio::select! {
                () = cluster.next(ApiKey::ListOffsets) => {}
                polled = member.poll(LONG) => panic!("{polled:?}"),
            }
        }
        cluster.state.lock().has_no_leader = false;
        member.close().await.expect("commits");
        let expected = [((id(1), 0), 3), ((id(1), 1), 5)];
        assert_eq!(cluster.state.lock().committed, expected.into());
    }
}

#[tokio::test]
async fn close_keeps_an_offset_that_was_committed_during_a_reset() {
    let cluster = Cluster::start(&[5]).await;
    cluster.state.lock().has_no_leader = true;
    let mut member = member(&cluster, Some(Reset::Latest), group()).await;
    tokio::select! {
        () = cluster.next(ApiKey::ListOffsets) => {}
        polled = member.poll(LONG) => panic!("{polled:?}"),
    }
    let offsets = [(partition(0), 2.into())];
    member.commit_offsets(&offsets).await.expect("commits");
    cluster.state.lock().has_no_leader = false;
    member.close().await.expect("closes");
    assert_eq!(cluster.state.lock().committed, [((id(1), 0), 2)].into());
}

#[tokio::test]
async fn a_consumer_starts_and_resets_the_available_partitions_first() {
    for outage in OUTAGES {
        let cluster = cluster(outage).await;
        let mut consumer = Consumer::new(cluster.client().await, consumer(Some(Reset::Earliest)));
        consumer.assign(partition(0), 50);
        consumer.assign_by_reset(partition(1), Reset::Earliest);
        consumer.resolve_positions().await.expect("no error");
        assert_eq!(offsets(&mut consumer, 3).await, all(3));
        assert_eq!(consumer.position(&partition(1)), None);
        assert_eq!(consumer.assignment().count(), 2);
        cluster.end_outage();
        assert_eq!(offsets(&mut consumer, 3).await, [(1, 0), (1, 1), (1, 2)]);
    }
}

#[tokio::test]
async fn a_position_is_validated_by_the_next_leader_if_one_hangs() {
    let cluster = cluster(Outage::HangingLeader).await;
    let mut consumer = Consumer::new(cluster.client().await, consumer(None));
    consumer.assign(partition(0), 0);
    consumer.assign_after(partition(1), 2, 0);
    assert_eq!(offsets(&mut consumer, 3).await, all(3));
    cluster.end_outage();
    assert_eq!(offsets(&mut consumer, 1).await, [(1, 2)]);
}
