//! How this node calls others: by the keys of the listener that it has in common with them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::server::{NodeLogin, Quorum, SecurityProtocol, ServerConfig};
use controller::spoken;
use net::login::{Account, log_in};
use net::tls::{Connector, why_no_node, why_node_left};
use rpc::transport::{Connection, Dialler, Handshake, Shaking};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::{JoinSet, spawn_blocking};

use super::keys::tls;
use super::words;
use crate::failure::Failure;

/// How long a login may take. Connections are given up sooner.
const LOGIN_MAX: Duration = Duration::from_secs(10);

/// What calls other nodes.
pub(crate) struct Diallers {
    pub(crate) to_controllers: Dialler,
    pub(crate) to_brokers: Dialler,
    /// The stores of `to_brokers`, if it uses TLS.
    pub(crate) inter_broker_tls: Option<Connector>,
    /// Read changed certificates.
    _following: JoinSet<()>,
}

impl Diallers {
    /// Reads the certificates with which this node calls others.
    pub(crate) async fn new(config: &Arc<ServerConfig>) -> Result<Self, Failure> {
        let reading = {
            let config = Arc::clone(config);
            spawn_blocking(move || Callers::read(&config)).await
        };
        let callers = reading.map_err(|error| Failure::Other(error.to_string()))??;
        let mut following = JoinSet::new();
        let mut dialler = |callers: Vec<Caller>| {
            let handshakes = callers.into_iter().map(|caller| {
                if let Some(tls) = caller.tls.clone() {
                    let listener = caller.listener.clone();
                    following.spawn(async move {
                        net::tls::follow(&listener, move || tls.refresh()).await;
                    });
                }
                (spoken(caller.protocol), caller.handshake())
            });
            Dialler::new(handshakes)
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
pub(super) fn check(config: &ServerConfig) -> Result<(), Failure> {
    Callers::read(config).map(drop)
}

/// One for each protocol but PLAINTEXT.
#[derive(Default)]
struct Callers {
    to_controllers: Vec<Caller>,
    to_brokers: Vec<Caller>,
}

impl Callers {
    fn read(config: &ServerConfig) -> Result<Self, Failure> {
        // A node that is alone calls no other one, and needs no truststore.
        if matches!(config.quorum, Quorum::Embedded) {
            return Ok(Self::default());
        }
        let listeners = &config.listeners;
        let of_brokers = listeners.broker.iter();
        let of_brokers = of_brokers.filter(|it| {
            it.name == listeners.inter_broker_name && it.protocol != SecurityProtocol::Plaintext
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
    protocol: SecurityProtocol,
    tls: Option<Connector>,
    login: Option<NodeLogin>,
}

impl Caller {
    fn read(
        config: &ServerConfig,
        listener: &str,
        protocol: SecurityProtocol,
    ) -> Result<Self, Failure> {
        let connector = || tls(config, listener, |settings| Connector::new(&settings));
        Ok(Self {
            listener: listener.to_owned(),
            protocol,
            tls: protocol.has_tls().then(connector).transpose()?,
            login: config.node_logins.get(listener).cloned(),
        })
    }

    fn handshake(self) -> Handshake {
        let caller = Arc::new(self);
        let shake = move |host: String, socket: TcpStream| -> Shaking {
            let caller = Arc::clone(&caller);
            Box::pin(async move { caller.call(&host, socket).await })
        };
        Handshake::new(shake, why_node_left)
    }

    async fn call(&self, host: &str, mut socket: TcpStream) -> io::Result<Connection> {
        let Some(tls) = &self.tls else {
            self.log_in(&mut socket).await?;
            return Ok(Connection::from(socket));
        };
        let explained = |error: io::Error| io::Error::new(error.kind(), why_no_node(&error));
        let mut stream = tls.connect(host, socket).await.map_err(explained)?;
        self.log_in(&mut stream).await?;
        Ok(Connection::encrypted(stream))
    }

    async fn log_in<IO>(&self, io: &mut IO) -> io::Result<()>
    where
        IO: AsyncRead + AsyncWrite + Unpin,
    {
        if !self.protocol.has_sasl() {
            return Ok(());
        }
        let Some(login) = &self.login else {
            return Err(io::Error::other(words::no_account(&self.listener)));
        };
        let account = Account {
            mechanism: login.mechanism,
            user: login.user.clone(),
            password: login.password.clone(),
            is_delegation: false,
        };
        match log_in(io, &account, None, LOGIN_MAX).await {
            // How long the login lasts is of no concern: nodes stay in as long as they are connected.
            Ok(_session) => Ok(()),
            Err(error) => Err(io::Error::other(words::why_no_login(&error, login))),
        }
    }
}
