//! Tells the controller what this broker has of partitions that no replica is known to have all of: after a restore of
//! the metadata, and after all their replicas have lost records. It then knows who should lead.

use std::sync::Arc;
use std::time::Duration;

use metadata::found_logs::{Found, FoundLog};
use metadata::{MetadataImage, TopicImage};
use rpc::tell_logs::{LOGS_MAX, ToldLog};
use storage::LogDirs;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::debug;
use types::{LeaderEpoch, PartitionIndex, TopicPartition};

use crate::background::workers::run_blocking;
use crate::error::BrokerError;
use crate::state::BrokerState;

/// How long a request may look for a controller.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Before the same is told again: another controller may be active by now.
const AGAIN_AFTER: Duration = Duration::from_secs(2);
/// Between two tellings, however often the metadata change.
const PAUSE: Duration = Duration::from_millis(200);

/// Tells until `stop`, whenever there are such partitions.
///
/// # Errors
/// None: what fails is tried again.
pub(crate) async fn tell_logs(
    state: Arc<BrokerState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let telling = async {
        let mut images = state.images.offsets();
        loop {
            images.mark_unchanged();
            let has_told = tell(&state).await;
            sleep(PAUSE).await;
            match has_told {
                true => drop(timeout(AGAIN_AFTER, images.changed()).await),
                false => drop(images.changed().await),
            }
        }
    };
    stop.run_until_cancelled(telling).await;
    Ok(())
}

/// Returns whether there was anything to tell.
async fn tell(state: &Arc<BrokerState>) -> bool {
    let image = Arc::clone(&state.image());
    if !image
        .offline_partitions()
        .any(|(_, _, it)| it.lacks_complete_replica())
    {
        return false;
    }
    let looking = {
        let state = Arc::clone(state);
        run_blocking(move || look(&state, &image))
    };
    for logs in looking.await.unwrap_or_default().chunks(LOGS_MAX) {
        let (node, epoch) = (state.node_id(), state.broker_epoch());
        let told = state
            .controllers
            .tell_logs(node, epoch, logs, REQUEST_TIMEOUT);
        if let Err(error) = told.await {
            debug!(%error, "the controller does not hear what logs there are");
        }
    }
    true
}

/// May wait for the disk.
fn look(state: &BrokerState, image: &MetadataImage) -> Vec<ToldLog> {
    let mut logs = Vec::new();
    for topic in image.topics() {
        let partitions = topic.partitions();
        for (index, _) in partitions.filter(|(_, it)| it.lacks_complete_replica()) {
            logs.push(ToldLog {
                topic_id: topic.id(),
                index,
                found: find(state, topic, index),
            });
        }
    }
    logs
}

fn find(state: &BrokerState, topic: &TopicImage, index: PartitionIndex) -> Found {
    let name = TopicPartition::new(Arc::clone(topic.name()), index);
    let log_dirs: &LogDirs = &state.log_dirs;
    let may_be_elsewhere = || {
        let mut directories = log_dirs.status().into_iter();
        state.troubled.has((topic.id(), index)) || directories.any(|it| it.offline.is_some())
    };
    let Some(log) = log_dirs
        .log(&name)
        .filter(|_| !log_dirs.is_on_failed_disk(&name))
    else {
        return match may_be_elsewhere() {
            true => Found::Unreadable,
            false => Found::Log(FoundLog::EMPTY),
        };
    };
    let log = log.lock();
    if log.is_offline() || !log.missing().is_empty() {
        return Found::Unreadable;
    }
    let is_other = log.topic_id().is_some_and(|id| id != topic.id());
    let end = log.log_end_offset();
    // A leader notes its epoch before its first record.
    let last_epoch = log.latest_epoch();
    let before = match last_epoch.0 {
        ..=0 => FoundLog::EMPTY.before,
        epoch => log.end_offset_for_epoch(LeaderEpoch(epoch - 1)),
    };
    Found::Log(match is_other || end == 0 {
        true => FoundLog::EMPTY,
        false => FoundLog {
            last_epoch,
            end,
            before,
        },
    })
}
