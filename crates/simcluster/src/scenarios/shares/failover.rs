//! The delivery state across crashes and elections.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::NewTopic;
use client::share::AcknowledgeType::{Accept, Reject, Release};
use client::share::{AcknowledgementResult, ShareRecord};
use client::{ConsumerConfig, Producer, ProducerConfig, ShareConfig, ShareConsumer};
use simos::LinkFault;
use types::{ErrorCode, Offset, PartitionIndex, SHARE_STATE_TOPIC, TopicPartition};

use super::member::ScriptedMember;
use super::queue::{ScriptedQueue, job, now_ms};
use crate::cluster::SimCluster;
use crate::raw_requests::reassign_at;
use crate::share_group::{EARLIEST, GROUP, JOBS, configure_group};
use crate::topic::{only_result, wait_for_reassignments};
use crate::violation::{check, within};

scenarios![
    only_released_and_unacknowledged_records_return_after_a_crash,
    the_start_offset_of_latest_survives_a_crash_before_any_acknowledgement,
    a_replaced_leader_cannot_confirm_an_acknowledgement,
    a_replaced_leader_delivers_no_accepted_record,
    a_replaced_leader_and_share_coordinator_delivers_no_accepted_record,
    offsets_that_an_unclean_election_reuses_are_delivered_again,
    records_that_a_second_unclean_election_brings_back_are_delivered,
    a_share_consumer_reports_the_acknowledgements_that_a_killed_leader_has_lost,
];

async fn only_released_and_unacknowledged_records_return_after_a_crash() -> Result<()> {
    let queue = ScriptedQueue::start(&[]).await?;
    queue.append(&["k"; 4]).await?;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(0, 3, 1)]).await?;
    member.acknowledge(1..=1, Accept).await?;
    member.acknowledge(2..=2, Release).await?;
    member.acknowledge(3..=3, Reject).await?;
    ensure!(
        member.try_acknowledge(1..=1, Accept).await? == ErrorCode::InvalidRecordState.to_wire()
    );
    member.receives("Q1", &[(2, 2, 2)]).await?;
    queue.crash().await;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(0, 0, 1), (2, 2, 2)]).await
}

async fn the_start_offset_of_latest_survives_a_crash_before_any_acknowledgement() -> Result<()> {
    let queue = ScriptedQueue::start(&["share.auto.offset.reset=latest"]).await?;
    queue.append(&["k"; 2]).await?;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[]).await?;
    queue.append(&["k"]).await?;
    member.receives("Q1", &[(2, 2, 1)]).await?;
    queue.crash().await;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(2, 2, 1)]).await
}

/// The write of broker 1 reaches the share coordinator only after broker 2 has read the state.
async fn a_replaced_leader_cannot_confirm_an_acknowledgement() -> Result<()> {
    let queue = ScriptedQueue::start_replicated(&[1, 2], &[]).await?;
    let node = |id| queue.cluster.node(id);
    queue.move_state_to(3).await?;
    queue.append(&["k"]).await?;
    let mut former = queue.member("former", 10).await?;
    former.receives("Q1", &[(0, 0, 1)]).await?;
    queue.cluster.break_links(1, LinkFault::Cut);
    let accept = tokio::spawn(async move { former.try_acknowledge(0..=0, Accept).await });
    let mut current = ScriptedMember::connect(node(2), queue.topic_id, "current", 10).await?;
    within("Q1", 15, async || {
        current.receives("Q1", &[(0, 0, 1)]).await
    })
    .await;
    simos::remove_link_faults(|fault| *fault == LinkFault::Cut(node(1).host, node(3).host));
    let code = accept.await??;
    check!(
        "Q3",
        code != 0,
        "broker 1 has confirmed a record that broker 2 has delivered again"
    );
    ensure!(code == ErrorCode::NotLeaderOrFollower.to_wire());
    current.acknowledge(0..=0, Accept).await
}

async fn a_replaced_leader_delivers_no_accepted_record() -> Result<()> {
    fetch_from_replaced_leader(&[3]).await
}

async fn a_replaced_leader_and_share_coordinator_delivers_no_accepted_record() -> Result<()> {
    fetch_from_replaced_leader(&[1, 2, 3]).await
}

/// Broker 1 misses the reassignments that remove it from the queue's partition and from the share state.
async fn fetch_from_replaced_leader(state_replicas: &[i32]) -> Result<()> {
    let queue = ScriptedQueue::start_replicated(&[1, 2], &[]).await?;
    let (admin, node) = (&queue.jobs.admin, |id| queue.cluster.node(id));
    let state = TopicPartition::new(SHARE_STATE_TOPIC, 0);
    queue.move_state_to(state_replicas[0]).await?;
    reassign_at(admin, &state, state_replicas).await?;
    wait_for_reassignments(admin, std::slice::from_ref(&state)).await;
    let mut former = queue.member("former", 10).await?;
    former.receives("Q1", &[]).await?;
    queue.append(&["k"; 2]).await?;
    simos::add_link_fault(LinkFault::Cut(node(1).host, node(4).host));
    if let [1, others @ ..] = state_replicas {
        reassign_at(admin, &state, others).await?;
    }
    reassign_at(admin, &queue.jobs.partition(), &[2]).await?;
    let mut current = ScriptedMember::connect(node(2), queue.topic_id, "current", 10).await?;
    current.receives("Q1", &[(0, 1, 1)]).await?;
    // The start offset stays, so a summary of the state shows no change.
    current.acknowledge(1..=1, Accept).await?;
    // An isolated broker closes its connections.
    let response = former.fetch(500).await.unwrap_or_default();
    let mut partitions = (response.responses.iter()).flat_map(|topic| &topic.partitions);
    check!(
        "Q3",
        partitions.all(|partition| partition.acquired_records.is_empty()),
        "broker 1 has delivered {response:?}"
    );
    Ok(())
}

async fn offsets_that_an_unclean_election_reuses_are_delivered_again() -> Result<()> {
    let queue = ScriptedQueue::start_replicated(&[1, 2], &[]).await?;
    let configs = "min.insync.replicas=1 unclean.leader.election.enable=true";
    queue.jobs.set_configs(configs).await?;
    queue.move_state_to(3).await?;
    queue.append(&["kept"]).await?;
    queue.cluster.node(2).stop().await;
    queue.append(&["lost"; 2]).await?;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(0, 2, 1)]).await?;
    member.acknowledge(0..=2, Accept).await?;
    queue.cluster.node(1).kill();
    queue.cluster.node(2).start();
    queue.jobs.wait_for_leader(2).await;
    queue.append(&["new"; 3]).await?;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(1, 3, 1)]).await
}

/// Broker 1 has never seen the epoch of broker 2, in which the group has finished offsets 1 and 2.
async fn records_that_a_second_unclean_election_brings_back_are_delivered() -> Result<()> {
    let queue = ScriptedQueue::start_replicated(&[1, 2], &[]).await?;
    let node = |id| queue.cluster.node(id);
    let configs = "min.insync.replicas=1 unclean.leader.election.enable=true";
    queue.jobs.set_configs(configs).await?;
    queue.move_state_to(3).await?;
    queue.append(&["kept"]).await?;
    node(2).stop().await;
    queue.append(&["first"; 3]).await?;
    node(1).stop().await;
    node(2).start();
    queue.jobs.wait_for_leader(2).await;
    queue.append(&["second"; 2]).await?;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(0, 2, 1)]).await?;
    member.acknowledge(0..=2, Accept).await?;
    node(2).stop().await;
    node(1).start();
    queue.jobs.wait_for_leader(1).await;
    let mut member = queue.member("a", 10).await?;
    member.receives("Q1", &[(1, 3, 1)]).await
}

async fn a_share_consumer_reports_the_acknowledgements_that_a_killed_leader_has_lost() -> Result<()>
{
    let cluster = SimCluster::start("").await;
    let admin = cluster.admin().await?;
    let topic = NewTopic {
        name: JOBS.to_owned(),
        assignment: vec![vec![1, 2, 3], vec![2, 3, 1], vec![3, 1, 2]],
        ..NewTopic::default()
    };
    only_result(admin.create_topics(&[topic], false).await?)?;
    configure_group(&admin, &[EARLIEST]).await?;
    produce_to(&cluster, &[0, 0, 1, 1, 2, 2]).await?;
    let share = ShareConfig::new(GROUP, [JOBS]);
    let mut consumer =
        ShareConsumer::connect(admin.client(), ConsumerConfig::default(), &share).await?;
    let mut records = receive(&mut consumer, 6).await;
    let held = records.remove(&(0, 0)).context("no first record")?;
    for record in records.values() {
        consumer.acknowledge(record, Accept);
    }
    ensure!(confirmed_count(consumer.commit().await)? == 5);

    cluster.node(held.leader_id()).kill();
    consumer.acknowledge(&held, Accept);
    ensure!(confirmed_count(consumer.commit().await).is_err());
    produce_to(&cluster, &[0, 1, 2]).await?;
    let again: Vec<_> = receive(&mut consumer, 4).await.into_keys().collect();
    check!(
        "Q3",
        again == [(0, 0), (0, 2), (1, 2), (2, 2)],
        "{again:?} were delivered"
    );
    Ok(())
}

async fn produce_to(cluster: &SimCluster, partitions: &[PartitionIndex]) -> Result<()> {
    let producer = Producer::new(cluster.client().await?, ProducerConfig::default())?;
    for &partition in partitions {
        let mut record = job("k", now_ms());
        record.partition = Some(partition);
        producer.send(&record).await?.wait().await?;
    }
    Ok(())
}

async fn receive(
    consumer: &mut ShareConsumer,
    count: usize,
) -> BTreeMap<(PartitionIndex, Offset), ShareRecord> {
    let mut records = BTreeMap::new();
    within("Q1", 60, async || {
        let polled = consumer
            .poll(Duration::from_secs(1))
            .await
            .expect("the consumer retries by itself");
        confirmed_count(polled.acknowledgements).expect("commit has returned all failures");
        for acquired in polled.records {
            let position = (acquired.record.partition, acquired.record.offset);
            check!(
                "Q2",
                records.insert(position, acquired).is_none(),
                "{position:?} came twice"
            );
        }
        ensure!(records.len() >= count, "only {:?} arrived", records.keys());
        Ok(())
    })
    .await;
    records
}

fn confirmed_count(results: Vec<AcknowledgementResult>) -> client::Result<usize> {
    results
        .into_iter()
        .map(|sent| sent.result.map(|()| sent.offsets.len()))
        .sum()
}
