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
mod moved_groups;
mod planned;
mod record;
mod resync;
mod reverse;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::settings::FlowConfig;
use crate::topics::{self, TopicToCopy};
use crate::{ClusterPair, Error, Result};
pub use forced::{DEFAULT_GAP, promote_by_force};
pub use forced_losses::forced_losses;
pub use planned::promote;
pub use resync::resync;
pub use reverse::{ReversedTopic, UncopiedRecords, reverse};

/// The first pause between two attempts. It doubles up to [`RETRY_INTERVAL_MAX`].
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(10);
const RETRY_INTERVAL_MAX: Duration = Duration::from_millis(500);

/// The parameters of a promotion or a reversal.
#[derive(Clone, Debug)]
pub struct PromoteOptions {
    /// The topics. If there are none, all that the command applies to.
    pub topics: Vec<String>,
    /// How long each step may wait, for example for the mirror or for transactions.
    pub timeout: Duration,
    /// Whether nothing is changed.
    pub is_dry_run: bool,
}

/// The result of a promotion.
#[derive(Clone, Debug, Default)]
pub struct PromotionOutcome {
    /// The topics by name, each with whether it had been promoted before.
    pub topics: BTreeMap<String, bool>,
    /// The groups whose offsets were committed.
    pub groups: Vec<String>,
    /// The time from closing the source's topics to opening their copies. `None` for a forced promotion.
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

/// The named topics of the flow as both clusters describe them now, or all its topics if none is named.
async fn list_named(pair: &ClusterPair, names: &[String]) -> Result<Vec<TopicToCopy>> {
    let mut listed = topics::list_chosen(pair).await?;
    let mut unlisted = BTreeSet::from_iter(names);
    listed.retain(|topic| unlisted.remove(&topic.remote) || names.is_empty());
    match unlisted.first() {
        Some(name) => Err(Error::State(format!(
            "{} has no topic {name} that the flow selects",
            pair.source.alias
        ))),
        None => Ok(listed),
    }
}

/// Repeats a step until it succeeds, fails for good, or `timeout` has passed. `progress` gets the reason of each wait.
async fn retry<T>(
    timeout: Duration,
    progress: &dyn Fn(String),
    mut step: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let (deadline, mut pause) = (Instant::now() + timeout, RETRY_INTERVAL_MIN);
    loop {
        match Box::pin(step()).await {
            Err(error) if error.may_pass() && Instant::now() < deadline => {
                progress(error.to_string());
            }
            result => return result,
        }
        sleep(pause).await;
        pause = RETRY_INTERVAL_MAX.min(pause * 2);
    }
}
