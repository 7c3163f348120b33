//! `AlterClientQuotas`: sets and removes client quotas.

use std::collections::BTreeSet;
use std::net::IpAddr;

use metadata::{MetadataImage, MetadataRecord, v1};
use protocol::Str;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestEntryData,
};
use security::quota::{Clients, Kind, Limit, Whom};

use super::ControllerResult;

/// How many limits one request can change.
const LIMITS_MAX: usize = 10_000;

/// Why the quotas of an entity are not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AlterQuotasError {
    /// The request has too many quotas.
    #[error("Cannot alter more than {LIMITS_MAX} quotas in a single request. Split the request.")]
    TooMany,
    /// The request has the entity, or one of its keys, more than once.
    #[error("The request contains {0} more than once")]
    Twice(String),
    /// The request names neither users, nor client ids, nor addresses.
    #[error("Invalid empty client quota entity")]
    Empty,
    /// The entity type is not a user, a client id or an IP address.
    #[error("Unhandled client quota entity type: {0}")]
    Type(Str),
    /// The entity name is empty. The default entity has a null name.
    #[error("Empty {0} not supported")]
    EmptyName(Str),
    /// An IP address is combined with a user or client id, which are unknown when a connection is
    /// counted.
    #[error(
        "Invalid quota entity combination: a quota is either for an ip, or for a user and a client-id"
    )]
    Mixed,
    /// The name is not a valid address.
    #[error("{0} is not a valid IP: write an address such as 10.0.0.1")]
    Address(Str),
    /// The quota key is unknown, or does not apply to this entity type.
    #[error("Invalid configuration key {0}")]
    Key(Str),
    /// The value is not finite.
    #[error("Quota {0} must be a finite number")]
    NotFinite(Str),
    /// The value is not positive. A limit is lifted by removing the quota.
    #[error("Quota {0} must be greater than 0")]
    NotPositive(Str),
    /// The value of a byte or connection quota is not an integer.
    #[error("Configuration {0} must be a Long value")]
    NotWhole(Str),
}

/// Decides the request, with a result for each entry. One that is refused is not changed at all.
#[must_use]
pub fn alter_quotas(
    image: &MetadataImage,
    request: &AlterClientQuotasRequest,
) -> ControllerResult<Vec<Result<(), AlterQuotasError>>> {
    let entries = &request.entries;
    let all = |error: AlterQuotasError| ControllerResult::only(vec![Err(error); entries.len()]);
    if entries.iter().map(|entry| entry.ops.len()).sum::<usize>() > LIMITS_MAX {
        return all(AlterQuotasError::TooMany);
    }
    let mut records = Vec::new();
    let mut seen = BTreeSet::new();
    let results = entries.iter().map(|entry| {
        let clients = clients(&entry.entity)?;
        if !seen.insert(clients.clone()) {
            return Err(AlterQuotasError::Twice(named(entry)));
        }
        records.extend(changes(image, &clients, &entry.ops)?);
        Ok(())
    });
    let response = results.collect();
    if request.validate_only {
        records.clear();
    }
    ControllerResult { records, response }
}

fn clients(entity: &[EntityData]) -> Result<Clients, AlterQuotasError> {
    let mut clients = Clients::default();
    for part in entity {
        let kind = &part.entity_type;
        let place = clients.part_mut(kind);
        let place = place.ok_or_else(|| AlterQuotasError::Type(kind.clone()))?;
        if place.is_some() {
            return Err(AlterQuotasError::Twice(kind.to_string()));
        }
        *place = Some(match &part.entity_name {
            None => Whom::Default,
            Some(name) if name.is_empty() => return Err(AlterQuotasError::EmptyName(kind.clone())),
            Some(name) => Whom::Named((&**name).into()),
        });
        if let (Some(name), "ip") = (&part.entity_name, &**kind)
            && name.parse::<IpAddr>().is_err()
        {
            return Err(AlterQuotasError::Address(name.clone()));
        }
    }
    match (
        &clients.ip,
        clients.user.is_some() || clients.client_id.is_some(),
    ) {
        (None, false) => Err(AlterQuotasError::Empty),
        (Some(_), true) => Err(AlterQuotasError::Mixed),
        _ => Ok(clients),
    }
}

fn named(entry: &RequestEntryData) -> String {
    let parts = entry.entity.iter().map(|part| {
        let name = part.entity_name.as_deref().unwrap_or("<default>");
        format!("{} {name}", part.entity_type)
    });
    parts.collect::<Vec<_>>().join(", ")
}

fn changes(
    image: &MetadataImage,
    clients: &Clients,
    changes: &[OpData],
) -> Result<Vec<MetadataRecord>, AlterQuotasError> {
    let mut seen = BTreeSet::new();
    let mut records = Vec::new();
    for change in changes {
        let key = &change.key;
        let kind = Kind::of_key(key).filter(|it| it.is_of_addresses() == clients.ip.is_some());
        let kind = kind.ok_or_else(|| AlterQuotasError::Key(key.clone()))?;
        if !seen.insert(kind) {
            return Err(AlterQuotasError::Twice(key.to_string()));
        }
        let limit = match change.remove {
            true => None,
            false => Some(limit(kind, change)?),
        };
        if image.quotas().get(clients, kind) != limit {
            records.push(v1::Quota::new(clients, kind, limit).into());
        }
    }
    Ok(records)
}

fn limit(kind: Kind, change: &OpData) -> Result<Limit, AlterQuotasError> {
    let limit =
        Limit::new(change.value).ok_or_else(|| AlterQuotasError::NotFinite(change.key.clone()))?;
    if limit.get() <= 0.0 {
        return Err(AlterQuotasError::NotPositive(change.key.clone()));
    }
    // Tools may compute the number.
    let is_whole = (limit.get() - limit.get().round()).abs() <= 1e-6;
    match kind.is_whole() && !is_whole {
        true => Err(AlterQuotasError::NotWhole(change.key.clone())),
        false => Ok(limit),
    }
}
