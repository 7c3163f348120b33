//! The records of `__transaction_state` in words.

use bytes::Bytes;
use protocol::data::transaction_log::{TransactionLogKey, TransactionLogValue};
use protocol::wire::Reader;
use serde_json::{Value, json};

use super::{DecodedInternalRecord, Raw, time};

/// Kafka's names of the states, by their numbers in the log.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

/// Decodes a record of `__transaction_state`. `None` if its type is unknown.
///
/// # Errors
/// A sentence, if the bytes do not match their type and version.
pub fn decode_transaction(
    key: &Bytes,
    value: Option<&Bytes>,
) -> Result<Option<DecodedInternalRecord>, String> {
    let mut reader = Reader::new(key.clone());
    let record_type = reader.i16().map_err(|error| format!("key: {error}"))?;
    if record_type != TransactionLogKey::RECORD_TYPE {
        return Ok(None);
    }
    let decoded = Raw { reader, value }.read(
        "Transaction",
        |key: TransactionLogKey| json!({ "transactionalId": &*key.transactional_id }),
        |value: TransactionLogValue| transaction(&value),
    );
    decoded.map(Some)
}

fn transaction(value: &TransactionLogValue) -> Value {
    let status = value.transaction_status;
    let state = usize::try_from(status).ok().and_then(|it| STATES.get(it));
    let topics = value.transaction_partitions.iter().flatten();
    let partitions = topics.flat_map(|topic| {
        let indexes = topic.partition_ids.iter();
        indexes.map(|index| format!("{}-{index}", &*topic.topic))
    });
    json!({
        "state": state.map_or_else(|| json!(status), |name| json!(name)),
        "producerId": value.producer_id,
        "producerEpoch": value.producer_epoch,
        "partitions": partitions.collect::<Vec<_>>(),
        "timeoutMs": value.transaction_timeout_ms,
        "startedAt": time(value.transaction_start_timestamp_ms),
        "updatedAt": time(value.transaction_last_update_timestamp_ms),
        "transactionVersion": value.client_transaction_version,
        "previousProducerId": value.previous_producer_id,
        "nextProducerId": value.next_producer_id,
    })
}
