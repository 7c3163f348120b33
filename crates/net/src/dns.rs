//! Reverse DNS lookups, with which clients find the name in a broker's principal or certificate.

/// The name of each address of this host, which may be an alias or an IP address. Addresses without a name are left out.
/// Blocks.
#[must_use]
pub fn canonical_names(host: &str) -> Vec<String> {
    let addresses = dns_lookup::lookup_host(host).into_iter().flatten();
    let mut names = Vec::new();
    for name in addresses.filter_map(|address| dns_lookup::lookup_addr(&address).ok()) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}
