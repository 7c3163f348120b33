//! Tests of the planner, the balancer and what-if forecasts.

mod balancer;
mod plan;
mod whatif;
