//! How quotas are shown.

use inspect::access::quotas::EntityQuotas;
use security::quota::{Clients, Whom};
use serde_json::{Map, Value};

use super::limit;
use crate::output::{FieldValue, RowFields, TableColumn, fact};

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
