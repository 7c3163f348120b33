//! How quotas are shown.

use std::collections::BTreeMap;

use security::quota::{Clients, Kind, Limit, Quotas, Whom};
use serde_json::{Map, Value};

use super::limit;
use crate::output::{FieldValue, RowFields, TableColumn, fact};

/// All limits for the same clients.
#[derive(Debug, Clone, Default)]
pub(super) struct EntityQuotas {
    pub(super) clients: Clients,
    pub(super) limits: BTreeMap<Kind, Limit>,
}

/// The quotas by whom they are for: users first, then client ids, then addresses.
pub(super) fn quotas(all: &Quotas) -> Vec<EntityQuotas> {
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

/// The columns of quotas, and their keys in JSON.
pub(super) fn rows<T: 'static>(quota: fn(&T) -> &EntityQuotas) -> RowFields<'static, T> {
    let rows = RowFields::new(move |row: &T| name(&quota(row).clients))
        .text("USER", "user", move |row| {
            whom(quota(row).clients.user.as_ref())
        })
        .text("CLIENT", "clientId", move |row| {
            whom(quota(row).clients.client_id.as_ref())
        })
        .text("IP", "ip", move |row| whom(quota(row).clients.ip.as_ref()))
        .json_only("limits", move |row| {
            let limits = quota(row).limits.iter();
            let limits = limits.map(|(kind, value)| (kind.key().to_owned(), limit::number(*value)));
            fact(Value::Object(limits.collect::<Map<_, _>>()))
        });
    limit::ALL.into_iter().fold(rows, |rows, kind| {
        let column = TableColumn::number(limit::title(kind));
        rows.column_only(column, move |row| {
            limit::cell(kind, quota(row).limits.get(&kind).copied())
        })
    })
}

/// A name as Kafka's tools write it.
pub(super) fn whom(whom: Option<&Whom>) -> FieldValue {
    fact(whom.map(text))
}

fn text(whom: &Whom) -> &str {
    whom.name().unwrap_or("<default>")
}

/// Whom a quota is for: `user alice, client billing-1`.
pub(super) fn name(clients: &Clients) -> String {
    let parts = [
        ("user", &clients.user),
        ("client", &clients.client_id),
        ("ip", &clients.ip),
    ];
    let parts = parts
        .into_iter()
        .filter_map(|(kind, whom)| Some(format!("{kind} {}", text(whom.as_ref()?))));
    parts.collect::<Vec<_>>().join(", ")
}
