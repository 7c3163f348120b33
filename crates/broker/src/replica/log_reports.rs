//! Reports this broker's logs of partitions that lack a complete replica, from which the controller elects their
//! leaders: see [`metadata::recovery`].

use std::sync::Arc;
use std::time::Duration;

use metadata::TopicImage;
use metadata::recovery::{LogDamage, LogPosition, LogReport, ReportedLog};
use rpc::log_reports::{BrokerLogReport, LOGS_MAX};
use storage::ReplicaDuty;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::debug;
use types::{PartitionIndex, TopicPartition};

use super::ReplicationState;
use crate::error::BrokerError;
use crate::executor::workers::run_blocking;

/// How long a request may look for a controller.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// A report is repeated after this time, because another controller may be active by then.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest time between two reports, however often the metadata change.
const PAUSE: Duration = Duration::from_millis(200);

/// Reports until `stop`, whenever there are such partitions, and keeps the recovery state current.
///
/// # Errors
/// None: a failed request is retried.
pub(crate) async fn tell_logs(
    state: Arc<ReplicationState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let reporting = async {
        let mut metadata_cache = state.core.metadata_cache.offsets();
        loop {
            metadata_cache.mark_unchanged();
            let has_reported = report(&state).await;
            sleep(PAUSE).await;
            if has_reported {
                drop(timeout(REPEAT_INTERVAL, metadata_cache.changed()).await);
            } else {
                drop(metadata_cache.changed().await);
            }
        }
    };
    stop.run_until_cancelled(reporting).await;
    Ok(())
}

/// Returns whether there was anything to report.
async fn report(state: &Arc<ReplicationState>) -> bool {
    let collecting = {
        let state = Arc::clone(state);
        run_blocking(move || collect(&state))
    };
    let reports = collecting.await.unwrap_or_default();
    let mut blockers = Vec::new();
    for report in &reports {
        let (node, epoch) = (state.core.node_id(), state.core.broker_epoch());
        let response =
            (state.core.controllers).report_replica_logs(node, epoch, report, REQUEST_TIMEOUT);
        match response.await {
            Ok(reasons) => blockers = reasons,
            Err(error) => debug!(%error, "the logs cannot be reported to the controller"),
        }
    }
    *state.recovery.blockers.lock() = blockers;
    !reports.is_empty()
}

/// The requests to send. May wait for the disk.
fn collect(state: &ReplicationState) -> Vec<BrokerLogReport> {
    let image = {
        // An older image than the one that is being applied would remove the brokers that this one has added.
        let _applying = state.core.applying.lock();
        let image = Arc::clone(&state.core.image());
        state.recovery.update(&state.core.log_dirs, |recovery| {
            recovery.on_image(&image) | recovery.remove_outdated(&image, state.core.node_id())
        });
        image
    };
    let incomplete: Vec<_> = (image.offline_partitions())
        .filter(|(_, _, partition)| image.needs_log_reports(partition))
        .map(|(topic, index, _)| (topic, index))
        .collect();
    let mut logs = Vec::new();
    for of_topic in incomplete.chunk_by(|a, b| a.0.id() == b.0.id()) {
        let settings = state.core.topic_settings(&image, of_topic[0].0.name());
        logs.extend(of_topic.iter().map(|&(topic, index)| {
            let log = inspect_log(state, topic, index);
            // A durable replica acknowledges nothing before its log is in the manifest.
            let name = TopicPartition::new(Arc::clone(topic.name()), index);
            let is_durable = state
                .core
                .log_dirs
                .is_recorded_as_durable(&name)
                .unwrap_or(settings.is_durable());
            ((topic.id(), index), LogReport { log, is_durable })
        }));
    }
    let request = |logs: &[_]| BrokerLogReport {
        state: state.recovery.state(),
        logs: logs.to_vec(),
    };
    logs.chunks(LOGS_MAX).map(request).collect()
}

fn inspect_log(state: &ReplicationState, topic: &TopicImage, index: PartitionIndex) -> ReportedLog {
    let name = TopicPartition::new(Arc::clone(topic.name()), index);
    let log_dirs = &state.core.log_dirs;
    let unopened = |high_watermark| {
        ReportedLog::Damaged(LogDamage {
            position: LogPosition::new(0, 0, high_watermark, &[]),
            is_end_known: false,
        })
    };
    let key = (topic.id(), index);
    let (log, has_failed) = {
        // During a retry, a log that does not open is not among the failed partitions, and would be reported as empty.
        let _applying = state.core.applying.lock();
        (log_dirs.log(&name), state.core.failed_partitions.has(key))
    };
    let Some(log) = log.filter(|_| !log_dirs.is_on_failed_disk(&name)) else {
        if state.unclaimed.has(key) || log_dirs.status().iter().any(|dir| dir.offline.is_some()) {
            return ReportedLog::Unknown;
        }
        if has_failed {
            return unopened(log_dirs.recorded_high_watermark(&name));
        }
        return ReportedLog::Intact(LogPosition::default());
    };
    let high_watermark = log_dirs.recorded_high_watermark(&name);
    let log = log.lock();
    if log.topic_id().is_some_and(|id| id != topic.id()) {
        return ReportedLog::Intact(LogPosition::default());
    }
    if log.is_offline() {
        return unopened(high_watermark);
    }
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    let position = LogPosition::new(start, end, high_watermark, log.epochs());
    let integrity = log.integrity();
    if !integrity.allows(ReplicaDuty::CountAsComplete) {
        return ReportedLog::Damaged(LogDamage {
            position,
            is_end_known: integrity.allows(ReplicaDuty::StayEligible),
        });
    }
    ReportedLog::Intact(position)
}
