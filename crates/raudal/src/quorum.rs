//! This node's own controller, if it has the role, and a client of the active controller.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use broker::{ControllerApis, RuntimeLoggerManager};
use config::server::{self, ListenerConfig, ServerConfig};
use controller::{BoundListener, Controller, ControllerOptions, MissingStore};
use futures_util::future::join_all;
use metadata::{MetadataImage, replay};
use metrics::MetricsRegistry;
use net::server::serve_admitted;
use rpc::client::{ClientConfig, ControllerEndpoint};
use rpc::transport::{NodeDialler, PeerConnector, in_process};
use rpc::{ControllerClient, TailEvent};
use storage::LogDeps;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, interval_at, sleep};
use types::{HostPort, NodeId, Uuid};

use crate::controller_runtime::ControllerRuntime;
use crate::data::VoterStart;
use crate::failure::{FatalError, listen_remedy};
use crate::first_users;
use crate::inter_node::{AdminSender, ControllerAuthenticator};
use crate::socket;
use crate::supervisor::{SystemdSupervisor, WatchedComponent};
use crate::voter_check;
use crate::voter_join;

/// When a node logs that it waits for its quorum, and how often after that.
const WAIT_NOTICE: Duration = Duration::from_secs(10);
const NEXT_NOTICES: Duration = Duration::from_hours(1);
/// How long one question for the quorum may take.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// A controller that gives no sign for so long is stuck.
const SILENCE_MAX: Duration = Duration::from_mins(1);
/// Between two questions.
const ASK_PAUSE: Duration = Duration::from_millis(500);
/// Connections of admin clients that may wait to be served.
const ADMIN_BACKLOG: usize = 16;

/// Returns what this node's controller waits for; `None` if it has caught up and votes, or if there is none.
pub(crate) type VoterWait = Arc<dyn Fn() -> Option<String> + Send + Sync>;

/// The running controller of this node, if it has the role, and a client of the active one.
pub(crate) struct NodeQuorum {
    controller: Option<Controller>,
    client: ControllerClient,
    addresses: Vec<(String, SocketAddr)>,
    /// All controllers that the configuration names, for messages.
    named: String,
    /// The controller's threads, unless it is the only voter. Dropped after the controller.
    runtime: Option<ControllerRuntime>,
    /// Whether this controller still has to become a voter of a restored cluster, which is
    /// automatic.
    joins_restored: bool,
    /// Work that waits for the quorum, and the server for admin clients. Both end when the node does.
    waiting: JoinSet<()>,
}

impl NodeQuorum {
    /// Binds the controller's listeners and starts the controller. Its store is durable on return.
    pub(crate) async fn start(
        config: &Arc<ServerConfig>,
        dialler: &NodeDialler,
        voter: VoterStart,
        LogDeps { disk, clock }: LogDeps,
        metrics: &Arc<MetricsRegistry>,
        loggers: &Arc<RuntimeLoggerManager>,
    ) -> Result<Self, FatalError> {
        if !config.roles.controller {
            return Ok(Self {
                controller: None,
                client: client(config, dialler, None),
                addresses: Vec::new(),
                named: named(&config.quorum),
                runtime: None,
                joins_restored: false,
                waiting: JoinSet::new(),
            });
        }
        let runtime = match config.is_sole_voter() {
            true => None,
            false => Some(ControllerRuntime::start(config)?),
        };
        let (connector, incoming) = in_process();
        let missing_store = match voter.may_lack_store {
            true => MissingStore::Format,
            false => MissingStore::Refuse,
        };
        let options = ControllerOptions {
            config: Arc::clone(config),
            cluster_id: voter.cluster_id,
            new_cluster_id: voter.new_cluster_id,
            directory_id: voter.directory_id,
            initial_voters: voter.initial_voters,
            joins_restored: voter.joins_restored,
            first_users: first_users::with_configured(&voter.first_users, config),
            in_process: incoming,
            listeners: Vec::new(),
            dialler: dialler.clone(),
            clock: Arc::clone(&clock),
            disk: Arc::clone(&disk),
            missing_store,
        };
        let (admins, admitted) = mpsc::channel(ADMIN_BACKLOG);
        let starting = start_controller(options, Arc::clone(metrics), admins);
        let (controller, addresses) = match &runtime {
            Some(runtime) => runtime.run(starting).await?,
            None => starting.await?,
        };
        let client = client(config, dialler, Some(connector));
        let mut waiting = JoinSet::new();
        if !addresses.is_empty() {
            // On the request threads, so that admin clients cannot delay the heartbeats of the quorum.
            let apis = ControllerApis::new(
                Arc::clone(config),
                client.clone(),
                clock,
                Arc::clone(loggers),
                controller.view_provider(),
            );
            waiting.spawn(serve_admitted(admitted, apis.limits(), Arc::new(apis)));
        }
        if !voter.first_users.is_empty() {
            let (client, path) = (client.clone(), config.metadata_log_dir.clone());
            let disk = Arc::clone(&disk);
            waiting.spawn(async move {
                if let Ok(image) = founded(&client).await {
                    first_users::forget(disk, path, &image, &voter.first_users).await;
                }
            });
        }
        if voter.joins_restored {
            let (client, path) = (client.clone(), config.metadata_log_dir.clone());
            waiting.spawn(voter_join::forget(disk, path, client, config.node_id));
        }
        Ok(Self {
            controller: Some(controller),
            client,
            addresses,
            named: named(&config.quorum),
            runtime,
            joins_restored: voter.joins_restored,
            waiting,
        })
    }

    /// Compares the configured voters with the stored ones: with those in this node's own store if it has any, else in
    /// the background with those that the active controller reports.
    ///
    /// # Errors
    /// The configured voters belong to different clusters.
    pub(crate) async fn check_voters(
        &mut self,
        config: &Arc<ServerConfig>,
    ) -> Result<(), FatalError> {
        let controller = self.controller.as_ref();
        if self.joins_restored || controller.is_some_and(Controller::is_replacing) {
            return Ok(());
        }
        if let Some(controller) = controller.filter(|own| !own.stored_voters().is_empty()) {
            return voter_check::check_own_store(config, controller).await;
        }
        let check = voter_check::check_active_controller(Arc::clone(config), self.client());
        self.waiting.spawn(check);
        Ok(())
    }

    /// The cluster's id, read from the metadata log. Waits until a majority of the controllers is up.
    pub(crate) async fn cluster_id(
        &self,
        supervisor: &SystemdSupervisor,
    ) -> Result<String, FatalError> {
        let image = self.patiently(founded(&self.client), supervisor).await?;
        let image = image.map_err(|error| FatalError::Cluster(error.to_string()))?;
        Ok(image.cluster_id().unwrap_or_default().to_owned())
    }

    /// Waits until a majority of the controllers is up, however long that takes.
    pub(crate) async fn wait_for_majority(
        &self,
        supervisor: &SystemdSupervisor,
    ) -> Result<(), FatalError> {
        let asking = async {
            // Any other answer than none comes from an active controller, which a majority has elected.
            while let Err(rpc::Error::NoController { last, .. }) =
                self.client.describe_quorum(ANSWER_MAX).await
            {
                tracing::debug!(last, "cannot reach the active controller");
                sleep(ASK_PAUSE).await;
            }
        };
        self.patiently(asking, supervisor).await
    }

    /// Does work that waits for the quorum, and says so if it takes long.
    async fn patiently<T>(
        &self,
        work: impl Future<Output = T>,
        supervisor: &SystemdSupervisor,
    ) -> Result<T, FatalError> {
        let mut work = std::pin::pin!(work);
        let waiting =
            "waiting until a majority of the controllers is up and can be reached from here";
        let controller = self.controller.as_ref();
        let mut creation =
            controller.map_or_else(|| watch::channel(None).1, Controller::creation_status);
        let mut notices = interval_at(Instant::now() + WAIT_NOTICE, NEXT_NOTICES);
        loop {
            let reason = creation.borrow_and_update().clone();
            supervisor.status(
                reason
                    .clone()
                    .unwrap_or_else(|| format!("{waiting}: {}", self.named)),
            );
            tokio::select! {
                done = &mut work => return Ok(done),
                failure = self.failed() => return Err(failure),
                Ok(()) = creation.changed() => {}
                _ = notices.tick() => {
                    tracing::warn!(controllers = %self.named, "{}", reason.as_deref().unwrap_or(waiting));
                }
            }
        }
    }

    /// What has to get on for the controller to serve.
    pub(crate) fn parts(&self) -> Vec<WatchedComponent> {
        let Some(liveness) = self.controller.as_ref().map(Controller::liveness) else {
            return Vec::new();
        };
        let decider = liveness.clone();
        vec![
            WatchedComponent::new("the quorum", SILENCE_MAX, move || {
                let liveness = liveness.clone();
                async move { liveness.quorum().await }
            }),
            WatchedComponent::new("the controller", SILENCE_MAX, move || {
                let liveness = decider.clone();
                async move { liveness.decider().await }
            }),
        ]
    }

    pub(crate) fn voter_wait(&self) -> VoterWait {
        match &self.controller {
            Some(controller) => Arc::new(controller.wait_reason_provider()),
            None => Arc::new(|| None),
        }
    }

    /// The controller's own threads, if it has some.
    pub(crate) fn threads(&self) -> Option<Handle> {
        self.runtime.as_ref().and_then(ControllerRuntime::handle)
    }

    /// The incarnation id of this node's controller, if it has one.
    pub(crate) fn incarnation_id(&self) -> Option<Uuid> {
        self.controller.as_ref().map(Controller::incarnation_id)
    }

    /// A client of the active controller.
    pub(crate) fn client(&self) -> ControllerClient {
        self.client.clone()
    }

    /// The bound addresses of the controller's listeners, by listener name.
    pub(crate) fn addresses(&self) -> &[(String, SocketAddr)] {
        &self.addresses
    }

    /// Waits for a failure after which the controller cannot go on.
    pub(crate) async fn failed(&self) -> FatalError {
        match &self.controller {
            Some(controller) => failure(controller.failed().await),
            None => std::future::pending().await,
        }
    }

    /// Stops the controller.
    pub(crate) async fn stop(self) {
        if let Some(controller) = self.controller {
            controller.shutdown().await;
        }
    }
}

/// The first image of the metadata log in which the cluster has an id.
async fn founded(client: &ControllerClient) -> Result<MetadataImage, rpc::Error> {
    first_image(client, |image| image.cluster_id().is_some()).await
}

/// The first image of the metadata log that is enough.
pub(crate) async fn first_image(
    client: &ControllerClient,
    is_enough: impl Fn(&MetadataImage) -> bool,
) -> Result<MetadataImage, rpc::Error> {
    let mut tail = client.tail(0, NodeId::NONE);
    let mut image = MetadataImage::empty();
    while !is_enough(&image) {
        let replayed = match tail.next().await? {
            TailEvent::Snapshot { offset, records } => {
                replay(&MetadataImage::empty(), offset, &records)
            }
            TailEvent::Entry { offset, records } => replay(&image, offset, &records),
            TailEvent::HighWatermark(_) => continue,
        };
        let replayed = replayed.map_err(|error| rpc::Error::Malformed(error.to_string()));
        image = replayed?.0;
    }
    Ok(image)
}

type Addresses = Vec<(String, SocketAddr)>;

/// Binds the controller's listeners and starts it.
async fn start_controller(
    mut options: ControllerOptions,
    metrics: Arc<MetricsRegistry>,
    admins: AdminSender,
) -> Result<(Controller, Addresses), FatalError> {
    let config = Arc::clone(&options.config);
    let mut addresses = Vec::new();
    for listener in &config.listeners.controller {
        let bound = listen(&config, listener, &metrics, admins.clone()).await?;
        addresses.push((listener.name.clone(), bound.address));
        options.listeners.push(bound);
    }
    let controller = Controller::start(options).await.map_err(failure)?;
    metrics.add(controller.metrics());
    Ok((controller, addresses))
}

/// Whether a registered broker calls one of the controller's listeners within a session timeout. The controller must not
/// have started.
pub(crate) async fn has_running_broker(config: &Arc<ServerConfig>) -> Result<bool, FatalError> {
    let (admins, _unserved) = mpsc::channel(1);
    let mut probes = Vec::new();
    for listener in &config.listeners.controller {
        let bound = listen(
            config,
            listener,
            &MetricsRegistry::default(),
            admins.clone(),
        )
        .await?;
        probes.push(rpc::receives_heartbeat(
            bound.incoming,
            config.sessions.broker_session_timeout,
        ));
    }
    Ok(join_all(probes).await.contains(&true))
}

/// Binds a listener, and reads its certificates if it has TLS.
async fn listen(
    config: &Arc<ServerConfig>,
    listener: &ListenerConfig,
    metrics: &MetricsRegistry,
    admins: AdminSender,
) -> Result<BoundListener, FatalError> {
    let authenticator = {
        let (config, listener) = (Arc::clone(config), listener.clone());
        spawn_blocking(move || ControllerAuthenticator::read(&config, &listener)).await
    };
    let authenticator = authenticator.map_err(|error| FatalError::Other(error.to_string()))??;
    authenticator.tell_expiry(metrics);
    let (socket, address) = bind(listener).await?;
    Ok(BoundListener {
        address,
        admits_only_known: authenticator.admits_only_known(),
        incoming: authenticator.incoming(socket, admins),
    })
}

async fn bind(listener: &ListenerConfig) -> Result<(TcpListener, SocketAddr), FatalError> {
    socket::bind(&listener.bind).await.map_err(|error| {
        FatalError::Address(format!(
            "listeners: cannot listen on {}://{}: {error}; {}",
            listener.name,
            listener.bind,
            listen_remedy(&error)
        ))
    })
}

/// The controllers in the configuration, as text.
pub(crate) fn named(quorum: &server::QuorumVoters) -> String {
    let named: Vec<String> = match quorum {
        server::QuorumVoters::Embedded => Vec::new(),
        server::QuorumVoters::Voters(voters) => voters
            .iter()
            .map(|voter| format!("{}@{}", voter.node_id, voter.endpoint))
            .collect(),
        server::QuorumVoters::Bootstrap(servers) => {
            servers.iter().map(ToString::to_string).collect()
        }
    };
    named.join(",")
}

/// A client that reaches this node's own controller in process, and the others over the network.
fn client(
    config: &ServerConfig,
    dialler: &NodeDialler,
    own: Option<PeerConnector>,
) -> ControllerClient {
    let own = own.map(|connector| ControllerEndpoint {
        node_id: Some(config.node_id),
        connector,
    });
    let endpoints = own.into_iter().chain(other_controllers(config, dialler));
    client_of(config, dialler, endpoints.collect())
}

/// A client that begins with these controllers.
pub(crate) fn client_of(
    config: &ServerConfig,
    dialler: &NodeDialler,
    endpoints: Vec<ControllerEndpoint>,
) -> ControllerClient {
    let client = ClientConfig {
        dialler: dialler.clone(),
        ..ClientConfig::for_session(config.sessions.broker_session_timeout)
    };
    ControllerClient::new(endpoints, client)
}

/// The configured controllers that this node calls over the network.
pub(crate) fn other_controllers(
    config: &ServerConfig,
    dialler: &NodeDialler,
) -> Vec<ControllerEndpoint> {
    let endpoint = |node_id, address: &HostPort| ControllerEndpoint {
        node_id,
        connector: dialler.to(controller::controller_address(config, &address.to_string())),
    };
    match &config.quorum {
        server::QuorumVoters::Embedded => Vec::new(),
        server::QuorumVoters::Voters(voters) => voters
            .iter()
            .filter(|voter| voter.node_id != config.node_id)
            .map(|voter| endpoint(Some(voter.node_id), &voter.endpoint))
            .collect(),
        server::QuorumVoters::Bootstrap(_) if config.is_sole_voter() => Vec::new(),
        server::QuorumVoters::Bootstrap(servers) => servers
            .iter()
            .map(|server| endpoint(None, server))
            .collect(),
    }
}

fn failure(error: controller::Error) -> FatalError {
    match error.exit_code() {
        5 => FatalError::Data(error.to_string()),
        6 => FatalError::Copy(error.to_string()),
        7 => FatalError::ReplacedDisk(error.to_string()),
        _ => FatalError::Other(error.to_string()),
    }
}
