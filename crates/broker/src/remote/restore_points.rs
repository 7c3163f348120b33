//! Writes this broker's [`BrokerRestorePoints`] to the bucket, from which a restore learns up to which time it is complete.

use std::sync::Arc;
use std::time::Duration;

use tiering::names::restore_points_name;
use tiering::{BrokerRestorePoints, RestorePoint};
use tokio::time::sleep;
use tracing::warn;

use super::{RemoteDeps, RemoteLogManager};

/// How often the object is written while only its times advance.
const IDLE_INTERVAL: Duration = Duration::from_mins(30);

impl RemoteLogManager {
    /// Replaces the object. Returns `false` if this broker may not write now, and `true` if the cluster has no such objects.
    pub(crate) async fn write_restore_points(
        &self,
        state: &RemoteDeps,
    ) -> Result<bool, bucket::Error> {
        let _permit = self.restore_points_permit.acquire().await;
        let Some((generation, points)) = self.restore_points(state) else {
            return Ok(true);
        };
        // A deposed leader would take its partitions for idle.
        let is_leader = state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache);
        if !is_leader || !self.owns_bucket(state).await? {
            return Ok(false);
        }
        self.require_mounted(state.core.cluster_id()).await?;
        let name = restore_points_name(state.core.cluster_id(), generation, state.core.node_id());
        self.bucket.put(&name, points.encode()).await?;
        Ok(true)
    }

    /// The generation and the points; `None` if there are none, or if `raudal.version` is too low.
    fn restore_points(&self, state: &RemoteDeps) -> Option<(i64, BrokerRestorePoints)> {
        let (led, backup) = (self.scheduler.led(), self.backup_status());
        let now_ms = state.core.cluster_clock.now_ms();
        let points = led.iter().filter_map(|led| {
            let point = led.restore_point.lock().point()?;
            Some((led.partition.key(), led.epoch, point))
        });
        let points = Vec::from_iter(points);
        // The image is read last, so that every point was observed before the end of its leader's epoch.
        let image = Arc::clone(&state.core.image());
        let current = points.into_iter().filter(|((topic_id, index), epoch, _)| {
            (image.partition(*topic_id, *index)).is_some_and(|found| found.leader_epoch == *epoch)
        });
        let points = BrokerRestorePoints {
            metadata: backup.last.map(|(offset, _)| RestorePoint {
                time_ms: backup.outdated_after.unwrap_or(now_ms),
                offset,
            }),
            partitions: current.map(|(key, _, point)| (key, point)).collect(),
        };
        let is_due = points != BrokerRestorePoints::default();
        is_due.then_some((image.remote_generation()?.current, points))
    }
}

/// Writes the object after uploads and elections, at most once in `raudal.remote.backup.interval.ms`. Runs until it is dropped.
pub(super) async fn run(state: &RemoteDeps, remote: &RemoteLogManager) {
    let (mut written, mut written_at) = (None, Duration::ZERO);
    loop {
        sleep(remote.config.backup_interval).await;
        let now = state.core.clock.monotonic();
        let offsets = remote.restore_points(state).map(|(generation, points)| {
            let partitions = points.partitions.iter();
            let partitions = Vec::from_iter(partitions.map(|(key, point)| (*key, point.offset)));
            let metadata = points.metadata.map(|point| point.offset);
            (generation, metadata, partitions)
        });
        if offsets == written && now < written_at + IDLE_INTERVAL {
            continue;
        }
        match remote.write_restore_points(state).await {
            Ok(true) => (written, written_at) = (offsets, now),
            Ok(false) => {}
            Err(error) => {
                warn!(%error, "cannot write the restore points to the bucket; retrying");
                sleep(remote.config.retry_backoff_max).await;
            }
        }
    }
}
