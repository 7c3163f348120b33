//! Records of `__consumer_offsets` that belong to the partition as a whole. Kafka has no such types, and skips them.
//!
//! ```text
//! key    type: int16
//! value  version: int16 │ state epoch: int32, in `ShareStateEpoch` only
//! ```

use bytes::{BufMut as _, Bytes, BytesMut};

use crate::handover::HandoverCompleteRecord;
use crate::runtime::EncodedKeyValue;

const MARKER_TYPE: i16 = HandoverCompleteRecord::RECORD_TYPE + 1;
const STATE_EPOCH_TYPE: i16 = HandoverCompleteRecord::RECORD_TYPE + 2;
const VERSION: i16 = 0;

/// A record that belongs to no group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShardRecord {
    /// Share and streams records count only after this one, if the topic was created below level 9 of `raudal.version`.
    /// Earlier ones were left by Kafka, and their ids may have been reused since. It is written once, so compaction never
    /// moves it past a record that counts.
    ShareAndStreamsMarker,
    /// The latest state epoch that any share group of the partition has used. It outlives the groups. A coordinator
    /// without a lease repeats it to prove that it is still the leader.
    ShareStateEpoch(i32),
}

impl ShardRecord {
    pub(crate) fn encode(self) -> EncodedKeyValue {
        let mut value = BytesMut::new();
        value.put_i16(VERSION);
        let record_type = match self {
            Self::ShareAndStreamsMarker => MARKER_TYPE,
            Self::ShareStateEpoch(epoch) => {
                value.put_i32(epoch);
                STATE_EPOCH_TYPE
            }
        };
        let key = Bytes::copy_from_slice(&record_type.to_be_bytes());
        (key, Some(value.freeze()))
    }

    /// Returns `None` for any other record.
    pub(crate) fn decode(key: &[u8], value: Option<&Bytes>) -> Option<Self> {
        match i16::from_be_bytes(*key.first_chunk()?) {
            MARKER_TYPE => Some(Self::ShareAndStreamsMarker),
            STATE_EPOCH_TYPE => {
                let epoch = value?.get(size_of::<i16>()..)?.first_chunk()?;
                Some(Self::ShareStateEpoch(i32::from_be_bytes(*epoch)))
            }
            _ => None,
        }
    }
}
