//! Compares the replicas of one partition.

use std::time::Duration;

use client::metadata::{Partition, Topic};
use futures_util::future::join_all;
use rpc::audit::ChunkDigest;
use types::{Offset, TopicId, TopicPartition};

use super::difference::{self, ReplicaDifference};
use super::record_scan;
use super::retention::AuditRetention;
use super::source::{
    AuditBroker, AuditPartition, CHUNK_OFFSETS, DigestRange, DigestSource, ReplicaAuditError,
    ReplicaDigests,
};

/// How often the replicas are asked for their high watermark: followers learn it a moment after the leader.
const LOOKS_MAX: u32 = 20;
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Retention may delete segments that are being compared. Then the comparison starts again, up to so many times.
const TRIES_MAX: u32 = 3;

/// Receives the progress of a comparison.
pub trait AuditProgress {
    /// The comparison of a partition begins, from one offset to another.
    fn begin(&self, partition: i32, from: Offset, end: Offset);
    /// This offset has been reached.
    fn at(&self, offset: Offset);
}

/// How replicas are compared.
#[derive(Debug, Clone, Copy)]
pub struct AuditMode {
    /// Whether brokers recompute every checksum.
    pub is_deep: bool,
    /// Whether the topic is compacted. Its records are then compared instead of its batches.
    pub is_compacted: bool,
}

/// The result for one partition.
#[derive(Debug)]
pub struct PartitionAudit {
    /// The partition.
    pub partition: i32,
    /// Brokers whose replicas were compared, and how each was read.
    pub compared: Vec<(i32, &'static str)>,
    /// Brokers whose replicas were not compared, and why.
    pub missing: Vec<(i32, String)>,
    /// Brokers whose log start differs from the leader's for a harmless reason, and the reason.
    pub notes: Vec<(i32, String)>,
    /// The first offset that was compared.
    pub from: Offset,
    /// The end of the compared range (exclusive).
    pub end: Offset,
    /// The number of batches that were compared.
    pub batches: u64,
    /// The total size of those batches.
    pub bytes: u64,
    /// The result.
    pub state: ReplicaAuditState,
}

/// How the replicas compare.
#[derive(Debug, PartialEq, Eq)]
pub enum ReplicaAuditState {
    /// All replicas are the same.
    Same,
    /// Replicas differ.
    Differs(ReplicaDifference),
    /// A replica has data on its disk that cannot be read.
    Damaged,
    /// The replicas that were compared are the same, but not all were compared.
    Incomplete,
    /// There is only one replica.
    Alone,
}

impl ReplicaAuditState {
    /// The result as one word.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::Differs(_) => "DIFFERS",
            Self::Damaged => "DAMAGED",
            Self::Incomplete => "incomplete",
            Self::Alone => "one replica",
        }
    }
}

/// Compares the replicas of a partition.
pub async fn audit(
    topic: &Topic,
    partition: &Partition,
    brokers: &[AuditBroker],
    retention: &AuditRetention<'_>,
    mode: AuditMode,
    bar: &dyn AuditProgress,
) -> PartitionAudit {
    let which = AuditPartition {
        topic: topic.name.to_string(),
        topic_id: TopicId(topic.id),
        partition: partition.index,
    };
    let mut audited = PartitionAudit {
        partition: partition.index,
        compared: Vec::new(),
        missing: Vec::new(),
        notes: Vec::new(),
        from: 0,
        end: 0,
        batches: 0,
        bytes: 0,
        state: ReplicaAuditState::Incomplete,
    };
    for _ in 0..TRIES_MAX {
        let sources = positions(&which, partition, brokers, &mut audited).await;
        audited.compared = sources
            .iter()
            .map(|it| {
                (
                    it.broker,
                    if mode.is_compacted {
                        "fetch"
                    } else {
                        it.method_name()
                    },
                )
            })
            .collect();
        warn_about_starts(&which, partition.leader, &sources, retention, &mut audited).await;
        let starts = sources.iter().map(|it| it.position.log_start_offset);
        let ends = sources.iter().map(|it| it.position.high_watermark);
        let (Some(from), Some(end)) = (starts.max(), ends.min()) else {
            return audited;
        };
        (audited.from, audited.end) = (from, end.max(from));
        let span = DigestRange {
            from,
            end: audited.end,
            is_deep: mode.is_deep,
        };
        (audited.batches, audited.bytes) = (0, 0);
        let compared = if span.from >= span.end {
            Ok(None)
        } else if mode.is_compacted {
            compare_compacted(&which, brokers, &sources, span, bar, &mut audited).await
        } else {
            compare(&sources, span, bar, &mut audited).await
        };
        match compared {
            Ok(Some(difference)) => {
                audited.state = ReplicaAuditState::Differs(difference);
                return audited;
            }
            Ok(None) => {
                audited.state = match (audited.missing.is_empty(), partition.replicas.len()) {
                    (false, _) => ReplicaAuditState::Incomplete,
                    (true, 1) => ReplicaAuditState::Alone,
                    (true, _) => ReplicaAuditState::Same,
                };
                return audited;
            }
            Err((broker, trouble)) => {
                audited.missing = vec![(broker, trouble.why)];
                if trouble.is_damage {
                    audited.state = ReplicaAuditState::Damaged;
                    return audited;
                }
            }
        }
    }
    audited
}

/// The replicas that answer. Replicas in the ISR get a moment to catch up with the committed offset.
async fn positions(
    which: &AuditPartition,
    partition: &Partition,
    brokers: &[AuditBroker],
    audited: &mut PartitionAudit,
) -> Vec<DigestSource> {
    let mut committed = None;
    for look in 1.. {
        let asked = partition.replicas.iter().map(|id| async move {
            let found = match brokers.iter().find(|broker| broker.id == *id) {
                Some(broker) => broker.replica(which).await,
                None => Err(ReplicaAuditError::new(
                    "the broker is not in the cluster now",
                )),
            };
            (*id, found)
        });
        let mut sources = Vec::new();
        audited.missing.clear();
        for (id, found) in join_all(asked).await {
            match found {
                Ok(source) => sources.push(source),
                Err(trouble) => audited.missing.push((id, trouble.why)),
            }
        }
        let highest = sources.iter().map(|it| it.position.high_watermark).max();
        // The high watermark of the first look. It keeps growing while producers write, so later looks compare with
        // this one.
        let committed = *committed.get_or_insert(highest.unwrap_or(0));
        let is_behind = |source: &&DigestSource| {
            source.position.high_watermark < committed && partition.isr.contains(&source.broker)
        };
        if look >= LOOKS_MAX || !sources.iter().any(|source| is_behind(&source)) {
            for source in &sources {
                if source.position.high_watermark < committed {
                    let at = source.position.high_watermark;
                    let why = format!(
                        "the replica is behind, at offset {at} of {committed}; compared up to \
                         that offset"
                    );
                    audited.missing.push((source.broker, why));
                }
            }
            return sources;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Vec::new()
}

/// Notes replicas whose log start differs from the leader's. A replica that starts later lacks records, which
/// consumers would lose if it became leader. That counts as a fault unless retention is about to delete these records
/// everywhere.
async fn warn_about_starts(
    which: &AuditPartition,
    leader: i32,
    sources: &[DigestSource],
    retention: &AuditRetention<'_>,
    audited: &mut PartitionAudit,
) {
    audited.notes.clear();
    let starts = sources
        .iter()
        .map(|it| (it.broker, it.position.log_start_offset));
    let starts: Vec<_> = starts.collect();
    let partition = TopicPartition::new(which.topic.as_str(), which.partition);
    for other in other_starts(&starts, leader) {
        let is_explained = match other.is_later() {
            true => {
                retention
                    .explains(&partition, other.broker, other.start)
                    .await
            }
            // The next fetch from the leader moves the follower's log start.
            false => true,
        };
        let list = match is_explained {
            true => &mut audited.notes,
            false => &mut audited.missing,
        };
        list.push((other.broker, other.explanation(is_explained)));
    }
}

/// A replica whose log start differs from the leader's.
#[derive(Debug, PartialEq, Eq)]
struct OtherStart {
    broker: i32,
    start: Offset,
    /// The leader's log start, or the smallest of the replicas' if the leader does not answer.
    expected: Offset,
    is_leaders: bool,
}

impl OtherStart {
    const fn is_later(&self) -> bool {
        self.start > self.expected
    }

    fn explanation(&self, is_explained: bool) -> String {
        let (start, expected) = (self.start, self.expected);
        let whose = if self.is_leaders {
            "the leader"
        } else {
            "another replica"
        };
        let why = match (is_explained, self.is_later()) {
            (false, _) => "the missing records are not due for deletion by retention",
            (true, true) => "each replica applies retention independently",
            (true, false) => "it has not yet deleted records that the leader has deleted",
        };
        let from = start.max(expected);
        format!(
            "its log starts at {start}, {whose} at {expected}; compared from offset {from}: {why}"
        )
    }
}

/// The replicas, by broker and log start offset, that differ from the leader.
fn other_starts(starts: &[(i32, Offset)], leader: i32) -> Vec<OtherStart> {
    let of_leader = starts.iter().find(|(broker, _)| *broker == leader);
    let first = starts.iter().map(|(_, start)| *start).min();
    let Some(expected) = of_leader.map(|(_, start)| *start).or(first) else {
        return Vec::new();
    };
    let others = starts.iter().filter(|(_, start)| *start != expected);
    let other = |(broker, start): &(i32, Offset)| OtherStart {
        broker: *broker,
        start: *start,
        expected,
        is_leaders: of_leader.is_some(),
    };
    others.map(other).collect()
}

async fn compare_compacted(
    which: &AuditPartition,
    brokers: &[AuditBroker],
    sources: &[DigestSource],
    span: DigestRange,
    bar: &dyn AuditProgress,
    audited: &mut PartitionAudit,
) -> Result<Option<ReplicaDifference>, (i32, ReplicaAuditError)> {
    bar.begin(audited.partition, span.from, span.end);
    if span.is_deep {
        let results = join_all(sources.iter().map(|source| source.verify(span))).await;
        for (source, result) in sources.iter().zip(results) {
            result.map_err(|error| (source.broker, error))?;
        }
    }
    let replicas = sources.iter().filter_map(|source| {
        let broker = brokers.iter().find(|broker| broker.id == source.broker)?;
        Some(broker.fetch_client(which))
    });
    record_scan::compare(&replicas.collect::<Vec<_>>(), span, bar, audited).await
}

/// Compares digests chunk by chunk on all replicas, and then the batches of the first chunk that differs.
async fn compare(
    sources: &[DigestSource],
    span: DigestRange,
    bar: &dyn AuditProgress,
    audited: &mut PartitionAudit,
) -> Result<Option<ReplicaDifference>, (i32, ReplicaAuditError)> {
    bar.begin(audited.partition, span.from, span.end);
    let opened = sources.iter().map(|source| async move {
        let opened = source.digests(span, CHUNK_OFFSETS).await;
        opened.map_err(|why| (source.broker, why))
    });
    let mut streams: Vec<ReplicaDigests> = join_all(opened)
        .await
        .into_iter()
        .collect::<Result<_, _>>()?;
    loop {
        let next = streams
            .iter_mut()
            .zip(sources)
            .map(|(stream, source)| async move {
                stream.next().await.map_err(|why| (source.broker, why))
            });
        let chunks = join_all(next)
            .await
            .into_iter()
            .collect::<Result<Vec<_>, _>>()?;
        let Some(first) = first_chunk(&chunks) else {
            return Ok(None);
        };
        if is_different(&chunks) {
            let chunk = DigestRange {
                from: first.from_offset,
                end: span
                    .end
                    .min(first.from_offset.saturating_add(CHUNK_OFFSETS)),
                is_deep: span.is_deep,
            };
            let found = pinpoint(sources, chunk).await;
            if span.is_deep {
                // The result is the first fault. Brokers mark later ones as they read them.
                join_all(streams.iter_mut().map(ReplicaDigests::verify_rest)).await;
            }
            // A broker may repair the damage before its batches are listed.
            let mut damaged = sources.iter().zip(&chunks).filter_map(|(source, chunk)| {
                Some((
                    source.broker,
                    ReplicaAuditError::corrupt(chunk.as_ref()?.damaged_offset?),
                ))
            });
            return found.map_err(|error| damaged.next().unwrap_or(error));
        }
        audited.batches += first.batch_count;
        audited.bytes += first.bytes;
        bar.at(first.from_offset);
    }
}

/// The chunk with the smallest base offset: a replica may have no batch in a chunk.
fn first_chunk(chunks: &[Option<ChunkDigest>]) -> Option<ChunkDigest> {
    chunks
        .iter()
        .flatten()
        .min_by_key(|chunk| chunk.from_offset)
        .copied()
}

fn is_different(chunks: &[Option<ChunkDigest>]) -> bool {
    let is_damaged = chunks
        .iter()
        .flatten()
        .any(|chunk| chunk.damaged_offset.is_some());
    is_damaged || chunks.windows(2).any(|pair| pair[0] != pair[1])
}

async fn pinpoint(
    sources: &[DigestSource],
    span: DigestRange,
) -> Result<Option<ReplicaDifference>, (i32, ReplicaAuditError)> {
    let asked = sources.iter().map(|source| async move {
        let batches = source.batches(span).await;
        batches
            .map(|batches| (source.broker, batches))
            .map_err(|why| (source.broker, why))
    });
    let all = join_all(asked)
        .await
        .into_iter()
        .collect::<Result<Vec<_>, _>>()?;
    let found = difference::first(&all);
    // The digests differed. If the batches do not, a replica was repaired in between.
    let why = || {
        (
            sources.first().map_or(-1, |it| it.broker),
            ReplicaAuditError::changed(),
        )
    };
    found.map(Some).ok_or_else(why)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chunk(from_offset: Offset, digest: u64) -> Option<ChunkDigest> {
        Some(ChunkDigest {
            from_offset,
            batch_count: 1,
            bytes: 100,
            digest,
            damaged_offset: None,
        })
    }

    #[test]
    fn chunks_differ_by_digest_by_place_and_by_absence() {
        assert!(!is_different(&[chunk(0, 1), chunk(0, 1), chunk(0, 1)]));
        assert!(is_different(&[chunk(0, 1), chunk(0, 2)]));
        assert!(is_different(&[chunk(0, 1), chunk(9, 1)]));
        assert!(is_different(&[chunk(0, 1), None]));
    }

    #[test]
    fn the_earliest_chunk_is_looked_into() {
        let first = first_chunk(&[None, chunk(40, 1), chunk(20, 1)]);
        assert_eq!(first.map(|chunk| chunk.from_offset), Some(20));
        assert!(first_chunk(&[None, None]).is_none());
    }

    #[test]
    fn replicas_begin_where_the_leader_does_or_are_told_of() {
        assert!(other_starts(&[(1, 0), (2, 0)], 1).is_empty());
        assert!(other_starts(&[], 1).is_empty());
        let found = other_starts(&[(3, 4096), (1, 200), (2, 0)], 1);
        let found: Vec<_> = found.iter().map(|it| (it.broker, it.is_later())).collect();
        assert_eq!(found, [(3, true), (2, false)]);
        // If the leader does not answer, the replica with the smallest log start is the reference.
        let found = other_starts(&[(3, 4096), (2, 0)], -1);
        assert_eq!(found.len(), 1);
        assert!(found[0].is_later());
        let text = found[0].explanation(false);
        let begin = "its log starts at 4096, another replica at 0; compared from offset 4096: \
                     the missing records are not due";
        assert!(text.starts_with(begin), "{text}");
    }
}
