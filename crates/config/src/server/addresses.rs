//! Hosts with their ports, in Kafka's format.

use std::fmt;

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostAndPort {
    /// A host name or an address. IPv6 addresses have no brackets.
    pub host: String,
    /// 0 means any free port.
    pub port: u16,
}

impl HostAndPort {
    /// Parses `host:port`, `[::1]:port` or `:port` (an empty host).
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (host, port) = text.rsplit_once(':')?;
        let port = port.parse().ok()?;
        let bare = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']')?,
            None => host,
        };
        let is_host = |c: char| c.is_ascii_alphanumeric() || "-%._:".contains(c);
        bare.chars().all(is_host).then(|| Self {
            host: bare.to_owned(),
            port,
        })
    }

    /// Whether only this machine can connect to it.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        match self.host.parse::<std::net::IpAddr>() {
            Ok(address) => address.is_loopback(),
            Err(_not_an_address) => self.host.eq_ignore_ascii_case("localhost"),
        }
    }

    /// Whether it means every address of this machine.
    #[must_use]
    pub fn is_wildcard(&self) -> bool {
        self.host.is_empty() || self.is_unspecified()
    }

    /// Whether it is written as `0.0.0.0` or `::`.
    pub(super) fn is_unspecified(&self) -> bool {
        let address = self.host.parse::<std::net::IpAddr>();
        address.is_ok_and(|address| address.is_unspecified())
    }
}

impl fmt::Display for HostAndPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_parsed_and_printed_alike() {
        for text in ["localhost:9092", ":9092", "[::1]:9093", "10.0.0.1:0"] {
            let endpoint = HostAndPort::parse(text).expect(text);
            assert_eq!(endpoint.to_string(), text);
        }
        for text in [
            "",
            "host",
            "host:",
            "host:x",
            "host:70000",
            "ho st:1",
            "[::1:2",
        ] {
            assert_eq!(HostAndPort::parse(text), None, "{text}");
        }
    }
}
