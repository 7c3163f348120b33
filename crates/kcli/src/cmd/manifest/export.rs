//! `kcli export`.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Args, ValueEnum as _};
use inspect::access::hidden_topics;
use inspect::access::quotas::format_limit;
use inspect::controllers::ControllerAvailability;
use inspect::topic_config_sources::TopicConfigSources;
use security::acl::{ANY, Acl, CLUSTER, PatternKind, Permission, ResourceKind};
use security::quota::{Clients, Kind, Limit};
use serde_json::{Map, Value, json};

use super::file::{DEFAULT_ENTITY, DEFAULT_ENTITY_ALIASES};
use super::scope::{self, ManifestScope};
use super::state::{
    ClusterResources, ConfigOverrides, ExistingTopic, ManifestSection, is_internal,
};
use crate::context::CommandContext;
use crate::controllers;
use crate::enum_names::word;
use crate::failure::{CommandFailure, Result};
use crate::output::{OutputFormat, note, write_stdout, yaml};
use crate::partial;
use crate::quantity;

const EXAMPLES: &str = "\
Examples:
  kcli export > cluster.yaml
  kcli export --only topics,acls
  kcli export --profile prod --only topics | kcli apply --profile test -f - --dry-run

Internal topics, SCRAM users, and the configs of single brokers and of groups are not exported. \
Sensitive configs are omitted with a warning.";

/// Print the cluster's topics, configs, ACLs and quotas as a YAML file for `kcli apply`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ManifestExportArgs {
    /// Export only these comma-separated sections
    #[arg(long, value_enum, value_name = "SECTIONS", value_delimiter = ',')]
    only: Vec<ManifestSection>,
    /// Export only the topics, ACLs and quotas whose names have this prefix, and limit the file to them; may be repeated
    #[arg(long, value_name = "PREFIX", value_delimiter = ',', value_parser = scope::prefix)]
    prefix: Vec<String>,
    /// Exclude the names with this prefix from the export and from pruning; may be repeated
    #[arg(long, value_name = "PREFIX", value_delimiter = ',', value_parser = scope::prefix)]
    exclude_prefix: Vec<String>,
}

/// Prints the manifest. Its order depends only on its contents, so that two exports can be compared.
pub(crate) async fn export(args: ManifestExportArgs, context: &CommandContext) -> Result {
    let format = context.output.format;
    if matches!(format, OutputFormat::Csv | OutputFormat::Name) || context.output.columns.is_some()
    {
        return Err(CommandFailure::usage(
            "export prints YAML or JSON, so -o csv, -o name and --columns do not apply",
        ));
    }
    let mut sections = ManifestSection::value_variants().to_vec();
    sections.retain(|section| args.only.is_empty() || args.only.contains(section));
    let scope = ManifestScope {
        prefixes: args.prefix,
        exclude_prefixes: args.exclude_prefix,
    };
    if !scope.contains_cluster() {
        if args.only.contains(&ManifestSection::BrokerConfigs) {
            return Err(CommandFailure::usage(
                "broker configs cannot be exported with --prefix",
            ));
        }
        sections.retain(|section| *section != ManifestSection::BrokerConfigs);
    }
    let admin = partial::admin(context).await?;
    let has_controllers = !sections.contains(&ManifestSection::Topics)
        || !matches!(
            controllers::availability(&admin).await,
            ControllerAvailability::Silent(_)
        )
        || election_ends(&admin).await;
    let cluster = ClusterResources::read(
        &admin,
        &sections,
        &scope,
        TopicConfigSources::default(),
        |_name| true,
        has_controllers,
    )
    .await?;
    let omission = omission(&admin, &cluster, &sections, &scope).await?;
    let uncertain = "the controllers did not respond, so replication factors may be too high";
    let omission = omission.or((!has_controllers).then_some(uncertain));
    let mut warnings = cluster.warnings.clone();
    let document = document(&cluster, &sections, &scope, omission, &mut warnings);
    warnings
        .iter()
        .for_each(|warning| note(&format!("warning: {warning}")));
    let text = match format {
        OutputFormat::Json => format!("{document:#}\n"),
        OutputFormat::Jsonl => format!("{document}\n"),
        _ => yaml::text(&document),
    };
    write_stdout(text.as_bytes())?;
    partial::finish((!has_controllers).then(|| {
        CommandFailure::failed(
            "reassignments are unknown without the controllers, so a topic that is being reassigned has too many \
             replicas in the export",
        )
    }))
}

/// Whether silent controllers respond within a third of the timeout, as after an election.
async fn election_ends(admin: &client::Admin) -> bool {
    let wait = admin.client().config().api_timeout / 3;
    let listed = tokio::time::timeout(wait, Box::pin(admin.list_reassignments(None))).await;
    matches!(listed, Ok(Ok(_)))
}

/// Why the export may lack resources that `--prune` would delete.
async fn omission(
    admin: &client::Admin,
    cluster: &ClusterResources,
    sections: &[ManifestSection],
    scope: &ManifestScope,
) -> Result<Option<&'static str>> {
    let is_exported = |name: &str| scope.contains(name) && !is_internal(name);
    if sections.contains(&ManifestSection::Topics)
        && hidden_topics::may_exist(admin, &scope.prefixes, is_exported).await?
    {
        return Ok(Some(
            "ACLs may hide topics from the principal that ran the export",
        ));
    }
    let mut quotas = cluster.quotas.iter();
    let is_omitted = !cluster.warnings.is_empty()
        || quotas.any(|(entity, limits)| quota(entity, limits, &mut Vec::new()).is_none());
    Ok(is_omitted.then_some("some ACLs or quotas cannot be represented in a file"))
}

fn document(
    cluster: &ClusterResources,
    sections: &[ManifestSection],
    scope: &ManifestScope,
    omission: Option<&str>,
    warnings: &mut Vec<String>,
) -> Value {
    let mut document = json!({});
    // These come first, so that a truncated file has them too.
    if let Some(reason) = omission {
        document["incomplete"] = reason.into();
        warnings.push(format!(
            "the export may be incomplete, so it cannot be used with --prune: {reason}"
        ));
    }
    for (key, prefixes) in [
        ("prefixes", &scope.prefixes),
        ("excludePrefixes", &scope.exclude_prefixes),
    ] {
        if !prefixes.is_empty() {
            document[key] = json!(prefixes);
        }
    }
    for section in sections {
        match section {
            ManifestSection::BrokerConfigs => {
                document["brokerConfigs"] =
                    configs(&cluster.broker_configs, "broker default", warnings).into();
            }
            ManifestSection::Topics => {
                let topics = cluster.topics.iter();
                document["topics"] = topics
                    .map(|(name, existing)| topic(name, existing, warnings))
                    .collect();
            }
            ManifestSection::Acls => match &cluster.acls {
                Some(all) => document["acls"] = acls(all),
                None => warnings
                    .push("ACLs are not exported: they are disabled on this cluster".to_owned()),
            },
            ManifestSection::Quotas => {
                let quotas = cluster.quotas.iter();
                document["quotas"] = quotas
                    .filter_map(|(entity, limits)| quota(entity, limits, warnings))
                    .collect();
            }
        }
    }
    document
}

fn configs(
    overrides: &ConfigOverrides,
    resource: &str,
    warnings: &mut Vec<String>,
) -> Map<String, Value> {
    let mut configs = Map::new();
    for (key, value) in overrides.manageable() {
        match value {
            Ok(value) => {
                let value = quantity::exact(key, value).map_or_else(|| scalar(value), Value::from);
                configs.insert(key.to_owned(), value);
            }
            Err(reason) => warnings.push(format!("{resource}: {key} is not exported: {reason}")),
        }
    }
    configs
}

/// An integer or a boolean without quotes, if it is printed as the same text. Anything else is a string.
fn scalar(text: &str) -> Value {
    let typed = text.parse::<i64>().map(Value::from).ok();
    let typed = typed.or_else(|| text.parse::<bool>().map(Value::from).ok());
    let is_same = |value: &Value| value.to_string().as_str() == text;
    typed.filter(is_same).unwrap_or_else(|| text.into())
}

fn topic(name: &str, existing: &ExistingTopic, warnings: &mut Vec<String>) -> Value {
    let mut topic = json!({ "name": name, "partitions": existing.partitions });
    if existing.replication_factors.len() == 1 {
        topic["replicationFactor"] = json!(existing.replication_factors.first());
    } else {
        warnings.push(format!(
            "topic {name}: replicationFactor is not exported: it differs between the partitions"
        ));
    }
    let configs = configs(&existing.configs, &format!("topic {name}"), warnings);
    if !configs.is_empty() {
        topic["configs"] = configs.into();
    }
    topic
}

/// One entry for the ACLs that differ only in their operation. Keys with their default value are omitted.
fn acls(acls: &BTreeSet<Acl>) -> Value {
    let mut entries: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for acl in acls {
        let resource = (acl.resource, &*acl.name, acl.pattern);
        let key = (
            acl.principal.as_str(),
            resource,
            acl.host.as_str(),
            acl.permission,
        );
        entries
            .entry(key)
            .or_default()
            .push(word(acl.operation.word()));
    }
    let mut list = Vec::new();
    for ((principal, (kind, name, pattern), host, permission), operations) in entries {
        let mut entry = json!({ "principal": principal, "kind": word(kind.word()) });
        if (kind, name) != (ResourceKind::Cluster, CLUSTER) {
            entry["name"] = name.into();
        }
        if pattern != PatternKind::Literal {
            entry["pattern"] = word(pattern.word()).into();
        }
        if host != ANY {
            entry["host"] = host.into();
        }
        if permission != Permission::Allow {
            entry["permission"] = word(permission.word()).into();
        }
        entry["operations"] = operations.into();
        list.push(entry);
    }
    list.into()
}

fn quota(
    entity: &Clients,
    limits: &BTreeMap<Kind, Limit>,
    warnings: &mut Vec<String>,
) -> Option<Value> {
    let mut quota = json!({});
    let mut is_literal = false;
    for (key, part) in [
        ("user", &entity.user),
        ("clientId", &entity.client_id),
        ("ip", &entity.ip),
    ] {
        let Some(part) = part else {
            continue;
        };
        if let Some(name @ ("" | DEFAULT_ENTITY)) = part.name() {
            warnings.push(format!(
                "the quota of {key} {name:?} is not exported: a file cannot hold this name"
            ));
            return None;
        }
        let name = part.name().unwrap_or(DEFAULT_ENTITY);
        is_literal |= DEFAULT_ENTITY_ALIASES.contains(&name) || name.starts_with("User:");
        quota[key] = name.into();
    }
    if is_literal {
        quota["literal"] = true.into();
    }
    let limits = limits
        .iter()
        .map(|(kind, limit)| (kind.key(), format_limit(*kind, *limit)));
    quota["limits"] = limits.collect();
    Some(quota)
}
