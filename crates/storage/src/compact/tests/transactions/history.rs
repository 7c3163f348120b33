//! Random histories of transactions, crashes, truncations, deletions and compactions, compared with a plain list.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use proptest::prelude::*;

use super::*;
use crate::disk::fault::DiskOperation;

#[derive(Debug, Clone)]
enum Step {
    /// One record with this key; producer 0 is not transactional.
    Write(i64, char),
    End(i64, Outcome),
    /// The high watermark moves by so much.
    Replicate(i64),
    Flush,
    Roll,
    /// Cuts so many offsets, but none that was replicated.
    Truncate(i64),
    /// With a checkpoint of the high watermark that lags by so much.
    Restart(LastShutdown, u64, i64),
    /// Removes a file of the index while the log is in use.
    Lose(usize),
    /// One write of the next step, so many from now, finds the disk full.
    Fail(u64),
    DeleteRecords(i64),
    Clean,
}

fn step() -> impl Strategy<Value = Step> {
    let outcome = prop::sample::select(vec![Outcome::Abort, Outcome::Commit]);
    let shutdown = vec![
        LastShutdown::Clean,
        LastShutdown::Killed,
        LastShutdown::PowerLoss,
    ];
    let restart = (prop::sample::select(shutdown), any::<u64>(), 0..6i64);
    prop_oneof![
        14 => (0..4i64, prop::char::range('a', 'd')).prop_map(|(id, key)| Step::Write(id, key)),
        10 => (1..4i64, outcome).prop_map(|(id, outcome)| Step::End(id, outcome)),
        5 => (1..12i64).prop_map(Step::Replicate),
        2 => Just(Step::Flush),
        2 => Just(Step::Roll),
        2 => (1..8i64).prop_map(Step::Truncate),
        3 => restart.prop_map(|(shutdown, seed, lag)| Step::Restart(shutdown, seed, lag)),
        1 => any::<usize>().prop_map(Step::Lose),
        1 => (0..4u64).prop_map(Step::Fail),
        1 => (1..6i64).prop_map(Step::DeleteRecords),
        3 => Just(Step::Clean),
    ]
}

/// What was written at an offset.
#[derive(Debug, Clone, Copy)]
enum Written {
    Record(i64, char),
    Marker(i64, Outcome),
}

struct World {
    bench: Bench,
    /// By offset.
    written: Vec<Written>,
    high_watermark: Offset,
    /// The highest that it ever was.
    replicated: Offset,
    /// The highest log start offset that there ever was.
    deleted: Offset,
    fails_in: Option<u64>,
}

impl World {
    fn end(&self) -> Offset {
        Offset::try_from(self.written.len()).unwrap()
    }

    fn run(&mut self, step: &Step) {
        let is_restart = matches!(step, Step::Restart(..));
        if let Some(skip) = self.fails_in.take().filter(|_| !is_restart) {
            let full = DiskFault::Error(ErrorKind::StorageFull);
            self.bench
                .disk
                .plan(Some(DiskOperation::Write), skip, 1, full);
        }
        match *step {
            Step::Write(id, key) => self.append(Written::Record(id, key)),
            Step::End(id, outcome) => self.append(Written::Marker(id, outcome)),
            Step::Replicate(count) => {
                self.high_watermark = self.end().min(self.high_watermark + count);
                self.replicated = self.replicated.max(self.high_watermark);
                self.bench.log.lock().on_high_watermark(self.high_watermark);
            }
            Step::Flush => drop(self.bench.log.lock().flush()),
            Step::Roll => drop(self.bench.log.lock().maybe_roll(i64::MAX / 2)),
            Step::Truncate(count) => {
                let offset = self.replicated.max(self.end() - count);
                drop(self.bench.log.lock().truncate_to(offset));
            }
            Step::Restart(shutdown, seed, lag) => {
                if shutdown == LastShutdown::PowerLoss {
                    self.bench.disk.crash(Some(seed));
                }
                self.bench.reopen(shutdown);
                self.high_watermark -= lag;
            }
            Step::Lose(number) => {
                let bench = &self.bench;
                let paths = bench.paths(".txnindex");
                if let Some(path) = paths.get(number % paths.len().max(1)) {
                    bench.disk.remove(path).unwrap();
                }
            }
            Step::Fail(skip) => self.fails_in = Some(skip),
            Step::DeleteRecords(count) => self.delete(count),
            Step::Clean => {
                drop(self.bench.log.lock().flush());
                let options = CleanOptions::default();
                drop(self.bench.clean_up_to(self.high_watermark, &options));
                self.bench.advance_ms(600);
            }
        }
        self.bench.disk.heal();
        self.settle();
    }

    fn append(&mut self, written: Written) {
        let batch = match written {
            Written::Record(0, key) => batch(&format!("{key}1"), |_| {}),
            Written::Record(id, key) => transactional(id, &format!("{key}1")),
            Written::Marker(id, outcome) => marker(id, outcome),
        };
        let appended = self.bench.log.lock().append_as_leader(&[batch], EPOCH);
        if appended.is_ok() {
            self.written.push(written);
        }
    }

    fn delete(&mut self, count: i64) {
        // The bench has no checkpoint of log start offsets, so the deletion is made durable at once.
        self.bench.disk.heal();
        let mut log = self.bench.log.lock();
        log.flush().unwrap();
        let start = self.high_watermark.min(log.log_start_offset() + count);
        log.increment_log_start(start).unwrap();
        let retired = log.delete_old_segments(start, NOW_MS).unwrap();
        log.flush().unwrap();
        log.remove_retired(retired, NOW_MS).unwrap();
        log.flush().unwrap();
        self.deleted = self.deleted.max(start);
    }

    /// Takes over what the log has lost, as a broker does.
    fn settle(&mut self) {
        if self.bench.log.lock().is_offline() {
            self.bench.reopen(LastShutdown::Killed);
        }
        let mut log = self.bench.log.lock();
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        self.written.truncate(usize::try_from(end).unwrap());
        self.replicated = self.replicated.min(end);
        self.high_watermark = self.high_watermark.clamp(start, end);
        log.recall_markers(self.high_watermark);
    }

    /// The records from `from` on, each with its outcome as far as that is replicated.
    fn records(&self, from: Offset) -> Vec<(Offset, char, Option<Outcome>)> {
        let mut outcomes = BTreeMap::from([(0, Outcome::Commit)]);
        let mut records = Vec::new();
        for offset in (from..self.high_watermark).rev() {
            match self.written[usize::try_from(offset).unwrap()] {
                Written::Marker(id, outcome) => drop(outcomes.insert(id, outcome)),
                Written::Record(id, key) => records.push((offset, key, outcomes.get(&id).copied())),
            }
        }
        records.reverse();
        records
    }

    /// The last stable offset for a log that knows the records from `from` on.
    fn last_stable_offset(&self, from: Offset) -> Offset {
        let mut records = self.records(from).into_iter();
        let open = records.find(|(_, _, outcome)| outcome.is_none());
        open.map_or(self.high_watermark, |(offset, ..)| offset)
    }

    fn check(&self, log: &Mutex<Log>, max_bytes: usize) {
        let is_compacted = self.bench.config.compact;
        // Below an earlier high watermark, compaction has removed what the list still has.
        if is_compacted && self.high_watermark < self.replicated {
            return;
        }
        let start = log.lock().log_start_offset();
        let stable = log.lock().last_stable_offset(self.high_watermark);
        // A transaction whose first records were deleted may count from its first record that is left.
        let earliest = self.last_stable_offset(0).max(start);
        let latest = self.last_stable_offset(self.deleted.max(start));
        assert!(
            (earliest..=latest).contains(&stable),
            "{stable}, {earliest}"
        );
        let mut records = self.records(start);
        records
            .retain(|(offset, _, outcome)| *offset < stable && *outcome == Some(Outcome::Commit));
        let committed: Vec<_> = records.iter().map(|(offset, ..)| *offset).collect();
        let read = consume(log, start, stable, max_bytes).into_iter();
        let read: Vec<_> = read.map(|(offset, ..)| offset).collect();
        if !is_compacted {
            return assert_eq!(read, committed);
        }
        assert!(read.iter().all(|it| committed.contains(it)), "{read:?}");
        let last: BTreeMap<_, _> = records.iter().map(|(at, key, _)| (key, at)).collect();
        assert!(last.values().all(|it| read.contains(it)), "{read:?}");
    }

    /// A replica that begins at the log's start and copies it.
    fn follower(&self) -> Bench {
        let follower = Bench::with(self.bench.config.clone());
        let (leader, mut log) = (self.bench.log.lock(), follower.log.lock());
        let start = leader.log_start_offset();
        log.truncate_fully_and_start_at(start).unwrap();
        for batch in batches(&leader) {
            log.append_as_follower(batch.bytes).unwrap();
        }
        drop(log);
        follower
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), ..ProptestConfig::default() })]

    #[test]
    fn consumers_get_the_committed_records_and_no_others(
        is_compacted: bool,
        steps in prop::collection::vec((step(), 0..4usize), 20..120),
    ) {
        let config = LogConfig { compact: is_compacted, ..Bench::new().config };
        let mut world = World {
            bench: Bench::with(config),
            written: Vec::new(),
            high_watermark: 0,
            replicated: 0,
            deleted: 0,
            fails_in: None,
        };
        for (step, batch_count) in &steps {
            world.run(step);
            // Not after every step, because a read mends the index.
            if *batch_count > 1 {
                world.check(&world.bench.log, (batch_count - 2) * 400);
            }
        }
        world.run(&Step::Replicate(1000));
        world.check(&world.bench.log, 200);
        world.check(&world.follower().log, 200);
        // A marker is removed only after its delete horizon, which few histories reach.
        if is_compacted {
            let round = [Step::Write(0, 'z'), Step::Roll, Step::Replicate(1), Step::Clean];
            for step in [&round; 3].into_iter().flatten() {
                world.run(step);
            }
            world.check(&world.follower().log, 200);
        }
    }
}

/// `PROPTEST_CASES` asks for more.
fn cases() -> u32 {
    let asked = std::env::var("PROPTEST_CASES").ok();
    asked.and_then(|it| it.parse().ok()).unwrap_or(32)
}
