//! Logs that cannot be opened or written while their disk works: who leads then, and how their replica comes back.

use std::time::Duration;

use replication::{IsrLimits, SessionId};
use rpc::alter_partitions::{AlterPartitionOutcome, PartitionUpdate};
use rpc::{AlterPartitionError, Error, PartitionState};
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::timeout;
use types::{LeaderEpoch, PartitionEpoch};

use super::pair::Pair;
use super::replicas::elect;
use super::*;
use crate::background::housekeeping::keep_directory;
use crate::lifecycle::heartbeat::BrokerLifecycleState;
use crate::partition::{AckRoute, FollowPartitionError, Partition, PartitionAppendError};
use crate::replica::give_up;

/// What a process gets that has too many open files.
const NO_DESCRIPTORS: DiskFault = DiskFault::Errno(24);
const ALWAYS: u64 = 1_000_000;

impl TestBroker {
    fn replica(&self, id: TopicId) -> Arc<Partition> {
        self.state.core.partitions.get(id, 0).expect("a replica")
    }

    /// What housekeeping does in so many seconds.
    pub(super) async fn keep_house(&self, seconds: u32) {
        for _ in 0..seconds {
            self.clock.advance(Duration::from_secs(1));
            let state = Arc::clone(&self.state);
            let round = move || {
                keep_directory(&state, &BrokerLifecycleState::new(), 0).expect("the disk works");
                state.retry_failed_partitions();
            };
            tokio::task::spawn_blocking(round).await.expect("no panic");
        }
    }

    /// Gives up what is to be given up, and has a controller answer. Returns what was asked for.
    pub(super) async fn ask(
        &self,
        answer: impl FnOnce() -> AlterPartitionOutcome,
    ) -> Vec<PartitionUpdate> {
        let mut asked = Vec::new();
        let given_up = self.state.replication.isr.take_given_up();
        let send = async |updates: Vec<PartitionUpdate>| {
            asked = updates;
            Ok(vec![answer()])
        };
        give_up(&self.state.replication, &given_up, send).await;
        asked
    }

    /// A leader opens the partition as the follower's.
    fn open(&self, id: TopicId, leader: i32, epoch: i32) -> Result<(), FollowPartitionError> {
        let route = AckRoute::new(&Arc::default(), 0);
        let opened = self.replica(id).open_as_follower(
            SessionId(1),
            NodeId(leader),
            LeaderEpoch(epoch),
            route,
        );
        opened.map(drop)
    }
}

/// The log goes offline alone, and nothing can be opened until the disk is healed.
fn take_offline(broker: &TestBroker, id: TopicId) {
    let partition = broker.replica(id);
    broker
        .disk
        .plan(Some(DiskOperation::SetLen), 0, 1, NO_DESCRIPTORS);
    let cut = partition.log().lock().truncate_to(1);
    assert!(cut.expect_err("half done").is_offline());
    broker
        .disk
        .plan(Some(DiskOperation::Open), 0, ALWAYS, NO_DESCRIPTORS);
}

fn append(broker: &TestBroker, id: TopicId) -> Result<(), PartitionAppendError> {
    let appended = broker
        .replica(id)
        .append(None, &batch(&["a"]), false, true, START_MS);
    appended.map(drop)
}

/// What the controller answers once broker 2 leads, and what it has recorded.
pub(super) fn led_by_two(id: TopicId) -> (PartitionState, MetadataRecord) {
    let state = PartitionState {
        leader: Some(NodeId(2)),
        leader_epoch: LeaderEpoch(1),
        partition_epoch: PartitionEpoch(1),
        replicas: vec![NodeId(1), NodeId(2), NodeId(3)],
        isr: vec![NodeId(2)],
        elr: Vec::new(),
    };
    let record = v1::PartitionChange {
        topic_id: id.0.as_bytes().to_vec().into(),
        index: 0,
        partition_epoch: 1,
        isr: Some(v1::NodeList { nodes: vec![2] }),
        leader: Some(2),
        ..v1::PartitionChange::default()
    };
    (state, record.into())
}

#[tokio::test]
async fn a_leader_whose_log_stays_offline_gives_up_and_follows_once_it_opens() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    for _ in 0..3 {
        append(&broker, id).expect("appended");
    }
    take_offline(&broker, id);
    broker.keep_house(5).await;
    assert!(broker.state.replication.isr.take_given_up().is_empty());
    broker.keep_house(1).await;

    let (state, record) = led_by_two(id);
    let asked = broker.ask(|| Ok(state)).await;
    let members: Vec<_> = asked[0].isr.iter().map(|member| member.node).collect();
    assert_eq!(members, [NodeId(2)]);
    assert_eq!(asked[0].incomplete, [NodeId(1)]);
    assert!(!asked[0].stays_eligible);
    // The log opens before the metadata say that another broker leads.
    broker.disk.heal();
    broker.keep_house(2).await;
    let partition = broker.replica(id);
    assert!(!partition.log().lock().is_offline());
    assert!(matches!(
        append(&broker, id),
        Err(PartitionAppendError::Stopped)
    ));
    assert!(partition.readable(LeaderEpoch::NONE).is_err());

    broker.apply(vec![record]).await;
    broker.open(id, 2, 1).expect("follows");
    assert!(broker.state.core.failed_partitions.is_empty());
}

#[tokio::test]
async fn a_leader_that_the_controller_does_not_replace_serves_on_once_its_log_opens() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    append(&broker, id).expect("appended");
    append(&broker, id).expect("appended");
    take_offline(&broker, id);
    broker.keep_house(6).await;
    let asked = broker.ask(|| Err(AlterPartitionError::Invalid)).await;
    assert_eq!(asked.len(), 1);
    let partition = broker.replica(id);
    assert!(partition.readable(LeaderEpoch::NONE).is_ok());
    broker.keep_house(5).await;
    assert_eq!(broker.state.replication.isr.take_given_up().len(), 1);
    broker.disk.heal();
    broker.keep_house(1).await;
    append(&broker, id).expect("appended");
}

#[tokio::test]
async fn without_a_controller_a_leader_goes_on_but_tells_nothing_that_may_be_outdated() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    append(&broker, id).expect("appended");
    append(&broker, id).expect("appended");
    take_offline(&broker, id);
    broker.keep_house(6).await;
    let given_up = broker.state.replication.isr.take_given_up();
    broker.disk.heal();
    let nobody = async |_updates| Err(Error::Malformed("cut off in the middle".to_owned()));
    give_up(&broker.state.replication, &given_up, nobody).await;
    assert!(!broker.is_valid(), "somebody else may lead");
    broker.keep_house(1).await;
    append(&broker, id).expect("appended");
}

#[tokio::test]
async fn the_only_replica_that_could_lead_stays_and_serves_once_its_log_opens() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1]).await;
    append(&broker, id).expect("appended");
    append(&broker, id).expect("appended");
    take_offline(&broker, id);
    broker.keep_house(20).await;
    let asked = broker.ask(|| Err(AlterPartitionError::Invalid)).await;
    assert!(asked.is_empty());
    assert_eq!(count_offline_replicas(&broker).await, 1);
    broker.disk.heal();
    broker.keep_house(1).await;
    append(&broker, id).expect("appended");
    assert_eq!(count_offline_replicas(&broker).await, 0);
}

/// The number that `kcli cluster health` gets from the broker.
async fn count_offline_replicas(broker: &TestBroker) -> usize {
    let service = crate::audit::ReplicaAuditService::new(Arc::clone(&broker.state));
    let report = rpc::audit::AuditSource::data_loss(&service).await;
    report.expect("a report").offline.len()
}

#[tokio::test]
async fn a_leader_that_can_write_nothing_gives_up_although_its_log_is_online() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    append(&broker, id).expect("appended");
    let over_quota = DiskFault::Errno(122);
    broker
        .disk
        .plan(Some(DiskOperation::Write), 0, ALWAYS, over_quota);
    assert!(matches!(
        append(&broker, id),
        Err(PartitionAppendError::Log { .. })
    ));
    assert!(!broker.replica(id).log().lock().is_offline());
    broker.keep_house(6).await;
    let asked = broker.ask(|| Err(AlterPartitionError::StalePartitionEpoch));
    assert!(matches!(&asked.await[..], [update] if update.stays_eligible));
    broker.disk.heal();
    broker.keep_house(1).await;
    assert!(broker.state.core.failed_partitions.is_empty());
    append(&broker, id).expect("appended");
}

#[tokio::test]
async fn who_was_elected_and_cannot_write_that_down_gives_up_and_is_not_in_sync_until_it_can() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    append(&broker, id).expect("appended");
    broker
        .disk
        .plan(Some(DiskOperation::Names), 0, ALWAYS, NO_DESCRIPTORS);
    broker.apply(vec![elect(id, 1, 1)]).await;
    assert!(broker.replica(id).is_waiting_to_lead());
    broker.keep_house(6).await;
    let (state, _) = led_by_two(id);
    assert_eq!(broker.ask(|| Ok(state)).await.len(), 1);
    broker.apply(vec![elect(id, 2, 2)]).await;
    broker.keep_house(1).await;
    let refused = broker.open(id, 2, 2);
    assert!(matches!(refused, Err(FollowPartitionError::OutOfService)));
    broker.disk.heal();
    broker.keep_house(1).await;
    broker.open(id, 2, 2).expect("follows");
}

#[tokio::test]
async fn a_log_that_could_not_be_opened_at_all_is_given_up_and_opened_later() {
    let broker = TestBroker::start().await;
    // Left behind by a broker that was killed.
    let folder = PathBuf::from("/data/t-0");
    let disk: &dyn storage::disk::Disk = &broker.disk;
    disk.create_dir(&folder).expect("created");
    broker.disk.plan(None, 0, ALWAYS, NO_DESCRIPTORS);
    let id = broker.create_replicated("t", &[1, 2]).await;
    assert!(broker.state.core.partitions.get(id, 0).is_none());
    broker.keep_house(6).await;
    let (state, record) = led_by_two(id);
    assert_eq!(broker.ask(|| Ok(state)).await.len(), 1);
    broker.apply(vec![record]).await;
    assert!(broker.state.core.partitions.get(id, 0).is_none());
    broker.disk.heal();
    broker.keep_house(20).await;
    broker.open(id, 2, 1).expect("follows");
    assert!(broker.state.core.failed_partitions.is_empty());
}

#[tokio::test]
async fn an_idle_follower_whose_log_goes_offline_is_no_longer_in_sync() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let find = |state: &BrokerState| {
        state
            .core
            .partitions
            .get_by_name("t", 0)
            .expect("a replica")
    };
    let follower = find(&pair.follower.state);
    follower.log().lock().close().expect("closed");
    pair.follower
        .state
        .core
        .failed_partitions
        .add(follower.key());
    let state = Arc::clone(&pair.follower.state);
    let tended = tokio::task::spawn_blocking(move || state.retry_failed_partitions());
    tended.await.expect("no panic");
    let leader = find(&pair.leader.state);
    let limits = IsrLimits::new(Duration::from_secs(30), Duration::from_secs(30));
    let proposal = async {
        loop {
            let now = Duration::from_secs(1);
            if let Some(proposal) = leader.propose_isr(now, limits, &|_, _| true) {
                return proposal;
            }
            tokio::task::yield_now().await;
        }
    };
    let proposal = timeout(testkit::TIMEOUT, proposal).await;
    let isr = proposal.expect("told at once").isr;
    assert_eq!(isr.len(), 1, "the leader alone");
}
