//! Events about ACLs, users, quotas and delegation tokens. Of credentials and tokens no byte is told.

use std::collections::BTreeSet;

use metadata::MetadataImage;
use security::acl::Acl;
use security::quota::Limit;
use security::sasl::{Hash, SaslMechanism};
use security::token::TokenInformation;
use serde_json::json;

use super::ControllerDecision;
use super::derived_events::{DerivedEvents, from_to};
use crate::{EventCode, EventSubject};

pub(super) fn derive_events(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    let ControllerDecision {
        before,
        after,
        delta,
        ..
    } = decision;
    if delta.acls {
        for acl in before.acls().iter().filter(|it| !after.acls().contains(it)) {
            acl_event(EventCode::AclDeleted, "removed", acl, derived_events);
        }
        for acl in after.acls().iter().filter(|it| !before.acls().contains(it)) {
            acl_event(EventCode::AclCreated, "added", acl, derived_events);
        }
    }
    for name in &delta.scram_users {
        user(before, after, name, derived_events);
    }
    if delta.quotas {
        quotas(before, after, derived_events);
    }
    if delta.tokens {
        tokens(before, after, derived_events);
    }
}

fn acl_event(code: EventCode, what: &str, acl: &Acl, derived_events: &mut DerivedEvents) {
    derived_events.add(
        code,
        EventSubject::Other("acl", acl.principal.as_str()),
        || {
            let details = json!({
                "principal": acl.principal.as_str(),
                "host": acl.host.as_str(),
                "permission": acl.permission.word(),
                "operation": acl.operation.word(),
                "resourceType": acl.resource.word(),
                "patternType": acl.pattern.word(),
                "resourceName": &*acl.name,
            });
            (format!("{what}: {acl}"), details)
        },
    );
}

fn user(
    before: &MetadataImage,
    after: &MetadataImage,
    name: &str,
    derived_events: &mut DerivedEvents,
) {
    for hash in [Hash::Sha256, Hash::Sha512] {
        let credentials = (
            before.scram_credential(hash, name),
            after.scram_credential(hash, name),
        );
        let (code, what) = match credentials {
            (None, Some(_)) => (EventCode::UserCreated, "credential created for"),
            (Some(_), None) => (EventCode::UserDeleted, "credential deleted for"),
            (before, after) if before != after => {
                (EventCode::UserChanged, "credential changed for")
            }
            _ => continue,
        };
        let mechanism = SaslMechanism::Scram(hash).name();
        derived_events.add(code, EventSubject::Other("user", name), || {
            (
                format!("{what} {mechanism}"),
                json!({ "mechanism": mechanism }),
            )
        });
    }
}

fn quotas(before: &MetadataImage, after: &MetadataImage, derived_events: &mut DerivedEvents) {
    let both = before.quotas().iter().chain(after.quotas().iter());
    let both: BTreeSet<_> = both.map(|(clients, kind, _)| (clients, kind)).collect();
    for (clients, kind) in both {
        let limit = |image: &MetadataImage| image.quotas().get(clients, kind);
        if limit(before) == limit(after) {
            continue;
        }
        let parts = clients.parts();
        let parts =
            parts.map(|(word, whom)| format!("{word}={}", whom.name().unwrap_or("<default>")));
        let name = parts.collect::<Vec<_>>().join(",");
        derived_events.add(
            EventCode::QuotaChanged,
            EventSubject::Other("quota", &name),
            || {
                let (before, after) = (limit(before).map(Limit::get), limit(after).map(Limit::get));
                let details = json!({ "name": kind.key(), "before": before, "after": after });
                (from_to(kind.key(), before, after), details)
            },
        );
    }
}

fn tokens(before: &MetadataImage, after: &MetadataImage, derived_events: &mut DerivedEvents) {
    let mut add =
        |code, what: &str, token: &TokenInformation, former: Option<&TokenInformation>| {
            derived_events.add(code, EventSubject::Other("token", &token.id), || {
                let details = json!({
                    "owner": token.owner.as_str(),
                    "expiresAt": token.expires_ms,
                    "formerExpiresAt": former.map(|it| it.expires_ms),
                });
                (
                    format!("a delegation token of {} {what}", token.owner),
                    details,
                )
            });
        };
    for token in before.tokens().filter(|it| after.token(&it.id).is_none()) {
        add(
            EventCode::TokenDeleted,
            "was revoked or has expired",
            token,
            None,
        );
    }
    for token in after.tokens() {
        match before.token(&token.id) {
            None => add(EventCode::TokenCreated, "was created", token, None),
            Some(former) if former != token => {
                add(
                    EventCode::TokenRenewed,
                    "has a new expiry time",
                    token,
                    Some(former),
                );
            }
            Some(_) => {}
        }
    }
}
