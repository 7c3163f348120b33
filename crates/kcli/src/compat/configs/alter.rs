//! `--alter`.

use client::Admin;
use client::admin::{AlterOp, ResourceKind, ScramLogin};
use security::quota::{Kind, Limit, Whom};
use security::sasl::Hash;

use super::change::ConfigKeyChange;
use super::entity::{self, CompatQuotaEntityType, ConfigEntities, resource};
use super::loggers;
use crate::cmd::user::parse_mechanism;
use crate::compat::message::refused;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// How often a password is hashed, if nothing else is said: as with Kafka's tool.
const ITERATIONS: i32 = 4096;

/// Carries out the changes.
pub(super) async fn run(
    entities: &ConfigEntities,
    changes: &[ConfigKeyChange],
    admin: &Admin,
) -> Result {
    let (word, name) = match entities {
        ConfigEntities::Configs(kind, Some(name)) => {
            let altered = admin
                .alter_configs(&resource(*kind, name), changes, false)
                .await;
            altered.map_err(refused)?;
            let word = match kind {
                ResourceKind::Topic => "topic",
                ResourceKind::Broker => "broker",
                ResourceKind::Group => "group",
            };
            (word, name.as_str())
        }
        ConfigEntities::Loggers(node_id) => return loggers::alter(*node_id, changes, admin).await,
        ConfigEntities::Quotas(quoted) => quotas(quoted, changes, admin).await?,
        ConfigEntities::Configs(_, None) => return Err(nameless()),
    };
    let told = match name {
        "" => format!("Completed updating default config for {word}s in the cluster.\n"),
        name => format!("Completed updating config for {word} {name}.\n"),
    };
    print_text(&told)
}

fn nameless() -> CommandFailure {
    CommandFailure::usage("an entity name must be specified with --alter")
        .hint("specify --entity-name NAME or --entity-default")
}

/// Changes limits and passwords. Returns whom it was about.
async fn quotas<'a>(
    quoted: &'a [(CompatQuotaEntityType, Option<Whom>)],
    changes: &[ConfigKeyChange],
    admin: &Admin,
) -> Result<(&'static str, &'a str)> {
    let clients = entity::clients(quoted).ok_or_else(nameless)?;
    let (mut limits, mut passwords) = (Vec::new(), Vec::new());
    for (key, change) in changes {
        match (parse_mechanism(key), Kind::of_key(key)) {
            (Ok(hash), _) => passwords.push((hash, change)),
            (_, Some(kind)) => limits.push((kind, limit(key, change)?)),
            _ => {
                return Err(CommandFailure::usage(format!(
                    "{key}: neither a quota nor a SCRAM mechanism"
                )));
            }
        }
    }
    if !limits.is_empty() {
        admin
            .alter_quota(&clients, &limits, false)
            .await
            .map_err(refused)?;
    }
    let user = clients.user.as_ref().and_then(Whom::name);
    for (hash, change) in passwords {
        let user = user.filter(|_| quoted.len() == 1);
        let user = user.ok_or_else(|| {
            CommandFailure::usage(
                "SCRAM credentials apply only to users: specify --entity-type users",
            )
        })?;
        password(user, hash, change, admin).await?;
    }
    let (of, whom) = quoted.first().ok_or_else(nameless)?;
    let word = match of {
        CompatQuotaEntityType::Users => "user",
        CompatQuotaEntityType::Clients => "client",
        CompatQuotaEntityType::Ips => "ip",
    };
    Ok((word, whom.as_ref().and_then(Whom::name).unwrap_or_default()))
}

fn limit(key: &str, change: &AlterOp) -> Result<Option<Limit>> {
    let AlterOp::Set(value) = change else {
        return Ok(None);
    };
    let limit = value.parse().ok().and_then(Limit::new);
    limit
        .map(Some)
        .ok_or_else(|| CommandFailure::usage(format!("{key}={value}: not a number")))
}

async fn password(user: &str, hash: Hash, change: &AlterOp, admin: &Admin) -> Result {
    let AlterOp::Set(credential) = change else {
        let deleted = admin
            .delete_credentials(&[(user, hash)])
            .await
            .map_err(refused)?;
        return deleted
            .into_iter()
            .try_for_each(|(_user, result)| result.map_err(refused));
    };
    let field = |name: &str| {
        let mut fields = credential
            .split(',')
            .filter_map(|field| field.split_once('='));
        fields
            .find(|(key, _)| key.trim() == name)
            .map(|(_, value)| value)
    };
    let iterations = field("iterations").map_or(Ok(ITERATIONS), |text| {
        text.trim()
            .parse()
            .map_err(|_e| CommandFailure::usage(format!("iterations={text}: not a number")))
    })?;
    let missing = || {
        CommandFailure::usage("the password is missing: specify SCRAM-SHA-512=[password=SECRET]")
    };
    let login = ScramLogin { hash, iterations };
    admin
        .set_password(user, login, field("password").ok_or_else(missing)?)
        .await
        .map_err(refused)
}
