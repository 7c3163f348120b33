//! Records as bytes, in the format of Kafka's `__share_group_state`.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use protocol::Str;
use protocol::data::share_snapshot::{ShareSnapshotKey, ShareSnapshotValue};
use protocol::data::share_update::{ShareUpdateKey, ShareUpdateValue};
use types::{LeaderEpoch, SharePartitionKey, TopicId};

use super::LeaderEpochHistory;
use crate::records::{CoordinatorRecordError, RawRecordFields, pair};
use crate::runtime::EncodedKeyValue;

const VALUE_VERSION: i16 = 0;
/// The type of the record that follows a snapshot with its [`LeaderEpochHistory`]. Kafka has no such record.
const HISTORY_TYPE: i16 = 0x5244;

/// The value of a record that was read from the log.
#[derive(Debug)]
pub(super) enum ShareStateRecord {
    Snapshot(ShareSnapshotValue),
    Update(ShareUpdateValue),
    History(LeaderEpochHistory),
    Tombstone,
}

/// Encodes a snapshot, or a tombstone if there is no value.
pub(super) fn encode_snapshot(
    key: &SharePartitionKey,
    value: Option<&ShareSnapshotValue>,
) -> Result<EncodedKeyValue, CoordinatorRecordError> {
    pair(
        ShareSnapshotKey::RECORD_TYPE,
        &snapshot_key(key),
        VALUE_VERSION,
        value,
    )
}

pub(super) fn encode_history(
    key: &SharePartitionKey,
    history: &LeaderEpochHistory,
) -> Result<EncodedKeyValue, CoordinatorRecordError> {
    let no_value = None::<&ShareSnapshotValue>;
    let (key, _) = pair(HISTORY_TYPE, &snapshot_key(key), VALUE_VERSION, no_value)?;
    let mut value = BytesMut::new();
    value.put_i16(VALUE_VERSION);
    for (epoch, start_offset) in history.epochs() {
        value.put_i32(epoch.0);
        value.put_i64(*start_offset);
    }
    Ok((key, Some(value.freeze())))
}

fn decode_history(value: &[u8]) -> Option<LeaderEpochHistory> {
    let mut rest = value.strip_prefix(&VALUE_VERSION.to_be_bytes())?;
    let mut epochs = Vec::new();
    while !rest.is_empty() {
        epochs.push((
            LeaderEpoch(rest.try_get_i32().ok()?),
            rest.try_get_i64().ok()?,
        ));
    }
    Some(LeaderEpochHistory::new(&epochs))
}

fn snapshot_key(key: &SharePartitionKey) -> ShareSnapshotKey {
    ShareSnapshotKey {
        group_id: Str::from(&*key.group),
        topic_id: key.topic_id.0,
        partition: key.partition,
    }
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

/// Returns `None` for an unknown record.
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
        HISTORY_TYPE => {
            let fields = RawRecordFields::new(key, None)?;
            let (key, _) = fields.read::<ShareSnapshotKey, ShareSnapshotValue>()?;
            let key = key_of(&key.group_id, key.topic_id, key.partition);
            let history = value.and_then(|value| decode_history(value));
            history.map(|history| (key, ShareStateRecord::History(history)))
        }
        _ => None,
    })
}
