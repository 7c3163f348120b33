//! A broker's life: register, catch up, serve, leave.
//!
//! ```text
//! bind ─► register ─► read metadata up to the registration ─► open logs ─► unfenced ─► accept clients
//!
//! want_shutdown ─► nothing led here ─► finish requests ─► stop tasks ─► close logs, leave the marker
//! ```

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rpc::transport::{Routes, TransportConfig, serve};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use crate::api::KafkaService;
use crate::audit::ReplicaAuditService;
use crate::background::{BackgroundThreads, housekeeping};
use crate::broker_core::BrokerOptions;
use crate::broker_metrics::BrokerMetricsExporter;
use crate::broker_metrics::lag::{self, LeaderLagService};
use crate::coordinators::group::MovedGroupsService;
use crate::directory_moves;
use crate::error::BrokerError;
use crate::executor::threads::join;
use crate::executor::workers::run_blocking;
use crate::lifecycle::heartbeat::{self, BrokerLifecycleState};
use crate::lifecycle::inter_broker::InterBrokerAcceptor;
use crate::lifecycle::liveness::BrokerLiveness;
use crate::lifecycle::rpc_handler::BrokerRpcHandler;
use crate::lifecycle::{isolation, listeners, registration};
use crate::observer::BrokerMetadataObserver;
use crate::remote::{self, RemoteLogManager};
use crate::replica;
use crate::schema_registry;
use crate::stage::BrokerStage;
use crate::state::BrokerState;

/// How long a stopping broker waits for its leaderships to be taken over.
const HANDOVER_MAX: Duration = Duration::from_secs(5);
/// How often the broker tells how far it is.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// How long the opening of the logs waits for the first heartbeat response.
const CLUSTER_TIME_WAIT_MAX: Duration = Duration::from_secs(2);
/// How long other brokers and auditors may take to let go of their connections.
const FAREWELL_MAX: Duration = Duration::from_secs(1);

/// The first reason why the broker cannot go on.
type Failure = watch::Sender<Option<BrokerError>>;

/// A running broker. Stop it with [`Broker::shutdown`]; dropping it stops it without goodbye.
#[derive(Debug)]
pub struct Broker {
    state: Arc<BrokerState>,
    addresses: Vec<(String, SocketAddr)>,
    lifecycle_state: Arc<BrokerLifecycleState>,
    failure: Arc<Failure>,
    stage: watch::Sender<BrokerStage>,
    servers: JoinSet<()>,
    stop_servers: CancellationToken,
    tasks: JoinSet<()>,
    stop_tasks: CancellationToken,
    background: Option<BackgroundThreads>,
    /// Tells of the broker as long as it is here.
    scrape: Option<Arc<BrokerMetricsExporter>>,
}

impl Broker {
    /// Opens the listeners, registers with the controllers, loads the logs and serves clients. Returns
    /// once clients are served.
    ///
    /// # Errors
    /// See [`BrokerError`]; nothing keeps running.
    ///
    /// # Cancel safety
    /// Dropping the future stops the broker without goodbye.
    pub async fn start(options: BrokerOptions) -> Result<Self, BrokerError> {
        Self::start_telling(options, watch::Sender::new(BrokerStage::default())).await
    }

    /// As [`Broker::start`], and tells what the broker is busy with, until it has stopped.
    ///
    /// # Errors
    /// See [`BrokerError`]; nothing keeps running.
    ///
    /// # Cancel safety
    /// Dropping the future stops the broker without goodbye.
    pub async fn start_telling(
        options: BrokerOptions,
        stage: watch::Sender<BrokerStage>,
    ) -> Result<Self, BrokerError> {
        let config = Arc::clone(&options.config);
        let (cluster_id, incarnation_id) = (options.cluster_id.clone(), options.incarnation_id);
        let mut bound = listeners::bind_all(&config).await?;
        let remote = RemoteLogManager::open(&options)?;
        let mut broker = Self::new(BrokerState::new(options, remote));
        broker.stage = stage;
        broker.addresses = bound
            .iter()
            .map(|one| (one.name.clone(), one.address))
            .collect();
        let state = Arc::clone(&broker.state);
        broker.scrape = Some(BrokerMetricsExporter::register(
            Arc::clone(&state),
            broker.stage.subscribe(),
        ));

        let registration = registration::registration(
            &config,
            cluster_id,
            incarnation_id,
            &state.core.log_dirs,
            &bound,
        );
        let deadline = config.sessions.initial_broker_registration_timeout;
        let registered =
            registration::register(&state.core.controllers, &registration, deadline).await;
        let registered = registered.map_err(BrokerError::Register)?;
        let epoch = registered.broker_epoch;
        *state.replication.recovery.outdated_dirs.lock() = registered.outdated_dirs;
        state.core.set_broker_epoch(epoch);
        info!(node_id = %state.core.node_id(), broker_epoch = %epoch, "registered");
        let log_dirs = Arc::clone(&state.core.log_dirs);
        run_blocking(move || log_dirs.on_registered()).await?;
        broker.start_heartbeat();
        state.core.start_events();

        broker.stage.send_replace(BrokerStage::ReadingMetadata);
        let mut observer =
            BrokerMetadataObserver::new(Arc::clone(&state), Arc::clone(&broker.lifecycle_state));
        observer.catch_up(epoch).await?;
        // Without the cluster time, the logs would load the producers that have expired meanwhile.
        let cluster_time = state.core.cluster_clock.wait_for_first_response();
        let _is_late = timeout(CLUSTER_TIME_WAIT_MAX, cluster_time).await;
        broker.open_logs(&observer).await?;
        // The image, which has these configs, is published only when the logs are open.
        listeners::apply_dynamic_security(&mut bound, &state).await;
        broker.start_observer(observer);
        broker.start_timers();
        broker.start_background()?;
        let own = Arc::clone(&state);
        let on_repaired = Arc::new(move |partition| own.assign_again(partition));
        let tiering = remote::run(
            Arc::clone(&state.remote),
            on_repaired,
            broker.stop_tasks.clone(),
        );
        broker.spawn("tiered storage", tiering);
        let preface = broker.start_replication();
        broker.lifecycle_state.beat_now();
        broker.wait_until_unfenced().await?;

        let service = Arc::new(KafkaService::new(Arc::clone(&state)));
        let stop = &broker.stop_servers;
        broker.servers = listeners::serve_all(bound, &state, &service, &preface, stop);
        info!(addresses = ?broker.addresses, "serving clients");
        broker.stage.send_replace(BrokerStage::Serving);
        Ok(broker)
    }

    pub(crate) fn new(state: Arc<BrokerState>) -> Self {
        Self {
            state,
            addresses: Vec::new(),
            lifecycle_state: Arc::new(BrokerLifecycleState::new()),
            failure: Arc::new(watch::Sender::new(None)),
            stage: watch::Sender::new(BrokerStage::default()),
            servers: JoinSet::new(),
            stop_servers: CancellationToken::new(),
            tasks: JoinSet::new(),
            stop_tasks: CancellationToken::new(),
            background: None,
            scrape: None,
        }
    }

    /// Opens the logs, and tells how far that is.
    async fn open_logs(&self, observer: &BrokerMetadataObserver) -> Result<(), BrokerError> {
        let begun = self.state.core.clock.monotonic();
        let opening = observer.load();
        tokio::pin!(opening);
        loop {
            let (done, found) = self.state.core.log_dirs.opening();
            self.stage
                .send_replace(BrokerStage::OpeningLogs { done, found });
            if let Ok(opened) = timeout(PROGRESS_INTERVAL, &mut opening).await {
                let took = self.state.core.clock.monotonic().saturating_sub(begun);
                self.state.metrics.recovery.get_or_init(|| took);
                return opened;
            }
        }
    }

    fn start_heartbeat(&mut self) {
        self.state.core.cluster_clock.on_heartbeats_started();
        let session = self
            .state
            .core
            .controllers
            .session(self.state.core.node_id(), self.state.core.broker_epoch());
        let state = Arc::clone(&self.state);
        // The controller may take that for the end of this process, and let others lead at once.
        let session = session.on_end(move || state.core.lease.end());
        let (state, lifecycle_state) = (Arc::clone(&self.state), Arc::clone(&self.lifecycle_state));
        let stop = self.stop_tasks.clone();
        self.spawn(
            "isolation",
            isolation::run(Arc::clone(&state), stop.clone()),
        );
        self.spawn(
            "heartbeat",
            heartbeat::run(state, lifecycle_state, session, stop),
        );
    }

    fn start_observer(&mut self, observer: BrokerMetadataObserver) {
        self.spawn("metadata observer", observer.run(self.stop_tasks.clone()));
    }

    fn start_timers(&mut self) {
        let state = Arc::clone(&self.state);
        for (timer, runtime) in state.core.timers.all().zip(net::threads::runtimes()) {
            let (timer, stop) = (Arc::clone(timer), self.stop_tasks.clone());
            // Each timer runs on the thread whose requests it expires. A shutdown does not wait for that thread, because
            // it may be blocked by a disk.
            let timer_stop = stop.clone();
            let running = runtime.spawn(async move { timer.run(timer_stop).await });
            self.spawn("timer", async move {
                match stop
                    .run_until_cancelled(AbortOnDropHandle::new(running))
                    .await
                {
                    Some(Err(error)) if error.is_panic() => Err(BrokerError::Panicked("timer")),
                    _ => Ok(()),
                }
            });
        }
        for coordinator in self.state.coordinator_runtimes.clone() {
            let name = coordinator.topic().name;
            let running = coordinator.run(
                Arc::clone(&self.state.coordinators),
                self.stop_tasks.clone(),
            );
            self.spawn(name, async move {
                running.await;
                Ok(())
            });
        }
        let unloading = schema_registry::unload_on_resignation(
            Arc::clone(&self.state),
            self.stop_tasks.clone(),
        );
        self.spawn("schema registry", async move {
            unloading.await;
            Ok(())
        });
        let (stop, stop_shares) = (
            self.stop_tasks.clone(),
            state.shares.stop.clone().drop_guard(),
        );
        self.spawn("share partitions", async move {
            stop.cancelled().await;
            drop(stop_shares);
            Ok(())
        });
        let measuring = lag::keep_history(Arc::clone(&self.state), self.stop_tasks.clone());
        self.spawn("consumer lag", async move {
            measuring.await;
            Ok(())
        });
    }

    /// Sends to followers, receives from leaders, keeps ISRs. Returns what takes over connections of
    /// other brokers.
    fn start_replication(&mut self) -> InterBrokerAcceptor {
        let (state, stop) = (Arc::clone(&self.state), self.stop_tasks.clone());
        let sender = replica::send_to_followers(Arc::clone(&state.replication), stop.clone());
        self.spawn("replication sender", sender);
        let isrs = replica::keep_isrs(Arc::clone(&state.replication), stop.clone());
        self.spawn("isr", isrs);
        let directories =
            directory_moves::assign_directories(Arc::clone(&state.directory_moves), stop.clone());
        self.spawn("directory assignment", directories);
        let telling = replica::tell_logs(Arc::clone(&state.replication), stop.clone());
        self.spawn("log reporting", telling);
        let reporting = replica::report_load(Arc::clone(&state.replication), stop.clone());
        self.spawn("load reporting", reporting);
        let strays = replica::strays::run(Arc::clone(&state.replication), stop.clone());
        self.spawn("stray logs", strays);
        let config = TransportConfig::bulk();
        let (preface, connections) = InterBrokerAcceptor::pair(Arc::clone(&self.state));
        let (listener, incoming, others) = rpc::replication::listen(&config, connections);
        let listener = listener.serving(Arc::new(BrokerRpcHandler(Arc::clone(&state))));
        let audits = rpc::audit::service(Arc::new(ReplicaAuditService::new(Arc::clone(&state))));
        let groups = rpc::groups::service(Arc::new(MovedGroupsService::new(Arc::clone(
            &state.coordinators.groups,
        ))));
        let ends = rpc::lag::service(Arc::new(LeaderLagService(Arc::clone(&state))));
        let receiver = replica::receive(Arc::clone(&state.replication), incoming, stop.clone());
        self.spawn("replication receiver", receiver);
        let stopped = stop.clone();
        self.spawn("replication listener", async move {
            until_stopped(&stopped, listener.run(&stopped)).await;
            Ok(())
        });
        self.spawn("inter-broker server", async move {
            let stopped = stop.clone().cancelled_owned();
            let config = TransportConfig::for_clients();
            let serving = serve(
                Routes::new(audits).add_service(groups).add_service(ends),
                others,
                &config,
                stopped,
            );
            if let Some(Err(error)) = until_stopped(&stop, serving).await {
                warn!(%error, "stopped serving inter-broker connections");
            }
            Ok(())
        });
        preface
    }

    fn start_background(&mut self) -> Result<(), BrokerError> {
        let failure = Arc::clone(&self.failure);
        let on_failure = move |error| fail(&failure, error);
        let started = BackgroundThreads::start(&self.state, &self.lifecycle_state, on_failure);
        let no_thread = |error| BrokerError::Metadata(format!("cannot start a thread: {error}"));
        self.background = Some(started.map_err(no_thread)?);
        Ok(())
    }

    /// Runs a task that ends with the broker, or ends the broker: by an error, or by a panic.
    pub(crate) fn spawn(
        &mut self,
        name: &'static str,
        task: impl Future<Output = Result<(), BrokerError>> + Send + 'static,
    ) {
        self.spawn_boxed(name, Box::pin(task));
    }

    /// Not generic, so that tokio's task is compiled once instead of once for each caller.
    fn spawn_boxed(
        &mut self,
        name: &'static str,
        task: BoxFuture<'static, Result<(), BrokerError>>,
    ) {
        let failure = Arc::clone(&self.failure);
        self.tasks.spawn(async move {
            let ended = AbortOnDropHandle::new(tokio::spawn(task)).await;
            let ended = ended.unwrap_or_else(|error| match error.is_panic() {
                true => Err(BrokerError::Panicked(name)),
                false => Ok(()),
            });
            if let Err(error) = ended {
                fail(&failure, error);
            }
        });
    }

    /// Clients that come earlier would be told that this broker is not there.
    async fn wait_until_unfenced(&self) -> Result<(), BrokerError> {
        let liveness = self.liveness();
        let telling = async {
            loop {
                self.stage.send_replace(liveness.stage());
                sleep(PROGRESS_INTERVAL).await;
            }
        };
        tokio::select! {
            () = self.state.core.wait_until_unfenced() => Ok(()),
            error = self.failed() => Err(error),
            () = telling => Ok(()),
        }
    }

    /// Where each listener is bound, by name: with the real port for one that asked for any.
    #[must_use]
    pub fn addresses(&self) -> &[(String, SocketAddr)] {
        &self.addresses
    }

    /// Tells whether the broker serves, and whether its loops still turn.
    #[must_use]
    pub fn liveness(&self) -> BrokerLiveness {
        BrokerLiveness {
            state: Arc::clone(&self.state),
            lifecycle_state: Arc::clone(&self.lifecycle_state),
        }
    }

    /// Resolves when the broker cannot go on; the process should end then.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn failed(&self) -> BrokerError {
        let mut failure = self.failure.subscribe();
        match failure.wait_for(Option::is_some).await.as_deref() {
            Ok(Some(error)) => error.clone(),
            // The sender lives in `self`, so there is always an error.
            Ok(None) | Err(_) => std::future::pending().await,
        }
    }

    /// Hands leadership over, finishes what is in flight, closes the logs cleanly. A process that is not
    /// registered any more has nothing to hand over: others lead already, and it must not in their name.
    ///
    /// # Cancel safety
    /// Dropping the future stops the broker without goodbye.
    pub async fn shutdown(self) {
        self.shutdown_within(HANDOVER_MAX).await;
    }

    /// As [`Broker::shutdown`], with another limit for what waits for a controller: the handover, then requests. For a
    /// node whose controller has failed, because perhaps none is left to answer.
    ///
    /// # Cancel safety
    /// Dropping the future stops the broker without goodbye.
    pub async fn shutdown_within(mut self, wait_max: Duration) {
        for coordinator in &self.state.coordinator_runtimes {
            coordinator.close();
        }
        let is_replaced = matches!(&*self.failure.borrow(), Some(BrokerError::Register(_)));
        if self.state.core.config.sessions.controlled_shutdown_enable && !is_replaced {
            self.stage.send_replace(BrokerStage::HandingOver);
            self.lifecycle_state.want_shutdown();
            let mut permitted = timeout(wait_max, self.lifecycle_state.wait_for_shutdown()).await;
            if self.state.core.leader_transfers.wait_for_successors().await {
                permitted = timeout(wait_max, self.lifecycle_state.wait_for_shutdown()).await;
            }
            if permitted.is_err() {
                warn!("controlled shutdown timed out; stopping anyway");
            }
        }
        self.stage.send_replace(BrokerStage::ClosingLogs);
        self.stop_servers.cancel();
        self.state.retire_all();
        let served = async { while self.servers.join_next().await.is_some() {} };
        if timeout(wait_max, served).await.is_err() {
            self.servers.shutdown().await;
        }
        self.stop_tasks.cancel();
        while self.tasks.join_next().await.is_some() {}
        let (state, background) = (Arc::clone(&self.state), self.background.take());
        let close = move || close(&state, background.as_ref());
        let (closed, ()) = tokio::join!(run_blocking(close), self.state.core.events.stop());
        if let Err(error) = closed {
            warn!(%error, "cannot close the logs cleanly");
        }
    }
}

/// Runs a server that ends by itself soon after `stop`; `None` if a peer would not let it.
async fn until_stopped<T>(stop: &CancellationToken, serving: impl Future<Output = T>) -> Option<T> {
    let overdue = async {
        stop.cancelled().await;
        sleep(FAREWELL_MAX).await;
    };
    tokio::select! {
        served = serving => Some(served),
        () = overdue => None,
    }
}

/// Ends the threads and closes the logs.
fn close(state: &BrokerState, background: Option<&BackgroundThreads>) {
    let mut threads = background.map(BackgroundThreads::stop).unwrap_or_default();
    state.core.zones.client_racks.stop();
    threads.extend(state.core.workers.stop());
    threads.extend(state.core.client_workers.stop());
    threads.extend(state.lister.stop());
    threads.extend(state.compressors.stop());
    threads.extend(state.schema_registry.thread.stop());
    threads.extend(state.validator.stop());
    threads.extend(state.subscriptions.reader.stop());
    threads.extend(
        state
            .remote
            .manager
            .iter()
            .flat_map(|remote| remote.scheduler.stop()),
    );
    join(threads, &state.core.log_dirs);
    let high_watermark = |partition: &_| {
        housekeeping::high_watermark(
            &state.core.partitions,
            &state.core.metadata_cache,
            partition,
        )
    };
    match state
        .core
        .log_dirs
        .close(state.core.broker_epoch().0, &high_watermark)
    {
        Ok(()) => info!("logs are closed"),
        Err(error) => warn!(%error, "cannot close the logs cleanly"),
    }
}

fn fail(failure: &Failure, error: BrokerError) {
    failure.send_if_modified(|first| {
        let is_first = first.is_none();
        if is_first {
            *first = Some(error);
        }
        is_first
    });
}
