//! Repairs from replicas with other segment boundaries, other compaction progress, gaps and other histories.

mod accepted;

use super::*;
use crate::{RepairContext, RepairPiece, RepairRequest};

struct Source<F>(F);

impl<F: FnMut(RepairRequest) -> RepairPiece> RepairContext for Source<F> {
    fn fetch(&mut self, request: RepairRequest) -> RepairPiece {
        self.0(request)
    }

    fn is_stopped(&self) -> bool {
        false
    }
}

/// Each word is a batch (`a1`), one of a transaction (`(a1`), an abort (`)`), a roll (`|`), or the next epoch (`^`).
fn replica(compact: bool, script: &str) -> Bench {
    let bench = Bench::with(LogConfig {
        compact,
        ..Bench::new().config
    });
    let mut epoch = EPOCH;
    for word in script.split(' ') {
        let append = |batch| {
            bench.log.lock().append_as_leader(&[batch], epoch).unwrap();
        };
        match word.split_at(1) {
            ("|", _) => bench.seal(),
            ("^", _) => epoch.0 += 1,
            (")", _) => append(marker(1, Outcome::Abort)),
            ("(", item) => append(transactional(1, item)),
            _ => append(batch(word, |_| {})),
        }
    }
    bench.log.lock().flush().unwrap();
    bench
}

impl Bench {
    fn repair_from(&self, source: &Self) -> Result<(), CleaningAborted> {
        crate::repair(
            &self.log,
            &mut Source(|request| crate::read_for_repair(&source.log, request).unwrap()),
        )
    }

    /// Changes the file of the segment with this index, and scrubs the log.
    fn damage(&self, index: usize, change: impl FnOnce(&mut Vec<u8>)) {
        let path = &self.paths(".log")[index];
        let mut bytes = self.disk.contents(path).unwrap();
        change(&mut bytes);
        self.disk.overwrite(path, &bytes);
        self.scrub();
    }

    fn scrub(&self) {
        let mut offset = 0;
        while let Some((next, _)) = crate::scrub_step(&self.log, offset) {
            offset = next;
        }
    }

    fn lose_segment(&self, index: usize) {
        self.disk.remove(&self.paths(".log")[index]).unwrap();
        crate::find_lost_files(&self.log);
        self.log.lock().flush().unwrap();
    }

    fn gaps(&self) -> String {
        format!("{:?}", self.log.lock().missing_ranges())
    }
}

const SCRIPT: &str = "a1 (b1 | c1 ) ^ d1 | e1";
const OTHER_BOUNDARIES: &str = "a1 | (b1 c1 | ) ^ d1 e1";
const COMMITTED: &str = "a1@0 c1@2 d1@4 e1@5";

#[test]
fn repair_undoes_any_flipped_bit_and_any_truncation() {
    for compact in [false, true] {
        let (intact, source) = (replica(compact, SCRIPT), replica(compact, OTHER_BOUNDARIES));
        let path = &intact.paths(".log")[1];
        let expected = intact.disk.contents(path).unwrap();
        for position in 0..expected.len() {
            let bench = replica(compact, SCRIPT);
            for truncates in [false, true] {
                bench.damage(1, |bytes| {
                    if truncates {
                        bytes.truncate(position);
                    } else {
                        bytes[position] ^= 1;
                    }
                });
                bench.repair_from(&source).unwrap();
                assert_eq!(bench.disk.contents(path).unwrap(), expected, "{position}");
                assert_eq!([bench.gaps(), bench.committed()], ["[]", COMMITTED]);
            }
        }
    }
}

#[test]
fn repair_undoes_a_raised_offset_before_other_damage() {
    let script = "a1 b1 c1 d1 e1 f1 | g1";
    for compact in [false, true] {
        let source = replica(compact, script);
        let path = &source.paths(".log")[0];
        let expected = source.disk.contents(path).unwrap();
        let size = expected.len() / 6;
        for (index, raise) in [(0, 1), (0, 2), (0, 4), (2, 1), (3, 1)] {
            // The file ends after the batch or within the next header, or that header is malformed.
            for kept_bytes in [0, 30, size] {
                let (mut bench, next) = (replica(compact, script), (index + 1) * size);
                let mut bytes = expected[..next + kept_bytes].to_vec();
                bytes[index * size + 7] += raise;
                bytes[next..].fill(0xff);
                bench.disk.overwrite(path, &bytes);
                bench.reopen_damaged();
                bench.scrub();
                bench.repair_from(&source).unwrap();
                let contents = bench.disk.contents(path).unwrap();
                assert!(contents == expected, "{index}, {raise}, {kept_bytes}");
            }
        }
    }
}

#[test]
fn truncation_keeps_no_raised_offset_at_the_end_of_a_truncated_file() {
    let [mut bench, source] = [(); 2].map(|()| replica(false, "a1 b1 c1 d1 e1 | f1"));
    let path = &bench.paths(".log")[0];
    let mut bytes = bench.disk.contents(path).unwrap();
    let size = bytes.len() / 5;
    bytes[size + 7] += 1;
    bench.disk.overwrite(path, &bytes[..2 * size]);
    bench.reopen_damaged();
    bench.log.lock().truncate_to(4).unwrap_err();
    bench.repair_from(&source).unwrap();
    bench.log.lock().truncate_to(4).unwrap();
    assert_eq!(bench.committed(), "a1@0 b1@1 c1@2 d1@3");
}

#[test]
fn truncation_into_a_lost_segment_ignores_the_checksum_before_it() {
    let bench = replica(false, "a1 b1 | c1 d1 | e1");
    bench.lose_segment(1);
    bench.damage(0, |bytes| *bytes.last_mut().unwrap() ^= 1);
    bench.log.lock().truncate_to(3).unwrap();
    assert_eq!(bench.log.lock().log_end_offset(), 2);
}

#[test]
fn repair_undoes_an_offset_that_was_raised_into_a_lost_segment() {
    let [bench, source] = [(); 2].map(|()| replica(false, "a1 b1 | c1 d1 e1 | f1"));
    bench.lose_segment(1);
    bench.damage(0, |bytes| {
        let second = bytes.len() / 2;
        bytes[second + 7] += 2;
    });
    bench.repair_from(&source).unwrap();
    assert_eq!(bench.committed(), source.committed());
}

#[test]
fn repair_restores_the_epochs_that_an_import_could_not_find() {
    for index in 0..2 {
        let [mut bench, source] = [(); 2].map(|()| replica(false, "a1 | ^ b1 ^ c1 | d1 | e1"));
        bench.disk.overwrite(&bench.paths(".log")[index], &[]);
        bench
            .disk
            .remove(&bench.paths("epoch-checkpoint")[0])
            .unwrap();
        bench.remove_manifest();
        bench.reopen_damaged();
        bench.scrub();
        assert_ne!(bench.gaps(), "[]");
        bench.repair_from(&source).unwrap();
        assert_eq!(bench.gaps(), "[]");
        assert_eq!(bench.log.lock().epochs(), source.log.lock().epochs());
    }
}

/// A replica that has lost its epoch checkpoint, the segment with this index, and the contents of the next one.
fn replica_without_epochs(script: &str, index: usize) -> Bench {
    let mut bench = replica(false, script);
    let paths = bench.paths(".log");
    bench.disk.remove(&paths[index]).unwrap();
    bench.disk.overwrite(&paths[index + 1], &[]);
    let checkpoint = &bench.paths("epoch-checkpoint")[0];
    bench.disk.remove(checkpoint).unwrap();
    let end = bench.log.lock().recovery_point();
    let (disk, clock, config) = (&bench.disk, &bench.clock, &bench.config);
    let log = open_with_gaps(disk, clock, config, end, LastShutdown::Clean);
    bench.log = Arc::new(Mutex::new(log.unwrap()));
    bench
}

#[test]
fn repair_with_a_later_epoch_continues_after_damage_in_the_source() {
    let script = "a1 b1 c1 | d1 ^ e1 | f1 | g1";
    let (bench, source) = (replica_without_epochs(script, 0), replica(false, script));
    source.damage(0, |bytes| {
        let end_of_first_batch = bytes.len() / 3;
        bytes[end_of_first_batch - 1] ^= 1;
    });
    bench.repair_from(&source).unwrap();
    assert_eq!(
        format!("{:?}", bench.log.lock().lost().as_slice()),
        "[0..1]"
    );
}

#[test]
fn repair_of_a_lost_segment_needs_no_epoch_from_the_truncated_segment_after_it() {
    for (index, is_scrubbed) in [(0, false), (0, true), (1, false), (1, true)] {
        let script = "a1 | b1 ^ c1 | d1 ^ e1 | f1 | g1";
        let bench = replica_without_epochs(script, index);
        let source = replica(false, script);
        if is_scrubbed {
            bench.scrub();
        }
        assert_ne!(bench.log.lock().lost().as_slice(), []);
        bench.repair_from(&source).unwrap();
        assert_eq!(bench.gaps(), "[]", "segment {index}, {is_scrubbed}");
        bench.scrub();
        bench.repair_from(&source).unwrap();
        assert_eq!(bench.committed(), source.committed());
        assert_eq!(bench.log.lock().epochs(), source.log.lock().epochs());
    }
}

#[test]
fn repair_keeps_the_segment_if_the_source_is_short_diverged_or_lacks_the_batch() {
    let sources = [
        "a1 (b1 c1 )",
        "a1 (b1 c1 ) x1",
        "a1 (b1 c1 ) ^ ^ x1",
        SCRIPT,
        SCRIPT,
    ]
    .map(|script| replica(true, script));
    sources[3].lose_segment(1);
    sources[4].log.lock().increment_log_start(5).unwrap();
    for source in sources {
        let bench = replica(true, SCRIPT);
        bench.damage(1, |bytes| *bytes.last_mut().unwrap() ^= 1);
        let files = || (bench.names(), bench.disk.contents(&bench.paths(".log")[1]));
        let before = files();
        bench.repair_from(&source).unwrap();
        assert_eq!((&*bench.gaps(), files()), ("[2..5]", before));
        bench.repair_from(&replica(true, SCRIPT)).unwrap();
        assert_eq!(bench.committed(), COMMITTED);
    }
}

#[test]
fn repair_from_a_less_compacted_source_revives_no_deleted_or_aborted_value() {
    let [bench, source] = [(); 2].map(|()| replica(true, "a1 (b1 ) a- c1 |"));
    bench.clean();
    bench.damage(0, Vec::clear);
    bench.repair_from(&source).unwrap();
    assert_eq!(bench.committed(), "a1@0 a-@3 c1@4");
    bench.clean();
    assert_eq!(bench.committed(), "a-@3 c1@4");
}

#[test]
fn repair_from_a_more_compacted_source_ends_the_segment_with_an_empty_batch() {
    let [mut bench, source] = [(); 2].map(|()| replica(true, "a1 | b1 b2 | b3 |"));
    source.clean();
    bench.lose_segment(1);
    bench.repair_from(&source).unwrap();
    bench.reopen(LastShutdown::Clean);
    assert_eq!(bench.committed(), "a1@0 b3@3");
    assert_eq!(bench.headers()[1].next_offset(), 3);
}

/// A replica of [`SCRIPT`] whose leader lacked the segment with the marker.
fn copy_with_gap(source: &Bench) -> Bench {
    let bench = Bench::new();
    let all = batches(&source.log.lock());
    for offset in [0, 1, 5] {
        bench
            .log
            .lock()
            .skip_damaged(all[offset].header.base_offset)
            .unwrap();
        bench
            .log
            .lock()
            .append_as_follower(all[offset].bytes.clone())
            .unwrap();
    }
    bench
}

#[test]
fn a_power_cut_at_any_call_of_a_repair_leaves_no_transaction_open() {
    let source = replica(true, SCRIPT);
    for at in 0..1000 {
        let mut was_hit = false;
        for seed in 0..4 {
            let bench = copy_with_gap(&source);
            bench.seal();
            bench.disk.plan(None, at, u64::MAX, DiskFault::Killed);
            was_hit |= bench.repair_from(&source).is_err();
            bench.disk.heal();
            bench.disk.crash(Some(seed));
            let (disk, clock) = (&bench.disk, &bench.clock);
            *bench.log.lock() =
                open_with_gaps(disk, clock, &bench.config, 6, LastShutdown::PowerLoss).unwrap();
            bench.repair_from(&source).unwrap();
            assert_eq!(bench.committed(), COMMITTED, "call {at}");
            assert!(!bench.log.lock().wants_repair());
        }
        if !was_hit {
            return;
        }
    }
    panic!("the repair never succeeds");
}

#[test]
fn repair_of_a_copied_gap_restores_its_epochs_and_ends_its_transactions() {
    let source = replica(true, SCRIPT);
    let mut bench = copy_with_gap(&source);
    bench
        .repair_from(&replica(true, "a1 (b1 c1 ) x1 y1"))
        .unwrap();
    assert_eq!([bench.gaps(), bench.committed()], ["[2..5]", "a1@0"]);
    bench.repair_from(&source).unwrap();
    for _ in 0..2 {
        assert_eq!(bench.committed(), COMMITTED);
        assert_eq!(bench.log.lock().epochs(), source.log.lock().epochs());
        bench.reopen(LastShutdown::Killed);
    }
}

#[test]
fn repair_after_retention_ends_the_transactions_whose_markers_were_missing() {
    let [bench, source] = [(); 2].map(|()| replica(false, "a1 | (b1 | ) c1 | d1 | e1"));
    bench.lose_segment(2);
    for path in bench.paths(".snapshot") {
        bench.disk.remove(&path).unwrap();
    }
    let config = LogConfig {
        delete: true,
        retention_bytes: Some(0),
        ..bench.config.clone()
    };
    let log = open_with_gaps(&bench.disk, &bench.clock, &config, 6, LastShutdown::Clean);
    let mut log = log.unwrap();
    let retired = log.delete_old_segments(3, NOW_MS).unwrap();
    log.remove_retired(retired, NOW_MS).unwrap();
    assert!(log.log_start_offset() > 0);
    *bench.log.lock() = log;
    bench.repair_from(&source).unwrap();
    assert_eq!(bench.committed(), "c1@3 d1@4 e1@5");
}

/// A replica that has copied and repaired a gap at offset 1, and has lost the segment at offset 4, as has its source.
fn replica_between_two_repairs(script: &str) -> (Bench, Bench) {
    let (bench, source) = (Bench::new(), replica(false, script));
    let copies = batches(&source.log.lock());
    for offset in [0, 2, 3, 4, 5, 6] {
        let copy = copies[offset].bytes.clone();
        bench
            .log
            .lock()
            .skip_damaged(copies[offset].header.base_offset)
            .unwrap();
        bench.log.lock().append_as_follower(copy).unwrap();
        bench.seal();
    }
    // The gap has an empty segment.
    bench.lose_segment(4);
    source.lose_segment(4);
    bench.repair_from(&source).unwrap();
    assert_eq!(bench.gaps(), "[4..5]");
    bench.log.lock().set_config(LogConfig {
        delete: true,
        retention_bytes: Some(0),
        ..bench.config.clone()
    });
    (bench, source)
}

impl Bench {
    fn delete_segments_below(&self, offset: Offset) {
        let mut log = self.log.lock();
        let retired = log.delete_old_segments(offset, NOW_MS).unwrap();
        log.flush().unwrap();
        log.remove_retired(retired, NOW_MS).unwrap();
        assert_eq!(log.log_start_offset(), offset);
    }
}

const MARKER_IN_FIRST_GAP: &str = "(a1 | ) | b1 | c1 | d1 | e1 | f1";
const MARKER_IN_SECOND_GAP: &str = "a1 | b1 | c1 | (d1 | ) | e1 | f1";

#[test]
fn deletion_of_two_gaps_leaves_no_transaction_open() {
    for script in [MARKER_IN_FIRST_GAP, MARKER_IN_SECOND_GAP] {
        for deletes_records in [false, true] {
            let (mut bench, source) = replica_between_two_repairs(script);
            if deletes_records {
                bench.log.lock().increment_log_start(6).unwrap();
                bench.repair_from(&source).unwrap();
            }
            bench.delete_segments_below(6);
            bench.repair_from(&source).unwrap();
            assert!(!bench.log.lock().wants_repair());
            for _ in 0..2 {
                assert_eq!(bench.log.lock().producers().len(), 1);
                assert_eq!(bench.committed(), "f1@6", "{script}, {deletes_records}");
                bench.reopen(LastShutdown::Killed);
            }
        }
    }
}

#[test]
fn deletion_of_two_gaps_from_a_tiered_log_forgets_no_transaction() {
    let (bench, source) = replica_between_two_repairs(MARKER_IN_FIRST_GAP);
    bench.delete_segments_below(6);
    bench.log.lock().set_config(LogConfig {
        is_tiered: true,
        ..bench.config.clone()
    });
    bench.repair_from(&source).unwrap();
    assert!(!bench.log.lock().wants_repair());
    assert_eq!(bench.committed(), "");
}

#[test]
fn snapshot_for_a_follower_between_two_repairs_has_no_ended_transaction() {
    for (script, start) in [(MARKER_IN_FIRST_GAP, 3), (MARKER_IN_SECOND_GAP, 6)] {
        let (leader, _) = replica_between_two_repairs(script);
        leader.log.lock().increment_log_start(start).unwrap();
        let snapshot = leader.log.lock().producer_snapshot_job(start).run();
        let follower = Bench::new();
        let mut log = follower.log.lock();
        log.start_at_with_producers(start, &snapshot.unwrap())
            .unwrap();
        log.append_as_leader(&[batch("x1", |_| {})], EPOCH).unwrap();
        assert_eq!(log.last_stable_offset(start + 1), start + 1, "{script}");
    }
}

#[test]
fn restart_of_a_log_cancels_the_correction_of_its_producers() {
    let (bench, _) = replica_between_two_repairs(MARKER_IN_FIRST_GAP);
    let mut log = bench.log.lock();
    log.start_at_with_producers(9, &[]).unwrap();
    assert!(!log.wants_repair());
}

#[test]
fn repair_unblocks_the_truncation_of_a_tail_that_no_replica_can_read() {
    let (bench, leader) = (replica(false, "a1 b1 x1"), replica(false, "a1 b1 ^ c1"));
    bench.damage(0, |bytes| bytes[70..].fill(0xff));
    bench.repair_from(&leader).unwrap();
    assert_eq!(bench.gaps(), "[0..3]");
    bench.log.lock().truncate_to(2).unwrap_err();
    bench.repair_from(&leader).unwrap();
    bench.log.lock().truncate_to(2).unwrap();
    assert_eq!([bench.gaps(), bench.committed()], ["[]", "a1@0 b1@1"]);
}

#[test]
fn truncation_and_deletion_cancel_a_repair() {
    for (truncates, expected) in [(true, "a1@0"), (false, "e1@5")] {
        let [bench, source] = [(); 2].map(|()| replica(false, SCRIPT));
        bench.damage(1, |bytes| *bytes.last_mut().unwrap() ^= 1);
        let mut source = Source(|request| {
            if truncates {
                bench.log.lock().truncate_to(1).unwrap();
            } else {
                bench.log.lock().increment_log_start(5).unwrap();
            }
            crate::read_for_repair(&source.log, request).unwrap()
        });
        crate::repair(&bench.log, &mut source).unwrap_err();
        assert_eq!(bench.committed(), expected);
        assert_eq!(bench.paths(".cleaned").len(), 0);
    }
}

#[test]
fn a_restored_segment_has_a_known_end_after_a_power_cut_at_any_call() {
    let script = "a1 | b1 c1 d1 | e1";
    let source = replica(false, script);
    for at in 0..1000 {
        let mut was_hit = false;
        for seed in 0..4 {
            let bench = replica(false, script);
            bench.lose_segment(1);
            bench.disk.plan(None, at, u64::MAX, DiskFault::Killed);
            was_hit |= bench.repair_from(&source).is_err();
            bench.disk.heal();
            bench.disk.crash(Some(seed));
            // Neither the recovery of the swap nor an index may be needed to notice the truncation.
            for path in [bench.paths("1.log.swap"), bench.paths("1.log")].concat() {
                bench.disk.overwrite(&path, &[]);
            }
            for path in bench.paths("index") {
                bench.disk.remove(&path).unwrap();
            }
            let (disk, clock) = (&bench.disk, &bench.clock);
            *bench.log.lock() =
                open_with_gaps(disk, clock, &bench.config, 5, LastShutdown::PowerLoss).unwrap();
            bench.scrub();
            assert_eq!(bench.gaps(), "[1..4]", "call {at}");
        }
        if !was_hit {
            return;
        }
    }
    panic!("the repair never succeeds");
}

/// The first source has only a part of the lost segment, and the rest must stay missing.
#[test]
fn a_power_cut_or_a_full_disk_at_any_call_of_a_repair_hides_no_gap() {
    let [partial, whole] = [(); 2].map(|()| replica(true, "a1 (b1 c1 | ) | ^ d1 e1"));
    partial.lose_segment(1);
    for at in 0.. {
        let mut was_hit = false;
        for seed in 0..4 {
            let bench = replica(true, SCRIPT);
            bench.lose_segment(1);
            bench.damage(0, |bytes| bytes[65] ^= 1);
            let fault = if seed == 0 {
                DiskFault::Errno(28)
            } else {
                DiskFault::Killed
            };
            bench.disk.plan(None, at, u64::MAX, fault);
            was_hit |= bench.repair_from(&partial).is_err() || bench.gaps() != "[3..4]";
            bench.disk.heal();
            bench.disk.crash(Some(seed));
            *bench.log.lock() = open_with_gaps(
                &bench.disk,
                &bench.clock,
                &bench.config,
                6,
                LastShutdown::PowerLoss,
            )
            .unwrap();
            bench.scrub();
            bench.repair_from(&whole).unwrap();
            assert_eq!(
                [bench.gaps(), bench.committed()],
                ["[]", COMMITTED],
                "call {at}"
            );
            assert_eq!(bench.headers(), whole.headers());
        }
        if !was_hit {
            break;
        }
        assert!(at < 1000, "the repair never succeeds");
    }
}

impl Bench {
    fn progress(&self) -> CompactionProgress {
        self.log.lock().compaction_progress().unwrap()
    }

    /// Compacts again after the delete horizon.
    fn expire_tombstones(&self, common_clean_offset: Offset) {
        self.advance_ms(self.config.delete_retention_ms.cast_unsigned() + 1);
        self.log.lock().make_dirty();
        let options = CleanOptions {
            common_clean_offset,
            ..CleanOptions::default()
        };
        let end = self.log.lock().log_end_offset();
        self.clean_up_to(end, &options).unwrap().unwrap();
    }
}

#[test]
fn a_repair_between_two_reports_of_clean_offsets_revives_no_deleted_value() {
    let [own, first, second] = [(); 3].map(|()| replica(true, "a1 | a- c1 |"));
    // The value and its tombstone stay in separate segments.
    own.log.lock().set_config(LogConfig {
        segment_bytes: 100,
        ..own.config.clone()
    });
    own.clean();
    first.clean();
    let common = common_clean_offset(|| {
        let early = first.progress();
        if second.log.lock().clean_offset().is_none() {
            first.damage(0, Vec::clear);
            first.repair_from(&second).unwrap();
            second.clean();
        }
        Some(vec![own.progress(), early, second.progress()])
    });
    own.expire_tombstones(common.unwrap_or(0));
    own.damage(0, Vec::clear);
    own.repair_from(&first).unwrap();
    assert_eq!(own.committed(), "a1@0 a-@1 c1@2");
}

#[test]
fn a_tombstone_outlives_the_repair_of_a_replica_that_has_lost_it() {
    let [bench, source] = [(); 2].map(|()| replica(true, "a1 | a- | c1 |"));
    bench.lose_segment(1);
    assert!(bench.try_clean().unwrap().is_none());
    assert!(bench.log.lock().compaction_progress().is_none());
    source.clean();
    source.expire_tombstones(0);
    bench.repair_from(&source).unwrap();
    assert_eq!(bench.committed(), "a1@0 a-@1 c1@2");
}

impl Bench {
    pub(in crate::compact::tests) fn repair_alone(&self) {
        crate::repair(&self.log, &mut Source(|_| RepairPiece::NOTHING)).unwrap();
    }
}
