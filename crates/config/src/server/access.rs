//! Who may do what: whether there is an authorizer, and what it is told in the node's file.

use security::Principal;
use security::acl::AuthorizerConfig;

use super::ServerConfig;
use super::listen::{LISTENERS, PROTOCOLS};
use super::listeners::{ListenerProtocol, NodeListeners};
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::reader::BrokerConfigReader;
use crate::security_keys::AUTHORIZER_CLASSES;

const CLASS: &str = "authorizer.class.name";
const SUPER_USERS: &str = "super.users";
const WITHOUT_ACL: &str = "allow.everyone.if.no.acl.found";
const CLIENT_AUTH: &str = "ssl.client.auth";

/// Keys that only an authorizer reads.
pub(crate) const KEYS: &[&str] = &[WITHOUT_ACL, SUPER_USERS];

/// Whether the file asks for an authorizer.
pub(crate) fn is_used(properties: &Properties) -> bool {
    let class = properties.get(CLASS);
    class.is_some_and(|class| !class.trim().is_empty())
}

/// Reads the policy; `None` without an authorizer.
pub(super) fn read(
    reader: &BrokerConfigReader<'_>,
    warnings: &mut Vec<StartupWarning>,
) -> Result<Option<AuthorizerConfig>, StartupProblem> {
    let Some(class) = reader.text(CLASS).filter(|class| !class.is_empty()) else {
        return Ok(None);
    };
    if !AUTHORIZER_CLASSES.contains(&class) {
        let reason = "this is not the built-in authorizer, and Java classes cannot be loaded";
        let remedy = format!(
            "write {}, or remove the key to run without authorization",
            AUTHORIZER_CLASSES[0]
        );
        return Err(StartupProblem::new(CLASS, Some(class), reason, remedy));
    }
    let text: Option<String> = reader.read(SUPER_USERS);
    let mut policy = AuthorizerConfig {
        allows_without_acl: reader.read(WITHOUT_ACL),
        ..AuthorizerConfig::default()
    };
    let names = text.as_deref().unwrap_or_default().split(';');
    for name in names.map(str::trim).filter(|name| !name.is_empty()) {
        let Some(principal) = Principal::parse(name) else {
            let reason = format!("{name:?} has no principal type");
            let remedy = format!("write User:{name}, and separate principals with semicolons");
            return Err(StartupProblem::new(
                SUPER_USERS,
                text.as_deref(),
                reason,
                remedy,
            ));
        };
        if principal.name().contains(",User:") {
            let message = format!(
                "{name} is read as a single principal whose name contains commas; separate \
                 principals with semicolons"
            );
            warnings.push(StartupWarning::new(SUPER_USERS, message));
        }
        policy.super_users.insert(principal);
    }
    Ok(Some(policy))
}

/// Rejects a `PLAINTEXT` controller listener that other machines can reach, unless the policy admits anonymous callers
/// anyway. It accepts any caller as a node, even if this node is the only voter, and so bypasses the authorizer.
pub(super) fn check_controller_listeners(config: &ServerConfig) -> Result<(), StartupProblem> {
    let excludes_anonymous = config.access.as_ref().is_some_and(|policy| {
        !policy.allows_without_acl && !policy.super_users.contains(&Principal::anonymous())
    });
    let open = config.listeners.controller.iter().find(|listener| {
        listener.protocol == ListenerProtocol::Plaintext && !listener.bind.is_loopback()
    });
    let Some(listener) = open.filter(|_| excludes_anonymous) else {
        return Ok(());
    };
    let reason = format!(
        "controller listener {} uses PLAINTEXT, so anyone who can reach it could join the cluster \
         as a node and bypass the authorizer",
        listener.name
    );
    let remedy = format!(
        "on a single node, bind it to localhost; in a cluster, use SSL or SASL_SSL for it in \
         {PROTOCOLS} (docs/network.md); or add User:ANONYMOUS to {SUPER_USERS}, which also gives \
         full access to unauthenticated clients on every other listener"
    );
    let text = config.properties.get(LISTENERS);
    Err(StartupProblem::new(LISTENERS, text, reason, remedy))
}

/// Checks that nodes show who they are on listeners with TLS. With an authorizer, no other caller may speak as a node
/// there.
pub(super) fn check_nodes(
    properties: &Properties,
    policy: &AuthorizerConfig,
    listeners: &NodeListeners,
) -> Result<(), StartupProblem> {
    if policy.super_users.contains(&Principal::anonymous()) {
        return Ok(());
    }
    let of_brokers = listeners.broker.iter();
    let of_brokers = of_brokers.filter(|it| it.name == listeners.inter_broker_name);
    for listener in of_brokers.chain(&listeners.controller) {
        let text = crate::tls::text(properties, &listener.name, CLIENT_AUTH).map(str::trim);
        let asks = !text.is_none_or(|it| it.is_empty() || it.eq_ignore_ascii_case("none"));
        if listener.protocol == ListenerProtocol::Ssl && !asks {
            let reason = format!(
                "nodes connect to each other on listener {}, and with an authorizer they must \
                 authenticate with a certificate (mTLS)",
                listener.name
            );
            let remedy = format!(
                "set listener.name.{}.{CLIENT_AUTH}=required, or requested if clients without a \
                 certificate also use the listener; and list all nodes in {SUPER_USERS}",
                listener.name.to_lowercase()
            );
            return Err(StartupProblem::new(CLIENT_AUTH, text, reason, remedy));
        }
    }
    Ok(())
}
