//! Network addresses: `host:port` in Kafka's format, with IPv6 addresses in brackets.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostPort {
    /// A host name or an address. IPv6 addresses have no brackets.
    pub host: String,
    /// 0 means any free port.
    pub port: u16,
}

impl HostPort {
    /// Parses `host:port`, `[::1]:port` or `:port` (an empty host).
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (host, port) = Self::split(text)?;
        let port = port.parse().ok()?;
        let is_host = |c: char| c.is_ascii_alphanumeric() || "-%._:".contains(c);
        host.chars().all(is_host).then(|| Self {
            host: host.to_owned(),
            port,
        })
    }

    /// Splits `host:port` into the host, without brackets, and the port. Neither is validated.
    #[must_use]
    pub fn split(text: &str) -> Option<(&str, &str)> {
        let (host, port) = text.rsplit_once(':')?;
        let bare = host
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'));
        Some((bare.unwrap_or(host), port))
    }

    /// The reverse of [`Self::split`].
    #[must_use]
    pub fn join(host: &str, port: impl fmt::Display) -> String {
        if host.contains(':') {
            format!("[{host}]:{port}")
        } else {
            format!("{host}:{port}")
        }
    }

    /// Whether only this machine can connect to it.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        match self.host.parse::<IpAddr>() {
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
    #[must_use]
    pub fn is_unspecified(&self) -> bool {
        let address = self.host.parse::<IpAddr>();
        address.is_ok_and(|address| address.is_unspecified())
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Self::join(&self.host, self.port))
    }
}

/// A peer's address as all other code expects it. A socket that listens on both IP versions reports an IPv4 peer as
/// `::ffff:a.b.c.d`.
#[must_use]
pub fn canonical_peer(mut peer: SocketAddr) -> SocketAddr {
    peer.set_ip(peer.ip().to_canonical());
    peer
}

/// An address as Kafka prints it (Java's `InetAddress.getHostAddress`): IPv6 has all eight groups.
#[must_use]
pub fn java_host_address(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => ip.to_string(),
        IpAddr::V6(ip) => ip.segments().map(|group| format!("{group:x}")).join(":"),
    }
}

/// Whether the internet routes to this address.
#[must_use]
pub fn is_public_address(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let [first, second, ..] = ip.octets();
            // 0/8; 100.64/10, which providers share among their customers; 198.18/15, for benchmarks.
            let is_special = first == 0
                || (first == 100 && (64..128).contains(&second))
                || (first == 198 && (18..20).contains(&second));
            let is_local = ip.is_private() || ip.is_loopback() || ip.is_link_local();
            !is_special && !is_local && !ip.is_documentation() && first < 224
        }
        // 2000::/3 is the public range, except for the part that is reserved for documentation.
        IpAddr::V6(ip) => {
            let [first, second, ..] = ip.segments();
            first & 0xe000 == 0x2000 && (first, second) != (0x2001, 0x0db8)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_printed_as_java_prints_it() {
        for (peer, expected) in [
            ("10.9.0.100:1", "10.9.0.100"),
            ("[::ffff:10.9.0.100]:1", "10.9.0.100"),
            ("[::1]:1", "0:0:0:0:0:0:0:1"),
            ("[2001:0DB8::a0:7]:1", "2001:db8:0:0:0:0:a0:7"),
        ] {
            let peer = canonical_peer(peer.parse().expect("an address"));
            assert_eq!(java_host_address(peer.ip()), expected);
            assert_eq!(peer.port(), 1);
        }
    }

    #[test]
    fn only_addresses_that_the_internet_routes_are_public() {
        let is_public = |text: &str| is_public_address(text.parse().expect("an address"));
        for public in [
            "34.1.2.3",
            "100.63.255.255",
            "100.128.0.0",
            "2a01:4f8::7",
            "::ffff:8.8.8.8",
        ] {
            assert!(is_public(public), "{public}");
        }
        let v4 = [
            "0.0.0.0",
            "127.0.0.1",
            "10.1.2.3",
            "192.168.0.1",
            "100.64.0.0",
            "100.127.255.255",
        ];
        let v6 = [
            "::",
            "::1",
            "fd00::1",
            "fe80::1",
            "2001:db8::1",
            "::ffff:10.0.0.1",
        ];
        for private in v4.into_iter().chain(v6) {
            assert!(!is_public(private), "{private}");
        }
    }

    #[test]
    fn split_and_join_handle_brackets_and_validate_nothing() {
        for (text, host, port) in [
            ("a:1", "a", "1"),
            ("[::1]:2", "::1", "2"),
            (":3", "", "3"),
            ("a b:80/", "a b", "80/"),
        ] {
            assert_eq!(HostPort::split(text), Some((host, port)));
            assert_eq!(HostPort::join(host, port), text);
        }
        assert_eq!(HostPort::split("host"), None);
    }

    #[test]
    fn addresses_are_parsed_and_printed_alike() {
        for text in ["localhost:9092", ":9092", "[::1]:9093", "10.0.0.1:0"] {
            let endpoint = HostPort::parse(text).expect(text);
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
            assert_eq!(HostPort::parse(text), None, "{text}");
        }
    }
}
