//! Records as bytes, in the format of Kafka's `__share_group_state`.

use bytes::Bytes;
use protocol::Str;
use protocol::data::share_snapshot::{ShareSnapshotKey, ShareSnapshotValue};
use protocol::data::share_update::{ShareUpdateKey, ShareUpdateValue};
use types::{SharePartitionKey, TopicId};

use crate::records::{CoordinatorRecordError, RawRecordFields, pair};
use crate::runtime::EncodedKeyValue;

const VALUE_VERSION: i16 = 0;

/// The value of a record that was read from the log.
#[derive(Debug)]
pub(super) enum ShareStateRecord {
    Snapshot(ShareSnapshotValue),
    Update(ShareUpdateValue),
    Tombstone,
}

/// Encodes a snapshot, or a tombstone if there is no value.
pub(super) fn encode_snapshot(
    key: &SharePartitionKey,
    value: Option<&ShareSnapshotValue>,
) -> Result<EncodedKeyValue, CoordinatorRecordError> {
    let key = ShareSnapshotKey {
        group_id: Str::from(&*key.group),
        topic_id: key.topic_id.0,
        partition: key.partition,
    };
    pair(ShareSnapshotKey::RECORD_TYPE, &key, VALUE_VERSION, value)
}

pub(super) fn encode_update(
    key: &SharePartitionKey,
    value: &ShareUpdateValue,
) -> Result<EncodedKeyValue, CoordinatorRecordError> {
    let key = ShareUpdateKey {
        group_id: Str::from(&*key.group),
        topic_id: key.topic_id.0,
        partition: key.partition,
    };
    pair(
        ShareUpdateKey::RECORD_TYPE,
        &key,
        VALUE_VERSION,
        Some(value),
    )
}

/// Returns `None` for a record that Kafka 4.4 does not write.
pub(super) fn decode(
    key: &Bytes,
    value: Option<&Bytes>,
) -> Result<Option<(SharePartitionKey, ShareStateRecord)>, CoordinatorRecordError> {
    let key_of = |group: &str, topic_id, partition| SharePartitionKey {
        group: group.into(),
        topic_id: TopicId(topic_id),
        partition,
    };
    let fields = RawRecordFields::new(key, value)?;
    Ok(match fields.record_type {
        ShareSnapshotKey::RECORD_TYPE => {
            let (key, value) = fields.read::<ShareSnapshotKey, ShareSnapshotValue>()?;
            let record = value.map_or(ShareStateRecord::Tombstone, ShareStateRecord::Snapshot);
            Some((key_of(&key.group_id, key.topic_id, key.partition), record))
        }
        ShareUpdateKey::RECORD_TYPE => {
            let (key, value) = fields.read::<ShareUpdateKey, ShareUpdateValue>()?;
            let key = key_of(&key.group_id, key.topic_id, key.partition);
            value.map(|value| (key, ShareStateRecord::Update(value)))
        }
        _ => None,
    })
}
