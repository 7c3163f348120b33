//! Messages for failed authentication between nodes, which name a node's keys. The messages of
//! `net::login` are for clients.

use config::server::NodeLogin;
use net::login::Error;
use net::tls::why_closed;
use security::sasl::SaslMechanism;

/// What a node is told that lacks a name and a password.
pub(super) fn no_account(listener: &str) -> String {
    format!(
        "the remote listener requires SASL authentication, and this node has no credentials for \
         it: set the listener's sasl.jaas.config (listener {listener}), and \
         sasl.mechanism.inter.broker.protocol or sasl.mechanism.controller.protocol"
    )
}

/// Why this node is not let in.
pub(super) fn why_no_login(error: &Error, login: &NodeLogin) -> String {
    let NodeLogin {
        mechanism,
        user,
        key,
        mechanism_key,
        ..
    } = login;
    match error {
        Error::NotOffered { offered, .. } => format!(
            "the remote node does not offer {mechanism}: set {mechanism_key} to one of {}, or \
             add {mechanism} to sasl.enabled.mechanisms on that node",
            offered.join(", ")
        ),
        Error::Invalid { .. } => {
            let there = match *mechanism == SaslMechanism::Plain {
                true => format!("with user_{user} in the same setting on the remote node"),
                false => format!(
                    "with the password set by `kcli user create {user}` or `raudal format \
                     --add-scram`"
                ),
            };
            format!(
                "the remote node rejected this node's user name and password ({user}, \
                 {mechanism}): compare {key} on this node {there}"
            )
        }
        Error::NotNeeded => {
            "the remote listener does not use SASL, but this node expects it to: check \
             listener.security.protocol.map on the remote node, and the port configured on this \
             node"
                .to_owned()
        }
        Error::Encrypted => {
            "the remote port uses TLS, but this node connected without it: map the listener to \
             SASL_SSL in listener.security.protocol.map on this node"
                .to_owned()
        }
        Error::ClosedAtOnce | Error::Foreign(_) => {
            "the remote port did not respond to the SASL handshake as expected: check \
             listener.security.protocol.map on the remote node, and the port configured on this \
             node"
                .to_owned()
        }
        Error::Io(error) => why_closed(error).unwrap_or_else(|| error.to_string()),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_keys_of_a_node_and_no_password() {
        let login = NodeLogin {
            mechanism: SaslMechanism::Plain,
            user: "nodo".to_owned(),
            password: "s3cret".to_owned(),
            key: "listener.name.locked.plain.sasl.jaas.config".to_owned(),
            mechanism_key: "sasl.mechanism.controller.protocol",
        };
        for (error, reason) in [
            (
                Error::NotOffered {
                    wanted: SaslMechanism::Plain,
                    offered: vec!["SCRAM-SHA-512".to_owned()],
                },
                "set sasl.mechanism.controller.protocol to one of SCRAM-SHA-512",
            ),
            (
                Error::Invalid {
                    user: "nodo".to_owned(),
                    mechanism: SaslMechanism::Plain,
                },
                "compare listener.name.locked.plain.sasl.jaas.config on this node with user_nodo",
            ),
            (
                Error::NotNeeded,
                "listener.security.protocol.map on the remote node",
            ),
            (Error::Encrypted, "map the listener to SASL_SSL"),
            (Error::ClosedAtOnce, "and the port configured on this node"),
        ] {
            let said = why_no_login(&error, &login);
            assert!(said.contains(reason) && !said.contains("s3cret"), "{said}");
        }
    }
}
