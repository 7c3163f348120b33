//! A second history of the cluster on the same bucket: a clone of all disks, or the original that returns after a take-over.
//!
//! The rival runs the same code as the owner, and changes places with it for each of its steps. The checks protect only the
//! owner, which may delete what the rival's manifest names.

use std::collections::BTreeMap;
use std::mem::{swap, take};

use storage::disk::FaultDisk;
use tiering::RetentionLimits;
use types::{LeaderEpoch, NodeId, TimestampMs};

use super::control::{CONTROLLER, TieringController};
use super::ledger::TieringLedger;
use super::ownership::OWNER_SILENCE_MS;
use super::replica::TieredReplica;
use super::world::TieringWorld;

/// The rival outlives its deletion hold by this time.
const RIVAL_LIFETIME_MS: i64 = 2_000;
/// The owner is idle for this long after the start of a twin, so that it is late to find the twin's marker.
const OWNER_IDLE_MS: i64 = 1_200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RivalKind {
    CloneAtOtherAddresses,
    CloneAtSameAddresses,
    ReturningOriginal,
}

pub(super) struct RivalCluster {
    kind: RivalKind,
    controller: TieringController,
    ledger: TieringLedger,
    /// The disks with their lineages, until the rival starts.
    disks: Vec<(NodeId, FaultDisk, LeaderEpoch)>,
    replicas: BTreeMap<NodeId, TieredReplica>,
    start_ms: TimestampMs,
    /// Whether it has started at the owner's addresses, and may have had the newest marker. It then looks like a restart.
    pub(super) is_twin: bool,
}

impl TieringWorld<'_> {
    /// Takes a snapshot of all disks and of the metadata, which starts now or later.
    pub(super) fn create_rival(&mut self, kind: RivalKind) {
        let mut controller = self.controller.clone();
        controller.proposals.clear();
        if kind == RivalKind::CloneAtOtherAddresses {
            controller.host_prefix = "clone";
        }
        let later_ms = self.later_ms();
        let replicas = self.replicas.iter();
        let disks = replicas.map(|(id, replica)| (*id, replica.disk.copy(), replica.lineage));
        self.rival = Some(RivalCluster {
            kind,
            controller,
            ledger: self.ledger.clone(),
            disks: disks.collect(),
            replicas: BTreeMap::new(),
            start_ms: *self.random.of(&[self.now_ms(), later_ms]),
            is_twin: false,
        });
    }

    /// Starts and stops the rival. The original returns only after the take-over.
    pub(super) fn schedule_rival(&mut self) {
        let (now_ms, newest) = (self.now_ms(), &self.controller.newest);
        let Some(rival) = self.rival.as_mut().filter(|rival| rival.start_ms <= now_ms) else {
            return;
        };
        if rival.disks.is_empty() {
            if now_ms > rival.start_ms.max(self.calm_from_ms) + OWNER_SILENCE_MS + RIVAL_LIFETIME_MS
            {
                self.rival = None;
            }
            return;
        }
        if rival.kind == RivalKind::ReturningOriginal && !newest.generation().owns_ancestors {
            return;
        }
        // The owner commits a marker only when it has written the previous one.
        let [own, inherited] = [newest, &rival.controller.newest]
            .map(|metadata| metadata.marker().map_or(0, |marker| marker.sequence));
        rival.is_twin = rival.kind == RivalKind::CloneAtSameAddresses && own < inherited + 2;
        if rival.is_twin {
            self.has_had_twin = true;
            self.calm_from_ms = self.calm_from_ms.max(now_ms + OWNER_IDLE_MS);
        }
        rival.start_ms = now_ms;
        let (kind, disks) = (rival.kind, take(&mut rival.disks));
        self.count(match kind {
            RivalKind::CloneAtOtherAddresses => "rival: a clone at other addresses",
            RivalKind::CloneAtSameAddresses => "rival: a clone at the same addresses",
            RivalKind::ReturningOriginal => "rival: the original after a take-over",
        });
        self.as_rival(|world| world.start_rival(disks));
    }

    fn start_rival(&mut self, disks: Vec<(NodeId, FaultDisk, LeaderEpoch)>) {
        if self.random.one_in(2) {
            self.say(CONTROLLER, format_args!("* all records expire"));
            self.controller.newest.policy.retention = RetentionLimits::ZERO;
        }
        self.elect();
        for (id, disk, lineage) in disks {
            self.start(id, disk, lineage);
        }
    }

    pub(super) fn is_rival_running(&self) -> bool {
        self.rival
            .as_ref()
            .is_some_and(|rival| rival.disks.is_empty())
    }

    pub(super) fn is_rivals_turn(&mut self) -> bool {
        let twin = self.rival.as_ref().filter(|rival| rival.is_twin);
        twin.is_some_and(|twin| self.now_ms() < twin.start_ms + OWNER_IDLE_MS)
            || (self.is_rival_running() && self.random.one_in(2))
    }

    /// Runs `act` on the rival, which must be running.
    pub(super) fn as_rival(&mut self, act: impl FnOnce(&mut Self)) {
        self.change_places();
        act(self);
        self.change_places();
    }

    fn change_places(&mut self) {
        let rival = self.rival.as_mut().expect("the rival is running");
        swap(&mut self.controller, &mut rival.controller);
        swap(&mut self.ledger, &mut rival.ledger);
        swap(&mut self.replicas, &mut rival.replicas);
        self.is_rival = !self.is_rival;
    }

    /// Whether a twin can stay the owner, because no process of the original has written a marker and would dispute the twin's.
    pub(super) fn is_twin_undisputed(&self) -> bool {
        let parked = self.rival.as_ref().filter(|_| self.is_rival);
        let mut replicas = parked
            .map_or(&self.replicas, |owner| &owner.replicas)
            .values();
        self.has_had_twin && replicas.all(|replica| replica.ownership.marked.is_none())
    }
}
