//! The entities that `kafka-configs` describes or alters.

use clap::Args;
use client::admin::{Resource, ResourceKind};
use security::quota::{Clients, Whom};

use crate::failure::{CommandFailure, Result};
use crate::numbers;

/// Topics, brokers or groups, which have configs; or users, clients and addresses, which have quotas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ConfigEntities {
    /// One resource, or all of a kind.
    Configs(ResourceKind, Option<String>),
    /// The loggers of the node with this ID.
    Loggers(i32),
    /// Quota entities. A name of `None` selects all entities of its type.
    Quotas(Vec<(CompatQuotaEntityType, Option<Whom>)>),
}

/// The type of a quota entity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CompatQuotaEntityType {
    /// By user.
    Users,
    /// By client id.
    Clients,
    /// By address.
    Ips,
}

impl ConfigEntities {
    /// Types and names as typed, the first name for the first type. An empty name is the default.
    ///
    /// # Errors
    /// There is no such type, or it does not go with the others.
    pub(super) fn new(
        types: &[String],
        names: &[String],
        short: &EntityShorthandArgs,
    ) -> Result<Self> {
        if names.len() > types.len() {
            return Err(CommandFailure::usage(
                "more entity names than types: specify --entity-type before each --entity-name",
            ));
        }
        let names = names.iter().map(Some).chain(std::iter::repeat(None));
        let mut all: Vec<(&str, Option<String>)> = types
            .iter()
            .zip(names)
            .map(|(of, name)| (of.as_str(), name.cloned()))
            .collect();
        for entity in short.entities() {
            all.push(entity);
        }
        let quoted = all.iter().map(|(of, name)| {
            let whom = name.as_deref().map(Whom::named_or_default);
            Some((quoted(of)?, whom))
        });
        if let Some(mut quoted) = quoted
            .collect::<Option<Vec<_>>>()
            .filter(|quoted| !quoted.is_empty())
        {
            quoted.sort();
            return Ok(Self::Quotas(quoted));
        }
        match all.as_slice() {
            [] => {
                Err(CommandFailure::usage("At least one entity type must be specified").hint(KNOWN))
            }
            [("broker-loggers", name)] => {
                let node_id = name.as_deref().and_then(numbers::natural);
                node_id.map(Self::Loggers).ok_or_else(|| {
                    CommandFailure::usage("--entity-type broker-loggers requires a node ID")
                        .hint("specify --entity-name ID")
                })
            }
            [(of, name)] => Ok(Self::Configs(resource_kind(of)?, name.clone())),
            _ => Err(CommandFailure::usage(
                "only the entity types users and clients can be combined",
            )
            .hint(KNOWN)),
        }
    }
}

/// Shorthand options that give an entity type and a name at once.
#[derive(Debug, Args)]
pub(super) struct EntityShorthandArgs {
    /// The topic name
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// The broker ID
    #[arg(long, value_name = "ID")]
    broker: Option<String>,
    /// The cluster-wide defaults of all brokers
    #[arg(long)]
    broker_defaults: bool,
    /// The ID of the node whose log levels to describe or alter
    #[arg(long, value_name = "ID")]
    broker_logger: Option<String>,
    /// The group ID
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// The user name
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// The defaults of all users
    #[arg(long)]
    user_defaults: bool,
    /// The client ID
    #[arg(long, value_name = "ID")]
    client: Option<String>,
    /// The defaults of all clients
    #[arg(long)]
    client_defaults: bool,
    /// The IP address
    #[arg(long, value_name = "ADDRESS")]
    ip: Option<String>,
    /// The defaults of all IP addresses
    #[arg(long)]
    ip_defaults: bool,
}

const KNOWN: &str =
    "available entity types: topics, brokers, broker-loggers, groups, users, clients, ips";

fn resource_kind(of: &str) -> Result<ResourceKind> {
    match of {
        "topics" => Ok(ResourceKind::Topic),
        "brokers" => Ok(ResourceKind::Broker),
        "groups" => Ok(ResourceKind::Group),
        _ => Err(CommandFailure::usage(format!("--entity-type {of}: not supported")).hint(KNOWN)),
    }
}

fn quoted(of: &str) -> Option<CompatQuotaEntityType> {
    match of {
        "users" => Some(CompatQuotaEntityType::Users),
        "clients" => Some(CompatQuotaEntityType::Clients),
        "ips" => Some(CompatQuotaEntityType::Ips),
        _ => None,
    }
}

impl EntityShorthandArgs {
    fn entities(&self) -> impl Iterator<Item = (&'static str, Option<String>)> {
        let default = |is_set: bool| is_set.then(String::new);
        let named = [
            ("topics", self.topic.clone()),
            (
                "brokers",
                self.broker.clone().or(default(self.broker_defaults)),
            ),
            ("broker-loggers", self.broker_logger.clone()),
            ("groups", self.group.clone()),
            ("users", self.user.clone().or(default(self.user_defaults))),
            (
                "clients",
                self.client.clone().or(default(self.client_defaults)),
            ),
            ("ips", self.ip.clone().or(default(self.ip_defaults))),
        ];
        named.into_iter().filter(|(_, name)| name.is_some())
    }
}

/// Whom a quota is for, if each of them is named.
pub(super) fn clients(quoted: &[(CompatQuotaEntityType, Option<Whom>)]) -> Option<Clients> {
    let mut clients = Clients::default();
    for (of, whom) in quoted {
        let part = match of {
            CompatQuotaEntityType::Users => &mut clients.user,
            CompatQuotaEntityType::Clients => &mut clients.client_id,
            CompatQuotaEntityType::Ips => &mut clients.ip,
        };
        *part = Some(whom.clone()?);
    }
    Some(clients)
}

/// A resource by its name. Without letters it is the default of all.
pub(super) fn resource(kind: ResourceKind, name: &str) -> Resource {
    Resource {
        kind,
        name: name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn short() -> EntityShorthandArgs {
        EntityShorthandArgs {
            topic: None,
            broker: None,
            broker_defaults: false,
            broker_logger: None,
            group: None,
            user: None,
            user_defaults: false,
            client: None,
            client_defaults: false,
            ip: None,
            ip_defaults: false,
        }
    }

    fn entities(
        types: &[&str],
        names: &[&str],
        short: &EntityShorthandArgs,
    ) -> Result<ConfigEntities> {
        let owned = |words: &[&str]| {
            words
                .iter()
                .map(|word| (*word).to_owned())
                .collect::<Vec<_>>()
        };
        ConfigEntities::new(&owned(types), &owned(names), short)
    }

    #[test]
    fn names_go_with_types_in_their_order() {
        let alice = Some(Whom::Named("alice".into()));
        for (types, names, expected) in [
            (
                &["topics"][..],
                &["t"][..],
                ConfigEntities::Configs(ResourceKind::Topic, Some("t".to_owned())),
            ),
            (
                &["brokers"],
                &[""],
                ConfigEntities::Configs(ResourceKind::Broker, Some(String::new())),
            ),
            (
                &["brokers"],
                &[],
                ConfigEntities::Configs(ResourceKind::Broker, None),
            ),
            (
                &["users"],
                &["alice"],
                ConfigEntities::Quotas(vec![(CompatQuotaEntityType::Users, alice.clone())]),
            ),
            (
                &["clients", "users"],
                &["", "alice"],
                ConfigEntities::Quotas(vec![
                    (CompatQuotaEntityType::Users, alice.clone()),
                    (CompatQuotaEntityType::Clients, Some(Whom::Default)),
                ]),
            ),
        ] {
            assert_eq!(
                entities(types, names, &short()).expect("known"),
                expected,
                "{types:?}"
            );
        }
        let by_word = EntityShorthandArgs {
            user: Some("alice".to_owned()),
            ..short()
        };
        assert_eq!(
            entities(&[], &[], &by_word).expect("known"),
            ConfigEntities::Quotas(vec![(CompatQuotaEntityType::Users, alice)])
        );
    }

    #[test]
    fn what_does_not_go_together_is_refused() {
        for (types, names) in [
            (&["topics", "users"][..], &["t", "u"][..]),
            (&["tables"], &[]),
            (&["broker-loggers"], &[]),
            (&["broker-loggers"], &[""]),
            (&[], &[]),
            (&["topics"], &["a", "b"]),
        ] {
            assert!(entities(types, names, &short()).is_err(), "{types:?}");
        }
    }
}
