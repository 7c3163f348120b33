//! Reads a share partition's state from the share coordinator, and checks that the state in memory is still current.

use std::sync::Arc;
use std::time::Duration;

use config::share::ShareOffsetReset;
use delivery::{RecordState, SharePartition, StateBatch, StoredShareState};
use types::{ErrorCode, Offset};

use super::SharePartitionManager;
use super::led_partition::{LedSharePartition, LoadedShare};
use super::settings::CachedSettings;
use crate::coordinators::share_state::persister;
use crate::remote::read::{self as remote_read, SearchDeadlines, TimestampQuery};

/// How often a new leader checks whether its high watermark is known.
const HIGH_WATERMARK_POLL: Duration = Duration::from_millis(50);

/// Loads a share partition. If that fails, it is unloaded.
pub(super) async fn load(state: Arc<SharePartitionManager>, share: Arc<LedSharePartition>) {
    let loaded = match restore(&state, &share).await {
        Ok(loaded) => loaded,
        Err(code) => return share.fail(&state, code),
    };
    let mut phase = share.phase.lock();
    if phase.unloaded.is_none() {
        phase.loaded = Some(Box::new(loaded));
        // These fetches have not been able to queue yet.
        phase.waiters.values().for_each(|waiter| waiter.wait.wake());
        share.settle(&state, phase);
    }
}

async fn restore(
    state: &Arc<SharePartitionManager>,
    share: &Arc<LedSharePartition>,
) -> Result<LoadedShare, ErrorCode> {
    let read = persister::read(&state.coordinators, &share.key, share.leader_epoch()).await?;
    let settings = CachedSettings::new(state, &share.key.group);
    let start_offset = match read.start_offset {
        0.. => read.start_offset,
        _ => reset_offset(state, share, settings.current.offset_reset).await?,
    };
    let batches = read.state_batches.iter().map(|batch| StateBatch {
        first_offset: batch.first_offset,
        last_offset: batch.last_offset,
        state: RecordState::from_code(batch.delivery_state),
        delivery_count: batch.delivery_count,
    });
    let stored = StoredShareState {
        start_offset: read.start_offset,
        batches: batches.collect(),
    };
    let view = share.view(state).ok_or(ErrorCode::NotLeaderOrFollower)?;
    let config = settings.delivery_config();
    let mut delivery = SharePartition::restore(&stored, start_offset, config);
    let now = state.core.clock.monotonic();
    state
        .lost_locks
        .apply(share, &mut delivery, read.state_epoch, now);
    delivery.advance_log_start(view.log_start_offset);
    Ok(LoadedShare::new(
        delivery,
        settings,
        read.state_epoch,
        read.start_offset,
    ))
}

/// The start offset that `share.auto.offset.reset` selects.
async fn reset_offset(
    state: &SharePartitionManager,
    share: &Arc<LedSharePartition>,
    reset: ShareOffsetReset,
) -> Result<Offset, ErrorCode> {
    let view = loop {
        let view = share.view(state).ok_or(ErrorCode::NotLeaderOrFollower)?;
        if view.is_latest_known || reset == ShareOffsetReset::Earliest {
            break view;
        }
        tokio::time::sleep(HIGH_WATERMARK_POLL).await;
    };
    let age = match reset {
        ShareOffsetReset::Latest => return Ok(view.high_watermark),
        ShareOffsetReset::Earliest => return Ok(view.log_start_offset),
        ShareOffsetReset::ByDuration(age) => age,
    };
    let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
    let timestamp = state.core.clock.wall_ms().saturating_sub(age_ms).max(0);
    let (end, reader) = (view.high_watermark, view.visible_reader());
    let search = (state.core.client_workers)
        .run_if_wanted(move |_| reader.offset_for_timestamp(timestamp, end));
    let found = async { search.ok()?.await.ok()?.ok() }.await;
    let local = found.ok_or(ErrorCode::NotLeaderOrFollower)?;
    let deadlines =
        SearchDeadlines::after(&state.remote, remote_read::search_timeout(&state.remote));
    let (log, query) = (
        (&*share.partition, &view),
        TimestampQuery::AtOrAfter(timestamp),
    );
    let found = remote_read::search(&state.remote, log, query, end, local, deadlines).await;
    // With this code the fetches stay empty, and the next one loads the share partition again.
    let found = found.or(Err(ErrorCode::CoordinatorNotAvailable))?;
    Ok(found.map_or(end, |record| record.offset))
}

impl LedSharePartition {
    /// Starts a verification, unless one has begun since `since`. The future waits for its end.
    pub(super) fn verify_since(
        self: Arc<Self>,
        state: &Arc<SharePartitionManager>,
        since: Duration,
    ) -> impl Future<Output = ()> + use<> {
        let mut phase = self.phase.lock();
        phase.verification_wanted_at = phase.verification_wanted_at.max(since);
        self.settle(state, phase);
        async move {
            let is_pending = || {
                let phase = self.phase.lock();
                phase.loaded.is_some() && phase.verified_at < since
            };
            loop {
                let ended = self.verification_ended.notified();
                if !is_pending() {
                    return;
                }
                ended.await;
            }
        }
    }
}

/// Unloads the share partition if its stored state was reset or deleted.
///
/// The leader is not told of either, and learns of it only when a write is fenced. But both need an empty group, so it is
/// enough to check for a session that is new to the partition or has paused. Only such sessions wait for the check. A group
/// that was deleted and created again may repeat a state epoch, so the start offset is compared too.
pub(super) async fn verify(
    state: Arc<SharePartitionManager>,
    share: Arc<LedSharePartition>,
    (state_epoch, stored_start_offset): (i32, Offset),
) {
    let began = state.core.clock.monotonic();
    let summary = persister::read_summary(&state.coordinators, &share.key).await;
    let mut phase = share.phase.lock();
    let Some(loaded) = &phase.loaded else {
        return;
    };
    // Writes may have been committed since the check began.
    let expected = stored_start_offset..=loaded.delivery.start_offset();
    if summary.is_ok_and(|summary| {
        summary.state_epoch == state_epoch && expected.contains(&summary.start_offset)
    }) {
        phase.is_verifying = false;
        phase.verified_at = phase.verified_at.max(began);
        let unverified = phase.waiters.values().filter(|waiter| waiter.is_unverified);
        unverified.for_each(|waiter| waiter.wait.wake());
        share.settle(&state, phase);
        share.verification_ended.notify_waiters();
    } else {
        drop(phase);
        share.unload(&state, ErrorCode::None);
    }
}
