//! Authenticates connections to the controller listeners. After the handshakes, the first byte
//! distinguishes other nodes (gRPC) from admin clients (Kafka's protocol).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use broker::ControllerApis;
use bytes::Bytes;
use config::server::{ListenerConfig, ServerConfig};
use metrics::MetricsRegistry;
use net::server::{AdmittedConnection, SaslAuthenticator, refuse_node};
use net::tls::ReloadingTlsAcceptor;
use rpc::transport::{AcceptFuture, IncomingConnections, RpcConnection, should_log};
use security::Principal;
use security::sasl::scram::StoredScramCredential;
use security::sasl::{CredentialProvider, Hash, is_same_secret};
use tokio::io::AsyncReadExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::tls;
use crate::failure::FatalError;

/// Takes the connections of admin clients.
pub(crate) type AdminSender = mpsc::Sender<AdmittedConnection<RpcConnection>>;

/// Performs the TLS and SASL handshakes of one controller listener.
pub(crate) struct ControllerAuthenticator {
    listener: Arc<str>,
    tls: Option<Arc<ReloadingTlsAcceptor>>,
    authenticator: Option<SaslAuthenticator>,
    /// The principals that may act as nodes. `None` without an authorizer: every accepted
    /// connection may.
    members: Option<BTreeSet<Principal>>,
}

impl ControllerAuthenticator {
    /// Reads the listener's certificates if it has TLS. Blocks.
    pub(crate) fn read(
        config: &ServerConfig,
        listener: &ListenerConfig,
    ) -> Result<Self, FatalError> {
        let name = &listener.name;
        let acceptor = || tls(config, name, ReloadingTlsAcceptor::new).map(Arc::new);
        let logins = config.logins.get(name);
        Ok(Self {
            listener: name.as_str().into(),
            tls: listener.protocol.has_tls().then(acceptor).transpose()?,
            authenticator: logins.map(|logins| SaslAuthenticator {
                mechanisms: logins.mechanisms.clone(),
                accounts: Arc::new(Nodes(logins.users.clone())),
                failure_delay: logins.failure_delay,
                session_max: None,
            }),
            members: config.access.as_ref().map(|it| it.super_users.clone()),
        })
    }

    /// Whether every caller has to show who it is.
    pub(crate) fn admits_only_known(&self) -> bool {
        let certified = self
            .tls
            .as_ref()
            .is_some_and(|it| it.admits_only_certified());
        certified || self.authenticator.is_some()
    }

    /// Has the expiry of the listener's certificate told, if it has one.
    pub(crate) fn tell_expiry(&self, metrics: &MetricsRegistry) {
        if let Some(tls) = self.tls.clone() {
            metrics.add_certificate(&self.listener, move || Some(tls.validity_ms()?.1));
        }
    }

    /// The connections of nodes that have completed the handshakes; those of admin clients go to `admins`. Changed
    /// certificates are read as long as connections are accepted.
    pub(crate) fn incoming(self, socket: TcpListener, admins: AdminSender) -> IncomingConnections {
        let mut following = JoinSet::new();
        if let Some(tls) = self.tls.clone() {
            let listener = Arc::clone(&self.listener);
            following.spawn(async move { match tls.follow(&listener).await {} });
        }
        let authenticator = Arc::new(self);
        let accept = move |socket: TcpStream, peer: SocketAddr| -> AcceptFuture {
            // It ends with this function.
            let _following = &following;
            let (authenticator, admins) = (Arc::clone(&authenticator), admins.clone());
            Box::pin(async move {
                match authenticator.admit(socket, peer, &admins).await {
                    Ok(connection) => connection,
                    Err(reason) => {
                        let (listener, peer) = (&authenticator.listener, peer.ip());
                        if should_log(&peer.to_string(), &reason) {
                            tracing::warn!(%listener, %peer, reason, "rejected a connection from another node");
                        }
                        None
                    }
                }
            })
        };
        IncomingConnections::guarded(socket, accept)
    }

    /// The connection of a node. `None` if the caller is an admin client, or left without a word.
    async fn admit(
        &self,
        socket: TcpStream,
        peer: SocketAddr,
        admins: &AdminSender,
    ) -> Result<Option<RpcConnection>, String> {
        let Ok(local) = socket.local_addr() else {
            return Ok(None);
        };
        let Some((mut connection, principal)) = self.authenticate(socket).await? else {
            return Ok(None);
        };
        let Ok(first) = connection.read_u8().await else {
            return Ok(None);
        };
        let connection = connection.put_back(Bytes::copy_from_slice(&[first]));
        let is_authorized = self.members.as_ref().is_none_or(|members| {
            members.contains(principal.as_ref().unwrap_or(&Principal::anonymous()))
        });
        // A Kafka request begins with its length, and HTTP/2 with a letter.
        if first == 0 {
            // `ControllerApis` authorizes each request, so that the client gets an error that it can show.
            let admitted = AdmittedConnection {
                io: connection,
                listener: Arc::clone(&self.listener),
                peer,
                local,
                principal,
                is_authorized,
            };
            let _stopping = admins.send(admitted).await;
            return Ok(None);
        }
        match principal {
            Some(caller) if !is_authorized => {
                refuse_node(connection).await;
                Err(format!(
                    "its principal {caller} is not in super.users, which must list all nodes"
                ))
            }
            _ => Ok(Some(connection)),
        }
    }

    /// Makes the TLS handshake and the login. The principal is `None` on a listener that has neither. The whole result
    /// is `None` if the caller left.
    async fn authenticate(
        &self,
        socket: TcpStream,
    ) -> Result<Option<(RpcConnection, Option<Principal>)>, String> {
        let (mut connection, certified) = match &self.tls {
            None => (RpcConnection::from(socket), None),
            Some(tls) => {
                let Some(stream) = tls.accept_node(socket).await? else {
                    return Ok(None);
                };
                let principal = tls.principal_of(&stream);
                let principal = principal.unwrap_or_else(Principal::anonymous);
                (RpcConnection::encrypted(stream), Some(principal))
            }
        };
        let Some(authenticator) = &self.authenticator else {
            return Ok(Some((connection, certified)));
        };
        // A caller that logs in is known by that, and not by a certificate.
        let login =
            authenticator.admit_node(&mut connection, ControllerApis::versions_before_login);
        Ok(login.await?.map(|user| (connection, Some(user))))
    }
}

/// The users of PLAIN in the node's file, with their passwords. Those of SCRAM are in the metadata, which a controller
/// only knows after others have logged in.
struct Nodes(BTreeMap<String, String>);

impl CredentialProvider for Nodes {
    fn has_password(&self, user: &str, password: &str) -> bool {
        let known = self.0.get(user);
        // An unknown user takes as long as a known one.
        let is_same = is_same_secret(known.map_or("", String::as_str), password);
        known.is_some() && is_same
    }

    /// SCRAM is not offered, so no user has one.
    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        StoredScramCredential::decoy(hash, user, &rand::random::<[u8; 32]>())
    }
}
