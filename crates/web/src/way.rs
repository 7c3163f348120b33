//! How users of the console come into the cluster: at which listener, and by what login.
//!
//! A page may be asked for from farther away than a listener that lets everyone in: that one may be bound to loopback, or
//! behind a firewall. So the strictest listener decides, and there is no way around its login.

use std::time::Duration;

use client::{Address, Client, Config, LocalRoute, Security, SettingError};
use config::server::ServerConfig;
use config::tls;
use security::sasl::{Hash, Mechanism};

use crate::Entrance;
use crate::credentials::Login;
use crate::peer::Peer;

/// The way for all users of this node's console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    /// No login is needed: users are `User:ANONYMOUS`, as with kcli.
    Open(Entrance),
    /// With a name and a password, by the first of these that takes them.
    LogIn(Entrance, Vec<Mechanism>),
    /// No user can, for this reason.
    Closed(&'static str),
}

const ONLY_CERTIFICATES: &str = "the listeners of this cluster want certificates of their clients, and the console has \
                                 none for its users: use kcli, or add a listener with SCRAM-SHA-512";
const ONLY_TOKENS: &str = "the listeners of this cluster take tokens of an identity provider only: use kcli, or add \
                           SCRAM-SHA-512 to sasl.enabled.mechanisms";

const NO_BROKER: &str = "this node is only a controller, and has no users: ask a broker";
const NOT_ENCRYPTED: &str = "this cluster protects its connections, and this one is not encrypted: use HTTPS \
                             (http.listeners), or a tunnel to this machine";
const ONLY_LOOPBACK: &str =
    "this broker takes clients only from its own machine, and so does its console";

/// A page that waits longer looks broken.
const ANSWER_MAX: Duration = Duration::from_secs(15);
const CONNECT_MAX: Duration = Duration::from_secs(3);
/// Pages show what is the case now.
const METADATA_AGE_MAX: Duration = Duration::from_secs(1);

/// The keys by which brokers' certificates are checked. Never the keystore: with it, users would be taken for the node.
const TRUST: [&str; 5] = [
    "ssl.endpoint.identification.algorithm",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

/// Passwords are for these, the one first that tells the least about them.
const BY_PASSWORD: [Mechanism; 3] = [
    Mechanism::Scram(Hash::Sha512),
    Mechanism::Scram(Hash::Sha256),
    Mechanism::Plain,
];

impl Way {
    /// Looks at this node's listeners for clients.
    pub(crate) fn of(config: &ServerConfig, entrances: Vec<Entrance>) -> Self {
        let wants_certificate = |entrance: &Entrance| {
            let key = "ssl.client.auth";
            let auth = tls::text(&config.properties, &entrance.name, key);
            entrance.protocol.has_tls()
                && auth.is_some_and(|it| it.trim().eq_ignore_ascii_case("required"))
        };
        let has_login = entrances.iter().any(|it| it.protocol.has_sasl());
        let (certified, mut others): (Vec<_>, Vec<_>) =
            entrances.into_iter().partition(wants_certificate);
        let is_for_nodes = |it: &Entrance| it.name == config.listeners.inter_broker_name;
        if has_login {
            // Users log in where clients do. The listener between brokers may know other accounts.
            others.sort_by_key(|it| (is_on_loopback(config, it), is_for_nodes(it)));
            let ways = others.into_iter().filter(|it| it.protocol.has_sasl());
            let ways = ways.map(|it| (by_password(config, &it), it));
            let mut ways = ways.filter(|(mechanisms, _)| !mechanisms.is_empty());
            return match ways.next() {
                Some((mechanisms, entrance)) => Self::LogIn(entrance, mechanisms),
                None if certified.is_empty() => Self::Closed(ONLY_TOKENS),
                None => Self::Closed(ONLY_CERTIFICATES),
            };
        }
        if !certified.is_empty() {
            return Self::Closed(ONLY_CERTIFICATES);
        }
        // TLS before none; then where nodes reach each other, so that this one gets as far.
        others.sort_by_key(|it| (!it.protocol.has_tls(), !is_for_nodes(it)));
        others
            .into_iter()
            .next()
            .map_or(Self::Closed(NO_BROKER), Self::Open)
    }

    /// The way for a user at this address, who is to get no farther here than with kcli.
    pub(crate) fn narrowed(self, peer: Peer, config: &ServerConfig) -> Self {
        let mut listeners = config.listeners.broker.iter();
        let is_out_of_reach =
            listeners.all(|it| it.bind.is_loopback()) && !peer.address.is_loopback();
        match &self {
            Self::Closed(_) => self,
            Self::LogIn(..) if !peer.is_private() => Self::Closed(NOT_ENCRYPTED),
            Self::Open(it) if it.protocol.has_tls() && !peer.is_private() => {
                Self::Closed(NOT_ENCRYPTED)
            }
            Self::LogIn(it, _) if is_on_loopback(config, it) && !peer.address.is_loopback() => {
                Self::Closed(ONLY_LOOPBACK)
            }
            Self::Open(_) if is_out_of_reach => Self::Closed(ONLY_LOOPBACK),
            Self::Open(_) | Self::LogIn(..) => self,
        }
    }

    /// Connects to this node's broker, as this user or without a login.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connection.
    pub(crate) async fn connect(
        &self,
        config: &ServerConfig,
        login: Option<&Login>,
    ) -> client::Result<Client> {
        let (entrance, mechanisms) = match self {
            Self::Open(entrance) => (entrance, &[][..]),
            Self::LogIn(entrance, mechanisms) => (entrance, &mechanisms[..]),
            Self::Closed(reason) => {
                let reason = (*reason).to_owned();
                return Err(client::Error::InvalidConfig { reason });
            }
        };
        // For a user of the node's file SCRAM would fail first, which looks like guessing in the broker's log.
        let in_file = config.logins.get(&entrance.name).zip(login);
        let is_in_file =
            in_file.is_some_and(|(logins, login)| logins.users.contains_key(&login.user));
        let mut mechanisms = mechanisms.to_vec();
        mechanisms.sort_by_key(|it| !(is_in_file && *it == Mechanism::Plain));
        let mut mechanisms = mechanisms.iter().peekable();
        let route = local_route(config, entrance).await;
        loop {
            let security = security(config, entrance, mechanisms.next().zip(login));
            let security = security.map_err(|error| client::Error::InvalidConfig {
                reason: error.to_string(),
            })?;
            match Box::pin(Client::connect_via(
                settings(entrance),
                &security,
                route.clone(),
            ))
            .await
            {
                Err(client::Error::LoginRefused { .. }) if mechanisms.peek().is_some() => {}
                connected => return connected,
            }
        }
    }
}

/// The route to this node's own listener, if the node cannot reach the address that it advertises for it.
async fn local_route(config: &ServerConfig, entrance: &Entrance) -> Option<LocalRoute> {
    let mut listeners = config.listeners.broker.iter();
    let bind = &listeners.find(|own| own.name == entrance.name)?.bind;
    let host = match bind.host.as_str() {
        "" | "0.0.0.0" => "127.0.0.1",
        "::" => "::1",
        host => host,
    };
    let port = if bind.port == 0 {
        entrance.address.port
    } else {
        bind.port
    };
    let advertised = Address::new(entrance.address.host.clone(), entrance.address.port);
    LocalRoute::if_needed(advertised, Address::new(host, port)).await
}

fn is_on_loopback(config: &ServerConfig, entrance: &Entrance) -> bool {
    let mut listeners = config.listeners.broker.iter();
    listeners.any(|it| it.name == entrance.name && it.bind.is_loopback())
}

fn settings(entrance: &Entrance) -> Config {
    let address = Address::new(entrance.address.host.clone(), entrance.address.port);
    Config {
        client_id: "raudal-console".to_owned(),
        request_timeout: ANSWER_MAX,
        connect_timeout: CONNECT_MAX,
        api_timeout: ANSWER_MAX,
        metadata_max_age: METADATA_AGE_MAX,
        ..Config::new(vec![address])
    }
}

fn security(
    config: &ServerConfig,
    entrance: &Entrance,
    login: Option<(&Mechanism, &Login)>,
) -> Result<Security, SettingError> {
    let mut security = Security::default();
    security.set("security.protocol", entrance.protocol.name())?;
    for key in TRUST {
        if let Some(value) = tls::text(&config.properties, &entrance.name, key) {
            security.set(key, value)?;
        }
    }
    if let Some((mechanism, login)) = login {
        security.set("sasl.mechanism", mechanism.name())?;
        security.set("sasl.username", &login.user)?;
        security.set("sasl.password", &login.password)?;
    }
    Ok(security)
}

/// By what a name and a password are taken there.
fn by_password(config: &ServerConfig, entrance: &Entrance) -> Vec<Mechanism> {
    let offered = config.logins.get(&entrance.name).map(|it| &it.mechanisms);
    let is_offered = |it: &Mechanism| offered.is_none_or(|offered| offered.contains(it));
    BY_PASSWORD.into_iter().filter(is_offered).collect()
}

#[cfg(test)]
mod tests {
    use config::Properties;
    use config::server::Surroundings;

    use super::*;

    const SASL: &str = "OUT:SASL_PLAINTEXT,IN:PLAINTEXT";

    /// The way by a file with these lines, to the listeners that it names.
    fn way(lines: &[&str]) -> Way {
        way_from([127, 0, 0, 1], false, lines)
    }

    fn way_from(address: [u8; 4], is_encrypted: bool, lines: &[&str]) -> Way {
        let text = lines.join("\n");
        let surroundings = Surroundings {
            host_name: "here".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(&text).expect("a properties file");
        let config = ServerConfig::new(properties, &surroundings).expect("valid");
        let entrances = config.listeners.advertised.iter().map(|it| Entrance {
            name: it.name.clone(),
            protocol: it.protocol,
            address: it.endpoint.clone(),
        });
        let address = address.into();
        Way::of(&config, entrances.collect()).narrowed(
            Peer {
                address,
                is_encrypted,
            },
            &config,
        )
    }

    fn listener(way: &Way) -> &str {
        match way {
            Way::Open(entrance) | Way::LogIn(entrance, _) => &entrance.name,
            Way::Closed(reason) => panic!("{reason}"),
        }
    }

    #[test]
    fn where_any_listener_wants_a_login_the_console_does() {
        let open = way(&[
            "listeners=A://:1,B://:2",
            "inter.broker.listener.name=B",
            "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT",
        ]);
        assert!(matches!(&open, Way::Open(it) if it.name == "B"));
        let map = format!("listener.security.protocol.map={SASL}");
        let both = [
            "listeners=IN://:1,OUT://:2",
            "inter.broker.listener.name=IN",
            &map,
        ];
        let scram = way(&[&both[..], &["sasl.enabled.mechanisms=SCRAM-SHA-256"]].concat());
        assert_eq!(listener(&scram), "OUT");
        assert!(matches!(scram, Way::LogIn(_, by) if by == [Mechanism::Scram(Hash::Sha256)]));
    }

    #[test]
    fn users_log_in_where_clients_do_and_not_from_afar_on_loopback() {
        let file = |listeners| {
            [
                listeners,
                "inter.broker.listener.name=IN",
                "listener.security.protocol.map=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT",
                "sasl.enabled.mechanisms=SCRAM-SHA-256",
            ]
        };
        assert_eq!(listener(&way(&file("listeners=IN://:1,OUT://:2"))), "OUT");
        let local = file("listeners=IN://localhost:1,OUT://localhost:2");
        assert_eq!(
            way_from([10, 0, 0, 7], true, &local),
            Way::Closed(ONLY_LOOPBACK)
        );
    }

    #[test]
    fn other_machines_get_no_farther_than_with_kcli() {
        let far = |is_encrypted, lines: &[&str]| way_from([10, 0, 0, 7], is_encrypted, lines);
        assert!(matches!(
            far(false, &["listeners=PLAINTEXT://:1"]),
            Way::Open(_)
        ));
        assert_eq!(
            far(true, &["listeners=PLAINTEXT://localhost:1"]),
            Way::Closed(ONLY_LOOPBACK)
        );
        let scram = [
            "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2",
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
        ];
        assert_eq!(far(false, &scram), Way::Closed(NOT_ENCRYPTED));
        assert!(matches!(far(true, &scram), Way::LogIn(..)));
        let certified = [
            "listeners=PLAINTEXT://:1,SSL://:2",
            "ssl.client.auth=required",
            "ssl.keystore.location=a",
            "ssl.truststore.location=b",
        ];
        assert_eq!(far(true, &certified), Way::Closed(ONLY_CERTIFICATES));
    }
}
