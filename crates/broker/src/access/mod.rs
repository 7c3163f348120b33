//! Authentication and authorization: a listener's TLS and SASL settings, a request's principal, and the audit log.

pub(crate) mod audit_log;
pub(crate) mod certificates;
pub(crate) mod dynamic_security;
pub(crate) mod logins;

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use config::server::ServerConfig;
use coordinator::DescribableTopics;
use metadata::MetadataImage;
use net::server::ConnectionContext;
use security::Principal;
use security::acl::{AuthorizationContext, Authorizer, Operation, ResourceKind};

use crate::broker_core::BrokerCore;

static ANONYMOUS: LazyLock<Principal> = LazyLock::new(Principal::anonymous);

/// The principal and host of a client, kept to authorize a delayed response. Kafka: `AuthorizableRequestContext`.
#[derive(Clone, Debug)]
pub(crate) struct ClientIdentity {
    principal: Option<Arc<Principal>>,
    host: IpAddr,
}

impl ClientIdentity {
    pub(crate) fn of(connection: &ConnectionContext) -> Self {
        Self {
            principal: connection.principal.clone(),
            host: connection.peer.ip(),
        }
    }

    pub(crate) fn new(principal: Principal, host: IpAddr) -> Self {
        let principal = Some(Arc::new(principal));
        Self { principal, host }
    }

    /// The principal and the host.
    pub(crate) fn named(&self) -> (&Principal, IpAddr) {
        (self.principal.as_deref().unwrap_or(&ANONYMOUS), self.host)
    }

    /// The authorizer for this client, with the ACLs of `image`.
    pub(crate) fn guard<'a>(
        &'a self,
        state: &'a BrokerCore,
        image: &'a MetadataImage,
    ) -> Authorizer<'a> {
        guard(&state.config, image, self.principal.as_deref(), self.host)
    }
}

/// The principal's name, or `ANONYMOUS` for an unauthenticated client.
pub(crate) fn name_of(principal: Option<&Principal>) -> &str {
    principal.unwrap_or(&ANONYMOUS).name()
}

/// The principal of a connection.
pub(crate) fn principal(connection: &ConnectionContext) -> &Principal {
    connection.principal.as_deref().unwrap_or(&ANONYMOUS)
}

/// The authorizer for the client of a connection, with the ACLs of `image`.
pub(crate) fn guard_of<'a>(
    state: &'a BrokerCore,
    image: &'a MetadataImage,
    connection: &'a ConnectionContext,
) -> Authorizer<'a> {
    let principal = connection.principal.as_deref();
    guard(&state.config, image, principal, connection.peer.ip())
}

fn guard<'a>(
    config: &'a ServerConfig,
    image: &'a MetadataImage,
    principal: Option<&'a Principal>,
    host: IpAddr,
) -> Authorizer<'a> {
    match &config.access {
        None => Authorizer::OPEN,
        Some(policy) => Authorizer::of(AuthorizationContext {
            acls: image.acls(),
            policy,
            principal: principal.unwrap_or(&ANONYMOUS),
            host,
        }),
    }
}

/// The topics that the client of this connection may describe; `None` without an authorizer.
pub(crate) fn topic_filter(
    state: &BrokerCore,
    connection: &ConnectionContext,
) -> Option<Arc<dyn DescribableTopics>> {
    state.config.access.as_ref()?;
    Some(Arc::new(AclTopicFilter {
        config: Arc::clone(&state.config),
        identity: ClientIdentity::of(connection),
    }))
}

#[derive(Debug)]
struct AclTopicFilter {
    config: Arc<ServerConfig>,
    identity: ClientIdentity,
}

impl DescribableTopics for AclTopicFilter {
    fn may_describe(&self, image: &MetadataImage, topic: &str) -> bool {
        let ClientIdentity { principal, host } = &self.identity;
        guard(&self.config, image, principal.as_deref(), *host).authorize(
            Operation::Describe,
            ResourceKind::Topic,
            topic,
        )
    }
}
