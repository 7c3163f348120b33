//! What the process of the node tells its HTTP listener.

use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use config::server::{HostAndPort, ListenerProtocol};
use futures_util::future::BoxFuture;
use metrics::MetricsRegistry;
use registry::RegistryRequest;
use security::Principal;
use security::acl::AclSet;

/// The node's own process, as far as it cannot be asked by Kafka's protocol.
pub trait NodeProcess: Debug + Send + Sync + 'static {
    /// Resolves once the threads that serve clients have run a task.
    fn sign_of_life(&self) -> BoxFuture<'static, ()>;

    /// Whether the node serves.
    fn readiness(&self) -> NodeReadiness;

    /// Where this node accepts clients. Empty if it is no broker.
    fn broker_listeners(&self) -> Vec<BrokerListener>;

    /// The node's file, with the security configs that were changed at run time.
    fn properties(&self) -> config::Properties;

    /// The cluster's rules; `None` until the broker serves.
    fn acls(&self) -> Option<AclSet>;

    /// A number that changes whenever the cluster's metadata do.
    fn metadata_offset(&self) -> Option<i64>;

    /// The cluster's id; `None` until the broker serves.
    fn cluster_id(&self) -> Option<String>;

    /// What the schema registry replies to a user, in JSON; `None` until the broker serves.
    fn ask_registry(
        &self,
        user: Principal,
        host: IpAddr,
        call: RegistryRequest,
    ) -> BoxFuture<'static, Option<Bytes>>;

    /// What this process measures.
    fn metrics(&self) -> Arc<MetricsRegistry>;
}

/// A listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerListener {
    /// The listener's name in upper case.
    pub name: String,
    /// How clients speak there.
    pub protocol: ListenerProtocol,
    /// Where clients connect, with the port that was bound.
    pub address: HostAndPort,
}

/// Whether the node serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeReadiness {
    /// It does.
    Ready,
    /// Not now.
    Not {
        /// For programs, as in `starting`.
        stage: &'static str,
        /// For people, as in "recovering logs: 3 of 10".
        reason: String,
    },
}
