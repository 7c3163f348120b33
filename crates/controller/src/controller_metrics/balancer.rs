//! The balancer's metrics.

use std::collections::BTreeMap;

use balance::balancer::BalanceRound;
use balance::steps::BalanceGoal;
use metadata::MetadataImage;
use metrics::names::balancer as names;
use metrics::{Counter, MetricsPage};
use parking_lot::Mutex;

/// The results of the balancer's rounds.
#[derive(Default)]
pub(crate) struct BalancerMetrics {
    plan: Mutex<PlanGauges>,
    steps: Mutex<BTreeMap<BalanceGoal, u64>>,
    started_bytes: Counter,
}

#[derive(Clone, Default)]
struct PlanGauges {
    step_count: usize,
    bytes: u64,
    unmet: Vec<BalanceGoal>,
}

impl BalancerMetrics {
    pub(crate) fn clear_plan(&self) {
        *self.plan.lock() = PlanGauges::default();
    }

    pub(crate) fn on_round(&self, round: &BalanceRound) {
        for (goal, bytes) in &round.directory_steps {
            self.on_step(*goal, *bytes);
        }
        let mut plan = self.plan.lock();
        plan.unmet = round.unmet.iter().map(|unmet| unmet.goal).collect();
        if let Some(planned) = round.planned {
            (plan.step_count, plan.bytes) = planned;
        }
    }

    pub(crate) fn on_step(&self, goal: BalanceGoal, bytes: u64) {
        *self.steps.lock().entry(goal).or_default() += 1;
        self.started_bytes.add(bytes);
    }

    /// `image` is `None` unless this controller is active.
    pub(super) fn write(&self, page: &mut MetricsPage<'_>, image: Option<&MetadataImage>) {
        let move_count = image.map_or(0, |image| image.reassigning_partitions().count());
        let plan = image.map(|_| self.plan.lock().clone()).unwrap_or_default();
        page.one(&names::MOVES, move_count);
        page.one(&names::PLANNED_STEPS, plan.step_count);
        page.one(&names::PLANNED_BYTES, plan.bytes);
        page.one(&names::STARTED_BYTES, self.started_bytes.get());
        let mut samples = page.family(&names::UNMET_GOALS);
        for goal in BalanceGoal::ALL {
            let count = plan.unmet.iter().filter(|unmet| **unmet == goal).count();
            samples.add(&[goal.name().into()], count);
        }
        let mut samples = page.family(&names::STEPS);
        for goal in BalanceGoal::ALL {
            let count = self.steps.lock().get(&goal).copied().unwrap_or(0);
            samples.add(&[goal.name().into()], count);
        }
    }
}
