//! The mirror's processes, and the faults that affect only them.

use std::cell::RefCell;
use std::time::Duration;

use mirror::settings::FlowConfig;
use rand::{random, random_range};
use simos::LinkFault;
use tokio::time::sleep;
use tracing::info;

use crate::mirrored_clusters::{MIRROR_HOST, MirroredCluster, spawn_mirror};
use crate::search::choose;
use crate::workloads::client_process::{APPLICATION_HOST, ClientProcess, sleep_ms};

pub(super) struct MirrorProcesses<'a> {
    flows: &'a [FlowConfig],
    clusters: &'a [MirroredCluster; 2],
    /// At most two, oldest first.
    running: RefCell<Vec<ClientProcess>>,
    paused: RefCell<Vec<ClientProcess>>,
}

impl<'a> MirrorProcesses<'a> {
    pub(super) fn new(flows: &'a [FlowConfig], clusters: &'a [MirroredCluster; 2]) -> Self {
        Self {
            flows,
            clusters,
            running: RefCell::default(),
            paused: RefCell::default(),
        }
    }

    /// Starts another process, and kills the oldest one if there are three.
    pub(super) fn start(&self) {
        let mut running = self.running.borrow_mut();
        let host = choose(&[APPLICATION_HOST, MIRROR_HOST, MIRROR_HOST]);
        running.push(spawn_mirror(host, self.flows));
        if running.len() > 2 {
            running.remove(0);
        }
    }

    /// Stops the running processes cleanly. Both clusters must be healthy.
    pub(super) async fn stop(&self) {
        info!("stopping the mirrors");
        for mirror in self.running.take() {
            mirror.stop().await;
        }
    }

    /// Pauses all processes until [`Self::resume`], and starts their successor.
    pub(super) fn pause(&self) {
        for mirror in self.running.take() {
            info!("pausing the mirror {:?}", mirror.process);
            mirror.process.pause();
            self.paused.borrow_mut().push(mirror);
        }
        self.start();
    }

    /// The paused processes continue beside their successor, and do not know that it has taken over.
    pub(super) fn resume(&self) {
        for mirror in self.paused.take() {
            info!("resuming the mirror {:?}", mirror.process);
            mirror.process.resume();
            self.running.borrow_mut().insert(0, mirror);
        }
    }

    /// Causes up to two faults, one after the other.
    pub(super) async fn disturb(&self, period: Duration) {
        for _ in 0..random_range(0..=2) {
            let duration = period.mul_f32(random()) / 2;
            sleep(period / 2 - duration).await;
            match random_range(0..7) {
                0 => {
                    info!("killing the mirrors");
                    self.running.take();
                    self.start();
                }
                1 => self.start(),
                2 => {
                    self.pause();
                    // After 8 s, the successor takes over.
                    sleep_ms(if random() { 0..3000 } else { 8000..10_000 }).await;
                    self.resume();
                }
                _ => self.break_links(duration).await,
            }
        }
    }

    /// Delays or drops the requests to one cluster, or its responses.
    pub(super) async fn break_links(&self, duration: Duration) {
        let nodes = &self.clusters[random_range(0..2)].cluster.nodes;
        let (kind, delay) = (
            random_range(0..4),
            Duration::from_millis(random_range(0..4000)),
        );
        let faults = Vec::from_iter(nodes.iter().map(|node| match kind {
            0 => LinkFault::Delay(MIRROR_HOST, node.host, delay),
            1 => LinkFault::Delay(node.host, MIRROR_HOST, delay),
            2 => LinkFault::OneWayCut(MIRROR_HOST, node.host),
            _ => LinkFault::OneWayCut(node.host, MIRROR_HOST),
        }));
        crate::search::faults::apply_link_faults(&faults, duration).await;
        if random() {
            nodes
                .iter()
                .for_each(|node| node.host.reset_connections(MIRROR_HOST));
        }
    }
}
