//! The time up to which the bucket has all committed records of a partition, and the object that passes it to a restore.

use std::collections::BTreeMap;

use bytes::{Buf as _, BufMut as _, Bytes, TryGetError};
use metadata::{MetadataOffset, TieredState};
use types::{Offset, PartitionIndex, TimestampMs, TopicId, Uuid};

use crate::LocalLogView;
use crate::codec::{self, ObjectFormatError, get_list, put_list};

const MAGIC: [u8; 4] = *b"RDRP";

/// A restore that reaches `offset` loses nothing that was written before `time_ms`.
///
/// This stays true whatever is uploaded or lost later, so a restore may use a point of any age and of any former leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestorePoint {
    /// The time, by the broker's clock.
    pub time_ms: TimestampMs,
    /// The exclusive end of a partition's records in the bucket, or 0 if it needs none. For the metadata, a backup's offset.
    pub offset: Offset,
}

/// Derives a partition's [`RestorePoint`] from a leader's observations of its log, because record timestamps may be arbitrary.
#[derive(Clone, Debug, Default)]
pub struct RestorePointTracker {
    point: Option<RestorePoint>,
    /// For each segment, the last log end offset that was seen while it was active, and when.
    observations: BTreeMap<Offset, (Offset, TimestampMs)>,
}

impl RestorePointTracker {
    /// The point's time, after one more observation that began at `now_ms`. `None` if the partition has waiting records and no upload.
    pub fn observe(
        &mut self,
        state: Option<&TieredState>,
        log: &LocalLogView,
        now_ms: TimestampMs,
    ) -> Option<TimestampMs> {
        let active = log.segments.last()?;
        let uploaded_end = state
            .map_or(0, |state| state.end_offset)
            .max(log.start_offset);
        let uploaded = state.filter(|state| !state.is_empty());
        let offset = uploaded.map_or(0, |state| state.end_offset);
        if self.point.is_none() {
            // A new leader knows only the timestamps of the records.
            let timestamp = if uploaded_end >= active.base_offset {
                log.first_ms
            } else {
                uploaded.map(|state| state.newest_ms)
            };
            self.point = timestamp.map(|ms| RestorePoint {
                time_ms: ms.min(now_ms),
                offset,
            });
        }
        // A new leader's high watermark may be too low, so the log end offset counts.
        self.observations
            .insert(active.base_offset, (active.end_offset, now_ms));
        while let Some(oldest) = self.observations.first_entry()
            && oldest.get().0 <= uploaded_end
        {
            let (_, time_ms) = oldest.remove();
            if self.point.is_none_or(|point| point.time_ms < time_ms) {
                self.point = Some(RestorePoint { time_ms, offset });
            }
        }
        self.point.map(|point| point.time_ms)
    }

    /// The result of the last observation.
    #[must_use]
    pub const fn point(&self) -> Option<RestorePoint> {
        self.point
    }
}

/// The object in which a broker stores its restore points. Without it, a restore cannot tell an idle partition from one
/// whose uploads were behind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerRestorePoints {
    /// The point of the metadata, if the broker uploads them.
    pub metadata: Option<RestorePoint>,
    /// The points of the partitions that the broker leads.
    pub partitions: Vec<((TopicId, PartitionIndex), RestorePoint)>,
}

impl BrokerRestorePoints {
    /// The object's bytes.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        codec::seal(MAGIC, |out| {
            put_list(out, self.metadata.as_slice(), put_point);
            put_list(out, &self.partitions, |((topic_id, index), point), out| {
                out.put_slice(topic_id.0.as_bytes());
                out.put_i32(*index);
                put_point(point, out);
            });
        })
    }

    /// What [`encode`](Self::encode) has written.
    ///
    /// # Errors
    /// See [`ObjectFormatError`].
    pub fn decode(object: &[u8]) -> Result<Self, ObjectFormatError> {
        let input = &mut codec::open(MAGIC, object)?;
        Ok(Self {
            metadata: get_list(input, get_point)?.pop(),
            partitions: get_list(input, |input| {
                let topic_id = TopicId(Uuid::from_bytes(input.try_get_u128()?.to_be_bytes()));
                Ok(((topic_id, input.try_get_i32()?), get_point(input)?))
            })?,
        })
    }
}

fn put_point(point: &RestorePoint, out: &mut Vec<u8>) {
    out.put_i64(point.time_ms);
    out.put_i64(point.offset);
}

fn get_point(input: &mut &[u8]) -> Result<RestorePoint, TryGetError> {
    Ok(RestorePoint {
        time_ms: input.try_get_i64()?,
        offset: input.try_get_i64()?,
    })
}

/// The restore points of all brokers, as they apply to one metadata backup.
#[derive(Clone, Debug)]
pub struct ClusterRestorePoints {
    /// The backup lacks no topic or partition from before this time.
    metadata_ms: TimestampMs,
    partitions: BTreeMap<(TopicId, PartitionIndex), Vec<RestorePoint>>,
}

impl ClusterRestorePoints {
    /// Combines the brokers' objects for the backup with this offset and time.
    #[must_use]
    pub fn new(
        brokers: Vec<BrokerRestorePoints>,
        backup_offset: MetadataOffset,
        taken_ms: TimestampMs,
    ) -> Self {
        let of_metadata = brokers.iter().filter_map(|broker| broker.metadata);
        let metadata_ms = latest_reached(of_metadata, backup_offset).unwrap_or(taken_ms);
        let mut partitions = BTreeMap::<_, Vec<_>>::new();
        for (key, point) in brokers.into_iter().flat_map(|broker| broker.partitions) {
            partitions.entry(key).or_default().push(point);
        }
        Self {
            metadata_ms: metadata_ms.max(taken_ms),
            partitions,
        }
    }

    /// The greatest end offset that a broker has reported as uploaded.
    #[must_use]
    pub fn uploaded_end(&self, key: (TopicId, PartitionIndex)) -> Offset {
        let points = self.partitions.get(&key).into_iter().flatten();
        points.map(|point| point.offset).max().unwrap_or(0)
    }

    /// The time up to which a partition is complete if it is restored up to `end_offset`. It is no later than that of the
    /// metadata, because a topic that was created after that is lost altogether.
    #[must_use]
    pub fn complete_until(
        &self,
        key: (TopicId, PartitionIndex),
        end_offset: Offset,
    ) -> Option<TimestampMs> {
        let points = self.partitions.get(&key)?.iter().copied();
        Some(latest_reached(points, end_offset)?.min(self.metadata_ms))
    }
}

fn latest_reached(
    points: impl Iterator<Item = RestorePoint>,
    offset: Offset,
) -> Option<TimestampMs> {
    let reached = points.filter(|point| point.offset <= offset);
    reached.map(|point| point.time_ms).max()
}
