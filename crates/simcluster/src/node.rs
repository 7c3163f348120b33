//! One machine with its disk, and the server process on it.

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use config::Properties;
use config::server::{ServerConfig, StartupContext};
use simos::{SimulatedHost, SimulatedProcess};
use storage::LogDeps;
use storage::disk::{Disk as _, FaultDisk};
use tokio_util::sync::CancellationToken;
use tracing::info;
use types::{Clock, SystemClock, TimestampMs};

use crate::disk::SimulatedDisk;
use crate::violation::within;

/// The mount point of the disk. It cannot be created on the real machine, so code that bypasses `Disk` writes nothing.
pub(crate) const MOUNT_POINT: &str = "/proc/simulated";
pub(crate) const LOG_DIR: &str = "/proc/simulated/data";

#[derive(Debug)]
pub(crate) struct SimulatedNode {
    pub(crate) id: i32,
    pub(crate) host: SimulatedHost,
    /// The configuration for the next start.
    pub(crate) properties: RefCell<Properties>,
    pub(crate) has_replaced_disk: Cell<bool>,
    pub(crate) has_damaged_files: Cell<bool>,
    has_lost_power: Cell<bool>,
    disk: RefCell<SimulatedDisk>,
    server: RefCell<Option<ServerProcess>>,
}

#[derive(Debug)]
struct ServerProcess {
    process: SimulatedProcess,
    stop: CancellationToken,
    error: Arc<OnceLock<String>>,
    has_failed_replay: Arc<AtomicBool>,
}

impl SimulatedNode {
    pub(crate) fn new(id: i32, host: SimulatedHost, properties: Properties) -> Self {
        let disk = RefCell::new(SimulatedDisk::new(empty_disk()));
        Self {
            id,
            host,
            properties: RefCell::new(properties),
            has_replaced_disk: Cell::new(false),
            has_damaged_files: Cell::new(false),
            has_lost_power: Cell::new(false),
            disk,
            server: RefCell::default(),
        }
    }

    pub(crate) fn disk(&self) -> SimulatedDisk {
        self.disk.borrow().clone()
    }

    pub(crate) fn config(&self) -> ServerConfig {
        let context = StartupContext {
            host_name: self.host.address().to_string(),
            has_file: true,
        };
        ServerConfig::new(self.properties.borrow().clone(), &context)
            .expect("a valid configuration")
    }

    pub(crate) fn deps(&self) -> LogDeps {
        LogDeps {
            disk: Arc::new(self.disk()),
            clock: Arc::new(HostClock::default()),
        }
    }

    /// The server's process, unless it has ended.
    pub(crate) fn process(&self) -> Option<SimulatedProcess> {
        Some(self.server.borrow().as_ref()?.process).filter(|process| process.is_alive())
    }

    /// The message with which the server has exited by itself.
    pub(crate) fn exit_error(&self) -> Option<String> {
        self.server.borrow().as_ref()?.error.get().cloned()
    }

    /// Whether the server has rightly exited, because a replay of its journal has found no room (ADR 41).
    pub(crate) fn has_failed_replay(&self) -> bool {
        let server = self.server.borrow();
        (server.as_ref()).is_some_and(|server| server.has_failed_replay.load(Ordering::Relaxed))
    }

    /// Starts the server unless it runs, and does not wait for it.
    pub(crate) fn start(&self) {
        if self.process().is_some() {
            return;
        }
        info!("starting node {}", self.id);
        self.disk().files.kill();
        let (config, deps) = (self.config(), self.deps());
        let (stop, error) = (CancellationToken::new(), Arc::<OnceLock<_>>::default());
        let (stopped, exit_error) = (stop.clone().cancelled_owned(), Arc::clone(&error));
        let (has_lost_power, disk) = (self.has_lost_power.get(), self.disk());
        let has_failed_replay = Arc::<AtomicBool>::default();
        let replay_flag = Arc::clone(&has_failed_replay);
        let process = self.host.spawn(move || {
            if let Err(failure) = block_on(raudal::run_simulated_node(config, deps, stopped)) {
                let message = exit_error.get_or_init(|| failure.to_string());
                let is_offline = message == "all log directories are offline";
                replay_flag.store(
                    is_offline && has_lost_power && disk.has_quota(),
                    Ordering::Relaxed,
                );
                info!("the server exits: {message}");
            }
        });
        self.server.replace(Some(ServerProcess {
            process,
            stop,
            error,
            has_failed_replay,
        }));
    }

    /// Begins a controlled shutdown.
    pub(crate) fn terminate(&self) {
        info!("stopping node {}", self.id);
        if let Some(server) = &*self.server.borrow() {
            server.stop.cancel();
        }
    }

    /// Waits for a controlled shutdown.
    pub(crate) async fn stop(&self) {
        self.terminate();
        within("shutdown", 120, async || {
            anyhow::ensure!(self.process().is_none(), "node {} still runs", self.id);
            Ok(())
        })
        .await;
    }

    pub(crate) fn kill(&self) {
        info!("killing node {}", self.id);
        if let Some(process) = self.process() {
            process.kill();
        }
    }

    /// Switches the machine off. Either all unsynced writes are lost, or a random part of them.
    pub(crate) fn cut_power(&self) {
        info!("node {} loses power", self.id);
        self.has_lost_power.set(true);
        self.host.power_off();
        self.disk()
            .files
            .crash(rand::random::<bool>().then(rand::random));
    }

    /// Kills the server, and gives the machine an [empty disk](empty_disk) or a [snapshot](FaultDisk::copy).
    pub(crate) fn replace_disk(&self, files: FaultDisk) {
        self.kill();
        info!("node {} gets another disk", self.id);
        self.has_replaced_disk.set(true);
        self.disk.replace(SimulatedDisk::new(files));
    }
}

pub(crate) fn empty_disk() -> FaultDisk {
    let files = FaultDisk::new(Arc::new(HostClock::default()));
    files
        .create_dir(Path::new(MOUNT_POINT))
        .expect("no fault is planned");
    for directory in Path::new(MOUNT_POINT).ancestors() {
        files.sync_dir(directory).expect("no fault is planned");
    }
    files
}

/// Runs the main task of a process.
pub(crate) fn block_on<T>(main: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.expect("descriptors for a runtime").block_on(main)
}

/// [`SystemClock`] without its `uptime`, which bypasses the C library and so would be the real one.
#[derive(Debug, Default)]
struct HostClock(SystemClock);

impl Clock for HostClock {
    fn wall_ms(&self) -> TimestampMs {
        self.0.wall_ms()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }
}
