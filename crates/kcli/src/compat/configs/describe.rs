//! `--describe`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use client::Admin;
use client::admin::{
    ConfigEntry, ConfigSource, GroupFilter, QuotaFilter, QuotaMatch, ResourceKind,
};
use security::quota::{Clients, Whom};
use types::ErrorCode;

use super::entity::{CompatQuotaEntityType, ConfigEntities, resource};
use super::loggers;
use crate::cmd::user::mechanism_name;
use crate::compat::message::refused;
use crate::exit::ExitReason;
use crate::failure::Result;
use crate::output::print_text;
use crate::partial;

/// Shows configs, or quotas and passwords.
pub(super) async fn run(entities: &ConfigEntities, all: bool, admin: &Admin) -> Result {
    let text = match entities {
        ConfigEntities::Configs(kind, name) => {
            let names = match name {
                Some(name) => vec![name.clone()],
                None => names(*kind, admin).await?,
            };
            let (reader, is_single) = (partial::reader(admin), names.len() == 1);
            let (mut text, mut missing) = (String::new(), Vec::new());
            for name in names {
                match configs(*kind, &name, all, &reader).await {
                    Ok(described) => text += &described,
                    Err(failure) if failure.exit == ExitReason::Unreachable && !is_single => {
                        missing.push(failure);
                    }
                    Err(failure) => return Err(failure),
                }
            }
            print_text(&text)?;
            return partial::finish(missing);
        }
        ConfigEntities::Loggers(node_id) => return loggers::describe(*node_id, all, admin).await,
        ConfigEntities::Quotas(quoted) => {
            quotas(quoted, admin).await? + &passwords(quoted, admin).await?
        }
    };
    print_text(&text)
}

/// All of a kind; of brokers, the default, too.
async fn names(kind: ResourceKind, admin: &Admin) -> Result<Vec<String>> {
    let cluster = admin.client().all_topics().await.map_err(refused)?;
    let mut names: Vec<String> = match kind {
        ResourceKind::Topic => cluster.topics.keys().map(ToString::to_string).collect(),
        ResourceKind::Broker => {
            return Ok(cluster
                .brokers
                .keys()
                .map(ToString::to_string)
                .chain([String::new()])
                .collect());
        }
        ResourceKind::Group => {
            let listing = admin
                .list_groups(&GroupFilter::default())
                .await
                .map_err(refused)?;
            listing
                .groups
                .into_iter()
                .map(|group| group.group_id)
                .collect()
        }
    };
    names.sort();
    Ok(names)
}

async fn configs(kind: ResourceKind, name: &str, all: bool, admin: &Admin) -> Result<String> {
    let (word, own) = match kind {
        ResourceKind::Topic => ("topic", ConfigSource::Topic),
        ResourceKind::Broker if name.is_empty() => ("broker", ConfigSource::DynamicDefaultBroker),
        ResourceKind::Broker => ("broker", ConfigSource::DynamicBroker),
        ResourceKind::Group => ("group", ConfigSource::Group),
    };
    let entries = match admin.describe_configs(&resource(kind, name), false).await {
        Ok(entries) => entries,
        Err(error) if is_absent(&error) => {
            return Ok(format!(
                "The {word} '{name}' doesn't exist and doesn't have dynamic config.\n"
            ));
        }
        Err(error) => return Err(refused(error)),
    };
    let mut text = match (name, all) {
        ("", _) => "Default configs for brokers in the cluster are:\n".to_owned(),
        (_, true) => format!("All configs for {word} {name} are:\n"),
        (_, false) => format!("Dynamic configs for {word} {name} are:\n"),
    };
    let shown = entries.iter().filter(|entry| all || entry.source == own);
    shown.for_each(|entry| tell(entry, &mut text));
    Ok(text)
}

fn is_absent(error: &client::Error) -> bool {
    let is_unknown_broker = matches!(error, client::Error::UnknownBroker { .. });
    is_unknown_broker || error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

pub(super) fn tell(entry: &ConfigEntry, text: &mut String) {
    let or_null = |value: &Option<String>| value.clone().unwrap_or_else(|| "null".to_owned());
    let synonyms = entry.synonyms.iter();
    let synonyms =
        synonyms.map(|it| format!("{}:{}={}", it.source.name(), it.name, or_null(&it.value)));
    let synonyms = synonyms.collect::<Vec<_>>().join(", ");
    let (name, value, is_sensitive) = (&entry.name, or_null(&entry.value), entry.is_sensitive);
    writeln!(
        text,
        "  {name}={value} sensitive={is_sensitive} synonyms={{{synonyms}}}"
    )
    .expect("a string takes all");
}

async fn quotas(quoted: &[(CompatQuotaEntityType, Option<Whom>)], admin: &Admin) -> Result<String> {
    let mut filter = QuotaFilter {
        is_strict: true,
        ..QuotaFilter::default()
    };
    for (of, whom) in quoted {
        let wanted = whom.clone().map_or(QuotaMatch::Any, QuotaMatch::Only);
        match of {
            CompatQuotaEntityType::Users => filter.user = Some(wanted),
            CompatQuotaEntityType::Clients => filter.client_id = Some(wanted),
            CompatQuotaEntityType::Ips => filter.ip = Some(wanted),
        }
    }
    let listing = admin.describe_quotas(&filter).await.map_err(refused)?;
    let mut by_clients: BTreeMap<&Clients, Vec<String>> = BTreeMap::new();
    for (clients, kind, limit) in listing.quotas.iter() {
        // With a point, as Java writes such numbers.
        by_clients
            .entry(clients)
            .or_default()
            .push(format!("{}={:?}", kind.key(), limit.get()));
    }
    let lines = by_clients.into_iter().map(|(clients, limits)| {
        let limits = limits.join(", ");
        format!("Quota configs for {} are {limits}\n", in_words(clients))
    });
    Ok(lines.collect())
}

fn in_words(clients: &Clients) -> String {
    let part = |(kind, whom): (&str, &Whom)| {
        let kind = if kind == "user" {
            "user-principal"
        } else {
            kind
        };
        match whom.name() {
            Some(name) => format!("{kind} '{name}'"),
            None => format!("the default {kind}"),
        }
    };
    clients.parts().map(part).collect::<Vec<_>>().join(", ")
}

/// How users can log in, if it is about users alone.
async fn passwords(
    quoted: &[(CompatQuotaEntityType, Option<Whom>)],
    admin: &Admin,
) -> Result<String> {
    let [(CompatQuotaEntityType::Users, whom)] = quoted else {
        return Ok(String::new());
    };
    let name = whom.as_ref().map(Whom::name);
    let described = match name {
        Some(None) => return Ok(String::new()),
        Some(Some(name)) => admin.describe_users(Some(&[name])).await,
        None => admin.describe_users(None).await,
    };
    let mut text = String::new();
    for (user, logins) in described.map_err(refused)? {
        let logins = match logins {
            Ok(logins) => logins,
            Err(error) if error.code() == Some(ErrorCode::ResourceNotFound) => continue,
            Err(error) => return Err(refused(error)),
        };
        let logins = logins
            .iter()
            .map(|it| format!("{}=iterations={}", mechanism_name(it.hash), it.iterations));
        let logins = logins.collect::<Vec<_>>().join(", ");
        writeln!(
            text,
            "SCRAM credential configs for user-principal '{user}' are {logins}"
        )
        .expect("a string takes all");
    }
    Ok(text)
}
