//! What must hold for the logs and for the group. The checks identify records by their serials, not as the mirror does.

use std::collections::{BTreeMap, BTreeSet};

use types::Offset;

use super::log::{FOREIGN, RecordSerial, SimulatedLog};
use crate::records::PositionedRecord;

/// The name of a violated invariant, and the details.
pub(super) type InvariantResult = Result<(), String>;

/// What producers and the group have done, which the logs may no longer show.
#[derive(Debug, Default)]
pub(super) struct RecordHistory {
    pub(super) last_serial: RecordSerial,
    pub(super) aborted: BTreeSet<RecordSerial>,
    /// Records that the group need not read: the source lost them to an unclean election or with its topic, or retention
    /// overtook the group.
    pub(super) forfeited: BTreeSet<RecordSerial>,
    /// Whether the source was trimmed, truncated or recreated, so that two mirrors may have read different records.
    pub(super) has_lost_originals: bool,
    /// The newest record that the group has read in either cluster.
    pub(super) newest_read: RecordSerial,
    /// The mirror has stored that it copied the records up to this one, so it must not copy them again.
    pub(super) newest_journaled: RecordSerial,
}

/// The offsets and serials of the records that came from the source's producers.
pub(super) fn serials(
    log: &SimulatedLog,
) -> impl DoubleEndedIterator<Item = (Offset, RecordSerial)> {
    let all = log.records().map(|item| (item.offset, item.timestamp_ms));
    all.filter(|(_offset, serial)| *serial != FOREIGN)
}

impl RecordHistory {
    /// The copy has no aborted record. Unless it is compacted, it has each record once, in the order of the source.
    pub(super) fn check_copy(&self, copy: &SimulatedLog) -> InvariantResult {
        let deleted = copy.deleted.range(..=self.newest_journaled).next_back();
        // ADR 22 lists this limit.
        let may_repeat =
            copy.is_compacted || (self.has_lost_originals && copy.has_sequence_collision);
        let mut previous = deleted.copied().unwrap_or(FOREIGN);
        for (offset, serial) in serials(copy) {
            if self.aborted.contains(&serial) {
                return Err(format!(
                    "only committed: the aborted record {serial} is at offset {offset}"
                ));
            }
            if serial <= previous && !may_repeat {
                return Err(format!(
                    "once, in order: record {serial} follows {previous} at offset {offset}"
                ));
            }
            previous = serial;
        }
        Ok(())
    }

    /// A group at this offset has read all records before it.
    pub(super) fn check_offset(&self, log: &SimulatedLog, offset: Offset) -> InvariantResult {
        let is_replaced = |old: &PositionedRecord| {
            let mut later = log.records().filter(|new| new.offset > old.offset);
            log.is_compacted && later.any(|new| new.record.key == old.record.key)
        };
        let passed = log.records().take_while(|item| item.offset < offset);
        let mut unread = passed.filter(|item| item.timestamp_ms > self.newest_read);
        let skipped =
            unread.find(|item| !self.forfeited.contains(&item.timestamp_ms) && !is_replaced(item));
        match skipped.map(|item| (item.offset, item.timestamp_ms)) {
            Some((at, serial)) => Err(format!(
                "no group skips a record: offset {offset} is after the unread record {serial} at {at}"
            )),
            None => Ok(()),
        }
    }
}

/// A group at this offset does not read `last_read`, or any record before it, a second time.
pub(super) fn check_exact(
    log: &SimulatedLog,
    offset: Offset,
    last_read: RecordSerial,
) -> InvariantResult {
    match serials(log).find(|(at, _serial)| *at >= offset) {
        Some((at, serial)) if serial <= last_read => Err(format!(
            "exact failover: offset {offset} is before record {serial} at {at}, which the group has read"
        )),
        _ => Ok(()),
    }
}

/// The copy has or had every committed record of the source; if compacted, it has the newest record of each key.
/// An equal value suffices only if the mirror cannot tell the records apart.
pub(super) fn check_complete(
    source: &SimulatedLog,
    copy: &SimulatedLog,
    has_equal_records: bool,
) -> InvariantResult {
    if source.is_compacted {
        let newest = |log: &SimulatedLog| -> BTreeMap<_, _> {
            let keyed = log.records().map(|item| {
                let serial = (!has_equal_records).then_some(item.timestamp_ms);
                (item.record.key.clone(), (item.record.value.clone(), serial))
            });
            keyed.collect()
        };
        let (copies, mut originals) = (newest(copy), newest(source).into_iter());
        return match originals.find(|(key, value)| copies.get(key) != Some(value)) {
            Some((key, _value)) => Err(format!(
                "no record lost: key {key:?} lacks its newest value"
            )),
            None => Ok(()),
        };
    }
    let copied: BTreeSet<RecordSerial> = serials(copy).map(|(_offset, serial)| serial).collect();
    match serials(source)
        .find(|(_, serial)| !copied.contains(serial) && !copy.deleted.contains(serial))
    {
        Some((offset, serial)) => Err(format!(
            "no record lost: record {serial} at offset {offset} is not copied"
        )),
        None => Ok(()),
    }
}
