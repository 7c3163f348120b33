//! Executes the steps of clients and of the operator.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::IsolationLevel;
use client::admin::Election;
use client::metadata::Partition;
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use simos::LinkFault;
use tokio::time::sleep;

use super::DamageSearch;
use super::clients::{PartitionClient, attempt, draw_key};
use super::history::{HistoryStep, OutageKind};
use super::machine::MANIFEST_DELAY;
use super::plan::TopicUsage;
use super::segments::RecordContent;
use crate::cluster::{BROKER_PORT, heal_links};
use crate::search::choose_with;
use crate::topic::only_result;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl DamageSearch<'_> {
    pub(super) async fn execute(&mut self, step: HistoryStep, random: &mut StdRng) -> Result<()> {
        self.restart_exited_nodes().await?;
        let is_harmless = matches!(
            step,
            HistoryStep::Read | HistoryStep::Wait | HistoryStep::Start(_)
        );
        if !is_harmless && !step.is_damage() {
            self.reveal_hidden_loss().await?;
        }
        match step {
            HistoryStep::Write => self.write(random).await,
            HistoryStep::Read => self.read().await,
            HistoryStep::DeleteRecords => self.delete_records(random).await,
            HistoryStep::Wait => sleep(MANIFEST_DELAY).await,
            HistoryStep::CheckHealth => self.check_reports_persist().await,
            HistoryStep::Snapshot(id) => {
                // A coordinator that is reverted into the end of a transaction writes its marker again as soon as it starts.
                sleep(POLL_INTERVAL).await;
                let copy = self.cluster.node(id).disk().files.copy();
                self.machine(id).snapshots.push(copy);
            }
            HistoryStep::TakeDown(id, kind) => self.take_down(id, kind).await,
            HistoryStep::Start(id) => self.start_nodes(&[id]).await?,
            HistoryStep::StartAll => self.start_all_nodes().await?,
            HistoryStep::LoseUncommittedTail(id) => self.lose_uncommitted_tail(id, random).await,
            HistoryStep::Elect(id) => self.elect(id).await,
            HistoryStep::Reassign => self.reassign(random).await?,
            HistoryStep::ReplaceDisk(id) => self.replace_disk(id).await?,
            HistoryStep::Damage(id, target, kind, seed) => {
                self.damage(id, (target, kind), seed.into()).await?;
            }
        }
        self.check_copies();
        Ok(())
    }

    pub(super) fn client(&mut self, index: usize) -> PartitionClient<'_> {
        PartitionClient {
            cluster: self.cluster,
            admin: &self.admin,
            ledger: &mut self.ledgers[index],
        }
    }

    /// The partitions whose leaders run, with the indexes of their ledgers.
    async fn online_partitions(&mut self) -> Vec<(usize, Partition)> {
        let partitions = self.describe().await.unwrap_or_default().into_iter();
        let ready = self.ready_brokers();
        let online = partitions
            .enumerate()
            .filter(|(_, it)| ready.contains(&it.leader));
        online.collect()
    }

    async fn write(&mut self, random: &mut StdRng) {
        for (index, partition) in self.online_partitions().await {
            let count = match self.ledgers[index].plan.usage {
                TopicUsage::Transactional => random.random_range(1..=2),
                _ => random.random_range(2..=5),
            };
            for _ in 0..count {
                let written = self.write_once(index, partition.leader, random);
                if attempt("a write", written).await.is_none() {
                    break;
                }
            }
        }
    }

    /// Writes a batch, a transaction or an offset commit.
    pub(super) async fn write_once(
        &mut self,
        index: usize,
        leader: i32,
        random: &mut StdRng,
    ) -> Result<()> {
        let keys: Vec<_> = (0..random.random_range(1..=2))
            .map(|_| draw_key(random))
            .collect();
        match self.ledgers[index].plan.usage {
            TopicUsage::Transactional => {
                self.client(index)
                    .transact(leader, &keys, random.random())
                    .await
            }
            TopicUsage::CommittedOffsets => {
                let partition = self.ledgers[0].partition();
                let number = self
                    .client(index)
                    .commit_offset(&keys[0], partition)
                    .await?;
                self.on_offset_committed(index, number);
                Ok(())
            }
            _ => self.client(index).produce(leader, &keys, -1).await,
        }
    }

    /// The response to a commit does not have the offset of its record, but the segment files do.
    fn on_offset_committed(&mut self, index: usize, number: u32) {
        self.check_copies();
        let wanted = (
            self.ledgers[index].plan.name,
            RecordContent::Numbered(number),
        );
        let stored = self.machines.values().flat_map(|it| it.copies.keys());
        // A retry writes the commit again, and the last attempt is the one that was acknowledged.
        let attempts = stored.filter(|record| (record.topic, record.content) == wanted);
        if let Some(record) = attempts.max_by_key(|it| (it.leader_epoch, it.offset)) {
            self.ledgers[index].on_acknowledged(number, record.offset);
        }
    }

    pub(super) async fn read(&mut self) {
        for (index, partition) in self.online_partitions().await {
            let (ready, has_hidden_loss) = (self.ready_brokers(), self.has_hidden_loss);
            let mut client = self.client(index);
            // A coordinator that cannot know of its loss yet returns older offsets, where a consumer of a log would wait.
            if client.ledger.plan.usage == TopicUsage::CommittedOffsets && !has_hidden_loss {
                attempt("fetching offsets", client.fetch_offsets()).await;
            }
            let earliest = client.earliest_offset(partition.leader);
            let Some(start) = attempt("listing offsets", earliest).await else {
                continue;
            };
            for &broker in partition.replicas.iter().filter(|id| ready.contains(id)) {
                client
                    .read_to_end(broker, start, IsolationLevel::ReadCommitted)
                    .await;
            }
        }
    }

    async fn delete_records(&mut self, random: &mut StdRng) {
        for (index, _) in self.online_partitions().await {
            let ledger = &mut self.ledgers[index];
            // A log that starts just behind an epoch's first record no longer shows where that epoch began.
            let anywhere = random.random_range(0..=ledger.end_offset());
            let behind_epoch_start = ledger.end_offset().min(ledger.latest_epoch_start() + 1);
            let start = choose_with(random, &[anywhere, behind_epoch_start, behind_epoch_start]);
            if ledger.plan.usage == TopicUsage::Trimmed && start > ledger.deleted_before {
                ledger.deleted_before = start;
                let order = [(ledger.partition(), ledger.deleted_before)];
                println!("  before offset {}", ledger.deleted_before);
                attempt("DeleteRecords", async {
                    Ok(self.admin.delete_records(&order).await?)
                })
                .await;
            }
        }
    }

    async fn lose_uncommitted_tail(&mut self, id: i32, random: &mut StdRng) {
        let mut led = self.online_partitions().await;
        led.retain(|(index, partition)| {
            let usage = self.ledgers[*index].plan.usage;
            partition.leader == id
                && partition.isr.len() > 1
                && usage != TopicUsage::CommittedOffsets
        });
        self.cluster
            .break_links(id, |from, to| LinkFault::BlockedPort(from, to, BROKER_PORT));
        for (index, _) in led {
            for _ in 0..random.random_range(2..=4) {
                let keys = [draw_key(random), draw_key(random)];
                attempt("a write", self.client(index).produce(id, &keys, 1)).await;
            }
        }
        self.take_down(id, OutageKind::Kill).await;
        for other in &self.cluster.nodes {
            self.cluster.node(id).host.reset_connections(other.host);
        }
        heal_links();
    }

    async fn elect(&mut self, id: i32) {
        for (index, partition) in self.online_partitions().await {
            let (ledger, mut replicas) = (&self.ledgers[index], partition.replicas);
            if partition.leader == id
                || !replicas.contains(&id)
                || self.moving.contains(ledger.plan.name)
            {
                continue;
            }
            replicas.sort_by_key(|&other| other != id);
            let name = [ledger.partition()];
            let election = async {
                let order = [(ledger.partition(), Some(replicas))];
                only_result(self.admin.alter_reassignments(&order).await?)?;
                // A broker that has just started needs a moment to join the ISR.
                while only_result(
                    self.admin
                        .elect_leaders(Election::Preferred, Some(&name))
                        .await?,
                )
                .is_err()
                {
                    sleep(POLL_INTERVAL * 3).await;
                }
                sleep(POLL_INTERVAL).await;
                Ok(())
            };
            attempt("an election", election).await;
        }
    }

    async fn reassign(&mut self, random: &mut StdRng) -> Result<()> {
        let index = random.random_range(..self.ledgers.len());
        let mut replicas = self.cluster.broker_ids.clone();
        replicas.shuffle(random);
        replicas.truncate(choose_with(random, &[1, 2, 2, 3, 3]));
        let name = self.ledgers[index].plan.name;
        if !self.wait_until_damage_is_detectable(name).await? || self.describe().await.is_none() {
            return Ok(());
        }
        println!("  {name} to {replicas:?}");
        let ledger = &mut self.ledgers[index];
        ledger.min_isr = ledger.min_isr.min(replicas.len());
        self.moving.insert(name);
        let order = [(ledger.partition(), Some(replicas))];
        let reassignment = async {
            only_result(self.admin.alter_reassignments(&order).await?)?;
            while self.check_no_reassignment().await.is_err() {
                sleep(POLL_INTERVAL).await;
            }
            // The removed replicas learn of it, and delete their logs.
            sleep(POLL_INTERVAL * 2).await;
            Ok(())
        };
        if attempt("a reassignment", reassignment).await.is_some() {
            self.moving.clear();
        }
        self.describe().await;
        Ok(())
    }

    pub(super) async fn check_no_reassignment(&self) -> Result<()> {
        let ongoing = self.admin.list_reassignments(None).await?;
        ensure!(ongoing.is_empty(), "{ongoing:?}");
        Ok(())
    }
}
