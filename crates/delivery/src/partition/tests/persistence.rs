//! Writes, restored states and dead letters.

use super::*;
use crate::AcknowledgeType::{Accept, Reject, Release};
use crate::RecordState::{Acknowledged, Archived, Archiving, Available};
use crate::{DeadLetterCause, DeadLetterRange, WriteId};

fn letters(f: &mut Fixture) -> Vec<(Offset, Offset, DeadLetterCause)> {
    let show = |range: DeadLetterRange| (range.first_offset, range.last_offset, range.cause);
    f.partition
        .take_dead_letters()
        .into_iter()
        .map(show)
        .collect()
}

#[test]
fn the_start_offset_is_committed_before_the_first_record_leaves() {
    let mut f = Fixture::new(batches(2, 5), |_| ());
    let state = StoredShareState {
        start_offset: -1,
        batches: Vec::new(),
    };
    f.partition = SharePartition::restore(&state, 5, DeliveryConfig::default());
    assert_eq!(f.partition.take_write().unwrap().start_offset, 5);
    assert_eq!(f.fetch("a", soft(500)), []);
    f.partition.write_committed();
    assert_eq!(f.fetch("a", soft(500)), [(5, 9, 1)]);
}

#[test]
fn holes_in_a_stored_state_are_available() {
    let mut f = Fixture::new(batches(1, 20), |_| ());
    f.restore(
        2,
        vec![
            stored(12..=13, Available, 1),
            stored(0..=3, Archived, 1),
            stored(6..=9, Acknowledged, 1),
        ],
    );
    assert_eq!(
        (
            f.partition.start_offset(),
            f.partition.delivery_complete_count()
        ),
        (4, 4)
    );
    assert_eq!(
        f.fetch("a", soft(500)),
        [(4, 5, 1), (10, 11, 1), (12, 13, 2), (14, 19, 1)]
    );
}

#[test]
fn changes_during_a_write_join_the_next_one() {
    let mut f = Fixture::new(batches(1, 10), |_| ());
    f.fetch("a", soft(10));
    assert_eq!(f.ack("a", 0..=1, Accept).wait_for, Some(WriteId(1)));
    assert_eq!(f.partition.take_write().unwrap().start_offset, 2);
    // A repeated request finds its offsets below the start offset, which is not committed yet.
    assert_eq!(f.ack("a", 0..=1, Accept).wait_for, Some(WriteId(1)));
    assert_eq!(f.ack("a", 8..=9, Accept).wait_for, Some(WriteId(2)));
    assert_eq!(f.ack("a", 4..=4, Release).wait_for, Some(WriteId(2)));
    assert_eq!(f.fetch("b", soft(1)), [(4, 4, 2)]);
    assert_eq!(f.partition.take_write(), None);
    f.partition.write_committed();
    assert_eq!(f.partition.committed(), WriteId(1));
    assert_eq!(
        f.commit().batches,
        [stored(4..=4, Available, 1), stored(8..=9, Acknowledged, 1)]
    );
    assert_eq!(f.ack("a", 0..=1, Accept).wait_for, None);
}

#[test]
fn a_share_partition_is_idle_without_locks_and_writes() {
    let mut f = Fixture::new(batches(1, 1), |_| ());
    f.fetch("a", soft(1));
    assert!(!f.partition.is_idle());
    f.ack("a", 0..=0, Release);
    f.partition.take_write();
    assert!(!f.partition.is_idle());
    f.partition.write_committed();
    assert!(f.partition.is_idle());
}

#[test]
fn a_record_is_archived_only_after_its_dead_letter() {
    let mut f = Fixture::new(batches(2, 2), |config| {
        (config.dead_letters, config.max_locks) = (true, 2);
    });
    f.fetch("a", soft(2));
    f.ack("a", 0..=1, Reject);
    assert_eq!(letters(&mut f), []);
    assert_eq!(f.commit().batches, [stored(0..=1, Archiving, 1)]);
    assert_eq!(letters(&mut f), [(0, 1, DeadLetterCause::Rejected)]);
    assert_eq!(letters(&mut f), []);
    f.partition.dead_letters_failed(f.now);
    f.partition.advance_log_start(2);
    assert_eq!((letters(&mut f), f.fetch("a", soft(2))), (vec![], vec![]));
    f.pass(f.partition.next_deadline().unwrap());
    assert_eq!(letters(&mut f), [(0, 1, DeadLetterCause::Rejected)]);
    f.partition.dead_letters_written();
    assert_eq!(f.commit().start_offset, 2);
}

#[test]
fn a_new_leader_repeats_dead_letters_in_portions() {
    let mut f = Fixture::new(batches(1, 600), |config| config.dead_letters = true);
    f.restore(0, vec![stored(0..=599, Archiving, 5)]);
    assert_eq!(letters(&mut f), [(0, 499, DeadLetterCause::DeliveryLimit)]);
    f.partition.dead_letters_written();
    assert_eq!(f.partition.archiving(), 100);
    f.partition.configure(DeliveryConfig::default());
    assert_eq!(f.commit().start_offset, 600);
}

#[test]
fn dead_letters_that_were_written_before_a_failure_are_not_repeated() {
    let mut f = Fixture::new(batches(1, 10), |config| config.dead_letters = true);
    f.restore(
        0,
        vec![
            stored(1..=2, Archiving, 1),
            stored(4..=6, Archiving, 1),
            stored(8..=8, Archiving, 1),
        ],
    );
    assert_eq!(letters(&mut f).len(), 3);
    f.partition.dead_letters_written_below(5);
    assert_eq!(letters(&mut f), []);
    f.partition.dead_letters_failed(f.now);
    f.pass(SECOND);
    assert_eq!(
        letters(&mut f),
        [
            (5, 6, DeadLetterCause::Rejected),
            (8, 8, DeadLetterCause::Rejected)
        ]
    );
}
