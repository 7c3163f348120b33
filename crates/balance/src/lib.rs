//! Plans replica placement and forecasts failures. The controller and `kcli` share this code.
//!
//! ```text
//! broker: LoadTracker ──▶ reports ───▶ LoadTable ─┐
//!                                  MetadataImage ─┴▶ Balancer ─▶ ClusterModel ─▶ plan ─▶ steps and unmet goals
//! kcli: Metadata and DescribeLogDirs ───────────────────────────▶     │
//!                                                                     └───────▶ whatif ─▶ forecast
//! ```
//!
//! No plan is stored. Each round plans again, and counts the reassignments that the metadata lists as ongoing.

pub mod balancer;
pub mod load;
pub mod model;
pub mod plan;
pub mod queries;
pub mod settings;
pub mod steps;
pub mod usage;
pub mod whatif;
