//! Events that only this broker sees. Those of the metadata are derived by the crate `events`.

use std::net::IpAddr;
use std::ops::Range;

use coordinator::IdleGroupEviction;
use events::{Author, Event, EventCode, EventSubject, Severity, bounded_name};
use registry::{SubjectChange, SubjectChangeKind};
use serde_json::{Value, json};
use storage::{LoadReport, RestartKind};
use types::{NodeId, Offset, TopicPartition};

fn of_partition(
    code: EventCode,
    partition: &TopicPartition,
    message: String,
    details: Value,
) -> Event {
    let about = EventSubject::Partition(&partition.topic, partition.partition);
    Event::new(code, about, message, details)
}

/// An event about a partition as one share group consumes it.
pub(crate) fn of_share_partition(
    code: EventCode,
    partition: &TopicPartition,
    group: &str,
    message: &str,
    mut details: Value,
) -> Event {
    let group = bounded_name(group);
    details["group"] = json!(group);
    of_partition(
        code,
        partition,
        format!("share group {group}: {message}"),
        details,
    )
}

/// A share group had finished offsets that an unclean election has removed from the log.
pub(crate) fn share_start_offset_lowered(
    partition: &TopicPartition,
    group: &str,
    before: Offset,
    after: Offset,
) -> Event {
    let message =
        format!("the start offset was lowered after a truncation of the log: {before} → {after}");
    let details = json!({ "before": before, "after": after });
    of_share_partition(
        EventCode::ShareStartOffsetLowered,
        partition,
        group,
        &message,
        details,
    )
}

/// The share coordinator had no state for a partition that the group had initialized.
pub(crate) fn share_state_lost(partition: &TopicPartition, group: &str, offset: Offset) -> Event {
    let message = format!(
        "its stored state is missing, so all records from offset {offset} on are delivered again; \
         `kcli group reset` sets another start offset"
    );
    let details = json!({ "offset": offset });
    of_share_partition(
        EventCode::ShareStateLost,
        partition,
        group,
        &message,
        details,
    )
}

pub(crate) fn offsets_evicted(eviction: &IdleGroupEviction) -> Event {
    let (group, count) = (bounded_name(&eviction.group), eviction.offset_count);
    let message = format!(
        "{count} offsets of this idle group were deleted because of \
         raudal.offsets.idle.groups.max; its consumers will start at auto.offset.reset"
    );
    let details = json!({ "count": count, "idleSince": eviction.idle_since_ms });
    let about = EventSubject::Other("group", &group);
    Event::new(EventCode::OffsetsEvicted, about, message, details)
}

/// A follower has dropped the records from `to` up to `from` (exclusive).
pub(crate) fn truncated(
    partition: &TopicPartition,
    from: Offset,
    to: Offset,
    were_committed: bool,
) -> Event {
    let (what, severity) = match were_committed {
        true => (
            "records below the high watermark were truncated",
            Severity::Error,
        ),
        false => (
            "the log was truncated to match the leader",
            Severity::Warning,
        ),
    };
    let details = json!({ "before": from, "after": to, "isBelowHighWatermark": were_committed });
    of_partition(
        EventCode::LogTruncated,
        partition,
        format!("{what}: {from} → {to}"),
        details,
    )
    .with_severity(severity)
}

pub(crate) fn missing(partition: &TopicPartition, offsets: &[Range<Offset>]) -> Event {
    let count: Offset = offsets.iter().map(|range| range.end - range.start).sum();
    let message = format!("files of this replica are gone or damaged, with {count} offsets");
    let details =
        json!({ "count": count, "firstOffset": offsets.first().map(|range| range.start) });
    of_partition(EventCode::RecordsMissing, partition, message, details)
}

/// A replica has moved between two log directories.
pub(crate) fn log_moved(
    partition: &TopicPartition,
    before: &str,
    after: &str,
    bytes: u64,
    reason: &str,
) -> Event {
    let message = format!("the replica was moved from {before} to {after}: {reason}");
    let details = json!({ "before": before, "after": after, "bytes": bytes, "reason": reason });
    of_partition(EventCode::LogMoved, partition, message, details)
}

/// A replica stays in its log directory, because its move has failed.
pub(crate) fn log_move_failed(
    partition: &TopicPartition,
    target: &str,
    reason: &str,
    error: &storage::Error,
) -> Event {
    let message = format!("the replica cannot be moved to {target}: {error}");
    let details = json!({ "target": target, "reason": reason, "error": error.to_string() });
    of_partition(EventCode::LogMoveFailed, partition, message, details)
}

/// A log with these offsets was renamed to a stray. `None` if it has no records.
pub(crate) fn set_aside(
    broker: NodeId,
    partition: &TopicPartition,
    offsets: &Range<Offset>,
) -> Option<Event> {
    let (first, count) = (offsets.start, offsets.end - offsets.start);
    let message =
        format!("broker {broker} is not a replica, and has set aside a log with {count} offsets");
    let details = json!({ "broker": broker.0, "count": count, "firstOffset": first });
    (count > 0).then(|| of_partition(EventCode::LogSetAside, partition, message, details))
}

/// A log that does not open was renamed to a stray, so its offsets are unknown.
pub(crate) fn corrupt_log_set_aside(broker: NodeId, partition: &TopicPartition) -> Event {
    let message =
        format!("broker {broker} has set aside a corrupt log, and replicates the partition again");
    let details = json!({ "broker": broker.0, "count": -1, "firstOffset": -1 });
    of_partition(EventCode::LogSetAside, partition, message, details)
}

/// What a start has found in the logs. Errors name paths, so their texts stay in the log.
pub(crate) fn of_load(broker: NodeId, restart: RestartKind, report: &LoadReport) -> Vec<Event> {
    let mut events = Vec::new();
    if !matches!(restart, RestartKind::Clean { .. }) {
        let count = report.opened.len();
        let bytes: u64 = report.opened.iter().map(|(_, it)| it.scanned_bytes).sum();
        let message = format!(
            "broker {broker} has checked {bytes} bytes in {count} logs after an unclean stop"
        );
        let details = json!({ "broker": broker.0, "logs": count, "scannedBytes": bytes });
        events.push(Event::new(
            EventCode::LogsRecovered,
            EventSubject::Broker(broker.0),
            message,
            details,
        ));
    }
    for (partition, recovery) in report.opened.iter().filter(|(_, it)| it.cut_bytes > 0) {
        let message = format!(
            "{} bytes of incomplete records were truncated",
            recovery.cut_bytes
        );
        let details = json!({ "cutBytes": recovery.cut_bytes, "after": recovery.cut_at_offset });
        events.push(of_partition(
            EventCode::LogRepaired,
            partition,
            message,
            details,
        ));
    }
    let displaced = report.displaced.iter();
    events.extend(displaced.filter_map(|(name, offsets)| set_aside(broker, name, offsets)));
    for (partition, _error) in &report.failed {
        let message = format!("the log cannot be opened on broker {broker}; see its server log");
        events.push(of_partition(
            EventCode::LogOffline,
            partition,
            message,
            json!({ "broker": broker.0 }),
        ));
    }
    events
}

pub(crate) fn disk(broker: NodeId, is_full: bool) -> Event {
    let (code, what) = match is_full {
        true => (EventCode::DiskFull, "has run out of disk space"),
        false => (EventCode::DiskUsable, "has free disk space again"),
    };
    let message = format!("broker {broker} {what}");
    Event::new(
        code,
        EventSubject::Broker(broker.0),
        message,
        json!({ "broker": broker.0 }),
    )
}

/// Tiered storage has begun to fail with `error`, or has recovered.
pub(crate) fn bucket(broker: NodeId, error: Option<&str>) -> Event {
    let (code, message, details) = match error.map(bounded_name) {
        Some(error) => (
            EventCode::BucketFailing,
            format!("tiered storage is failing on broker {broker}: {error}"),
            json!({ "broker": broker.0, "error": error }),
        ),
        None => (
            EventCode::BucketRecovered,
            format!("tiered storage has recovered on broker {broker}"),
            json!({ "broker": broker.0 }),
        ),
    };
    Event::new(code, EventSubject::Broker(broker.0), message, details)
}

/// The client that requested a change. Only a Kafka client has a client ID.
pub(crate) fn author(principal: &str, host: IpAddr, client_id: Option<&str>) -> Author {
    Author {
        principal: bounded_name(principal),
        host: Some(host.to_string()),
        client_id: client_id.filter(|id| !id.is_empty()).map(bounded_name),
    }
}

/// The schema registry has committed a change. The `topic` in the details decides who may see the event.
pub(crate) fn subject_changed(change: &SubjectChange, by: Option<Author>) -> Event {
    let topic = change.topic().map(bounded_name);
    let (code, message, details) = match &change.kind {
        SubjectChangeKind::Registered { version, id } => (
            EventCode::SchemaRegistered,
            format!("version {version} was registered with schema ID {id}"),
            json!({ "topic": topic, "version": version, "schemaId": id }),
        ),
        SubjectChangeKind::Deleted {
            version,
            count,
            is_permanent,
        } => {
            let how = if *is_permanent {
                "permanently deleted"
            } else {
                "soft-deleted"
            };
            let message = if *count == 1 {
                format!("version {version} was {how}")
            } else {
                format!("{count} versions, up to version {version}, were {how}")
            };
            let details = json!({ "topic": topic, "version": version, "count": count, "isPermanent": is_permanent });
            (EventCode::SchemaDeleted, message, details)
        }
        SubjectChangeKind::Compatibility { before, after } => {
            let [old, new] = [before, after].map(|level| level.as_deref().unwrap_or("not set"));
            let prefix = if topic.is_some() { "" } else { "default " };
            (
                EventCode::CompatibilityChanged,
                format!("{prefix}compatibility level: {old} → {new}"),
                json!({ "topic": topic, "before": before, "after": after }),
            )
        }
    };
    let subject = bounded_name(&change.subject);
    let about = EventSubject::Other("subject", &subject);
    Event {
        by,
        ..Event::new(code, about, message, details)
    }
}

/// An admin client or a new producer has aborted the open transaction of a transactional ID. Both send the same request.
pub(crate) fn transaction_aborted(transactional_id: &str, by: Author) -> Event {
    let id = bounded_name(transactional_id);
    let about = EventSubject::Other("transactional-id", &id);
    let message = "the open transaction was aborted, and its producer was fenced".to_owned();
    Event {
        by: Some(by),
        ..Event::new(EventCode::TransactionAborted, about, message, json!({}))
    }
}

/// A client, not a coordinator, has written a transaction marker to `partition`.
pub(crate) fn marker_written(
    partition: EventSubject<'_>,
    producer_id: i64,
    is_commit: bool,
    by: Author,
) -> Event {
    let marker = if is_commit { "a commit" } else { "an abort" };
    let message = format!("{marker} marker was written for producer {producer_id}");
    let details = json!({ "producerId": producer_id, "isCommit": is_commit });
    Event {
        by: Some(by),
        ..Event::new(EventCode::TxnMarkerWritten, partition, message, details)
    }
}
