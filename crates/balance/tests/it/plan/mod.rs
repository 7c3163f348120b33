//! Tests of the planner. `PROPTEST_CASES` sets the number of generated clusters.

mod cluster;
mod expansion;
mod invariants;
mod levelling;
mod properties;
mod repair;
mod resize;
