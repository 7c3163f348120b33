//! The HTTP listeners. They are bound first, so that they can report the node's state during a long
//! startup.

mod crl_metrics;
mod settlement;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};

use broker::{Broker, BrokerLiveness, BrokerStage};
use bytes::Bytes;
use config::server::{ListenerConfig, ServerConfig};
use config::tls::HTTP_KEYS;
use futures_util::future::BoxFuture;
use metadata::MetadataOffset;
use metadata::v1::Logout;
use metrics::MetricsRegistry;
use net::tls::ReloadingTlsAcceptor;
use parking_lot::Mutex;
use registry::RegistryRequest;
use security::Principal;
use security::acl::AclSet;
use tokio::runtime::Handle;
use tokio::task::{JoinSet, spawn_blocking};
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;
use types::SystemClock;
use web::{AppState, BrokerListener, HttpSite, NodeReadiness, SignOnSession};

use crate::failure::{FatalError, listen_remedy};
use crate::inter_node::tls;
use crate::quorum::VoterWait;
use crate::socket::bind;
use crate::supervisor::SystemdSupervisor;
use crl_metrics::CrlMetrics;
use settlement::SettlementLatch;

/// The listeners of a running node. Dropping this closes them.
pub(crate) struct HttpListeners {
    shown: Arc<Shown>,
    /// In the order of [`HTTP_KEYS`].
    urls: [Vec<String>; 3],
    servers: Vec<web::HttpServer>,
    /// Tasks that reload changed certificates.
    following: JoinSet<()>,
    _crl_metrics: Arc<CrlMetrics>,
}

/// What the listeners know of this process.
#[derive(Debug)]
struct Shown {
    config: Arc<ServerConfig>,
    metrics: Arc<MetricsRegistry>,
    supervisor: SystemdSupervisor,
    /// The threads that serve clients.
    runtime: Handle,
    /// Held for a clone.
    phase: Mutex<Phase>,
    /// Set before the phase becomes `Started`.
    settlement: OnceLock<SettlementLatch>,
}

#[derive(Clone, Debug)]
enum Phase {
    Starting,
    /// With the broker's signs and bound addresses, if the node is one.
    Started(Option<(BrokerLiveness, Vec<(String, SocketAddr)>)>),
    Stopping,
}

impl HttpListeners {
    /// Binds the listeners, and answers from now on.
    pub(crate) async fn start(
        config: &Arc<ServerConfig>,
        clock: Arc<SystemClock>,
        metrics: Arc<MetricsRegistry>,
        supervisor: &SystemdSupervisor,
    ) -> Result<Self, FatalError> {
        let crl_metrics = Arc::new(CrlMetrics);
        metrics.add(Arc::<CrlMetrics>::downgrade(&crl_metrics));
        let shown = Arc::new(Shown {
            config: Arc::clone(config),
            metrics,
            supervisor: supervisor.clone(),
            runtime: Handle::current(),
            phase: Mutex::new(Phase::Starting),
            settlement: OnceLock::new(),
        });
        let app = AppState::new(Arc::clone(config), clock, shown.clone());
        let mut http = Self {
            shown,
            urls: Default::default(),
            servers: Vec::new(),
            following: JoinSet::new(),
            _crl_metrics: crl_metrics,
        };
        let (own, sites) = (
            &config.http,
            [HttpSite::Console, HttpSite::Registry, HttpSite::RestProxy],
        );
        for (index, listeners) in [&own.listeners, &own.registry, &own.rest_proxy]
            .into_iter()
            .enumerate()
        {
            let mut bound = Vec::new();
            for listener in listeners {
                bound.extend(http.bind(index, listener).await?);
            }
            if !bound.is_empty() {
                let server = web::HttpServer::start(app.clone(), sites[index], bound);
                let no_thread = |error| FatalError::Other(format!("cannot start threads: {error}"));
                http.servers.push(server.map_err(no_thread)?);
            }
        }
        Ok(http)
    }

    /// Binds a listener of the key with this index, and reads its certificates.
    async fn bind(
        &mut self,
        index: usize,
        listener: &ListenerConfig,
    ) -> Result<Option<web::HttpListener>, FatalError> {
        let config = &self.shown.config;
        let Some((socket, address)) = listen(config, HTTP_KEYS[index], listener).await? else {
            return Ok(None);
        };
        let tls = {
            let (config, listener) = (Arc::clone(config), listener.clone());
            spawn_blocking(move || certificates(&config, &listener)).await
        };
        let tls = tls.map_err(|error| FatalError::Other(error.to_string()))??;
        if let Some(tls) = tls.clone() {
            let (name, shown) = (listener.name.clone(), Arc::clone(&tls));
            // All listeners for HTTPS have the same keys.
            if self.following.is_empty() {
                self.shown
                    .metrics
                    .add_certificate(&name, move || Some(shown.validity_ms()?.1));
            }
            self.following
                .spawn(async move { match tls.follow(&name).await {} });
        }
        self.urls[index].push(format!("{}://{address}", listener.name.to_lowercase()));
        Ok(Some(web::HttpListener { socket, tls }))
    }

    /// Where the listeners of the console, the schema registry and the REST proxy are bound, each with commas between.
    pub(crate) fn urls(&self) -> [String; 3] {
        self.urls.each_ref().map(|urls| urls.join(","))
    }

    /// The node serves.
    pub(crate) fn started(&self, broker: Option<&Broker>, voter_wait: VoterWait) {
        let latch = || SettlementLatch::new(self.shown.config.node_id, voter_wait);
        self.shown.settlement.get_or_init(latch);
        let broker = broker.map(|it| (it.liveness(), it.addresses().to_vec()));
        *self.shown.phase.lock() = Phase::Started(broker);
    }

    /// The node has begun to stop.
    pub(crate) fn stopping(&self) {
        *self.shown.phase.lock() = Phase::Stopping;
    }
}

/// Reads the certificates, to find mistakes before anything is started. Blocks.
pub(crate) fn check(config: &ServerConfig) -> Result<(), FatalError> {
    let mut listeners = config.http.all();
    listeners.try_for_each(|listener| certificates(config, listener).map(drop))
}

fn certificates(
    config: &ServerConfig,
    listener: &ListenerConfig,
) -> Result<Option<Arc<ReloadingTlsAcceptor>>, FatalError> {
    let read = || tls(config, &listener.name, ReloadingTlsAcceptor::new).map(Arc::new);
    listener.protocol.has_tls().then(read).transpose()
}

/// `None` if the node does without this listener: several nodes on a machine cannot all have the default port.
async fn listen(
    config: &ServerConfig,
    key: &str,
    listener: &ListenerConfig,
) -> Result<Option<(std::net::TcpListener, SocketAddr)>, FatalError> {
    let binding = async {
        let (socket, address) = bind(&listener.bind).await?;
        io::Result::Ok((socket.into_std()?, address))
    };
    match binding.await {
        Ok(bound) => Ok(Some(bound)),
        Err(error) if config.properties.get(key).is_some() => Err(FatalError::Address(format!(
            "{key}: cannot listen on {}://{}: {error}; {}",
            listener.name,
            listener.bind,
            listen_remedy(&error)
        ))),
        Err(error) => {
            warn!(
                address = %listener.bind,
                %error,
                "this node serves no metrics and no console; give it a port of its own in \
                 http.listeners"
            );
            Ok(None)
        }
    }
}

fn logout(session: &SignOnSession) -> Logout {
    Logout {
        session_id: Bytes::copy_from_slice(&session.id),
        expires_ms: session.expires_ms,
        user_hash: session.user_hash,
        purge_before_ms: 0,
    }
}

impl Shown {
    fn signs(&self) -> Option<BrokerLiveness> {
        match &*self.phase.lock() {
            Phase::Started(Some((broker_liveness, _))) => Some(broker_liveness.clone()),
            Phase::Starting | Phase::Started(None) | Phase::Stopping => None,
        }
    }

    fn bound_port(&self, listener: &str) -> Option<u16> {
        let Phase::Started(Some((_, addresses))) = &*self.phase.lock() else {
            return None;
        };
        let found = addresses.iter().find(|(name, _)| name == listener);
        found.map(|(_, address)| address.port())
    }
}

impl web::NodeProcess for Shown {
    fn sign_of_life(&self) -> BoxFuture<'static, ()> {
        let task = self.runtime.spawn(async {});
        Box::pin(async move { drop(task.await) })
    }

    fn readiness(&self) -> NodeReadiness {
        let phase = self.phase.lock().clone();
        let (stage, reason) = match phase {
            Phase::Starting => ("starting", self.supervisor.last_status()),
            Phase::Stopping => ("stopping", "shutdown was requested".to_owned()),
            Phase::Started(broker) => {
                match broker.map(|(broker_liveness, _)| broker_liveness.stage()) {
                    None | Some(BrokerStage::Serving) => return NodeReadiness::Ready,
                    Some(BrokerStage::DiskFull) => ("diskFull", BrokerStage::DiskFull.to_string()),
                    Some(other) => ("fenced", other.to_string()),
                }
            }
        };
        NodeReadiness::Not { stage, reason }
    }

    fn settlement(&self) -> NodeReadiness {
        let readiness = self.readiness();
        let latch = self
            .settlement
            .get()
            .filter(|_| readiness == NodeReadiness::Ready);
        match latch.and_then(|latch| latch.waits_for(self.signs().as_ref())) {
            Some(reason) => NodeReadiness::Not {
                stage: "catchingUp",
                reason,
            },
            None => readiness,
        }
    }

    fn broker_listeners(&self) -> Vec<BrokerListener> {
        let advertised = self.config.listeners.advertised.iter();
        let entrances = advertised.map(|listener| {
            let mut address = listener.endpoint.clone();
            if address.port == 0 {
                address.port = self.bound_port(&listener.name).unwrap_or_default();
            }
            BrokerListener {
                name: listener.name.clone(),
                protocol: listener.protocol,
                address,
            }
        });
        entrances.collect()
    }

    fn properties(&self) -> config::Properties {
        self.signs().map_or_else(
            || self.config.properties.clone(),
            |broker_liveness| broker_liveness.properties(),
        )
    }

    fn acls(&self) -> Option<AclSet> {
        Some(self.signs()?.image().acls().clone())
    }

    fn metadata_offset(&self) -> Option<MetadataOffset> {
        Some(self.signs()?.image().offset())
    }

    fn credential_version(&self) -> Option<u64> {
        Some(self.signs()?.credential_version())
    }

    fn offline_replicas(&self, topic: &str) -> Vec<i32> {
        let Some(image) = self.signs().map(|signs| signs.image()) else {
            return Vec::new();
        };
        let partitions = image
            .topic(topic)
            .into_iter()
            .flat_map(|topic| topic.partitions());
        let offline = partitions.filter(|(_, partition)| !partition.is_online());
        offline
            .flat_map(|(_, partition)| partition.replicas.iter().map(|node| node.0))
            .collect()
    }

    fn cluster_id(&self) -> Option<String> {
        self.signs()?.image().cluster_id().map(str::to_owned)
    }

    fn ask_registry(
        &self,
        user: Principal,
        host: IpAddr,
        call: RegistryRequest,
    ) -> BoxFuture<'static, Option<Bytes>> {
        let Some(broker_liveness) = self.signs() else {
            return Box::pin(async { None });
        };
        let asking = self
            .runtime
            .spawn(async move { broker_liveness.ask_registry(user, host, call).await });
        let asking = AbortOnDropHandle::new(asking);
        Box::pin(async move { asking.await.ok() })
    }

    fn is_logged_out(&self, session: &SignOnSession) -> Option<bool> {
        let image = self.signs()?.image();
        Some(image.logouts().contains(&logout(session)))
    }

    fn log_out(&self, session: &SignOnSession) -> BoxFuture<'static, Result<(), String>> {
        let (broker, logout) = (self.signs(), logout(session));
        let task = self.runtime.spawn(async move {
            let broker = broker.ok_or("this broker is starting or stopping")?;
            broker.log_out(&logout).await
        });
        Box::pin(async move { task.await.map_err(|error| error.to_string())? })
    }

    fn metrics(&self) -> Arc<MetricsRegistry> {
        Arc::clone(&self.metrics)
    }
}
