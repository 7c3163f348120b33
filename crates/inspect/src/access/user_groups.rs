//! The groups of OAuth users: reading entered names, and detecting brokers that ignore `Group:NAME` ACLs.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::AskError;
use config::oauthbearer::GROUPS_CLAIM;
use futures_util::future::join_all;
use security::Principal;
use serde::Deserialize;
use tokio::time::timeout;

use super::AccessInputError;
use crate::survey::ANSWER_WITHIN;

/// The principal as a member of groups that are written as `NAME` or `Group:NAME`. A principal that is itself a group
/// stands for a member of it.
#[must_use]
pub fn with_entered_groups<'a>(
    principal: Principal,
    names: impl Iterator<Item = &'a str>,
) -> Principal {
    let own = principal.group_name().map(str::to_owned);
    let names = names
        .map(str::trim)
        .map(|name| name.strip_prefix("Group:").unwrap_or(name))
        .filter(|name| !name.is_empty());
    principal.with_groups(names.map(str::to_owned).chain(own))
}

/// The groups claim of each listener of a broker that accepts OAuth tokens.
pub type ListenerGroupsClaims = BTreeMap<String, Option<String>>;

/// The claims of each Raudal broker, by ID; `None` if it does not respond, or the user may not describe the cluster.
/// Other brokers are omitted, because they may have a custom authorizer that knows groups.
pub async fn claims_of_brokers(admin: &Admin) -> BTreeMap<i32, Option<ListenerGroupsClaims>> {
    let cluster = admin.client().cluster();
    let queries = cluster.brokers.keys().copied().map(|id| async move {
        let request = Box::pin(admin.ask::<AboutGroups>(id, "about", &()));
        let claims = match timeout(ANSWER_WITHIN, request).await {
            Ok(Ok(about)) => about.groups_claims,
            Ok(Err(AskError::NotRaudal { .. })) => return None,
            Ok(Err(_)) | Err(_) => None,
        };
        Some((id, claims))
    });
    join_all(queries).await.into_iter().flatten().collect()
}

/// Why group ACLs do not match on a broker with these claims, or on one of its listeners.
#[must_use]
pub fn why_ignored(broker_id: i32, claims: &ListenerGroupsClaims) -> Option<AccessInputError> {
    let mut message = format!("broker {broker_id} does not read groups from OAuth tokens");
    if claims.values().any(Option::is_some) {
        let (listener, _) = claims.iter().find(|(_, claim)| claim.is_none())?;
        message = format!("{message} on listener {listener}");
    }
    let hint = format!("set {GROUPS_CLAIM} on every broker");
    Some(AccessInputError::new(message, hint))
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AboutGroups {
    groups_claims: Option<ListenerGroupsClaims>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn why_ignored_reports_listeners_without_a_claim() {
        for (response, is_reported) in [
            (r#"{"groupsClaims": {"A": null}}"#, true),
            (r#"{"groupsClaims": {"A": "g", "B": null}}"#, true),
            (r#"{"groupsClaims": {"A": "g", "B": "roles"}}"#, false),
            (r#"{"groupsClaims": null}"#, false),
        ] {
            let about: AboutGroups = serde_json::from_str(response).unwrap();
            let reason = about
                .groups_claims
                .and_then(|claims| why_ignored(1, &claims));
            assert_eq!(reason.is_some(), is_reported, "{response}");
        }
    }
}
