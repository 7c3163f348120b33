//! The balancer. Its gauges are 0 on controllers that are not active.

use super::{MetricFamily, MetricType};

families! {
    MOVES Gauge "raudal_balance_moves" [] "Number of ongoing reassignments, including those of operators.";
    PLANNED_STEPS Gauge "raudal_balance_planned_steps" [] "Number of steps that the balancer has planned but not started.";
    PLANNED_BYTES Gauge "raudal_balance_planned_bytes" [] "Bytes that the planned steps would copy.";
    UNMET_GOALS Gauge "raudal_balance_unmet_goals" ["goal"] "Number of obstacles that keep the balancer from reaching the goal. It is 0 for goals that the mode does not act on.";
    STEPS Counter "raudal_balance_steps_total" ["goal"] "Number of steps that this controller's balancer has started for the goal.";
    STARTED_BYTES Counter "raudal_balance_started_bytes_total" [] "Size of the replicas that this controller's balancer has started to copy.";
}
