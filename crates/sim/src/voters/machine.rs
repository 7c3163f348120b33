//! The voters' machines and the links between them.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use controller::simulation::{
    self, DeferredStoreJobs, InProcessLink, SimulatedVolume, SimulatedVoter, VoterLeadership,
};
use rpc::transport::{PeerConnector, in_process};
use storage::disk::FaultDisk;
use storage::disk::fault::DiskFault;
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::timeout;
use types::{ManualClock, NodeId};

use super::plan::VOTERS;
use super::truth::VoterGroundTruth;

/// A disk, and the process that runs on it, if one does.
struct Machine {
    disk: RefCell<FaultDisk>,
    volume: RefCell<SimulatedVolume>,
    /// A snapshot of the volume.
    copy: RefCell<Option<FaultDisk>>,
    process: RefCell<Option<Process>>,
    /// Whether the process may stop: something is wrong with its disk.
    may_stop: Rc<Cell<bool>>,
    starts: Cell<u64>,
}

struct Process {
    voter: Rc<SimulatedVoter>,
    watchers: [JoinHandle<()>; 2],
}

/// All machines.
pub(super) struct VoterCluster {
    pub(super) truth: Rc<VoterGroundTruth>,
    /// Topics that the client is to create.
    pub(super) orders: Semaphore,
    luck: u64,
    errands: Arc<DeferredStoreJobs>,
    machines: Vec<Machine>,
    /// `links[from][to]`.
    links: Vec<Vec<InProcessLink>>,
}

fn index(node: NodeId) -> usize {
    usize::try_from(node.0 - 1).unwrap_or(0)
}

/// All voters' ids.
pub(super) fn nodes() -> impl Iterator<Item = NodeId> {
    (1..=VOTERS).map(NodeId)
}

impl VoterCluster {
    /// Machines that were formatted and never started.
    pub(super) fn new(
        truth: Rc<VoterGroundTruth>,
        luck: u64,
        errands: Arc<DeferredStoreJobs>,
    ) -> Result<Self, String> {
        let machine = |node| {
            let disk = FaultDisk::new(Arc::new(ManualClock::default()));
            let volume = simulation::format(&disk, node, 0)?;
            Ok(Machine {
                copy: RefCell::default(),
                disk: RefCell::new(disk),
                volume: RefCell::new(volume),
                process: RefCell::default(),
                may_stop: Rc::default(),
                starts: Cell::default(),
            })
        };
        let links = || nodes().map(|_| InProcessLink::new(None)).collect();
        Ok(Self {
            truth,
            orders: Semaphore::new(0),
            luck,
            errands,
            machines: nodes().map(machine).collect::<Result<_, String>>()?,
            links: nodes().map(|_| links()).collect(),
        })
    }

    fn machine(&self, node: NodeId) -> &Machine {
        &self.machines[index(node)]
    }

    /// The disk as it is now.
    pub(super) fn disk(&self, node: NodeId) -> FaultDisk {
        self.machine(node).disk.borrow().clone()
    }

    /// From now on the voter may stop by itself.
    pub(super) fn expect_stop(&self, node: NodeId) {
        self.machine(node).may_stop.set(true);
    }

    /// Takes a snapshot of the volume, once the voter has voted: an empty store counts as that of a new voter.
    pub(super) fn copy(&self, node: NodeId) {
        let machine = self.machine(node);
        if self
            .voter(node)
            .is_some_and(|voter| voter.known_leadership().term > 0)
        {
            *machine.copy.borrow_mut() = Some(machine.disk.borrow().copy());
        }
    }

    /// Replaces the volume by its snapshot, if there is one.
    pub(super) fn set_back(&self, node: NodeId, survives: u64) {
        let machine = self.machine(node);
        if let Some(copy) = &*machine.copy.borrow() {
            let disk = copy.copy();
            disk.crash(Some(survives));
            *machine.disk.borrow_mut() = disk;
        }
    }

    /// Replaces the volume by an empty one with another directory id.
    pub(super) fn replace_disk(&self, node: NodeId) {
        let machine = self.machine(node);
        let disk = FaultDisk::new(Arc::new(ManualClock::default()));
        match simulation::format(&disk, node, machine.starts.get()) {
            Ok(volume) => *machine.volume.borrow_mut() = volume,
            Err(error) => self.truth.violated("an empty disk can be formatted", error),
        }
        *machine.disk.borrow_mut() = disk;
        *machine.copy.borrow_mut() = None;
    }

    /// The running process.
    pub(super) fn voter(&self, node: NodeId) -> Option<Rc<SimulatedVoter>> {
        let process = self.machine(node).process.borrow();
        process.as_ref().map(|process| Rc::clone(&process.voter))
    }

    /// Starts the voter, if it does not run.
    pub(super) async fn start(&self, node: NodeId) {
        let machine = self.machine(node);
        if machine.process.borrow().is_some() {
            return;
        }
        machine.may_stop.set(false);
        let start = machine.starts.get() + 1;
        machine.starts.set(start);
        let luck = self.luck ^ (u64::from(node.0.unsigned_abs()) << 32) ^ start;
        let ways: Vec<PeerConnector> = self.links[index(node)]
            .iter()
            .map(InProcessLink::connector)
            .collect();
        let (connector, incoming) = in_process();
        let disk = self.disk(node);
        let volume = machine.volume.borrow().clone();
        let started =
            SimulatedVoter::start(&disk, volume, &ways, incoming, luck, &self.errands).await;
        let voter = match started {
            Ok(voter) => Rc::new(voter),
            Err(error) => {
                return self
                    .truth
                    .violated("each store opens again", format!("{node}: {error}"));
            }
        };
        self.truth.note(node, &"runs");
        for links in &self.links {
            links[index(node)].lead_to(Some(connector.clone()));
        }
        let watchers = [
            self.watch_images(node, &voter),
            self.watch_failure(node, &voter),
        ];
        *machine.process.borrow_mut() = Some(Process { voter, watchers });
    }

    fn watch_images(&self, node: NodeId, voter: &Rc<SimulatedVoter>) -> JoinHandle<()> {
        let (truth, voter) = (Rc::clone(&self.truth), Rc::clone(voter));
        spawn_local(async move {
            let mut offsets = voter.offsets();
            loop {
                offsets.borrow_and_update();
                truth.on_image(node, &voter.image());
                if offsets.changed().await.is_err() {
                    return;
                }
            }
        })
    }

    fn watch_failure(&self, node: NodeId, voter: &Rc<SimulatedVoter>) -> JoinHandle<()> {
        let truth = Rc::clone(&self.truth);
        let may_stop = Rc::clone(&self.machine(node).may_stop);
        let failed = voter.failed();
        spawn_local(async move {
            let reason = failed.await;
            truth.note(node, &format_args!("stops: {reason}"));
            if !may_stop.get() {
                truth.violated("no voter stops by itself", format!("{node}: {reason}"));
            }
        })
    }

    /// Ends the process at once: from now on every call to its disk fails.
    pub(super) async fn end(&self, node: NodeId) {
        self.expect_stop(node);
        let disk = self.disk(node);
        disk.heal();
        disk.plan(None, 0, u64::MAX, DiskFault::Killed);
        let process = self.machine(node).process.borrow_mut().take();
        for links in &self.links {
            links[index(node)].lead_to(None);
        }
        let Some(Process { voter, watchers }) = process else {
            return;
        };
        voter.end().await;
        for watcher in watchers {
            watcher.abort();
        }
        disk.set_capacity(None);
        disk.kill();
        self.truth.note(node, &"is down");
    }

    /// Waits until the voter has stopped by itself, for so long at most.
    pub(super) async fn until_stopped(&self, node: NodeId, at_most: Duration) {
        if let Some(voter) = self.voter(node) {
            let _reason = timeout(at_most, voter.failed()).await;
        }
    }

    /// Cuts what one voter dials to reach another, or makes it whole.
    pub(super) fn cut_way(&self, from: NodeId, to: NodeId, is_cut: bool) {
        self.links[index(from)][index(to)].cut(is_cut);
    }

    /// Cuts both ways between two voters, or makes them whole.
    pub(super) fn cut(&self, one: NodeId, other: NodeId, is_cut: bool) {
        self.cut_way(one, other, is_cut);
        self.cut_way(other, one, is_cut);
    }

    /// Cuts the ways between a voter and all others, or makes them whole.
    pub(super) fn cut_off(&self, node: NodeId, is_cut: bool) {
        for other in nodes().filter(|other| *other != node) {
            self.cut(node, other, is_cut);
        }
    }

    /// Who leads, as far as each running voter knows.
    pub(super) fn reigns(&self) -> Vec<(NodeId, VoterLeadership)> {
        let reign = |node| Some((node, self.voter(node)?.known_leadership()));
        let leaderships: Vec<_> = nodes().filter_map(reign).collect();
        self.truth.on_reigns(&leaderships);
        leaderships
    }

    /// The leader of the highest term.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let leaders = self
            .reigns()
            .into_iter()
            .filter(|(_, leadership)| leadership.is_self);
        let newest = leaders.max_by_key(|(_, leadership)| leadership.term);
        newest.map(|(node, _)| node)
    }
}
