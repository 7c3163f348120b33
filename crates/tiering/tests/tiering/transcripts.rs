//! What `PartitionArchiver` does. "Tiered 0..10" is the commit of a state with that mode, start and end.

use metadata::TieringMode;
use proptest::prelude::*;
use tiering::RetentionLimits;

use crate::leader::{DELETE_DELAY_MS, TestLeader};

const DAY_MS: i64 = 86_400_000;

#[test]
fn the_archiver_trims_and_deletes_only_after_the_commit() {
    let mut leader = TestLeader::new(&[10, 10]);
    leader.policy.local_retention.bytes = Some(10);
    assert_eq!(
        leader.run(),
        "Tiered 0..0, upload 0..10, manifest, Tiered 0..10, trim 10, upload 10..20, manifest, Tiered 0..20"
    );
    assert_eq!(leader.run_after(DELETE_DELAY_MS - 1), "");
    assert_eq!(leader.run_after(1), "delete 1, list, Tiered 0..20");
}

#[test]
fn an_idle_archiver_only_lists_its_objects_once_a_day_even_after_an_election() {
    assert_eq!(TestLeader::new(&[]).run_after(1 << 40), "");
    let mut leader = TestLeader::settled(&[10, 10]);
    assert_eq!(leader.run_after(DAY_MS / 2), "");
    leader.reelect(1);
    assert_eq!(leader.run(), "");
    assert_eq!(leader.run_after(DAY_MS / 2), "load, list");
    assert_eq!(leader.run_after(DAY_MS / 2), "");
    assert_eq!(leader.run_after(1 << 40), "list");
}

#[test]
fn a_released_manifest_is_loaded_only_when_it_is_needed() {
    let mut leader = TestLeader::settled(&[10]);
    leader.archiver.release_manifest();
    assert_eq!(leader.archiver.manifest_bytes(), 0);
    assert_eq!(leader.run_after(DAY_MS / 2), "");
    leader.add_segments(&[10]);
    assert_eq!(leader.run(), "load, upload 10..20, manifest, Tiered 0..20");
    leader.archiver.release_manifest();
    leader.delete_records(10);
    assert_eq!(leader.run(), "trim 10, load, manifest, Tiered 10..20");
}

#[test]
fn uploads_merge_segments_and_stop_at_the_last_stable_offset() {
    let mut leader = TestLeader::new(&[10, 10, 10]);
    leader.policy.merged_bytes_max = 100;
    leader.log.stable_offset = 29;
    assert_eq!(
        leader.run(),
        "Tiered 0..0, upload 0..20, manifest, Tiered 0..20"
    );
}

#[test]
fn uploads_merge_no_more_offsets_than_a_local_segment_can_have() {
    let mut leader = TestLeader::new(&[1 << 30, 1 << 30]);
    leader.policy.merged_bytes_max = u64::MAX;
    let transcript = leader.run();
    assert!(transcript.contains("upload 0..1073741824,"), "{transcript}");
}

#[test]
fn retention_does_not_count_bytes_twice_after_an_election() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.reelect(1);
    leader.log = TestLeader::new(&[7, 18]).log;
    leader.policy.retention.bytes = Some(16);
    assert_eq!(leader.run(), "load, upload 20..25, manifest, Tiered 0..25");
    leader.append(1);
    assert_eq!(
        leader.run(),
        "Tiered 10..25, trim 10, manifest, Tiered 10..25"
    );
}

#[test]
fn uploads_continue_from_a_start_offset_inside_a_segment() {
    let mut leader = TestLeader::settled(&[10]);
    leader.delete_records(4);
    assert_eq!(leader.run(), "trim 4, manifest, Tiered 4..10");
    leader.add_segments(&[10]);
    leader.delete_records(15);
    assert_eq!(
        leader.run(),
        "trim 15, upload 15..20, manifest, Tiered 15..20"
    );
}

#[test]
fn a_pending_manifest_does_not_undo_delete_records() {
    let mut leader = TestLeader::settled(&[10]);
    leader.add_segments(&[10]);
    assert_eq!(leader.step().unwrap(), "upload 10..20");
    leader.delete_records(15);
    assert_eq!(
        leader.run(),
        "trim 15, manifest, Tiered 15..20, manifest, Tiered 15..20"
    );
}

#[test]
fn uploads_continue_after_all_remote_segments_have_expired() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.policy.retention.ms = Some(5_000);
    assert_eq!(leader.run_after(5_000 - leader.now_ms), "");
    assert_eq!(
        leader.run_after(1),
        "Tiered 20..20, trim 20, manifest, Tiered 20..20"
    );
    assert_eq!(leader.run_after(DELETE_DELAY_MS), "delete 5, Tiered 20..20");
    leader.add_segments(&[10]);
    assert_eq!(leader.run(), "upload 20..30, manifest, Tiered 20..30");
}

#[test]
fn an_expired_active_segment_is_closed_even_if_its_records_are_deleted() {
    let mut leader = TestLeader::settled(&[10]);
    leader.append(5);
    leader.delete_records(15);
    leader.policy.retention.ms = Some(5_000);
    leader.settle();
    assert_eq!(leader.run_after(5_000), "roll");
}

#[test]
fn retention_closes_the_active_segment_once_in_each_check_interval() {
    let mut leader = TestLeader::settled(&[10]);
    leader.policy.local_retention = RetentionLimits::ZERO;
    leader.append(1);
    assert!(leader.run().contains("roll"));
    leader.append(1);
    assert!(
        !leader
            .run_after(leader.policy.retention_check_ms - 1)
            .contains("roll")
    );
    assert!(leader.run_after(1).contains("roll"));
}

#[test]
fn tiering_that_is_switched_off_and_on_begins_at_the_local_start() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.log.start_offset = 10;
    leader.policy.mode = Some(TieringMode::Disabled);
    assert_eq!(leader.run(), "Disabled 0..0, manifest, Disabled 0..0");
    leader.policy.mode = Some(TieringMode::Tiered);
    assert_eq!(
        leader.run(),
        "Tiered 10..10, upload 10..20, manifest, Tiered 10..20"
    );
    leader.settle();
    assert!(leader.bucket.keys().eq(&leader.manifest().objects()));
}

#[test]
fn switching_tiering_off_trims_exactly_the_deleted_records() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.delete_records(5);
    leader.policy.local_retention = RetentionLimits::ZERO;
    leader.policy.mode = Some(TieringMode::Disabled);
    leader.log.high_watermark = 0;
    assert_eq!(leader.run(), "manifest, Tiered 5..20");
    leader.log.high_watermark = 20;
    assert_eq!(
        leader.run(),
        "trim 5, Disabled 0..0, manifest, Disabled 0..0"
    );
}

#[test]
fn copy_disable_stops_uploads_and_local_retention_but_not_total_retention() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.policy.uploads = false;
    leader.policy.local_retention = RetentionLimits::ZERO;
    leader.add_segments(&[10]);
    assert_eq!(leader.run(), "");
    leader.policy.retention.bytes = Some(20);
    assert_eq!(
        leader.run(),
        "Tiered 10..20, trim 10, manifest, Tiered 10..20"
    );
}

#[test]
fn either_copy_lag_makes_a_segment_due() {
    let mut leader = TestLeader::new(&[10, 10]);
    leader.policy.copy_lag = RetentionLimits {
        ms: Some(500),
        bytes: Some(11),
    };
    assert_eq!(leader.run_after(499), "Tiered 0..0");
    leader.append(1);
    assert_eq!(leader.run(), "upload 0..10, manifest, Tiered 0..10");
    assert_eq!(leader.run_after(1), "upload 10..20, manifest, Tiered 0..20");
}

#[test]
fn a_timestamp_in_the_future_does_not_delay_an_upload() {
    let mut leader = TestLeader::new(&[10]);
    leader.policy.copy_lag = RetentionLimits {
        ms: Some(0),
        bytes: None,
    };
    leader.log.segments[0].newest_ms = 60_000;
    assert_eq!(
        leader.run(),
        "Tiered 0..0, upload 0..10, manifest, Tiered 0..10"
    );
}

#[test]
fn the_roll_interval_counts_from_the_first_waiting_record() {
    let mut leader = TestLeader::settled(&[10]);
    leader.append(1);
    assert_eq!(leader.run_after(leader.policy.roll_ms - 1), "");
    leader.append(1);
    assert_eq!(
        leader.run_after(1),
        "roll, upload 10..12, manifest, Tiered 0..12"
    );
}

#[test]
fn retention_continues_during_an_outage_while_requests_back_off() {
    let mut leader = TestLeader::settled(&[10]);
    leader.reelect(1);
    leader.is_bucket_down = true;
    leader.add_segments(&[10, 10]);
    leader.policy.local_retention = RetentionLimits::ZERO;
    assert_eq!(leader.run(), "trim 10, failed");
    for pause_ms in [10, 20, 30, 30] {
        assert_eq!(leader.run_after(pause_ms - 1), "");
        assert_eq!(leader.run_after(1), "failed");
    }
    leader.policy.retention.bytes = Some(10);
    assert_eq!(leader.run(), "Tiered 20..20, trim 20");
    leader.is_bucket_down = false;
    assert_eq!(
        leader.run_after(30),
        "upload 20..30, manifest, Tiered 20..30, trim 30"
    );
}

#[test]
fn a_copy_is_replaced_once_the_cleaner_has_passed_its_end_or_shrunk_the_log() {
    let mut leader = TestLeader::new(&[10]);
    leader.policy.mode = Some(TieringMode::Copied);
    leader.policy.local_retention = RetentionLimits::ZERO;
    leader.settle();
    leader.add_segments(&[10]);
    leader.compacted_below = 20;
    assert_eq!(
        leader.run(),
        "upload 10..20, delete 2, upload 0..10 10..20, manifest, Copied 0..20"
    );
    leader.log.segments[0].bytes = 5;
    assert_eq!(leader.run(), "");
    leader.log.segments[0].bytes = 4;
    assert_eq!(leader.run(), "upload 0..10 10..20, manifest, Copied 0..20");
}

#[test]
fn a_new_leader_replaces_a_copy_only_with_all_records_that_it_inherited() {
    let mut leader = TestLeader::new(&[10]);
    leader.policy.mode = Some(TieringMode::Copied);
    leader.settle();
    leader.append(5);
    leader.log.segments[0].bytes = 1;
    leader.reelect(1);
    assert_eq!(leader.run(), "");
    assert_eq!(
        leader.run_after(leader.policy.roll_ms),
        "roll, load, upload 0..10 10..15, manifest, Copied 0..15"
    );
}

#[test]
fn objects_of_an_earlier_generation_stay_until_the_take_over() {
    let mut leader = TestLeader::settled(&[10, 10]);
    let original = leader.bucket.clone();
    leader.reelect(2);
    leader.delete_records(10);
    leader.settle();
    assert!(
        original
            .keys()
            .all(|object| leader.bucket.contains_key(object))
    );
    leader.owns_ancestors = true;
    leader.settle();
    assert!(leader.bucket.keys().eq(&leader.manifest().objects()));
}

proptest! {
    #[test]
    fn next_action_never_spins_and_leaves_no_garbage(
        events in prop::collection::vec((0..14_u8, 0..30_u8, 0..6_usize), 0..60),
    ) {
        let mut leader = TestLeader::new(&[10]);
        for (kind, amount, step_count) in events {
            apply_event(&mut leader, kind, amount);
            for _ in 0..step_count {
                leader.step();
            }
        }
        leader.run();
        leader.is_bucket_down = false;
        leader.policy.mode = Some(TieringMode::Tiered);
        leader.run();
        // Only a commit makes a leader look for the objects that its predecessors have left.
        leader.delete_records(0);
        leader.run_after(1 << 30);
        leader.settle();
        let is_empty = leader.state.is_some_and(|state| state.is_empty());
        prop_assert_eq!(leader.run_after(1 << 30), if is_empty { "" } else { "list" });
        prop_assert!(leader.bucket.keys().eq(&leader.manifest().objects()));
    }
}

fn apply_event(leader: &mut TestLeader, kind: u8, amount: u8) {
    let limits = RetentionLimits {
        ms: amount.is_multiple_of(2).then_some(i64::from(amount) * 100),
        bytes: amount.is_multiple_of(3).then_some(amount.into()),
    };
    let modes = [
        TieringMode::Disabled,
        TieringMode::Copied,
        TieringMode::Tiered,
    ];
    match kind {
        0 => leader.append(amount.into()),
        1 => leader.now_ms += i64::from(amount) * 100,
        2 => leader.reelect(1),
        3 => leader.is_bucket_down = amount < 10,
        4 => leader.policy.uploads = amount > 10,
        5 => leader.policy.retention = limits,
        6 => leader.policy.local_retention = limits,
        7 => leader.policy.copy_lag = limits,
        8 => leader.policy.mode = modes.get(usize::from(amount % 4)).copied(),
        9 => leader.compacted_below = leader.log.high_watermark,
        10 | 11 => leader.archiver.release_manifest(),
        _ => leader.add_segments(&[i64::from(amount) + 1]),
    }
}

#[test]
fn a_leader_change_does_not_postpone_the_upload_of_the_active_segment() {
    let mut leader = TestLeader::settled(&[10]);
    leader.append(1);
    leader.run();
    leader.run_after(leader.policy.roll_ms - 1);
    leader.append(1);
    leader.reelect(1);
    assert_eq!(leader.run(), "");
    assert!(leader.run_after(1).starts_with("roll"));
}

#[test]
fn a_copy_loses_one_compacted_record_within_the_erasure_period_despite_a_leader_change() {
    let mut leader = TestLeader::new(&[100, 100]);
    leader.policy.mode = Some(TieringMode::Copied);
    leader.settle();
    leader.log.segments[0].bytes -= 1;
    assert_eq!(leader.run_after(leader.policy.erasure_ms / 2), "");
    leader.reelect(1);
    assert_eq!(leader.run(), "");
    leader.run_after(leader.policy.erasure_ms / 2);
    assert_eq!(leader.state.expect("a pointer").bytes, 199);
    leader.settle();
    assert_eq!(leader.run_after(leader.policy.erasure_ms), "");
}

#[test]
fn the_restore_point_follows_the_uploads_and_survives_a_leader_change() {
    let mut leader = TestLeader::settled(&[10]);
    let mut tracker = tiering::RestorePointTracker::default();
    let mut observe =
        |leader: &TestLeader| tracker.observe(leader.state.as_ref(), &leader.log, leader.now_ms);
    leader.now_ms = 5_000;
    assert_eq!(
        observe(&leader),
        Some(5_000),
        "an idle partition is complete"
    );
    leader.now_ms = 6_000;
    leader.append(1);
    leader.now_ms = 7_000;
    assert_eq!(observe(&leader), Some(5_000));
    let successor =
        tiering::RestorePointTracker::default().observe(leader.state.as_ref(), &leader.log, 8_000);
    assert_eq!(successor, Some(6_000));
    leader.roll();
    leader.now_ms = 9_000;
    leader.append(1);
    assert_eq!(observe(&leader), Some(5_000));
    leader.run();
    assert_eq!(observe(&leader), Some(7_000));
}

#[test]
fn a_lost_manifest_is_replaced_only_from_a_complete_log() {
    for (mode, local_start, end_offset) in [
        (TieringMode::Copied, 0, 30),
        (TieringMode::Tiered, 0, 30),
        (TieringMode::Tiered, 10, 20),
    ] {
        let mut leader = TestLeader::new(&[10, 10]);
        leader.policy.mode = Some(mode);
        leader.settle();
        leader.log.start_offset = local_start;
        leader
            .bucket
            .retain(|object, _| !matches!(object, tiering::RemoteObject::Manifest(_)));
        let segments = leader.bucket.clone();
        leader.reelect(1);
        leader.add_segments(&[10]);
        leader.settle();
        let state = leader.state.expect("a pointer");
        assert_eq!((state.start_offset, state.end_offset), (0, end_offset));
        if local_start == 0 {
            assert_eq!(leader.manifest().segments.len(), 3);
        } else {
            assert_eq!(leader.bucket, segments);
        }
    }
}

#[test]
fn after_a_take_over_of_an_empty_bucket_nothing_is_trimmed_before_it_is_uploaded_again() {
    let mut leader = TestLeader::settled(&[10, 10]);
    leader.bucket.clear();
    (leader.owns_ancestors, leader.policy.local_retention) = (true, RetentionLimits::ZERO);
    leader.reelect(2);
    assert_eq!(
        leader.run(),
        "lost, upload 0..10 10..20, manifest, Tiered 0..20, trim 20"
    );
}

#[test]
fn a_rolled_back_leader_finds_its_segments_in_the_manifest_of_the_abandoned_history() {
    let mut leader = TestLeader::new(&[10, 10]);
    leader.policy.local_retention = RetentionLimits::ZERO;
    leader.settle();
    let (state, log, segments) = (leader.state, leader.log.clone(), leader.manifest().segments);
    leader.add_segments(&[10, 10, 10]);
    leader.settle();
    (leader.state, leader.log, leader.owns_ancestors) = (state, log, true);
    leader.reelect(2);
    leader.settle();
    assert_eq!(leader.manifest().segments, segments);
    assert_eq!(
        leader.manifest().objects(),
        leader.bucket.keys().copied().collect()
    );
}

/// A settled leader with four segments, of which the first three are in a page. The bucket has lost the `.log` object of the
/// second, and the `.aux` object of the fourth.
fn with_lost_objects(mode: TieringMode) -> TestLeader {
    let mut leader = TestLeader::new(&[10, 10, 10, 10]);
    leader.policy.mode = Some(mode);
    leader.settle();
    let segments = leader.manifest().segments;
    leader.bucket.remove(&segments[1].log());
    leader.bucket.remove(&segments[3].index());
    leader
}

fn assert_bucket_matches_manifest(leader: &mut TestLeader) {
    leader.settle();
    assert!(leader.bucket.keys().eq(&leader.manifest().objects()));
    assert_eq!(leader.archiver.lost_segments(), []);
}

#[test]
fn lost_objects_are_uploaded_again_before_their_records_leave_the_disk() {
    let mut leader = with_lost_objects(TieringMode::Tiered);
    let before = leader.manifest();
    leader.reelect(1);
    assert_eq!(leader.run(), "");
    leader.now_ms += DAY_MS;
    assert_eq!(leader.step().as_deref(), Some("load"));
    assert_eq!(leader.step().as_deref(), Some("list"));
    leader.policy.local_retention = RetentionLimits::ZERO;
    assert_eq!(
        leader.run(),
        "trim 10, upload 10..20, manifest, Tiered 0..40, trim 30, upload 30..40, manifest, Tiered 0..40, trim 40"
    );
    assert_bucket_matches_manifest(&mut leader);
    let after = leader.manifest();
    assert_eq!(
        (after.epochs, after.last_epoch),
        (before.epochs, before.last_epoch)
    );
}

#[test]
fn a_flush_ends_when_all_lost_objects_are_uploaded_again() {
    let mut leader = with_lost_objects(TieringMode::Tiered);
    leader.archiver.rewrite_manifest();
    while leader.archiver.is_rewriting() {
        leader.step();
    }
    assert_eq!(leader.archiver.lost_segments(), []);
    assert_bucket_matches_manifest(&mut leader);
}

#[test]
fn a_copy_with_a_lost_object_is_replaced_as_a_whole() {
    let mut leader = with_lost_objects(TieringMode::Copied);
    assert_eq!(
        leader.run_after(DAY_MS),
        "list, upload 0..10 10..20 20..30 30..40, manifest, Copied 0..40"
    );
    assert_bucket_matches_manifest(&mut leader);
}

#[test]
fn a_lost_object_is_reported_until_it_returns_unless_the_log_has_all_its_records() {
    let changes: [fn(&mut TestLeader); 2] = [
        |leader| leader.log.start_offset = 15,
        |leader| (leader.log.segments[1].bytes, leader.compacted_below) = (9, 20),
    ];
    for change in changes {
        let mut leader = with_lost_objects(TieringMode::Tiered);
        let lost = leader.manifest().segments[1];
        change(&mut leader);
        leader.run_after(DAY_MS);
        leader.settle();
        let check_ms = leader.policy.retention_check_ms;
        assert_eq!(leader.run_after(check_ms), "list");
        assert_eq!(leader.archiver.lost_segments(), [lost]);
        leader.bucket.insert(lost.log(), bytes::Bytes::new());
        leader.run_after(check_ms);
        assert_bucket_matches_manifest(&mut leader);
    }
}

#[test]
fn a_check_for_lost_objects_deletes_nothing_that_readers_may_need() {
    let mut leader = TestLeader::new(&[10, 10]);
    leader.run();
    leader.reelect(1);
    leader.archiver.rewrite_manifest();
    assert_eq!(leader.run(), "load, list, manifest, Tiered 0..20");
}
