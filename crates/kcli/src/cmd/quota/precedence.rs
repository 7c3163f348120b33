//! Finds the quota that applies to a client, with the same precedence as brokers.

use security::quota::{Clients, Kind, Limit, Quotas};

/// A client, as brokers see it.
#[derive(Debug, Clone, Default)]
pub(super) struct QuotaClient {
    /// The user that has logged in.
    pub(super) user: String,
    /// Its `client.id`; `None` for one that no quota names.
    pub(super) client_id: Option<String>,
    /// Where it connects from; `None` for an address that no quota names.
    pub(super) ip: Option<String>,
}

/// The limit that holds, and whom it was set for.
pub(super) fn holding(
    quotas: &Quotas,
    caller: &QuotaClient,
    kind: Kind,
) -> Option<(Clients, Limit)> {
    // An empty name is one that no quota names.
    let name = |name: &Option<String>| name.clone().unwrap_or_default();
    match kind.is_of_addresses() {
        true => quotas.of_address(&name(&caller.ip)),
        false => quotas.holding(kind, &caller.user, &name(&caller.client_id)),
    }
}

#[cfg(test)]
mod tests {
    use security::quota::Whom;

    use super::super::rows::name;
    use super::*;

    /// Kafka's order.
    const ORDER: [&str; 8] = [
        "user alice, client billing",
        "user alice, client <default>",
        "user alice",
        "user <default>, client billing",
        "user <default>, client <default>",
        "user <default>",
        "client billing",
        "client <default>",
    ];

    fn limit(value: u32) -> Option<Limit> {
        Limit::new(value.into())
    }

    #[test]
    fn whatever_quotas_there_are_the_first_in_kafkas_order_holds_as_for_brokers() {
        let caller = QuotaClient {
            user: "alice".to_owned(),
            client_id: Some("billing".to_owned()),
            ip: None,
        };
        let places: Vec<Clients> = Clients::places("alice", "billing").collect();
        for set in 0_u32..1 << ORDER.len() {
            let mut quotas = Quotas::default();
            let is_set = |index: usize| set >> index & 1 == 1;
            for (index, clients) in places.iter().enumerate().filter(|(it, _)| is_set(*it)) {
                quotas.set(clients, Kind::Produce, limit(1 << index));
            }
            let found = holding(&quotas, &caller, Kind::Produce);
            let expected = (0..ORDER.len()).find(|index| is_set(*index));
            let names = found.as_ref().map(|(clients, _)| name(clients));
            assert_eq!(names.as_deref(), expected.map(|index| ORDER[index]));
            let of_brokers = quotas.of_client(Kind::Produce, "alice", "billing");
            assert_eq!(found.map(|it| it.1), of_brokers.map(|it| it.limit));
        }
    }

    #[test]
    fn quotas_of_others_do_not_hold() {
        let alice = QuotaClient {
            user: "alice".to_owned(),
            ..QuotaClient::default()
        };
        let named = |name: &str| Some(Whom::Named(name.into()));
        let of = |user, client_id, ip| Clients {
            user,
            client_id,
            ip,
        };
        let mut quotas = Quotas::default();
        for (clients, kind, value) in [
            (of(named("bob"), None, None), Kind::Requests, 1),
            (of(None, named("billing"), None), Kind::Requests, 2),
            (of(None, Some(Whom::Default), None), Kind::Requests, 3),
            (of(None, None, named("::1")), Kind::Connections, 4),
            (of(None, None, Some(Whom::Default)), Kind::Connections, 5),
        ] {
            quotas.set(&clients, kind, limit(value));
        }
        let value =
            |caller: &QuotaClient, kind| holding(&quotas, caller, kind).map(|(_, limit)| limit);
        assert_eq!(value(&alice, Kind::Requests), limit(3));
        assert_eq!(value(&alice, Kind::Connections), limit(5));
        let from_here = QuotaClient {
            ip: Some("::1".to_owned()),
            ..alice
        };
        assert_eq!(value(&from_here, Kind::Connections), limit(4));
    }
}
