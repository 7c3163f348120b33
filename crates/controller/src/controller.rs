//! A running controller: the node of the quorum, the deciding task and the services, started and stopped together.

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use config::server::{QuorumVoters, ServerConfig};
use futures_util::FutureExt as _;
use metadata::MetadataImage;
use metrics::MetricsSource;
use rpc::ControllerView;
use rpc::transport::{
    IncomingConnections, NodeDialler, PeerConnector, TransportConfig, host_and_port, serve,
};
use storage::disk::Disk;
use tokio::sync::{broadcast, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::service::Routes;
use types::{Clock, DirectoryId, HostPort, NodeId, Uuid};

use crate::Error;
use crate::active::{
    ActiveConfig, ActiveTask, BalancerRuntime, ControllerEvent, ControllerMailbox, EngineConfig,
};
use crate::controller_metrics::ControllerMetrics;
use crate::decide::{ControllerSettings, FirstUser};
use crate::exposure::warn_of_public_addresses;
use crate::initial_voters::{
    InitialVoter, controller_address, find_initial_voters, other_own_addresses, own_address,
};
use crate::liveness::ControllerLiveness;
use crate::quorum::{
    AutoJoinPolicy, ClusterCreationPolicy, FileStore, ForeignController, MissingStore,
    QuorumConfig, QuorumNode, QuorumTiming, ReplacementConfig, ReplacementMarker, SnapshotPolicy,
    VoterConfig, VoterIdentity, VoterNode,
};
use crate::service::ControlService;

/// The folder of the store within `metadata.log.dir`. It is one level down, so that a new store can be prepared
/// beside it without another folder among those of the partitions.
const STORE_DIR: &str = "quorum/voter";
/// How many requests can wait for the deciding task.
const MAILBOX_CAPACITY: usize = 4096;
/// How often a metadata stream without new entries sends its position.
const TAIL_IDLE_INTERVAL: Duration = Duration::from_millis(600);
/// How long connections may take to close after their streams have ended.
const DRAIN_TIME: Duration = Duration::from_millis(50);

/// The options of a controller.
#[derive(Debug)]
pub struct ControllerOptions {
    /// The node's configuration.
    pub config: Arc<ServerConfig>,
    /// The cluster's id from `meta.properties`. `None`: the first active controller chooses one.
    pub cluster_id: Option<String>,
    /// The id for a new cluster, if this controller founds it and `cluster_id` is `None`. Without it, the id is
    /// random. Ignored in an existing cluster.
    pub new_cluster_id: Option<String>,
    /// The directory id of `metadata.log.dir`, which identifies the voter together with the node id (KIP-853).
    pub directory_id: DirectoryId,
    /// What to do if there is no store.
    pub missing_store: MissingStore,
    /// The first voters, if the node was formatted with a list of them (KIP-853); empty if it was formatted to join
    /// an existing cluster. `None` if the node was formatted without saying either: then the configuration may name
    /// the voters. If it does not, this node is none of them.
    pub initial_voters: Option<Vec<InitialVoter>>,
    /// Whether the node was formatted to get a vote in a quorum that another controller founds anew from a backup.
    pub joins_restored: bool,
    /// Who can log in with SCRAM from the start, if this controller founds the cluster.
    pub first_users: Vec<FirstUser>,
    /// The connections of the broker in this process.
    pub in_process: IncomingConnections,
    /// The bound controller listeners.
    pub listeners: Vec<BoundListener>,
    /// Calls other controllers.
    pub dialler: NodeDialler,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The disk of `metadata.log.dir`.
    pub disk: Arc<dyn Disk>,
}

/// A listener for brokers and other controllers.
#[derive(Debug)]
pub struct BoundListener {
    /// Where it is bound.
    pub address: SocketAddr,
    /// Whether it refuses callers that do not show who they are, by a certificate or a login.
    pub admits_only_known: bool,
    /// Its connections.
    pub incoming: IncomingConnections,
}

/// A running controller. Dropping it without [`Controller::shutdown`] leaves its tasks running until
/// the runtime ends.
pub struct Controller {
    quorum: Arc<QuorumNode>,
    mailbox: ControllerMailbox,
    controller_metrics: Arc<ControllerMetrics>,
    failure: watch::Receiver<Option<String>>,
    servers: TaskTracker,
    streams: TaskTracker,
    decider: TaskTracker,
    /// Ends the streams, then the servers.
    stop_serving: CancellationToken,
    stop_deciding: CancellationToken,
}

impl std::fmt::Debug for Controller {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Controller")
            .field("node_id", &self.quorum.node_id())
            .field("leadership", &self.quorum.leadership())
            .finish_non_exhaustive()
    }
}

impl Controller {
    /// Opens the store, joins the quorum and serves requests. Does not wait for an election.
    ///
    /// # Errors
    /// The store cannot be used: see [`Error`]. This node has not voted then.
    pub async fn start(options: ControllerOptions) -> Result<Self, Error> {
        let quorum_config = quorum_config(&options);
        let is_sole_voter = options.config.is_sole_voter();
        let is_alone = is_sole_voter && quorum_config.is_alone();
        if is_sole_voter && quorum_config.voters.is_empty() {
            tracing::warn!(
                "this controller was formatted to join an existing cluster, but its \
                 configuration names no other controller; list the controllers in \
                 controller.quorum.bootstrap.servers"
            );
        }
        let dir = quorum_config.dir.clone();
        let started = QuorumNode::start(quorum_config, options.disk).await;
        let quorum = started.map_err(|error| Error::from_quorum(error, dir))?;
        let active_config = ActiveConfig {
            engine: EngineConfig {
                settings: ControllerSettings {
                    first_users: options.first_users,
                    ..ControllerSettings::of(&options.config)
                },
                cluster_id: options.cluster_id,
                new_cluster_id: options.new_cluster_id,
                session_timeout: options.config.sessions.broker_session_timeout,
            },
            is_alone,
        };
        if !options.listeners.is_empty() && !quorum.stored_voters().is_empty() {
            quorum.look_for_original();
        }
        warn_of_public_addresses(&options.listeners);
        let mut incomings = vec![options.in_process];
        incomings.extend(options.listeners.into_iter().map(|it| it.incoming));
        let controller = Self::run(quorum, active_config, incomings, options.clock);
        if is_sole_voter {
            let quorum = Arc::clone(&controller.quorum);
            let stop = controller.stop_serving.clone();
            controller.streams.spawn(async move {
                stop.run_until_cancelled(warn_of_others(&quorum)).await;
            });
        }
        Ok(controller)
    }

    pub(crate) fn run(
        quorum: QuorumNode,
        config: ActiveConfig,
        incomings: Vec<IncomingConnections>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let quorum = Arc::new(quorum);
        let (failure, failed) = watch::channel(None);
        let (mailbox, messages) = ControllerMailbox::new(MAILBOX_CAPACITY);
        let stop_deciding = CancellationToken::new();
        let (mailboxes, stop) = ((mailbox.clone(), messages), stop_deciding.clone());
        let task = ActiveTask::new(Arc::clone(&quorum), config, clock, mailboxes, stop, failure);
        let controller = Self {
            quorum,
            mailbox: mailbox.clone(),
            controller_metrics: Arc::clone(&task.controller_metrics),
            failure: failed,
            servers: TaskTracker::new(),
            streams: TaskTracker::new(),
            decider: TaskTracker::new(),
            stop_serving: CancellationToken::new(),
            stop_deciding,
        };
        let reporting = report_copies(controller.quorum.rejected_copies(), mailbox.clone());
        let stop = controller.stop_serving.clone();
        controller
            .streams
            .spawn(stop.run_until_cancelled_owned(reporting));
        let routes = controller.routes(mailbox, Arc::clone(&task.balancer));
        controller.decider.spawn(or_abort(task.run()));
        for incoming in incomings {
            controller.serve(routes.clone(), incoming);
        }
        controller
    }

    fn routes(&self, mailbox: ControllerMailbox, balancer: Arc<BalancerRuntime>) -> Routes {
        let transport = TransportConfig::default();
        let control = ControlService::new(
            Arc::clone(&self.quorum),
            mailbox,
            balancer,
            self.streams.clone(),
            self.stop_serving.clone(),
            TAIL_IDLE_INTERVAL,
        );
        let mut routes = Routes::builder();
        routes
            .add_service(control.into_server(transport.message_bytes_max))
            .add_service(self.quorum.service());
        routes.routes()
    }

    fn serve(&self, routes: Routes, incoming: IncomingConnections) {
        let stop = self.stop_serving.clone();
        self.servers.spawn(async move {
            let transport = TransportConfig::default();
            let stopped = stop.clone().cancelled_owned();
            let serving = serve(routes, incoming, &transport, stopped);
            // A connection that its client keeps open must not delay the shutdown.
            let overdue = async {
                stop.cancelled().await;
                tokio::time::sleep(DRAIN_TIME).await;
            };
            tokio::select! {
                served = serving => if let Err(error) = served {
                    tracing::error!(%error, "a controller listener failed");
                },
                () = overdue => {}
            }
        });
    }

    /// The directory id of the store in `metadata.log.dir`; `None` if there is no store. Blocks.
    ///
    /// # Errors
    /// The store is incomplete, or something else is in its place.
    pub fn stored_directory_id(
        config: &ServerConfig,
        disk: &dyn Disk,
    ) -> Result<Option<DirectoryId>, Error> {
        let dir = store_dir(config);
        let found = FileStore::find(disk, &dir);
        let found = found.map_err(|error| Error::from_quorum(error.into(), dir))?;
        Ok(found.map(|identity| identity.directory_id))
    }

    /// The voters that the store had when this controller started; empty if the store was new.
    #[must_use]
    pub fn stored_voters(&self) -> &[NodeId] {
        self.quorum.stored_voters()
    }

    /// Asks each configured controller once, and returns one that belongs to another cluster. Only for a node that is
    /// its cluster's only voter.
    pub async fn find_foreign_controller(&self) -> Option<ForeignController> {
        self.quorum.find_foreign_controller().await
    }

    /// The id with which the broker of this process has to register, so that it is not taken for a copy.
    #[must_use]
    pub fn incarnation_id(&self) -> Uuid {
        self.quorum.incarnation_id()
    }

    /// Whether this controller has a new disk that has yet to become a voter.
    #[must_use]
    pub fn is_replacing(&self) -> bool {
        self.quorum.is_replacing()
    }

    /// Why this controller, whose metadata directory is empty, creates no cluster; `None` if that does not delay it.
    #[must_use]
    pub fn creation_status(&self) -> watch::Receiver<Option<String>> {
        self.quorum.creation_status()
    }

    /// A function that returns what this controller waits for, or `None` if it has caught up with the metadata log and,
    /// unless it is meant to be an observer, votes.
    pub fn wait_reason_provider(&self) -> impl Fn() -> Option<String> + Send + Sync + use<> {
        let quorum = Arc::clone(&self.quorum);
        move || quorum.wait_reason()
    }

    /// The newest committed image.
    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        self.quorum.published().image()
    }

    /// A function that returns this controller's current view of the cluster.
    pub fn view_provider(&self) -> impl Fn() -> ControllerView + Send + Sync + use<> {
        let quorum = Arc::clone(&self.quorum);
        move || {
            let members = quorum.members().into_iter();
            let controllers =
                members.map(|member| (member.node_id, host_and_port(&member.address).to_owned()));
            ControllerView {
                image: quorum.published().image(),
                active: quorum.leadership().leader,
                controllers: controllers.collect(),
            }
        }
    }

    /// What the controller measures, for as long as it runs.
    #[must_use]
    pub fn metrics(&self) -> Weak<dyn MetricsSource> {
        Arc::<ControllerMetrics>::downgrade(&self.controller_metrics)
    }

    /// Tells whether the controller's tasks get on.
    #[must_use]
    pub fn liveness(&self) -> ControllerLiveness {
        ControllerLiveness::new(Arc::clone(&self.quorum), self.mailbox.clone())
    }

    /// Waits until the controller cannot continue, and returns the reason. The process should stop then.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn failed(&self) -> Error {
        let mut failure = self.failure.clone();
        let decided = async {
            match failure.wait_for(Option::is_some).await {
                Ok(reason) => reason.clone().unwrap_or_default(),
                Err(_stopped) => std::future::pending().await,
            }
        };
        tokio::select! {
            reason = decided => Error::Quorum(reason),
            reason = self.quorum.failed() => Error::from_stop(reason),
        }
    }

    #[cfg(test)]
    pub(crate) fn watch_offset(&self) -> watch::Receiver<metadata::MetadataOffset> {
        self.quorum.published().offset()
    }

    #[cfg(test)]
    pub(crate) async fn make_snapshot(&self) {
        self.quorum.make_snapshot().await;
    }

    /// Commits a record that no decision would produce.
    #[cfg(test)]
    pub(crate) async fn commit(&self, record: metadata::MetadataRecord) {
        let (term, offset) = (self.quorum.leadership().term, self.quorum.next_offset());
        let entry = rpc::batch::encode(vec![record]);
        self.quorum
            .propose(term, offset, entry)
            .await
            .expect("this node leads");
    }

    /// Stops the controller. It makes no more decisions, hands over to another controller if it was active, and then
    /// ends its connections and its votes. Everything acknowledged is durable already.
    pub async fn shutdown(self) {
        self.stop_deciding.cancel();
        join(&self.decider).await;
        self.quorum.hand_over().await;
        self.stop_serving.cancel();
        join(&self.streams).await;
        join(&self.servers).await;
        self.quorum.shutdown().await;
    }
}

async fn join(tasks: &TaskTracker) {
    tasks.close();
    // The tasks have been told to stop and do not wait for requests. The timeout only guards against a mistake in
    // them.
    if timeout(DRAIN_TIME * 4, tasks.wait()).await.is_err() {
        tracing::warn!("a controller task did not stop in time");
    }
}

/// Passes the copies that the quorum has rejected to the active controller, which records an event for each.
async fn report_copies(
    mut copies: broadcast::Receiver<(NodeId, String)>,
    mailbox: ControllerMailbox,
) {
    loop {
        match copies.recv().await {
            Ok((controller, address)) => {
                tracing::error!(%controller, address, "a copy of a live controller was started, and is stopping");
                mailbox.send_event(ControllerEvent::ControllerCopyRejected {
                    controller,
                    address,
                });
            }
            Err(broadcast::error::RecvError::Lagged(_)) => {}
            Err(broadcast::error::RecvError::Closed) => return,
        }
    }
}

/// Warns once if the configuration names only this controller although the quorum has others: after a loss of its
/// disk it would found a new cluster instead of joining them.
async fn warn_of_others(quorum: &QuorumNode) {
    let mut leadership = quorum.watch_leadership();
    loop {
        // Read before the members, so that no change is missed.
        let _leadership = leadership.current();
        let voters = quorum.members().into_iter().filter(|it| it.is_voter);
        let addresses: Vec<_> = voters.map(|voter| voter.address).collect();
        if addresses.len() > 1 {
            tracing::warn!(
                controllers = addresses.join(","),
                "the configuration names only this controller, but the quorum has others; list \
                 all of them in controller.quorum.bootstrap.servers, or this node will create a \
                 separate cluster if it ever starts with an empty disk"
            );
            return;
        }
        leadership.changed().await;
    }
}

/// Aborts the process if the deciding task panics, because its state may be inconsistent. Another controller takes
/// over.
async fn or_abort(work: impl Future<Output = ()>) {
    if AssertUnwindSafe(work).catch_unwind().await.is_err() {
        tracing::error!(
            "the controller panicked; stopping the process because its state may be inconsistent"
        );
        std::process::abort();
    }
}

fn quorum_config(options: &ControllerOptions) -> QuorumConfig {
    let config = &*options.config;
    let identity = VoterIdentity {
        node_id: config.node_id,
        directory_id: options.directory_id,
    };
    QuorumConfig {
        own_address: controller_address(config, &own_address(config)),
        other_own_addresses: other_own_addresses(config),
        listener_name: config
            .listeners
            .controller
            .first()
            .map_or_else(|| "CONTROLLER".to_owned(), |first| first.name.clone()),
        joining: joining(options),
        voters: voters(options),
        names_voters: matches!(config.quorum, QuorumVoters::Voters(_))
            && options.initial_voters.is_none(),
        creation: match config.metadata_log.auto_create_cluster_enable {
            None => ClusterCreationPolicy::AllVoters,
            Some(true) => ClusterCreationPolicy::Majority,
            Some(false) => ClusterCreationPolicy::Never,
        },
        replacement: replacement(config, &options.disk),
        observed: observed(options),
        identity,
        dir: store_dir(config),
        missing_store: options.missing_store,
        cluster_id: options.cluster_id.clone(),
        timing: timing(config),
        snapshots: SnapshotPolicy {
            bytes: usize::try_from(
                config
                    .metadata_log
                    .metadata_log_max_record_bytes_between_snapshots,
            )
            .unwrap_or(usize::MAX),
            ..SnapshotPolicy::default()
        },
        dialler: options.dialler.clone(),
        transport: TransportConfig::default(),
    }
}

pub(crate) fn store_dir(config: &ServerConfig) -> PathBuf {
    config.metadata_log_dir.join(STORE_DIR)
}

fn replacement(config: &ServerConfig, disk: &Arc<dyn Disk>) -> Option<ReplacementConfig> {
    let settings = &config.metadata_log;
    let mut beside_store = store_dir(config);
    beside_store.pop();
    settings
        .quorum_auto_replace_enable
        .then_some(ReplacementConfig {
            delay: settings.quorum_auto_replace_delay,
            marker: ReplacementMarker::Directory(Arc::clone(disk), beside_store),
        })
}

/// Whether this node asks for a vote.
fn joining(options: &ControllerOptions) -> AutoJoinPolicy {
    const KEY: &str = "controller.quorum.auto.join.enable";
    let key = options.config.properties.get(KEY);
    match key.is_some_and(|text| text.trim() == "true") {
        true => AutoJoinPolicy::Always,
        false if options.joins_restored => AutoJoinPolicy::Once,
        false => AutoJoinPolicy::Never,
    }
}

/// The configured controllers, unless they are the first voters.
fn observed(options: &ControllerOptions) -> Vec<PeerConnector> {
    let config = &*options.config;
    let to = |endpoint: &HostPort| {
        options
            .dialler
            .to(controller_address(config, &endpoint.to_string()))
    };
    match &config.quorum {
        QuorumVoters::Bootstrap(servers) => servers.iter().map(to).collect(),
        QuorumVoters::Voters(voters)
            if options.joins_restored || options.initial_voters.is_some() =>
        {
            let others = voters.iter().filter(|it| it.node_id != config.node_id);
            others.map(|it| to(&it.endpoint)).collect()
        }
        QuorumVoters::Embedded | QuorumVoters::Voters(_) => Vec::new(),
    }
}

/// The first voters of a new cluster, with their connections.
fn voters(options: &ControllerOptions) -> Vec<VoterConfig> {
    let formatted = options.initial_voters.as_deref();
    let founders =
        find_initial_voters(&options.config, formatted, options.directory_id).into_iter();
    let voter = |founder: InitialVoter| {
        let address = controller_address(&options.config, &founder.address);
        VoterConfig {
            node_id: founder.node_id,
            connector: options.dialler.to(address.clone()),
            node: VoterNode {
                address,
                directory_id: founder.directory_id,
            },
        }
    };
    founders.map(voter).collect()
}

/// The election timeouts: those of this software, unless the configuration sets one. Kafka's default is one second.
fn timing(config: &ServerConfig) -> QuorumTiming {
    const KEY: &str = "controller.quorum.election.timeout.ms";
    if config.properties.get(KEY).is_none() {
        return QuorumTiming::default();
    }
    let election = config.metadata_log.controller_quorum_election_timeout;
    let election = election.max(Duration::from_millis(50));
    let default = QuorumTiming::default();
    QuorumTiming {
        heartbeat_interval: (election / 5).min(default.heartbeat_interval),
        election_timeout_min: election,
        election_timeout_max: election * 2,
        ..default
    }
}
