//! `kcli drill`: break something on purpose, under load, and prove what came of it.
//!
//! ```text
//! scene ─▶ preflight (what should survive) ─▶ plan, confirmed ─▶ a topic, unless one was named
//!   load ─▶ ledger (what was acknowledged, when)  ─┐
//!   reader ─▶ what was read meanwhile              ├─▶ analysis ─▶ outcome ─▶ report
//!   watch ─▶ events (leaders, ISR, fencing)        │                  ▲
//!   method ─▶ strikes, restores                   ─┘                  │
//!   afterwards everything is read back ─▶ verdict (lost, twice, out of order)
//! ```
//!
//! The load, its ledger, the reader, the analysis and the verdict are those of [`lab`]. What decides here is pure
//! (preflight, victim, signs); what waits is in session, watch and method.

mod args;
mod cluster_state;
mod conclusion;
mod fault_evidence;
mod fields;
mod forecast;
mod kill;
mod method;
mod outcome;
mod own_topic;
mod plan;
mod power;
mod preflight;
mod recovery;
mod report;
mod rolling;
mod session;
mod share_group;
mod sick_broker;
mod topic_plan;
mod verify;
mod victim;
mod watch;

use clap::Subcommand;

use self::sick_broker::{SickBrokerArgs, SickBrokerFault};
use crate::cmd::dev;
use crate::context::CommandContext;
use crate::failure::Result;

/// The drills.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Inject a node or rack failure while producing, and count the lost records
    Kill(Box<kill::DrillKillArgs>),
    /// Cut the power of all nodes, a rack or one node while producing, and count the lost records
    Power(Box<power::DrillPowerArgs>),
    /// Cut a broker or a rack of a dev cluster off from the other nodes while producing
    Isolate(Box<SickBrokerArgs>),
    /// Corrupt a replica of a temporary topic in a dev cluster, and verify that it is rebuilt
    #[command(mut_arg("topic", |topic| topic.hide(true)))]
    #[command(mut_arg("target", |target| target.help(
        "The broker that gets the fault: leader, controller, both, follower, broker:N or random"
    )))]
    Corrupt(Box<sick_broker::DrillCorruptArgs>),
    /// Restart the brokers one at a time while producing
    RollingRestart(Box<rolling::DrillRollingRestartArgs>),
    /// Verify that the records acknowledged in an earlier drill can still be read
    Verify(verify::DrillVerifyArgs),
}

impl Command {
    /// Where the dev cluster is.
    fn cluster_dir(&self) -> dev::DevClusterDir {
        match self {
            Self::Kill(kill) => kill.cluster_dir().clone(),
            Self::Power(args) => args.method.machines.dev_dir.clone(),
            Self::Isolate(args) => args.dev_dir.clone(),
            Self::Corrupt(args) => args.common.dev_dir.clone(),
            Self::RollingRestart(rolling) => rolling.cluster_dir().clone(),
            Self::Verify(verify) => verify.place.clone(),
        }
    }
}

/// Runs one.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    let bootstrap = &context.settings.client.bootstrap;
    if let Some(login) = dev::login_for(&command.cluster_dir(), bootstrap)? {
        context.log_in_by(login);
    }
    match command {
        Command::Kill(kill) => kill::run(*kill, context).await,
        Command::Power(args) => Box::pin(kill::run((*args).into(), context)).await,
        Command::Isolate(args) => {
            Box::pin(sick_broker::run(SickBrokerFault::Isolation, &args, context)).await
        }
        Command::Corrupt(args) => {
            Box::pin(sick_broker::run(
                SickBrokerFault::Corruption(args.damage),
                &args.common,
                context,
            ))
            .await
        }
        Command::RollingRestart(rolling) => rolling::run(*rolling, context).await,
        Command::Verify(verify) => verify::run(&verify, context).await,
    }
}
