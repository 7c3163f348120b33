//! `kcli acl create`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::AclFilter;
use security::Principal;
use security::acl::{ANY, Acl, Host, PatternKind, Permission};

use super::parse::{self, AclOperationList, AclResourceArgs};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

const EXAMPLES: &str = "\
Examples:
  kcli acl create alice write topic payments             allow Write, which implies Describe
  kcli acl create bob read topic payments                a consumer needs Read on the topic
  kcli acl create bob read group billing                 and Read on its consumer group
  kcli acl create bob read,write topic pay --prefixed    all topics with this prefix
  kcli acl create '*' delete topic payments --deny       deny everyone; overrides any allow ACL
  kcli acl create carol alter cluster                    allow managing users and ACLs";

/// Create ACLs that allow or deny operations on a resource.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct AclCreateArgs {
    /// The principal: a user name, or '*' for all users
    #[arg(value_name = "USER", value_parser = parse::principal, add = ArgValueCompleter::new(complete::users))]
    principal: Principal,
    /// Comma-separated operations: read, write, create, delete, alter, describe, …, or all
    #[arg(
        value_name = "OPERATION",
        value_parser = parse::operations,
        add = ArgValueCompleter::new(complete::acl_operations)
    )]
    operations: AclOperationList,
    #[command(flatten)]
    resource: AclResourceArgs,
    /// Match all resources whose name starts with NAME (a prefixed ACL)
    #[arg(long)]
    prefixed: bool,
    /// Create a deny ACL, which takes precedence over allow ACLs
    #[arg(long)]
    deny: bool,
    /// Apply only to this client address or CIDR range, such as 10.0.0.0/8; may be repeated
    #[arg(long, value_name = "ADDRESS", default_value = ANY, value_parser = host)]
    host: Vec<Host>,
}

/// Creates the rules.
pub(crate) async fn run(create: AclCreateArgs, context: &CommandContext) -> Result {
    let acls = create.acls()?;
    let admin = context.admin().await?;
    let filter = AclFilter {
        resource: Some(create.resource.kind),
        principal: Some(create.principal.clone()),
        ..AclFilter::default()
    };
    let there = admin.describe_acls(&filter).await?.acls;
    let (old, new): (Vec<Acl>, Vec<Acl>) = acls.into_iter().partition(|acl| there.contains(acl));
    let mut items: Vec<ItemResult> = old
        .iter()
        .map(|acl| ItemResult::done(acl.to_string(), "exists"))
        .collect();
    if context.is_dry_run {
        let would = |acl: &Acl| ItemResult::done(acl.to_string(), "would be created");
        items.extend(new.iter().map(would));
    } else if !new.is_empty() {
        let results = admin.create_acls(&new).await?;
        let results = results.into_iter().zip(&new);
        items.extend(results.map(|(result, acl)| match result {
            Ok(()) => ItemResult::done(acl.to_string(), "created"),
            Err(error) => ItemResult::failed(acl.to_string(), CommandFailure::from(error)),
        }));
    }
    items::finish(context, "RULE", &items)
}

impl AclCreateArgs {
    /// A rule for each operation and host.
    fn acls(&self) -> Result<Vec<Acl>> {
        let name = self.resource.name()?;
        if self.prefixed && name == ANY {
            return Err(
                CommandFailure::usage("'*' already matches all names").hint("omit --prefixed")
            );
        }
        let mut acls = Vec::new();
        for operation in &self.operations.0 {
            parse::check(*operation, self.resource.kind)?;
            let of_host = |host: &Host| Acl {
                resource: self.resource.kind,
                pattern: match self.prefixed {
                    true => PatternKind::Prefixed,
                    false => PatternKind::Literal,
                },
                name: name.into(),
                principal: self.principal.clone(),
                host: host.clone(),
                operation: *operation,
                permission: match self.deny {
                    true => Permission::Deny,
                    false => Permission::Allow,
                },
            };
            acls.extend(self.host.iter().map(of_host));
        }
        acls.sort();
        acls.dedup();
        Ok(acls)
    }
}

fn host(text: &str) -> Result<Host, String> {
    let host = Host::new(text);
    match host.is_nowhere() {
        true => Err(
            "ACLs match IP addresses, not host names: specify an address, or a range such as \
             10.0.0.0/8"
                .to_owned(),
        ),
        false => Ok(host),
    }
}
