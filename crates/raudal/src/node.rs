//! Starts and stops a node's parts: data directories, controller, broker.
//!
//! ```text
//! start   HTTP answered ─► directories locked ─► controller ─► broker registers ─► clients served
//! stop    mirror ─► shutdown permit ─► broker hands over, closes its logs ─► controller ─► directories unlocked
//! ```

mod boot_wait;
mod copy_marker;
mod crl_store;
mod join_check;
mod safe_shutdown;
pub(crate) mod simulated;

use std::sync::Arc;
use std::time::Duration;

use broker::{
    Broker, BrokerError, BrokerLiveness, BrokerOptions, BrokerStage, ProcessMetrics,
    RuntimeLoggerManager,
};
use config::server::ServerConfig;
use metadata::feature::FULL_STOP;
use metrics::{MetricsRegistry, MetricsSource};
use rpc::{ShutdownRequest, ShutdownVerdict};
use storage::LogDeps;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};
use tracing::{info, warn};
use types::{Clock, ErrorCode, SystemClock};

use self::copy_marker::CopyMarker;
use self::crl_store::CrlStore;
use crate::adopt;
use crate::data::{self, DataDirectories, UnopenedDirectories, blocking};
use crate::embedded_mirror::{self, EmbeddedMirror};
use crate::failure::{FatalError, listen_remedy};
use crate::http::HttpListeners;
use crate::inter_node::NodeDialers;
use crate::logging;
use crate::machine;
use crate::otel;
use crate::quorum::NodeQuorum;
use crate::settings;
use crate::signals::StopSignals;
use crate::supervisor::{SystemdSupervisor, SystemdWatchdog, WatchedComponent};

/// Starts the node, runs it until a signal or a failure ends it, and stops it.
pub(crate) async fn run(
    config: ServerConfig,
    clock: SystemClock,
    loggers: Arc<RuntimeLoggerManager>,
) -> Result<(), FatalError> {
    let supervisor = SystemdSupervisor::of_environment();
    let outcome = Box::pin(run_for(&supervisor, config, clock, loggers)).await;
    if let Err(failure) = &outcome {
        supervisor.status(failure);
    }
    outcome
}

async fn run_for(
    supervisor: &SystemdSupervisor,
    config: ServerConfig,
    clock: SystemClock,
    loggers: Arc<RuntimeLoggerManager>,
) -> Result<(), FatalError> {
    let mut signals = StopSignals::listen()
        .map_err(|error| FatalError::Other(format!("cannot listen for signals: {error}")))?;
    log_warnings(&config);
    let mirror_settings = embedded_mirror::settings(&config)?;
    let config = Arc::new(config);
    let clock = Arc::new(clock);
    let metrics = Arc::<MetricsRegistry>::default();
    let starting = async {
        boot_wait::wait(&config, supervisor).await?;
        supervisor.status("opening the log directories");
        let deps = data::deps(Arc::clone(&clock));
        let crls = CrlStore::read(&config, &deps.disk).await?;
        let metrics = Arc::clone(&metrics);
        let http = HttpListeners::start(
            &config,
            Arc::clone(&clock),
            Arc::clone(&metrics),
            supervisor,
        )
        .await?;
        let node = Node::start(
            Arc::clone(&config),
            deps,
            Arc::clone(&clock),
            metrics,
            loggers,
            supervisor,
        );
        let node = Box::pin(node).await?;
        node.directories.restrict_access().await?;
        Ok::<_, FatalError>((node, http, crls.follow().await))
    };
    let (mut node, http, saving_crls) = tokio::select! {
        started = supervisor.wait_for_start(starting) => started?,
        name = signals.next() => {
            info!(signal = name, "stopped before startup completed");
            return Ok(());
        }
    };
    http.started(node.broker.as_ref(), node.quorum.voter_wait());
    node.log_started(&config, &http, clock.monotonic());
    node.log_news(&config).await;
    let (mut mirror, quorum) = (None, node.quorum.client());
    let starting_mirror = async {
        if let Some(settings) = mirror_settings {
            embedded_mirror::wait_for_take_over(&config, &quorum).await?;
            mirror = Some(EmbeddedMirror::start(settings, &metrics)?);
        }
        Ok::<_, FatalError>(())
    };
    supervisor.ready();
    print_ready_message(&config);
    let watching = node
        .watchdog()
        .start(supervisor.clone(), node.status(supervisor));
    let mut outcome = tokio::select! {
        name = signals.next() => {
            info!(signal = name, "stopping");
            Ok(())
        }
        Err(failure) = starting_mirror => Err(failure),
        failure = node.failed() => match supervisor.is_there() {
            true => Err(failure.into_transient()),
            false => Err(failure),
        },
    };
    // It would say that the node serves.
    drop(watching);
    supervisor.stopping();
    if outcome.is_ok() && !config.metadata_log.safe_shutdown_timeout.is_zero() {
        let waiting = node.serve_until_safe(&config, mirror.take(), supervisor);
        tokio::select! {
            served = supervisor.wait_for_permit(Box::pin(waiting)) => outcome = served,
            name = signals.next_deliberate() => {
                warn!(reason = format!("a second signal, {name}"), "stopping without a shutdown permit");
            }
        }
        supervisor.status("stopping");
    }
    http.stopping();
    drop(saving_crls);
    let asked = clock.monotonic();
    let stopping = async {
        // After a failure the node must not linger, and another one's mirror finds out what was copied.
        if let Some(mirror) = mirror.filter(|_| outcome.is_ok()) {
            mirror.stop().await;
        }
        node.stop().await;
    };
    tokio::select! {
        () = supervisor.wait_for_stop(stopping) => {
            info!(took_ms = milliseconds(clock.monotonic() - asked), "stopped");
            outcome
        }
        name = signals.next_deliberate() => {
            warn!(signal = name, "stopping immediately, without closing the logs");
            exit_at_once()
        }
    }
}

/// Logs warnings about the configuration, and the keys that have no effect.
fn log_warnings(config: &ServerConfig) {
    for warning in &config.warnings {
        warn!(key = warning.key, "{}", warning.message);
    }
    let idle = settings::without_effect(config);
    let names: Vec<&str> = idle.into_iter().map(|(name, _)| name).collect();
    if !names.is_empty() {
        info!(
            keys = names.join(","),
            "these settings have no effect in this version; raudal check-config explains why"
        );
    }
}

/// Ends the process without closing the logs, after a second signal. No acknowledged record is lost, and the next
/// start checks the logs.
#[expect(clippy::exit, reason = "the operator asked twice")]
fn exit_at_once() -> ! {
    logging::finish();
    std::process::exit(130)
}

/// How long a broker waits for a controller once the one in its process has failed: to hand its partitions over, and for
/// requests in flight. The other controllers elect another leader meanwhile; clients of a process that lingers only wait.
const QUORUM_FAILURE_TIMEOUT: Duration = Duration::from_millis(300);

/// Between two heartbeats there are some seconds, and a controller has as long to answer.
const HEARTBEAT_SILENCE_MAX: Duration = Duration::from_mins(1);
/// Acting on metadata waits for disks, and a busy one may take minutes.
const METADATA_SILENCE_MAX: Duration = Duration::from_mins(10);

/// A running node. The parts are in the order in which they are stopped.
struct Node {
    broker: Option<Broker>,
    quorum: NodeQuorum,
    has_quorum_failed: bool,
    /// Whether other nodes are stopping at the same time, and still need this node's controller.
    quorum_lingers: bool,
    diallers: NodeDialers,
    directories: DataDirectories,
    copy_marker: CopyMarker,
    /// Exports metrics as long as it is here.
    _otel: JoinSet<()>,
    /// Told by `metrics` as long as it is here.
    _process: Arc<dyn MetricsSource>,
}

impl Node {
    async fn start(
        config: Arc<ServerConfig>,
        deps: LogDeps,
        process_clock: Arc<SystemClock>,
        metrics: Arc<MetricsRegistry>,
        loggers: Arc<RuntimeLoggerManager>,
        supervisor: &SystemdSupervisor,
    ) -> Result<Self, FatalError> {
        let marker = CopyMarker::new(&config, Arc::clone(&deps.disk));
        marker.check().await?;
        let starting = Self::start_parts(config, deps, process_clock, metrics, loggers, supervisor);
        match Box::pin(starting).await {
            Ok(node) => Ok(node),
            Err(failure) => Err(marker.note(failure).await),
        }
    }

    async fn start_parts(
        config: Arc<ServerConfig>,
        deps: LogDeps,
        process_clock: Arc<SystemClock>,
        metrics: Arc<MetricsRegistry>,
        loggers: Arc<RuntimeLoggerManager>,
        supervisor: &SystemdSupervisor,
    ) -> Result<Self, FatalError> {
        let process: Arc<dyn MetricsSource> = Arc::new(ProcessMetrics::new(
            env!("CARGO_PKG_VERSION"),
            &process_clock,
        ));
        metrics.add(Arc::downgrade(&process));
        let receiver = otel::receiver(&config)?;
        let diallers = NodeDialers::new(&config).await?;
        let to_controllers = &diallers.to_controllers;
        if !data::has_run_this_version(&config, &deps).await? {
            join_check::check(&config, to_controllers, &deps).await?;
        }
        let unopened = UnopenedDirectories::inspect(&config, deps.clone()).await?;
        let adopted = Arc::clone(&config);
        blocking(move || adopt::before_start(&adopted)).await?;
        let start_quorum = |voter| {
            let deps = deps.clone();
            NodeQuorum::start(&config, to_controllers, voter, deps, &metrics, &loggers)
        };
        let (mut quorum, directories) = match unopened.cluster_id().map(str::to_owned) {
            Some(cluster_id) => {
                let directories = unopened.open(cluster_id).await?;
                let voter = directories.voter()?;
                (start_quorum(voter).await?, directories)
            }
            // The first start of a node that is not the only voter: the quorum tells it the cluster's id.
            None => {
                let voter = unopened.voter()?;
                let quorum = start_quorum(voter).await?;
                let cluster_id = quorum.cluster_id(supervisor).await?;
                (quorum, unopened.open(cluster_id).await?)
            }
        };
        directories.has_quorum_store()?;
        quorum.check_voters(&config).await?;
        // A service has time, and says that it serves when it does.
        if supervisor.is_there() {
            quorum.wait_for_majority(supervisor).await?;
        }
        crate::dev_faults::allow_power_cut(&directories.log_dirs());
        let cluster_id = directories.cluster_id();
        // A node without a broker forwards admin requests too, and they must not reach another cluster.
        quorum.client().name_cluster(cluster_id);
        let mut node = Self {
            _otel: otel::start(receiver, &config, cluster_id, &metrics, &process_clock),
            broker: None,
            quorum,
            has_quorum_failed: false,
            quorum_lingers: false,
            diallers,
            directories,
            copy_marker: CopyMarker::new(&config, Arc::clone(&deps.disk)),
            _process: process,
        };
        if !config.roles.broker {
            return Ok(node);
        }
        let options = BrokerOptions {
            config,
            cluster_id: Some(node.directories.cluster_id().to_owned()),
            incarnation_id: node.quorum.incarnation_id(),
            log_dirs: node.directories.log_dirs(),
            controllers: node.quorum.client(),
            dialler: node.diallers.to_brokers.clone(),
            inter_broker_tls: node.diallers.inter_broker_tls.clone(),
            clock: deps.clock,
            metrics,
            loggers,
        };
        let stage = watch::Sender::new(BrokerStage::default());
        supervisor.status(BrokerStage::default());
        supervisor.follow(stage.subscribe());
        // A broker that waits for its own node's controller would wait in silence after that has failed.
        let started = tokio::select! {
            started = Broker::start_telling(options, stage) => started,
            failure = node.quorum.failed() => {
                node.stop().await;
                return Err(if supervisor.is_there() { failure.into_transient() } else { failure });
            }
        };
        match started {
            Ok(broker) => {
                node.broker = Some(broker);
                Ok(node)
            }
            Err(error) => {
                node.stop().await;
                let may_pass = supervisor.is_there() && is_about_time(&error);
                let failure = broker_failure(error);
                Err(if may_pass {
                    failure.into_transient()
                } else {
                    failure
                })
            }
        }
    }

    /// Waits for a failure after which the node cannot go on.
    async fn failed(&mut self) -> FatalError {
        let broker = async {
            match &self.broker {
                Some(broker) => broker.failed().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            error = broker => broker_failure(error),
            failure = self.quorum.failed() => {
                self.has_quorum_failed = true;
                self.copy_marker.note(failure).await
            }
        }
    }

    /// Looks whether the parts get on without which the node does not serve.
    fn watchdog(&self) -> SystemdWatchdog {
        let mut parts = self.quorum.parts();
        if let Some(broker_liveness) = self.broker.as_ref().map(Broker::liveness) {
            let observer = broker_liveness.clone();
            parts.push(WatchedComponent::new(
                "the broker's heartbeat",
                HEARTBEAT_SILENCE_MAX,
                move || {
                    let broker_liveness = broker_liveness.clone();
                    async move { broker_liveness.heartbeat().await }
                },
            ));
            parts.push(WatchedComponent::new(
                "the broker's metadata",
                METADATA_SILENCE_MAX,
                move || {
                    let broker_liveness = observer.clone();
                    async move { broker_liveness.observer().await }
                },
            ));
        }
        let runtimes = net::threads::runtimes().into_iter();
        SystemdWatchdog::new(parts, runtimes.chain(self.quorum.threads()))
    }

    /// Has the status told to the supervisor whenever it is called.
    fn status(&self, supervisor: &SystemdSupervisor) -> impl Fn() + Send + use<> {
        let (supervisor, broker_liveness) = (
            supervisor.clone(),
            self.broker.as_ref().map(Broker::liveness),
        );
        let serving = format!("serving, in cluster {}", self.directories.cluster_id());
        let voter_wait = self.quorum.voter_wait();
        move || match broker_liveness.as_ref().map(BrokerLiveness::stage) {
            None | Some(BrokerStage::Serving) => match voter_wait() {
                Some(reason) => supervisor.status(format!("{serving}; {reason}")),
                None => supervisor.status(&serving),
            },
            Some(other) => supervisor.status(other),
        }
    }

    /// Keeps serving until the controller permits the stop, the wait times out or the node fails.
    async fn serve_until_safe(
        &mut self,
        config: &ServerConfig,
        mirror: Option<EmbeddedMirror>,
        supervisor: &SystemdSupervisor,
    ) -> Result<(), FatalError> {
        let deadline = Instant::now() + config.metadata_log.safe_shutdown_timeout;
        // The mirror goes first, because nothing slow may come between the permit and the controlled shutdown.
        if let Some(mirror) = mirror {
            let _has_stopped = timeout_at(deadline, mirror.stop()).await.is_ok();
        }
        let request = ShutdownRequest {
            node_id: config.node_id,
            broker_epoch: self
                .broker
                .as_ref()
                .map(|broker| broker.liveness().broker_epoch()),
        };
        let controllers = self.quorum.client();
        let permit = tokio::select! {
            permit = safe_shutdown::wait_for_permit(&controllers, request, deadline, supervisor) => permit,
            failure = self.failed() => return Err(failure),
        };
        self.quorum_lingers =
            config.roles.controller && permit == Some(ShutdownVerdict::ClusterStopping);
        Ok(())
    }

    async fn stop(self) {
        match self.broker {
            Some(broker) if self.has_quorum_failed => {
                broker.shutdown_within(QUORUM_FAILURE_TIMEOUT).await;
            }
            Some(broker) => broker.shutdown().await,
            None => {}
        }
        if self.quorum_lingers {
            sleep(safe_shutdown::QUORUM_LINGER).await;
        }
        self.quorum.stop().await;
        drop(self.directories);
    }

    /// Says what an operator should know after a first start, and after one with another version.
    async fn log_news(&self, config: &ServerConfig) {
        let version = env!("CARGO_PKG_VERSION");
        let known = self.advertised(config).into_iter().next();
        let kcli = known.map_or_else(
            || "kcli".to_owned(),
            |listener| format!("kcli -b {}", listener.endpoint),
        );
        match self.directories.note_start(version).await {
            None => info!(
                "this node is running for the first time; check the cluster with `{kcli} cluster \
                 health`"
            ),
            Some(Some(before)) if before == version => {}
            Some(before) => info!(
                before = before.as_deref().unwrap_or("unknown"),
                now = version,
                "this node's version has changed; once all nodes run it, `{kcli} cluster \
                 upgrade` enables the new features"
            ),
        }
    }

    /// The advertised listeners as clients see them: port 0 stands for the port that the listener has bound.
    fn advertised(&self, config: &ServerConfig) -> Vec<config::server::AdvertisedListener> {
        let mut listeners = config.listeners.advertised.clone();
        for (name, bound) in self.broker.iter().flat_map(Broker::addresses) {
            for listener in &mut listeners {
                if listener.name == *name && listener.endpoint.port == 0 {
                    listener.endpoint.port = bound.port();
                }
            }
        }
        listeners
    }

    fn log_started(&self, config: &ServerConfig, http: &HttpListeners, took: Duration) {
        let broker = self.broker.as_ref().map(Broker::addresses);
        let listeners = broker.unwrap_or_default().iter();
        let listeners = listeners.map(|(name, address)| format!("{name}://{address}"));
        let controller = self.quorum.addresses().iter();
        let controller = controller.map(|(name, address)| format!("{name}://{address}"));
        let advertised = self.advertised(config).into_iter();
        let advertised = advertised.map(|it| format!("{}://{}", it.name, it.endpoint));
        let [http, schema_registry, rest_proxy] = http.urls();
        let dirs = config.log_dirs.iter().map(|dir| dir.display().to_string());
        info!(
            version = env!("CARGO_PKG_VERSION"),
            node_id = config.node_id.0,
            roles = roles(config),
            cluster_id = self.directories.cluster_id(),
            listeners = join(listeners.chain(controller)),
            advertised = join(advertised),
            http,
            schema_registry = Some(schema_registry).filter(|it| !it.is_empty()),
            rest_proxy = Some(rest_proxy).filter(|it| !it.is_empty()),
            log_dirs = join(dirs),
            request_threads = machine::request_threads(config),
            took_ms = milliseconds(took),
            "started"
        );
    }
}

/// Prints the lines for which tools such as Testcontainers wait. The container image sets the variable.
///
/// They go to standard output, as Kafka's do, whatever the log level is.
fn print_ready_message(config: &ServerConfig) {
    use std::io::Write as _;
    if let Ok(message) = std::env::var("RAUDAL_READY_MESSAGE") {
        let message = message.replace("{node.id}", &config.node_id.0.to_string());
        let _closed = std::io::stdout().write_all(message.as_bytes());
    }
}

fn join(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(",")
}

fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

fn roles(config: &ServerConfig) -> &'static str {
    match (config.roles.broker, config.roles.controller) {
        (true, true) => "broker,controller",
        (true, false) => "broker",
        _ => "controller",
    }
}

/// Whether the broker may start later with everything as it is.
fn is_about_time(error: &BrokerError) -> bool {
    let BrokerError::Register(error) = error else {
        return false;
    };
    let code = error.code();
    // Without a code no controller answered. With this one, another process still has this broker's id.
    code.is_none() || code == Some(ErrorCode::DuplicateBrokerRegistration)
}

fn broker_failure(error: BrokerError) -> FatalError {
    match error {
        BrokerError::Listen { ref source, .. } => {
            FatalError::Address(format!("listeners: {error}; {}", listen_remedy(source)))
        }
        BrokerError::Certificate { .. }
        | BrokerError::Kerberos(..)
        | BrokerError::Bucket(_)
        | BrokerError::NoBucket(_) => FatalError::Config(error.to_string()),
        BrokerError::Register(ref cause) if cause.code() == Some(ErrorCode::DuplicateResource) => {
            FatalError::Copy(error.to_string())
        }
        BrokerError::Register(ref cause) if cause.code() == Some(ErrorCode::UnsupportedVersion) => {
            FatalError::Cluster(format!(
                "{error} If the other nodes run an older version, {FULL_STOP}"
            ))
        }
        BrokerError::Register(_) => FatalError::Cluster(error.to_string()),
        BrokerError::NoLogDir => FatalError::Data(error.to_string()),
        BrokerError::Metadata(_) | BrokerError::Panicked(_) => FatalError::Other(error.to_string()),
    }
}
