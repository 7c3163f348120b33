//! How users of the console come into the cluster: at which listener, and by what login.
//!
//! A page may be asked for from farther away than a listener that lets everyone in: that one may be bound to loopback, or
//! behind a firewall. So the strictest listener for clients decides, and there is no way around its login.

use std::time::Duration;

use axum::http::StatusCode;
use client::{Address, Client, Config, LocalRoute, Security, SettingError};
use config::server::ServerConfig;
use config::{Properties, tls};
use security::sasl::bearer::Identity;
use security::sasl::{Hash, Mechanism};

use crate::credentials::{Credentials, LoginMethod};
use crate::peer::Peer;
use crate::{ApiError, Entrance, Node};

/// The way for all users of this node's console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    /// No login is needed: users are `User:ANONYMOUS`, as with kcli.
    Open(Entrance),
    /// With the first of these mechanisms that accepts the credentials. They are all for one [`LoginMethod`].
    LogIn(Entrance, Vec<Mechanism>),
    /// No user can, for this reason.
    Closed(&'static str),
}

const ONLY_CERTIFICATES: &str = "this cluster authenticates clients by their certificates: present yours over HTTPS. The \
                                 HTTPS listener needs ssl.client.auth, and the truststore and mapping rules of the SSL listener";
const ONLY_TOKENS: &str = "this cluster accepts only OAuth tokens: send Authorization: Bearer, or \
     log in as oauthbearer with the token as the password";
const NO_BROKER: &str =
    "this node is only a controller and cannot authenticate users: connect to a broker";
const NOT_ENCRYPTED: &str = "this cluster is secured, and this connection is not encrypted: use \
     HTTPS (http.listeners), or a tunnel to this machine";
const ONLY_LOOPBACK: &str =
    "this broker accepts clients only from its own machine, and so does its console";

/// A page that waits longer looks broken.
const ANSWER_MAX: Duration = Duration::from_secs(15);
const CONNECT_MAX: Duration = Duration::from_secs(3);
/// Pages show what is the case now.
const METADATA_AGE_MAX: Duration = Duration::from_secs(1);

/// The keys that decide which user a client certificate names.
const CERTIFICATE_IDENTITY: [&str; 3] = [
    "ssl.principal.mapping.rules",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
];

/// Passwords are for these, the one first that tells the least about them.
const BY_PASSWORD: [Mechanism; 3] = [
    Mechanism::Scram(Hash::Sha512),
    Mechanism::Scram(Hash::Sha256),
    Mechanism::Plain,
];

impl Way {
    /// The way for credentials of this kind. If no listener accepts them, or there are none, it is the way that the
    /// listeners for clients demand. `properties` has the stores that are in use.
    pub(crate) fn of(
        config: &ServerConfig,
        mut entrances: Vec<Entrance>,
        method: Option<LoginMethod>,
        properties: impl Fn() -> Properties,
    ) -> Self {
        let is_for_nodes =
            |entrance: &Entrance| entrance.name == config.listeners.inter_broker_name;
        // Users log in where clients do. The listener between brokers may know other accounts.
        entrances
            .sort_by_key(|entrance| (is_on_loopback(config, entrance), is_for_nodes(entrance)));
        let matching = method.and_then(|method| match method {
            LoginMethod::Password => by_sasl(config, &entrances, &BY_PASSWORD),
            LoginMethod::Token => by_sasl(config, &entrances, &[Mechanism::OAuthBearer]),
            LoginMethod::Certificate => None,
        });
        if let Some(way) = matching {
            return way;
        }
        // Clients need the inter-broker listener if no other one can be reached from as far away.
        let is_for_clients_too = entrances.first().is_some_and(is_for_nodes);
        entrances.retain(|entrance| {
            is_for_clients_too
                || !is_for_nodes(entrance)
                || !admits_only_nodes(config, entrance, &properties)
        });
        if method == Some(LoginMethod::Certificate)
            && let Some(way) = by_certificate(config, &entrances, &properties())
        {
            return way;
        }
        let sasl = by_sasl(config, &entrances, &BY_PASSWORD);
        if let Some(way) = sasl.or_else(|| by_sasl(config, &entrances, &[Mechanism::OAuthBearer])) {
            return way;
        }
        if entrances
            .iter()
            .any(|entrance| entrance.protocol.has_sasl() || requires_certificate(config, entrance))
        {
            return Self::Closed(ONLY_CERTIFICATES);
        }
        // TLS before none; then where nodes reach each other, so that this one gets as far.
        entrances.sort_by_key(|entrance| (!entrance.protocol.has_tls(), !is_for_nodes(entrance)));
        entrances
            .into_iter()
            .next()
            .map_or(Self::Closed(NO_BROKER), Self::Open)
    }

    /// Rejects a login with credentials that this way has no mechanism for.
    pub(crate) fn check_accepts(&self, method: Option<LoginMethod>) -> crate::Result<()> {
        let accepted = match self {
            Self::Open(_) => {
                return Err(ApiError::bad_input(
                    "this cluster does not use authentication",
                ));
            }
            Self::Closed(reason) => return Err(ApiError::forbidden(*reason)),
            Self::LogIn(_, mechanisms) => match mechanisms.first() {
                Some(Mechanism::OAuthBearer) => LoginMethod::Token,
                Some(Mechanism::External) => LoginMethod::Certificate,
                _ => LoginMethod::Password,
            },
        };
        match accepted {
            _ if method == Some(accepted) => Ok(()),
            LoginMethod::Token => Err(ApiError::new(StatusCode::UNAUTHORIZED, ONLY_TOKENS)),
            LoginMethod::Password | LoginMethod::Certificate => Err(ApiError::log_in()),
        }
    }

    /// The user of a token that the broker has accepted on this way.
    pub(crate) fn identity_of(
        &self,
        config: &ServerConfig,
        token: &str,
        now_ms: i64,
    ) -> Option<Identity> {
        let Self::LogIn(entrance, _) = self else {
            return None;
        };
        let tokens = config.logins.get(&entrance.name)?.tokens.as_ref()?;
        tokens.expected.identity_of_accepted(token, now_ms)
    }

    /// The way for a user at this address, who is to get no farther here than with kcli.
    pub(crate) fn narrowed(self, peer: &Peer, config: &ServerConfig) -> Self {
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
        node: &dyn Node,
        login: Option<&Credentials>,
    ) -> client::Result<Client> {
        let properties = node.properties();
        let (mut entrance, mechanisms) = match self {
            Self::Open(entrance) => (entrance, &[][..]),
            Self::LogIn(entrance, mechanisms) => (entrance, &mechanisms[..]),
            Self::Closed(reason) => {
                let reason = (*reason).to_owned();
                return Err(client::Error::InvalidConfig { reason });
            }
        };
        // The node's certificate on the inter-broker listener is the one that `super.users` names.
        let entrances = node.entrances();
        if mechanisms == [Mechanism::External] {
            let inter_broker = entrances
                .iter()
                .find(|other| other.name == config.listeners.inter_broker_name);
            entrance = inter_broker
                .filter(|other| names_by_certificate(config, other))
                .unwrap_or(entrance);
        }
        // For a user of the node's file SCRAM would fail first, which looks like guessing in the broker's log.
        let in_file = config.logins.get(&entrance.name).zip(login);
        let is_in_file =
            in_file.is_some_and(|(logins, login)| logins.users.contains_key(&login.user));
        let mut mechanisms = mechanisms.to_vec();
        mechanisms.sort_by_key(|it| !(is_in_file && *it == Mechanism::Plain));
        let mut mechanisms = mechanisms.iter().peekable();
        let route = local_route(config, entrance).await;
        loop {
            let security = security(config, &properties, entrance, mechanisms.next().zip(login));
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
    properties: &Properties,
    entrance: &Entrance,
    login: Option<(&Mechanism, &Credentials)>,
) -> Result<Security, SettingError> {
    let mut security = Security::default();
    security.set("security.protocol", entrance.protocol.name())?;
    // With the keystore on any other connection, the broker would take the user for the node.
    let needs_keystore = matches!(login, Some((Mechanism::External, _)));
    let keys = tls::KEYS.iter().filter(|key| Security::KEYS.contains(key));
    for key in keys.filter(|key| needs_keystore || !key.starts_with("ssl.key")) {
        if let Some(value) = tls::text(properties, &entrance.name, key) {
            security.set(key, value)?;
        }
    }
    match login {
        Some((Mechanism::External, login)) if config.access.is_some() => {
            security.impersonate(&login.user);
        }
        // Without an authorizer every user may do what the node may.
        Some((Mechanism::External, _)) | None => {}
        Some((Mechanism::OAuthBearer, login)) => security.set_bearer_token(&login.secret),
        Some((mechanism, login)) => {
            security.set("sasl.mechanism", mechanism.name())?;
            security.set("sasl.username", &login.user)?;
            security.set("sasl.password", &login.secret)?;
        }
    }
    Ok(security)
}

/// The first listener that offers some of these mechanisms, and needs no certificate besides.
fn by_sasl(config: &ServerConfig, entrances: &[Entrance], wanted: &[Mechanism]) -> Option<Way> {
    let mut usable = entrances
        .iter()
        .filter(|entrance| !requires_certificate(config, entrance));
    usable.find_map(|entrance| {
        let offered = &config.logins.get(&entrance.name)?.mechanisms;
        let mechanisms: Vec<_> = wanted
            .iter()
            .copied()
            .filter(|mechanism| offered.contains(mechanism))
            .collect();
        (!mechanisms.is_empty()).then(|| Way::LogIn(entrance.clone(), mechanisms))
    })
}

/// The first listener on which a certificate that HTTPS has accepted would name the same user.
fn by_certificate(
    config: &ServerConfig,
    entrances: &[Entrance],
    properties: &Properties,
) -> Option<Way> {
    let agrees = |entrance: &Entrance, key: &str| {
        tls::text(properties, &entrance.name, key) == tls::text(properties, "HTTPS", key)
    };
    let mut certified = entrances
        .iter()
        .filter(|entrance| names_by_certificate(config, entrance));
    let entrance =
        certified.find(|entrance| CERTIFICATE_IDENTITY.iter().all(|key| agrees(entrance, key)))?;
    Some(Way::LogIn(entrance.clone(), vec![Mechanism::External]))
}

fn requires_certificate(config: &ServerConfig, entrance: &Entrance) -> bool {
    let client_auth = tls::text(&config.properties, &entrance.name, "ssl.client.auth");
    entrance.protocol.has_tls()
        && client_auth.is_some_and(|text| text.trim().eq_ignore_ascii_case("required"))
}

fn names_by_certificate(config: &ServerConfig, entrance: &Entrance) -> bool {
    requires_certificate(config, entrance) && !entrance.protocol.has_sasl()
}

/// Whether the inter-broker listener wants a certificate, or has no other user than the nodes' own. Where controllers need
/// no login, a listener's only user is more likely an administrator.
fn admits_only_nodes(
    config: &ServerConfig,
    entrance: &Entrance,
    properties: impl Fn() -> Properties,
) -> bool {
    let logins = config
        .logins
        .get(&entrance.name)
        .zip(config.node_logins.get(&entrance.name));
    requires_certificate(config, entrance)
        || logins.is_some_and(|(logins, own)| {
            config.listeners.called_controller.has_sasl()
                && logins.mechanisms == [Mechanism::Plain]
                && config::sasl::plain_users(&properties(), &entrance.name)
                    .is_ok_and(|users| users.keys().eq([&own.user]))
        })
}

#[cfg(test)]
mod tests {
    use config::server::Surroundings;

    use super::*;

    const SASL: &str = "OUT:SASL_PLAINTEXT,IN:PLAINTEXT";

    /// The way by a file with these lines, to the listeners that it names.
    fn way(lines: &[&str]) -> Way {
        way_from([127, 0, 0, 1], false, lines)
    }

    fn way_from(address: [u8; 4], is_encrypted: bool, lines: &[&str]) -> Way {
        way_with(None, address, is_encrypted, lines)
    }

    fn way_with(
        method: Option<LoginMethod>,
        address: [u8; 4],
        is_encrypted: bool,
        lines: &[&str],
    ) -> Way {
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
        let peer = Peer {
            address,
            is_encrypted,
            certified_user: None,
            accepted_credentials: std::sync::Arc::default(),
        };
        Way::of(&config, entrances.collect(), method, || {
            config.properties.clone()
        })
        .narrowed(&peer, &config)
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
    fn mtls_between_nodes_does_not_decide_and_https_has_to_trust_as_the_listener_does() {
        let way = |method, more| {
            let lines = [
                "inter.broker.listener.name=IN\nlistener.security.protocol.map=IN:SSL,OUT:PLAINTEXT",
                "ssl.client.auth=required\nssl.keystore.location=a\nssl.truststore.location=b",
                more,
            ];
            way_with(method, [10, 0, 0, 7], true, &lines)
        };
        assert!(
            matches!(way(None, "listeners=IN://:1,OUT://:2"), Way::Open(open) if open.name == "OUT")
        );
        assert_eq!(
            way(None, "listeners=IN://:1,OUT://localhost:2"),
            Way::Closed(ONLY_CERTIFICATES)
        );
        let certificate = Some(LoginMethod::Certificate);
        assert!(
            matches!(way(certificate, "listeners=IN://:1,OUT://:2"), Way::Open(_)),
            "a node's certificate is no login"
        );
        assert!(
            matches!(way(certificate, "listeners=IN://:1"), Way::LogIn(_, by) if by == [Mechanism::External])
        );
        let other_issuers = "listeners=IN://:1\nlistener.name.https.ssl.truststore.location=c";
        assert_eq!(
            way(certificate, other_issuers),
            Way::Closed(ONLY_CERTIFICATES)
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
