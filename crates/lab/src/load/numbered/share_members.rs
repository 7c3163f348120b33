//! Members of a share group that consume numbered records and write a [`ShareHistory`].

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use client::share::{AcknowledgeType, AcknowledgementResult, ShareAcquireMode, ShareRecord};
use client::{Client, ConsumerConfig, ShareConfig, ShareConsumer};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use types::{Offset, PartitionIndex};

use super::payload::NumberedPayload;
use crate::check::shares::{ShareHistory, ShareVerdict};
use crate::ledger::SendLedger;

/// The members: their acquire mode, and whether they commit acknowledgements instead of sending them on fetches.
const MEMBERS: [(ShareAcquireMode, bool); 3] = [
    (ShareAcquireMode::BatchOptimized, true),
    (ShareAcquireMode::BatchOptimized, false),
    (ShareAcquireMode::RecordLimit, true),
];
/// One record in this many is released at its first delivery, so that the state has unfinished records between
/// finished ones when a leader fails.
const RELEASE_EVERY: u64 = 50;
/// The result of an acknowledgement on a fetch arrives when the fetch ends, so a long wait would look like a pause.
const FETCH_WAIT: Duration = Duration::from_millis(50);
const POLL: Duration = Duration::from_millis(100);
/// Outstanding records count as lost after this time without a delivery. It exceeds the default lock duration of 30 s.
const STALL_TIMEOUT: Duration = Duration::from_secs(45);

/// What the members share.
#[derive(Debug, Default)]
struct GroupObservations {
    history: ShareHistory,
    /// The current error of each member that cannot fetch, by member id.
    errors: HashMap<String, String>,
}

/// The running members. Dropping it stops them.
#[derive(Debug)]
pub struct ShareMembers {
    observations: Arc<Mutex<GroupObservations>>,
    tasks: JoinSet<()>,
    stop: CancellationToken,
}

impl ShareMembers {
    /// Starts the members, and waits until each has partitions. The topic must have the records of one run only.
    ///
    /// # Errors
    /// A member was refused, or got no partitions within `default.api.timeout.ms`.
    pub async fn start(
        client: &Client,
        config: &ConsumerConfig,
        share: &ShareConfig,
    ) -> client::Result<Self> {
        let mut members = Self {
            observations: Arc::default(),
            tasks: JoinSet::new(),
            stop: CancellationToken::new(),
        };
        let (zero, timeout) = (Instant::now(), client.config().api_timeout);
        let config = ConsumerConfig {
            fetch_wait_max: config.fetch_wait_max.min(FETCH_WAIT),
            ..config.clone()
        };
        for (mode, commits) in MEMBERS {
            let share = share.clone().acquiring(mode);
            let mut consumer = ShareConsumer::connect(client, config.clone(), &share).await?;
            while !consumer.has_assignment() {
                consumer.poll(POLL).await?;
                if zero.elapsed() > timeout {
                    return Err(client::Error::TimedOut {
                        what: format!("get partitions from share group {}", share.group_id),
                        after: timeout,
                        last: None,
                    });
                }
            }
            let recorder = DeliveryRecorder {
                observations: Arc::clone(&members.observations),
                sequences: HashMap::new(),
                zero,
            };
            members
                .tasks
                .spawn(consume(consumer, recorder, commits, members.stop.clone()));
        }
        Ok(members)
    }

    /// Waits until all acknowledged records have been consumed or nothing more arrives, closes the members, and checks
    /// their history.
    ///
    /// # Errors
    /// Records are outstanding while a member cannot fetch, or after an interrupt, so they cannot be counted as lost.
    pub async fn finish(
        mut self,
        ledger: &SendLedger,
        interrupt: &CancellationToken,
    ) -> Result<ShareVerdict, String> {
        let mut progress = (0, Instant::now());
        let obstacle = loop {
            {
                let seen = self.observations.lock();
                if seen.history.outstanding(ledger).next().is_none() {
                    break None;
                }
                let stalled_for = progress.1.elapsed();
                if seen.history.delivery_count() != progress.0 {
                    progress = (seen.history.delivery_count(), Instant::now());
                } else if stalled_for > STALL_TIMEOUT {
                    break seen.errors.values().next().cloned();
                } else if interrupt.is_cancelled() && stalled_for > 10 * POLL {
                    break Some("the drill was interrupted".to_owned());
                }
            }
            sleep(POLL).await;
        };
        self.stop.cancel();
        while let Some(ended) = self.tasks.join_next().await {
            ended.map_err(|error| error.to_string())?;
        }
        let verdict = self.observations.lock().history.judge(ledger);
        match obstacle {
            Some(why) if verdict.lost > 0 && verdict.delivered_after_accept == 0 => Err(format!(
                "the share group has yet to consume {} records: {why}",
                verdict.lost
            )),
            _ => Ok(verdict),
        }
    }
}

async fn consume(
    mut consumer: ShareConsumer,
    mut recorder: DeliveryRecorder,
    commits: bool,
    stop: CancellationToken,
) {
    while !stop.is_cancelled() {
        let error = match consumer.poll(POLL).await {
            Ok(polled) => {
                recorder.on_results(&polled.acknowledgements);
                for acquired in &polled.records {
                    consumer.acknowledge(acquired, recorder.on_delivery(acquired));
                }
                if commits {
                    recorder.on_results(&consumer.commit().await);
                }
                consumer.trouble().map(|(_, error)| error.to_string())
            }
            Err(error) => {
                sleep(POLL).await;
                Some(error.to_string())
            }
        };
        let errors = &mut recorder.observations.lock().errors;
        match error {
            Some(error) => errors.insert(consumer.member_id().to_owned(), error),
            None => errors.remove(consumer.member_id()),
        };
    }
    recorder.on_results(&consumer.close().await);
}

/// Writes what one member sees to the common history.
struct DeliveryRecorder {
    observations: Arc<Mutex<GroupObservations>>,
    /// The sequence numbers of the records whose accept has no result yet.
    sequences: HashMap<(PartitionIndex, Offset), u64>,
    zero: Instant,
}

impl DeliveryRecorder {
    /// Notes a delivery, and decides about the record.
    fn on_delivery(&mut self, acquired: &ShareRecord) -> AcknowledgeType {
        let record = &acquired.record;
        let Some(payload) = record.value.as_deref().and_then(NumberedPayload::parse) else {
            return AcknowledgeType::Accept;
        };
        let is_released = acquired.delivery_count == 1 && payload.sequence % RELEASE_EVERY == 1;
        let key = (record.partition, payload.sequence);
        let history = &mut self.observations.lock().history;
        history.on_delivery(key, acquired.requested_at() - self.zero, is_released);
        if is_released {
            return AcknowledgeType::Release;
        }
        self.sequences
            .insert((record.partition, record.offset), payload.sequence);
        AcknowledgeType::Accept
    }

    fn on_results(&mut self, results: &[AcknowledgementResult]) {
        let history = &mut self.observations.lock().history;
        let now = self.zero.elapsed();
        for sent in results {
            let partition = sent.partition.partition;
            let accepts = sent
                .offsets
                .iter()
                .filter(|(_, decision)| *decision == AcknowledgeType::Accept);
            for (offset, _) in accepts {
                let sequence = self.sequences.remove(&(partition, *offset));
                if let Some(sequence) = sequence.filter(|_| sent.result.is_ok()) {
                    history.on_confirmation((partition, sequence), now);
                }
            }
        }
    }
}
