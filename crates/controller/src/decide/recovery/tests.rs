use metadata::derive::ReplicaLoss;
use metadata::recovery::{LogPosition, ReportedLog};
use metadata::v1::Restart;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};

use super::*;
use crate::decide::testing::{CONTROLLER, Cluster, restarted};
use crate::decide::{
    CreatePartitionsError, DamagedReplicas, LeaderElectionType, create_partitions, elect_leaders,
};

impl Cluster {
    /// Restores the current metadata, and starts these brokers again.
    fn restore(&mut self, brokers: &[i32]) {
        let image = metadata::restored(&self.image, CONTROLLER, 1_800_000_000_000);
        self.image = image.expect("there is room");
        for id in brokers {
            self.start_again(*id, 1, Restart::ProcessCrash);
        }
    }

    fn start_again(&mut self, id: i32, process: u8, restart: Restart) {
        let mut again = restarted(id, BrokerEpoch::NONE, restart);
        again.incarnation_id =
            types::Uuid::from_bytes([process << 4 | u8::try_from(id).expect("small"); 16]);
        self.join(&again);
    }

    /// The broker reports a log of `t-0` that ends at `end`.
    fn report(&mut self, broker: i32, end: Offset, loss: Option<ReplicaLoss>) {
        let broker = NodeId(broker);
        let log = LogReport {
            log: ReportedLog::Intact(LogPosition::new(0, end, 0, &[(LeaderEpoch(0), 0)])),
            is_durable: false,
        };
        let report = BrokerLogReport {
            state: RecoveryState {
                brokers: Some([broker].into()),
                loss,
                ..RecoveryState::default()
            },
            logs: vec![((self.image.topic("t").expect("it exists").id(), 0), log)],
        };
        let epoch = self.epoch(broker);
        self.reports
            .add(&self.image, ProposingBroker { broker, epoch }, report);
    }

    /// The leader after a round, or why there is none.
    fn recover(&mut self) -> Result<i32, String> {
        let round = recover(&self.image, &self.settings, &self.reports);
        let lossy = round.lossy.into_iter().map(|(record, _)| record);
        self.commit(&round.lossless.into_iter().chain(lossy).collect::<Vec<_>>());
        let leader = self.partition("t", 0).leader;
        leader
            .map(|leader| leader.0)
            .ok_or(round.blockers.join("\n"))
    }

    fn elect_unclean(&mut self) -> Option<NodeId> {
        let elected = elect_leaders(
            &self.image,
            (&self.reports, &DamagedReplicas::default()),
            LeaderElectionType::Unclean,
            None,
        );
        self.commit(&elected.records);
        self.partition("t", 0).leader
    }

    fn cut_power(&mut self, process: u8) {
        self.fence(1);
        self.fence(2);
        self.start_again(1, process, Restart::Lossy);
        self.start_again(2, process, Restart::Lossy);
    }
}

fn cluster(replicas: &[i32]) -> Cluster {
    let mut cluster = Cluster::of(3);
    cluster.create("t", &[replicas]);
    cluster
}

#[test]
fn only_reports_of_the_current_processes_count() {
    let mut cluster = cluster(&[1, 2, 3]);
    cluster.restore(&[1, 2, 3]);
    for id in 1..=3 {
        cluster.report(id, i64::from(id), None);
    }
    cluster.start_again(3, 2, Restart::ProcessCrash);
    let waiting = "t-0: waiting for broker 3, which may have records";
    assert_eq!(cluster.recover(), Err(waiting.to_owned()));
    assert_eq!(cluster.elect_unclean(), None, "it is live and will report");
    cluster.report(3, 3, None);
    assert_eq!(cluster.recover(), Ok(3));
}

#[test]
fn an_operator_need_not_wait_for_a_broker_that_is_gone() {
    let mut cluster = cluster(&[1, 2, 3]);
    cluster.restore(&[1, 3]);
    cluster.report(1, 3, None);
    cluster.report(3, 5, None);
    assert!(cluster.recover().is_err() && !cluster.reports.are_complete(&cluster.image));
    assert_eq!(cluster.elect_unclean(), Some(NodeId(3)));
}

#[test]
fn automatic_recovery_elects_the_most_complete_replica_once_all_have_reported() {
    let mut cluster = cluster(&[1, 2]);
    cluster.cut_power(1);
    cluster.report(1, 9, Some(ReplicaLoss::Unflushed));
    cluster.report(2, 5, Some(ReplicaLoss::Unflushed));
    cluster.report(3, 20, None);
    assert!(
        cluster
            .recover()
            .is_err_and(|why| why.contains("power cut"))
    );
    cluster.settings.elections.auto_recovery_enable = true;
    assert_eq!(cluster.recover(), Ok(1), "broker 3 is not a replica");

    // Broker 2 keeps running, but the leader has changed its log since the report.
    cluster.fence(1);
    cluster.start_again(1, 2, Restart::Lossy);
    cluster.report(1, 9, Some(ReplicaLoss::Unflushed));
    assert!(cluster.recover().is_err_and(|why| why.contains("broker 2")));
}

#[test]
fn a_live_replica_that_never_reports_does_not_block_an_unclean_election_after_a_power_cut() {
    let mut cluster = cluster(&[1, 2]);
    cluster.cut_power(1);
    cluster.report(1, 5, Some(ReplicaLoss::Unflushed));
    assert_eq!(cluster.elect_unclean(), Some(NodeId(2)));
}

#[test]
fn partitions_are_not_added_while_group_offsets_wait_for_their_recovery() {
    let mut cluster = cluster(&[1]);
    cluster.create("__consumer_offsets", &[&[1]]);
    cluster.restore(&[1, 2, 3]);
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: "t".into(),
            count: 2,
            assignments: None,
        }],
        ..CreatePartitionsRequest::default()
    };
    let decision = create_partitions(
        &cluster.image,
        &cluster.settings,
        &mut cluster.random,
        &request,
        0,
    );
    assert_eq!(
        decision.response[0].1,
        Err(CreatePartitionsError::OffsetsNotRecovered)
    );
}

impl Cluster {
    /// Stopped brokers with disks 1 and 2, which have the replicas of `t-0` on disk 1.
    fn stopped_with_two_disks(brokers: &[i32]) -> Self {
        let mut cluster = Self::empty();
        for id in brokers {
            cluster.start_with(*id, &[1], Restart::Clean);
        }
        cluster.create("t", &[brokers]);
        cluster.set_min_isr("t", "2");
        for id in brokers {
            cluster.start_with(*id, &[1, 2], Restart::Clean);
            cluster.fence(*id);
        }
        cluster
    }

    fn start_with(&mut self, id: i32, disks: &[u8], restart: Restart) {
        let known = self.image.broker(NodeId(id));
        let epoch = known.map_or(BrokerEpoch::NONE, |known| known.epoch);
        let mut process = restarted(id, epoch, restart);
        let uuid = |byte| types::Uuid::from_bytes([byte; 16]);
        process.incarnation_id = uuid(u8::try_from(self.image.offset() + 1).expect("small"));
        process.log_dirs = disks
            .iter()
            .map(|disk| types::DirectoryId(uuid(*disk)))
            .collect();
        self.join(&process);
    }
}

#[test]
fn a_partition_waits_for_its_missing_disks_and_only_a_complete_replica_ends_the_wait() {
    let mut cluster = Cluster::stopped_with_two_disks(&[1, 2, 3]);
    for id in 1..=3 {
        cluster.start_with(id, &[2], Restart::Clean);
        cluster.report(id, 0, None);
    }
    let blocker = cluster.recover().expect_err("offline");
    assert!(
        blocker.contains("log directory of brokers 2, 3"),
        "{blocker}"
    );
    cluster.start_with(1, &[1, 2], Restart::Clean);
    cluster.start_with(2, &[1, 2], Restart::Lossy);
    assert!(cluster.recover().is_err());
    cluster.start_with(3, &[1, 2], Restart::Clean);
    assert_eq!(cluster.recover(), Ok(3));
}

#[test]
fn an_unclean_election_gives_up_a_missing_disk_only_for_a_reported_log() {
    let mut cluster = Cluster::stopped_with_two_disks(&[1]);
    cluster.start_with(1, &[2, 3], Restart::Clean);
    assert_eq!(cluster.elect_unclean(), None);
    cluster.report(1, 0, Some(ReplicaLoss::Everything));
    cluster.settings.elections.auto_recovery_enable = true;
    assert!(cluster.recover().is_err());
    assert_eq!(cluster.elect_unclean(), Some(NodeId(1)));
    assert!(
        cluster
            .image
            .is_replica_live(&cluster.partition("t", 0), NodeId(1))
    );
}

#[test]
fn a_broker_remembers_its_loss_while_an_eligible_replica_is_on_a_missing_disk() {
    let mut cluster = Cluster::stopped_with_two_disks(&[1]);
    let mut state = RecoveryState::default();
    for (disks, loss) in [([2, 3], Some(ReplicaLoss::Everything)), ([1, 2], None)] {
        cluster.start_with(1, &disks, Restart::Clean);
        state.remove_outdated(&cluster.image, NodeId(1));
        assert_eq!(state.loss, loss);
    }
}

#[test]
fn a_recovery_that_may_lose_records_accepts_their_loss() {
    let mut cluster = cluster(&[1, 2]);
    cluster.settings.elections.auto_recovery_enable = true;
    cluster.cut_power(1);
    cluster.report(1, 5, Some(ReplicaLoss::Unflushed));
    cluster.report(2, 5, Some(ReplicaLoss::Unflushed));
    assert_eq!(cluster.recover(), Ok(1));
    let partition = cluster.partition("t", 0);
    assert_eq!(partition.accepted_loss_epoch, Some(partition.leader_epoch));
}
