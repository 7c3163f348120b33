//! Serves this broker's replicas to `kcli audit`. Reads stay below the high watermark and run on blocking threads.
//! A segment in which a read finds damage is marked, so that it is repaired.

use std::sync::Arc;

use protocol::records::{BatchHeader, verify_crc};
use rpc::audit::{
    AuditError, AuditPortion, AuditPortionFuture, AuditRange, AuditSource, AuditedReplica,
    BatchSummary, DataLossFuture, DataLossReport, MissingRecords, PartitionId, ReplicaState,
};
use storage::ReadError;
use types::{LeaderEpoch, Offset};

use crate::executor::workers::run_blocking;
use crate::partition::{Partition, PartitionReadView};
use crate::state::BrokerState;

/// Record bytes read at once. A batch that is larger comes alone.
const PIECE_BYTES: usize = 1 << 20;

/// The audit service for the replicas of one broker.
#[derive(Debug)]
pub(crate) struct ReplicaAuditService {
    state: Arc<BrokerState>,
}

impl ReplicaAuditService {
    pub(crate) const fn new(state: Arc<BrokerState>) -> Self {
        Self { state }
    }

    fn state_of_missing(&self, id: PartitionId) -> ReplicaState {
        let image = self.state.core.image();
        let topic = image.topic_by_id(id.topic_id);
        let registration = topic.and_then(|topic| topic.partition(id.partition));
        match registration {
            Some(it) if it.replicas.contains(&self.state.core.node_id()) => ReplicaState::Offline,
            _ => ReplicaState::Absent,
        }
    }
}

impl AuditSource for ReplicaAuditService {
    fn position(&self, id: PartitionId) -> AuditedReplica {
        let without_offsets = |state| AuditedReplica {
            state,
            leader_epoch: LeaderEpoch::NONE,
            log_start_offset: -1,
            high_watermark: -1,
            log_end_offset: -1,
        };
        let Some(partition) = self.state.core.partitions.get(id.topic_id, id.partition) else {
            return without_offsets(self.state_of_missing(id));
        };
        match partition.inspect() {
            Some(found) => AuditedReplica {
                state: if found.is_leader {
                    ReplicaState::Leader
                } else {
                    ReplicaState::Follower
                },
                leader_epoch: found.leader_epoch,
                log_start_offset: found.local_start_offset(),
                high_watermark: found.high_watermark,
                log_end_offset: found.log_end_offset,
            },
            None => without_offsets(ReplicaState::Offline),
        }
    }

    fn data_loss(&self) -> DataLossFuture {
        let state = Arc::clone(&self.state);
        Box::pin(async move {
            let report = run_blocking(move || data_loss(&state)).await;
            report.map_err(|error| AuditError::Unreadable(error.to_string()))?
        })
    }

    fn read(&self, range: AuditRange) -> AuditPortionFuture {
        let id = range.partition;
        let found = self.state.core.partitions.get(id.topic_id, id.partition);
        let reading = found.ok_or(AuditError::Absent).and_then(|partition| {
            let state = Arc::clone(&self.state);
            let job = move || {
                let portion = read(&partition, range);
                if let Some(offset) = first_damage(&portion, range) {
                    // The audit's read skips the log's own checks, so it has marked nothing.
                    storage::scrub_step(partition.log(), offset);
                    state.core.report_damage(&partition);
                }
                portion
            };
            self.state
                .core
                .client_workers
                .run(job)
                .map_err(|_busy| AuditError::Busy)
        });
        Box::pin(async move {
            let stopped = |_panicked| AuditError::Unreadable("the log reader panicked".to_owned());
            reading?.await.map_err(stopped)?
        })
    }
}

/// Blocks for the disk.
fn data_loss(state: &BrokerState) -> Result<DataLossReport, AuditError> {
    let id = |(topic_id, partition)| PartitionId {
        topic_id,
        partition,
    };
    let records = |key, offsets: std::ops::Range<Offset>| MissingRecords {
        partition: id(key),
        from_offset: offsets.start,
        end_offset: offsets.end,
    };
    let mut partitions = state.core.partitions.all();
    partitions.retain(|partition| !state.core.is_on_failed_disk(partition));
    let damaged = state.core.failed_partitions.damaged().into_keys();
    let unopened = damaged.filter(|key| state.core.partitions.get(key.0, key.1).is_none());
    let out_of_service = partitions
        .iter()
        .filter(|partition| partition.is_out_of_service());
    let offline = unopened.chain(out_of_service.map(|partition| partition.key()));
    let missing = partitions.iter().flat_map(|partition| {
        let ranges = partition
            .integrity()
            .missing
            .as_slice()
            .to_vec()
            .into_iter();
        ranges.map(move |offsets| records(partition.key(), offsets))
    });
    let notes = state.core.log_dirs.discarded();
    let notes = notes.map_err(|error| {
        AuditError::Unreadable(format!("cannot list the discarded records: {error}"))
    })?;
    let discarded = notes.into_iter().map(|note| {
        let key = (note.topic_id, note.partition);
        (records(key, note.offsets), note.last_epoch)
    });
    Ok(DataLossReport {
        missing: missing.collect(),
        discarded: discarded.collect(),
        offline: offline.map(id).collect(),
        recovery_blockers: state.replication.recovery.blockers.lock().clone(),
    })
}

/// Blocks for the disk.
fn read(partition: &Partition, range: AuditRange) -> Result<AuditPortion, AuditError> {
    let readable = partition.inspect().ok_or(AuditError::Absent)?;
    let (from, end) = (range.from_offset, range.end_offset);
    if from < readable.local_start_offset() || end > readable.high_watermark {
        return Err(out_of_range(&readable));
    }
    if from >= end {
        return Ok(AuditPortion {
            batches: Vec::new(),
            next_offset: from,
        });
    }
    // The range includes the batch in which it ends.
    let up_to = readable.high_watermark;
    let checks_crc = range.is_deep || readable.reader.verifies_crc();
    let reader = readable.reader.without_crc();
    let read = reader.read(from, PIECE_BYTES, up_to, true);
    let found = match read {
        Ok(found) => found,
        // Truncated or deleted meanwhile.
        Err(ReadError::Changed | ReadError::OffsetOutOfRange { .. }) => {
            return Err(out_of_range(
                &partition.inspect().ok_or(AuditError::Absent)?,
            ));
        }
        Err(ReadError::WouldBlock) => return Err(AuditError::Busy),
        Err(ReadError::Storage(error)) => return Err(AuditError::Unreadable(error.to_string())),
    };
    summaries(
        &found.bytes,
        range.end_offset,
        checks_crc,
        found.next_offset,
    )
}

/// The offset at which a read has met damage. A portion lies within one segment, so one offset is enough.
fn first_damage(portion: &Result<AuditPortion, AuditError>, range: AuditRange) -> Option<Offset> {
    match portion {
        Ok(portion) => {
            let damaged = portion.batches.iter().find(|batch| batch.is_damaged);
            damaged.map(|batch| batch.base_offset)
        }
        Err(error) => matches!(error, AuditError::Unreadable(_)).then_some(range.from_offset),
    }
}

fn out_of_range(readable: &PartitionReadView) -> AuditError {
    AuditError::OutOfRange {
        log_start_offset: readable.local_start_offset(),
        high_watermark: readable.high_watermark,
    }
}

fn summaries(
    bytes: &[u8],
    end_offset: Offset,
    checks_crc: bool,
    next_offset: Offset,
) -> Result<AuditPortion, AuditError> {
    let mut batches = Vec::new();
    let mut rest = bytes;
    while !rest.is_empty() {
        let header =
            BatchHeader::parse(rest).map_err(|error| AuditError::Unreadable(error.to_string()))?;
        let size = header.size_in_bytes();
        let Some((batch, behind)) = rest.split_at_checked(size) else {
            let message = format!("the batch at {} is truncated", header.base_offset);
            return Err(AuditError::Unreadable(message));
        };
        if header.base_offset >= end_offset {
            break;
        }
        batches.push(BatchSummary {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            leader_epoch: header.partition_leader_epoch,
            crc: header.crc,
            size_bytes: u32::try_from(size).unwrap_or(u32::MAX),
            is_damaged: checks_crc && !verify_crc(batch),
        });
        rest = behind;
    }
    let end = batches
        .last()
        .map(|batch| batch.last_offset.saturating_add(1));
    Ok(AuditPortion {
        next_offset: end.unwrap_or(next_offset),
        batches,
    })
}
