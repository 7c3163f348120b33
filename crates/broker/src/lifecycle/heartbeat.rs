//! Sends heartbeats with this broker's metadata offset to the active controller. Kafka:
//! `BrokerLifecycleManager`.
//!
//! A heartbeat is sent at an interval, and soon after new metadata. It is sent at once when the
//! stream breaks, the broker has caught up, a disk fails, or a controlled shutdown begins.

use std::sync::{Arc, Once};
use std::time::Duration;

use metadata::MetadataOffset;
use parking_lot::Mutex;
use replication::LeaseRenewal;
use rpc::client::{BrokerSession, HeartbeatResult, HeartbeatState, ImageHash};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};
use types::{DirectoryId, ErrorCode};

use super::health_monitor::HealthMonitor;
use super::liveness::LoopLivenessProbe;
use crate::directory_moves::cordon::cordoned_ids;
use crate::error::BrokerError;
use crate::state::BrokerState;

/// Between two heartbeats while the broker waits to be let in or out.
const IMPATIENT_INTERVAL: Duration = Duration::from_millis(50);
/// Until a controller answers that is sure to be the active one.
const UNPROVEN_INTERVAL: Duration = Duration::from_millis(250);
/// After a heartbeat, until the controller is told that newer metadata are here.
const METADATA_INTERVAL: Duration = Duration::from_millis(200);
/// When the controller is told what this broker's image amounts to, if that has changed.
const FIRST_HASH_AFTER: Duration = Duration::from_secs(2);
const HASH_INTERVAL: Duration = Duration::from_mins(1);

/// The shared state that heartbeats report, and that their responses update.
#[derive(Debug)]
pub(crate) struct BrokerLifecycleState {
    words: Mutex<Words>,
    news: Notify,
    answer: watch::Sender<Option<HeartbeatResult>>,
    /// Cancelled when the heartbeat task has ended.
    over: CancellationToken,
    interval_warning: Once,
    pub(super) heartbeat_probe: LoopLivenessProbe,
    pub(crate) observer_probe: LoopLivenessProbe,
}

#[derive(Debug, Default)]
struct Words {
    want_shutdown: bool,
    offline_log_dirs: Vec<DirectoryId>,
    /// To be said once.
    image_hash: Option<ImageHash>,
}

impl BrokerLifecycleState {
    pub(crate) fn new() -> Self {
        Self {
            words: Mutex::default(),
            news: Notify::new(),
            answer: watch::Sender::new(None),
            over: CancellationToken::new(),
            interval_warning: Once::new(),
            heartbeat_probe: LoopLivenessProbe::default(),
            observer_probe: LoopLivenessProbe::default(),
        }
    }

    /// Something changed that the controller should know now.
    pub(crate) fn beat_now(&self) {
        self.news.notify_one();
    }

    /// Asks to leave in an orderly way.
    pub(crate) fn want_shutdown(&self) {
        self.words.lock().want_shutdown = true;
        self.beat_now();
    }

    /// Log directories failed.
    pub(crate) fn on_offline(&self, directories: impl IntoIterator<Item = DirectoryId>) {
        self.words.lock().offline_log_dirs.extend(directories);
        self.beat_now();
    }

    /// What the image amounts to, for the controller to compare.
    fn on_image_hash(&self, hash: ImageHash) {
        self.words.lock().image_hash = Some(hash);
    }

    /// Waits until the controller says that this broker leads nothing any more, or until the heartbeat task has
    /// ended, which would have received that answer.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn wait_for_shutdown(&self) {
        let mut answer = self.answer.subscribe();
        let may_stop =
            |answer: &Option<HeartbeatResult>| answer.is_some_and(|answer| answer.should_shutdown);
        let allowed = answer.wait_for(may_stop);
        self.over.run_until_cancelled(allowed).await;
    }

    /// How long until the next heartbeat, unless there are news.
    fn interval(&self, state: &BrokerState) -> Duration {
        let configured = state.core.config.sessions.broker_heartbeat_interval;
        let session = session_timeout(state, self.answer.borrow().as_ref());
        let interval = configured.min(session / 3);
        if interval < configured {
            self.interval_warning.call_once(|| {
                warn!(?configured, ?session, ?interval, "broker.heartbeat.interval.ms exceeds a third of broker.session.timeout.ms on this broker or its controller; using a shorter interval");
            });
        }
        let is_leaving = self.words.lock().want_shutdown;
        let waits = match *self.answer.borrow() {
            Some(answer) if is_leaving => !answer.should_shutdown,
            Some(_) if state.core.log_dirs.are_all_full() => false,
            Some(answer) => {
                answer.fenced && state.core.image().offset() >= state.core.broker_epoch().0
            }
            None => false,
        };
        let answer = *self.answer.borrow();
        if waits {
            interval.min(IMPATIENT_INTERVAL)
        } else if answer.is_some_and(|answer| answer.proven_offset.is_none()) {
            interval.min(UNPROVEN_INTERVAL)
        } else {
            interval
        }
    }

    /// `previous` is the state of the last heartbeat. The cordoned directories are looked up only in new metadata.
    fn state(
        &self,
        state: &BrokerState,
        monitor: &mut HealthMonitor,
        previous: Option<HeartbeatState>,
    ) -> HeartbeatState {
        let (health, image) = (Some(monitor.report(state)), state.core.image());
        let cordoned_log_dirs = match previous {
            Some(same) if same.metadata_offset == image.offset() => same.cordoned_log_dirs,
            _ => cordoned_ids(&state.core, &image),
        };
        let mut words = self.words.lock();
        HeartbeatState {
            metadata_offset: image.offset(),
            want_fence: state.replication.wants_fencing(),
            want_shutdown: words.want_shutdown,
            offline_log_dirs: words.offline_log_dirs.clone(),
            cordoned_log_dirs,
            image_hash: words.image_hash.take(),
            health,
        }
    }
}

/// Beats until `stop`.
///
/// # Errors
/// [`BrokerError::Register`] if the registration is not this broker's any more.
pub(crate) async fn run(
    state: Arc<BrokerState>,
    lifecycle_state: Arc<BrokerLifecycleState>,
    mut session: BrokerSession,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let _over = lifecycle_state.over.clone().drop_guard();
    let mut hash_due = Instant::now() + FIRST_HASH_AFTER;
    let mut hashed_offset = -1;
    let mut monitor = HealthMonitor::default();
    let mut metadata_cache = state.core.metadata_cache.offsets();
    let mut previous = None;
    loop {
        if hash_due <= Instant::now() && hashed_offset != state.core.image().offset() {
            (hash_due, hashed_offset) =
                (Instant::now() + HASH_INTERVAL, state.core.image().offset());
            hash_image(&state, &lifecycle_state);
        }
        metadata_cache.mark_unchanged();
        let status = lifecycle_state.state(&state, &mut monitor, previous.take());
        let began = Instant::now();
        if status.want_fence {
            // The answer to it may be that others lead already.
            state.core.lease.end();
        }
        let sent = state.core.clock.uptime();
        // Enough for a few controllers to be asked before the session is over.
        let deadline = session_timeout(&state, lifecycle_state.answer.borrow().as_ref()) / 3;
        let beat = session.heartbeat(&status, deadline);
        let answer = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            answer = beat => answer,
        };
        match answer {
            Ok(answer) => {
                debug!(?status, ?answer, "heartbeat");
                renew_lease(&state, sent, &answer);
                lifecycle_state.answer.send_replace(Some(answer));
            }
            Err(error) if is_final(&error) => return Err(BrokerError::Register(error)),
            Err(error) => {
                warn!(%error, "heartbeat to the controller failed");
                // A stream that is not there counts as broken: without a pause this would spin.
                sleep(IMPATIENT_INTERVAL).await;
            }
        }
        previous = Some(status);
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = lifecycle_state.news.notified() => {}
            () = lifecycle_state.heartbeat_probe.give() => {}
            () = state.disk_space.changed() => {}
            () = session.broken() => {}
            () = newer_metadata(&mut metadata_cache, began) => {}
            () = sleep(lifecycle_state.interval(&state)) => {}
        }
    }
}

/// Waits for an image that the controller does not know of, and not before it is time for it.
async fn newer_metadata(metadata_cache: &mut watch::Receiver<MetadataOffset>, last: Instant) {
    if metadata_cache.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
    sleep_until(last + METADATA_INTERVAL).await;
}

/// The shorter of this broker's session timeout and the controller's.
fn session_timeout(state: &BrokerState, response: Option<&HeartbeatResult>) -> Duration {
    let own = state.core.config.sessions.broker_session_timeout;
    let theirs = response.and_then(|response| response.session_timeout);
    theirs.map_or(own, |theirs| theirs.min(own))
}

/// Tells the lease what the controller answered, which measures the session by its own setting. `sent` is a time of
/// [`Clock::uptime`](types::Clock::uptime).
pub(crate) fn renew_lease(state: &BrokerState, sent: Duration, answer: &HeartbeatResult) {
    let session = session_timeout(state, Some(answer));
    state
        .core
        .cluster_clock
        .on_heartbeat(answer.cluster_time_ms);
    state
        .core
        .events
        .set_expiry_suspended(!state.core.cluster_clock.is_trusted());
    let heard = LeaseRenewal {
        sent,
        session,
        is_fenced: answer.fenced,
        proven_offset: answer.proven_offset,
    };
    state
        .core
        .lease
        .on_answer(heard, state.core.image().offset());
}

/// Works out on another thread what the image amounts to.
fn hash_image(state: &BrokerState, lifecycle_state: &Arc<BrokerLifecycleState>) {
    let (image, lifecycle_state) = (
        state.core.metadata_cache.applied(),
        Arc::clone(lifecycle_state),
    );
    let hash = move || {
        lifecycle_state.on_image_hash(ImageHash {
            offset: image.offset(),
            hash: metadata::content_hash(&image),
        });
    };
    // If the threads are busy, the next time will do.
    drop(state.core.workers.run(hash));
}

/// Another process has taken this broker's place, or the cluster has forgotten it.
fn is_final(error: &rpc::Error) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    #[tokio::test(start_paused = true)]
    async fn nobody_waits_to_be_let_go_when_no_heartbeat_is_sent_any_more() {
        let lifecycle_state = BrokerLifecycleState::new();
        let beating = lifecycle_state.over.clone().drop_guard();
        let waited = timeout(HASH_INTERVAL, lifecycle_state.wait_for_shutdown()).await;
        assert!(waited.is_err());
        drop(beating);
        let waited = timeout(HASH_INTERVAL, lifecycle_state.wait_for_shutdown()).await;
        assert!(waited.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn newer_metadata_are_told_soon_after_the_last_heartbeat_and_old_ones_not_at_all() {
        let (offset, mut metadata_cache) = watch::channel(1);
        let last = Instant::now();
        offset.send_replace(2);
        newer_metadata(&mut metadata_cache, last).await;
        assert_eq!(last.elapsed(), METADATA_INTERVAL);
        let silence = timeout(HASH_INTERVAL, newer_metadata(&mut metadata_cache, last)).await;
        assert!(silence.is_err());
        offset.send_replace(3);
        let due = Instant::now();
        newer_metadata(&mut metadata_cache, last).await;
        assert_eq!(
            due.elapsed(),
            Duration::ZERO,
            "the last heartbeat was long ago"
        );
    }
}
