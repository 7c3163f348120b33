//! Connects to other nodes with the security settings of the listener that they share.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::server::{ListenerProtocol, NodeLogin, QuorumVoters, ServerConfig};
use controller::security_protocol_of;
use net::login::{SaslAccount, log_in};
use net::tls::{ReloadingTlsConnector, why_no_node, why_node_left};
use rpc::transport::{HandshakeFuture, NodeDialler, NodeHandshake, RpcConnection};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::{JoinSet, spawn_blocking};

use super::login_errors;
use super::tls;
use crate::failure::FatalError;

/// How long a login may take. Connections are given up sooner.
const LOGIN_MAX: Duration = Duration::from_secs(10);

/// The dialers for connections to controllers and brokers.
pub(crate) struct NodeDialers {
    pub(crate) to_controllers: NodeDialler,
    pub(crate) to_brokers: NodeDialler,
    /// The keystore and truststore of `to_brokers`, if it uses TLS.
    pub(crate) inter_broker_tls: Option<ReloadingTlsConnector>,
    /// Tasks that reload changed certificates.
    _following: JoinSet<()>,
}

impl NodeDialers {
    /// Reads the certificates with which this node calls others.
    pub(crate) async fn new(config: &Arc<ServerConfig>) -> Result<Self, FatalError> {
        let reading = {
            let config = Arc::clone(config);
            spawn_blocking(move || Callers::read(&config)).await
        };
        let callers = reading.map_err(|error| FatalError::Other(error.to_string()))??;
        let mut following = JoinSet::new();
        let mut dialler = |callers: Vec<Caller>| {
            let handshakes = callers.into_iter().map(|caller| {
                if let Some(tls) = caller.tls.clone() {
                    let listener = caller.listener.clone();
                    following.spawn(async move {
                        net::tls::follow(&listener, move || tls.refresh()).await;
                    });
                }
                (security_protocol_of(caller.protocol), caller.handshake())
            });
            NodeDialler::new(handshakes)
        };
        Ok(Self {
            inter_broker_tls: callers
                .to_brokers
                .first()
                .and_then(|caller| caller.tls.clone()),
            to_controllers: dialler(callers.to_controllers),
            to_brokers: dialler(callers.to_brokers),
            _following: following,
        })
    }
}

/// Reads the certificates with which this node calls others. Blocks.
pub(super) fn check(config: &ServerConfig) -> Result<(), FatalError> {
    Callers::read(config).map(drop)
}

/// One for each protocol but PLAINTEXT.
#[derive(Default)]
struct Callers {
    to_controllers: Vec<Caller>,
    to_brokers: Vec<Caller>,
}

impl Callers {
    fn read(config: &ServerConfig) -> Result<Self, FatalError> {
        // A node that is alone calls no other one, and needs no truststore.
        if matches!(config.quorum, QuorumVoters::Embedded) {
            return Ok(Self::default());
        }
        let listeners = &config.listeners;
        let of_brokers = listeners.broker.iter();
        let of_brokers = of_brokers.filter(|it| {
            it.name == listeners.inter_broker_name && it.protocol != ListenerProtocol::Plaintext
        });
        let to_brokers = of_brokers.map(|it| Caller::read(config, &it.name, it.protocol));
        let of_controllers = listeners.secured_controllers.iter();
        let to_controllers = of_controllers.map(|(name, it)| Caller::read(config, name, *it));
        Ok(Self {
            to_controllers: to_controllers.collect::<Result<_, _>>()?,
            to_brokers: to_brokers.collect::<Result<_, _>>()?,
        })
    }
}

/// Calls listeners of one protocol.
struct Caller {
    /// Whose keys are used.
    listener: String,
    protocol: ListenerProtocol,
    tls: Option<ReloadingTlsConnector>,
    login: Option<NodeLogin>,
}

impl Caller {
    fn read(
        config: &ServerConfig,
        listener: &str,
        protocol: ListenerProtocol,
    ) -> Result<Self, FatalError> {
        let connector = || {
            tls(config, listener, |settings| {
                ReloadingTlsConnector::new(&settings)
            })
        };
        Ok(Self {
            listener: listener.to_owned(),
            protocol,
            tls: protocol.has_tls().then(connector).transpose()?,
            login: config.node_logins.get(listener).cloned(),
        })
    }

    fn handshake(self) -> NodeHandshake {
        let caller = Arc::new(self);
        let shake = move |host: String, socket: TcpStream| -> HandshakeFuture {
            let caller = Arc::clone(&caller);
            Box::pin(async move { caller.call(&host, socket).await })
        };
        NodeHandshake::new(shake, why_node_left)
    }

    async fn call(&self, host: &str, mut socket: TcpStream) -> io::Result<RpcConnection> {
        let Some(tls) = &self.tls else {
            self.log_in(&mut socket).await?;
            return Ok(RpcConnection::from(socket));
        };
        let explained = |error: io::Error| io::Error::new(error.kind(), why_no_node(&error));
        let mut stream = tls.connect(host, socket).await.map_err(explained)?;
        self.log_in(&mut stream).await?;
        Ok(RpcConnection::encrypted(stream))
    }

    async fn log_in<IO>(&self, io: &mut IO) -> io::Result<()>
    where
        IO: AsyncRead + AsyncWrite + Unpin,
    {
        if !self.protocol.has_sasl() {
            return Ok(());
        }
        let Some(login) = &self.login else {
            return Err(io::Error::other(login_errors::no_account(&self.listener)));
        };
        let account = SaslAccount {
            mechanism: login.mechanism,
            user: login.user.clone(),
            password: login.password.clone(),
            is_delegation: false,
        };
        match log_in(io, &account, None, LOGIN_MAX).await {
            // How long the login lasts is of no concern: nodes stay in as long as they are connected.
            Ok(_session) => Ok(()),
            Err(error) => Err(io::Error::other(login_errors::why_no_login(&error, login))),
        }
    }
}
