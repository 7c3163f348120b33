//! The listeners of a node, and the addresses that it advertises.

use std::fmt;

use types::HostPort;

use crate::{Properties, tls};

/// The security protocol of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ListenerProtocol {
    /// Neither encrypted nor authenticated.
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL without TLS.
    SaslPlaintext,
    /// SASL over TLS.
    SaslSsl,
}

impl ListenerProtocol {
    /// Whether clients log in.
    #[must_use]
    pub const fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }

    /// Whether connections are encrypted.
    #[must_use]
    pub const fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    /// Parses Kafka's name, in upper or lower case.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let all = [
            Self::Plaintext,
            Self::Ssl,
            Self::SaslPlaintext,
            Self::SaslSsl,
        ];
        all.into_iter()
            .find(|protocol| protocol.name().eq_ignore_ascii_case(text))
    }

    /// Kafka's name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plaintext => "PLAINTEXT",
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }

    /// Kafka's number in broker registrations.
    #[must_use]
    pub const fn to_wire(self) -> i16 {
        match self {
            Self::Plaintext => 0,
            Self::Ssl => 1,
            Self::SaslPlaintext => 2,
            Self::SaslSsl => 3,
        }
    }
}

impl fmt::Display for ListenerProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An address on which the node accepts connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerConfig {
    /// The name in upper case.
    pub name: String,
    /// The security protocol.
    pub protocol: ListenerProtocol,
    /// The address to bind. An empty host means every address.
    pub bind: HostPort,
}

/// The address that a node advertises for one of its listeners.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdvertisedListener {
    /// The name in upper case.
    pub name: String,
    /// The security protocol.
    pub protocol: ListenerProtocol,
    /// The address for clients. The port is 0 if the listener has port 0 and no advertised address; then it is set
    /// after binding.
    pub endpoint: HostPort,
}

/// All listeners of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeListeners {
    /// Listeners for clients and other brokers. Empty unless the node is a broker.
    pub broker: Vec<ListenerConfig>,
    /// Listeners for the controllers and brokers of other nodes. Empty if the quorum is embedded, or if the node is not
    /// a controller. In the order of `controller.listener.names`: other nodes call the first one.
    pub controller: Vec<ListenerConfig>,
    /// Addresses for clients and other brokers. Empty unless the node is a broker.
    pub advertised: Vec<AdvertisedListener>,
    /// Addresses of the controller listeners, for other nodes, in the same order.
    pub advertised_controller: Vec<AdvertisedListener>,
    /// The name of the listener for connections between brokers.
    pub inter_broker_name: String,
    /// The protocol of the first of `controller.listener.names`, with which this node connects to
    /// the configured controllers.
    pub called_controller: ListenerProtocol,
    /// The first of `controller.listener.names` for each protocol except PLAINTEXT. Any node uses
    /// its `ssl.*` and `sasl.*` keys to connect to controllers with that protocol.
    pub secured_controllers: Vec<(String, ListenerProtocol)>,
}

impl NodeListeners {
    /// The sort key by which HTTP logins prefer advertised listeners. Users log in where remote clients do, because the
    /// inter-broker listener may know other accounts.
    #[must_use]
    pub fn http_login_order(&self, name: &str) -> (bool, bool) {
        (self.is_on_loopback(name), name == self.inter_broker_name)
    }

    /// Whether the broker listener with this name is bound to a loopback address.
    #[must_use]
    pub fn is_on_loopback(&self, name: &str) -> bool {
        let mut listeners = self.broker.iter();
        listeners.any(|listener| listener.name == name && listener.bind.is_loopback())
    }

    /// Whether the broker listener with this name rejects clients without a certificate.
    #[must_use]
    pub fn requires_certificate(&self, name: &str, properties: &Properties) -> bool {
        let client_auth = tls::text(properties, name, "ssl.client.auth");
        let mut listeners = self.broker.iter();
        listeners.any(|listener| listener.name == name && listener.protocol.has_tls())
            && client_auth.is_some_and(|text| text.trim().eq_ignore_ascii_case("required"))
    }

    /// Whether the address is one of this node's own controller listeners. Names are compared, but not resolved. A
    /// loopback address with the right port can only be this node's.
    pub(super) fn are_controllers_at(&self, server: &HostPort) -> bool {
        let advertised = &self.advertised_controller;
        let is_advertised = advertised
            .iter()
            .any(|listener| listener.endpoint == *server);
        let bound = self.controller.iter().map(|listener| &listener.bind);
        let is_bound = bound
            .filter(|bind| bind.port == server.port)
            .any(|bind| bind.host == server.host || server.is_loopback());
        is_advertised || is_bound
    }
}
