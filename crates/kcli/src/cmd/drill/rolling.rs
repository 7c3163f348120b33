//! `kcli drill rolling-restart`: restarts every broker, each after the former one is in sync again.

use std::time::Duration;

use clap::Args;
use client::Admin;
use lab::drill::{DrillEventKind, InjectedFault};

use super::args::LoadArgs;
use super::cluster_state::DrillClusterState;
use super::conclusion::DrillConclusion;
use super::fault_evidence;
use super::forecast::{self, DrillForecast};
use super::kill::{refuse_compacted, tell};
use super::method::{FaultInjector, FaultMode, MethodArgs};
use super::outcome::DrillOutcome;
use super::own_topic;
use super::plan::{self, DrillPlan};
use super::preflight::{PreflightReport, PreflightSeverity, look_again, preflight};
use super::recovery::are_back;
use super::report;
use super::session::DrillSession;
use crate::cmd::dev;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::note;

/// The pause before the first restart, between restarts, and after the last one.
const CALM: Duration = Duration::from_secs(3);
/// How long a broker may stay stopped so that the failover can be compared with its forecast.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a broker may take to get back in sync.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(180);

/// Restart the brokers one at a time while producing.
#[derive(Debug, Args)]
pub(crate) struct DrillRollingRestartArgs {
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    method: MethodArgs,
}

/// Runs the drill and prints its outcome.
pub(crate) async fn run(rolling: DrillRollingRestartArgs, context: &CommandContext) -> Result {
    rolling.load.check()?;
    let admin = context.admin().await?;
    let cluster_state =
        DrillClusterState::snapshot(&admin, rolling.load.topic.as_deref(), context).await?;
    refuse_compacted(&cluster_state)?;
    let mut injector = FaultInjector::new(rolling.method.clone(), &cluster_state)?;
    let order = order(&cluster_state);
    injector
        .find_pods(&cluster_state, &order, FaultMode::Stop)
        .await?;
    for id in &order {
        injector.check_restore(*id, FaultMode::Stop)?;
    }
    let expected = expected(&cluster_state, &order, &rolling.load);
    let mut plan = plan::load_lines(&rolling.load, &cluster_state);
    for id in &order {
        let how = format!(
            "broker {id} is stopped and started: {}",
            injector.plan(*id, FaultMode::Stop)
        );
        plan.push(("restart", how));
        plan.extend(forecast::plan_lines(&admin, &[*id], FaultMode::Stop, context).await);
    }
    plan.push((
        "pace",
        "each broker is restarted only when all replicas are in sync".to_owned(),
    ));
    plan.push((
        "proof",
        "every acknowledged record is read back and counted".to_owned(),
    ));
    if !plan::confirm(&plan, &expected, context).await? {
        return Ok(());
    }
    own_topic::make(&cluster_state, &admin).await?;
    let mut carried_out = rolling
        .carry_out(
            &admin,
            &cluster_state,
            &order,
            injector,
            (plan, expected),
            context,
        )
        .await;
    own_topic::clear_up(&cluster_state, &admin, &mut carried_out).await;
    report::finish(&carried_out?, &rolling.load.reports, context)
}

/// Brokers by id, the active controller last, so that the controller moves only once.
fn order(cluster_state: &DrillClusterState) -> Vec<i32> {
    let mut order: Vec<i32> = cluster_state.brokers.iter().map(|(id, _)| *id).collect();
    order.sort_by_key(|id| (cluster_state.active_controller == Some(*id), *id));
    order
}

/// The findings for striking each broker alone, without repetitions.
fn expected(cluster_state: &DrillClusterState, order: &[i32], load: &LoadArgs) -> PreflightReport {
    let mut all = PreflightReport {
        weight: PreflightSeverity::Good,
        findings: Vec::new(),
    };
    for id in order {
        let one = preflight(cluster_state, &[*id], load.acks);
        all.weight = all.weight.max(one.weight);
        for finding in one.findings {
            if finding.weight > PreflightSeverity::Good && !all.findings.contains(&finding) {
                all.findings.push(finding);
            }
        }
    }
    all
}

impl DrillRollingRestartArgs {
    pub(super) fn cluster_dir(&self) -> &dev::DevClusterDir {
        &self.method.machines.dev_dir
    }

    async fn carry_out(
        &self,
        admin: &Admin,
        cluster_state: &DrillClusterState,
        order: &[i32],
        mut injector: FaultInjector,
        (plan, preflight): (DrillPlan, PreflightReport),
        context: &CommandContext,
    ) -> Result<DrillOutcome> {
        let began = crate::time_spec::display(context.now_ms());
        let mut session =
            DrillSession::start(admin, cluster_state, &self.load, &[], context).await?;
        let interrupt = context.interrupt.clone();
        let (mut own, mut injected_faults) = (Vec::new(), Vec::new());
        let mut not_healed = None;
        let mut forecasts = Vec::new();
        let mut is_going = session.go_on(CALM, &interrupt).await;
        let leaders = session.leaders();
        for id in order {
            if !is_going {
                break;
            }
            let forecast = Box::pin(DrillForecast::request(
                admin,
                cluster_state,
                &[*id],
                FaultMode::Stop,
                context,
            ))
            .await;
            if interrupt.is_cancelled() {
                break;
            }
            let planned = (cluster_state, &preflight);
            if let Err(failure) = look_again(admin, planned, &[*id], self.load.acks, context).await
            {
                not_healed = Some(left_alone(&failure.message));
                break;
            }
            let at = session.zero.elapsed();
            injector.inject(*id, FaultMode::Stop, &interrupt).await?;
            let how = FaultMode::Stop.verb();
            tell(
                &mut own,
                at,
                DrillEventKind::Struck { node: *id, how },
                context,
            );
            if let Some(forecast) = forecast {
                forecasts.push(
                    forecast
                        .compare(admin, &mut session, COMPARISON_TIMEOUT, context)
                        .await,
                );
            }
            injector.restore(*id, FaultMode::Stop, &interrupt).await?;
            let restored_at = session.zero.elapsed();
            tell(
                &mut own,
                restored_at,
                DrillEventKind::Restored { node: *id },
                context,
            );
            injected_faults.push(InjectedFault {
                node: *id,
                how,
                at,
                restored_at: Some(restored_at),
            });
            // Waits for fresh metadata, so that a picture from before the stop does not count as recovered.
            session.go_on(Duration::from_millis(200), &interrupt).await;
            if !are_back(
                &[*id],
                RECOVERY_TIMEOUT,
                &mut session,
                (admin, cluster_state),
                context,
            )
            .await
            {
                not_healed = Some(left_alone(&format!("broker {id} is not back in sync")));
                break;
            }
            is_going = session.go_on(CALM, &interrupt).await;
        }
        let run = session.run;
        let (notes, reader) = session.finish().await?;
        let not_struck = fault_evidence::missed(&injector, &injected_faults, cluster_state, &notes);
        let ending = DrillConclusion {
            drill: "rolling-restart",
            run,
            began,
            plan,
            preflight,
            injected_faults,
            own,
            leaders,
            not_healed,
            not_struck,
            forecasts,
        };
        Ok(ending
            .conclude(cluster_state, notes, &reader, context)
            .await)
    }
}

/// Prints why the restarts end early, and returns the text for the outcome.
fn left_alone(why: &str) -> String {
    let text = format!("{why}, so the remaining brokers were not restarted");
    note(&format!("error: {text}"));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_active_controller_is_restarted_last() {
        let address = |id: i32| (id, client::Address::new("h", 9092));
        let cluster_state = DrillClusterState {
            brokers: vec![address(1), address(2), address(3)],
            active_controller: Some(2),
            ..DrillClusterState::default()
        };
        assert_eq!(order(&cluster_state), [1, 3, 2]);
    }
}
