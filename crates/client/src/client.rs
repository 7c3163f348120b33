//! The shared core of all roles: connections by broker, cluster metadata, and bootstrap.
//!
//! The futures that connect and refresh metadata are boxed. Nearly every call awaits them, so the compiler would otherwise
//! prove `Send` for all of TLS and SASL at each call, and generate their code again in each crate.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fmt, io};

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use net::login::log_in;
use parking_lot::{Mutex, RwLock};
use protocol::{ApiKey, Str};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use tokio_util::either::Either;

use crate::broker_choice::{BrokerSuspicion, SuspectBrokers};
use crate::connection::{BrokerConnection, ConnectFailure, ConnectFailureKind, ExpectedBroker};
use crate::connection_pool::{ConnectionPool, PoolKey};
use crate::coordinator::CoordinatorKeyType;
use crate::login::LoginCredential;
use crate::metadata::{Broker, Cluster, NewLeaderHint, Topic};
use crate::outages::BrokerOutages;
use crate::security::ConnectionSecurity;
use crate::{Address, Attempt, Config, Error, Result, Security};

/// The next bootstrap address is dialled, too, if the one before has not answered for this long.
const NEXT_DIAL_AFTER: Duration = Duration::from_millis(300);
/// How long the broker that is to forward a request to the controller may take to accept a connection.
const FORWARDER_WITHIN: Duration = Duration::from_secs(1);

/// A connection to a broker that has carried no request yet. What was written is on its way without a flush.
pub trait Secured: AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send + Sync + 'static {}

impl<T: AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send + Sync + 'static> Secured for T {}

/// A client of one cluster. Cheap to clone; all clones share connections and metadata, which are closed with the last
/// clone.
///
/// The locks inside are held for map operations only, never across an `await`.
#[derive(Debug, Clone)]
pub struct Client {
    inner: Arc<Inner>,
    /// Set by [`Client::with_partial_results`].
    pub(crate) outages: Option<Arc<BrokerOutages>>,
}

#[derive(Debug)]
struct Inner {
    config: Config,
    access: ConnectionSecurity,
    connections: ConnectionPool,
    /// The broker that coordinates a group, as last heard.
    coordinators: Mutex<HashMap<String, i32>>,
    /// The same for transactional ids.
    transaction_coordinators: Mutex<HashMap<String, i32>>,
    /// The connection to a bootstrap address. It is used until metadata names brokers, and again when no broker of
    /// the metadata can be reached.
    bootstrap: Mutex<Arc<BrokerConnection>>,
    cluster: RwLock<Arc<Cluster>>,
    refreshed: Mutex<HashMap<Arc<str>, Instant>>,
    /// Allows one refresh of the metadata at a time.
    refreshing: Semaphore,
    /// Brokers that are asked last when any broker can answer.
    doubts: Arc<SuspectBrokers>,
    /// Whether any broker has ever been reached at the address that it advertises.
    has_reached_broker: AtomicBool,
}

/// The purpose of a connection. A broker answers the requests of one connection in order, so a heartbeat must not be
/// sent behind a fetch that waits for records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ConnectionPurpose {
    /// Records, and admin requests to a particular broker.
    Data,
    /// Requests of group members to their coordinator.
    Group,
    /// Metadata, and other requests that any broker can answer.
    Metadata,
    /// Single fetches, whose responses are large and may be throttled by a quota.
    Browse,
    /// Requests of transactional producers to coordinators, which must not wait behind the join of a member.
    Transaction,
    /// The requests of a share session, which ends with its connection.
    Share,
}

impl Client {
    /// Connects to the first bootstrap address that answers, and fetches the list of brokers.
    ///
    /// # Errors
    /// [`Error::BootstrapUnreachable`] after one round through all addresses.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect(config: Config) -> Result<Self> {
        Self::over(config, ConnectionSecurity::default()).await
    }

    /// As [`Client::connect`], with connections that are secured in this way.
    ///
    /// # Errors
    /// Those of [`Client::connect`], [`Error::InvalidConfig`] if a certificate cannot be used or a login lacks something,
    /// and [`Error::LoginRefused`].
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_with(config: Config, security: &Security) -> Result<Self> {
        Self::over(config, security.access().await?).await
    }

    /// Another client with the same settings, and connections of its own.
    ///
    /// # Errors
    /// Those of [`Client::connect`].
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_again(&self) -> Result<Self> {
        Self::over(self.inner.config.clone(), self.inner.access.clone()).await
    }

    /// As [`Client::connect_again`], with other settings. Its connections are secured in the same way.
    ///
    /// # Errors
    /// Those of [`Client::connect`].
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_again_with(&self, config: Config) -> Result<Self> {
        Self::over(config, self.inner.access.clone()).await
    }

    /// Another client that can also reach a broker which the metadata omits, such as a fenced one from `DescribeCluster`.
    /// It forgets that broker when it refreshes its metadata. This client is not affected.
    #[must_use]
    pub fn with_broker(&self, broker: &Broker) -> Self {
        let mut cluster = Cluster::clone(&self.cluster());
        cluster.brokers.insert(broker.id, broker.clone());
        self.fork(cluster, ConnectionPool::default())
    }

    /// Another client whose requests never queue behind each other. It sends a request only on a connection that owes no
    /// response, and opens another if necessary, so a request that waits for the controller delays no other caller.
    ///
    /// Use it for admin requests and single fetches. Producers and group members rely on the order of their requests.
    #[must_use]
    pub fn without_pipelining(&self) -> Self {
        self.fork(Cluster::clone(&self.cluster()), ConnectionPool::exclusive())
    }

    fn fork(&self, cluster: Cluster, connections: ConnectionPool) -> Self {
        let (config, access) = (self.inner.config.clone(), self.inner.access.clone());
        Self::from_parts(
            config,
            access,
            self.bootstrap(),
            cluster,
            Arc::default(),
            connections,
        )
    }

    /// As [`Client::connect_to_controllers`], with the settings and the security of this client.
    ///
    /// # Errors
    /// Those of [`Client::connect_to_controllers`].
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_again_to_controller(&self, address: Address) -> Result<Self> {
        let (mut config, mut access) = (self.inner.config.clone(), self.inner.access.clone());
        config.bootstrap = vec![address];
        access.is_to_controllers = true;
        Self::over(config, access).await
    }

    /// Makes of a new socket to the broker at `host` what the connections of this client are before their first request:
    /// encrypted, and logged in. For the other protocols that brokers speak on the same ports.
    ///
    /// # Errors
    /// The handshake or the login fails. The socket is closed.
    ///
    /// # Cancel safety
    /// Dropping the future closes the socket.
    pub async fn secure(&self, host: &str, socket: TcpStream) -> io::Result<impl Secured + use<>> {
        let mut stream = match &self.inner.access.tls {
            None => Either::Left(socket),
            Some(tls) => Either::Right(tls.connect(host, socket).await?),
        };
        if let Some(proof) = &self.inner.access.proof {
            let name = Str::from(self.inner.config.client_id.as_str());
            let timeout = self.inner.config.connect_timeout;
            let credential = proof
                .for_login(host, self.inner.config.api_timeout)
                .await
                .map_err(io::Error::other)?;
            let logged_in = log_in(&mut stream, credential, Some(&name), timeout).await;
            if let Err(error) = &logged_in
                && error.is_refusal()
            {
                proof.is_refused();
            }
            logged_in.map_err(io::Error::other)?;
        }
        Ok(stream)
    }

    /// Whether [`Self::renew_bearer_token`] can end this error.
    pub(crate) fn awaits_new_token(&self, error: &Error) -> bool {
        matches!(
            (error, &self.inner.access.proof),
            (
                Error::LoginRefused { .. },
                Some(LoginCredential::GivenToken(_))
            )
        )
    }

    /// Replaces the token of [`Security::set_bearer_token`] for all later logins, also in the clients that were made from
    /// this one or from the same original. It has no effect on a client with other credentials.
    pub fn renew_bearer_token(&self, token: &str) {
        if let Some(LoginCredential::GivenToken(account)) = &self.inner.access.proof {
            token.clone_into(&mut account.lock().password);
        }
    }

    fn from_parts(
        config: Config,
        access: ConnectionSecurity,
        bootstrap: Arc<BrokerConnection>,
        cluster: Cluster,
        doubts: Arc<SuspectBrokers>,
        connections: ConnectionPool,
    ) -> Self {
        Self {
            inner: Arc::new(Inner {
                config,
                access,
                connections,
                coordinators: Mutex::default(),
                transaction_coordinators: Mutex::default(),
                bootstrap: Mutex::new(bootstrap),
                cluster: RwLock::new(Arc::new(cluster)),
                refreshed: Mutex::default(),
                refreshing: Semaphore::new(1),
                doubts,
                has_reached_broker: AtomicBool::new(false),
            }),
            outages: None,
        }
    }

    pub(crate) fn over(
        config: Config,
        access: ConnectionSecurity,
    ) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let doubts = Arc::default();
            let bootstrap = Arc::new(open_bootstrap(&config, &access, &doubts).await?);
            let (cluster, connections) = (Cluster::default(), ConnectionPool::default());
            let client = Self::from_parts(config, access, bootstrap, cluster, doubts, connections);
            let refreshed = client.refresh(&[], false).await;
            refreshed.map_err(|error| client.inner.access.explain(error))?;
            Ok(client)
        })
    }

    /// The client's settings.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.inner.config
    }

    /// Whether connections are encrypted.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.inner.access.tls.is_some()
    }

    /// Whether connections begin with a login.
    #[must_use]
    pub fn has_login(&self) -> bool {
        self.inner.access.proof.is_some()
    }

    /// Whether the client was made by [`Client::connect_to_controllers`].
    pub(crate) fn is_to_controllers(&self) -> bool {
        self.inner.access.is_to_controllers
    }

    /// The cluster's metadata as last fetched.
    #[must_use]
    pub fn cluster(&self) -> Arc<Cluster> {
        Arc::clone(&self.inner.cluster.read())
    }

    /// The bootstrap address that the client is connected to.
    #[must_use]
    pub fn bootstrap_address(&self) -> Address {
        self.inner.bootstrap.lock().address.clone()
    }

    /// The topic's metadata, unless it is older than `metadata.max.age.ms`.
    #[must_use]
    pub fn cached_topic(&self, name: &str) -> Option<Arc<Topic>> {
        let max_age = self.inner.config.metadata_max_age;
        let is_fresh = self
            .inner
            .refreshed
            .lock()
            .get(name)
            .is_some_and(|at| at.elapsed() < max_age);
        is_fresh.then(|| self.cluster().topics.get(name).cloned())?
    }

    /// Connects to an address and negotiates versions, on a connection of its own. Returns how long that took.
    ///
    /// # Errors
    /// Why the connection failed.
    pub async fn probe(&self, address: &Address) -> std::result::Result<Duration, Attempt> {
        let start = Instant::now();
        let opened = self.open(address, None).await;
        opened.map_err(|error| error.attempt)?;
        Ok(start.elapsed())
    }

    fn open<'a>(
        &'a self,
        address: &'a Address,
        expected: Option<ExpectedBroker<'a>>,
    ) -> BoxFuture<'a, Result<BrokerConnection, ConnectFailure>> {
        Box::pin(BrokerConnection::open(
            address,
            expected,
            &self.inner.config,
            &self.inner.access,
            &self.inner.doubts,
        ))
    }

    /// Marks the topic's metadata as outdated.
    pub(crate) fn forget_topic(&self, name: &str) {
        self.inner.refreshed.lock().remove(name);
    }

    pub(crate) fn store(&self, answer: Cluster, gone: &[String]) {
        let now = Instant::now();
        {
            let mut refreshed = self.inner.refreshed.lock();
            refreshed.extend(answer.topics.keys().map(|name| (Arc::clone(name), now)));
            refreshed.retain(|name, _at| !gone.iter().any(|g| **g == **name));
        }
        let mut cluster = self.inner.cluster.write();
        *cluster = Arc::new(cluster.updated(answer, gone));
    }

    /// The coordinating broker of each group or transactional id, as last heard.
    pub(crate) fn coordinators(
        &self,
        key_type: CoordinatorKeyType,
    ) -> &Mutex<HashMap<String, i32>> {
        match key_type {
            CoordinatorKeyType::Group => &self.inner.coordinators,
            CoordinatorKeyType::Transaction => &self.inner.transaction_coordinators,
        }
    }

    /// The level of a feature, 0 if it has none, as told by the connection with the newest news.
    pub(crate) fn finalized_level(&self, feature: &str) -> i16 {
        let bootstrap = self.bootstrap();
        let open = self.inner.connections.opened(|_key| true);
        let told = open.iter().chain([&bootstrap]).map(|it| &it.versions);
        let newest = told.max_by_key(|it| it.finalized_features_epoch);
        let level = newest.and_then(|it| it.finalized_features.get(feature));
        level.copied().unwrap_or(0)
    }

    pub(crate) fn refreshing(&self) -> &Semaphore {
        &self.inner.refreshing
    }

    /// The connection to a broker of the metadata, opened if there is none.
    ///
    /// # Cancel safety
    /// Cancel-safe. If several tasks wait for the connection, the next one continues to open it.
    pub(crate) async fn broker(&self, node_id: i32) -> Result<Arc<BrokerConnection>> {
        self.broker_on(ConnectionPurpose::Data, node_id).await
    }

    /// As [`Client::broker_on`], whatever is known of the broker's outage.
    pub(crate) async fn connect_to_broker(
        &self,
        purpose: ConnectionPurpose,
        node_id: i32,
    ) -> Result<Arc<BrokerConnection>> {
        let cluster = self.cluster();
        let Some(broker) = cluster.brokers.get(&node_id) else {
            return Err(Error::UnknownBroker { node_id });
        };
        let cluster_id = cluster.cluster_id.as_deref();
        let expected = cluster_id.map(|cluster_id| ExpectedBroker {
            cluster_id,
            node_id,
        });
        let connected = self
            .pooled((purpose, node_id), &broker.address, expected)
            .await;
        let has_reached = &self.inner.has_reached_broker;
        if !has_reached.load(Ordering::Relaxed) {
            // Requests for metadata try the other brokers anyway.
            let is_in_question = purpose != ConnectionPurpose::Metadata
                && connected.as_ref().is_err_and(is_name_unknown);
            if connected.is_ok() || (is_in_question && self.reaches_other_broker(node_id).await) {
                has_reached.store(true, Ordering::Relaxed);
            }
        }
        connected
    }

    /// Whether a broker other than this one answers at the address that it advertises.
    fn reaches_other_broker(&self, node_id: i32) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let cluster = self.cluster();
            let mut probes = FuturesUnordered::new();
            for broker in cluster.brokers.values() {
                if broker.id != node_id {
                    probes.push(self.open(&broker.address, None));
                }
            }
            while let Some(opened) = probes.next().await {
                if opened.is_ok() {
                    return true;
                }
            }
            false
        })
    }

    /// Whether a consumer retries after this error. The host name of a stopped container does not resolve, so that is an
    /// outage, unless no advertised address has ever worked.
    pub(crate) fn is_retriable_for_consumer(&self, error: &Error) -> bool {
        error.is_retriable()
            || (is_name_unknown(error) && self.inner.has_reached_broker.load(Ordering::Relaxed))
    }

    /// A connection of the pool, opened if there is no usable one.
    pub(crate) async fn pooled(
        &self,
        key @ (_, node_id): PoolKey,
        address: &Address,
        expected: Option<ExpectedBroker<'_>>,
    ) -> Result<Arc<BrokerConnection>> {
        let slot = self.inner.connections.slot(key, address).await;
        let open = || async { self.open(address, expected).await.map(Arc::new) };
        let opened = slot.connection.get_or_try_init(open).await;
        opened.cloned().map_err(|error| {
            let attempt = error.attempt;
            match error.obstacle {
                ConnectFailureKind::Certificate => Error::BrokerUntrusted { node_id, attempt },
                ConnectFailureKind::Login => Error::LoginRefused { attempt },
                ConnectFailureKind::Other => Error::BrokerUnreachable {
                    node_id,
                    bootstrap: self.bootstrap_address(),
                    attempt,
                },
            }
        })
    }

    /// Whether several requests may be in flight on one connection; see [`Client::without_pipelining`].
    pub(crate) fn is_pipelining(&self) -> bool {
        !self.inner.connections.is_exclusive
    }

    /// The current connection to a bootstrap address.
    pub(crate) fn bootstrap(&self) -> Arc<BrokerConnection> {
        Arc::clone(&self.inner.bootstrap.lock())
    }

    /// Connects to a bootstrap address again.
    pub(crate) fn bootstrap_again(&self) -> BoxFuture<'_, Result<Arc<BrokerConnection>>> {
        Box::pin(async move {
            let inner = &*self.inner;
            let found =
                Arc::new(open_bootstrap(&inner.config, &inner.access, &inner.doubts).await?);
            *self.inner.bootstrap.lock() = Arc::clone(&found);
            Ok(found)
        })
    }

    pub(crate) fn doubts(&self) -> &SuspectBrokers {
        &self.inner.doubts
    }

    /// Whether a connection to the broker for this purpose is open.
    pub(crate) fn is_connected(&self, purpose: ConnectionPurpose, node_id: i32) -> bool {
        let opened = self
            .inner
            .connections
            .opened(|key| key == (purpose, node_id));
        opened.iter().any(|connection| connection.is_open())
    }

    /// Closes the connection to a broker. Requests that wait for a response on it fail as disconnected.
    pub(crate) fn abandon(&self, node_id: i32) {
        let key = (ConnectionPurpose::Data, node_id);
        for connection in self.inner.connections.remove(key) {
            self.abandon_connection(node_id, &connection);
        }
    }

    /// Closes a connection to a silent broker. Requests that any broker can answer may be waiting there too, so their
    /// connections are closed with it.
    pub(crate) fn abandon_connection(&self, node_id: i32, connection: &BrokerConnection) {
        self.doubt(&connection.address, BrokerSuspicion::Silent);
        connection.close();
        let key = (ConnectionPurpose::Metadata, node_id);
        for metadata in self.inner.connections.remove(key) {
            metadata.close();
        }
        let bootstrap = self.bootstrap();
        if bootstrap.address == connection.address {
            bootstrap.close();
        }
    }

    /// Stores the new leaders that a broker has named in a response (KIP-951). Returns the hints that were news.
    pub(crate) fn learn_leaders<'h>(&self, hints: &'h [NewLeaderHint]) -> Vec<&'h NewLeaderHint> {
        if hints.is_empty() {
            return Vec::new();
        }
        let mut cluster = self.inner.cluster.write();
        // The first hint that is news copies what readers still hold, and the others change that copy.
        let is_learnt = |hint: &&NewLeaderHint| {
            let is_news = cluster.is_news(hint);
            if is_news {
                Arc::make_mut(&mut cluster).learn(hint);
            }
            is_news
        };
        hints.iter().filter(is_learnt).collect()
    }

    /// A connection for requests to the controller. In KRaft any broker forwards them, so another broker serves if
    /// this one cannot be reached.
    pub(crate) async fn controller(&self) -> Result<Arc<BrokerConnection>> {
        let cluster = self.cluster();
        let Some(broker) = cluster.brokers.get(&cluster.controller_id) else {
            return self.any_broker().await;
        };
        // Before KRaft only this broker can serve the request, so it must have all the time that it needs to connect.
        let is_kraft = self.bootstrap().version(ApiKey::DescribeQuorum).is_ok();
        let is_forwarded = is_kraft && !self.is_to_controllers();
        // Without pipelining, a waiting request delays no other, so it can go to a broker that is known to respond.
        if self.is_in_doubt(&broker.address) || (is_forwarded && !self.is_pipelining()) {
            return self.any_broker().await;
        }
        let limit = if is_forwarded {
            FORWARDER_WITHIN
        } else {
            Duration::MAX
        };
        match timeout(limit, self.broker(broker.id)).await {
            Ok(Ok(connection)) => Ok(connection),
            Ok(Err(error)) => self.any_broker().await.map_err(|_other| error),
            Err(_elapsed) => {
                self.doubt(&broker.address, BrokerSuspicion::Silent);
                self.any_broker().await
            }
        }
    }

    /// The live brokers, beginning with the bootstrap server, which is known to respond.
    #[must_use]
    pub fn brokers_by_preference(&self) -> Vec<i32> {
        let (cluster, bootstrap) = (self.cluster(), self.bootstrap_address());
        let mut brokers: Vec<_> = cluster.brokers.values().collect();
        brokers.sort_by_key(|broker| broker.address != bootstrap);
        brokers.into_iter().map(|broker| broker.id).collect()
    }
}

const fn is_name_unknown(error: &Error) -> bool {
    matches!(error, Error::BrokerUnreachable { attempt, .. } if attempt.is_name_unknown)
}

/// Dials the bootstrap addresses in order, the next one when the others have failed or not answered for
/// [`NEXT_DIAL_AFTER`]. The first connection that succeeds is used.
async fn open_bootstrap(
    config: &Config,
    access: &ConnectionSecurity,
    suspects: &Arc<SuspectBrokers>,
) -> Result<BrokerConnection> {
    let addresses = access.bootstrap_addresses(&config.bootstrap).await;
    let mut dialling = FuturesUnordered::new();
    let mut left = addresses.iter();
    let (mut attempts, mut refused) = (Vec::new(), None);
    loop {
        let next = left.next();
        let has_next = next.is_some();
        dialling.extend(
            next.map(|address| BrokerConnection::open(address, None, config, access, suspects)),
        );
        let dialled = match has_next {
            true => timeout(NEXT_DIAL_AFTER, dialling.next()).await,
            false => Ok(dialling.next().await),
        };
        match dialled {
            Ok(Some(Ok(connection))) => return Ok(connection),
            Ok(Some(Err(error))) => match error.obstacle {
                ConnectFailureKind::Login => refused = Some(error.attempt),
                _ => attempts.push(error.attempt),
            },
            Ok(None) if !has_next => {
                return Err(match refused {
                    Some(attempt) => Error::LoginRefused { attempt },
                    None => Error::BootstrapUnreachable { attempts },
                });
            }
            Ok(None) | Err(_) => {}
        }
    }
}
