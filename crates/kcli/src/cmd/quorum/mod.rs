//! `kcli quorum`.

pub(crate) mod add_voter;
mod change;
pub(crate) mod remove_voter;
mod replication;
mod status;
pub(crate) mod voter_observation;
mod voters;

use clap::Subcommand;
use client::admin::QuorumDescription;

use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;

/// Verbs on the metadata quorum.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show the quorum's leader, voters and maximum lag, and how many voter failures it tolerates
    Status,
    /// List the voters with their directory ID, endpoint and lag
    Voters,
    /// Show the replication state of the metadata log on voters and observers
    Replication,
    /// Add a running controller to the quorum as a voter
    #[command(after_help = add_voter::EXAMPLES)]
    AddVoter(add_voter::AddVoterArgs),
    /// Remove a voter from the quorum
    #[command(after_help = remove_voter::EXAMPLES)]
    RemoveVoter(remove_voter::RemoveVoterArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Status => status::run(context).await,
        Command::Voters => voters::list(context).await,
        Command::Replication => replication::run(context).await,
        Command::AddVoter(add) => add_voter::add(add, context).await,
        Command::RemoveVoter(remove) => remove_voter::remove(remove, context).await,
    }
}

async fn describe(context: &CommandContext) -> Result<QuorumDescription> {
    let admin = context.admin().await?;
    Ok(controllers::wait_for(&admin, admin.describe_quorum()).await?)
}
