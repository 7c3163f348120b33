//! `kcli acl list`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::AclFilter;
use security::Principal;
use security::acl::ResourceKind;

use super::{parse, rows, warnings};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::nearest::no_match;
use crate::output::note;

const EXAMPLES: &str = "\
Examples:
  kcli acl list                       all ACLs
  kcli acl list topic payments        the ACLs that apply to this topic, including prefixed ACLs
  kcli acl list --user alice";

/// List ACLs.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct AclListArgs {
    /// List only this resource type: topic, group, cluster, transactional-id, delegation-token or user
    #[arg(value_name = "KIND", value_parser = parse::kind, add = ArgValueCompleter::new(complete::acl_kinds))]
    kind: Option<ResourceKind>,
    /// List only the ACLs that apply to this resource
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::topics))]
    name: Option<String>,
    /// List only the ACLs that name this user or Group:NAME
    #[arg(
        long,
        visible_alias = "principal",
        value_name = "USER",
        value_parser = parse::principal,
        add = ArgValueCompleter::new(complete::users)
    )]
    user: Option<Principal>,
}

/// Lists them.
pub(crate) async fn run(list: AclListArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let filter = AclFilter {
        resource: list.kind,
        name: list.name,
        principal: list.user,
    };
    let listing = admin.describe_acls(&filter).await?;
    context.output.print(&rows::rows().report(&listing.acls))?;
    if listing.acls.is_empty() && listing.unknown_count == 0 {
        remark_on_filter(&admin, &filter, context).await?;
    }
    tell_unknown(listing.unknown_count);
    warnings::warn_of_ignored_groups(&admin, &listing.acls).await;
    Ok(())
}

/// Suggests similar names for a user or a resource that no ACL names.
async fn remark_on_filter(admin: &Admin, filter: &AclFilter, context: &CommandContext) -> Result {
    if filter.principal.is_none() && filter.name.is_none() {
        return Ok(());
    }
    let all = admin.describe_acls(&AclFilter::default()).await?.acls;
    if let Some(user) = &filter.principal
        && all.iter().all(|acl| acl.principal != *user)
    {
        let known = all.iter().map(|acl| acl.principal.name());
        context.remark(&no_match("no ACL names the principal", user.name(), known));
    } else if let Some(name) = &filter.name {
        let known = all.iter().map(|acl| &*acl.name);
        context.remark(&no_match("no listed ACL applies to", name, known));
    }
    Ok(())
}

/// Says that there are rules which this version cannot show.
pub(super) fn tell_unknown(count: usize) {
    if count > 0 {
        note(&format!(
            "warning: {count} more ACLs use values that this version of kcli does not recognize"
        ));
    }
}
