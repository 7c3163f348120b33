//! Addresses of nodes as text: `host:port`, with the protocol in front if the listener has TLS or logins, as in
//! `SSL://host:port`. Controllers record each other's addresses in this form, so that each one says how it is called.

use metadata::SecurityProtocol;
use types::HostPort;

/// What stands in front of an address, with each protocol but the plain one.
const MARKS: [(SecurityProtocol, &str); 3] = [
    (SecurityProtocol::Ssl, "SSL://"),
    (SecurityProtocol::SaslPlaintext, "SASL_PLAINTEXT://"),
    (SecurityProtocol::SaslSsl, "SASL_SSL://"),
];

/// The address of a listener at `host:port`.
#[must_use]
pub fn address(host_and_port: &str, protocol: SecurityProtocol) -> String {
    format!("{}{host_and_port}", mark(protocol))
}

/// How the listener at this address is called.
#[must_use]
pub fn protocol(address: &str) -> SecurityProtocol {
    split(address).0
}

/// The address without the protocol.
#[must_use]
pub fn host_and_port(address: &str) -> &str {
    split(address).1
}

/// The protocol's name as configurations have it.
pub(super) fn name(protocol: SecurityProtocol) -> &'static str {
    match protocol {
        SecurityProtocol::Plaintext => "PLAINTEXT",
        secured => mark(secured).trim_end_matches("://"),
    }
}

fn mark(protocol: SecurityProtocol) -> &'static str {
    let found = MARKS.iter().find(|(other, _)| *other == protocol);
    found.map_or("", |(_, mark)| *mark)
}

fn split(address: &str) -> (SecurityProtocol, &str) {
    let mut marks = MARKS.iter();
    let marked = marks.find_map(|(protocol, mark)| Some((*protocol, address.strip_prefix(mark)?)));
    marked.unwrap_or((SecurityProtocol::Plaintext, address))
}

/// The host that a certificate has to name, without brackets around an IPv6 address.
pub(super) fn host(address: &str) -> &str {
    let host_and_port = host_and_port(address);
    HostPort::split(host_and_port).map_or(host_and_port, |(host, _port)| host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_says_how_it_is_called() {
        for plain in ["c1:9093", "[::1]:9093"] {
            assert_eq!(address(plain, SecurityProtocol::Plaintext), plain);
            assert_eq!(protocol(plain), SecurityProtocol::Plaintext);
            for (secured, _) in MARKS {
                let marked = address(plain, secured);
                assert_eq!(
                    (protocol(&marked), host_and_port(&marked)),
                    (secured, plain)
                );
                assert!(marked.starts_with(name(secured)));
            }
        }
        assert_eq!(host("SASL_SSL://c1:9093"), "c1");
        assert_eq!(host("[::1]:9093"), "::1");
    }
}
