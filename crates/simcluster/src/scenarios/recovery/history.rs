//! A history that the seed draws: normal operation with failures, and up to three disasters.
//!
//! A run ends with the first recovery that gives up records, because a later one may bring them back.

use std::time::Duration;

use anyhow::Result;
use client::OffsetSpec;
use client::admin::Election;
use metadata::backup::MetadataBackup;
use rand::seq::SliceRandom as _;
use rand::{random, random_range, random_ratio};
use simos::SimulatedHost;
use tokio::time::{sleep, timeout};
use tracing::info;
use types::Offset;

use super::steps::{
    CONTROLLER, delete_before, elect_unclean, list_offset, lose_leader_after_append, reported_loss,
    start_in_order, wait_for_recovery,
};
use crate::cluster::SimCluster;
use crate::node::{SimulatedNode, empty_disk};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![random_disasters_lose_no_record_unreported];

/// Epochs come from the clock after a restore, so two restores must not follow each other as fast as a simulation can.
const RESTORE_DURATION_MS: i64 = 600_000;

async fn random_disasters_lose_no_record_unreported() -> Result<()> {
    let mut history = DisasterHistory::start().await?;
    for _ in 0..random_range(1..=3) {
        for _ in 0..random_range(3..20) {
            history.operate().await?;
        }
        let guarantee = history.suffer_disaster().await?;
        history.return_brokers().await;
        let is_lossless = history.check_recovery(guarantee).await?;
        let topic = &history.topic;
        topic.wait_for_full_isr(guarantee).await;
        within(guarantee, 30, async || topic.produce(1).await).await;
        if !is_lossless {
            break;
        }
    }
    for replica in history.topic.describe().await?.replicas {
        history.topic.transfer_leadership(replica).await?;
        history.topic.check_records("R7").await;
    }
    Ok(())
}

struct DisasterHistory {
    cluster: SimCluster,
    topic: TrackedTopic,
    is_durable: bool,
    has_auto_recovery: bool,
    /// The brokers that have run so far.
    joined: Vec<i32>,
    backup_without_topic: MetadataBackup,
    backups: Vec<MetadataBackup>,
    /// The log start offset that all replicas have stored.
    deleted_before: Offset,
    clock_offset_ms: i64,
    damage: HistoryDamage,
}

/// What has happened that justifies a reported loss, or a wait for the operator.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the faults are independent")]
struct HistoryDamage {
    has_lost_disk: bool,
    has_lost_unflushed: bool,
    /// A record may be uncommitted, or a log was emptied and so cannot be compared with a longer one.
    may_diverge: bool,
    /// A deletion of records may not have reached every replica.
    may_have_missed_deletion: bool,
}

impl HistoryDamage {
    fn may_lack_records(&self) -> bool {
        self.has_lost_disk || self.has_lost_unflushed
    }
}

impl DisasterHistory {
    async fn start() -> Result<Self> {
        let (is_durable, has_auto_recovery) = (random_ratio(2, 3), random());
        let controllers = if random_ratio(1, 5) {
            &[7, 8, 9]
        } else {
            CONTROLLER
        };
        let settings = format!("raudal.auto.recovery.enable={has_auto_recovery}");
        let flush = if is_durable {
            ""
        } else {
            super::steps::OPT_OUT
        };
        let configs = format!("min.insync.replicas={} {flush}", random_range(1..=2));
        info!("{settings} {configs}");
        let cluster = SimCluster::new(&[1, 2, 3, 4], controllers, 0, &settings);
        let joined: Vec<_> = (1..=random_range(2..=3)).collect();
        start_in_order(&cluster, &joined).await;
        Ok(Self {
            backup_without_topic: cluster.backup().await?,
            topic: TrackedTopic::create(&cluster, "orders", &joined, &configs).await?,
            backups: vec![cluster.backup().await?],
            cluster,
            is_durable,
            has_auto_recovery,
            joined,
            deleted_before: 0,
            clock_offset_ms: 0,
            damage: HistoryDamage::default(),
        })
    }

    /// One step of normal operation, usually followed by some records.
    async fn operate(&mut self) -> Result<()> {
        self.joined.shuffle(&mut rand::rng());
        let mut all = self.cluster.broker_ids.clone();
        all.shuffle(&mut rand::rng());
        let (running, down): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|&id| self.is_running(id));
        let topic = &self.topic;
        match random_range(0..14) {
            step if (step < 4 && !down.is_empty()) || running.is_empty() => {
                start_in_order(&self.cluster, &down[..1]).await;
                if !self.joined.contains(&down[0]) {
                    self.joined.push(down[0]);
                }
            }
            4 => self.cluster.node(running[0]).kill(),
            5 => self.cluster.node(running[0]).stop().await,
            6 => self.lose_leaders().await,
            7..=9 => {
                let replicas = &self.joined[..self.joined.len().min(random_range(2..=3))];
                attempt(
                    &format!("reassigning to {replicas:?}"),
                    topic.start_reassignment(replicas),
                )
                .await;
            }
            10 => {
                let election =
                    async { Ok(topic.admin.elect_leaders(Election::Preferred, None).await?) };
                attempt("electing the preferred leader", election).await;
            }
            11 => self.delete_records().await,
            12 => self.backups.push(self.cluster.backup().await?),
            _ => sleep(Duration::from_millis(random_range(0..3000))).await,
        }
        if random_ratio(2, 3) {
            let produced = attempt("producing", self.topic.produce(random_range(1..4))).await;
            self.damage.may_diverge |= produced.is_none();
        }
        Ok(())
    }

    fn is_running(&self, id: i32) -> bool {
        self.cluster.node(id).process().is_some()
    }

    /// One leader, or two in a row, die with a record that nobody else has.
    async fn lose_leaders(&mut self) {
        for value in ["earlier", "later"].into_iter().take(random_range(1..=2)) {
            let partition = attempt("finding the leader", self.topic.describe()).await;
            let leader = partition.map(|partition| partition.leader);
            if let Some(leader) = leader.filter(|&id| id >= 0 && self.is_running(id)) {
                self.damage.may_diverge = true;
                let appended =
                    lose_leader_after_append(&self.cluster, &self.topic, leader, value).await;
                info!("appending on broker {leader} alone: {appended:?}");
                sleep(Duration::from_millis(300)).await;
            }
        }
    }

    async fn delete_records(&mut self) {
        let Some(last) = self.topic.acknowledged.borrow().keys().last().copied() else {
            return;
        };
        let start = last + random_range(0..=1);
        self.damage.may_diverge |= start > last;
        let deleted = attempt(
            &format!("deleting before {start}"),
            delete_before(&self.topic, start),
        )
        .await;
        if deleted.is_some() && self.joined.iter().all(|&id| self.is_running(id)) {
            self.deleted_before = start;
        } else {
            self.damage.may_have_missed_deletion = true;
        }
    }

    /// A power cut, a restore or both, sometimes with a lost disk. Returns the guarantee that applies.
    async fn suffer_disaster(&mut self) -> Result<&'static str> {
        let is_restored = random_ratio(3, 5);
        if !is_restored || random_ratio(1, 3) {
            self.cluster.nodes.iter().for_each(SimulatedNode::cut_power);
            self.damage.has_lost_unflushed |= !self.is_durable;
        }
        if is_restored {
            if random_ratio(1, 4) {
                self.advance_clocks();
                self.cluster
                    .restore_backup(&self.backup_without_topic, "")
                    .await?;
                self.return_brokers().await;
            }
            self.advance_clocks();
            let backup = &self.backups[random_range(..self.backups.len())];
            self.cluster.restore_backup(backup, "").await?;
        }
        if random_ratio(1, 6) {
            self.cluster.node(self.joined[0]).replace_disk(empty_disk());
            self.damage.has_lost_disk = true;
        }
        Ok(match (is_restored, self.damage.may_lack_records()) {
            (true, _) => "M9",
            (false, false) => "R3",
            (false, true) => "R4",
        })
    }

    fn advance_clocks(&mut self) {
        self.clock_offset_ms += RESTORE_DURATION_MS;
        for host in self
            .cluster
            .nodes
            .iter()
            .map(|node| node.host)
            .chain([SimulatedHost(0)])
        {
            host.set_clock_offset_ms(self.clock_offset_ms);
        }
    }

    /// The brokers return in any order. Some are killed during their first start, or soon after it.
    async fn return_brokers(&mut self) {
        self.joined.shuffle(&mut rand::rng());
        for &id in &self.joined {
            if random_ratio(1, 4) {
                self.cluster.node(id).start();
                sleep(Duration::from_millis(random_range(0..100))).await;
                self.cluster.node(id).kill();
            }
            start_in_order(&self.cluster, &[id]).await;
            sleep(Duration::from_millis(random_range(0..700))).await;
        }
    }

    /// Checks the outcome once all brokers are back, and elects a leader if necessary. Returns whether nothing was given up.
    async fn check_recovery(&self, guarantee: &str) -> Result<bool> {
        let (topic, damage) = (&self.topic, &self.damage);
        let justified = [
            damage.has_lost_disk.then_some("started on a new disk"),
            damage.has_lost_disk.then_some("may have had the only copy"),
            (damage.may_lack_records() && !self.has_auto_recovery).then_some("unflushed records"),
            damage.may_diverge.then_some("the logs diverge"),
            (damage.may_have_missed_deletion && guarantee == "M9").then_some("deleted records"),
        ];
        let justified: Vec<_> = justified.into_iter().flatten().collect();
        if !wait_for_recovery(guarantee, topic, &justified).await {
            info!("recovered by the operator after {damage:?}");
            elect_unclean(topic).await;
            topic.acknowledged.borrow_mut().clear();
            return Ok(false);
        }
        let reported = reported_loss(&self.cluster).await?;
        info!("recovered automatically; reported loss: {reported:?}");
        if let Some(first) = reported {
            check!(
                guarantee,
                self.has_auto_recovery && damage.may_lack_records(),
                "records from {first} on were given up after {damage:?}"
            );
            topic
                .acknowledged
                .borrow_mut()
                .retain(|&offset, _| offset < first);
        }
        topic.check_records(guarantee).await;
        let start = list_offset(guarantee, topic, OffsetSpec::Earliest).await;
        check!(
            "deletion",
            start >= self.deleted_before,
            "the log starts at {start} after a deletion before {}",
            self.deleted_before
        );
        Ok(reported.is_none())
    }
}

/// Makes a request that may fail or hang, because too many brokers are down.
async fn attempt<T>(action: &str, request: impl Future<Output = Result<T>>) -> Option<T> {
    let outcome = timeout(Duration::from_millis(700), Box::pin(request)).await;
    let outcome = outcome.unwrap_or_else(|elapsed| Err(elapsed.into()));
    info!(
        "{action}: {:?}",
        outcome.as_ref().map(drop).map_err(ToString::to_string)
    );
    outcome.ok()
}
