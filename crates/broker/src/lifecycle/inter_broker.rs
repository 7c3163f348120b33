//! gRPC on the Kafka listeners: connections that `net` recognizes as HTTP/2 go to the server of `rpc`.
//!
//! ```text
//! net::server ── "PRI " ──► the acceptor ─► rpc::replication::listen ─┬─► Replication
//!                                                                     ├─► Requests, about transactions
//!                                                                     └─► tonic's server: Audit, Groups, Lag
//! ```

use std::sync::Arc;

use net::server::{
    ConnectionContext, ConnectionPermit, PrefaceHandler, PrefixedStream, ServerSocket, refuse_node,
};
use rpc::transport::{IncomingConnections, IncomingSender, RpcConnection, should_log};
use security::acl::{CLUSTER, Operation, ResourceKind};
use tracing::warn;

use crate::access;
use crate::state::BrokerState;

/// The most connections that wait for the gRPC server to accept them: a few for each broker of the cluster.
const WAITING_MAX: usize = 256;

/// Passes HTTP/2 connections to the gRPC server. Closes them if too many wait, or if the server has ended.
#[derive(Clone, Debug)]
pub(crate) struct InterBrokerAcceptor {
    state: Arc<BrokerState>,
    connections: IncomingSender,
    is_own_listener: bool,
}

impl InterBrokerAcceptor {
    /// The handler for the inter-broker listener, and its connections, to be served by [`rpc::transport::serve`].
    pub(crate) fn pair(state: Arc<BrokerState>) -> (Self, IncomingConnections) {
        let (connections, incoming) = IncomingConnections::queue(WAITING_MAX);
        let own = Self {
            state,
            connections,
            is_own_listener: true,
        };
        (own, incoming)
    }

    /// The handler for another listener. While the brokers move from one listener to the other, those that have moved
    /// already replicate to this broker over the listener that they have now.
    pub(crate) fn for_other_listener(&self) -> Self {
        Self {
            is_own_listener: false,
            ..self.clone()
        }
    }

    /// The services that the caller may use, or `None` if it may not act as a broker: clients may have certificates
    /// too. Without TLS or SASL a caller has no identity, and only the network keeps others out.
    pub(crate) fn rights(
        &self,
        connection: &ConnectionContext,
        is_encrypted: bool,
    ) -> Option<InterBrokerAccess> {
        let image = self.state.core.image();
        let authorizer = access::guard_of(&self.state.core, &image, connection);
        let is_member =
            authorizer.authorize(Operation::ClusterAction, ResourceKind::Cluster, CLUSTER);
        let may_be_known = is_encrypted || connection.principal.is_some();
        let has_authorizer = self.state.core.config.access.is_some();
        match self.is_own_listener {
            _ if may_be_known && !is_member => None,
            // ACLs apply to all listeners alike.
            _ if has_authorizer && is_member => Some(InterBrokerAccess::All),
            true if has_authorizer => Some(InterBrokerAccess::AllButAudits),
            true => Some(InterBrokerAccess::All),
            false => Some(InterBrokerAccess::Replication),
        }
    }
}

/// The inter-broker services that a caller may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InterBrokerAccess {
    All,
    /// Audits are excluded, because they reveal the contents of all topics.
    AllButAudits,
    /// Only replication, which also requires a token.
    Replication,
}

impl PrefaceHandler for InterBrokerAcceptor {
    fn take_over(
        &self,
        socket: PrefixedStream<ServerSocket>,
        connection: ConnectionContext,
        permit: ConnectionPermit,
    ) {
        let (preface, socket) = socket.into_parts();
        let is_encrypted = matches!(socket, ServerSocket::Encrypted(_));
        let Some(rights) = self.rights(&connection, is_encrypted) else {
            let (peer, principal) = (connection.peer.ip(), access::principal(&connection));
            if should_log(&peer.to_string(), principal.as_str()) {
                warn!(
                    %peer,
                    principal = ?principal.as_str(),
                    "rejected a caller of the inter-broker protocol: its principal is not in \
                     super.users and has no ClusterAction permission on the cluster"
                );
            }
            // It takes some seconds at most until the caller has read that, and the connection counts until then.
            tokio::spawn(async move {
                refuse_node(socket).await;
                drop(permit);
            });
            return;
        };
        let taken_over = match socket {
            ServerSocket::Plain(socket) => RpcConnection::from(socket),
            ServerSocket::Encrypted(stream) => RpcConnection::encrypted(*stream),
        };
        let taken_over = taken_over.put_back(preface).holding(permit);
        let taken_over = match rights {
            InterBrokerAccess::All => taken_over,
            InterBrokerAccess::AllButAudits => taken_over.without_audits(),
            InterBrokerAccess::Replication => taken_over.only_for_replication(),
        };
        let taken = self.connections.try_send(taken_over);
        if let Err(error) = taken {
            warn!(peer = %connection.peer, %error, "an HTTP/2 connection is closed");
        }
    }
}
