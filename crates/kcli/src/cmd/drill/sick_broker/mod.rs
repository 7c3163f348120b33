//! `kcli drill isolate` and `kcli drill corrupt`: faults of the network and the disk, for brokers of `kcli dev`.

mod corrupt;
mod isolate;
mod progress;
mod restart;

use std::time::Duration;

use clap::Args;
use client::Admin;
use lab::cluster::LabNode;

use self::corrupt::DrillDamage;
use self::progress::FaultProgress;
use super::args::{LoadArgs, duration};
use super::cluster_state::DrillClusterState;
use super::conclusion::DrillConclusion;
use super::fields::shown;
use super::kill::refuse_compacted;
use super::outcome::DrillOutcome;
use super::plan::{self, DrillPlan};
use super::preflight::{PreflightReport, PreflightSeverity, look_again, preflight};
use super::session::DrillSession;
use super::victim::{DrillTarget, named};
use super::{own_topic, report};
use crate::cmd::dev;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

/// The options of both drills.
#[derive(Debug, Args)]
pub(crate) struct SickBrokerArgs {
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    pub(super) dev_dir: dev::DevClusterDir,
    /// The broker or rack to isolate: leader, controller, both, follower, broker:N, rack:NAME or random
    #[arg(long, value_name = "TARGET", default_value = "leader", value_parser = DrillTarget::parse)]
    target: DrillTarget,
    /// The minimum time for which records are produced
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    duration: Duration,
    /// How long to produce before the fault [default: 5s, at most a quarter of --duration]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    before: Option<Duration>,
}

/// The options of `kcli drill corrupt`.
#[derive(Debug, Args)]
pub(crate) struct DrillCorruptArgs {
    #[command(flatten)]
    pub(super) common: SickBrokerArgs,
    /// What to damage
    #[arg(long, value_name = "KIND", value_enum, default_value = "batch")]
    pub(super) damage: DrillDamage,
}

/// The fault that a drill injects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SickBrokerFault {
    Isolation,
    Corruption(DrillDamage),
}

impl SickBrokerFault {
    fn command(self) -> &'static str {
        match self {
            Self::Isolation => "isolate",
            Self::Corruption(_) => "corrupt",
        }
    }
}

/// Runs the drill and prints its outcome.
pub(super) async fn run(
    fault: SickBrokerFault,
    args: &SickBrokerArgs,
    context: &CommandContext,
) -> Result {
    args.load.check()?;
    let admin = context.admin().await?;
    let cluster_state = DrillClusterState::snapshot(&admin, args.load.topic.as_deref(), context)
        .await?
        .with_controller_racks(&args.dev_dir)?;
    let nodes = args.find_nodes(fault, &cluster_state)?;
    let ids: Vec<i32> = nodes.iter().map(|node| node.id).collect();
    let (target, before) = (named(&ids), shown(args.before()));
    let (strike, restore, expected) = match fault {
        SickBrokerFault::Isolation => {
            isolate::require_peers(&cluster_state, &ids)?;
            refuse_compacted(&cluster_state)?;
            let time = shown(args.isolation_time());
            (
                format!("isolation after {before}: only clients still reach {target}"),
                format!("after another {time} and the failover, or when kcli ends"),
                preflight(&cluster_state, &ids, args.load.acks),
            )
        }
        SickBrokerFault::Corruption(damage) => {
            let partition = corrupt::choose_partition(&cluster_state, ids[0])?;
            (
                format!(
                    "{} after {before}",
                    damage.describe(partition.index, &target)
                ),
                damage.expectation().to_owned(),
                if damage == DrillDamage::Batch {
                    corrupt::predict(&cluster_state, partition, args.load.acks)
                } else {
                    preflight(&cluster_state, &ids, args.load.acks)
                },
            )
        }
    };
    let proof = "every acknowledged record is read back and counted".to_owned();
    let mut plan = plan::load_lines(&args.load, &cluster_state);
    plan.extend([("strike", strike), ("restore", restore), ("proof", proof)]);
    if !plan::confirm(&plan, &expected, context).await? {
        return Ok(());
    }
    own_topic::make(&cluster_state, &admin).await?;
    let cluster = (&admin, &cluster_state);
    let drill = args.carry_out(fault, &nodes, cluster, (plan, expected), context);
    let mut carried_out = Box::pin(drill).await;
    own_topic::clear_up(&cluster_state, &admin, &mut carried_out).await;
    report::finish(&carried_out?, &args.load.reports, context)
}

impl SickBrokerArgs {
    fn before(&self) -> Duration {
        self.before
            .unwrap_or(Duration::from_secs(5).min(self.duration / 4))
    }

    fn isolation_time(&self) -> Duration {
        self.duration.saturating_sub(self.before()) / 2
    }

    /// The target, which must be a broker or a rack of the dev cluster. The result is not empty.
    fn find_nodes(
        &self,
        fault: SickBrokerFault,
        state: &DrillClusterState,
    ) -> Result<Vec<LabNode>> {
        let found = self.dev_dir.load()?;
        let Some(cluster) = found.filter(|cluster| cluster.cluster_id == state.cluster_id) else {
            let message = format!(
                "`kcli drill {}` works only on a cluster that `kcli dev start` created",
                fault.command()
            );
            return Err(CommandFailure::usage(message)
                .hint("if this is such a cluster, give its directory with --dir")
                .hint("`kcli drill kill` works on any cluster"));
        };
        let is_rack = matches!(self.target, DrillTarget::Rack(_));
        if is_rack && fault != SickBrokerFault::Isolation {
            let message = "--target selects a rack, but `kcli drill corrupt` damages one replica";
            return Err(CommandFailure::usage(message).hint("use --target broker:N"));
        }
        let victims = self.target.choose(state)?;
        if !is_rack && victims.iter().any(|id| state.address(*id).is_none()) {
            return Err(CommandFailure::usage(
                "--target selects a dedicated controller, but this drill needs a broker",
            ));
        }
        victims
            .iter()
            .map(|id| Ok(cluster.node(*id)?.clone()))
            .collect()
    }

    async fn carry_out(
        &self,
        fault: SickBrokerFault,
        nodes: &[LabNode],
        (admin, cluster_state): (&Admin, &DrillClusterState),
        (plan, expected): (DrillPlan, PreflightReport),
        context: &CommandContext,
    ) -> Result<DrillOutcome> {
        let began = crate::time_spec::display(context.now_ms());
        let victims: Vec<i32> = nodes.iter().map(|node| node.id).collect();
        let interrupt = &context.interrupt;
        // An isolated broker still responds, with outdated metadata, so the watchers must not fall back on it.
        let mut watched = cluster_state.clone();
        watched.brokers.retain(|(id, _)| !victims.contains(id));
        let mut session =
            DrillSession::start(admin, &watched, &self.load, &victims, context).await?;
        if !session.go_on(self.before(), interrupt).await {
            // Unless Ctrl-C was pressed, the producer has failed, and this returns its error.
            session.finish().await?;
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        if fault != SickBrokerFault::Corruption(DrillDamage::Batch) {
            let planned = (cluster_state, &expected);
            look_again(admin, planned, &victims, self.load.acks, context).await?;
        }
        let (run, leaders) = (session.run, session.leaders());
        let mut findings = expected.findings.iter();
        let should_fail_over = findings.all(|finding| finding.weight != PreflightSeverity::Stops);
        let mut progress = FaultProgress {
            admin,
            cluster_state,
            context,
            nodes,
            session,
            events: Vec::new(),
            injected: Vec::new(),
            is_stopped: false,
        };
        let steps = Box::pin(async {
            match fault {
                SickBrokerFault::Isolation => {
                    isolate::run(&mut progress, self.isolation_time(), should_fail_over).await
                }
                SickBrokerFault::Corruption(DrillDamage::Batch) => {
                    corrupt::run(&mut progress).await
                }
                SickBrokerFault::Corruption(damage) => {
                    restart::run(&mut progress, damage, &self.dev_dir, self.duration).await
                }
            }
        });
        // Dropping the steps ends an isolation.
        let result = interrupt.run_until_cancelled(steps).await;
        let result = result.unwrap_or_else(|| {
            let message = "the drill was interrupted";
            Err(CommandFailure::new(ExitReason::Interrupted, message))
        });
        let result = result.and(restart::start_if_stopped(&mut progress, &self.dev_dir).await);
        let not_healed = match result {
            Err(failure) if progress.injected.is_empty() => return Err(failure),
            result => result.err().map(|failure| failure.message),
        };
        let mut session = progress.session;
        let remaining = self.duration.saturating_sub(session.zero.elapsed());
        session.go_on(remaining, interrupt).await;
        let (notes, reader) = session.finish().await?;
        let conclusion = DrillConclusion {
            drill: fault.command(),
            run,
            began,
            plan,
            preflight: expected,
            injected_faults: progress.injected,
            own: progress.events,
            leaders,
            not_healed,
            not_struck: Vec::new(),
            forecasts: Vec::new(),
        };
        let mut outcome = conclusion
            .conclude(cluster_state, notes, &reader, context)
            .await;
        if fault == SickBrokerFault::Isolation && should_fail_over && outcome.not_healed.is_none() {
            outcome.not_healed = isolate::lasting_outage(&outcome);
        }
        Ok(outcome)
    }
}
