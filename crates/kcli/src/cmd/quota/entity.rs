//! Parses quota entities (users, client ids and IP addresses) from the command line.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::QuotaMatch;
use security::quota::{Clients, Whom as Name};

use crate::complete;
use crate::failure::{CommandFailure, Result};

/// What kind of entity a name is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum QuotaEntityType {
    User,
    Client,
    Ip,
}

/// An entity with a quota.
#[derive(Debug, Args)]
pub(super) struct QuotaEntityArgs {
    /// The entity type: user, client (a client.id) or ip
    #[arg(value_name = "KIND", value_parser = kind)]
    kind: QuotaEntityType,
    /// The entity's name or IP address, or `default` for every entity without a quota of its own
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::users))]
    name: String,
    #[command(flatten)]
    more: QuotaEntityOptions,
}

/// What can be said beside a kind and a name.
#[derive(Debug, Args)]
pub(super) struct QuotaEntityOptions {
    /// Select only this client.id of the user, or `default` for each of the user's clients
    #[arg(long, value_name = "ID")]
    client: Option<String>,
    /// Treat `default` as a literal name, for a user or client that has this name
    #[arg(long)]
    literal: bool,
}

impl QuotaEntityArgs {
    /// Those of whom it is the name.
    pub(super) fn clients(&self) -> Result<Clients> {
        let name = Some(self.more.name(self.kind, &self.name)?);
        let mut clients = Clients {
            client_id: self.more.client(Some(self.kind))?,
            ..Clients::default()
        };
        match self.kind {
            QuotaEntityType::User => clients.user = name,
            QuotaEntityType::Client => clients.client_id = name,
            QuotaEntityType::Ip => clients.ip = name,
        }
        Ok(clients)
    }
}

impl QuotaEntityOptions {
    /// What a filter is to match.
    pub(super) fn wanted(&self, kind: QuotaEntityType, name: Option<&str>) -> Result<QuotaMatch> {
        let name = name.map(|name| self.name(kind, name)).transpose()?;
        Ok(name.map_or(QuotaMatch::Any, QuotaMatch::Only))
    }

    /// The client of a user.
    pub(super) fn client(&self, of: Option<QuotaEntityType>) -> Result<Option<Name>> {
        match (&self.client, of) {
            (None, _) => Ok(None),
            (Some(id), Some(QuotaEntityType::User)) => {
                self.name(QuotaEntityType::Client, id).map(Some)
            }
            (Some(id), _) => Err(
                CommandFailure::usage("--client applies only to a user quota").hint(format!(
                    "specify `user NAME --client {id}` or `client {id}`"
                )),
            ),
        }
    }

    fn name(&self, kind: QuotaEntityType, text: &str) -> Result<Name> {
        // Rules name users with their type, and quotas do not.
        let name = match kind {
            QuotaEntityType::User => text.strip_prefix("User:").unwrap_or(text),
            QuotaEntityType::Client | QuotaEntityType::Ip => text,
        };
        match name {
            "" => Err(CommandFailure::usage("the name is empty")
                .hint("specify default for all entities without a quota of their own")),
            "default" | "<default>" | "*" if !self.literal => Ok(Name::Default),
            name => Ok(Name::Named(name.into())),
        }
    }
}

/// Parses the kind of an entity, also as Kafka's tools have it.
pub(super) fn kind(text: &str) -> Result<QuotaEntityType, String> {
    match text.to_ascii_lowercase().as_str() {
        "user" | "users" => Ok(QuotaEntityType::User),
        "client" | "clients" | "client-id" | "client.id" => Ok(QuotaEntityType::Client),
        "ip" | "ips" => Ok(QuotaEntityType::Ip),
        _ => Err("expected user, client or ip".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use inspect::access::quotas::check_entity;
    use security::quota::Kind as Limited;

    use super::super::rows;
    use super::*;

    fn entity(
        of: QuotaEntityType,
        name: &str,
        client: Option<&str>,
        literal: bool,
    ) -> Result<String> {
        let client = client.map(str::to_owned);
        let entity_args = QuotaEntityArgs {
            kind: of,
            name: name.to_owned(),
            more: QuotaEntityOptions { client, literal },
        };
        Ok(rows::name(&entity_args.clients()?))
    }

    #[test]
    fn an_entity_is_named_as_people_name_it() {
        for (of, name, client, literal, expected) in [
            (QuotaEntityType::User, "alice", None, false, "user alice"),
            (
                QuotaEntityType::User,
                "User:alice",
                None,
                false,
                "user alice",
            ),
            (
                QuotaEntityType::User,
                "default",
                None,
                false,
                "user <default>",
            ),
            (QuotaEntityType::User, "default", None, true, "user default"),
            (
                QuotaEntityType::User,
                "*",
                Some("b"),
                false,
                "user <default>, client b",
            ),
            (
                QuotaEntityType::User,
                "alice",
                Some("default"),
                false,
                "user alice, client <default>",
            ),
            (
                QuotaEntityType::Client,
                "User:b",
                None,
                false,
                "client User:b",
            ),
            (QuotaEntityType::Ip, "default", None, false, "ip <default>"),
        ] {
            let read = entity(of, name, client, literal).expect("it is one");
            assert_eq!(read, expected);
        }
        assert!(entity(QuotaEntityType::Client, "b", Some("c"), false).is_err());
        assert!(entity(QuotaEntityType::User, "", None, false).is_err());
    }

    #[test]
    fn addresses_have_limits_of_their_own() {
        let named = |text: &str| Some(Name::Named(text.into()));
        let alice = Clients {
            user: named("alice"),
            ..Clients::default()
        };
        let ip = |text| Clients {
            ip: named(text),
            ..Clients::default()
        };
        let check = |clients: &Clients, kind| check_entity(clients, [kind].into_iter());
        assert!(check(&alice, Limited::Produce).is_ok());
        assert!(check(&alice, Limited::Connections).is_err());
        assert!(check(&ip("::1"), Limited::Connections).is_ok());
        assert!(check(&ip("::1"), Limited::Produce).is_err());
        assert!(check(&ip("10.0.0.0/8"), Limited::Connections).is_err());
    }
}
