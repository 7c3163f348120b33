//! Waits until a restarted node has recovered: it is registered, reaches the other voters, is in
//! sync and leads again.

use std::time::Duration;

use client::Admin;
use inspect::ClusterSnapshot;
use inspect::reasons::{self, HealthReason};
use tokio::time::{Instant, sleep, timeout};

use super::control::NodeControl;
use super::members::ClusterMember;
use crate::cmd::broker::{drain, draining};
use crate::cmd::quorum::voter_observation::VoterObservation;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

pub(super) const LOOK_EVERY: Duration = Duration::from_millis(300);
/// How long one look at the cluster may take.
pub(super) const LOOK_MAX: Duration = Duration::from_secs(15);
/// What is wrong with other nodes for a moment only does not count.
pub(super) const PASSING: Duration = Duration::from_secs(10);
/// How often a machine is asked whether its node has crashed.
const CRASH_LOOK_EVERY: Duration = Duration::from_secs(2);
/// A node that its supervisor has restarted this often will not come by itself.
const CRASHES: u32 = 2;
/// How often it is said what is waited for.
const TELL_EVERY: Duration = Duration::from_secs(10);

/// Waits for restarted nodes to recover.
#[derive(Debug, Clone, Copy)]
pub(super) struct NodeRecoveryWaiter<'a> {
    pub(super) admin: &'a Admin,
    pub(super) control: &'a NodeControl,
    pub(super) context: &'a CommandContext,
    /// `--wait`.
    pub(super) max_wait: Duration,
    /// Whether a partition may stay offline although all its brokers are up, because its data was
    /// lost with a disk.
    pub(super) gives_up_lost: bool,
}

impl NodeRecoveryWaiter<'_> {
    /// A look at the cluster, which does not take forever.
    ///
    /// # Errors
    /// No broker answers.
    pub(super) async fn snapshot(&self) -> Result<ClusterSnapshot> {
        let snapshot = timeout(LOOK_MAX, ClusterSnapshot::take(self.admin)).await;
        let snapshot = snapshot.map_err(|_elapsed| {
            let message = format!(
                "the cluster did not respond within {} s",
                LOOK_MAX.as_secs()
            );
            CommandFailure::new(ExitReason::Unreachable, message)
        })?;
        Ok(snapshot?)
    }

    /// Waits until a node is registered, heard by the other voters and in sync, and lets it lead again.
    ///
    /// # Errors
    /// It has crashed, takes too long, or other nodes are in the way.
    pub(super) async fn wait(&self, member: &ClusterMember, stays_drained: bool) -> Result {
        let id = member.id;
        let begun = Instant::now();
        let (mut told_at, mut asked_at) = (begun, begun);
        let mut waits_for_others: Option<Instant> = None;
        let mut progress = Progress::new(!member.is_broker || stays_drained);
        loop {
            let missing = self.missing(member, &mut progress).await;
            let Some(missing) = missing else { break };
            let now = Instant::now();
            if now - asked_at >= CRASH_LOOK_EVERY {
                if let Some(why) = self.crash(id, &mut progress).await {
                    return Err(CommandFailure::failed(format!(
                        "node {id} did not come back: {why}"
                    )));
                }
                asked_at = Instant::now();
            }
            waits_for_others = match missing.is_of_others {
                true => waits_for_others.or(Some(now)),
                false => None,
            };
            if waits_for_others.is_some_and(|since| now - since >= PASSING) {
                let message = format!("node {id} is back, but {}", missing.what);
                return Err(CommandFailure::new(ExitReason::Unhealthy, message));
            }
            if now - begun >= self.max_wait {
                let seconds = self.max_wait.as_secs();
                let message = format!(
                    "node {id} has not fully recovered after {seconds} s: {}",
                    missing.what
                );
                return Err(CommandFailure::new(ExitReason::Unhealthy, message)
                    .hint("if it is still catching up, allow more time with --wait TIME"));
            }
            if now - told_at >= TELL_EVERY {
                self.tell(id, &format!("waiting: {}", missing.what));
                told_at = now;
            }
            sleep(LOOK_EVERY).await;
        }
        if member.is_broker && !stays_drained {
            for refused in drain::lead_again(self.admin, id).await? {
                self.context.remark(&format!("note: {refused}"));
            }
        }
        let took = begun.elapsed().as_secs_f64();
        self.tell(id, &format!("in sync again after {took:.1} s"));
        Ok(())
    }

    /// Why a node that was started will not come by itself, if that is known.
    async fn crash(&self, id: i32, progress: &mut Progress) -> Option<String> {
        let process = self.control.process(id).await?;
        let before = *progress.restarts.get_or_insert(process.restarts);
        let why = match process.down {
            Some(why) => why,
            None if process.restarts >= before + CRASHES => "it keeps crashing".to_owned(),
            None => return None,
        };
        Some(why + &self.control.last_lines(id).await)
    }

    /// What a node that was started still lacks.
    async fn missing(&self, member: &ClusterMember, progress: &mut Progress) -> Option<Missing> {
        let id = member.id;
        let own = |what: String| {
            Some(Missing {
                what,
                is_of_others: false,
            })
        };
        let snapshot = match self.snapshot().await {
            Ok(snapshot) => snapshot,
            Err(failure) => return own(failure.message),
        };
        if member.is_broker && !snapshot.up().contains(&id) {
            return own("it is not registered yet".to_owned());
        }
        if !progress.may_lead {
            let is_known = inspect::brokers::is_draining(self.admin, id)
                .await
                .is_some();
            let resumed = match is_known {
                true => draining::set(self.admin, id, false).await,
                false => Ok(()),
            };
            if let Err(failure) = resumed {
                return own(failure.message);
            }
            progress.may_lead = true;
        }
        let now_ms = self.context.now_ms();
        let mut reasons = reasons::all(&snapshot, now_ms);
        let is_lost = |it: &HealthReason| it.code == "partitionOffline" && it.nodes.is_empty();
        reasons.retain(|reason| !(self.gives_up_lost && is_lost(reason)));
        let is_own = |reason: &&HealthReason| reason.nodes.contains(&id);
        let reason = reasons.iter().find(is_own).or(reasons.first());
        if let Some(reason) = reason {
            return Some(Missing {
                what: reason.message.clone(),
                is_of_others: !reason.nodes.contains(&id),
            });
        }
        if let (true, Some(Ok(quorum))) = (member.is_voter, &snapshot.quorum)
            && progress.listening.silent(quorum, now_ms).contains(&id)
        {
            return own("it has not fetched from the quorum leader yet".to_owned());
        }
        None
    }

    /// Says how far a node is.
    pub(super) fn tell(&self, id: i32, what: &str) {
        self.context.remark(&format!("node {id}: {what}"));
    }
}

/// How far a node is that was started.
#[derive(Debug)]
struct Progress {
    /// Whether it drains no more.
    may_lead: bool,
    listening: VoterObservation,
    /// How often its supervisor had restarted it when that was asked first.
    restarts: Option<u32>,
}

impl Progress {
    fn new(may_lead: bool) -> Self {
        Self {
            may_lead,
            listening: VoterObservation::default(),
            restarts: None,
        }
    }
}

/// What is waited for.
#[derive(Debug)]
struct Missing {
    what: String,
    /// Whether other nodes are to blame.
    is_of_others: bool,
}
