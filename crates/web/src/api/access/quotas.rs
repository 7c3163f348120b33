//! Lists, sets and removes client quotas.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Request;
use client::Admin;
use client::admin::QuotaFilter;
use inspect::access::quotas::{
    EntityQuotas, by_entity, check_entity, current_limits, format_limit, parse_limit,
};
use security::acl::Operation;
use security::quota::{Clients, Kind, Limit, Whom};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{SMALL_BODY_BYTES_MAX, authorize, parse_field};
use crate::changes::carry_out;
use crate::json_body::read_json;
use crate::{ApiError, RequestUser, Result};

/// The cluster's client quotas.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct QuotaListView {
    /// Whether the user is authorized to set and remove quotas.
    may_alter: bool,
    quotas: Vec<EntityQuotasView>,
}

/// The quotas of one entity.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct EntityQuotasView {
    entity: QuotaEntityView,
    limits: Vec<QuotaLimitView>,
}

/// A user, a client ID, both of them, or an IP address.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct QuotaEntityView {
    user: Option<QuotaEntityName>,
    client_id: Option<QuotaEntityName>,
    ip: Option<QuotaEntityName>,
}

/// One part of a quota entity.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct QuotaEntityName {
    /// Null for the default, which applies to each user, client ID or address without a quota of its own.
    // Without `deserialize_with`, serde would take a missing name for null, and so for everyone's quota.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schema(required)]
    name: Option<String>,
}

/// One quota.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct QuotaLimitView {
    /// Kafka's name of the quota, such as `producer_byte_rate`.
    key: &'static str,
    value: f64,
    /// The exact value with its unit, such as `1MiB/s`.
    text: String,
}

/// Changes to the quotas of one entity, which are applied atomically.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct QuotaChangeRequest {
    entity: QuotaEntityView,
    /// The quotas to set, by Kafka's name. Values may have a unit, such as `1MiB` or `50%`.
    #[serde(default)]
    set: BTreeMap<String, String>,
    /// The quotas to remove.
    #[serde(default)]
    unset: Vec<String>,
    /// Validates the request without applying it.
    #[serde(default)]
    dry_run: bool,
}

/// The quotas that were changed or, in a dry run, would be changed.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct QuotaChangeResponse {
    changes: Vec<QuotaChangeView>,
}

/// A quota before and after a change, with its unit. Null stands for a quota that is not set.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct QuotaChangeView {
    key: &'static str,
    #[schema(required)]
    before: Option<String>,
    #[schema(required)]
    after: Option<String>,
}

/// Lists all client quotas. Requires `DescribeConfigs` on the cluster.
#[utoipa::path(get, path = "/quotas", responses((status = OK, body = QuotaListView)))]
pub(super) async fn quotas(user: RequestUser) -> Result<Json<QuotaListView>> {
    let filter = QuotaFilter::default();
    let listing = user.admin().describe_quotas(&filter).await?;
    Ok(Json(QuotaListView {
        may_alter: authorize(&user, Operation::AlterConfigs).is_ok(),
        quotas: by_entity(&listing.quotas).iter().map(view).collect(),
    }))
}

/// Sets and removes quotas of one entity. Requires `AlterConfigs` on the cluster.
#[utoipa::path(post, path = "/quotas", request_body = QuotaChangeRequest, responses((status = OK, body = QuotaChangeResponse)))]
pub(super) async fn alter_quotas(
    user: RequestUser,
    request: Request,
) -> Result<Json<QuotaChangeResponse>> {
    authorize(&user, Operation::AlterConfigs)?;
    let (request, _reservation) =
        read_json::<QuotaChangeRequest>(&user, request, SMALL_BODY_BYTES_MAX).await?;
    let (clients, limits) = (request.entity.parse()?, request.limits()?);
    check_entity(&clients, limits.iter().map(|(kind, _)| *kind))?;
    let current = current_limits(user.admin(), &clients).await?;
    // Values that appear unchanged are sent too, because the broker that described them may lag behind the controller.
    if !request.dry_run {
        let (clients, limits) = (&clients, &limits);
        let alter = |admin: Admin| async move { admin.alter_quota(clients, limits, false).await };
        carry_out(&user, alter).await?;
    }
    let changes = limits.into_iter().filter_map(|(kind, after)| {
        let before = current.get(&kind).copied();
        (before != after).then(|| QuotaChangeView {
            key: kind.key(),
            before: before.map(|limit| format_limit(kind, limit)),
            after: after.map(|limit| format_limit(kind, limit)),
        })
    });
    Ok(Json(QuotaChangeResponse {
        changes: changes.collect(),
    }))
}

impl QuotaChangeRequest {
    /// The new value of each quota that the request names.
    fn limits(&self) -> Result<Vec<(Kind, Option<Limit>)>> {
        let mut limits = BTreeMap::new();
        for (key, text) in &self.set {
            let kind = parse_field("set", key, Kind::of_key)?;
            let limit = parse_limit(kind, text).map_err(ApiError::bad_input)?;
            limits.insert(kind, Some(limit));
        }
        for key in &self.unset {
            if self.set.contains_key(key) {
                return Err(ApiError::bad_input(format!("{key} is both set and unset")));
            }
            limits.insert(parse_field("unset", key, Kind::of_key)?, None);
        }
        Ok(limits.into_iter().collect())
    }
}

impl QuotaEntityView {
    fn parse(&self) -> Result<Clients> {
        let whom = |part: &QuotaEntityName| match part.name.as_deref() {
            None => Ok(Whom::Default),
            Some("") => Err(ApiError::bad_input("a name of the entity is empty")),
            Some(name) => Ok(Whom::Named(name.into())),
        };
        if self.ip.is_some() == (self.user.is_some() || self.client_id.is_some()) {
            return Err(ApiError::bad_input(
                "the entity must be a user, a client ID, both of them, or an IP address",
            ));
        }
        Ok(Clients {
            user: self.user.as_ref().map(whom).transpose()?,
            client_id: self.client_id.as_ref().map(whom).transpose()?,
            ip: self.ip.as_ref().map(whom).transpose()?,
        })
    }
}

fn view(quotas: &EntityQuotas) -> EntityQuotasView {
    let part = |whom: &Whom| QuotaEntityName {
        name: whom.name().map(str::to_owned),
    };
    let limits = quotas.limits.iter().map(|(kind, limit)| QuotaLimitView {
        key: kind.key(),
        value: limit.get(),
        text: format_limit(*kind, *limit),
    });
    EntityQuotasView {
        entity: QuotaEntityView {
            user: quotas.clients.user.as_ref().map(part),
            client_id: quotas.clients.client_id.as_ref().map(part),
            ip: quotas.clients.ip.as_ref().map(part),
        },
        limits: limits.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_explicit_null_names_the_default_entity() {
        let parse = |json: &str| serde_json::from_str::<QuotaEntityName>(json);
        assert_eq!(parse(r#"{"name":null}"#).expect("the default").name, None);
        parse("{}").expect_err("the name is missing");
    }
}
