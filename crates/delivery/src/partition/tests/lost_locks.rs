//! Order by key when locks end without their holders' knowledge.

use proptest::prelude::*;

use super::*;
use crate::AcknowledgeType::{Accept, Renew};
use crate::LostLocks;

const LOCK: Duration = Duration::from_secs(30);

#[test]
fn only_the_keys_that_may_be_locked_wait_for_lost_locks() {
    let lost = LostLocks {
        end_offset: 2,
        until: LOCK,
    };
    let mut f = Fixture::new(batches(4, 1), |config| config.order_by_key = true);
    f.keys = vec![(0, 7), (2, 7), (3, 8)];
    assert!(f.partition.await_lost_locks(lost, f.now));
    f.pass(LOCK - SECOND);
    assert_eq!(f.fetch("b", soft(500)), [(1, 1, 1), (3, 3, 1)]);
    assert_eq!(f.partition.next_deadline(), Some(LOCK));
    f.pass(SECOND);
    assert_eq!(f.fetch("b", soft(500)), [(0, 0, 1)]);

    let mut unordered = Fixture::new(batches(4, 1), |_| ());
    assert!(!unordered.partition.await_lost_locks(lost, unordered.now));
}

#[test]
fn a_member_keeps_its_locks_without_a_connection_only_under_order_by_key() {
    for is_ordered in [false, true] {
        let mut f = Fixture::new(batches(1, 1), |config| config.order_by_key = is_ordered);
        f.fetch("a", soft(1));
        f.partition.on_disconnected("a");
        assert_eq!(f.try_ack("a", 0..=0, &[Accept]).is_ok(), is_ordered);
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn no_record_is_delivered_while_a_member_believes_to_hold_its_key(
        steps in prop::collection::vec((0..20_u8, prop::sample::select(&["a", "b", "c"][..]), 1..20_u32), 1..200),
    ) {
        let mut f = Fixture::new(batches(200, 1), |config| config.order_by_key = true);
        (f.keys, f.visible_end) = ((0..200).zip((0..3).cycle()).collect(), 1);
        // The holder, the offset and the expiry, as the responses imply.
        let mut believed: Vec<(&str, Offset, Duration)> = Vec::new();
        for (step, member, seconds) in steps {
            believed.retain(|(_, _, until)| *until > f.now);
            match step {
                0..5 => for offset in f.fetch(member, exact(2)).into_iter().flat_map(|(first, last, _)| first..=last) {
                    prop_assert!(believed.iter().all(|(_, held, _)| held % 3 != offset % 3));
                    believed.push((member, offset, f.now + LOCK));
                },
                5..9 => for (_, offset, _) in believed.extract_if(.., |lock| lock.0 == member) {
                    let _lost = f.try_ack(member, offset..=offset, &[Accept]);
                },
                9..11 => for (_, offset, until) in believed.iter_mut().filter(|lock| lock.0 == member) {
                    if f.try_ack(member, *offset..=*offset, &[Renew]).is_ok() {
                        *until = f.now + LOCK;
                    }
                },
                11..14 => f.pass(seconds * SECOND),
                14..17 => f.visible_end += 1,
                17 => f.partition.on_disconnected(member),
                _ => {
                    let elected = LostLocks { end_offset: f.visible_end, until: f.now + LOCK };
                    let lost = if step == 18 { Some(elected) } else { f.partition.open_locks() };
                    f.restore(f.partition.start_offset(), Vec::new());
                    if let Some(lost) = lost {
                        f.partition.await_lost_locks(lost, f.now);
                    }
                }
            }
            if f.partition.take_write().is_some() {
                f.partition.write_committed();
            }
        }
        // The wait ends.
        f.pass(LOCK);
        if f.partition.take_write().is_some() {
            f.partition.write_committed();
        }
        let is_drained = f.partition.start_offset() == f.visible_end;
        prop_assert_eq!(f.fetch("a", exact(1)).is_empty(), is_drained);
    }
}
