//! Whatever happens to one file or folder, no synced record is lost or changed unnoticed.

use std::ops::ControlFlow;

use protocol::records::{EndTxnMarker, Outcome};
use types::{ProducerEpoch, ProducerId, crc32c};

use super::*;
use crate::compact::{CleanOptions, CleanerThrottler};
use crate::{
    AbortedTransaction, AppendOrigin, IntegrityState, ReadError, RepairContext, RepairPiece,
    RepairRequest, TxnVerification,
};

const BATCH_COUNT: i64 = 16;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Workload {
    Plain,
    Compacted,
    Transactional,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stop {
    Clean,
    Kill,
    PowerCut,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Change {
    Flip(u32),
    Truncate(u32),
    Remove,
    Revert,
}

impl Workload {
    fn config(self) -> LogConfig {
        LogConfig {
            compact: self == Self::Compacted,
            index_interval_bytes: 100,
            retention_bytes: None,
            ..config()
        }
    }

    fn batch(self, offset: Offset) -> ValidatedBatch {
        let mut builder = BatchBuilder::new(Compression::None);
        let key = if offset % 3 == 0 { offset } else { 0 }.to_string();
        builder
            .append(NOW_MS, Some(key.as_bytes()), Some(b"value"), &[])
            .unwrap();
        if self != Self::Transactional {
            return ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
        }
        if offset % 4 == 3 {
            let outcome = if offset == 7 {
                Outcome::Commit
            } else {
                Outcome::Abort
            };
            let marker = EndTxnMarker {
                outcome,
                coordinator_epoch: 0,
            };
            let batch = marker.to_batch(ProducerId(1), ProducerEpoch(0), NOW_MS);
            return ValidatedBatch::new(&batch.unwrap().bytes).unwrap();
        }
        builder
            .set_producer(ProducerId(1), ProducerEpoch(0), 0)
            .set_transactional(true);
        let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
        batch.with_origin(AppendOrigin::Groups(TxnVerification::Unchecked))
    }

    fn load(self, dirs: &LogDirs) -> Result<SharedLog, Error> {
        dirs.load(&|_, id| match id {
            Some(id) if id != topic_id(9) => LoadDecision::Stray,
            _ => LoadDecision::Open(self.config()),
        });
        dirs.create_log(&tp(0), topic_id(9), self.config(), None)
    }

    /// Returns the disk as it was half-way and at the end, and the manifest's count.
    fn run(self, stop: Stop) -> (Bench, Bench, u64) {
        let bench = Bench::new();
        let dirs = bench.try_open(options(&["/d/a"])).unwrap();
        let log = self.load(&dirs).unwrap();
        let write = |offsets: std::ops::Range<Offset>| {
            for offset in offsets {
                let epoch = LeaderEpoch((offset / 6).try_into().unwrap());
                log.lock()
                    .append_as_leader(&[self.batch(offset)], epoch)
                    .unwrap();
            }
        };
        write(0..7);
        dirs.housekeep(NOW_MS + 60_000, &|_| Some(7));
        let earlier = bench.fork();
        write(7..BATCH_COUNT);
        dirs.housekeep(NOW_MS + 61_000, &|_| Some(BATCH_COUNT));
        for dirty in dirs.dirty_logs(NOW_MS, &|_| Some(BATCH_COUNT)) {
            let mut spend = |_| ControlFlow::Continue(());
            let throttler = &mut CleanerThrottler::new(&mut spend);
            dirs.clean(&dirty, NOW_MS, &CleanOptions::default(), throttler)
                .unwrap();
        }
        dirs.housekeep(NOW_MS + 120_000, &|_| Some(BATCH_COUNT));
        write(BATCH_COUNT..BATCH_COUNT + 1);
        if stop == Stop::Clean {
            dirs.close(1, &|_| Some(BATCH_COUNT)).unwrap();
        }
        let count = dirs.manifest_counts()[0].1;
        drop((dirs, log));
        if stop == Stop::PowerCut {
            bench.disk.crash(None);
        }
        (earlier, bench, count)
    }
}

impl Bench {
    fn files(&self, folder: &str) -> Vec<PathBuf> {
        let entries = self.disk.list(Path::new(folder)).unwrap().into_iter();
        entries
            .filter(|it| !it.is_dir)
            .map(|it| Path::new(folder).join(it.name))
            .collect()
    }

    fn change(&self, path: &Path, change: Change, earlier: &Self) {
        let Some(mut bytes) = self.disk.contents(path) else {
            self.disk.remove_dir(path).unwrap();
            if change == Change::Revert {
                self.disk.create_dir(path).unwrap();
                for file in earlier.files(path.to_str().unwrap()) {
                    self.disk
                        .overwrite(&file, &earlier.disk.contents(&file).unwrap());
                }
            }
            return;
        };
        let random = |seed: u32| crc32c(&seed.to_be_bytes()) as usize;
        let length = bytes.len();
        match (change, earlier.disk.contents(path)) {
            (Change::Remove, _) | (Change::Revert, None) => return self.disk.remove(path).unwrap(),
            (Change::Revert, Some(old)) => bytes = old,
            _ if length == 0 => {}
            (Change::Flip(seed), _) => bytes[random(seed) / 8 % length] ^= 1 << (random(seed) % 8),
            (Change::Truncate(seed), _) => bytes.truncate(random(seed) % length),
        }
        self.disk.overwrite(path, &bytes);
    }
}

impl RepairContext for SharedLog {
    fn fetch(&mut self, request: RepairRequest) -> RepairPiece {
        crate::read_for_repair(self, request).unwrap()
    }

    fn is_stopped(&self) -> bool {
        false
    }
}

fn scrub(log: &SharedLog) {
    let steps = std::iter::successors(Some(0), |offset| Some(crate::scrub_step(log, *offset)?.0));
    steps.for_each(drop);
}

/// The batch at or after the offset, and the aborted transactions that a consumer is told with it.
fn fetch(log: &SharedLog, offset: Offset) -> Option<(Bytes, Option<Vec<AbortedTransaction>>)> {
    let reader = || log.lock().reader();
    let read = reader().read(offset, 1, Offset::MAX, true).ok()?;
    let aborted = match reader().aborted_in(&read, log) {
        Err(ReadError::Changed) => reader().aborted_in(&read, log),
        aborted => aborted,
    };
    Some((read.bytes, aborted.ok()))
}

fn check(bench: &Bench, workload: Workload, count: u64, intact: &SharedLog) -> Result<(), String> {
    let ensure = |holds: bool, what: String| holds.then_some(()).ok_or(what);
    let dirs = bench
        .try_open(options(&["/d/a"]))
        .map_err(|error| error.to_string())?;
    let (directory, found_count) = dirs.manifest_counts_at_start()[0];
    if found_count < count {
        dirs.on_outdated(directory, count);
    }
    let log = workload.load(&dirs).map_err(|error| error.to_string())?;
    scrub(&log);
    dirs.housekeep(NOW_MS + 600_000, &|_| Some(BATCH_COUNT));
    ensure(
        log.lock().log_start_offset() == 0,
        "records were deleted".to_owned(),
    )?;
    let found = log.lock().integrity();
    for offset in 0..BATCH_COUNT {
        let (expected, read) = (fetch(intact, offset).unwrap(), fetch(&log, offset));
        let is_exact = read.as_ref().is_some_and(|read| {
            read.0 == expected.0 && (read.1 == expected.1 || !found.missing.is_empty())
        });
        let is_reported = found.missing.containing(offset).is_some();
        ensure(
            is_exact || is_reported,
            format!("offset {offset} differs in {found:?}"),
        )?;
    }
    dirs.close(2, &|_| Some(BATCH_COUNT))
        .map_err(|error| error.to_string())?;
    drop((dirs, log));

    let dirs = bench.try_open(options(&["/d/a"])).unwrap();
    let log = workload.load(&dirs).unwrap();
    let again = log.lock().integrity();
    ensure(
        again == found,
        format!("a restart turns {found:?} into {again:?}"),
    )?;
    crate::repair(&log, &mut Arc::clone(intact)).map_err(|error| error.to_string())?;
    let repaired = log.lock().integrity();
    let is_complete = matches!(
        repaired.state,
        IntegrityState::Complete | IntegrityState::EndUnknown
    );
    ensure(
        is_complete && repaired.missing.is_empty(),
        format!("a repair leaves {repaired:?}"),
    )?;
    let differs = (0..BATCH_COUNT).find(|offset| fetch(&log, *offset) != fetch(intact, *offset));
    ensure(
        differs.is_none(),
        format!("offset {differs:?} differs after a repair of {found:?}"),
    )
}

fn check_all_changes(workload: Workload) {
    let mut failures = Vec::new();
    for stop in [Stop::Clean, Stop::Kill, Stop::PowerCut] {
        let (earlier, stopped, count) = workload.run(stop);
        let source = stopped.fork().try_open(options(&["/d/a"])).unwrap();
        let intact = workload.load(&source).unwrap();
        assert_eq!(intact.lock().integrity().state, IntegrityState::Complete);
        let mut paths = [
            stopped.files("/d/a"),
            stopped.files("/d/a/t-0"),
            vec!["/d/a/t-0".into()],
        ]
        .concat();
        // A directory without its identity is refused.
        paths.retain(|path| !path.ends_with("meta.properties"));
        for path in paths {
            let is_segment = path.extension().is_some_and(|it| it == "log");
            let seeds = 0..if is_segment { 26 } else { 3 };
            let changes = seeds.map(Change::Flip).chain((0..2).map(Change::Truncate));
            for change in changes.chain([Change::Remove, Change::Revert]) {
                let bench = stopped.fork();
                bench.change(&path, change, &earlier);
                let failure = check(&bench, workload, count, &intact).err();
                failures.extend(
                    failure.map(|what| format!("{stop:?} {} {change:?}: {what}", path.display())),
                );
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn no_change_of_one_file_goes_unnoticed_in_a_plain_log() {
    check_all_changes(Workload::Plain);
}

#[test]
fn no_change_of_one_file_goes_unnoticed_in_a_compacted_log() {
    check_all_changes(Workload::Compacted);
}

#[test]
fn no_change_of_one_file_goes_unnoticed_in_a_transactional_log() {
    check_all_changes(Workload::Transactional);
}
