//! What is known about where the records of one partition lie in the target.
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

/// A place in both logs: the source's records before `upstream` are copied, and the copies of all others lie at
/// `downstream` or later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Anchor {
    pub(crate) upstream: Offset,
    pub(crate) downstream: Offset,
}

impl Anchor {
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
pub(crate) struct Run {
    /// The source has nothing to copy from here to `start.upstream`.
    pub(crate) from: Offset,
    /// The first record.
    pub(crate) start: Anchor,
    pub(crate) count: i64,
}

impl Run {
    /// The run of a single record.
    pub(crate) const fn of_record(record: Anchor) -> Self {
        Self {
            from: record.upstream,
            start: record,
            count: 1,
        }
    }

    /// The place after the last record.
    pub(crate) fn end(&self) -> Anchor {
        let upstream = self.start.upstream.saturating_add(self.count);
        Anchor::new(upstream, self.start.downstream.saturating_add(self.count))
    }
}

/// The answer to a lookup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    /// The offset in the target.
    Exact(Offset),
    /// The nearest place before it.
    After(Anchor),
    /// It is before all that is known.
    Nothing,
}

/// The runs of a partition, ascending in both logs. The newest are all there; the older, the fewer are kept.
#[derive(Clone, Debug, Default)]
pub(crate) struct Anchors {
    /// The records that stored offset syncs name, all before the runs. They may describe a topic that no longer exists,
    /// so lookups ignore them until the logs have confirmed one.
    syncs: Vec<Anchor>,
    runs: Vec<Run>,
}

impl Anchors {
    /// Adds the newest run. Runs that it contradicts are dropped: a log was truncated or created again, or records were
    /// copied once more.
    pub(crate) fn push(&mut self, run: Run) {
        let is_contradicted = |old: &mut Run| {
            let end = old.end();
            end.upstream > run.from || end.downstream > run.start.downstream
        };
        while self.runs.pop_if(is_contradicted).is_some() {}
        self.drop_syncs_from(Anchor::new(run.from, run.start.downstream));
        match self.runs.last_mut() {
            Some(last) if last.end() == run.start => last.count += run.count,
            _ => self.runs.push(run),
        }
        thin(&mut self.runs);
    }

    /// Adds the newest stored offset sync, and drops those that it contradicts.
    pub(crate) fn push_sync(&mut self, record: Anchor) {
        self.drop_syncs_from(record);
        self.syncs.push(record);
        thin(&mut self.syncs);
    }

    fn drop_syncs_from(&mut self, place: Anchor) {
        let is_contradicted = |sync: &mut Anchor| {
            sync.upstream >= place.upstream || sync.downstream >= place.downstream
        };
        while self.syncs.pop_if(is_contradicted).is_some() {}
    }

    /// The stored offset syncs, oldest first.
    pub(crate) fn syncs(&self) -> &[Anchor] {
        &self.syncs
    }

    /// The runs, preceded by those of [`Anchors::syncs`] that the logs have confirmed.
    pub(crate) fn with_records(&self, confirmed: impl Iterator<Item = Anchor>) -> Self {
        let confirmed = confirmed.map(Run::of_record);
        Self {
            syncs: Vec::new(),
            runs: confirmed.chain(self.runs.iter().copied()).collect(),
        }
    }

    /// Where a reader goes on in the target that is at this offset of the source.
    pub(crate) fn find(&self, upstream: Offset) -> Found {
        let before = self.runs.partition_point(|run| run.from <= upstream);
        let Some(run) = self.runs[..before].last() else {
            return Found::Nothing;
        };
        match upstream <= run.end().upstream {
            true => Found::Exact(run.start.downstream + (upstream - run.start.upstream).max(0)),
            false => Found::After(run.end()),
        }
    }

    /// The last known place at or before this offset of the target.
    pub(crate) fn before_downstream(&self, downstream: Offset) -> Option<Anchor> {
        let mut runs = self.runs.iter().rev();
        let run = runs.find(|run| run.start.downstream <= downstream)?;
        let count = run.count.min(downstream - run.start.downstream);
        Some(Run { count, ..*run }.end())
    }

    /// The first known place that is not before `place` in either log.
    pub(crate) fn first_after(&self, place: Anchor) -> Option<Anchor> {
        self.runs.iter().find_map(|run| {
            let to_upstream = place.upstream - run.start.upstream;
            let count = to_upstream.max(place.downstream - run.start.downstream);
            let count = count.max(0);
            (count <= run.count).then(|| Run { count, ..*run }.end())
        })
    }

    /// Whether all runs lie within a target that ends here. They do not after the target has lost records.
    pub(crate) fn end_by(&self, target_end: Offset) -> bool {
        let last = self.runs.last();
        last.is_none_or(|run| run.end().downstream <= target_end)
    }

    /// The place after the newest record of the runs or of the offset syncs, confirmed or not.
    pub(crate) fn newest(&self) -> Option<Anchor> {
        let synced = self.syncs.last().copied().map(Run::of_record);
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

    fn run(from: Offset, upstream: Offset, downstream: Offset, count: i64) -> Run {
        let start = Anchor::new(upstream, downstream);
        Run { from, start, count }
    }

    #[test]
    fn offsets_in_a_gap_belong_to_the_record_after_it() {
        let mut anchors = Anchors::default();
        anchors.push(run(10, 10, 0, 3));
        anchors.push(run(13, 15, 3, 1));
        anchors.push(run(16, 16, 4, 1));
        let found: Vec<Found> = (9..=18).map(|offset| anchors.find(offset)).collect();
        let exact = [0, 1, 2, 3, 3, 3, 4, 5].map(Found::Exact);
        assert_eq!(found[0], Found::Nothing);
        assert_eq!(found[1..9], exact);
        assert_eq!(found[9], Found::After(Anchor::new(17, 5)));
        assert_eq!(anchors.before_downstream(2), Some(Anchor::new(12, 2)));
        let after = anchors.first_after(Anchor::new(11, 4));
        assert_eq!(after, Some(Anchor::new(16, 4)));
    }

    #[test]
    fn a_log_that_begins_again_drops_what_was_known() {
        let mut anchors = Anchors::default();
        anchors.push(run(0, 0, 0, 100));
        anchors.push(run(500, 500, 0, 1));
        assert_eq!(anchors.find(50), Found::Nothing);
    }

    #[test]
    fn old_runs_are_thinned_and_the_first_one_stays() {
        let mut anchors = Anchors::default();
        (0..100_000).for_each(|n| anchors.push(run(n * 2, n * 2 + 1, n, 1)));
        assert!(anchors.runs.len() <= RUNS_MAX);
        assert_eq!(anchors.find(1), Found::Exact(0));
        assert_eq!(anchors.find(199_950), Found::Exact(99_975));
    }
}
