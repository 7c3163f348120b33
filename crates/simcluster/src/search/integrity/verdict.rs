//! The final checks, which compare what the cluster serves and reports with the ledgers and the disks.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::IsolationLevel;
use client::admin::Election;
use client::metadata::Partition;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use tokio::time::sleep;
use types::{Offset, TopicPartition};

use super::DamageSearch;
use super::clients::attempt;
use super::health::HealthReport;
use super::history::OutageKind;
use super::machine::MANIFEST_DELAY;
use super::plan::{TRANSACTIONS_TOPIC, TopicUsage};
use crate::violation::report;

/// Allows for the backoff of a repair that has failed once or twice.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const FIRST_RETRY_BACKOFF: Duration = Duration::from_millis(200);

/// A requirement that does not hold yet: the name of its violation, and the details.
type UnmetRequirement = (&'static str, String);

impl DamageSearch<'_> {
    pub(super) async fn check_outcome(&mut self) -> Result<()> {
        self.reveal_hidden_loss().await?;
        self.start_all_nodes().await?;
        // A process goes on using files that were removed, so only a restart shows what is left of them.
        for &id in &self.cluster.broker_ids {
            if self.machines[&id].is_damaged_while_running {
                self.read().await;
                self.take_down(id, OutageKind::Stop).await;
                self.start_nodes(&[id]).await?;
            }
        }
        // Retention, compaction and the scrubber meet the latest damage.
        sleep(MANIFEST_DELAY).await;
        println!("all nodes run at {:.1} s", simos::now().as_secs_f64());
        self.eventually(async |search| search.find_unaccounted_record().await)
            .await?;
        let mut accepted = Vec::new();
        self.eventually(async |search| search.accept_losses(&mut accepted).await)
            .await?;
        self.read().await;
        self.check_copies();
        Ok(())
    }

    async fn eventually(
        &mut self,
        mut find: impl AsyncFnMut(&mut Self) -> Result<Option<UnmetRequirement>>,
    ) -> Result<()> {
        let (deadline, mut backoff) = (simos::now() + RECOVERY_TIMEOUT, FIRST_RETRY_BACKOFF);
        loop {
            self.start_nodes(&[]).await?;
            let outcome = Box::pin(find(self)).await;
            let unmet = outcome.unwrap_or_else(|error| Some(("recovery", format!("{error:#}"))));
            self.check_copies();
            let Some((invariant, detail)) = unmet else {
                return Ok(());
            };
            if simos::now() > deadline {
                report(
                    invariant,
                    format_args!("after {RECOVERY_TIMEOUT:?}: {detail}"),
                );
            }
            sleep(backoff).await;
            backoff = (backoff * 2).min(RECOVERY_TIMEOUT / 6);
        }
    }

    /// Each record must be served, or else be reported and have no intact copy that could be served.
    async fn find_unaccounted_record(&mut self) -> Result<Option<UnmetRequirement>> {
        ensure!(
            self.ready_brokers() == self.cluster.broker_ids,
            "only the brokers {:?} serve clients",
            self.ready_brokers()
        );
        self.read().await;
        let mut unreadable = Vec::new();
        for (index, partition) in self
            .describe()
            .await
            .context("no metadata")?
            .iter()
            .enumerate()
        {
            unreadable.push((
                self.unreadable_offsets(index, partition).await,
                partition.clone(),
            ));
        }
        let health = self.health().await?;
        self.check_copies();
        self.check_earlier_reports(&health);
        for (index, (offsets, partition)) in unreadable.into_iter().enumerate() {
            let ledger = &self.ledgers[index];
            let name = ledger.plan.name;
            let state = format!(
                "leader {}, ISR {:?}; {}",
                partition.leader, partition.isr, health.summary
            );
            let filter = |keep: &dyn Fn(Offset) -> bool| -> Vec<_> {
                offsets
                    .iter()
                    .copied()
                    .filter(|&offset| keep(offset))
                    .collect()
            };
            let unreported = filter(&|offset| !health.reports(&ledger.partition(), offset));
            let is_intact =
                |offset| (partition.replicas.iter()).any(|&id| self.has_in_log(id, index, offset));

            // Reads may fail anywhere in a damaged range. `accepted-loss` checks its intact records.
            let is_beside_loss = |offset| {
                health.reports_any(&ledger.partition(), |mut range| {
                    range.contains(&offset) && !range.all(is_intact)
                })
            };
            let intact = filter(&|offset| is_intact(offset) && !is_beside_loss(offset));
            let unmet = if !unreported.is_empty() {
                (
                    "unreported-loss",
                    format!("the offsets {unreported:?} of {name} are neither served nor reported"),
                )
            } else if !health.is_offline(&ledger.partition()) && !intact.is_empty() {
                (
                    "intact-unserved",
                    format!(
                        "the offsets {intact:?} of {name} are intact on a replica, but are not served"
                    ),
                )
            } else if self.must_recover(index)
                && let Some(defect) = self.find_defect(index, &partition, &offsets, &health)
            {
                ("self-repair", format!("{name} {defect}"))
            } else {
                continue;
            };
            return Ok(Some((unmet.0, format!("{}; {state}", unmet.1))));
        }
        Ok(None)
    }

    /// R2: the partition needs no operator if fewer than `min.insync.replicas` brokers were affected.
    fn must_recover(&self, index: usize) -> bool {
        let ledger = &self.ledgers[index];
        let brokers = self.cluster.broker_ids.iter().map(|id| &self.machines[id]);
        let affected = brokers
            .filter(|it| it.damaged_at.is_some() || (it.has_lost_power && !ledger.plan.is_durable));
        affected.count() < ledger.min_isr
    }

    fn find_defect(
        &self,
        index: usize,
        partition: &Partition,
        unreadable: &[Offset],
        health: &HealthReport,
    ) -> Option<String> {
        let ledger = &self.ledgers[index];
        if !unreadable.is_empty() {
            return Some(format!("does not serve the offsets {unreadable:?}"));
        }
        let mut missing = health.snapshot.data_loss.missing.iter();
        if partition.isr.len() < partition.replicas.len()
            || missing.any(|range| range.partition == ledger.partition())
        {
            return Some("has not recovered".to_owned());
        }
        partition.replicas.iter().find_map(|&id| {
            let mut lacking = ledger.required_offsets();
            lacking.retain(|&offset| !self.has_in_log(id, index, offset));
            // A fetch does not verify all that the scrubber does.
            (self.plan.has_scrubber && !lacking.is_empty())
                .then(|| format!("lacks the offsets {lacking:?} on broker {id}"))
        })
    }

    /// The operator accepts each reported loss. The rest must then be served, and writes must succeed.
    async fn accept_losses(
        &mut self,
        accepted: &mut Vec<TopicPartition>,
    ) -> Result<Option<UnmetRequirement>> {
        let health = self.health().await?;
        let mut names: Vec<_> = self.ledgers.iter().map(|it| it.partition()).collect();
        names.push(TopicPartition::new(TRANSACTIONS_TOPIC, 0));
        for (index, name) in names.into_iter().enumerate() {
            let is_complete = self.ledgers.get(index).is_some() && self.must_recover(index);
            if is_complete || !health.needs_operator(&name) {
                continue;
            }
            if !accepted.contains(&name) {
                println!(
                    "the operator accepts the loss in {name} at {:.1} s",
                    simos::now().as_secs_f64()
                );
                self.check_copies();
                if let Some(ledger) = self.ledgers.get_mut(index) {
                    let logs: Vec<_> = ledger
                        .replicas
                        .iter()
                        .map(|id| &self.machines[id].copies)
                        .collect();
                    ledger.accept_loss(&logs);
                }
                accepted.push(name.clone());
            }
            let election = async {
                Ok(self
                    .admin
                    .elect_leaders(Election::Unclean, Some(&[name]))
                    .await?)
            };
            attempt("an unclean election", election).await;
        }
        let random = &mut StdRng::seed_from_u64(rand::random());
        for (index, partition) in self
            .describe()
            .await
            .context("no metadata")?
            .iter()
            .enumerate()
        {
            let name = self.ledgers[index].plan.name;
            let state = format!(
                "leader {}, ISR {:?}; {}",
                partition.leader, partition.isr, health.summary
            );
            let is_written = partition.has_leader()
                && attempt("a write", self.write_once(index, partition.leader, random))
                    .await
                    .is_some();
            if !is_written {
                return Ok(Some((
                    "accepted-loss",
                    format!("{name} accepts no writes; {state}"),
                )));
            }
            let mut client = self.client(index);
            let start = attempt("listing offsets", client.earliest_offset(partition.leader)).await;
            let start = start.with_context(|| format!("{name} lists no offsets; {state}"))?;
            let position = client
                .read_to_end(partition.leader, start, IsolationLevel::ReadUncommitted)
                .await;
            if position < client.ledger.end_offset() {
                return Ok(Some((
                    "accepted-loss",
                    format!("a consumer of {name} stops at offset {position}; {state}"),
                )));
            }
            if client.ledger.plan.usage == TopicUsage::CommittedOffsets
                && attempt("fetching offsets", client.fetch_offsets())
                    .await
                    .is_none()
            {
                return Ok(Some((
                    "accepted-loss",
                    format!("the committed offsets are not served; {state}"),
                )));
            }
        }
        Ok(None)
    }

    /// The required offsets that the leader does not serve, even to a consumer that seeks to them.
    async fn unreadable_offsets(&mut self, index: usize, partition: &Partition) -> Vec<Offset> {
        let mut client = self.client(index);
        let (mut unreadable, mut position) = (Vec::new(), 0);
        for offset in client.ledger.required_offsets() {
            if offset >= position && partition.has_leader() {
                position = client
                    .read_to_end(partition.leader, offset, IsolationLevel::ReadUncommitted)
                    .await;
            }
            if offset >= position {
                unreadable.push(offset);
            }
        }
        unreadable
    }
}
