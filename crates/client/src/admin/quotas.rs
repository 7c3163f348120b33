//! Quotas: how much a user, a client or an address may ask of each broker.

use protocol::Str;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData as AlteredEntity, OpData, RequestEntryData,
};
use protocol::messages::describe_client_quotas::{
    ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntryData,
};
use security::quota::{Clients, Kind, Limit, Quotas, Whom};

use super::{Admin, text};
use crate::{Error, Result};

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// How a filter's component is to match, as requests have it.
const EXACT: i8 = 0;
const DEFAULT: i8 = 1;
const ANY: i8 = 2;

/// Which names a filter matches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QuotaMatch {
    /// All, and the default.
    Any,
    /// Only this one.
    Only(Whom),
}

/// Which quotas to show. Fields that are `None` match all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QuotaFilter {
    /// Those that name a user.
    pub user: Option<QuotaMatch>,
    /// Those that name a client id.
    pub client_id: Option<QuotaMatch>,
    /// Those that name an address. Kafka refuses it together with the others.
    pub ip: Option<QuotaMatch>,
    /// Whether those that name something else, too, are left out.
    pub is_strict: bool,
}

impl QuotaFilter {
    /// Matches only the limits of exactly these.
    #[must_use]
    pub fn of(clients: &Clients) -> Self {
        let only = |whom: &Option<Whom>| whom.clone().map(QuotaMatch::Only);
        Self {
            user: only(&clients.user),
            client_id: only(&clients.client_id),
            ip: only(&clients.ip),
            is_strict: true,
        }
    }
}

/// The limits that match a filter.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QuotaListing {
    /// The limits.
    pub quotas: Quotas,
    /// How many more there are that this version does not know.
    pub unknown_count: usize,
}

impl Admin {
    /// The quotas that match.
    ///
    /// # Errors
    /// The request failed.
    pub async fn describe_quotas(&self, filter: &QuotaFilter) -> Result<QuotaListing> {
        let components = [
            (USER, &filter.user),
            (CLIENT_ID, &filter.client_id),
            (IP, &filter.ip),
        ];
        let components = components
            .into_iter()
            .filter_map(|(kind, wanted)| Some(component(kind, wanted.as_ref()?)));
        let request = DescribeClientQuotasRequest {
            components: components.collect(),
            strict: filter.is_strict,
        };
        let check = |response: &DescribeClientQuotasResponse| {
            let message = text(response.error_message.as_ref());
            Error::check(response.error_code, message.as_deref(), || {
                "describe quotas".to_owned()
            })
        };
        let response = self.query(request, check).await?;
        check(&response)?;
        let mut listing = QuotaListing::default();
        for entry in response.entries.iter().flatten() {
            let clients = clients(entry);
            for limit in &entry.values {
                let known = Kind::of_key(&limit.key).zip(Limit::new(limit.value));
                match (&clients, known) {
                    (Some(clients), Some((kind, limit))) => {
                        listing.quotas.set(clients, kind, Some(limit));
                    }
                    _ => listing.unknown_count += 1,
                }
            }
        }
        Ok(listing)
    }

    /// Sets limits for these clients, and takes away those that are `None`. Their others stay. With `is_dry_run`, the
    /// cluster only checks them.
    ///
    /// # Errors
    /// The cluster refuses it.
    pub async fn alter_quota(
        &self,
        clients: &Clients,
        limits: &[(Kind, Option<Limit>)],
        is_dry_run: bool,
    ) -> Result<()> {
        let change = |(kind, limit): &(Kind, Option<Limit>)| OpData {
            key: Str::from_static(kind.key()),
            value: limit.map_or(0.0, Limit::get),
            remove: limit.is_none(),
        };
        let part = |(kind, whom): (&'static str, &Whom)| AlteredEntity {
            entity_type: Str::from_static(kind),
            entity_name: whom.name().map(Str::from),
        };
        let request = AlterClientQuotasRequest {
            entries: vec![RequestEntryData {
                entity: clients.parts().map(part).collect(),
                ops: limits.iter().map(change).collect(),
            }],
            validate_only: is_dry_run,
        };
        let response = self.order(request, |_response| Ok(())).await?.response;
        response.entries.iter().try_for_each(|entry| {
            let message = text(entry.error_message.as_ref());
            Error::check(entry.error_code, message.as_deref(), || {
                "change quotas".to_owned()
            })
        })
    }
}

fn component(kind: &'static str, wanted: &QuotaMatch) -> ComponentData {
    let (match_type, name) = match wanted {
        QuotaMatch::Any => (ANY, None),
        QuotaMatch::Only(Whom::Default) => (DEFAULT, None),
        QuotaMatch::Only(Whom::Named(name)) => (EXACT, Some(Str::from(&**name))),
    };
    ComponentData {
        entity_type: Str::from_static(kind),
        match_type,
        r#match: name,
    }
}

/// Whom an entry is for; `None` if this version does not know what they are.
fn clients(entry: &EntryData) -> Option<Clients> {
    let mut clients = Clients::default();
    for part in &entry.entity {
        let name = part.entity_name.as_ref();
        *clients.part_mut(&part.entity_type)? =
            Some(name.map_or(Whom::Default, |name| Whom::Named((&**name).into())));
    }
    Some(clients)
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_client_quotas::EntityData;

    use super::*;

    #[test]
    fn clients_are_what_their_parts_say_and_others_are_left_to_later_versions() {
        let read = |parts: &[(&str, Option<&str>)]| {
            let part = |(kind, name): &(&str, Option<&str>)| EntityData {
                entity_type: Str::from(*kind),
                entity_name: name.map(Str::from),
            };
            clients(&EntryData {
                entity: parts.iter().map(part).collect(),
                values: Vec::new(),
            })
        };
        let alice = Clients {
            user: Some(Whom::Named("alice".into())),
            client_id: Some(Whom::Default),
            ip: None,
        };
        assert_eq!(
            read(&[(CLIENT_ID, None), (USER, Some("alice"))]),
            Some(alice)
        );
        assert_eq!(read(&[(USER, None), ("team", Some("red"))]), None);
    }
}
