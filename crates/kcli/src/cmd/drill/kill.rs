//! `kcli drill kill`.

use std::time::Duration;

use clap::Args;
use client::Admin;
use lab::drill::{DrillEvent, DrillEventKind, InjectedFault};

use super::args::{LoadArgs, duration};
use super::cluster_state::DrillClusterState;
use super::conclusion::DrillConclusion;
use super::fault_evidence;
use super::fields::shown;
use super::forecast::{self, DrillForecast};
use super::method::{FaultInjector, FaultMode, MethodArgs};
use super::outcome::DrillOutcome;
use super::own_topic;
use super::plan::{self, DrillPlan};
use super::power;
use super::preflight::{PreflightReport, look_again, preflight};
use super::recovery::are_back;
use super::report;
use super::session::DrillSession;
use super::share_group;
use super::victim::{DrillTarget, named};
use crate::cmd::consume::require_share_groups;
use crate::cmd::dev;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

/// How long replicas may take to get back in sync after a node was restored.
pub(super) const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);

/// Inject a node failure while producing, and count the lost records.
#[derive(Debug, Args)]
pub(crate) struct DrillKillArgs {
    #[command(flatten)]
    pub(super) load: LoadArgs,
    #[command(flatten)]
    pub(super) method: MethodArgs,
    /// The node or rack to fail: leader, controller, both, follower, broker:N, rack:NAME or random
    #[arg(long, value_name = "TARGET", default_value = "leader", value_parser = DrillTarget::parse)]
    pub(super) target: DrillTarget,
    /// The kind of fault to inject
    #[arg(long, value_enum, value_name = "MODE", default_value = "kill9")]
    pub(super) mode: FaultMode,
    /// The total time for which records are produced
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    pub(super) duration: Duration,
    /// How long to produce before the fault [default: 5s, at most a quarter of --duration]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub(super) before: Option<Duration>,
    /// Restore the node halfway between the fault and the end, and wait until its replicas are in sync
    #[arg(long)]
    pub(super) restore: bool,
    /// Also consume the records with a temporary share group, and verify that it loses none and repeats none that it has accepted
    #[arg(long, conflicts_with = "topic")]
    pub(super) share_group: bool,
    /// Whether this is [`kcli drill power`](super::power).
    #[arg(skip)]
    pub(super) is_power_cut: bool,
}

/// Runs the drill and prints its outcome.
pub(crate) async fn run(kill: DrillKillArgs, context: &CommandContext) -> Result {
    kill.load.check()?;
    let admin = context.admin().await?;
    if kill.share_group {
        require_share_groups(&admin).await?;
    }
    let cluster_state = DrillClusterState::snapshot(&admin, kill.load.topic.as_deref(), context)
        .await?
        .with_controller_racks(kill.cluster_dir())?;
    refuse_compacted(&cluster_state)?;
    let victims = kill.target.choose(&cluster_state)?;
    let mut injector = FaultInjector::new(kill.method.clone(), &cluster_state)?;
    injector.check_targets(&victims)?;
    if injector.is_kubectl() && kill.mode == FaultMode::Stop {
        let message =
            "--mode stop cannot be used with --method kubectl: Kubernetes restarts a stopped node";
        return Err(CommandFailure::usage(message).hint(
            "use --mode term for a controlled shutdown, or --mode pause for a longer outage",
        ));
    }
    if kill.is_power_cut {
        injector.prepare_power_cut(&victims).await?;
    } else if kill.mode == FaultMode::Reset {
        injector.prepare_reset(&victims).await?;
    }
    injector
        .find_pods(&cluster_state, &victims, kill.mode)
        .await?;
    for id in victims.iter().filter(|_| kill.restore) {
        let known = injector.check_restore(*id, kill.mode);
        known.map_err(|failure| failure.at(&"--restore"))?;
    }
    let mut expected = preflight(&cluster_state, &victims, kill.load.acks);
    let mut plan = kill.plan(&cluster_state, &victims, &injector);
    if kill.is_power_cut {
        power::predict_loss(&admin, &cluster_state, &victims, &mut expected).await;
    } else {
        plan.extend(forecast::plan_lines(&admin, &victims, kill.mode, context).await);
    }
    if !plan::confirm(&plan, &expected, context).await? {
        return Ok(());
    }
    own_topic::make(&cluster_state, &admin).await?;
    let mut carried_out = kill
        .carry_out(
            &admin,
            &cluster_state,
            &victims,
            injector,
            (plan, expected),
            context,
        )
        .await;
    if kill.share_group {
        let is_needed = matches!(&carried_out, Ok(outcome) if !outcome.is_proved());
        share_group::clear_up(&admin, &cluster_state.topic, is_needed).await;
    }
    own_topic::clear_up(&cluster_state, &admin, &mut carried_out).await;
    report::finish(&carried_out?, &kill.load.reports, context)
}

pub(super) fn refuse_compacted(cluster_state: &DrillClusterState) -> Result {
    if !cluster_state.is_compacted {
        return Ok(());
    }
    let message = format!(
        "{} is compacted, so a lost record cannot be told from a compacted one",
        cluster_state.topic
    );
    Err(CommandFailure::usage(message).hint("use a topic with cleanup.policy=delete"))
}

impl DrillKillArgs {
    pub(super) fn cluster_dir(&self) -> &dev::DevClusterDir {
        &self.method.machines.dev_dir
    }

    fn before(&self) -> Duration {
        self.before
            .unwrap_or(Duration::from_secs(5).min(self.duration / 4))
    }

    fn verb(&self) -> &'static str {
        if self.is_power_cut {
            "switched off"
        } else {
            self.mode.verb()
        }
    }

    /// The time from the strike to the restore.
    fn down_time(&self) -> Duration {
        self.duration.saturating_sub(self.before()) / 2
    }

    fn plan(
        &self,
        cluster_state: &DrillClusterState,
        victims: &[i32],
        injector: &FaultInjector,
    ) -> DrillPlan {
        let mut plan = plan::load_lines(&self.load, cluster_state);
        for id in victims {
            let how = format!(
                "node {id} is {} after {}: {}",
                self.verb(),
                shown(self.before()),
                injector.plan(*id, self.mode)
            );
            plan.push(("strike", how));
        }
        if self.is_power_cut && injector.is_certain() {
            let limit = "the page cache stays, so this tests the broker's syncs and recovery, but not the file system or the disk";
            plan.push(("imitated", limit.to_owned()));
        }
        let restore = if injector.is_kubectl() && self.mode != FaultMode::Pause {
            "the kubelet restarts the container by itself".to_owned()
        } else if self.mode == FaultMode::Reset && !injector.is_certain() {
            let waits = if self.restore {
                "the drill waits"
            } else {
                "add --restore to wait"
            };
            format!("the VM boots by itself; {waits} until the node has recovered")
        } else if self.restore {
            format!("after another {}", shown(self.down_time()))
        } else {
            format!("no; add --restore to restore {}", named(victims))
        };
        plan.push(("restore", restore));
        plan.push((
            "proof",
            "every acknowledged record is read back and counted".to_owned(),
        ));
        if self.share_group {
            let text = "a temporary share group consumes the records; its deliveries are checked";
            plan.push(("queue", text.to_owned()));
        }
        plan
    }

    async fn carry_out(
        &self,
        admin: &Admin,
        cluster_state: &DrillClusterState,
        victims: &[i32],
        mut injector: FaultInjector,
        (plan, preflight): (DrillPlan, PreflightReport),
        context: &CommandContext,
    ) -> Result<DrillOutcome> {
        let began = crate::time_spec::display(context.now_ms());
        let mut members = None;
        if self.share_group {
            members = Some(share_group::start(admin, &cluster_state.topic, context).await?);
        }
        let mut session =
            DrillSession::start(admin, cluster_state, &self.load, victims, context).await?;
        let interrupt = context.interrupt.clone();
        let mut own = Vec::new();
        let mut injected_faults: Vec<InjectedFault> = Vec::new();
        let mut is_going = session.go_on(self.before(), &interrupt).await;
        let mut forecast = None;
        if is_going && !self.is_power_cut {
            forecast = Box::pin(DrillForecast::request(
                admin,
                cluster_state,
                victims,
                self.mode,
                context,
            ))
            .await;
            is_going = !interrupt.is_cancelled();
        }
        let leaders = session.leaders();
        if is_going {
            let planned = (cluster_state, &preflight);
            look_again(admin, planned, victims, self.load.acks, context).await?;
        }
        let group_size = if self.is_power_cut { victims.len() } else { 1 };
        for group in victims.chunks(group_size).filter(|_| is_going) {
            let earliest = session.zero.elapsed();
            let injected = if self.is_power_cut {
                injector.cut_power(group).await
            } else {
                injector.inject(group[0], self.mode, &interrupt).await
            };
            injected
                .map_err(|failure| with_unrestored(failure, &victims[..injected_faults.len()]))?;
            let (at, how) = (session.zero.elapsed(), self.verb());
            for &node in group {
                tell(&mut own, at, DrillEventKind::Struck { node, how }, context);
                injected_faults.push(InjectedFault {
                    node,
                    how,
                    // With a slow method, the time of the strike is found from its effects: see `move_to_first_sign`.
                    at: if injector.is_slow() { earliest } else { at },
                    restored_at: None,
                });
            }
        }
        let mut forecasts = Vec::new();
        if is_going {
            let restore_at = session.zero.elapsed() + self.down_time();
            if let Some(forecast) = forecast {
                forecasts.push(
                    forecast
                        .compare(admin, &mut session, self.down_time(), context)
                        .await,
                );
            }
            let remaining = restore_at.saturating_sub(session.zero.elapsed());
            is_going = session.go_on(remaining, &interrupt).await;
        }
        // A struck node is restored even if Ctrl-C came in between.
        if self.restore {
            for injected_fault in &mut injected_faults {
                injector
                    .restore(injected_fault.node, self.mode, &interrupt)
                    .await?;
                let at = session.zero.elapsed();
                tell(
                    &mut own,
                    at,
                    DrillEventKind::Restored {
                        node: injected_fault.node,
                    },
                    context,
                );
                injected_fault.restored_at = Some(at);
            }
        }
        if is_going {
            is_going = session.go_on(self.down_time(), &interrupt).await;
        }
        session.stop_writing();
        let mut not_healed = None;
        if self.restore && is_going && !injected_faults.is_empty() {
            context.remark("waiting until all replicas are in sync");
            let place = (admin, cluster_state);
            if !are_back(victims, RECOVERY_TIMEOUT, &mut session, place, context).await {
                let text = format!("{} did not fully recover", named(victims));
                note(&format!("error: {text}"));
                not_healed = Some(text);
            }
        }
        let run = session.run;
        let (notes, reader) = session.finish().await?;
        let mut share_verdict = None;
        if let Some(members) = members {
            context.remark("waiting until the share group has consumed all records");
            share_verdict = Some(members.finish(&notes.loaded.ledger, &interrupt).await);
        }
        let not_struck = fault_evidence::missed(&injector, &injected_faults, cluster_state, &notes);
        if injector.is_slow() {
            move_to_first_sign(
                &mut injected_faults,
                &mut own,
                &notes.events,
                &notes.loaded.troubles,
            );
        }
        let is_untouched = injected_faults.is_empty();
        let ending = DrillConclusion {
            drill: if self.is_power_cut { "power" } else { "kill" },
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
        let outcome = ending
            .conclude(cluster_state, notes, &reader, context)
            .await;
        if interrupt.is_cancelled() && is_untouched {
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        Ok(DrillOutcome {
            share_verdict,
            ..outcome
        })
    }
}

/// Names the nodes that a failed drill leaves with their fault.
fn with_unrestored(failure: CommandFailure, ids: &[i32]) -> CommandFailure {
    let hint = format!("restore {}, where the fault was injected", named(ids));
    failure.hint_if((!ids.is_empty()).then_some(hint))
}

/// Records an event and prints it.
pub(super) fn tell(
    events: &mut Vec<DrillEvent>,
    at: Duration,
    what: DrillEventKind,
    context: &CommandContext,
) {
    let event = DrillEvent { at, what };
    context.remark(&event.to_string());
    events.push(event);
}

/// Corrects the time of a strike. A remote command or a person takes a while, so the strike is dated to the first
/// sign of trouble. Until then it has the earliest possible time.
fn move_to_first_sign(
    injected_faults: &mut [InjectedFault],
    own: &mut [DrillEvent],
    events: &[DrillEvent],
    troubles: &[(Duration, String)],
) {
    for injected_fault in injected_faults {
        let told = own
            .iter_mut()
            .find(|event| matches!(event.what, DrillEventKind::Struck { node, .. } if node == injected_fault.node));
        let Some(told) = told else { continue };
        let signs = troubles.iter().map(|(at, _)| *at);
        let fenced = events.iter().filter(
            |event| matches!(event.what, DrillEventKind::Fenced { node } if node == injected_fault.node),
        );
        let signs = signs.chain(fenced.map(|event| event.at));
        let first = signs.filter(|at| *at >= injected_fault.at).min();
        let at = first.map_or(told.at, |first| first.min(told.at));
        injected_fault.at = at;
        told.at = at;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_hand_is_timed_by_its_first_effect() {
        let ms = Duration::from_millis;
        let mut injected_faults = [InjectedFault {
            node: 2,
            how: "killed",
            at: ms(1000),
            restored_at: None,
        }];
        let struck = DrillEventKind::Struck {
            node: 2,
            how: "killed",
        };
        let mut own = [DrillEvent {
            at: ms(9000),
            what: struck,
        }];
        let events = [DrillEvent {
            at: ms(4100),
            what: DrillEventKind::Fenced { node: 2 },
        }];
        let troubles = [(ms(500), "old".to_owned()), (ms(4000), "reset".to_owned())];
        move_to_first_sign(&mut injected_faults, &mut own, &events, &troubles);
        assert_eq!((injected_faults[0].at, own[0].at), (ms(4000), ms(4000)));
        injected_faults[0].at = ms(5000);
        own[0].at = ms(9000);
        move_to_first_sign(&mut injected_faults, &mut own, &events, &troubles);
        assert_eq!(injected_faults[0].at, ms(9000));
    }
}
