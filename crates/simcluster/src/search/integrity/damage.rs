//! Applies damage, and keeps the history away from the losses that nobody can detect.
//!
//! - A manifest does not list the last second before a kill. If the manifest is lost too, only a controller that has
//!   stored its count knows better (ADR 40). Such a loss needs another replica that has the records, and that replica
//!   returns before the next write.
//! - Only one of three voters may lose metadata (M1).
//! - A broker cannot know of damage before it has read the file. So a reassignment, which deletes replicas, begins only
//!   after a pass of the scrubber, and the partition's records are not damaged until it is complete.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use tokio::time::sleep;

use super::DamageSearch;
use super::clients::attempt;
use super::history::OutageKind;
use super::machine::MANIFEST_DELAY;
use super::segments::StoredRecord;
use crate::search::file_damage::{DamageKind, DamageTarget, FileDamage};

/// The scrubber's pause, its pass, and a heartbeat that reports what it has found.
const SCRUB_TIME: Duration = Duration::from_millis(1800);
/// A broker that has returned meets the leaders of its partitions within this time.
const HANDSHAKE_TIME: Duration = Duration::from_millis(1500);

impl DamageSearch<'_> {
    /// The same seed damages the same place in replicas whose files are alike.
    pub(super) async fn damage(
        &mut self,
        id: i32,
        choice: (DamageTarget, DamageKind),
        seed: u64,
    ) -> Result<()> {
        let (machine, random) = (&self.machines[&id], &mut StdRng::seed_from_u64(seed));
        if machine.is_running() && !machine.recent.is_empty() {
            sleep(MANIFEST_DELAY).await;
        }
        let (files, earlier) = (
            machine.node.disk().files,
            machine.snapshots.choose(&mut rand::rng()),
        );
        let mut log_dirs = machine
            .log_dirs
            .sample(&mut rand::rng(), machine.log_dirs.len());
        match log_dirs
            .find_map(|log_dir| FileDamage::draw(random, choice, &files, log_dir, earlier))
        {
            Some(damage) => self.try_damage(id, &damage).await,
            None => Ok(()),
        }
    }

    async fn try_damage(&mut self, id: i32, damage: &FileDamage) -> Result<()> {
        let touches = |name| {
            let mut log_dirs = self.machines[&id].log_dirs.iter();
            log_dirs.any(|log_dir| damage.touches(&log_dir.join(name)))
        };
        // Whatever affects the whole directory includes `meta.properties`, even before there is a manifest.
        let (touches_manifest, touches_quorum) = (
            touches("manifest") || touches("meta.properties"),
            touches("quorum"),
        );
        if self.has_hidden_loss || (touches_quorum && !self.may_lose_metadata(id)) {
            println!("  not applied, because no guarantee would cover it: {damage}");
            return Ok(());
        }
        if touches_quorum {
            self.take_down(id, OutageKind::Kill).await;
            self.start_other_voters(id).await?;
        }
        if !self.moving.is_empty()
            && attempt("listing reassignments", self.check_no_reassignment())
                .await
                .is_some()
        {
            sleep(HANDSHAKE_TIME).await;
            self.moving.clear();
            self.describe().await;
        }
        self.check_copies();
        let (files, is_running) = (
            self.cluster.node(id).disk().files,
            self.machines[&id].is_running(),
        );
        let trial = files.copy();
        damage.apply(&trial)?;
        let remaining = self.copies_on(id, &trial);
        let machine = &self.machines[&id];
        let mut lost: BTreeSet<_> = machine.copies.keys().copied().collect();
        lost.retain(|record| !remaining.contains_key(record));
        // A running broker stops cleanly after damage to its manifest, so the controller then stores the count.
        let is_count_stored = machine.is_count_stored || (is_running && self.has_quorum());
        let hidden: Vec<_> =
            if (touches_manifest || machine.has_damaged_manifest) && !is_count_stored {
                lost.union(&machine.destroyed).collect()
            } else {
                lost.iter()
                    .filter(|it| machine.recent.contains_key(it))
                    .collect()
            };
        if !hidden
            .iter()
            .all(|record| self.has_other_holder(id, record))
            || lost.iter().any(|record| self.moving.contains(record.topic))
        {
            println!("  not applied, because nobody could detect it in time: {damage}");
            return Ok(());
        }
        println!(
            "  {damage}{}",
            if is_running { ", while it runs" } else { "" }
        );
        self.has_hidden_loss = !hidden.is_empty();
        let machine = self.machine(id);
        for log_dir in &machine.log_dirs {
            for path in ["meta.properties", "quorum"].map(|name| log_dir.join(name)) {
                if damage.touches(&path) {
                    machine.backups.entry(path).or_insert_with(|| files.copy());
                }
            }
        }
        damage.apply(&files)?;
        machine.destroyed.extend(lost);
        machine.has_damaged_manifest |= touches_manifest;
        machine.is_damaged_while_running |= is_running;
        self.on_damaged(id);
        if is_running && touches_manifest {
            self.take_down(id, OutageKind::Stop).await;
        }
        Ok(())
    }

    /// The copies that have just vanished were not removed by the product.
    pub(super) fn on_damaged(&mut self, id: i32) {
        self.machine(id).damaged_at = Some(simos::now());
        self.reported.retain(|&(broker, ..)| broker != id);
        self.scan();
    }

    fn has_other_holder(&self, id: i32, record: &StoredRecord) -> bool {
        let ledger = self.ledgers.iter().find(|it| it.plan.name == record.topic);
        let replicas = ledger.map_or(&self.cluster.broker_ids, |ledger| &ledger.replicas);
        replicas
            .iter()
            .any(|other| *other != id && self.machines[other].has_in_log(record))
    }

    pub(super) async fn reveal_hidden_loss(&mut self) -> Result<()> {
        if std::mem::take(&mut self.has_hidden_loss) {
            self.start_all_nodes().await?;
            sleep(HANDSHAKE_TIME).await;
        }
        Ok(())
    }

    /// Lets the scrubbers read the topic's damaged replicas. Returns `false` if the run has no scrubber for that.
    pub(super) async fn wait_until_damage_is_detectable(&mut self, topic: &str) -> Result<bool> {
        let mut damaged = self.cluster.broker_ids.clone();
        damaged.retain(|id| {
            self.machines[id]
                .destroyed
                .iter()
                .any(|it| it.topic == topic)
        });
        if damaged.is_empty() {
            return Ok(true);
        }
        if self.plan.has_scrubber {
            self.start_nodes(&damaged).await?;
            sleep(SCRUB_TIME).await;
        }
        let ready = self.ready_brokers();
        Ok(self.plan.has_scrubber && damaged.iter().all(|id| ready.contains(id)))
    }
}
