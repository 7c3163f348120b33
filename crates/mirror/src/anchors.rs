//! Maps the source offsets of one partition to offsets in the target.
//!
//! Markers, aborted records and compaction leave gaps in the source, which the copy does not have:
//!
//! ```text
//! source   10 11 12 -- -- 15 16          -- a marker, or a record that is aborted or compacted away
//! target    0  1  2        3  4
//! runs     from 10, upstream 10, downstream 0, count 3;  from 13, upstream 15, downstream 3, count 2
//! ```

use types::Offset;

/// Runs that are kept for a partition, 4 KiB. Between those that are left, offsets are found by reading.
const RUNS_MAX: usize = 128;

/// A pair of corresponding offsets: the source's records before `upstream` are copied, and the
/// copies of all others are at `downstream` or later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetAnchor {
    pub(crate) upstream: Offset,
    pub(crate) downstream: Offset,
}

impl OffsetAnchor {
    /// Before all records of both logs.
    pub(crate) const ORIGIN: Self = Self::new(0, 0);

    pub(crate) const fn new(upstream: Offset, downstream: Offset) -> Self {
        Self {
            upstream,
            downstream,
        }
    }
}

/// Records with consecutive offsets in both logs, and the gap before them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetRun {
    /// The source has nothing to copy from here to `start.upstream`.
    pub(crate) from: Offset,
    /// The first record.
    pub(crate) start: OffsetAnchor,
    pub(crate) count: i64,
}

impl OffsetRun {
    /// The run of a single record.
    pub(crate) const fn of_record(record: OffsetAnchor) -> Self {
        Self {
            from: record.upstream,
            start: record,
            count: 1,
        }
    }

    /// The place after the last record.
    pub(crate) fn end(&self) -> OffsetAnchor {
        let upstream = self.start.upstream.saturating_add(self.count);
        OffsetAnchor::new(upstream, self.start.downstream.saturating_add(self.count))
    }
}

/// The result of looking up a source offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AnchorLookup {
    /// The offset in the target.
    Exact(Offset),
    /// The nearest anchor before the offset.
    After(OffsetAnchor),
    /// The offset precedes all known anchors.
    Nothing,
}

/// The runs of a partition, ascending in both logs. All recent runs are kept; older ones are
/// thinned out with age.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetAnchors {
    /// The records that stored offset syncs name, all before the runs. They may describe a topic that no longer exists,
    /// so lookups ignore them until the logs have confirmed one.
    syncs: Vec<OffsetAnchor>,
    runs: Vec<OffsetRun>,
}

impl OffsetAnchors {
    /// Adds the newest run. Runs that it contradicts are dropped: a log was truncated or created again, or records were
    /// copied once more.
    pub(crate) fn push(&mut self, run: OffsetRun) {
        let is_contradicted = |old: &mut OffsetRun| {
            let end = old.end();
            end.upstream > run.from || end.downstream > run.start.downstream
        };
        while self.runs.pop_if(is_contradicted).is_some() {}
        self.drop_syncs_from(OffsetAnchor::new(run.from, run.start.downstream));
        match self.runs.last_mut() {
            Some(last) if last.end() == run.start => last.count += run.count,
            _ => self.runs.push(run),
        }
        thin(&mut self.runs);
    }

    /// Adds the newest stored offset sync, and drops those that it contradicts.
    pub(crate) fn push_sync(&mut self, record: OffsetAnchor) {
        self.drop_syncs_from(record);
        self.syncs.push(record);
        thin(&mut self.syncs);
    }

    fn drop_syncs_from(&mut self, place: OffsetAnchor) {
        let is_contradicted = |sync: &mut OffsetAnchor| {
            sync.upstream >= place.upstream || sync.downstream >= place.downstream
        };
        while self.syncs.pop_if(is_contradicted).is_some() {}
    }

    /// The stored offset syncs, oldest first.
    pub(crate) fn syncs(&self) -> &[OffsetAnchor] {
        &self.syncs
    }

    /// The runs, preceded by those of [`OffsetAnchors::syncs`] that the logs have confirmed.
    pub(crate) fn with_records(&self, confirmed: impl Iterator<Item = OffsetAnchor>) -> Self {
        let confirmed = confirmed.map(OffsetRun::of_record);
        Self {
            syncs: Vec::new(),
            runs: confirmed.chain(self.runs.iter().copied()).collect(),
        }
    }

    /// Where a reader goes on in the target that is at this offset of the source.
    pub(crate) fn find(&self, upstream: Offset) -> AnchorLookup {
        let before = self.runs.partition_point(|run| run.from <= upstream);
        let Some(run) = self.runs[..before].last() else {
            return AnchorLookup::Nothing;
        };
        match upstream <= run.end().upstream {
            true => {
                AnchorLookup::Exact(run.start.downstream + (upstream - run.start.upstream).max(0))
            }
            false => AnchorLookup::After(run.end()),
        }
    }

    /// The last known place at or before this offset of the target.
    pub(crate) fn before_downstream(&self, downstream: Offset) -> Option<OffsetAnchor> {
        let mut runs = self.runs.iter().rev();
        let run = runs.find(|run| run.start.downstream <= downstream)?;
        let count = run.count.min(downstream - run.start.downstream);
        Some(OffsetRun { count, ..*run }.end())
    }

    /// The first known place that is not before `place` in either log.
    pub(crate) fn first_after(&self, place: OffsetAnchor) -> Option<OffsetAnchor> {
        self.runs.iter().find_map(|run| {
            let to_upstream = place.upstream - run.start.upstream;
            let count = to_upstream.max(place.downstream - run.start.downstream);
            let count = count.max(0);
            (count <= run.count).then(|| OffsetRun { count, ..*run }.end())
        })
    }

    /// Whether all runs lie within a target that ends here. They do not after the target has lost records.
    pub(crate) fn end_by(&self, target_end: Offset) -> bool {
        let last = self.runs.last();
        last.is_none_or(|run| run.end().downstream <= target_end)
    }

    /// The place after the newest record of the runs or of the offset syncs, confirmed or not.
    pub(crate) fn newest(&self) -> Option<OffsetAnchor> {
        let synced = self.syncs.last().copied().map(OffsetRun::of_record);
        self.runs.last().copied().or(synced).map(|run| run.end())
    }
}

/// Drops every other entry of the older half once there are too many.
fn thin<T>(entries: &mut Vec<T>) {
    if entries.len() > RUNS_MAX {
        let mut index = 0;
        entries.retain(|_entry| {
            index += 1;
            index > RUNS_MAX / 2 || index % 2 == 1
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(from: Offset, upstream: Offset, downstream: Offset, count: i64) -> OffsetRun {
        let start = OffsetAnchor::new(upstream, downstream);
        OffsetRun { from, start, count }
    }

    #[test]
    fn offsets_in_a_gap_belong_to_the_record_after_it() {
        let mut anchors = OffsetAnchors::default();
        anchors.push(run(10, 10, 0, 3));
        anchors.push(run(13, 15, 3, 1));
        anchors.push(run(16, 16, 4, 1));
        let found: Vec<AnchorLookup> = (9..=18).map(|offset| anchors.find(offset)).collect();
        let exact = [0, 1, 2, 3, 3, 3, 4, 5].map(AnchorLookup::Exact);
        assert_eq!(found[0], AnchorLookup::Nothing);
        assert_eq!(found[1..9], exact);
        assert_eq!(found[9], AnchorLookup::After(OffsetAnchor::new(17, 5)));
        assert_eq!(anchors.before_downstream(2), Some(OffsetAnchor::new(12, 2)));
        let after = anchors.first_after(OffsetAnchor::new(11, 4));
        assert_eq!(after, Some(OffsetAnchor::new(16, 4)));
    }

    #[test]
    fn a_log_that_begins_again_drops_what_was_known() {
        let mut anchors = OffsetAnchors::default();
        anchors.push(run(0, 0, 0, 100));
        anchors.push(run(500, 500, 0, 1));
        assert_eq!(anchors.find(50), AnchorLookup::Nothing);
    }

    #[test]
    fn old_runs_are_thinned_and_the_first_one_stays() {
        let mut anchors = OffsetAnchors::default();
        (0..100_000).for_each(|n| anchors.push(run(n * 2, n * 2 + 1, n, 1)));
        assert!(anchors.runs.len() <= RUNS_MAX);
        assert_eq!(anchors.find(1), AnchorLookup::Exact(0));
        assert_eq!(anchors.find(199_950), AnchorLookup::Exact(99_975));
    }
}
