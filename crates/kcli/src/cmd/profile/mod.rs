//! `kcli profile`: the saved settings of several clusters.

mod create;
mod select;
mod show;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::flags::GlobalArgs;
use crate::profiles::ProfileStore;

/// Verbs on profiles.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Save the settings given with -b, --command-config, -X and --timeout as a profile
    Create(create::ProfileCreateArgs),
    /// List profiles
    #[command(visible_alias = "ls")]
    List,
    /// Show the settings of a profile, without its secrets
    #[command(visible_alias = "show")]
    Describe(show::ProfileDescribeArgs),
    /// Set the current profile, which is used when nothing else names a cluster
    Use(select::ProfileUseArgs),
    /// Delete a profile
    #[command(visible_alias = "rm")]
    Delete(select::ProfileDeleteArgs),
}

/// Runs a verb.
pub(crate) fn run(command: Command, global: &GlobalArgs, context: &CommandContext) -> Result {
    let store = ProfileStore::of_user()?;
    match command {
        Command::Create(create) => create::run(&create, &store, global, context),
        Command::List => show::list(&store, context),
        Command::Describe(describe) => show::describe(describe, &store, global, context),
        Command::Use(select) => select::set_current(&select, &store, global, context),
        Command::Delete(delete) => select::delete(&delete, &store, context),
    }
}
