//! Chooses the broker listener and the SASL mechanisms with which console users log in.
//!
//! The console may be reachable from more hosts than a listener without authentication, which may
//! be bound to loopback or be behind a firewall. The strictest client listener is therefore used,
//! so that the console cannot bypass its authentication.

use std::time::Duration;

use axum::http::StatusCode;
use client::{Address, Client, Config, LocalRoute, Security, SettingError};
use config::server::ServerConfig;
use config::{Properties, tls};
use security::sasl::bearer::{BearerIdentity, ExpectedClaims};
use security::sasl::{Hash, SaslMechanism};

use crate::credentials::{HttpCredentials, LoginMethod};
use crate::peer::HttpPeer;
use crate::{ApiError, BrokerListener, NodeProcess};

/// How users of this node's console connect to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LoginRoute {
    /// No login is needed: users are `User:ANONYMOUS`, as with kcli.
    Open(BrokerListener),
    /// Users log in with the first of these mechanisms that accepts their credentials. All of them
    /// belong to one [`LoginMethod`].
    LogIn(BrokerListener, Vec<SaslMechanism>),
    /// No user can log in, for the given reason.
    Closed(&'static str),
}

const ONLY_CERTIFICATES: &str = "this cluster authenticates clients by their certificates: present yours over HTTPS. The \
                                 HTTPS listener needs ssl.client.auth, and the truststore, CRL file and mapping rules of the SSL listener";
const ONLY_KERBEROS: &str = "the HTTP ports do not accept Kerberos: add SCRAM-SHA-512 or OAUTHBEARER to sasl.enabled.mechanisms";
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
/// How long a request is retried, for example while a partition has no leader.
const RETRY_MAX: Duration = Duration::from_secs(5);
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
const BY_PASSWORD: [SaslMechanism; 3] = [
    SaslMechanism::Scram(Hash::Sha512),
    SaslMechanism::Scram(Hash::Sha256),
    SaslMechanism::Plain,
];

impl LoginRoute {
    /// The way for credentials of this kind. If no listener accepts them, or there are none, it is the way that the
    /// listeners for clients demand. `properties` has the stores that are in use.
    ///
    /// A token goes to the first listener that `is_addressee`, and to no other: a later one may be internal, and admit more users.
    pub(crate) fn of(
        config: &ServerConfig,
        mut broker_listeners: Vec<BrokerListener>,
        method: Option<LoginMethod>,
        is_addressee: impl Fn(&ExpectedClaims) -> bool,
        properties: impl Fn() -> Properties,
    ) -> Self {
        let is_for_nodes =
            |listener: &BrokerListener| listener.name == config.listeners.inter_broker_name;
        broker_listeners.sort_by_key(|listener| config.listeners.http_login_order(&listener.name));
        let matching = method.and_then(|method| match method {
            LoginMethod::Password => by_sasl(config, &broker_listeners, &BY_PASSWORD),
            LoginMethod::Token => {
                let mut addressees_first = broker_listeners.clone();
                addressees_first.sort_by_key(|listener| {
                    let tokens = config.logins.get(&listener.name)?.tokens.as_ref()?;
                    Some(!is_addressee(&tokens.expected))
                });
                by_sasl(config, &addressees_first, &[SaslMechanism::OAuthBearer])
            }
            LoginMethod::Certificate => None,
        });
        if let Some(route) = matching {
            return route;
        }
        // Clients need the inter-broker listener if no other one can be reached from as far away.
        let is_for_clients_too = broker_listeners.first().is_some_and(is_for_nodes);
        broker_listeners.retain(|listener| {
            is_for_clients_too
                || !is_for_nodes(listener)
                || !admits_only_nodes(config, listener, &properties)
        });
        if method == Some(LoginMethod::Certificate)
            && let Some(route) = by_certificate(config, &broker_listeners, &properties())
        {
            return route;
        }
        let sasl = by_sasl(config, &broker_listeners, &BY_PASSWORD);
        if let Some(route) =
            sasl.or_else(|| by_sasl(config, &broker_listeners, &[SaslMechanism::OAuthBearer]))
        {
            return route;
        }
        if broker_listeners
            .iter()
            .any(|listener| requires_certificate(config, listener))
        {
            return Self::Closed(ONLY_CERTIFICATES);
        }
        if broker_listeners
            .iter()
            .any(|listener| listener.protocol.has_sasl())
        {
            return Self::Closed(ONLY_KERBEROS);
        }
        // Every broker has the inter-broker listener. A TLS listener is preferred to it, except while TLS is being
        // enabled, when the other brokers may not have that listener yet.
        broker_listeners
            .sort_by_key(|listener| (!needs_https(config, listener), !is_for_nodes(listener)));
        broker_listeners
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
                Some(SaslMechanism::OAuthBearer) => LoginMethod::Token,
                Some(SaslMechanism::External) => LoginMethod::Certificate,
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
    ) -> Option<BearerIdentity> {
        self.expected_claims(config)?
            .identity_of_accepted(token, now_ms)
    }

    pub(crate) fn expected_claims<'c>(
        &self,
        config: &'c ServerConfig,
    ) -> Option<&'c ExpectedClaims> {
        let logins = config.logins.get(self.login_listener()?)?;
        Some(&logins.tokens.as_ref()?.expected)
    }

    /// The name of the listener that authenticates users.
    pub(crate) fn login_listener(&self) -> Option<&str> {
        match self {
            Self::LogIn(listener, _) => Some(&listener.name),
            Self::Open(_) | Self::Closed(_) => None,
        }
    }

    /// The way for a user at this address, who is to get no farther here than with kcli.
    pub(crate) fn narrowed(self, peer: &HttpPeer, config: &ServerConfig) -> Self {
        let mut listeners = config.listeners.broker.iter();
        let is_out_of_reach =
            listeners.all(|it| it.bind.is_loopback()) && !peer.address.is_loopback();
        match &self {
            Self::Closed(_) => self,
            Self::LogIn(..) if !peer.is_private() => Self::Closed(NOT_ENCRYPTED),
            Self::Open(listener) if needs_https(config, listener) && !peer.is_private() => {
                Self::Closed(NOT_ENCRYPTED)
            }
            Self::LogIn(listener, _)
                if config.listeners.is_on_loopback(&listener.name)
                    && !peer.address.is_loopback() =>
            {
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
        node: &dyn NodeProcess,
        login: Option<&HttpCredentials>,
    ) -> client::Result<Client> {
        let properties = node.properties();
        let (mut listener, mechanisms) = match self {
            Self::Open(listener) => (listener, &[][..]),
            Self::LogIn(listener, mechanisms) => (listener, &mechanisms[..]),
            Self::Closed(reason) => {
                let reason = (*reason).to_owned();
                return Err(client::Error::InvalidConfig { reason });
            }
        };
        // The node's certificate on the inter-broker listener is the one that `super.users` names.
        let broker_listeners = node.broker_listeners();
        if mechanisms == [SaslMechanism::External] {
            let inter_broker = broker_listeners
                .iter()
                .find(|other| other.name == config.listeners.inter_broker_name);
            listener = inter_broker
                .filter(|other| names_by_certificate(config, other))
                .unwrap_or(listener);
        }
        // For a user of the node's file SCRAM would fail first, which looks like guessing in the broker's log.
        let in_file = config.logins.get(&listener.name).zip(login);
        let is_in_file =
            in_file.is_some_and(|(logins, login)| logins.users.contains_key(&login.user));
        let mut mechanisms = mechanisms.to_vec();
        mechanisms.sort_by_key(|it| !(is_in_file && *it == SaslMechanism::Plain));
        let mut mechanisms = mechanisms.iter().peekable();
        let route = local_route(config, listener).await;
        loop {
            let security = security(config, &properties, listener, mechanisms.next().zip(login));
            let security = security.map_err(|error| client::Error::InvalidConfig {
                reason: error.to_string(),
            })?;
            match Box::pin(Client::connect_via(
                settings(listener),
                &security,
                route.clone(),
            ))
            .await
            {
                Err(client::Error::LoginRefused { .. }) if mechanisms.peek().is_some() => {}
                connected => return check_cluster(connected?, node),
            }
        }
    }
}

/// Rejects a client of another cluster. After a restart, DNS can still resolve this node's name to its former address.
fn check_cluster(client: Client, node: &dyn NodeProcess) -> client::Result<Client> {
    match (&client.cluster().cluster_id, node.cluster_id()) {
        (Some(found), Some(own)) if *found != own => Err(client::Error::BootstrapUnreachable {
            attempts: vec![client::Attempt {
                address: client.bootstrap_address(),
                reason: format!("the broker there belongs to cluster {found}, not to {own}"),
                is_name_unknown: false,
                elapsed: Duration::ZERO,
            }],
        }),
        _ => Ok(client),
    }
}

/// The route to this node's own listener, if the node cannot reach the address that it advertises for it.
async fn local_route(config: &ServerConfig, listener: &BrokerListener) -> Option<LocalRoute> {
    let mut listeners = config.listeners.broker.iter();
    let bind = &listeners.find(|own| own.name == listener.name)?.bind;
    let host = match bind.host.as_str() {
        "" | "0.0.0.0" => "127.0.0.1",
        "::" => "::1",
        host => host,
    };
    let port = if bind.port == 0 {
        listener.address.port
    } else {
        bind.port
    };
    let advertised = Address::new(listener.address.host.clone(), listener.address.port);
    LocalRoute::if_needed(advertised, Address::new(host, port)).await
}

/// Whether anonymous remote users reach this listener only over HTTPS.
fn needs_https(config: &ServerConfig, listener: &BrokerListener) -> bool {
    listener.protocol.has_tls() && !config.http.allows_plaintext
}

fn settings(listener: &BrokerListener) -> Config {
    let address = Address::new(listener.address.host.clone(), listener.address.port);
    Config {
        client_id: "raudal-console".to_owned(),
        request_timeout: ANSWER_MAX,
        connect_timeout: CONNECT_MAX,
        api_timeout: RETRY_MAX,
        metadata_max_age: METADATA_AGE_MAX,
        ..Config::new(vec![address])
    }
}

fn security(
    config: &ServerConfig,
    properties: &Properties,
    listener: &BrokerListener,
    login: Option<(&SaslMechanism, &HttpCredentials)>,
) -> Result<Security, SettingError> {
    let mut security = Security::default();
    security.set("security.protocol", listener.protocol.name())?;
    // With the keystore on any other connection, the broker would take the user for the node.
    let needs_keystore = matches!(login, Some((SaslMechanism::External, _)));
    let keys = tls::KEYS.iter().filter(|key| Security::KEYS.contains(key));
    for key in keys.filter(|key| needs_keystore || !key.starts_with("ssl.key")) {
        if let Some(value) = tls::text(properties, &listener.name, key) {
            security.set(key, value)?;
        }
    }
    match login {
        Some((SaslMechanism::External, login)) if config.access.is_some() => {
            security.impersonate(&login.user);
        }
        // Without an authorizer every user may do what the node may.
        Some((SaslMechanism::External, _)) | None => {}
        Some((SaslMechanism::OAuthBearer, login)) => security.set_bearer_token(&login.secret),
        Some((mechanism, login)) => {
            security.set("sasl.mechanism", mechanism.name())?;
            security.set("sasl.username", &login.user)?;
            security.set("sasl.password", &login.secret)?;
        }
    }
    Ok(security)
}

/// The first listener that offers some of these mechanisms, and needs no certificate besides.
fn by_sasl(
    config: &ServerConfig,
    broker_listeners: &[BrokerListener],
    wanted: &[SaslMechanism],
) -> Option<LoginRoute> {
    let mut usable = broker_listeners
        .iter()
        .filter(|listener| !requires_certificate(config, listener));
    usable.find_map(|listener| {
        let offered = &config.logins.get(&listener.name)?.mechanisms;
        let mechanisms: Vec<_> = wanted
            .iter()
            .copied()
            .filter(|mechanism| offered.contains(mechanism))
            .collect();
        (!mechanisms.is_empty()).then(|| LoginRoute::LogIn(listener.clone(), mechanisms))
    })
}

/// The first listener on which a certificate that HTTPS has accepted would name the same user.
fn by_certificate(
    config: &ServerConfig,
    broker_listeners: &[BrokerListener],
    properties: &Properties,
) -> Option<LoginRoute> {
    let agrees = |listener: &BrokerListener, key: &str| {
        tls::text(properties, &listener.name, key) == tls::text(properties, "HTTPS", key)
    };
    let mut certified = broker_listeners
        .iter()
        .filter(|listener| names_by_certificate(config, listener))
        .filter(|listener| CERTIFICATE_IDENTITY.iter().all(|key| agrees(listener, key)));
    // HTTPS must not admit a certificate that one of these listeners would reject as revoked.
    let has_other_crl = |listener: &BrokerListener| {
        let location = tls::text(properties, &listener.name, tls::CRL_LOCATION);
        location.is_some_and(|path| !path.is_empty()) && !agrees(listener, tls::CRL_LOCATION)
    };
    if certified.clone().any(has_other_crl) {
        return None;
    }
    let listener = certified.next()?;
    Some(LoginRoute::LogIn(
        listener.clone(),
        vec![SaslMechanism::External],
    ))
}

fn requires_certificate(config: &ServerConfig, listener: &BrokerListener) -> bool {
    config
        .listeners
        .requires_certificate(&listener.name, &config.properties)
}

fn names_by_certificate(config: &ServerConfig, listener: &BrokerListener) -> bool {
    requires_certificate(config, listener) && !listener.protocol.has_sasl()
}

/// Whether the inter-broker listener wants a certificate, or has no other user than the nodes' own. Where controllers need
/// no login, a listener's only user is more likely an administrator.
fn admits_only_nodes(
    config: &ServerConfig,
    listener: &BrokerListener,
    properties: impl Fn() -> Properties,
) -> bool {
    let logins = config
        .logins
        .get(&listener.name)
        .zip(config.node_logins.get(&listener.name));
    requires_certificate(config, listener)
        || logins.is_some_and(|(logins, own)| {
            config.listeners.called_controller.has_sasl()
                && logins.mechanisms == [SaslMechanism::Plain]
                && config::sasl::plain_users(&properties(), &listener.name)
                    .is_ok_and(|users| users.keys().eq([&own.user]))
        })
}

#[cfg(test)]
mod tests {
    use config::server::StartupContext;

    use super::*;

    const SASL: &str = "OUT:SASL_PLAINTEXT,IN:PLAINTEXT";

    /// The way by a file with these lines, to the listeners that it names.
    fn route(lines: &[&str]) -> LoginRoute {
        way_from([127, 0, 0, 1], false, lines)
    }

    fn way_from(address: [u8; 4], is_encrypted: bool, lines: &[&str]) -> LoginRoute {
        way_with(None, address, is_encrypted, lines)
    }

    fn way_with(
        method: Option<LoginMethod>,
        address: [u8; 4],
        is_encrypted: bool,
        lines: &[&str],
    ) -> LoginRoute {
        let text = lines.join("\n");
        let context = StartupContext {
            host_name: "here".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(&text).expect("a properties file");
        let config = ServerConfig::new(properties, &context).expect("valid");
        let entrances = config.listeners.advertised.iter().map(|it| BrokerListener {
            name: it.name.clone(),
            protocol: it.protocol,
            address: it.endpoint.clone(),
        });
        let address = address.into();
        let peer = HttpPeer {
            address,
            is_encrypted,
            certified_user: None,
            accepted_credentials: std::sync::Arc::default(),
        };
        LoginRoute::of(
            &config,
            entrances.collect(),
            method,
            |_| true,
            || config.properties.clone(),
        )
        .narrowed(&peer, &config)
    }

    fn listener(route: &LoginRoute) -> &str {
        match route {
            LoginRoute::Open(broker_listener) | LoginRoute::LogIn(broker_listener, _) => {
                &broker_listener.name
            }
            LoginRoute::Closed(reason) => panic!("{reason}"),
        }
    }

    #[test]
    fn where_any_listener_wants_a_login_the_console_does() {
        let open = route(&[
            "listeners=A://:1,B://:2",
            "inter.broker.listener.name=B",
            "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT",
        ]);
        assert!(matches!(&open, LoginRoute::Open(it) if it.name == "B"));
        let map = format!("listener.security.protocol.map={SASL}");
        let both = [
            "listeners=IN://:1,OUT://:2",
            "inter.broker.listener.name=IN",
            &map,
        ];
        let scram = route(&[&both[..], &["sasl.enabled.mechanisms=SCRAM-SHA-256"]].concat());
        assert_eq!(listener(&scram), "OUT");
        assert!(
            matches!(scram, LoginRoute::LogIn(_, by) if by == [SaslMechanism::Scram(Hash::Sha256)])
        );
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
        assert_eq!(listener(&route(&file("listeners=IN://:1,OUT://:2"))), "OUT");
        let local = file("listeners=IN://localhost:1,OUT://localhost:2");
        assert_eq!(
            way_from([10, 0, 0, 7], true, &local),
            LoginRoute::Closed(ONLY_LOOPBACK)
        );
    }

    #[test]
    fn mtls_between_nodes_does_not_decide_and_https_has_to_trust_as_the_listener_does() {
        let route = |method, more| {
            let lines = [
                "inter.broker.listener.name=IN\nlistener.security.protocol.map=IN:SSL,OUT:PLAINTEXT",
                "ssl.client.auth=required\nssl.keystore.location=a\nssl.truststore.location=b",
                more,
            ];
            way_with(method, [10, 0, 0, 7], true, &lines)
        };
        assert!(
            matches!(route(None, "listeners=IN://:1,OUT://:2"), LoginRoute::Open(open) if open.name == "OUT")
        );
        assert_eq!(
            route(None, "listeners=IN://:1,OUT://localhost:2"),
            LoginRoute::Closed(ONLY_CERTIFICATES)
        );
        let certificate = Some(LoginMethod::Certificate);
        assert!(
            matches!(
                route(certificate, "listeners=IN://:1,OUT://:2"),
                LoginRoute::Open(_)
            ),
            "a node's certificate is no login"
        );
        assert!(
            matches!(route(certificate, "listeners=IN://:1"), LoginRoute::LogIn(_, by) if by == [SaslMechanism::External])
        );
        let other_crl = "listeners=IN://:1\nlistener.name.in.raudal.ssl.crl.location=c";
        assert_eq!(
            route(certificate, other_crl),
            LoginRoute::Closed(ONLY_CERTIFICATES)
        );
        let other_issuers = "listeners=IN://:1\nlistener.name.https.ssl.truststore.location=c";
        assert_eq!(
            route(certificate, other_issuers),
            LoginRoute::Closed(ONLY_CERTIFICATES)
        );
    }

    #[test]
    fn http_allow_plaintext_admits_anonymous_users_through_the_inter_broker_listener() {
        let remote = |lines: &[&str]| {
            let both = "listeners=PLAINTEXT://:1,SSL://:2\nssl.keystore.location=a\nssl.truststore.location=b";
            way_from([10, 0, 0, 7], false, &[&[both], lines].concat())
        };
        let allow = "http.allow.plaintext=true";
        assert_eq!(remote(&[]), LoginRoute::Closed(NOT_ENCRYPTED));
        assert_eq!(listener(&remote(&[allow])), "PLAINTEXT");
        assert_eq!(
            listener(&remote(&[allow, "inter.broker.listener.name=SSL"])),
            "SSL"
        );
        assert_eq!(
            remote(&[allow, "ssl.client.auth=required"]),
            LoginRoute::Closed(ONLY_CERTIFICATES)
        );
    }

    #[test]
    fn other_machines_get_no_farther_than_with_kcli() {
        let far = |is_encrypted, lines: &[&str]| way_from([10, 0, 0, 7], is_encrypted, lines);
        assert!(matches!(
            far(false, &["listeners=PLAINTEXT://:1"]),
            LoginRoute::Open(_)
        ));
        assert_eq!(
            far(true, &["listeners=PLAINTEXT://localhost:1"]),
            LoginRoute::Closed(ONLY_LOOPBACK)
        );
        let scram = [
            "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2",
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
        ];
        assert_eq!(far(false, &scram), LoginRoute::Closed(NOT_ENCRYPTED));
        assert!(matches!(far(true, &scram), LoginRoute::LogIn(..)));
        let certified = [
            "listeners=PLAINTEXT://:1,SSL://:2",
            "ssl.client.auth=required",
            "ssl.keystore.location=a",
            "ssl.truststore.location=b",
        ];
        assert_eq!(far(true, &certified), LoginRoute::Closed(ONLY_CERTIFICATES));
        let with_sasl = [
            "listeners=PLAINTEXT://:1,SASL_SSL://:2",
            "listener.name.sasl_ssl.ssl.client.auth=required",
            "sasl.enabled.mechanisms=SCRAM-SHA-256",
        ];
        let both = far(true, &[&certified[2..], &with_sasl].concat());
        assert_eq!(both, LoginRoute::Closed(ONLY_CERTIFICATES));
    }
}
