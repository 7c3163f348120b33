//! `kafka-acls`.

use std::collections::BTreeMap;
use std::ffi::OsString;

use clap::{Args, Parser};
use client::Admin;
use client::admin::AclFilter;
use security::Principal;
use security::acl::{ANY, Acl, CLUSTER, Host, Operation, PatternKind, Permission, ResourceKind};
use tokio_util::sync::CancellationToken;

use super::cluster::CompatConnectionArgs;
use super::message::{refused_with_class as refused, report_on_stdout};
use super::options;
use crate::cmd::acl::check;
use crate::confirmation;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};

/// List, add and remove ACLs.
#[derive(Debug, Parser)]
#[command(name = "kafka-acls")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    #[command(flatten)]
    action: Action,
    #[command(flatten)]
    resources: Resources,
    #[command(flatten)]
    whose: Whose,
    /// With --list, show only the ACLs of this principal
    #[arg(long, value_name = "TYPE:NAME", requires = "list")]
    principal: Vec<String>,
    /// The operation: Read, Write, Create, Delete, Alter, Describe … or All; may be repeated
    #[arg(long, value_name = "OPERATION", default_value = "All")]
    operation: Vec<String>,
    /// The ACLs that a producer needs on --topic and --transactional-id
    #[arg(long, conflicts_with_all = ["operation", "deny_principal"])]
    producer: bool,
    /// The ACLs that a consumer needs on --topic and --group
    #[arg(long, conflicts_with_all = ["operation", "deny_principal"])]
    consumer: bool,
    /// With --producer, also allow idempotent writes
    #[arg(long, requires = "producer")]
    idempotent: bool,
    /// Remove ACLs without asking for confirmation
    #[arg(long)]
    force: bool,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Action {
    /// List ACLs
    #[arg(long)]
    list: bool,
    /// Add ACLs
    #[arg(long)]
    add: bool,
    /// Remove ACLs
    #[arg(long)]
    remove: bool,
}

/// The resources that the ACLs apply to.
#[derive(Debug, Args)]
struct Resources {
    /// A topic, or '*' for all
    #[arg(long)]
    topic: Vec<String>,
    /// A consumer group, or '*' for all
    #[arg(long)]
    group: Vec<String>,
    /// The cluster resource
    #[arg(long = "cluster")]
    is_cluster: bool,
    /// A transactional ID, or '*' for all
    #[arg(long, value_name = "ID")]
    transactional_id: Vec<String>,
    /// A delegation token, or '*' for all
    #[arg(long, value_name = "TOKEN")]
    delegation_token: Vec<String>,
    /// A user, as the owner of delegation tokens
    #[arg(long, value_name = "TYPE:NAME")]
    user_principal: Vec<String>,
    /// The pattern type: literal or prefixed; with --list or --remove, also any or match
    #[arg(long, value_name = "TYPE", default_value = "literal")]
    resource_pattern_type: String,
}

/// The principals and hosts that the ACLs apply to.
#[derive(Debug, Args)]
struct Whose {
    /// A principal to allow, such as User:alice
    #[arg(long, value_name = "TYPE:NAME")]
    allow_principal: Vec<String>,
    /// A principal to deny
    #[arg(long, value_name = "TYPE:NAME")]
    deny_principal: Vec<String>,
    /// A host from which the --allow-principal principals are allowed
    #[arg(long, value_name = "ADDRESS", requires = "allow_principal")]
    allow_host: Vec<String>,
    /// A host from which the --deny-principal principals are denied
    #[arg(long, value_name = "ADDRESS", requires = "deny_principal")]
    deny_host: Vec<String>,
}

/// A resource as rules name it.
type Resource = (ResourceKind, String);

/// How names are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Matching {
    /// Rules with this name that are of this kind; of either, if it is `None`.
    Name(Option<PatternKind>),
    /// All rules that hold for this name.
    Effect,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let outcome = options
        .cluster
        .work(async |admin| options.carry_out(admin).await);
    // Kafka's tool tells failures on standard output.
    match outcome {
        Err(failure) if failure.kafka.is_some() => Err(report_on_stdout("ACL command:", &failure)?),
        outcome => outcome,
    }
}

impl Options {
    async fn carry_out(&self, admin: &Admin) -> Result {
        match &self.action {
            Action { add: true, .. } => self.add(admin).await,
            Action { remove: true, .. } => self.remove(admin).await,
            _ => self.list(admin).await,
        }
    }

    async fn list(&self, admin: &Admin) -> Result {
        if self.principal.is_empty() {
            let acls = self.found(None, admin).await?;
            return print_text(&format_acls("Current ACLs", &acls));
        }
        for name in &self.principal {
            let acls = self.found(Some(principal(name)?), admin).await?;
            let text = format_acls("Current ACLs", &acls);
            print_text(&format!("ACLs for principal `{name}`\n{text}"))?;
        }
        Ok(())
    }

    /// The rules about the named resources, or about all.
    async fn found(&self, principal: Option<Principal>, admin: &Admin) -> Result<Vec<Acl>> {
        let matching = self.resources.matching()?;
        let resources = self.resources.all();
        let filter = AclFilter {
            principal,
            ..AclFilter::default()
        };
        let mut acls = admin.describe_acls(&filter).await.map_err(refused)?.acls;
        acls.retain(|acl| {
            resources.is_empty()
                || resources
                    .iter()
                    .any(|(kind, name)| *kind == acl.resource && matching.has(acl, name))
        });
        Ok(acls)
    }

    async fn add(&self, admin: &Admin) -> Result {
        let acls = self.rules()?;
        if acls.is_empty() {
            return Err(CommandFailure::usage(
                "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.",
            ));
        }
        print_text(&format_acls("Adding ACLs", &acls))?;
        let created = admin.create_acls(&acls).await.map_err(refused)?;
        created
            .into_iter()
            .try_for_each(|result| result.map_err(refused))
    }

    async fn remove(&self, admin: &Admin) -> Result {
        let mut acls = self.rules()?;
        if acls.is_empty() {
            acls = self.found(None, admin).await?;
        }
        if !self.force {
            acls.iter().for_each(|acl| note(&acl.to_string()));
            let what = format!("remove {} ACLs", acls.len());
            let asked = confirmation::confirm(&what, &CancellationToken::new()).await;
            asked.map_err(|failure| CommandFailure {
                hints: vec!["--force removes them without confirmation".to_owned()],
                ..failure
            })?;
        }
        if acls.is_empty() {
            return Ok(());
        }
        let removed = admin.delete_acls(&acls).await.map_err(refused)?;
        removed
            .into_iter()
            .try_for_each(|result| result.map(|_was_there| ()).map_err(refused))
    }

    /// The rules that the options spell out: none without principals.
    fn rules(&self) -> Result<Vec<Acl>> {
        let Matching::Name(Some(pattern)) = self.resources.matching()? else {
            return match self.action.add || !self.whose.is_empty() {
                true => Err(CommandFailure::usage(
                    "--resource-pattern-type: an ACL must be literal or prefixed",
                )),
                false => Ok(Vec::new()),
            };
        };
        let mut acls = Vec::new();
        for ((resource, name), operations) in self.rights()? {
            for operation in operations {
                check(operation, resource)?;
                for (permission, principal, host) in self.whose.all()? {
                    let name = name.as_str().into();
                    acls.push(Acl {
                        resource,
                        pattern,
                        name,
                        principal,
                        host,
                        operation,
                        permission,
                    });
                }
            }
        }
        acls.sort();
        acls.dedup();
        Ok(acls)
    }

    /// The operations on each resource.
    fn rights(&self) -> Result<Vec<(Resource, Vec<Operation>)>> {
        let resources = self.resources.all();
        if resources.is_empty() {
            return Err(CommandFailure::usage(
                "no resource specified: add --topic, --group, --cluster or another resource",
            ));
        }
        if !self.producer && !self.consumer {
            let parse = |word: &String| {
                Operation::parse(word).ok_or_else(|| {
                    CommandFailure::usage(format!("--operation {word}: no such operation"))
                })
            };
            let operations = self
                .operation
                .iter()
                .map(parse)
                .collect::<Result<Vec<_>>>()?;
            return Ok(resources
                .into_iter()
                .map(|resource| (resource, operations.clone()))
                .collect());
        }
        let mut rights = Vec::new();
        for (kind, name) in resources {
            let mut operations = Vec::new();
            match kind {
                ResourceKind::Topic if self.producer => {
                    operations.extend([Operation::Write, Operation::Describe, Operation::Create]);
                }
                ResourceKind::TransactionalId if self.producer => {
                    operations.extend([Operation::Write, Operation::Describe]);
                }
                _ => {}
            }
            match kind {
                ResourceKind::Topic if self.consumer => {
                    operations.extend([Operation::Read, Operation::Describe]);
                }
                ResourceKind::Group if self.consumer => operations.push(Operation::Read),
                _ => {}
            }
            if operations.is_empty() {
                let message = format!(
                    "--producer and --consumer imply no operations on a {}",
                    kind.word().to_lowercase()
                );
                return Err(CommandFailure::usage(message)
                    .hint("add its ACLs in a separate command, with --operation"));
            }
            rights.push(((kind, name), operations));
        }
        if self.idempotent {
            rights.push((
                (ResourceKind::Cluster, CLUSTER.to_owned()),
                vec![Operation::IdempotentWrite],
            ));
        }
        Ok(rights)
    }
}

impl Resources {
    fn all(&self) -> Vec<Resource> {
        let named = [
            (ResourceKind::Topic, &self.topic),
            (ResourceKind::Group, &self.group),
            (ResourceKind::TransactionalId, &self.transactional_id),
            (ResourceKind::DelegationToken, &self.delegation_token),
            (ResourceKind::User, &self.user_principal),
        ];
        let named = named
            .into_iter()
            .flat_map(|(kind, names)| names.iter().map(move |name| (kind, name.clone())));
        let cluster = self
            .is_cluster
            .then(|| (ResourceKind::Cluster, CLUSTER.to_owned()));
        named.chain(cluster).collect()
    }

    fn matching(&self) -> Result<Matching> {
        match self.resource_pattern_type.to_lowercase().as_str() {
            "any" => Ok(Matching::Name(None)),
            "match" => Ok(Matching::Effect),
            other => match PatternKind::parse(other) {
                Some(pattern) => Ok(Matching::Name(Some(pattern))),
                None => Err(CommandFailure::usage(format!(
                    "--resource-pattern-type {other}: expected literal, prefixed, any or match"
                ))),
            },
        }
    }
}

impl Matching {
    fn has(self, acl: &Acl, name: &str) -> bool {
        match self {
            Self::Name(pattern) => {
                &*acl.name == name && pattern.is_none_or(|pattern| pattern == acl.pattern)
            }
            Self::Effect => match acl.pattern {
                PatternKind::Literal => [name, ANY].contains(&&*acl.name),
                PatternKind::Prefixed => name.starts_with(&*acl.name),
            },
        }
    }
}

impl Whose {
    fn is_empty(&self) -> bool {
        self.allow_principal.is_empty() && self.deny_principal.is_empty()
    }

    /// Each principal from each host.
    fn all(&self) -> Result<Vec<(Permission, Principal, Host)>> {
        let sides = [
            (Permission::Allow, &self.allow_principal, &self.allow_host),
            (Permission::Deny, &self.deny_principal, &self.deny_host),
        ];
        let mut all = Vec::new();
        for (permission, principals, hosts) in sides {
            let mut hosts: Vec<Host> = hosts.iter().map(|host| Host::new(host)).collect();
            if hosts.is_empty() {
                hosts.push(Host::any());
            }
            for name in principals {
                let principal = principal(name)?;
                all.extend(
                    hosts
                        .iter()
                        .map(|host| (permission, principal.clone(), host.clone())),
                );
            }
        }
        Ok(all)
    }
}

fn principal(text: &str) -> Result<Principal> {
    Principal::parse(text).ok_or_else(|| {
        let message =
            format!("expected a string in format principalType:principalName but got {text}");
        CommandFailure::usage(message).hint(format!("specify User:{text}"))
    })
}

/// Rules by what they are about, in Kafka's layout.
fn format_acls(title: &str, rules: &[Acl]) -> String {
    let mut by_resource: BTreeMap<_, Vec<&Acl>> = BTreeMap::new();
    for acl in rules {
        by_resource
            .entry((acl.resource, acl.pattern, &*acl.name))
            .or_default()
            .push(acl);
    }
    // Kafka has a blank at these places where it adds, and none where it lists.
    let blank = if title.starts_with("Adding") { " " } else { "" };
    let resources = by_resource.into_iter().map(|((kind, pattern, name), rules)| {
        let rules = rules.iter().map(|acl| {
            let Acl { principal, host, operation, permission, .. } = acl;
            format!("\t(principal={principal}, host={host}, operation={operation}, permissionType={permission})\n")
        });
        let rules: String = rules.collect();
        format!(
            "{title} for resource `ResourcePattern(resourceType={kind}, name={name}, patternType={pattern})`:\
             {blank}\n{blank}{rules}\n"
        )
    });
    resources.collect()
}
