//! The unfinished records of a share group that only the copy of a partition has.
//!
//! No flow copies a remote topic back. A failback therefore appends the redriven records to the original partition, and fails
//! if other records would stay behind.

use client::producer::{Compression, Record};
use client::{Producer, ProducerConfig};

use crate::anchors::OffsetAnchor;
use crate::dead_letters::REDRIVE_PRODUCER_IDS;
use crate::logs::PartitionLogs;
use crate::record_multiset::RecordMultiset;
use crate::records::PositionedRecord;
use crate::topics::configs;
use crate::{Error, Result};

/// How many records are sent before their results are awaited.
const IN_FLIGHT_MAX: usize = 1000;
/// The most that a broker decompresses.
const RECORD_BYTES_MAX: usize = 100 * 1024 * 1024;

/// The redriven records from a group's start offset on that the original lacks. Fails if any record would stay behind.
pub(crate) async fn lacking_records(
    logs: &PartitionLogs<'_>,
    start: OffsetAnchor,
) -> Result<RecordMultiset> {
    let mut lacking = redriven_records(logs, start).await?;
    let originals = logs.originals(start.upstream..logs.here.end);
    lacking.subtract(originals).await?;
    if !lacking.is_empty() {
        check_original_topic(logs).await?;
    }
    Ok(lacking)
}

/// Fails unless the original has all other records of the copy, in the same order.
async fn redriven_records(logs: &PartitionLogs<'_>, start: OffsetAnchor) -> Result<RecordMultiset> {
    let mut redriven = RecordMultiset::default();
    let mut originals = logs.originals(start.upstream..logs.here.end);
    let mut copies = logs.copies(start.downstream..logs.there.end);
    'copies: while let Some(copy) = copies.next().await? {
        if is_redriven(&copy) {
            redriven.add(&copy);
            continue;
        }
        while let Some(original) = originals.next().await? {
            if copy.is_copy_of(&original) {
                continue 'copies;
            }
        }
        return Err(left_behind(
            logs,
            &format!("the first at offset {}", copy.offset),
        ));
    }
    Ok(redriven)
}

/// An appended record must not replace a newer value, and must keep the timestamp by which it is found again.
async fn check_original_topic(logs: &PartitionLogs<'_>) -> Result<()> {
    let (side, names) = (&logs.pair.source, [logs.partition.topic.to_string()]);
    let keys @ [_, timestamp_type] = ["cleanup.policy", "message.timestamp.type"];
    let described = side.admin.topic_configs(&names, &keys).await;
    for (name, entries) in described.map_err(side.blame())? {
        let entries = entries.map_err(side.blame())?;
        if configs::is_compacted(&entries)
            || configs::value(&entries, timestamp_type) == Some("LogAppendTime")
        {
            let detail =
                format!("which are not copied because {name} is compacted or uses LogAppendTime");
            return Err(left_behind(logs, &detail));
        }
    }
    Ok(())
}

/// Appends the result of [`lacking_records`] to the original. The records keep their timestamps, so they no longer count as
/// lacking afterwards.
pub(crate) async fn append(
    logs: &PartitionLogs<'_>,
    start: OffsetAnchor,
    mut lacking: RecordMultiset,
) -> Result<()> {
    let side = &logs.pair.source;
    let config = ProducerConfig {
        may_create_topics: false,
        // Only the topic limits a record's size, and the record may fit only if it is compressed.
        compression: Compression::Zstd,
        request_bytes_max: RECORD_BYTES_MAX,
        buffer_bytes: RECORD_BYTES_MAX,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(side.client().clone(), config).map_err(side.blame())?;
    let mut copies = logs.copies(start.downstream..logs.there.end);
    let mut deliveries = Vec::new();
    while !lacking.is_empty() {
        let copy = copies.next().await?;
        let copy = copy
            .ok_or_else(|| left_behind(logs, "of which some were deleted during the failback"))?;
        if is_redriven(&copy) && lacking.take(&copy) {
            let record = Record {
                topic: logs.partition.topic.clone(),
                partition: Some(logs.partition.partition),
                key: copy.record.key,
                value: copy.record.value,
                headers: copy.record.headers,
                timestamp_ms: Some(copy.timestamp_ms),
            };
            deliveries.push(producer.send(&record).await.map_err(side.blame())?);
        }
        if lacking.is_empty() || deliveries.len() == IN_FLIGHT_MAX {
            for delivery in std::mem::take(&mut deliveries) {
                delivery.wait().await.map_err(side.blame())?;
            }
        }
    }
    Ok(())
}

pub(crate) fn is_redriven(copy: &PositionedRecord) -> bool {
    REDRIVE_PRODUCER_IDS.contains(&copy.producer_id.0)
}

fn left_behind(logs: &PartitionLogs<'_>, detail: &str) -> Error {
    let (source, target) = (&logs.pair.source.alias, &logs.pair.target.alias);
    Error::State(format!(
        "unfinished records would be left behind: {} has records that {source} lacks, {detail}; let the group finish \
         them in {target}, or skip them there with `kcli group reset`, and fail back again",
        logs.pair.remote(logs.partition)
    ))
}
