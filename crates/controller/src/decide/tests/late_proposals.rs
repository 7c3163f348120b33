//! Random histories of one partition whose leaders' ISR proposals arrive late, twice, or out of order.

use metadata::v1::Restart;
use proptest::prelude::*;
use rpc::{IsrMember, PartitionUpdate};
use types::{NodeId, Uuid};

use crate::decide::testing::{Cluster, restarted};
use crate::decide::{DamagedReplicas, ProposingBroker, alter_partition};

#[derive(Clone, Debug)]
enum Event {
    /// The leader proposes itself and those of these brokers that are replicas.
    Propose(Vec<i32>),
    /// The proposal with this number, counted from the newest, reaches the controller.
    Deliver(usize),
    Fence(i32),
    Unfence(i32),
    /// Another process of the broker registers and is unfenced.
    Restart(i32),
    Reassign(Option<Vec<i32>>),
}

fn event() -> impl Strategy<Value = Event> {
    let brokers = || proptest::sample::subsequence(vec![1, 2, 3, 4], 1..=4);
    prop_oneof![
        4 => brokers().prop_map(Event::Propose),
        6 => (0..3usize).prop_map(Event::Deliver),
        1 => (1..=4).prop_map(Event::Fence),
        1 => (1..=4).prop_map(Event::Unfence),
        2 => (1..=4).prop_map(Event::Restart),
        1 => proptest::option::of(brokers()).prop_map(Event::Reassign),
    ]
}

/// A proposal on its way to the controller.
struct SentProposal {
    sender: ProposingBroker,
    update: PartitionUpdate,
    /// A copy was rejected, so the leader no longer counts the replicas that the proposal adds.
    is_forgotten: bool,
}

fn propose(cluster: &Cluster, members: &[i32]) -> Option<SentProposal> {
    let partition = cluster.partition("t", 0);
    let broker = partition.leader?;
    let replicas = partition.replicas.iter().map(|node| node.0);
    let isr = replicas.filter(|id| *id == broker.0 || members.contains(id));
    let epoch = cluster.epoch(broker);
    Some(SentProposal {
        sender: ProposingBroker { broker, epoch },
        update: cluster.isr_proposal("t", 0, &isr.collect::<Vec<_>>()),
        is_forgotten: false,
    })
}

fn deliver(cluster: &mut Cluster, proposal: &mut SentProposal) {
    let (sender, update) = (proposal.sender, &proposal.update);
    let (updates, damaged) = (std::slice::from_ref(update), DamagedReplicas::default());
    let Ok(decision) = alter_partition(&cluster.image, sender, updates, &|_, _| false, &damaged)
    else {
        return;
    };
    let partition = cluster.partition("t", 0);
    if let Err(rejection) = decision.response[0] {
        proposal.is_forgotten |= rejection.proves_not_applied();
    } else {
        assert_eq!(
            (update.leader_epoch, update.partition_epoch),
            (partition.leader_epoch, partition.partition_epoch),
            "the leader no longer counts the members of an outdated proposal"
        );
        for &IsrMember { node, broker_epoch } in &update.isr {
            assert!(cluster.image.is_live(node), "{node} is fenced");
            assert_eq!(
                broker_epoch,
                cluster.epoch(node),
                "{node} may have lost records since"
            );
            assert!(
                !proposal.is_forgotten || partition.isr.contains(&node),
                "the leader has committed records without {node} since the rejection"
            );
        }
    }
    cluster.commit(&decision.records);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// A proposal is applied only to the state that its leader saw, and admits only the live processes that it names.
    /// What a leader knows of a replica's log does not outlast the removal of that replica.
    #[test]
    fn the_isr_admits_only_replicas_that_the_leader_counts(events in proptest::collection::vec(event(), 1..60)) {
        let mut cluster = Cluster::of(4);
        cluster.create("t", &[&[1, 2, 3]]);
        let mut sent = Vec::new();
        for (step, event) in (1..=u8::MAX).zip(events) {
            let before = cluster.partition("t", 0);
            match event {
                Event::Propose(members) => sent.extend(propose(&cluster, &members)),
                Event::Deliver(age) => {
                    if let Some(proposal) = sent.iter_mut().nth_back(age) {
                        deliver(&mut cluster, proposal);
                    }
                }
                Event::Fence(broker) => cluster.fence(broker),
                Event::Unfence(broker) => cluster.beat(NodeId(broker), |_| {}),
                Event::Restart(broker) => {
                    let mut process = restarted(broker, cluster.epoch(NodeId(broker)), Restart::Lossy);
                    process.incarnation_id = Uuid::from_bytes([step; 16]);
                    cluster.join(&process);
                }
                Event::Reassign(replicas) => drop(cluster.reassign("t", replicas.as_deref())),
            }
            let after = cluster.partition("t", 0);
            let keeps_replicas = before.replicas.iter().all(|node| after.replicas.contains(node));
            prop_assert!(keeps_replicas || after.leader_epoch > before.leader_epoch, "{before:?} became {after:?}");
        }
    }
}
