//! Counts and explains what became of the records in a dead-letter topic.

use std::collections::{BTreeMap, BTreeSet};

use types::{Offset, TopicPartition};

use super::error::RedriveError;
use super::source::RedriveVerdict;

/// How many offsets and reasons are shown for one partition, and how many other groups.
const SHOWN_MAX: usize = 20;
/// A longer group ID is cut in the report.
const GROUP_CHARS_MAX: usize = 255;

/// What a run has done, or what a preview has found.
#[derive(Debug, Default)]
pub struct RedriveReport {
    /// The group's dead letters, by source partition.
    pub sources: BTreeMap<TopicPartition, RedriveCounts>,
    /// The other records.
    pub foreign: ForeignRecords,
    /// Why the run has stopped before the end of the topic.
    pub error: Option<RedriveError>,
}

/// The records that were skipped because they are not dead letters of the group.
#[derive(Debug, Default)]
pub struct ForeignRecords {
    /// The number of dead letters of other groups.
    pub of_other_groups: usize,
    /// The first of those groups.
    pub groups: BTreeSet<String>,
    /// The number of records without the headers that a broker gives a dead letter.
    pub without_headers: usize,
}

impl ForeignRecords {
    pub(super) fn count_other_group(&mut self, group: &str) {
        self.of_other_groups += 1;
        if self.groups.len() < SHOWN_MAX {
            self.groups
                .insert(group.chars().take(GROUP_CHARS_MAX).collect());
        }
    }
}

/// What became of the dead letters of one source partition. All offsets are source offsets.
#[derive(Debug, Default)]
pub struct RedriveCounts {
    /// The number of records that were produced.
    pub redriven: usize,
    /// The number of dead letters whose record had been produced before.
    pub duplicates: usize,
    /// Not produced, because their transaction was aborted.
    pub aborted: Vec<Offset>,
    /// Not produced, because the record or its partition no longer exists.
    pub missing: Vec<Offset>,
    /// Not produced, and left for the next run.
    pub kept: Vec<Offset>,
    /// Not produced, and finished because of `skip_rejected`.
    pub skipped: Vec<Offset>,
    /// The error of the first kept record. A failed request takes precedence.
    pub error: Option<RedriveError>,
    /// Whether `skip_rejected` would give up the record of that error.
    pub is_error_a_rejection: bool,
    /// Why records were kept or skipped.
    reasons: BTreeMap<String, Vec<Offset>>,
    warnings: BTreeMap<&'static str, Vec<Offset>>,
}

impl RedriveCounts {
    /// Counts a dead letter, and returns whether it is finished.
    pub(super) fn count(
        &mut self,
        offset: Offset,
        verdict: RedriveVerdict,
        skips_rejected: bool,
    ) -> bool {
        match verdict {
            RedriveVerdict::Produce(_, warnings) => {
                self.redriven += 1;
                for warning in warnings {
                    self.warnings.entry(warning).or_default().push(offset);
                }
            }
            RedriveVerdict::Duplicate => self.duplicates += 1,
            RedriveVerdict::Aborted => self.aborted.push(offset),
            RedriveVerdict::Missing => self.missing.push(offset),
            RedriveVerdict::NoPartition => {
                self.missing.push(offset);
                let error = RedriveError::Failed("the partition does not exist".to_owned());
                return self.count(offset, RedriveVerdict::Rejected(error), skips_rejected);
            }
            RedriveVerdict::Rejected(error) if skips_rejected => {
                self.reasons
                    .entry(error.to_string())
                    .or_default()
                    .push(offset);
                insert_sorted(&mut self.skipped, offset);
            }
            RedriveVerdict::Rejected(error) => {
                self.keep(offset, error, true);
                return false;
            }
            RedriveVerdict::Deferred(error) => {
                self.keep(offset, error, false);
                return false;
            }
        }
        true
    }

    fn keep(&mut self, offset: Offset, error: RedriveError, is_rejection: bool) {
        self.reasons
            .entry(error.to_string())
            .or_default()
            .push(offset);
        insert_sorted(&mut self.kept, offset);
        let is_request = |error: &RedriveError| matches!(error, RedriveError::Request(_));
        if self
            .error
            .as_ref()
            .is_none_or(|first| !is_request(first) && is_request(&error))
        {
            self.error = Some(error);
            self.is_error_a_rejection = is_rejection;
        }
    }

    /// Sentences about the records that were not produced or not checked, each after `note:`, `warning:` or `error:`.
    pub fn explanations(&self, source: &TopicPartition) -> Vec<String> {
        let mut lines = Vec::new();
        let mut explain = |level: &str, text: &str, offsets: &[Offset]| {
            if !offsets.is_empty() {
                let mut shown: Vec<_> = offsets
                    .iter()
                    .take(SHOWN_MAX)
                    .map(ToString::to_string)
                    .collect();
                shown.extend((offsets.len() > SHOWN_MAX).then(|| "…".to_owned()));
                lines.push(format!(
                    "{level}: records of {source} {text}: offsets {}",
                    shown.join(", ")
                ));
            }
        };
        explain(
            "note",
            "are not redriven, because their transaction was aborted",
            &self.aborted,
        );
        for (warning, offsets) in &self.warnings {
            explain("warning", warning, offsets);
        }
        for (reason, offsets) in self.reasons.iter().take(SHOWN_MAX) {
            explain("warning", &format!("are not redriven: {reason}"), offsets);
        }
        explain(
            "warning",
            "are skipped, and no later run retries them",
            &self.skipped,
        );
        let missing = "cannot be redriven, because the partition does not exist, or no longer has them and \
                       their dead letters have no copy";
        explain("error", missing, &self.missing);
        lines
    }
}

fn insert_sorted(offsets: &mut Vec<Offset>, offset: Offset) {
    offsets.insert(
        offsets.partition_point(|earlier| *earlier <= offset),
        offset,
    );
}
