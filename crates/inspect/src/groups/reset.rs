//! Computes the new offset of each partition in a reset. Sends no requests.

use std::collections::BTreeMap;

use types::{Offset, TopicPartition};

use super::{GroupOffsetKind, ResetTarget};
use crate::offsets::OffsetLookupResults;

/// What coordinators and leaders have told for a reset.
#[derive(Debug)]
pub struct ResetFacts {
    /// The kind of offsets that the group has.
    pub kind: GroupOffsetKind,
    /// The group's current offsets.
    pub before: BTreeMap<TopicPartition, Offset>,
    /// The offsets of another group or of a file, if that is the target.
    pub elsewhere: BTreeMap<TopicPartition, Offset>,
    /// The start offsets of the logs.
    pub starts: OffsetLookupResults,
    /// The end offsets of the logs.
    pub ends: OffsetLookupResults,
    /// The offsets for a time, if that is the target.
    pub by_time: Option<OffsetLookupResults>,
}

impl ResetFacts {
    /// The change of one partition.
    ///
    /// # Errors
    /// A sentence, if no offset is known.
    pub fn plan(
        &self,
        partition: &TopicPartition,
        target: &ResetTarget,
    ) -> Result<OffsetChange, String> {
        let found = match &self.by_time {
            Some(by_time) => Some(answered(by_time, partition)?),
            None => self.elsewhere.get(partition).copied(),
        };
        let known = Known {
            before: self.before.get(partition).copied(),
            found,
            log_start: answered(&self.starts, partition)?,
            log_end: answered(&self.ends, partition)?,
        };
        Ok(OffsetChange {
            clears_delivery_state: self.kind == GroupOffsetKind::ShareStart,
            ..decide(partition, target, known)?
        })
    }
}

/// The offset that the partition's leader returned.
fn answered(offsets: &OffsetLookupResults, partition: &TopicPartition) -> Result<Offset, String> {
    match offsets.get(partition) {
        Some(Ok(offset)) => Ok(*offset),
        Some(Err(error)) => Err(format!("the offset of {partition} was not reset: {error}")),
        None => Err(format!("{partition} does not exist")),
    }
}

/// A partition with its committed offset before and after the reset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OffsetChange {
    /// The partition.
    pub partition: TopicPartition,
    /// What is committed now.
    pub before: Option<Offset>,
    /// The new offset.
    pub after: Offset,
    /// The offset that was asked for, if it is outside of the log.
    pub wanted: Option<Offset>,
    /// The start and end offsets of the log (end exclusive).
    pub log: (Offset, Offset),
    /// Whether the records from the new offset on are delivered again even if the offset stays, as in a share group.
    pub clears_delivery_state: bool,
}

/// The offsets known of a partition.
#[derive(Debug, Clone, Copy)]
struct Known {
    /// What is committed now.
    before: Option<Offset>,
    /// The offset from another source: the log for a time, another group, or a file. Negative if the source says that
    /// there is none; `None` if it says nothing about this partition.
    found: Option<Offset>,
    /// The start offset of the log.
    log_start: Offset,
    /// The end offset of the log (exclusive).
    log_end: Offset,
}

/// The new offset for a partition. It is always within the log: a consumer with an offset outside of it would apply
/// `auto.offset.reset`.
///
/// # Errors
/// A sentence, if no offset is known.
fn decide(
    partition: &TopicPartition,
    target: &ResetTarget,
    known: Known,
) -> Result<OffsetChange, String> {
    let found = known.found.filter(|offset| *offset >= 0);
    let wanted = match target {
        ResetTarget::Start => known.log_start,
        ResetTarget::End => known.log_end,
        ResetTarget::Current => known.before.unwrap_or(known.log_end),
        // Only if the log itself says that no record is that recent, everything is skipped.
        ResetTarget::Time(_) => match known.found {
            Some(_) => found.unwrap_or(known.log_end),
            None => {
                return Err(format!(
                    "{partition}: the offset for that timestamp was not looked up"
                ));
            }
        },
        ResetTarget::Offset(offset) => *offset,
        ResetTarget::Shift(count) => match known.before {
            Some(before) => before.saturating_add(*count),
            None => {
                return Err(format!(
                    "{partition}: there is no committed offset to shift"
                ));
            }
        },
        ResetTarget::Group(other) => match found {
            Some(offset) => offset,
            None => {
                return Err(format!(
                    "{partition}: group {other} has no committed offset for this partition"
                ));
            }
        },
        ResetTarget::File(path) => match found {
            Some(offset) => offset,
            None => return Err(format!("{partition}: not listed in {}", path.display())),
        },
    };
    let after = wanted.clamp(known.log_start, known.log_end.max(known.log_start));
    Ok(OffsetChange {
        partition: partition.clone(),
        before: known.before,
        after,
        wanted: (wanted != after).then_some(wanted),
        log: (known.log_start, known.log_end),
        clears_delivery_state: false,
    })
}

impl OffsetChange {
    /// Whether anything changes.
    pub fn is_change(&self) -> bool {
        self.clears_delivery_state || self.before != Some(self.after)
    }

    /// A remark for people about the new offset.
    pub fn remark(&self) -> String {
        let (start, end) = self.log;
        match self.wanted {
            Some(wanted) if wanted < start => {
                format!("{wanted} is out of range: the log starts at {start}")
            }
            Some(wanted) => format!("{wanted} is out of range: the log ends at {end}"),
            None if !self.is_change() => "no change".to_owned(),
            None => String::new(),
        }
    }

    /// The number of events that the group skips, or reads again if negative.
    pub fn distance(&self) -> Option<i64> {
        Some(self.after - self.before?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(target: &ResetTarget, before: Option<i64>, found: Option<i64>) -> Result<i64, String> {
        let known = Known {
            before,
            found,
            log_start: 10,
            log_end: 20,
        };
        let partition = TopicPartition::new("t", 0);
        decide(&partition, target, known).map(|change| change.after)
    }

    #[test]
    fn each_target_has_its_offset() {
        let other = ResetTarget::Group("b".to_owned());
        for (target, before, found, expected) in [
            (ResetTarget::Start, Some(15), None, 10),
            (ResetTarget::End, Some(15), None, 20),
            (ResetTarget::Current, Some(15), None, 15),
            (ResetTarget::Current, None, None, 20),
            (ResetTarget::Time(1), Some(15), Some(12), 12),
            (ResetTarget::Time(1), Some(15), Some(-1), 20),
            (ResetTarget::Shift(-2), Some(15), None, 13),
            (ResetTarget::Offset(17), None, None, 17),
            (other.clone(), Some(15), Some(11), 11),
        ] {
            assert_eq!(after(&target, before, found), Ok(expected), "{target:?}");
        }
        assert!(after(&ResetTarget::Shift(1), None, None).is_err());
        assert!(after(&ResetTarget::Time(1), Some(15), None).is_err());
        assert!(after(&other, Some(15), None).is_err());
    }

    #[test]
    fn new_offsets_are_always_within_the_log() {
        for (target, expected) in [
            (ResetTarget::Shift(-100), 10),
            (ResetTarget::Shift(i64::MAX), 20),
            (ResetTarget::Offset(3), 10),
            (ResetTarget::Offset(30), 20),
        ] {
            assert_eq!(after(&target, Some(15), None), Ok(expected), "{target:?}");
        }
        let known = Known {
            before: Some(15),
            found: None,
            log_start: 10,
            log_end: 20,
        };
        let change = decide(
            &TopicPartition::new("t", 0),
            &ResetTarget::Offset(30),
            known,
        );
        let change = change.expect("a change");
        assert_eq!(change.remark(), "30 is out of range: the log ends at 20");
    }
}
