//! `kcli acl explain`: decides as a broker would, with the rules that the cluster has.

use std::net::{IpAddr, Ipv4Addr};

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::AclFilter;
use security::Principal;
use security::acl::{
    ANY, Acl, AclSet, AuthorizationAction, AuthorizationReason, AuthorizationResult,
    AuthorizerConfig, CLUSTER, Operation, ResourceKind,
};

use super::parse::{self, AclResourceArgs};
use super::{list, rows};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, CommandReport, ObjectFields, ReportPage, fact};

const EXAMPLES: &str = "\
Examples:
  kcli acl explain alice write topic payments
  kcli acl explain alice write topic payments --host 10.1.2.3
  kcli acl explain bob alter cluster";

const IN_FILES: &str = "super.users are allowed every operation, and \
                        allow.everyone.if.no.acl.found decides for resources without ACLs. Both \
                        are set in the brokers' configuration files, which kcli cannot read";

/// Show whether an operation is authorized, and which ACL decides.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct AclExplainArgs {
    /// The principal: a user name
    #[arg(value_name = "USER", value_parser = parse::principal, add = ArgValueCompleter::new(complete::users))]
    principal: Principal,
    /// The operation: read, write, create, delete, alter, describe, …
    #[arg(value_name = "OPERATION", value_parser = parse::operation, add = ArgValueCompleter::new(complete::acl_operations))]
    operation: Operation,
    #[command(flatten)]
    resource: AclResourceArgs,
    /// The client's address [default: an address that no ACL names]
    #[arg(long, value_name = "ADDRESS")]
    host: Option<IpAddr>,
}

/// Explains it.
pub(crate) async fn run(explain: AclExplainArgs, context: &CommandContext) -> Result {
    let name = explain.resource.name()?;
    parse::check(explain.operation, explain.resource.kind)?;
    let admin = context.admin().await?;
    let filter = AclFilter {
        resource: Some(explain.resource.kind),
        name: Some(name.to_owned()),
        principal: None,
    };
    let listing = admin.describe_acls(&filter).await?;
    list::tell_unknown(listing.unknown_count);
    let acls: AclSet = listing.acls.into_iter().collect();
    let action = AuthorizationAction {
        principal: &explain.principal,
        host: explain.host.unwrap_or(Ipv4Addr::UNSPECIFIED.into()),
        operation: explain.operation,
        resource: explain.resource.kind,
        name,
    };
    let decision = acls.decide(&AuthorizerConfig::default(), &action);
    let wider = match decision.is_allowed {
        true => None,
        false => explain.allowed_otherwise(&action, &admin).await?,
    };
    context
        .output
        .print(&wider.unwrap_or_else(|| report(&decision)))?;
    let is_of_address = |acl: &Acl| {
        let names = [explain.principal.as_str(), "User:*"];
        acl.host.as_str() != ANY && names.contains(&acl.principal.as_str())
    };
    if explain.host.is_none() && acls.iter().any(is_of_address) {
        context.remark("note: some ACLs of this principal apply only to certain hosts: see --host");
    }
    context.remark(&format!("note: {IN_FILES}"));
    Ok(())
}

impl AclExplainArgs {
    /// For some operations, brokers are content with another permission. Explains it, if there is a rule that gives it.
    async fn allowed_otherwise(
        &self,
        action: &AuthorizationAction<'_>,
        admin: &Admin,
    ) -> Result<Option<CommandReport>> {
        let policy = AuthorizerConfig::default();
        let acls = async |resource| {
            let filter = AclFilter {
                resource: Some(resource),
                ..AclFilter::default()
            };
            let listing = admin.describe_acls(&filter).await?;
            Ok::<AclSet, CommandFailure>(listing.acls.into_iter().collect())
        };
        Ok(match (self.operation, self.resource.kind) {
            (Operation::Create | Operation::Delete, ResourceKind::Topic) => {
                let of_cluster = AuthorizationAction {
                    resource: ResourceKind::Cluster,
                    name: CLUSTER,
                    ..*action
                };
                let acls = acls(ResourceKind::Cluster).await?;
                let decision = acls.decide(&policy, &of_cluster);
                decision.is_allowed.then(|| report(&decision))
            }
            (Operation::IdempotentWrite, ResourceKind::Cluster) => {
                let acls = acls(ResourceKind::Topic).await?;
                let (principal, host) = (action.principal, action.host);
                let (write, topic) = (Operation::Write, ResourceKind::Topic);
                let may_write = acls.allows_any(&policy, principal, host, write, topic);
                let why = "the principal may write to a topic, which implies this permission";
                may_write.then(|| answer("allowed", ColorTone::Good, why, None))
            }
            _ => None,
        })
    }
}

fn report(decision: &AuthorizationResult<'_>) -> CommandReport {
    let (word, tone, why) = match decision.reason {
        // The policy here has no super users.
        AuthorizationReason::SuperUser => (
            "allowed",
            ColorTone::Good,
            "a super user is allowed every operation",
        ),
        AuthorizationReason::Acl(_) if decision.is_allowed => {
            ("allowed", ColorTone::Good, "this ACL allows it")
        }
        AuthorizationReason::Acl(_) => (
            "denied",
            ColorTone::Bad,
            "this ACL denies it, which overrides any ACL that allows it",
        ),
        AuthorizationReason::NoneApplies => (
            "denied",
            ColorTone::Bad,
            "the resource has ACLs, but none allows this operation",
        ),
        AuthorizationReason::NoAcl => (
            "no rule",
            ColorTone::Warn,
            "the resource has no ACLs, so access is denied unless the brokers set \
             allow.everyone.if.no.acl.found=true",
        ),
    };
    let rule = match decision.reason {
        AuthorizationReason::Acl(acl) => Some(acl),
        _ => None,
    };
    answer(word, tone, why, rule)
}

fn answer(word: &str, tone: ColorTone, why: &str, rule: Option<&Acl>) -> CommandReport {
    let facts = ObjectFields::default()
        .with("answer", "answer", fact(word).toned(tone))
        .with("because", "because", fact(why))
        .json_only("rule", fact(rule.map(|acl| rows::rows().object(acl))));
    let facts = match rule {
        Some(acl) => facts.shown_only("rule", acl.to_string()),
        None => facts,
    };
    let (json, facts) = facts.into_parts();
    CommandReport::new(&json, ReportPage::default().facts(facts))
}
