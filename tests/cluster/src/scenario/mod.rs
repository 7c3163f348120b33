//! The scenarios. Each has one kind of fault and runs against both Apache Kafka and Raudal.
//!
//! A scenario starts a cluster with load, causes a fault, ends it, and returns the run, whose history is then checked
//! by [`testlab::check`]. A few scenarios have checks of their own.

mod balancer;
mod cuts;
mod disks;
mod groups;
mod kills;
mod places;
mod restarts;
mod restores;
mod sabotage;
mod tiered;
mod topics;
mod transactions;
mod upgrades;
mod wait;

use std::pin::Pin;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use lab::cluster::ServerInstallation;
use testlab::check::AnomalyKind;
use tokio::time::timeout;

use crate::run::{Run, Verdict, keeps_all};

/// The time limit of a scenario.
const AT_MOST: Duration = Duration::from_secs(300);
/// The time limit of an upgrade, which restarts nodes more than ten times. nextest ends a test after 600 s.
const UPGRADE_AT_MOST: Duration = Duration::from_secs(540);

type Play = for<'a> fn(
    &'a mut Option<Run>,
    &'a ServerInstallation,
) -> Pin<Box<dyn Future<Output = Result<()>> + 'a>>;

/// A scenario.
#[derive(Clone, Copy)]
pub struct Scenario {
    /// The scenario's name, which is a sentence.
    pub name: &'static str,
    /// Whether it runs with every change, and not only with `CHAOS_ALL`.
    pub is_quick: bool,
    /// Whether it also runs against Apache Kafka with every change.
    pub is_control: bool,
    /// Whether it checks more than Apache Kafka promises. It does not run against Kafka then.
    pub is_beyond_kafka: bool,
    /// Whether it mounts file systems.
    pub needs_root: bool,
    /// Whether it runs Apache Kafka's clients.
    pub needs_java: bool,
    /// Whether it runs librdkafka, as installed by the interop suite.
    pub needs_librdkafka: bool,
    /// Whether it starts with a released version of Raudal.
    pub needs_former: bool,
    /// Whether it needs the S3 server and the network namespace of `tests/buckets/run`.
    pub needs_s3: bool,
    /// The anomaly that must be found, if it tests the checks and not the cluster.
    pub expected_anomaly: Option<AnomalyKind>,
    play: Play,
}

impl std::fmt::Debug for Scenario {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// A scenario from a function. The function stores its run in an argument, so that the run can be checked, and
/// examined after a failure.
macro_rules! scenario {
    ($module:ident :: $name:ident $(, $flag:ident)*) => {{
        #[allow(unused_mut, reason = "not every scenario has flags")]
        let mut scenario = Scenario {
            name: stringify!($name),
            is_quick: false,
            is_control: false,
            is_beyond_kafka: false,
            needs_root: false,
            needs_java: false,
            needs_librdkafka: false,
            needs_former: false,
            needs_s3: false,
            expected_anomaly: None,
            play: |run, target| Box::pin($module::$name(run, target)),
        };
        $(scenario.$flag = true;)*
        scenario
    }};
}

/// All scenarios.
#[must_use]
pub fn all() -> Vec<Scenario> {
    vec![
        scenario!(
            kills::a_killed_leader_loses_nothing_acknowledged,
            is_quick,
            is_control
        ),
        scenario!(kills::a_killed_follower_loses_nothing_acknowledged),
        scenario!(kills::a_killed_active_controller_loses_nothing_acknowledged),
        scenario!(
            kills::a_java_producer_loses_nothing_when_its_leader_dies,
            is_quick,
            needs_java
        ),
        scenario!(restarts::nodes_that_die_again_and_again_lose_nothing),
        scenario!(
            restarts::a_cluster_killed_as_a_whole_comes_back_with_everything,
            is_quick
        ),
        scenario!(restarts::a_rolling_restart_fails_no_request, is_quick),
        scenario!(
            restores::controllers_founded_anew_from_a_backup_lose_no_record,
            is_quick,
            is_beyond_kafka
        ),
        scenario!(
            restores::brokers_that_run_on_while_their_controller_is_restored_lose_no_record,
            is_quick,
            is_beyond_kafka
        ),
        scenario!(cuts::a_leader_cut_off_from_all_nodes_loses_nothing),
        scenario!(cuts::a_link_that_flaps_loses_nothing),
        scenario!(
            disks::a_full_disk_refuses_and_recovers,
            is_quick,
            needs_root
        ),
        scenario!(
            disks::a_controller_goes_on_with_a_disk_full_of_records,
            is_quick,
            is_beyond_kafka,
            needs_root
        ),
        scenario!(
            disks::nodes_whose_disks_are_all_full_go_on_once_a_topic_is_deleted,
            is_quick,
            is_beyond_kafka,
            needs_root
        ),
        // Kafka's broker exits instead.
        scenario!(
            disks::a_broker_that_cannot_write_down_its_election_gives_way,
            is_beyond_kafka
        ),
        scenario!(topics::a_topic_deleted_and_made_again_without_a_broker_starts_empty_there),
        scenario!(
            groups::groups_survive_their_coordinator_and_their_members,
            is_quick,
            needs_java
        ),
        scenario!(
            groups::groups_of_librdkafka_survive_their_coordinator_and_their_members,
            needs_librdkafka
        ),
        scenario!(
            groups::a_coordinator_that_comes_back_from_a_stop_of_its_time_coordinates_no_more,
            is_beyond_kafka,
            needs_java
        ),
        scenario!(
            groups::groups_survive_a_rolling_restart,
            is_beyond_kafka,
            needs_java
        ),
        scenario!(
            groups::groups_survive_the_death_of_the_whole_cluster,
            is_beyond_kafka,
            needs_java
        ),
        scenario!(
            groups::members_that_come_and_go_all_the_time_miss_nothing,
            needs_librdkafka
        ),
        scenario!(
            places::committed_offsets_survive_coordinators_that_die_again_and_again,
            is_quick,
            is_beyond_kafka
        ),
        scenario!(
            places::committed_offsets_survive_the_death_of_the_whole_cluster,
            is_beyond_kafka
        ),
        scenario!(
            transactions::transactions_survive_their_coordinator_and_their_producers,
            is_quick
        ),
        scenario!(transactions::transactions_survive_the_death_of_each_coordinator_and_of_a_leader),
        scenario!(
            transactions::transactions_survive_coordinators_and_leaders_that_come_back_from_a_stop
        ),
        scenario!(
            transactions::producers_that_are_killed_suspended_and_replaced_leave_whole_transactions
        ),
        scenario!(transactions::transactions_survive_the_death_of_the_whole_cluster),
        scenario!(
            tiered::tiered_transactions_survive_a_killed_leader_and_the_loss_of_every_disk,
            is_quick,
            is_beyond_kafka
        ),
        scenario!(
            tiered::tiered_transactions_survive_kills_cuts_and_the_loss_of_every_disk,
            is_beyond_kafka,
            needs_java,
            needs_s3
        ),
        scenario!(
            tiered::a_replaced_broker_copies_at_most_a_tenth_of_a_tiered_topic,
            is_beyond_kafka,
            needs_s3
        ),
        scenario!(
            balancer::the_balancer_gives_a_new_broker_its_share,
            is_beyond_kafka,
            needs_root
        ),
        scenario!(
            balancer::the_balancer_finishes_its_moves_after_the_controller_is_killed,
            is_beyond_kafka
        ),
        scenario!(
            balancer::the_balancer_recreates_the_replicas_of_a_dead_broker,
            is_beyond_kafka,
            needs_root
        ),
        scenario!(
            balancer::the_balancer_relieves_a_broker_that_is_fenced_for_a_full_disk,
            is_beyond_kafka,
            needs_root
        ),
        scenario!(
            balancer::the_balancer_spreads_hot_leaders_without_copying,
            is_beyond_kafka,
            needs_root
        ),
        scenario!(
            balancer::the_balancer_lets_kafka_tools_list_and_cancel_its_moves,
            is_beyond_kafka,
            needs_root,
            needs_java
        ),
        scenario!(
            upgrades::a_cluster_is_upgraded_node_by_node_and_loses_nothing,
            is_quick,
            needs_former
        ),
        scenario!(
            sabotage::records_cut_off_every_replica_are_found_missing,
            is_quick
        )
        .expecting(AnomalyKind::Lost),
        scenario!(sabotage::a_batch_altered_in_one_replica_is_found)
            .expecting(AnomalyKind::ReplicasDiffer),
        scenario!(sabotage::commits_that_one_partition_takes_for_aborts_are_found)
            .expecting(AnomalyKind::TransactionLost),
    ]
}

impl Scenario {
    fn expecting(mut self, anomaly: AnomalyKind) -> Self {
        self.expected_anomaly = Some(anomaly);
        self
    }

    /// Runs the scenario.
    ///
    /// # Errors
    /// What went wrong, with the path of the folders and the last log lines of the nodes.
    pub async fn play(&self, target: &ServerInstallation) -> Result<Verdict> {
        let mut run = None;
        let limit = if self.needs_former {
            UPGRADE_AT_MOST
        } else {
            AT_MOST
        };
        let judged = timeout(limit, self.judge(&mut run, target)).await;
        let error = match judged {
            Ok(Ok(verdict)) => {
                if let (Some(run), true) = (&mut run, keeps_all()) {
                    run.keep();
                }
                return Ok(verdict);
            }
            Ok(Err(error)) => format!("{error:#}"),
            Err(_elapsed) => format!("not over after {limit:?}"),
        };
        match run {
            None => bail!(error),
            Some(mut run) => {
                let (tails, dir) = (run.cluster.tails(), run.keep());
                bail!("{error}\nkept in {}\n{tails}", dir.display())
            }
        }
    }

    async fn judge(&self, run: &mut Option<Run>, target: &ServerInstallation) -> Result<Verdict> {
        (self.play)(run, target).await?;
        let Some(run) = run else {
            bail!("the scenario has no run");
        };
        let verdict = run.finish().await?;
        match self.expected_anomaly {
            Some(anomaly) => ensure!(
                verdict.count(&[anomaly]) > 0,
                "the checks did not find {anomaly:?}: {verdict}"
            ),
            None => ensure!(verdict.findings.is_empty(), "{verdict}"),
        }
        Ok(verdict)
    }
}
