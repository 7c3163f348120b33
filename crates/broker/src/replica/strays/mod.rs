//! Deletes the stray logs whose records are replicated or deleted, and reports the others.
//!
//! ```text
//!  each round:  read the strays ─► ask other brokers ─► judge ─┬─► obsolete for the whole delay: delete
//!                                                              └─► otherwise: report with the reason
//! ```
//!
//! A stray may have the only copy of acknowledged records, so only [positive proof](verdict) makes it obsolete. A topic
//! that the metadata lack proves nothing: they may have been restored, or replaced.

mod query;
mod verdict;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use config::ConfigValue;
use parking_lot::Mutex;
use storage::{StrayContents, StrayLog};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use types::TopicId;

use crate::error::BrokerError;
use crate::replica::ReplicationState;
pub(crate) use query::serve;
use verdict::{StrayKeepReason, StrayVerdict};

const DELAY_KEYS: [&str; 2] = [
    "raudal.stray.delete.delay.ms",
    "log.segment.delete.delay.ms",
];
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(10);
/// Beyond this number, the oldest deleted topics are forgotten, and their strays are kept.
const DELETED_TOPICS_MAX: usize = 10_000;
const REPORTED_MAX: usize = 3;

/// What a broker knows about stray logs. No other lock is taken while one of these is held.
#[derive(Debug, Default)]
pub(crate) struct StrayLogState {
    /// The topics whose deletion this process has applied, also in the order of that.
    deleted_topics: Mutex<(BTreeSet<TopicId>, VecDeque<TopicId>)>,
    report: Mutex<StrayLogReport>,
}

/// The result of the last round.
#[derive(Clone, Debug, Default)]
pub(crate) struct StrayLogReport {
    pub(crate) count: usize,
    pub(crate) size_bytes: u64,
    /// How many of the strays are not about to be deleted.
    pub(crate) kept_count: usize,
    /// The largest of those.
    pub(crate) kept: Vec<KeptStrayLog>,
    /// The topics that the metadata lack, and whose deletion no broker has seen.
    pub(crate) unknown_topics: BTreeSet<Arc<str>>,
}

/// A stray log that is not about to be deleted.
#[derive(Clone, Debug)]
pub(crate) struct KeptStrayLog {
    pub(crate) path: PathBuf,
    pub(crate) size_bytes: u64,
    pub(crate) reason: StrayKeepReason,
}

impl StrayLogState {
    pub(crate) fn on_topic_deleted(&self, topic_id: TopicId) {
        let (ids, order) = &mut *self.deleted_topics.lock();
        if ids.insert(topic_id) {
            order.push_back(topic_id);
        }
        if order.len() > DELETED_TOPICS_MAX
            && let Some(oldest) = order.pop_front()
        {
            ids.remove(&oldest);
        }
    }

    fn has_seen_deletion_of(&self, topic_id: TopicId) -> bool {
        self.deleted_topics.lock().0.contains(&topic_id)
    }

    pub(crate) fn report(&self) -> StrayLogReport {
        self.report.lock().clone()
    }
}

#[derive(Clone, Debug)]
struct WatchedStray {
    log: StrayLog,
    /// The monotonic time since which every round has found it obsolete.
    obsolete_since: Option<Duration>,
}

type WatchedStrays = BTreeMap<PathBuf, WatchedStray>;

/// Runs rounds until the broker stops.
pub(crate) async fn run(
    state: Arc<ReplicationState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let rounds = async {
        let mut watched = Arc::default();
        loop {
            let delay = delay(&state);
            if state.core.log_dirs.may_have_strays() {
                let next = round(&state, Arc::clone(&watched), delay).await;
                watched = Arc::new(next.unwrap_or_default());
            } else {
                *state.strays.report.lock() = StrayLogReport::default();
            }
            let interval = delay.map_or(INTERVAL_MAX, |delay| delay / 4);
            tokio::time::sleep(interval.clamp(INTERVAL_MIN, INTERVAL_MAX)).await;
        }
    };
    let _never: Option<()> = stop.run_until_cancelled(rounds).await;
    Ok(())
}

/// `None` if no stray is to be deleted.
fn delay(state: &ReplicationState) -> Option<Duration> {
    let value = state
        .core
        .with_broker_layers(&state.core.image(), |layers| {
            DELAY_KEYS
                .iter()
                .find_map(|key| match layers.broker_value(key) {
                    Some(ConfigValue::Whole(ms)) => Some(ms),
                    _ => None,
                })
        });
    Some(Duration::from_millis(u64::try_from(value?).ok()?))
}

/// Returns the strays that are left, or `None` if no worker thread is available.
async fn round(
    state: &Arc<ReplicationState>,
    earlier: Arc<WatchedStrays>,
    delay: Option<Duration>,
) -> Option<WatchedStrays> {
    let (log_dirs, known) = (Arc::clone(&state.core.log_dirs), Arc::clone(&earlier));
    let read = move || log_dirs.strays(&|path| known.get(path).map(|stray| &stray.log));
    let strays = state.core.workers.run(read).ok()?.await.ok()?;
    let image = Arc::clone(&state.core.image());
    let evidence = query::gather(state, &image, &strays).await;
    let judged = strays.into_iter().zip(evidence).map(|(stray, evidence)| {
        let verdict = verdict::judge(stray.contents, evidence, || {
            expired_before_ms(state, &stray)
        });
        (stray, verdict)
    });
    let (judged, shared): (Vec<_>, _) = (judged.collect(), Arc::clone(state));
    let act = move || carry_out(&shared, judged, &earlier, delay);
    state.core.workers.run(act).ok()?.await.ok()
}

/// The time before which the records of the stray's topic have outlived `retention.ms`.
fn expired_before_ms(state: &ReplicationState, stray: &StrayLog) -> Option<types::TimestampMs> {
    let image = state.core.image();
    let topic = image.topic_by_id(stray.topic_id?)?;
    let config = &state.core.topic_settings(&image, topic.name()).log;
    let now_ms = state
        .core
        .cluster_clock
        .expiry_ms()?
        .min(state.core.clock.wall_ms());
    Some(now_ms.saturating_sub(config.retention_ms.filter(|_| config.delete)?))
}

/// Deletes the strays whose delay is over, and publishes the report. Blocks for the disk.
fn carry_out(
    state: &ReplicationState,
    judged: Vec<(StrayLog, StrayVerdict)>,
    earlier: &WatchedStrays,
    delay: Option<Duration>,
) -> WatchedStrays {
    let now = state.core.clock.monotonic();
    let (mut left, mut report) = (WatchedStrays::new(), StrayLogReport::default());
    for (log, verdict) in judged {
        let (obsolete_since, reason) = match (verdict, delay) {
            (StrayVerdict::Obsolete(proof), Some(delay)) => {
                let same = earlier.get(&log.path).filter(|it| it.log == log);
                let since = same.and_then(|it| it.obsolete_since).unwrap_or(now);
                let is_due = now.saturating_sub(since) >= delay;
                if is_due && try_to_delete(state, &log, proof) {
                    continue;
                }
                (Some(since), is_due.then_some(StrayKeepReason::Unreadable))
            }
            (StrayVerdict::Obsolete(_), None) => (None, Some(StrayKeepReason::DeletionDisabled)),
            (StrayVerdict::Keep(reason), _) => (None, Some(reason)),
        };
        // The leader's retention will remove what shows the difference.
        if reason == Some(StrayKeepReason::Unique)
            && log.contents != StrayContents::Unique
            && let Err(error) = state.core.log_dirs.keep_stray(&log.path)
        {
            warn!(%error, "cannot mark a stray log");
        }
        let is_known = |id| state.core.image().topic_by_id(id).is_some();
        if reason == Some(StrayKeepReason::UnknownPartition) && !log.topic_id.is_some_and(is_known)
        {
            (report.unknown_topics).insert(Arc::clone(&log.partition.topic));
        }
        report.count += 1;
        report.size_bytes += log.size_bytes;
        report.kept.extend(reason.map(|reason| KeptStrayLog {
            path: log.path.clone(),
            size_bytes: log.size_bytes,
            reason,
        }));
        let path = log.path.clone();
        left.insert(
            path,
            WatchedStray {
                log,
                obsolete_since,
            },
        );
    }
    report.kept_count = report.kept.len();
    report.kept.sort_by_key(|kept| Reverse(kept.size_bytes));
    report.kept.truncate(REPORTED_MAX);
    *state.strays.report.lock() = report;
    left
}

fn try_to_delete(state: &ReplicationState, stray: &StrayLog, proof: &str) -> bool {
    let (path, size_bytes) = (stray.path.display(), stray.size_bytes);
    let deleted = state.core.log_dirs.delete_stray(stray);
    match &deleted {
        Ok(true) => info!(%path, size_bytes, reason = proof, "stray log deleted"),
        Ok(false) => {}
        Err(error) => warn!(%path, %error, "cannot delete a stray log"),
    }
    deleted.unwrap_or(false)
}
