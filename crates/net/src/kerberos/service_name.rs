//! The principal for which a client requests a ticket.

use std::net::IpAddr;

use super::error::GssError;
use super::library::{GssName, Krb5Config};
use crate::dns;

/// How a broker's host name becomes its principal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ServiceNameForm {
    /// As in Java: the name as it is, or an IP address's name, in the realm of `[domain_realm]` or else the default realm.
    Literal,
    /// As in librdkafka: the library canonicalizes the name, by default with a forward and a reverse DNS lookup.
    Canonical,
}

impl ServiceNameForm {
    /// Blocks.
    pub(super) fn name(self, service: &str, host: &str) -> Result<GssName, GssError> {
        if self == Self::Canonical {
            return GssName::service(service, host);
        }
        let is_address = host.parse::<IpAddr>().is_ok();
        let name = is_address
            .then(|| dns::canonical_names(host).pop())
            .flatten();
        let host = name
            .as_deref()
            .unwrap_or(host)
            .trim_end_matches('.')
            .to_lowercase();
        let realm = Krb5Config::read().and_then(|config| config.realm_of(&host));
        let realm = realm.map(|realm| format!("@{realm}")).unwrap_or_default();
        GssName::principal(&format!("{service}/{host}{realm}"))
    }
}
