//! The operator's commands for flows with `preserve.offsets` (ADR 38). Each can be repeated after an interruption.
//!
//! ```text
//!                        topic in A      topic in B
//! mirroring              writable    ─▶  mirror topic
//! during `promote`       frozen      ─▶  mirror topic      with --force: writable, and promoting
//! promoted               frozen          writable          with --force: both writable
//! after `reverse`        mirror topic ◀─ writable
//! ```

mod forced;
mod forced_losses;
mod planned;
mod record;
mod resync;
mod reverse;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::settings::FlowConfig;
use crate::{Error, Result};
pub use forced::{DEFAULT_GAP, promote_by_force};
pub use forced_losses::forced_losses;
pub use planned::promote;
pub use resync::resync;
pub use reverse::{ReversedTopic, UncopiedRecords, reverse};

/// The parameters of a promotion or a reversal.
#[derive(Clone, Debug)]
pub struct PromoteOptions {
    /// The topics. If there are none, all that the command applies to.
    pub topics: Vec<String>,
    /// How long each step may wait, for example for the mirror or for transactions.
    pub timeout: Duration,
    /// Whether nothing is changed.
    pub is_dry_run: bool,
    /// Whether a planned promotion waits until the producers have stopped, instead of closing the source.
    pub leaves_open: bool,
}

/// The result of a promotion.
#[derive(Clone, Debug, Default)]
pub struct PromotionOutcome {
    /// The topics by name, each with whether it had been promoted before.
    pub topics: BTreeMap<String, bool>,
    /// The groups that have their offsets in the target.
    pub groups: Vec<String>,
    /// The time from closing the source's topics to opening their copies. `None` if the source was not closed.
    pub pause: Option<Duration>,
    /// The topics that a forced promotion has not opened, and the groups that it could not give their last checkpoint. It has
    /// to be repeated then.
    pub problems: Vec<String>,
    /// What the operator has to know otherwise.
    pub warnings: Vec<String>,
}

fn require_preserving(flow: &FlowConfig) -> Result<()> {
    if flow.preserves_offsets() {
        return Ok(());
    }
    Err(Error::State(format!(
        "{} translates offsets; use `kcli mirror failover`, or set preserve.offsets = true for a new flow",
        flow.name()
    )))
}
