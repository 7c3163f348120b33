//! Records as bytes, in the format of Kafka's `__transaction_state`.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use protocol::data::transaction_log::{PartitionsSchema, TransactionLogKey, TransactionLogValue};
use types::{ProducerId, ProducerIdAndEpoch, TopicPartition};

use super::state::{TransactionMetadata, TransactionPhase, TransactionVersion, TransactionalId};
use crate::records::{CoordinatorRecordError, RawRecordFields, pair};
use crate::runtime::EncodedKeyValue;

/// Kafka's state of an id that expires. It writes a tombstone instead, but the format has it.
const DEAD: i8 = 6;
/// Kafka's state of an open transaction that is about to be aborted. It does not write that either.
const PREPARE_EPOCH_FENCE: i8 = 7;

/// One record: an id and all that is known of it. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRecord {
    /// The transactional id.
    pub id: TransactionalId,
    /// Its producer and transaction.
    pub transaction: Option<TransactionMetadata>,
}

impl TransactionRecord {
    /// Key and value, at that level of `transaction.version`. Level 0 has the plain form, which has neither a former
    /// epoch nor what protocol v2 needs: such records are written in the flexible form at any level.
    ///
    /// # Errors
    /// [`CoordinatorRecordError::Unwritable`] if the id is longer than 32,767 bytes.
    pub fn encode(&self, level: i16) -> Result<EncodedKeyValue, CoordinatorRecordError> {
        let key = TransactionLogKey {
            transactional_id: (*self.id).into(),
        };
        let transaction = self.transaction.as_ref();
        let is_flexible = level >= 1
            || transaction
                .is_some_and(|it| it.protocol == TransactionVersion::V2 || it.former.is_some());
        let value = transaction.map(|it| value_of(it, is_flexible));
        let version = i16::from(is_flexible);
        pair(
            TransactionLogKey::RECORD_TYPE,
            &key,
            version,
            value.as_ref(),
        )
    }

    /// Reads key and value. `None`: a record of a type or state that Kafka 4.4 does not have.
    ///
    /// # Errors
    /// If the bytes are not what they say they are, or of an unknown version.
    pub fn decode(
        key: &Bytes,
        value: Option<&Bytes>,
    ) -> Result<Option<Self>, CoordinatorRecordError> {
        let fields = RawRecordFields::new(key, value)?;
        if fields.record_type != TransactionLogKey::RECORD_TYPE {
            return Ok(None);
        }
        let (key, value) = fields.read::<TransactionLogKey, TransactionLogValue>()?;
        let transaction = match value.filter(|it| it.transaction_status != DEAD) {
            Some(value) => match phase_of(value.transaction_status) {
                Some(phase) => Some(transaction_of(&value, phase)),
                None => return Ok(None),
            },
            None => None,
        };
        let id = Arc::from(&*key.transactional_id);
        Ok(Some(Self { id, transaction }))
    }
}

fn value_of(transaction: &TransactionMetadata, is_flexible: bool) -> TransactionLogValue {
    let status = (0..)
        .zip(TransactionPhase::ALL)
        .find(|(_, it)| *it == transaction.phase);
    let has_partitions = transaction.phase != TransactionPhase::Empty;
    let mut value = TransactionLogValue {
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: status.expect("ALL has every phase").0,
        transaction_partitions: has_partitions.then(|| by_topic(&transaction.partitions)),
        transaction_last_update_timestamp_ms: transaction.updated_ms,
        transaction_start_timestamp_ms: transaction.started_ms,
        ..TransactionLogValue::default()
    };
    if is_flexible {
        let former = transaction.former.unwrap_or(ProducerIdAndEpoch::NONE);
        value.previous_producer_id = former.id.0;
        value.last_producer_epoch = former.epoch.0;
        value.next_producer_id = transaction.next_id.unwrap_or(ProducerId::NONE).0;
        value.client_transaction_version = transaction.protocol.level().into();
    }
    value
}

fn by_topic(partitions: &BTreeSet<TopicPartition>) -> Vec<PartitionsSchema> {
    let topics = crate::by_topic(partitions).into_iter();
    let topics = topics.map(|(topic, partition_ids)| PartitionsSchema {
        topic,
        partition_ids,
    });
    topics.collect()
}

fn phase_of(status: i8) -> Option<TransactionPhase> {
    match status {
        PREPARE_EPOCH_FENCE => Some(TransactionPhase::Ongoing),
        _ => TransactionPhase::ALL
            .get(usize::try_from(status).ok()?)
            .copied(),
    }
}

fn transaction_of(value: &TransactionLogValue, phase: TransactionPhase) -> TransactionMetadata {
    let mut partitions = BTreeSet::new();
    if matches!(
        phase,
        TransactionPhase::Ongoing | TransactionPhase::Prepare(_)
    ) {
        for topic in value.transaction_partitions.iter().flatten() {
            let name: Arc<str> = Arc::from(&*topic.topic);
            let indexes = topic.partition_ids.iter();
            partitions.extend(indexes.map(|index| TopicPartition::new(Arc::clone(&name), *index)));
        }
    }
    TransactionMetadata {
        producer: ProducerIdAndEpoch::new(value.producer_id, value.producer_epoch),
        former: former_of(value, phase),
        next_id: Some(ProducerId(value.next_producer_id)).filter(|id| id.is_known()),
        timeout_ms: value.transaction_timeout_ms,
        phase,
        partitions,
        started_ms: value.transaction_start_timestamp_ms,
        updated_ms: value.transaction_last_update_timestamp_ms,
        protocol: TransactionVersion::of_level(value.client_transaction_version),
    }
}

/// Kafka does not write the former epoch. After an `EndTxn` of protocol v2 it is the one before, which for epoch 0
/// is the last one of the previous id.
fn former_of(value: &TransactionLogValue, phase: TransactionPhase) -> Option<ProducerIdAndEpoch> {
    if !ProducerId(value.previous_producer_id).is_known() {
        return None;
    }
    let has_ended = matches!(
        phase,
        TransactionPhase::Prepare(_) | TransactionPhase::Complete(_)
    );
    let is_second =
        TransactionVersion::of_level(value.client_transaction_version) == TransactionVersion::V2;
    let epoch = match value.last_producer_epoch {
        epoch @ 0.. => epoch,
        _ if !(has_ended && is_second) => return None,
        _ if value.producer_epoch > 0 => value.producer_epoch - 1,
        _ => i16::MAX - 1,
    };
    Some(ProducerIdAndEpoch::new(value.previous_producer_id, epoch))
}
