//! Followers that keep a commit waiting, and brokers in maintenance.

use super::*;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);
const THIRD: &[NodeId] = &[NodeId(3)];

/// A leader that appends before each check, and whose proposals are committed at once.
struct BusyLeader {
    leader: LeaderState,
    limits: IsrLimits<'static>,
    now: Duration,
}

impl BusyLeader {
    fn new(min_isr: usize) -> Self {
        let mut limits = IsrLimits::new(Duration::from_secs(30), Duration::MAX);
        limits.stall_max = Duration::from_millis(900);
        Self {
            leader: leader(&[1, 2, 3], min_isr, 0, 0),
            limits,
            now: Duration::ZERO,
        }
    }

    fn check(&mut self, responsive: &[i32]) -> Option<IsrProposal> {
        self.now += CHECK_INTERVAL;
        let end = self.leader.log_end_offset() + 1;
        self.leader.on_append(end);
        for node in responsive {
            follow(&mut self.leader, *node, 1, end);
        }
        let proposal = self.leader.propose(self.now, self.limits, &|_, _| true)?;
        let mut next = self.leader.registration().clone();
        next.partition_epoch = next.partition_epoch.next();
        next.isr = proposal.isr.iter().map(|(node, _)| *node).collect();
        self.leader.on_registration(next);
        Some(proposal)
    }

    /// The number of checks until the ISR changes, and the new ISR. `None` if it stays for 10 s.
    fn next_isr(&mut self, responsive: &[i32]) -> Option<(u32, Vec<i32>)> {
        (1..=50).find_map(|count| {
            let isr = self.check(responsive)?.isr;
            Some((count, isr.iter().map(|(node, _)| node.0).collect()))
        })
    }
}

#[test]
fn a_follower_leaves_only_if_enough_others_have_what_it_lacks() {
    for min_isr in [1, 2] {
        assert_eq!(
            BusyLeader::new(min_isr).next_isr(&[2]),
            Some((6, vec![1, 2]))
        );
        assert_eq!(BusyLeader::new(min_isr).next_isr(&[]), None);
    }
    assert_eq!(BusyLeader::new(3).next_isr(&[2]), None);
}

#[test]
fn a_suspect_stays_while_it_keeps_up_and_leaves_sooner_when_it_does_not() {
    for (suspects, sick) in [(THIRD, &[][..]), (&[], THIRD)] {
        let mut busy = BusyLeader::new(2);
        (busy.limits.suspects, busy.limits.sick) = (suspects, sick);
        assert_eq!(busy.next_isr(&[2, 3]), None);
        assert_eq!(busy.next_isr(&[2]), Some((2, vec![1, 2])));
    }
}

#[test]
fn the_buckets_delay_is_allowed_for_unless_the_follower_is_sick() {
    for (suspects, sick, check_count) in [(THIRD, &[][..], 7), (&[], THIRD, 2)] {
        let mut busy = BusyLeader::new(2);
        (busy.limits.suspects, busy.limits.sick) = (suspects, sick);
        busy.limits.transit_max = Duration::from_secs(1);
        assert_eq!(busy.next_isr(&[2]), Some((check_count, vec![1, 2])));
    }
}

#[test]
fn a_pause_of_the_leader_removes_nobody() {
    let mut busy = BusyLeader::new(2);
    busy.check(&[2]);
    busy.now += Duration::from_secs(5);
    assert_eq!(busy.check(&[2]), None);
}

#[test]
fn each_relapse_delays_the_return_longer_unless_the_isr_needs_the_follower() {
    let mut busy = BusyLeader::new(2);
    for check_count in [1, 6, 10, 19] {
        busy.next_isr(&[2]);
        assert_eq!(busy.next_isr(&[2, 3]), Some((check_count, vec![1, 2, 3])));
    }
    busy.next_isr(&[2]);
    assert_eq!(busy.next_isr(&[3]), Some((6, vec![1, 3])));
}

#[test]
fn a_broker_in_maintenance_is_in_the_isr_only_while_it_is_needed() {
    for min_isr in [1, 2] {
        let mut busy = BusyLeader::new(min_isr);
        busy.limits.in_maintenance = THIRD;
        assert_eq!(busy.next_isr(&[2, 3]), Some((1, vec![1, 2])));
        assert_eq!(busy.next_isr(&[2, 3]), None);
        assert_eq!(busy.next_isr(&[3]), Some((6, vec![1, 3])));
        assert_eq!(busy.next_isr(&[2, 3]), Some((1, vec![1, 2])));
    }
}

#[test]
fn the_last_follower_leaves_only_if_it_is_sick_and_after_the_whole_limit() {
    let mut busy = BusyLeader::new(1);
    busy.next_isr(&[3]);
    assert_eq!(busy.next_isr(&[]), None);
    busy.limits.sick = THIRD;
    assert_eq!(busy.next_isr(&[]), Some((6, vec![1])));
}

#[test]
fn a_proposal_names_a_removed_follower_that_may_not_know_the_leader() {
    for (first, silent) in [(&[2][..], THIRD), (&[2, 3], &[])] {
        let mut busy = BusyLeader::new(2);
        busy.check(first);
        assert_eq!(
            (0..9).find_map(|_| busy.check(&[2])).unwrap().silent,
            silent
        );
    }
}

proptest! {
    #[test]
    fn no_stall_takes_the_isr_below_its_minimum_and_enough_responsive_followers_commit(
        min_isr in 1usize..=3,
        (is_sick, is_in_maintenance) in any::<(bool, bool)>(),
        phases in prop::collection::vec((prop::sample::subsequence(vec![2, 3], 0..=2), 1..12), 1..12),
    ) {
        let mut busy = BusyLeader::new(min_isr);
        busy.limits.sick = &THIRD[..is_sick.into()];
        busy.limits.in_maintenance = &THIRD[..is_in_maintenance.into()];
        for (responsive, check_count) in phases {
            for _ in 0..check_count {
                busy.check(&responsive);
                prop_assert!(!busy.leader.is_below_min_isr());
            }
            if check_count > 7 && responsive.len() + 1 >= min_isr.max(2) {
                prop_assert_eq!(busy.leader.high_watermark(), busy.leader.log_end_offset());
            }
        }
    }
}
