//! The task that plans rounds and has their proposals committed.

use std::sync::Arc;
use std::time::Duration;

use balance::balancer::{BalanceProposal, BalanceRound};
use balance::settings::BalanceSettings;
use balance::steps::UnmetGoal;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::{BalancerRuntime, BalancerTerm};
use crate::active::ControllerEvent;

/// The number of proposals in one event, which bounds how long the deciding task is held.
const PROPOSALS_PER_EVENT: usize = 32;
/// The pause after a round as a multiple of its duration, so that planning takes a fifth of a processor.
const PAUSE_FACTOR: u32 = 4;
/// Combines the metadata changes of moves that end together.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// A round seems to take arbitrarily long if the process is suspended.
const PAUSE_MAX: Duration = Duration::from_secs(30);

impl BalancerRuntime {
    /// Runs until it is dropped. Only metadata changes, reports and requests to heal wake an idle balancer.
    pub(in crate::active) async fn run_rounds(self: Arc<Self>, term: Arc<BalancerTerm>) {
        let mut offsets = self.quorum.published().offset();
        let mut unmet = Vec::new();
        loop {
            if self.with_input(&term, |input| term.balancer.lock().is_round_due(input)) {
                let pause = self.run_round(&term, &mut unmet).await;
                sleep(pause).await;
            }
            tokio::select! {
                Ok(()) = offsets.changed() => {}
                () = term.changed.notified() => {}
            }
        }
    }

    /// Returns the pause before the next round.
    async fn run_round(
        self: &Arc<Self>,
        term: &Arc<BalancerTerm>,
        unmet: &mut Vec<UnmetGoal>,
    ) -> Duration {
        let started = self.clock.monotonic();
        let (runtime, state) = (Arc::clone(self), Arc::clone(term));
        let (round, settings) = match spawn_blocking(move || runtime.plan(&state)).await {
            Ok(planned) => planned,
            Err(error) => {
                tracing::error!(%error, "the balancer failed to plan a round");
                return PAUSE_MAX;
            }
        };
        let elapsed = self.clock.monotonic().saturating_sub(started);
        let image = self.quorum.published().image();
        term.loads.lock().instruct(&image, &round.instructions);
        self.metrics.balancer.on_round(&round);
        log_changes(unmet, &round.unmet);
        *unmet = round.unmet;
        self.commit(term, &round.proposals, &settings).await;
        elapsed
            .saturating_mul(PAUSE_FACTOR)
            .clamp(PAUSE_MIN, PAUSE_MAX)
    }

    fn plan(&self, term: &BalancerTerm) -> (BalanceRound, BalanceSettings) {
        let mut balancer = term.balancer.lock();
        self.with_input(term, |input| (balancer.round(input), *input.settings))
    }

    /// Proposals that are not committed are planned again by a later round.
    async fn commit(
        &self,
        term: &BalancerTerm,
        proposals: &[BalanceProposal],
        planned_with: &BalanceSettings,
    ) {
        for chunk in proposals.chunks(PROPOSALS_PER_EVENT) {
            // An operator may have switched the balancer off during a long round.
            if self.settings(&self.quorum.published().image()) != *planned_with {
                return;
            }
            let event = |reply| ControllerEvent::Balance {
                proposals: chunk.to_vec(),
                reply,
            };
            let Ok(accepted) = self.mailbox.ask(event).await else {
                return;
            };
            let now = self.clock.monotonic();
            for (proposal, is_accepted) in chunk.iter().zip(accepted) {
                if is_accepted {
                    term.balancer.lock().on_accepted(proposal, now);
                    self.metrics.balancer.on_step(proposal.goal, proposal.bytes);
                }
            }
        }
    }
}

/// Compares only goals and brokers, because a reason contains measurements that differ in every round.
fn log_changes(before: &[UnmetGoal], after: &[UnmetGoal]) {
    for UnmetGoal {
        goal,
        broker,
        reason,
    } in after
    {
        if !before
            .iter()
            .any(|known| known.goal == *goal && known.broker == *broker)
        {
            tracing::warn!(
                goal = goal.name(),
                broker,
                reason,
                "the balancer cannot reach a goal"
            );
        }
    }
    if after.is_empty() && !before.is_empty() {
        tracing::info!("the balancer has no unmet goals");
    }
}
