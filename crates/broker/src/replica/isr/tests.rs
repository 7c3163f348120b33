//! A controller that refuses some changes of ISRs as a whole.

use parking_lot::Mutex;

use types::TopicId;

use super::*;
use crate::tests::TestBroker;

const LIMITS: IsrLimits<'_> = IsrLimits::new(Duration::from_secs(30), Duration::from_secs(2));

/// A partition for each name, whose follower 2 may join.
async fn proposals_for(broker: &TestBroker, names: &[&str]) -> Vec<Asked> {
    let mut asked = Vec::new();
    for name in names {
        broker.create_replicated(name, &[1]).await;
        let partition = broker.state.core.partitions.get_by_name(name, 0);
        let partition = partition.expect("a replica");
        let joined = partition.on_follower_ack(NodeId(2), types::LeaderEpoch(0), 0);
        assert!(joined.expect("counts"), "2 may join");
        let proposal = partition.propose_isr(Duration::from_secs(1), LIMITS, &|_, _| true);
        asked.push(Asked {
            partition,
            proposal: proposal.expect("2 joins"),
        });
    }
    asked
}

#[tokio::test]
async fn a_proposal_that_is_always_refused_holds_up_no_other() {
    let broker = TestBroker::start().await;
    let asked = proposals_for(&broker, &["a", "b", "c", "d", "e"]).await;
    let sick = asked[2].partition.topic_id();
    let send = async |updates: Vec<PartitionUpdate>| {
        if updates.iter().any(|update| update.topic_id == sick) {
            return Err(Error::Rejected {
                code: ErrorCode::UnknownServerError,
                message: "does not fit".to_owned(),
            });
        }
        let error = rpc::AlterPartitionError::Ineligible(NodeId(2));
        Ok(updates.iter().map(|_| Err(error)).collect())
    };
    let answered = Mutex::new(Vec::new());
    let refused = ask(asked, send, |one, _| {
        answered
            .lock()
            .push(one.partition.topic_partition().topic.to_string());
    });
    let refused = refused.await;
    answered.lock().sort();
    assert_eq!(*answered.lock(), ["a", "b", "d", "e"]);
    assert_eq!(refused.len(), 1);
    assert_eq!(refused[0].partition.topic_id(), sick);
    let (partition, proposal) = (&refused[0].partition, &refused[0].proposal);
    assert!(partition.is_in_flight(proposal), "it may have been applied");
}

#[tokio::test]
async fn a_rejected_isr_expansion_is_retried_only_at_the_next_periodic_check() {
    let broker = TestBroker::start().await;
    let asked = proposals_for(&broker, &["orders"]).await.remove(0);
    let rejection = Err(rpc::AlterPartitionError::Ineligible(NodeId(2)));
    on_answer(
        &broker.state.replication,
        &asked,
        rejection,
        &AtomicUsize::new(0),
    );
    assert!(!asked.partition.queue_isr(), "an acknowledgement queues it");

    let now = Duration::from_secs(1);
    let due = broker
        .state
        .replication
        .isr
        .turn(&broker.state.core.partitions, now, 1);
    assert!(due.iter().any(|due| Arc::ptr_eq(due, &asked.partition)));
    assert!(asked.partition.begin_isr_check(now));
    assert!(asked.partition.queue_isr());
}

#[test]
fn a_replica_that_must_not_lead_is_told_of_once_in_each_partition_epoch() {
    let update = |epoch| PartitionUpdate {
        topic_id: TopicId(types::Uuid::from_bytes([7; 16])),
        index: 0,
        leader_epoch: types::LeaderEpoch(0),
        partition_epoch: PartitionEpoch(epoch),
        isr: Vec::new(),
        incomplete: vec![NodeId(3)],
        stays_eligible: false,
        silent: Vec::new(),
    };
    let taken: AlterPartitionOutcome = Ok(rpc::PartitionState {
        leader: Some(NodeId(1)),
        leader_epoch: types::LeaderEpoch(0),
        partition_epoch: PartitionEpoch(5),
        replicas: Vec::new(),
        isr: Vec::new(),
        elr: Vec::new(),
    });
    let refused = Err(rpc::AlterPartitionError::StalePartitionEpoch);
    let mut reported = Reported::default();
    let mut count_new = |epoch, answer| reported.count_new(&[update(epoch)], &[answer]);
    assert_eq!(count_new(5, refused), 0);
    assert_eq!(count_new(5, taken.clone()), 1);
    assert_eq!(count_new(5, taken.clone()), 0);
    assert_eq!(count_new(6, taken), 1);
}
