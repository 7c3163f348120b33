//! Conversions between the types of an audit and the wire. Numbers from the wire are checked.

use tonic::{Code, Status};
use types::{LeaderEpoch, Offset, TopicId, Uuid};

use super::model::{
    AuditError, AuditRange, AuditedReplica, BatchSummary, DataLossReport, MissingRecords,
    PartitionId, ReplicaState,
};
use crate::proto::audit::v1 as wire;
use crate::wire_uuid::uuid_to_wire;
use wire::replica::State;

/// The largest number of partitions in a request for positions.
pub(super) const PARTITIONS_MAX: usize = 10_000;
/// The largest number of ranges of lost records in an answer.
const MISSING_MAX: usize = 10_000;

pub(super) fn partition_to_wire(partition: &PartitionId) -> wire::Partition {
    wire::Partition {
        topic_id: uuid_to_wire(partition.topic_id.0),
        partition: partition.partition,
    }
}

pub(super) fn partition_from_wire(partition: &wire::Partition) -> Result<PartitionId, Status> {
    let id = <[u8; 16]>::try_from(&partition.topic_id[..]);
    let id = id.map_err(|_length| invalid("topic id"))?;
    if partition.partition < 0 {
        return Err(invalid("partition"));
    }
    Ok(PartitionId {
        topic_id: TopicId(Uuid::from_bytes(id)),
        partition: partition.partition,
    })
}

pub(super) fn range_to_wire(range: &AuditRange) -> wire::Range {
    wire::Range {
        partition: Some(partition_to_wire(&range.partition)),
        from_offset: range.from_offset,
        end_offset: range.end_offset,
        deep: range.is_deep,
    }
}

pub(super) fn range_from_wire(range: Option<&wire::Range>) -> Result<AuditRange, Status> {
    let range = range.ok_or_else(|| invalid("range"))?;
    let partition = range
        .partition
        .as_ref()
        .ok_or_else(|| invalid("partition"))?;
    if range.from_offset < 0 || range.end_offset < range.from_offset {
        return Err(invalid("range"));
    }
    Ok(AuditRange {
        partition: partition_from_wire(partition)?,
        from_offset: range.from_offset,
        end_offset: range.end_offset,
        is_deep: range.deep,
    })
}

pub(super) fn invalid(field: &str) -> Status {
    Status::invalid_argument(format!("invalid {field}"))
}

pub(super) fn replica_to_wire(replica: &AuditedReplica) -> wire::Replica {
    let state = match replica.state {
        ReplicaState::Leader => State::Leader,
        ReplicaState::Follower => State::Follower,
        ReplicaState::Absent => State::Absent,
        ReplicaState::Offline => State::Offline,
    };
    wire::Replica {
        state: state.into(),
        leader_epoch: replica.leader_epoch.0,
        log_start_offset: replica.log_start_offset,
        high_watermark: replica.high_watermark,
        log_end_offset: replica.log_end_offset,
    }
}

pub(super) fn replica_from_wire(replica: &wire::Replica) -> Option<AuditedReplica> {
    let state = match replica.state() {
        State::Leader => ReplicaState::Leader,
        State::Follower => ReplicaState::Follower,
        State::Absent => ReplicaState::Absent,
        State::Offline => ReplicaState::Offline,
        State::Unspecified => return None,
    };
    Some(AuditedReplica {
        state,
        leader_epoch: LeaderEpoch(replica.leader_epoch),
        log_start_offset: replica.log_start_offset,
        high_watermark: replica.high_watermark,
        log_end_offset: replica.log_end_offset,
    })
}

pub(super) fn data_loss_to_wire(report: DataLossReport) -> wire::MissingResponse {
    let missing = report.missing.iter().take(MISSING_MAX);
    let discarded = report.discarded.iter().take(MISSING_MAX);
    let discarded = discarded.map(|(records, last_epoch)| wire::DiscardedRecords {
        records: Some(missing_to_wire(records)),
        last_epoch: last_epoch.0,
    });
    let offline = report.offline.iter().take(MISSING_MAX);
    wire::MissingResponse {
        offline: offline.map(partition_to_wire).collect(),
        missing: missing.map(missing_to_wire).collect(),
        discarded: discarded.collect(),
        recovery_blockers: report.recovery_blockers,
    }
}

pub(super) fn data_loss_from_wire(response: wire::MissingResponse) -> Option<DataLossReport> {
    let missing = response.missing.iter().map(missing_from_wire);
    let discarded = response.discarded.iter().map(|discarded| {
        let records = missing_from_wire(discarded.records.as_ref()?)?;
        Some((records, LeaderEpoch(discarded.last_epoch)))
    });
    let offline = response.offline.iter().map(partition_from_wire);
    Some(DataLossReport {
        offline: offline.collect::<Result<_, _>>().ok()?,
        missing: missing.collect::<Option<_>>()?,
        discarded: discarded.collect::<Option<_>>()?,
        recovery_blockers: response.recovery_blockers,
    })
}

fn missing_to_wire(missing: &MissingRecords) -> wire::MissingRecords {
    wire::MissingRecords {
        partition: Some(partition_to_wire(&missing.partition)),
        from_offset: missing.from_offset,
        end_offset: missing.end_offset,
    }
}

fn missing_from_wire(missing: &wire::MissingRecords) -> Option<MissingRecords> {
    Some(MissingRecords {
        partition: partition_from_wire(missing.partition.as_ref()?).ok()?,
        from_offset: missing.from_offset,
        end_offset: missing.end_offset,
    })
}

pub(super) fn batch_to_wire(batch: &BatchSummary) -> wire::Batch {
    wire::Batch {
        base_offset: batch.base_offset,
        last_offset: batch.last_offset,
        leader_epoch: batch.leader_epoch.0,
        crc: batch.crc,
        size_bytes: batch.size_bytes,
        is_damaged: batch.is_damaged,
    }
}

pub(super) fn batch_from_wire(batch: &wire::Batch) -> BatchSummary {
    BatchSummary {
        base_offset: batch.base_offset,
        last_offset: batch.last_offset,
        leader_epoch: LeaderEpoch(batch.leader_epoch),
        crc: batch.crc,
        size_bytes: batch.size_bytes,
        is_damaged: batch.is_damaged,
    }
}

/// The offsets of a refusal, in the headers of a gRPC status. The client can then continue with another range.
const LOG_START_OFFSET: &str = "raudal-log-start-offset";
const HIGH_WATERMARK: &str = "raudal-high-watermark";

pub(super) fn refusal_to_status(error: &AuditError) -> Status {
    let message = error.to_string();
    match error {
        AuditError::Absent => Status::not_found(message),
        AuditError::OutOfRange {
            log_start_offset,
            high_watermark,
        } => {
            let mut status = Status::out_of_range(message);
            let headers = status.metadata_mut();
            headers.insert(LOG_START_OFFSET, (*log_start_offset).into());
            headers.insert(HIGH_WATERMARK, (*high_watermark).into());
            status
        }
        AuditError::Unreadable(what) => Status::data_loss(what),
        AuditError::Busy => Status::resource_exhausted(message),
    }
}

/// The refusal in a status; `None` if the connection failed.
pub(super) fn refusal_from_status(status: &Status) -> Option<AuditError> {
    let header = |name| -> Option<Offset> {
        let value = status.metadata().get(name)?;
        value.to_str().ok()?.parse().ok()
    };
    match status.code() {
        Code::NotFound => Some(AuditError::Absent),
        Code::OutOfRange => Some(AuditError::OutOfRange {
            log_start_offset: header(LOG_START_OFFSET)?,
            high_watermark: header(HIGH_WATERMARK)?,
        }),
        Code::DataLoss => Some(AuditError::Unreadable(status.message().to_owned())),
        Code::ResourceExhausted => Some(AuditError::Busy),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_survive_the_status() {
        let errors = [
            AuditError::Absent,
            AuditError::OutOfRange {
                log_start_offset: 5,
                high_watermark: 90,
            },
            AuditError::Unreadable("segment 0 is torn".to_owned()),
            AuditError::Busy,
        ];
        for error in errors {
            let status = refusal_to_status(&error);
            assert_eq!(refusal_from_status(&status), Some(error));
        }
        assert_eq!(refusal_from_status(&Status::unavailable("gone")), None);
    }

    #[test]
    fn ranges_out_of_range_are_refused() {
        let good = AuditRange {
            partition: PartitionId {
                topic_id: TopicId(Uuid::ONE),
                partition: 0,
            },
            from_offset: 3,
            end_offset: 9,
            is_deep: true,
        };
        let wire = range_to_wire(&good);
        assert_eq!(range_from_wire(Some(&wire)).expect("good"), good);
        let mut backwards = wire.clone();
        backwards.end_offset = 2;
        let mut negative = wire.clone();
        negative.from_offset = -1;
        let mut nameless = wire;
        nameless.partition = None;
        for bad in [Some(&backwards), Some(&negative), Some(&nameless), None] {
            assert!(range_from_wire(bad).is_err());
        }
    }
}
