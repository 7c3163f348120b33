//! Warns if a controller listens on a public address. Unless its callers have to show who they are, only the network
//! protects it.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use types::is_public_address;

use crate::controller::BoundListener;

/// The files in which Linux lists the machine's own addresses.
const V4_ADDRESSES: &str = "/proc/net/fib_trie";
const V6_ADDRESSES: &str = "/proc/net/if_inet6";

/// Logs a warning for each public address at which one of the listeners can be reached by any caller. Addresses that a router or
/// cloud provider translates are not known here.
pub(crate) fn warn_of_public_addresses(listeners: &[BoundListener]) {
    let open = listeners.iter().filter(|it| !it.admits_only_known);
    for address in open.flat_map(|it| public_addresses(it.address, own_addresses)) {
        tracing::warn!(
            %address,
            "this controller listens on a public address without authentication, so anyone who \
             can reach it can change the whole cluster; use mTLS (the protocol SSL with \
             ssl.client.auth=required) or SASL_SSL on the listener, or restrict the port to the \
             cluster's nodes with a firewall (docs/network.md)"
        );
    }
}

/// The public addresses at which a socket can be reached. `own` returns the machine's addresses.
fn public_addresses(
    bound: SocketAddr,
    own: impl FnOnce() -> BTreeSet<IpAddr>,
) -> BTreeSet<SocketAddr> {
    let ip = bound.ip().to_canonical();
    let addresses = match ip.is_unspecified() {
        // A socket for IPv4 only is not reached over IPv6.
        true => own()
            .into_iter()
            .filter(|own| bound.is_ipv6() || own.is_ipv4())
            .collect(),
        false => BTreeSet::from([ip]),
    };
    let public = addresses.into_iter().filter(|ip| is_public_address(*ip));
    public.map(|ip| SocketAddr::new(ip, bound.port())).collect()
}

/// The machine's own addresses; empty if the system does not list them.
fn own_addresses() -> BTreeSet<IpAddr> {
    let v4 = read(V4_ADDRESSES);
    let v6 = read(V6_ADDRESSES);
    let v4 = v4_addresses(&v4).into_iter().map(IpAddr::V4);
    v4.chain(v6_addresses(&v6).map(IpAddr::V6)).collect()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// Reads a routing table in the form of a tree: a line with an address is followed by one with its type.
fn v4_addresses(trie: &str) -> Vec<Ipv4Addr> {
    let (mut last, mut own) = (None::<Ipv4Addr>, Vec::new());
    for line in trie.lines().map(str::trim) {
        if let Some(address) = line.strip_prefix("|-- ") {
            last = address.parse().ok();
        } else if line == "/32 host LOCAL" {
            own.extend(last);
        }
    }
    own
}

/// Reads a table with one address per line, as 32 hexadecimal digits.
fn v6_addresses(table: &str) -> impl Iterator<Item = Ipv6Addr> {
    let addresses = table.lines().filter_map(|line| line.split(' ').next());
    let numbers = addresses.filter_map(|digits| u128::from_str_radix(digits, 16).ok());
    numbers.map(Ipv6Addr::from_bits)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRIE: &str = "Local:
  +-- 0.0.0.0/0 3 0 5
     |-- 0.0.0.0
        /0 universe UNICAST
     +-- 10.0.0.0/24 2 0 2
        |-- 10.0.0.7
           /32 host LOCAL
        |-- 10.0.0.255
           /32 link BROADCAST
     |-- 93.184.215.14
        /32 host LOCAL
";
    const TABLE: &str = "00000000000000000000000000000001 01 80 10 80       lo
2a0104f8000000000000000000000007 02 40 00 80     eth0
";

    fn own() -> BTreeSet<IpAddr> {
        let v4 = v4_addresses(TRIE).into_iter().map(IpAddr::V4);
        v4.chain(v6_addresses(TABLE).map(IpAddr::V6)).collect()
    }

    fn found(bound: &str) -> Vec<String> {
        let bound = bound.parse().expect("an address");
        let found = public_addresses(bound, own);
        found.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_socket_for_every_address_is_reached_at_the_public_ones() {
        let v4 = "93.184.215.14:9093";
        assert_eq!(found("0.0.0.0:9093"), [v4]);
        assert_eq!(found("[::]:9093"), [v4, "[2a01:4f8::7]:9093"]);
    }

    #[test]
    fn private_addresses_are_no_reason_to_warn() {
        for private in [
            "127.0.0.1:1",
            "10.1.2.3:1",
            "172.17.0.2:1",
            "192.168.0.9:1",
            "169.254.1.1:1",
            "100.64.0.1:1",
            "[::1]:1",
            "[fe80::1]:1",
            "[fd00::1]:1",
            "[::ffff:10.0.0.1]:1",
        ] {
            assert!(found(private).is_empty(), "{private}");
        }
        assert_eq!(found("[::ffff:8.8.8.8]:1"), ["8.8.8.8:1"]);
    }

    #[test]
    fn a_machine_that_tells_nothing_has_no_addresses() {
        assert!(v4_addresses("").is_empty() && v4_addresses("/32 host LOCAL").is_empty());
        assert_eq!(v6_addresses("x y\n\n").count(), 0);
    }
}
