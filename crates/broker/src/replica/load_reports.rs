//! Reports this broker's disk usage and traffic to the balancer in the active controller, and carries out the response.
//! A fenced broker reports too, because a full disk fences its broker.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use balance::load::{
    BrokerLoadReport, LoadReportHeader, LoadReportResponse, LoadTracker, ReplicaSample,
};
use balance::settings::BalanceSettings;
use metadata::{MetadataImage, MetadataOffset};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::debug;
use types::BrokerEpoch;

use super::ReplicationState;
use crate::directory_moves;
use crate::error::BrokerError;
use crate::executor::workers::run_blocking;

/// How long a request may look for a controller.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// An idle broker still scans its replicas after this many intervals, because retention and compaction shrink logs.
const IDLE_SCAN_INTERVALS: u32 = 30;

/// Reports every `raudal.balance.interval.ms` until `stop`.
///
/// # Errors
/// [`BrokerError::Panicked`]. A failed request is no error, because the controller notices the gap.
pub(crate) async fn report_load(
    state: Arc<ReplicationState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    stop.run_until_cancelled(run(&state))
        .await
        .unwrap_or(Ok(()))
}

async fn run(state: &Arc<ReplicationState>) -> Result<(), BrokerError> {
    let mut offsets = state.core.metadata_cache.offsets();
    let mut sampler = LoadSampler::default();
    loop {
        let schedule = ReportSchedule::of(state);
        if schedule.registration.is_some() {
            sampler = report(state, sampler).await?;
        }
        let changed = offsets.wait_for(|_offset| ReportSchedule::of(state) != schedule);
        drop(timeout(schedule.interval, changed).await);
    }
}

/// The conditions of reporting. When one of them changes, the next report is sent at once.
#[derive(PartialEq, Eq)]
struct ReportSchedule {
    interval: Duration,
    /// This process's epoch and whether it is fenced. `None` until it is registered.
    registration: Option<(BrokerEpoch, bool)>,
    controller_epoch: Option<i32>,
}

impl ReportSchedule {
    fn of(state: &ReplicationState) -> Self {
        let image = state.core.image();
        let own = image.broker(state.core.node_id());
        let own = own.filter(|broker| broker.epoch == state.core.broker_epoch());
        Self {
            interval: balance_settings(state, &image).interval,
            registration: own.map(|broker| (broker.epoch, broker.fenced)),
            controller_epoch: image.controller().map(|controller| controller.epoch),
        }
    }
}

pub(super) fn balance_settings(state: &ReplicationState, image: &MetadataImage) -> BalanceSettings {
    BalanceSettings::of(image, |key| state.core.config.properties.get(key))
}

/// Sends a report, and then a full one if the controller requests it.
async fn report(
    state: &Arc<ReplicationState>,
    mut sampler: LoadSampler,
) -> Result<LoadSampler, BrokerError> {
    let panicked = |_error| BrokerError::Panicked("load reporting");
    for _attempt in 0..2 {
        let shared = Arc::clone(state);
        let collecting = run_blocking(move || (sampler.next_report(&shared), sampler));
        let requests;
        (requests, sampler) = collecting.await.map_err(panicked)?;
        match send(state, &requests).await {
            Ok(response) if response.wants_full => sampler.tracker.request_full(),
            Ok(response) => {
                state.set_move_inflow(response.inflow);
                for order in response.directory_moves {
                    directory_moves::start_for_balancer(
                        &state.directory_moves,
                        order.partition,
                        order.directory,
                        &order.reason,
                    );
                }
                break;
            }
            Err(error) => {
                debug!(%error, "cannot report the load to the controller");
                break;
            }
        }
    }
    Ok(sampler)
}

/// Returns the response to the last request, or to the first that was ignored.
async fn send(
    state: &ReplicationState,
    requests: &[BrokerLoadReport],
) -> Result<LoadReportResponse, rpc::Error> {
    let mut response = LoadReportResponse::default();
    for request in requests {
        response = state
            .core
            .controllers
            .report_load(request, REQUEST_TIMEOUT)
            .await?;
        if response.wants_full {
            break;
        }
    }
    Ok(response)
}

/// Feeds the [`LoadTracker`], and skips the scan of all replicas while the broker is idle.
#[derive(Debug, Default)]
pub(crate) struct LoadSampler {
    tracker: LoadTracker,
    /// The monotonic time of the last scan, and the activity before it.
    last_scan: Option<(Duration, BrokerActivity)>,
}

/// Broker-wide values that change with the load of any replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct BrokerActivity {
    metadata_offset: MetadataOffset,
    appended_bytes: u64,
    fetched_bytes: u64,
    deleted_bytes: u64,
    directory_move_count: usize,
}

impl LoadSampler {
    /// The requests of the next report. May wait for the disk.
    pub(crate) fn next_report(&mut self, state: &ReplicationState) -> Vec<BrokerLoadReport> {
        let image = Arc::clone(&state.core.image());
        let (settings, now) = (
            balance_settings(state, &image),
            state.core.clock.monotonic(),
        );
        let moves = directory_moves::ongoing(&state.directory_moves).into_iter();
        let moves: HashMap<_, _> = moves
            .map(|(key, target, copied)| (key, (target, copied)))
            .collect();
        let header = LoadReportHeader {
            broker: state.core.node_id(),
            broker_epoch: state.core.broker_epoch(),
            is_disk_full: state.core.log_dirs.are_all_full(),
            directories: directory_moves::directory_models(&state.core),
        };
        let traffic = state.core.partitions.traffic();
        let activity = BrokerActivity {
            metadata_offset: image.offset(),
            appended_bytes: traffic.appended_bytes(),
            fetched_bytes: traffic.clients.bytes_out.get(),
            deleted_bytes: header
                .directories
                .iter()
                .map(|directory| directory.deleted_bytes)
                .sum(),
            directory_move_count: moves.len(),
        };
        let age_max = settings.interval.saturating_mul(IDLE_SCAN_INTERVALS);
        let is_unchanged = self
            .last_scan
            .is_some_and(|(at, before)| before == activity && now.saturating_sub(at) < age_max);
        if !(is_unchanged && self.tracker.is_idle()) {
            let samples = state
                .core
                .partitions
                .all()
                .into_iter()
                .filter_map(|partition| {
                    let (key, name) = (partition.key(), partition.topic_partition());
                    let directory = state.core.log_dirs.directory_of(name)?;
                    // The locks of a log on a failed disk may never be released.
                    header
                        .directories
                        .iter()
                        .find(|online| online.id == directory)?;
                    let registration = image.partition(key.0, key.1)?;
                    Some(ReplicaSample {
                        directory,
                        future: moves.get(&key).copied(),
                        is_in_sync: registration.isr.contains(&header.broker),
                        is_leader: registration.leader == Some(header.broker),
                        ..partition.load_sample()
                    })
                });
            self.tracker.sample(samples, &settings, now);
            self.last_scan = Some((now, activity));
        }
        self.tracker.report(&header)
    }
}
