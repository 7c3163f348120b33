//! A leader that lacks records.

use super::*;

/// A leader whose epoch begins at 10 has chosen broker 2 as its successor.
fn yielding() -> LeaderState {
    let mut leader = leader(&[1], 1, 10, 10);
    leader.on_open(NodeId(2), session(1)).expect("a replica");
    assert!(!leader.on_longer_log(NodeId(2), SessionId(9)));
    assert!(leader.on_longer_log(NodeId(2), SessionId(1)));
    assert_eq!(leader.on_append(12), None);
    assert_eq!(proposed(&mut leader, 0), Some(vec![1, 2]));
    assert_eq!(leader.successor(), None);
    leader
}

#[test]
fn nothing_is_committed_until_the_handover_has_failed() {
    let mut accepted = yielding();
    assert_eq!(accepted.on_registration(registration(1, &[1, 2], 1)), None);
    assert_eq!(accepted.successor(), Some(NodeId(2)));
    assert_eq!(proposed(&mut accepted, 100), None);
    assert_eq!(accepted.on_registration(registration(2, &[1], 1)), Some(12));

    let mut rejected = yielding();
    let proposal = rejected.in_flight().cloned().expect("in flight");
    let failure = IsrProposalFailure::NotApplied;
    assert_eq!(rejected.on_answer(&proposal, failure), Some(12));
    assert!(!rejected.on_longer_log(NodeId(2), SessionId(1)), "too late");
}

#[test]
fn a_follower_skips_only_committed_offsets_that_continue_its_log() {
    let leader = leader(&[1, 2], 1, 10, 8);
    for (last_epoch, end_offset, skips) in [
        (EPOCH, 8, true),
        (EPOCH, 9, false),
        (EPOCH.next(), 8, false),
    ] {
        let position = LogExtent {
            last_epoch,
            ..at(4)
        };
        assert_eq!(
            leader.skip(&position, 0, &History(10), end_offset),
            skips.then_some(ReconcileAction::Skip { end_offset }),
            "{last_epoch} {end_offset}"
        );
    }
}
