//! Cuts the power at every call of each operation that concerns the journal. All records have one size and one epoch, so the
//! bytes of an abandoned history would pass every check of a recovery.

use std::ops::ControlFlow;

use proptest::prelude::*;
use protocol::records::split_batches;

use super::*;
use crate::compact::{CleanOptions, CleanerThrottler, clean};

const PATHS: [&str; 2] = [DIR, "/d/b"];

#[derive(Clone, Copy, Debug)]
enum Step {
    Append,
    /// As the broker does it: through the journal, or else in place.
    Commit,
    /// Removes the last record.
    Truncate,
    /// Removes all records, and begins again at the same offset.
    Restart,
    Roll,
    /// Removes the first record, and applies retention.
    Trim,
    Compact,
    /// Deletes the log, and creates it again.
    Delete,
    SetAside,
    Move,
    Housekeep,
    Checkpoint,
    Kill,
}
use Step::{
    Append, Checkpoint, Commit, Compact, Delete, Housekeep, Kill, Move, Restart, Roll, SetAside,
    Trim, Truncate,
};

/// What a start may find. A record's timestamp identifies it.
#[derive(Clone, Default)]
struct Expected {
    /// By offset.
    records: Vec<i64>,
    /// These offsets have been acknowledged, and nothing has begun to remove them.
    required: std::ops::Range<Offset>,
    /// The acknowledged size of the first segment of a log that was set aside.
    stray_bytes: Option<usize>,
}

struct History {
    bench: Bench,
    dirs: LogDirs,
    expected: Expected,
    now_ms: i64,
}

impl History {
    fn new() -> Self {
        let bench = Bench::new();
        let dirs = start_in(&bench, &PATHS).unwrap();
        Self {
            bench,
            dirs,
            expected: Expected::default(),
            now_ms: NOW_MS,
        }
    }

    /// `None` once the process is dead.
    fn run(&mut self, step: Step) -> Option<()> {
        let (dirs, expected) = (&self.dirs, &mut self.expected);
        let log = dirs
            .create_log(&tp(0), topic_id(9), long_segments(), None)
            .ok()?;
        let (start, end) = (
            expected.required.start,
            Offset::try_from(expected.records.len()).unwrap(),
        );
        self.now_ms += 1;
        match step {
            Append => {
                let mut builder = BatchBuilder::new(Compression::None);
                builder
                    .append(
                        self.now_ms,
                        Some(&self.now_ms.to_be_bytes()),
                        Some(b"value"),
                        &[],
                    )
                    .unwrap();
                let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
                expected.records.push(self.now_ms);
                log.lock().append_as_leader(&[batch], LeaderEpoch(0)).ok()?;
            }
            Commit => {
                if !commit(std::slice::from_ref(&log)) {
                    log.lock().flush().ok()?;
                }
                expected.required.end = log.lock().durable_offset();
                assert_eq!(expected.required.end, end);
            }
            Truncate | Restart if start == end => {}
            Truncate => {
                expected.required.end = expected.required.end.min(end - 1);
                log.lock().truncate_to(end - 1).ok()?;
                expected.records.pop();
            }
            Restart => {
                expected.required.end = start;
                log.lock().truncate_fully_and_start_at(start).ok()?;
                expected.records.truncate(usize::try_from(start).unwrap());
            }
            Roll => log.lock().roll_active().ok()?,
            Trim => {
                expected.required.start = (start + 1).min(expected.required.end).max(start);
                log.lock()
                    .increment_log_start(expected.required.start)
                    .ok()?;
                dirs.checkpoint_log_starts(&[tp(0)]).ok()?;
                self.now_ms += 300_000;
                dirs.housekeep(self.now_ms, &|_| Some(end));
            }
            Compact => {
                log.lock().set_config(LogConfig {
                    compact: true,
                    ..long_segments()
                });
                clean(
                    &log,
                    end,
                    self.now_ms,
                    &CleanOptions::default(),
                    &mut CleanerThrottler::new(&mut |_| ControlFlow::Continue(())),
                )
                .ok()?;
            }
            Delete => {
                expected.required.end = start;
                dirs.delete_log(&tp(0)).ok()?;
                *expected = Expected {
                    stray_bytes: expected.stray_bytes,
                    ..Expected::default()
                };
            }
            SetAside => {
                let is_simple =
                    start == 0 && log.lock().segment_count() == 1 && expected.required.end == end;
                let size_bytes = usize::try_from(log.lock().size_bytes()).unwrap();
                expected.required.end = start;
                dirs.set_aside_stray(&tp(0)).ok()?;
                *expected = Expected {
                    stray_bytes: (is_simple && end > 0).then_some(size_bytes),
                    ..Expected::default()
                };
            }
            Move => {
                let source = dirs.directory_of(&tp(0));
                let target = dirs
                    .status()
                    .into_iter()
                    .find(|dir| Some(dir.directory_id) != source)?
                    .directory_id;
                let mut future = dirs.begin_move(&tp(0), target, false).ok()?;
                while !(future.advance(1 << 20).ok()? && dirs.finish_move(&mut future).ok()?) {}
                dirs.confirm_directory(&tp(0), target);
                dirs.housekeep(self.now_ms, &no_high_watermark);
            }
            Housekeep | Checkpoint => {
                self.now_ms += if matches!(step, Checkpoint) {
                    30_000
                } else {
                    1000
                };
                dirs.housekeep(self.now_ms, &no_high_watermark);
            }
            Kill => {
                // Until a removal is written, a start that still wants the log rightly reports it as lost.
                for dir in dirs.dirs.iter().filter(|_| end == 0) {
                    dir.state().write_manifest().ok()?;
                }
                self.bench.disk.release_locks();
                self.dirs = start_in(&self.bench, &PATHS).ok()?;
                (self.dirs.status().iter().all(|dir| dir.offline.is_none())
                    && self.dirs.dirs.iter().all(|dir| !dir.has_failed_logs()))
                .then_some(())?;
            }
        }
        Some(())
    }

    fn check_after_power_cut(&self, seed: Option<u64>, context: &str) {
        let bench = self.bench.fork();
        bench.disk.crash(seed);
        if let Some(size_bytes) = self.expected.stray_bytes {
            let strays = PATHS.iter().flat_map(|dir| {
                bench
                    .names(dir)
                    .into_iter()
                    .map(move |name| format!("{dir}/{name}"))
            });
            let mut segments = strays
                .filter(|path| path.ends_with("stray"))
                .filter_map(|path| {
                    bench
                        .disk
                        .contents(&Path::new(&path).join("00000000000000000000.log"))
                });
            assert!(segments.any(|bytes| bytes.len() == size_bytes), "{context}");
        }
        let dirs = start_in(&bench, &PATHS).unwrap();
        if self.expected.records.is_empty() {
            assert!(
                dirs.log(&tp(0))
                    .is_none_or(|log| log.lock().log_end_offset() == 0),
                "{context}"
            );
        }
        let log = durable_log(&dirs, 0);
        let (required, reader) = (&self.expected.required, log.lock().reader());
        // A log that was being removed may count as lost, because this start still wants it.
        if log.lock().integrity().state != IntegrityState::Complete {
            return assert!(required.is_empty(), "{context}");
        }
        if !required.is_empty() {
            assert!(
                reader.log_start_offset() <= required.start
                    && reader.log_end_offset() >= required.end,
                "{context}"
            );
        }
        for offset in reader.log_start_offset()..reader.log_end_offset() {
            let bytes = reader.read(offset, 1, offset + 1, true).unwrap().bytes;
            let timestamp = split_batches(bytes)
                .next()
                .unwrap()
                .unwrap()
                .header
                .max_timestamp;
            assert_eq!(
                self.expected.records.get(usize::try_from(offset).unwrap()),
                Some(&timestamp),
                "offset {offset}, {context}"
            );
        }
    }
}

/// Runs all steps, unless the process dies at this call. Returns whether it did.
fn run_until(steps: &[Step], call: u64, seeds: &[Option<u64>]) -> bool {
    let mut history = History::new();
    let calls = history.bench.disk.calls();
    history
        .bench
        .disk
        .plan(None, call, u64::MAX, DiskFault::Killed);
    for step in steps {
        let is_done = history.run(*step).is_some();
        let is_dead = history.bench.disk.calls() - calls > call;
        assert!(is_done || is_dead, "{step:?} of {steps:?} has failed");
        if is_dead {
            break;
        }
    }
    for seed in seeds {
        history.check_after_power_cut(
            *seed,
            &format!("{steps:?} until call {call}, seed {seed:?}"),
        );
    }
    history.bench.disk.calls() - calls > call
}

/// The step follows three records that only the journal has durably, and precedes a fourth.
fn crash_at_every_call(prelude: &[Step], step: Step) {
    let steps = [
        prelude,
        &[Append, Commit, Append, Append, Commit, step, Append, Commit],
    ]
    .concat();
    let mut call = 0;
    while run_until(&steps, call, &[None, Some(call)]) {
        call += 1;
    }
}

#[test]
fn a_truncation_keeps_the_rest_and_is_never_undone() {
    crash_at_every_call(&[], Truncate);
    assert!(!run_until(
        &[
            Append, Append, Append, Commit, Truncate, Truncate, Append, Commit
        ],
        u64::MAX,
        &[None]
    ));
}

#[test]
fn a_restart_is_never_undone() {
    crash_at_every_call(&[], Restart);
}

#[test]
fn a_deleted_log_does_not_return() {
    crash_at_every_call(&[], Delete);
    assert!(!run_until(&[Append, Commit, Delete], u64::MAX, &[None]));
}

#[test]
fn a_stray_has_its_acknowledged_records() {
    crash_at_every_call(&[], SetAside);
    assert!(!run_until(&[Append, Commit, SetAside], u64::MAX, &[None]));
}

#[test]
fn a_move_takes_the_records_along() {
    crash_at_every_call(&[], Move);
}

#[test]
fn retention_and_compaction_replay_nothing_into_other_segments() {
    for step in [Trim, Compact] {
        crash_at_every_call(
            &[Append, Commit, Roll, Append, Commit, Roll, Housekeep],
            step,
        );
    }
}

#[test]
fn a_checkpoint_and_a_replay_can_be_interrupted() {
    for step in [Roll, Checkpoint, Kill] {
        crash_at_every_call(&[], step);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn any_history_keeps_its_acknowledged_records(
        steps in prop::collection::vec(prop_oneof![
            4 => Just(Append),
            3 => Just(Commit),
            4 => prop::sample::select(&[Truncate, Restart, Roll, Trim, Compact, Delete, SetAside, Move, Housekeep, Checkpoint, Kill]),
        ], 1..40),
        call in 0_u64..800,
        seed: u64,
    ) {
        run_until(&steps, call, &[None, Some(seed), Some(!seed)]);
    }
}
