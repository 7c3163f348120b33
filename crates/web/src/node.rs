//! The interface through which the HTTP services query the node's process.

use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use config::server::ListenerProtocol;
use futures_util::future::BoxFuture;
use metrics::MetricsRegistry;
use registry::RegistryRequest;
use security::Principal;
use security::acl::AclSet;
use types::HostPort;

/// The state of the node's process that is not available through the Kafka protocol.
pub trait NodeProcess: Debug + Send + Sync + 'static {
    /// Resolves once the threads that serve clients have run a task.
    fn sign_of_life(&self) -> BoxFuture<'static, ()>;

    /// Whether the node is ready to serve requests.
    fn readiness(&self) -> NodeReadiness;

    /// Whether the node is ready, and its replicas and its controller have caught up once since it started.
    fn settlement(&self) -> NodeReadiness;

    /// Where this node accepts clients. Empty if it is no broker.
    fn broker_listeners(&self) -> Vec<BrokerListener>;

    /// The node's configuration file, with the security configs that were changed at run time.
    fn properties(&self) -> config::Properties;

    /// The cluster's ACLs; `None` until the broker is ready.
    fn acls(&self) -> Option<AclSet>;

    /// A number that changes whenever the cluster metadata changes.
    fn metadata_offset(&self) -> Option<i64>;

    /// A number that changes whenever a user or a password may have changed; `None` until the broker is ready.
    fn credential_version(&self) -> Option<u64>;

    /// The replicas of a topic's offline partitions. Only the node knows them if the user may not describe the topic.
    fn offline_replicas(&self, topic: &str) -> Vec<i32>;

    /// The cluster id; `None` until the broker is ready.
    fn cluster_id(&self) -> Option<String>;

    /// Sends a user's request to the schema registry and returns the response as JSON; `None` until
    /// the broker is ready.
    fn ask_registry(
        &self,
        user: Principal,
        host: IpAddr,
        call: RegistryRequest,
    ) -> BoxFuture<'static, Option<Bytes>>;

    /// Whether the cluster has recorded the logout of a single sign-on session; `None` until the broker is ready.
    fn is_logged_out(&self, session: &SignOnSession) -> Option<bool>;

    /// Ends a single sign-on session on all brokers, even if the future is dropped. The error says why some broker may
    /// still accept the session.
    fn log_out(&self, session: &SignOnSession) -> BoxFuture<'static, Result<(), String>>;

    /// The metrics of this process.
    fn metrics(&self) -> Arc<MetricsRegistry>;
}

/// Identifies a single sign-on session in a logout.
#[derive(Debug)]
pub struct SignOnSession {
    /// Random for each login.
    pub id: Vec<u8>,
    /// When the session expires.
    pub expires_ms: i64,
    /// A hash of the issuer and the user.
    pub user_hash: u64,
}

/// A listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerListener {
    /// The listener's name in upper case.
    pub name: String,
    /// The listener's security protocol.
    pub protocol: ListenerProtocol,
    /// Where clients connect, with the port that was bound.
    pub address: HostPort,
}

/// Whether the node is ready to serve requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeReadiness {
    /// The node serves requests.
    Ready,
    /// The node does not serve requests at present.
    Not {
        /// A machine-readable stage, such as `starting`.
        stage: &'static str,
        /// A human-readable reason, such as "recovering logs: 3 of 10".
        reason: String,
    },
}
