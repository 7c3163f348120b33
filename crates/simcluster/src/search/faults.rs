//! The kinds of faults, and the limits that keep their combinations within `docs/promises.md`.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use futures_util::future::join_all;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng, RngExt as _, SeedableRng as _};
use rustix::io::Errno;
use simos::{LinkFault, SimulatedHost};
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::sleep;
use tracing::info;

use super::choose_with;
use super::damage::damage_files;
use super::file_damage::DamageKind;
use super::schedule::{FaultSchedule, FaultSequence};
use super::supervisor::NodeSupervisor;
use crate::cluster::{BROKER_PORT, CONTROLLER_PORT, MOVED_CONTROLLER_PORT, SimCluster, rack_of};
use crate::disk::DiskLatency;
use crate::node::{SimulatedNode, empty_disk};
use crate::workloads::TolerableFault;

const OVERLAPPING_COUNT_MAX: usize = 3;
const CLIENTS: SimulatedHost = SimulatedHost(0);
/// Half a minute, two hours, and more than the default retention.
const CLOCK_JUMPS_MS: &[i64] = &[30_000, 2 * 3_600_000, 8 * 24 * 3_600_000];

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum FaultKind {
    /// A quiet period
    None,
    /// A server is killed
    Kill,
    /// A server shuts down in a controlled way
    Stop,
    /// A server is suspended
    Pause,
    /// A machine loses power
    PowerLoss,
    /// All machines lose power; no topic then opts out of durability
    TotalPowerLoss,
    /// A machine returns with an empty disk
    LostDisk,
    /// A node is cut off from one or all other nodes
    Cut,
    /// The same in one direction
    OneWayCut,
    /// A firewall blocks the broker port between a node and one or all others, in one direction
    BlockedPort,
    /// A node's responses do not reach the clients, and their connections are then reset
    LostResponses,
    /// The controllers cannot reach each other
    QuorumLoss,
    /// A node's connections are reset
    Reset,
    /// Packets between a node and one or all others are delayed
    Delay,
    /// All calls of a disk are slow
    SlowDisk,
    /// The syncs of a disk hang
    HangingSync,
    /// All calls of a disk hang
    HangingDisk,
    /// A disk has no free byte
    FullDisk,
    /// Writes or syncs fail with EIO
    FailingDisk,
    /// Bits flip in files of a log directory
    FlippedBit,
    /// Files of a log directory lose their end
    TruncatedFile,
    /// Files or folders of a log directory are removed
    MissingFile,
    /// A wall clock jumps ahead or back
    ClockJump,
    /// Snapshots of one or all disks are started on other machines, whose files name only each other
    Clone,
    /// All servers are killed, and start with new addresses for all controllers
    Move,
}

impl FaultKind {
    /// The guarantee of progress that applies if this is the only fault.
    pub(super) const fn tolerable_as(self) -> Option<TolerableFault> {
        match self {
            Self::Cut
            | Self::OneWayCut
            | Self::BlockedPort
            | Self::HangingSync
            | Self::FullDisk => Some(TolerableFault::SickBroker),
            Self::QuorumLoss => Some(TolerableFault::NoQuorum),
            _ => None,
        }
    }

    const fn can_affect_rack(self) -> bool {
        matches!(
            self,
            Self::Kill
                | Self::Pause
                | Self::Cut
                | Self::OneWayCut
                | Self::BlockedPort
                | Self::Delay
                | Self::HangingSync
                | Self::HangingDisk
        )
    }

    /// R2, R13 and R14 cover these faults on only one machine.
    const fn is_destructive(self) -> bool {
        self.is_damage()
            || matches!(
                self,
                Self::PowerLoss | Self::LostDisk | Self::FailingDisk | Self::ClockJump
            )
    }

    pub(super) const fn is_damage(self) -> bool {
        matches!(
            self,
            Self::FlippedBit | Self::TruncatedFile | Self::MissingFile
        )
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

#[derive(Debug)]
pub(super) struct RandomFaultInjector<'a> {
    cluster: &'a SimCluster,
    supervisor: &'a NodeSupervisor<'a>,
    kinds: &'a [FaultKind],
    has_racks: bool,
    /// The node that gets all destructive faults of the run.
    fragile_node: &'a SimulatedNode,
}

impl<'a> RandomFaultInjector<'a> {
    pub(super) fn new(
        cluster: &'a SimCluster,
        supervisor: &'a NodeSupervisor<'a>,
        kinds: &'a [FaultKind],
        has_racks: bool,
    ) -> Self {
        Self {
            cluster,
            supervisor,
            kinds,
            has_racks,
            fragile_node: random_node(&mut rand::rng(), cluster),
        }
    }

    /// Runs several sequences of random faults at once. All faults have ended when it returns.
    pub(super) async fn inject_overlapping(&self, schedule: &FaultSchedule, period: Duration) {
        let end = simos::now() + period;
        let mut sequences = vec![schedule.sequence()];
        let count = sequences[0].random.random_range(1..=OVERLAPPING_COUNT_MAX);
        sequences.resize_with(count, || schedule.sequence());
        join_all(sequences.iter_mut().map(async |sequence| {
            while simos::now() < end {
                self.inject_next(sequence, end).await;
            }
        }))
        .await;
    }

    async fn inject_next(&self, sequence: &mut FaultSequence<'_>, end: Duration) {
        let random = &mut sequence.random;
        let kind = choose_with(random, self.kinds);
        let node = if kind.is_destructive() {
            self.fragile_node
        } else {
            random_node(random, self.cluster)
        };
        sleep(up_to_ms(random, &[2000])).await;
        // A server rightly exits if it cannot even format its new disk.
        if kind == FaultKind::FullDisk && node.has_replaced_disk.get() {
            return;
        }
        // Some faults are shorter than a broker's session, and some are longer.
        let limits_ms: &[u64] = if kind == FaultKind::Reset {
            &[0]
        } else {
            &[500, 5000, 10_000]
        };
        let duration = up_to_ms(random, limits_ms).min(end.saturating_sub(simos::now()));
        let is_rack = self.has_racks && kind.can_affect_rack() && random.random_ratio(1, 3);
        let scope = if is_rack { "the rack of node" } else { "node" };
        let description = format!("{kind} of {scope} {} for {duration:.1?}", node.id);
        let Some(seed) = sequence.begin(description) else {
            return sleep(duration).await;
        };
        let affected = self.cluster.nodes.iter().filter(|other| {
            other.id == node.id || (is_rack && rack_of(other.id) == rack_of(node.id))
        });
        let seeded = affected.zip(0..).map(|(node, index)| (node, seed ^ index));
        join_all(seeded.map(|(node, seed)| self.inject(kind, node, duration, seed))).await;
    }

    /// Applies the fault, and ends it after `duration`. The seed decides its details, such as the links that break.
    pub(super) async fn inject(
        &self,
        kind: FaultKind,
        node: &SimulatedNode,
        duration: Duration,
        seed: u64,
    ) {
        let random = &mut StdRng::seed_from_u64(seed);
        info!("{kind} of node {} begins", node.id);
        match kind {
            FaultKind::None => sleep(duration).await,
            FaultKind::Kill => self.take_down(node, SimulatedNode::kill, duration).await,
            FaultKind::Stop => self.stop(node, duration).await,
            FaultKind::Pause => pause(node, duration).await,
            FaultKind::PowerLoss => {
                self.take_down(node, SimulatedNode::cut_power, duration)
                    .await;
            }
            FaultKind::TotalPowerLoss => {
                let outage = |node| {
                    self.take_down(
                        node,
                        SimulatedNode::cut_power,
                        duration.mul_f32(random.random()),
                    )
                };
                join_all(self.cluster.nodes.iter().map(outage)).await;
            }
            FaultKind::LostDisk => {
                self.take_down(node, |node| node.replace_disk(empty_disk()), duration)
                    .await;
            }
            FaultKind::Cut => {
                self.break_links(random, node, LinkFault::Cut, duration)
                    .await;
            }
            FaultKind::OneWayCut => {
                self.break_links(random, node, LinkFault::OneWayCut, duration)
                    .await;
            }
            FaultKind::BlockedPort => {
                self.break_links(
                    random,
                    node,
                    |from, to| LinkFault::BlockedPort(from, to, BROKER_PORT),
                    duration,
                )
                .await;
            }
            FaultKind::LostResponses => {
                apply_link_faults(&[LinkFault::OneWayCut(node.host, CLIENTS)], duration).await;
                node.host.reset_connections(CLIENTS);
            }
            FaultKind::QuorumLoss => self.separate_controllers(random, duration).await,
            FaultKind::Reset => self
                .hosts()
                .chain([CLIENTS])
                .for_each(|other| node.host.reset_connections(other)),
            FaultKind::Delay => {
                let mut delays = StdRng::seed_from_u64(random.random());
                let fault =
                    |from, to| LinkFault::Delay(from, to, up_to_ms(&mut delays, &[100, 3000]));
                self.break_links(random, node, fault, duration).await;
            }
            FaultKind::SlowDisk => {
                let (sync, other) = (up_to_ms(random, &[1000]), up_to_ms(random, &[50]));
                delay_disk(node, sync, other, duration).await;
            }
            FaultKind::HangingSync => {
                delay_disk(node, Duration::MAX, Duration::ZERO, duration).await;
            }
            FaultKind::HangingDisk => {
                delay_disk(node, Duration::MAX, Duration::MAX, duration).await;
            }
            FaultKind::FullDisk => fill_disk(node, duration).await,
            FaultKind::FailingDisk => self.fail_disk(random, node, duration).await,
            FaultKind::FlippedBit => self.damage(random, DamageKind::Flip, node, duration).await,
            FaultKind::TruncatedFile => {
                self.damage(random, DamageKind::Truncate, node, duration)
                    .await;
            }
            FaultKind::MissingFile => {
                self.damage(random, DamageKind::Remove, node, duration)
                    .await;
            }
            FaultKind::ClockJump => {
                let offset_ms = choose_with(random, CLOCK_JUMPS_MS) * choose_with(random, &[1, -1]);
                info!("the clock is off by {offset_ms} ms");
                node.host.set_clock_offset_ms(offset_ms);
                sleep(duration).await;
                node.host.set_clock_offset_ms(0);
            }
            FaultKind::Clone => self.run_clone(random, node, duration).await,
            FaultKind::Move => {
                self.cluster.move_controllers();
                let outage = |node| {
                    self.take_down(node, SimulatedNode::kill, duration.mul_f32(random.random()))
                };
                join_all(self.cluster.nodes.iter().map(outage)).await;
            }
        }
        info!("{kind} of node {} ends", node.id);
    }

    async fn take_down(&self, node: &SimulatedNode, fault: fn(&SimulatedNode), duration: Duration) {
        fault(node);
        self.supervisor.keep_down(node, sleep(duration)).await;
    }

    async fn run_clone(&self, random: &mut StdRng, node: &SimulatedNode, duration: Duration) {
        let clone = self.cluster.copy(&self.cluster.controller_ids);
        if random.random() {
            clone.node(node.id).start();
        } else {
            clone.nodes.iter().for_each(SimulatedNode::start);
        }
        sleep(duration).await;
        clone.nodes.iter().for_each(SimulatedNode::kill);
    }

    async fn stop(&self, node: &SimulatedNode, duration: Duration) {
        let outage = async {
            tokio::join!(node.stop(), sleep(duration));
        };
        self.supervisor.keep_down(node, outage).await;
    }

    async fn break_links(
        &self,
        random: &mut StdRng,
        node: &SimulatedNode,
        mut fault: impl FnMut(SimulatedHost, SimulatedHost) -> LinkFault,
        duration: Duration,
    ) {
        let mut peers: Vec<_> = self.hosts().filter(|&host| host != node.host).collect();
        if random.random() {
            peers = vec![choose_with(random, &peers)];
        }
        let is_outgoing = random.random();
        let directed = |peer| {
            if is_outgoing {
                fault(node.host, peer)
            } else {
                fault(peer, node.host)
            }
        };
        apply_link_faults(
            &peers.into_iter().map(directed).collect::<Vec<_>>(),
            duration,
        )
        .await;
    }

    /// In half of the cases, the other nodes cannot reach the controllers either.
    async fn separate_controllers(&self, random: &mut StdRng, duration: Duration) {
        let controllers: Vec<_> = self
            .cluster
            .controller_ids
            .iter()
            .map(|&id| self.cluster.node(id).host)
            .collect();
        let callers = if random.random() {
            self.hosts().collect()
        } else {
            controllers.clone()
        };
        let mut faults = Vec::new();
        for from in callers {
            for &to in controllers.iter().filter(|&&to| to != from) {
                let ports = [CONTROLLER_PORT, MOVED_CONTROLLER_PORT];
                faults.extend(ports.map(|port| LinkFault::BlockedPort(from, to, port)));
            }
        }
        apply_link_faults(&faults, duration).await;
    }

    async fn fail_disk(&self, random: &mut StdRng, node: &SimulatedNode, duration: Duration) {
        let files = node.disk().files;
        let operation = choose_with(
            random,
            &[
                DiskOperation::Write,
                DiskOperation::Sync,
                DiskOperation::SyncDir,
                DiskOperation::SyncFileSystem,
            ],
        );
        let (skipped, failed) = (
            random.random_range(0..5),
            choose_with(random, &[1, u64::MAX]),
        );
        info!("after {skipped} calls of {operation:?}, {failed} fail");
        self.supervisor.allow_failure(node);
        files.plan(
            Some(operation),
            skipped,
            failed,
            DiskFault::Errno(Errno::IO.raw_os_error()),
        );
        sleep(duration).await;
        files.heal();
    }

    /// Bits also flip while the server runs. Files shrink or vanish while it is down, as in the repair of a file system.
    async fn damage(
        &self,
        random: &mut StdRng,
        kind: DamageKind,
        node: &SimulatedNode,
        duration: Duration,
    ) {
        let outage = async {
            match kind {
                DamageKind::Flip if random.random() => {}
                _ if random.random() => node.kill(),
                _ => node.stop().await,
            }
            damage_files(random, node, kind);
            sleep(duration).await;
        };
        self.supervisor.keep_down(node, outage).await;
    }

    fn hosts(&self) -> impl Iterator<Item = SimulatedHost> {
        self.cluster.nodes.iter().map(|node| node.host)
    }
}

async fn pause(node: &SimulatedNode, duration: Duration) {
    if let Some(process) = node.process() {
        process.pause();
        sleep(duration).await;
        process.resume();
    }
}

pub(super) async fn apply_link_faults(faults: &[LinkFault], duration: Duration) {
    info!("adding {faults:?}");
    faults.iter().copied().for_each(simos::add_link_fault);
    sleep(duration).await;
    simos::remove_link_faults(|fault| faults.contains(fault));
}

async fn delay_disk(node: &SimulatedNode, sync: Duration, other: Duration, duration: Duration) {
    let disk = node.disk();
    disk.set_latency(DiskLatency { sync, other });
    sleep(duration).await;
    disk.set_latency(DiskLatency::HEALTHY);
}

async fn fill_disk(node: &SimulatedNode, duration: Duration) {
    let disk = node.disk();
    disk.set_free_bytes(Some(0));
    sleep(duration).await;
    disk.set_free_bytes(None);
}

fn random_node<'a>(random: &mut impl Rng, cluster: &'a SimCluster) -> &'a SimulatedNode {
    cluster
        .nodes
        .iter()
        .choose(random)
        .expect("a cluster has nodes")
}

/// A random duration up to one of the limits.
fn up_to_ms(random: &mut StdRng, limits_ms: &[u64]) -> Duration {
    let limit_ms = choose_with(random, limits_ms);
    Duration::from_millis(random.random_range(0..=limit_ms))
}
