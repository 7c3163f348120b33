//! Parses, validates and groups client quotas.

use std::collections::BTreeMap;
use std::net::IpAddr;

use client::Admin;
use client::admin::QuotaFilter;
use security::quota::{Clients, Kind, Limit, Quotas, Whom};

use super::AccessInputError;
use crate::quantity;

/// All quotas of one entity.
#[derive(Clone, Debug, Default)]
pub struct EntityQuotas {
    /// The entity.
    pub clients: Clients,
    /// The quotas that are set for exactly this entity.
    pub limits: BTreeMap<Kind, Limit>,
}

/// Groups quotas by entity: users first, then client IDs, then IP addresses.
#[must_use]
pub fn by_entity(all: &Quotas) -> Vec<EntityQuotas> {
    let mut by_clients: BTreeMap<&Clients, BTreeMap<Kind, Limit>> = BTreeMap::new();
    for (clients, kind, limit) in all.iter() {
        by_clients.entry(clients).or_default().insert(kind, limit);
    }
    let quotas = by_clients
        .into_iter()
        .map(|(clients, limits)| EntityQuotas {
            clients: clients.clone(),
            limits,
        });
    let mut quotas: Vec<_> = quotas.collect();
    quotas.sort_by_key(|quota| (quota.clients.user.is_none(), quota.clients.ip.is_some()));
    quotas
}

/// The quotas that are set for exactly this entity.
///
/// # Errors
/// The quotas cannot be described.
pub async fn current_limits(
    admin: &Admin,
    clients: &Clients,
) -> client::Result<BTreeMap<Kind, Limit>> {
    let listing = admin.describe_quotas(&QuotaFilter::of(clients)).await?;
    let limits = listing.quotas.iter();
    Ok(limits.map(|(_, kind, limit)| (kind, limit)).collect())
}

/// The short name of a quota.
#[must_use]
pub const fn short_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Produce => "produce",
        Kind::Fetch => "consume",
        Kind::Requests => "request",
        Kind::Mutations => "mutations",
        Kind::Connections => "connections",
    }
}

/// Parses the value of a quota, such as `10MiB/s`, `50%` or `5`.
///
/// # Errors
/// The text is not a positive value in the quota's unit.
pub fn parse_limit(kind: Kind, text: &str) -> Result<Limit, String> {
    let number = text.trim().trim_end_matches("/s").trim();
    let (value, example) = match kind {
        Kind::Produce | Kind::Fetch => {
            let bytes = quantity::bytes(number).map(|bytes| bytes.to_string());
            (bytes.and_then(|bytes| bytes.parse().ok()), "10MB/s")
        }
        Kind::Requests => (number.trim_end_matches('%').trim().parse().ok(), "50%"),
        Kind::Mutations => (number.parse().ok(), "5/s"),
        Kind::Connections => (number.parse::<u32>().ok().map(f64::from), "10/s"),
    };
    let name = short_name(kind);
    match value.and_then(Limit::new) {
        Some(limit) if limit.get() > 0.0 => Ok(limit),
        Some(_) => Err(format!("{name}={text}: a quota must be greater than 0")),
        None => Err(format!(
            "{name}={text}: expected a value such as {name}={example}"
        )),
    }
}

/// A quota with its unit. It is never rounded, so [`parse_limit`] returns the same value.
#[must_use]
pub fn format_limit(kind: Kind, limit: Limit) -> String {
    let number = limit.get().to_string();
    match kind {
        Kind::Produce | Kind::Fetch => {
            let bytes = number.parse().ok();
            let size = bytes.map(quantity::size);
            let exact = size.filter(|size| quantity::bytes(size) == bytes);
            exact.map_or_else(|| format!("{number}B/s"), |size| format!("{size}/s"))
        }
        Kind::Requests => format!("{number}%"),
        Kind::Mutations | Kind::Connections => format!("{number}/s"),
    }
}

/// Checks that an entity can have these quotas.
///
/// # Errors
/// A quota does not apply to the entity's type, or the entity's IP address is invalid.
pub fn check_entity(
    clients: &Clients,
    kinds: impl Iterator<Item = Kind>,
) -> Result<(), AccessInputError> {
    for kind in kinds {
        if clients.ip.is_some() && !kind.is_of_addresses() {
            return Err(AccessInputError::new(
                format!("an IP address cannot have a quota for {}", short_name(kind)),
                "IP addresses take only a connection rate, such as connections=10/s; other \
                 quotas apply to users and clients",
            ));
        }
        if clients.ip.is_none() && kind.is_of_addresses() {
            return Err(AccessInputError::new(
                "the connection rate quota applies only to IP addresses",
                "specify `ip ADDRESS connections=10/s`",
            ));
        }
    }
    match clients.ip.as_ref().and_then(Whom::name) {
        Some(name) if name.parse::<IpAddr>().is_err() => Err(AccessInputError::new(
            format!("{name} is not an IP address"),
            "specify an address such as 10.1.2.3, or the default; quotas support neither ranges \
             nor host names",
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formatted_limit_is_parsed_to_the_same_value() {
        for (kind, value, text) in [
            (Kind::Produce, 1_048_576.0, "1MiB/s"),
            (Kind::Produce, 1_572_864.0, "1.5MiB/s"),
            (Kind::Fetch, 1_048_577.0, "1048577B/s"),
            (Kind::Fetch, 100.0, "100B/s"),
            (Kind::Requests, 12.5, "12.5%"),
            (Kind::Mutations, 0.5, "0.5/s"),
            (Kind::Connections, 10.0, "10/s"),
        ] {
            let limit = Limit::new(value).expect("a number");
            assert_eq!(format_limit(kind, limit), text);
            assert_eq!(parse_limit(kind, text), Ok(limit));
        }
    }
}
