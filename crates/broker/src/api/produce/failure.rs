//! Maps the errors of the stages and of the log to the error codes of a `Produce` response.

use config::MIRROR_SOURCE_CONFIG;
use protocol::Str;
use protocol::messages::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use protocol::records::BatchValidationError;
use storage::AppendError;
use tracing::{debug, error, warn};
use types::{ErrorCode, Offset};

use crate::coordinators::transaction::VerificationError;
use crate::partition::{Partition, PartitionAppendError};
use crate::schema_registry::validation::SchemaValidationError;

/// The first version whose response has error messages (KIP-467).
const FIRST_VERSION_WITH_MESSAGES: i16 = 8;
/// The first version whose clients know `KAFKA_STORAGE_ERROR`. Older ones get `NOT_LEADER_OR_FOLLOWER`.
const FIRST_VERSION_WITH_STORAGE_ERROR: i16 = 4;
/// The first version whose clients know `TRANSACTION_ABORTABLE` (KIP-890).
const FIRST_VERSION_WITH_ABORTABLE: i16 = 11;

const UNKNOWN_OFFSET: Offset = -1;

/// The error for one partition of a response.
#[derive(Debug)]
pub(super) struct ProducePartitionError {
    pub(super) code: ErrorCode,
    /// As in Kafka, this is -1 unless the log itself rejected the batch.
    log_start_offset: Offset,
    message: Option<String>,
    record_errors: Vec<BatchIndexAndErrorMessage>,
}

impl From<ErrorCode> for ProducePartitionError {
    fn from(code: ErrorCode) -> Self {
        Self {
            code,
            log_start_offset: UNKNOWN_OFFSET,
            message: None,
            record_errors: Vec::new(),
        }
    }
}

impl ProducePartitionError {
    fn at(code: ErrorCode, log_start_offset: Offset) -> Self {
        Self {
            log_start_offset,
            ..Self::from(code)
        }
    }

    pub(super) fn into_response(self, index: i32, version: i16) -> PartitionProduceResponse {
        let code = match self.code {
            ErrorCode::KafkaStorageError if version < FIRST_VERSION_WITH_STORAGE_ERROR => {
                ErrorCode::NotLeaderOrFollower
            }
            code => code,
        };
        let mut response = PartitionProduceResponse {
            index,
            error_code: code.to_wire(),
            base_offset: UNKNOWN_OFFSET,
            log_append_time_ms: -1,
            log_start_offset: self.log_start_offset,
            ..PartitionProduceResponse::default()
        };
        if version >= FIRST_VERSION_WITH_MESSAGES {
            response.record_errors = self.record_errors;
            response.error_message = self.message.map(Str::from);
        }
        response
    }
}

/// As in Kafka, a coordinator that does not respond maps to `NOT_ENOUGH_REPLICAS`, which every producer retries without
/// refreshing its metadata.
pub(super) fn of_verification(error: VerificationError, version: i16) -> ProducePartitionError {
    let message = match error {
        VerificationError::Unanswered => Some("The transaction coordinator is not responding."),
        VerificationError::NotAdded => Some("The partition was not added to the transaction."),
        VerificationError::Refused(_) => None,
    };
    let code = error.code(
        version >= FIRST_VERSION_WITH_ABORTABLE,
        ErrorCode::NotEnoughReplicas,
    );
    ProducePartitionError {
        message: message.map(str::to_owned),
        ..code.into()
    }
}

/// A schema registry that does not respond maps to `NOT_ENOUGH_REPLICAS`, as a coordinator does.
pub(super) fn of_schema_validation(
    partition: &Partition,
    error: SchemaValidationError,
) -> ProducePartitionError {
    let (index, message) = match error {
        SchemaValidationError::NotLeader => return ErrorCode::NotLeaderOrFollower.into(),
        SchemaValidationError::Corrupt => return ErrorCode::CorruptMessage.into(),
        SchemaValidationError::Unanswered => {
            return ProducePartitionError {
                message: Some("The schema registry is not responding.".to_owned()),
                ..ErrorCode::NotEnoughReplicas.into()
            };
        }
        SchemaValidationError::TimedOut => {
            return ProducePartitionError {
                message: Some("Schema validation did not finish in time.".to_owned()),
                ..ErrorCode::RequestTimedOut.into()
            };
        }
        SchemaValidationError::Record(index, message) => (index, message),
    };
    debug!(partition = %partition.topic_partition(), index, reason = ?message, "records refused");
    partition.traffic().on_produce();
    partition.traffic().on_failed_produce(0);
    ProducePartitionError {
        record_errors: vec![BatchIndexAndErrorMessage {
            batch_index: index,
            batch_index_error_message: Some(message.as_str().into()),
        }],
        message: Some(format!(
            "Record {index} of the batch was rejected. {message}"
        )),
        ..ProducePartitionError::at(ErrorCode::InvalidRecord, log_start_of(partition))
    }
}

/// Maps the error of an append, and logs storage errors.
pub(super) fn of(partition: &Partition, failure: PartitionAppendError) -> ProducePartitionError {
    let name = partition.topic_partition();
    debug!(partition = %name, ?failure, "records refused");
    match failure {
        PartitionAppendError::NotLeader => ErrorCode::NotLeaderOrFollower.into(),
        PartitionAppendError::Stopped => ErrorCode::KafkaStorageError.into(),
        PartitionAppendError::TooFewInSync => {
            ProducePartitionError::at(ErrorCode::NotEnoughReplicas, log_start_of(partition))
        }
        PartitionAppendError::Transactional => ErrorCode::TransactionalIdAuthorizationFailed.into(),
        PartitionAppendError::Mirrored => ProducePartitionError {
            message: Some(format!(
                "Topic {} is a read-only mirror, because it has {MIRROR_SOURCE_CONFIG}. To make it \
                 writable, run: kcli mirror promote",
                name.topic
            )),
            ..ErrorCode::InvalidTopicException.into()
        },
        PartitionAppendError::Invalid(invalid) => of_invalid(partition, &invalid),
        PartitionAppendError::Log {
            error,
            log_start_offset,
        } => of_log(partition, &error, log_start_offset),
    }
}

/// As [`of`], for another request that appends.
pub(in crate::api) fn code_of(partition: &Partition, failure: PartitionAppendError) -> ErrorCode {
    of(partition, failure).code
}

fn of_invalid(partition: &Partition, invalid: &BatchValidationError) -> ProducePartitionError {
    let code = match invalid {
        BatchValidationError::NoBatch
        | BatchValidationError::MoreThanOneBatch
        | BatchValidationError::OldMagic { .. } => {
            return ErrorCode::InvalidRecord.into();
        }
        BatchValidationError::Corrupt(_) => return ErrorCode::CorruptMessage.into(),
        BatchValidationError::TooLarge { .. } => return ErrorCode::MessageTooLarge.into(),
        BatchValidationError::LargerThanSegment { .. } => {
            return ErrorCode::RecordListTooLarge.into();
        }
        BatchValidationError::ZstdNotAllowed => {
            return ErrorCode::UnsupportedCompressionType.into();
        }
        BatchValidationError::Timestamps { .. } => ErrorCode::InvalidTimestamp,
        BatchValidationError::BaseOffset { .. }
        | BatchValidationError::Count { .. }
        | BatchValidationError::Control
        | BatchValidationError::Sequence { .. }
        | BatchValidationError::TransactionWithoutProducer
        | BatchValidationError::NullKeys { .. }
        | BatchValidationError::RecordTooLarge { .. }
        | BatchValidationError::Records(_) => ErrorCode::InvalidRecord,
        BatchValidationError::Recompress { .. } => ErrorCode::UnknownServerError,
    };
    let errors = invalid.record_errors().iter();
    let record_errors: Vec<_> = errors
        .map(|record| BatchIndexAndErrorMessage {
            batch_index: record.index,
            batch_index_error_message: Some(record.message.as_str().into()),
        })
        .collect();
    ProducePartitionError {
        message: (!record_errors.is_empty()).then(|| invalid.to_string()),
        record_errors,
        ..ProducePartitionError::at(code, log_start_of(partition))
    }
}

fn log_start_of(partition: &Partition) -> Offset {
    partition.visible_start(partition.log_start_offset())
}

fn of_log(
    partition: &Partition,
    error: &AppendError,
    log_start_offset: Offset,
) -> ProducePartitionError {
    let name = partition.topic_partition();
    let code = match error {
        AppendError::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
        AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
        AppendError::OutsideTransaction { .. } | AppendError::InsideTransaction { .. } => {
            ErrorCode::InvalidTxnState
        }
        AppendError::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
        AppendError::TooManyProducers { count_max } => {
            return ProducePartitionError {
                message: Some(format!(
                    "The broker has reached its limit of {count_max} producer IDs \
                     (raudal.producer.ids.max), and accepts no new producers until others expire."
                )),
                ..ProducePartitionError::at(ErrorCode::ThrottlingQuotaExceeded, log_start_offset)
            };
        }
        AppendError::LargerThanSegment { .. } => return ErrorCode::RecordListTooLarge.into(),
        AppendError::StaleLeaderEpoch { .. } => return ErrorCode::NotLeaderOrFollower.into(),
        AppendError::RetryOfMissing { .. } => {
            return ProducePartitionError {
                message: Some(error.to_string()),
                ..ErrorCode::KafkaStorageError.into()
            };
        }
        AppendError::Malformed { .. } => ErrorCode::InvalidRecord,
        AppendError::UnexpectedOffset { .. } => {
            error!(partition = %name, %error, "leader append failed with an unexpected offset");
            ErrorCode::UnknownServerError
        }
        AppendError::Storage(cause) => {
            warn!(partition = %name, error = %cause, "records cannot be written");
            return ErrorCode::KafkaStorageError.into();
        }
    };
    ProducePartitionError::at(code, log_start_offset)
}
