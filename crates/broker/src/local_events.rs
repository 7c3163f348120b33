//! Events that only this broker sees. Those of the metadata are derived by the crate `events`.

use std::ops::Range;

use events::{Event, EventCode, EventSubject, Severity};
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
    let message = format!("files of this replica are gone, with {count} offsets");
    let details =
        json!({ "count": count, "firstOffset": offsets.first().map(|range| range.start) });
    of_partition(EventCode::RecordsMissing, partition, message, details)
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
