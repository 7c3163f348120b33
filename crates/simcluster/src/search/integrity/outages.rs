//! Takes nodes down and starts them, and acts as the operator of a node that refuses to start.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::Address;
use client::admin::DescribedBroker;

use tokio::time::{sleep, timeout};

use super::clients::attempt;
use super::history::OutageKind;
use super::machine::MANIFEST_DELAY;
use super::steps::POLL_INTERVAL;
use super::{DamageSearch, connect};
use crate::cluster::BROKER_PORT;
use crate::node::empty_disk;
use crate::search::file_damage::FileDamage;
use crate::violation::check;

/// A step waits this long for a start or a fencing, which is longer than a broker's session.
const TRANSITION_TIMEOUT: Duration = Duration::from_secs(4);

impl DamageSearch<'_> {
    pub(super) async fn take_down(&mut self, id: i32, kind: OutageKind) {
        let (node, machine) = (self.cluster.node(id), &self.machines[&id]);
        let was_ready = self.ready_brokers().contains(&id);
        if machine.is_damaged_while_running && kind != OutageKind::Stop {
            // Its latest records may be in files that are gone, and the manifest is their only trace.
            sleep(MANIFEST_DELAY).await;
        }
        let is_heard = was_ready
            && self.has_quorum()
            && (kind == OutageKind::Stop || !self.may_lead_quorum(id).await);
        self.check_copies();
        match kind {
            OutageKind::Stop => node.stop().await,
            OutageKind::Kill => node.kill(),
            OutageKind::PowerCut => self.cut_power(id),
        }
        let machine = self.machine(id);
        (
            machine.should_run,
            machine.ready_at,
            machine.is_damaged_while_running,
        ) = (false, None, false);
        if was_ready {
            self.check_copies();
            let is_clean = kind == OutageKind::Stop && node.exit_error().is_none();
            if is_clean {
                self.machine(id).recent.clear();
            }
            self.machine(id).is_count_stored =
                is_heard && (is_clean || self.wait_for_fencing(id).await);
        }
    }

    fn cut_power(&mut self, id: i32) {
        let node = self.cluster.node(id);
        node.cut_power();
        let remaining = self.copies_on(id, &node.disk().files);
        self.machine(id).on_power_cut(&remaining);
        for (index, vanished) in self.scan().into_iter().enumerate() {
            let ledger = &mut self.ledgers[index];
            // Without `flush.messages=1`, no guarantee covers the unsynced records that all their holders have lost.
            let torn = self.machines[&id].torn.iter();
            for record in torn.filter(|it| vanished.contains(&it.offset)) {
                if record.topic == ledger.plan.name && !ledger.plan.is_durable {
                    ledger.forget(record.offset);
                }
            }
        }
    }

    pub(super) fn has_quorum(&self) -> bool {
        let voters = &self.cluster.controller_ids;
        let running = voters.iter().filter(|id| self.machines[id].is_running());
        running.count() * 2 > voters.len()
    }

    async fn may_lead_quorum(&self, id: i32) -> bool {
        if !self.cluster.controller_ids.contains(&id) {
            return false;
        }
        let quorum = attempt("describing the quorum", async {
            Ok(self.admin.describe_quorum().await?)
        });
        quorum.await.is_none_or(|quorum| quorum.leader_id == id)
    }

    /// Returns whether the controller has fenced the broker.
    async fn wait_for_fencing(&self, id: i32) -> bool {
        if !self.has_quorum() {
            return false;
        }
        if self.ready_brokers().is_empty() {
            // No broker is left to ask, so this waits for the session to expire.
            sleep(TRANSITION_TIMEOUT).await;
            return true;
        }
        let is_fenced = |it: &DescribedBroker| it.broker.id == id && it.is_fenced == Some(true);
        let fencing = async {
            while !self
                .admin
                .describe_cluster()
                .await
                .is_ok_and(|it| it.brokers.iter().any(is_fenced))
            {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(TRANSITION_TIMEOUT, Box::pin(fencing)).await.is_ok()
    }

    pub(super) async fn start_all_nodes(&mut self) -> Result<()> {
        let ids: Vec<_> = self.machines.keys().copied().collect();
        self.start_nodes(&ids).await
    }

    pub(super) async fn restart_exited_nodes(&mut self) -> Result<()> {
        if self
            .machines
            .values()
            .any(|it| it.should_run && !it.is_running())
        {
            self.start_nodes(&[]).await?;
        }
        Ok(())
    }

    /// Starts the nodes, and waits a while for all running brokers to serve clients, unless there is no quorum.
    pub(super) async fn start_nodes(&mut self, ids: &[i32]) -> Result<()> {
        for &id in ids {
            let machine = self.machine(id);
            if !std::mem::replace(&mut machine.should_run, true) {
                machine.is_count_stored = false;
                machine.node.start();
            }
        }
        let deadline = simos::now() + TRANSITION_TIMEOUT;
        loop {
            let mut is_starting = false;
            for node in &self.cluster.nodes {
                let machine = &self.machines[&node.id];
                if machine.should_run && !machine.is_running() {
                    self.on_exit(node.id)?;
                }
                let machine = &self.machines[&node.id];
                if machine.should_run
                    && machine.ready_at.is_none()
                    && self.cluster.broker_ids.contains(&node.id)
                {
                    is_starting |= !self.has_quorum() || self.connect_to(node.id).await.is_err();
                }
            }
            if !is_starting || !self.has_quorum() || simos::now() > deadline {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn connect_to(&mut self, id: i32) -> Result<()> {
        let address = Address::new(
            self.cluster.node(id).host.address().to_string(),
            BROKER_PORT,
        );
        let admin = timeout(POLL_INTERVAL * 3, Box::pin(connect(vec![address]))).await??;
        ensure!(
            admin.client().cluster().brokers.contains_key(&id),
            "broker {id} is fenced"
        );
        self.admin = admin;
        self.machine(id).on_ready();
        Ok(())
    }

    /// Only a node with a damaged disk may exit. The operator starts it again; if it refuses, the operator restores the files that
    /// are no part of a partition, and if that does not help either, replaces the disk.
    fn on_exit(&mut self, id: i32) -> Result<()> {
        let (node, machine) = (self.cluster.node(id), self.machine(id));
        let message = node.exit_error().unwrap_or_default();
        check!(
            "no-exit",
            machine.damaged_at.is_some() && !message.is_empty(),
            "node {id} has exited: {message}"
        );
        println!("  node {id} has exited: {message}");
        machine.is_damaged_while_running = false;
        if machine.ready_at.take().is_none() {
            if !machine.backups.is_empty() {
                let files = node.disk().files;
                for (path, backup) in std::mem::take(&mut machine.backups) {
                    FileDamage::revert(&files, &backup, &path).apply(&files)?;
                }
            } else {
                check!(
                    "no-exit",
                    self.may_lose_metadata(id),
                    "node {id} cannot be replaced, and does not start: {message}"
                );
                self.install_empty_disk(id);
            }
        }
        node.start();
        Ok(())
    }

    pub(super) async fn replace_disk(&mut self, id: i32) -> Result<()> {
        if self.may_lose_metadata(id) {
            self.start_other_voters(id).await?;
            self.take_down(id, OutageKind::Kill).await;
            self.install_empty_disk(id);
        }
        Ok(())
    }

    /// The controller always notices the new directory IDs, so this needs none of the limits of other damage.
    fn install_empty_disk(&mut self, id: i32) {
        println!("  node {id} gets an empty disk");
        self.check_copies();
        self.cluster.node(id).replace_disk(empty_disk());
        self.machine(id).snapshots.clear();
        self.on_damaged(id);
    }

    /// M1 covers the loss of a minority of the voters' disks.
    pub(super) fn may_lose_metadata(&mut self, id: i32) -> bool {
        let voters = &self.cluster.controller_ids;
        !voters.contains(&id) || (voters.len() > 1 && *self.fragile_voter.get_or_insert(id) == id)
    }

    /// M4 needs a running voter with the changes that this one is about to lose.
    pub(super) async fn start_other_voters(&mut self, id: i32) -> Result<()> {
        let mut voters = self.cluster.controller_ids.clone();
        if voters.contains(&id) {
            voters.retain(|&other| other != id);
            self.start_nodes(&voters).await?;
        }
        Ok(())
    }
}
