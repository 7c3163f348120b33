//! `kcli profile use` and `kcli profile delete`.

use clap::Args;
use clap_complete::ArgValueCompleter;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::flags::GlobalArgs;
use crate::items::{self, ItemResult};
use crate::profiles::ProfileStore;
use crate::sources::{self, SettingSources};

const EXAMPLES: &str = "\
Examples:
  kcli profile use prod
  kcli profile use --none      connect to the dev cluster or localhost:9092 again

The current profile applies to all shells of this user. --profile NAME selects a profile for one \
command, and KCLI_PROFILE for one shell.";

/// Set the current profile, which is used when nothing else names a cluster.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ProfileUseArgs {
    /// The name of the profile
    #[arg(
        value_name = "NAME",
        required_unless_present = "none",
        add = ArgValueCompleter::new(complete::profiles)
    )]
    name: Option<String>,
    /// Clear the current profile
    #[arg(long, conflicts_with = "name")]
    none: bool,
}

/// Delete a profile.
#[derive(Debug, Args)]
pub(crate) struct ProfileDeleteArgs {
    /// The name of the profile
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::profiles))]
    name: String,
}

pub(super) fn set_current(
    select: &ProfileUseArgs,
    store: &ProfileStore,
    global: &GlobalArgs,
    context: &CommandContext,
) -> Result {
    let name = select.name.as_deref();
    if let Some(name) = name {
        store.read(name)?;
        let other = match sources::named_profile(global) {
            Some(other) => (other != name).then(|| format!("profile {other}")),
            None => SettingSources::collect(global)?
                .cluster_origin()
                .map(str::to_owned),
        };
        if let Some(other) = other {
            context.remark(&format!(
                "warning: {other} takes precedence over the current profile here"
            ));
        }
    }
    if !context.is_dry_run {
        store.set_current(name)?;
    }
    let result = match (select.none, context.is_dry_run) {
        (false, false) => "current",
        (false, true) => "would be current",
        (true, false) => "cleared",
        (true, true) => "would be cleared",
    };
    let item = ItemResult::done(name.unwrap_or("-"), result);
    items::finish(context, "PROFILE", &[item])
}

pub(super) fn delete(
    delete: &ProfileDeleteArgs,
    store: &ProfileStore,
    context: &CommandContext,
) -> Result {
    let result = if context.is_dry_run {
        store.find(&delete.name)?;
        "would be deleted"
    } else {
        store.delete(&delete.name)?;
        "deleted"
    };
    items::finish(
        context,
        "PROFILE",
        &[ItemResult::done(&delete.name, result)],
    )
}
