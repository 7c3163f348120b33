//! Decides which followers belong in the ISR (ADR 32).

use std::cmp::Reverse;
use std::time::Duration;

use types::{BrokerEpoch, NodeId, Offset};

use super::LeaderState;

/// The part of `stall_max` that applies to a broker against which there is other evidence.
const SUSPECT_STALL_DIVISOR: u32 = 6;

/// How long a follower may be behind before it leaves the ISR. Only `lag_max` can take the ISR below
/// `min.insync.replicas`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsrLimits<'a> {
    /// The longest time without catching up with the leader (`replica.lag.time.max.ms`).
    pub lag_max: Duration,
    /// The same limit while no stream carries the partition to the follower.
    pub disconnected_max: Duration,
    /// The longest wait for records that `min.insync.replicas` others, and at least one other follower, have acknowledged.
    pub stall_max: Duration,
    /// How long the bucket may delay records. It is added to `lag_max`, and to the limit of a stall except for `sick`
    /// brokers, which get their records directly.
    pub transit_max: Duration,
    /// Brokers that have just left another ISR. They get only a part of `stall_max`.
    pub suspects: &'a [NodeId],
    /// Brokers with a known fault. They count as suspects, and after `stall_max` leave even if no other follower is ahead.
    pub sick: &'a [NodeId],
    /// Brokers that stay only in the ISRs that need them, and count as sick there.
    pub in_maintenance: &'a [NodeId],
}

impl IsrLimits<'_> {
    /// Limits under which no follower leaves because of a stall.
    #[must_use]
    pub const fn new(lag_max: Duration, disconnected_max: Duration) -> Self {
        Self {
            lag_max,
            disconnected_max,
            stall_max: Duration::MAX,
            transit_max: Duration::ZERO,
            suspects: &[],
            sick: &[],
            in_maintenance: &[],
        }
    }
}

/// A follower that is in the ISR and does not lag, or that has caught up.
struct IsrCandidate {
    node: NodeId,
    end: Option<Offset>,
    standing: CandidateStanding,
}

/// In the order in which candidates fill the ISR.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum CandidateStanding {
    Healthy,
    /// It waits to rejoin after repeated stalls.
    Delayed,
    InMaintenance,
    /// It is disconnected, or keeps a commit waiting.
    Stalled,
}

impl LeaderState {
    /// Checks each follower, and returns those that should be in the ISR.
    pub(super) fn choose_followers(
        &mut self,
        now: Duration,
        limits: IsrLimits<'_>,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Vec<NodeId> {
        let mut candidates = self.candidates(now, limits, is_eligible);
        self.mark_stalled(&mut candidates, now, limits);
        let isr = &self.registration.isr;
        candidates.sort_by_key(|one| (one.standing, !isr.contains(&one.node), one.node));
        let needed = self.registration.min_isr.saturating_sub(1);
        let working = candidates.partition_point(|one| one.standing < CandidateStanding::Stalled);
        let chosen = candidates.iter().enumerate().filter(|(rank, one)| {
            match one.standing {
                CandidateStanding::Healthy => true,
                // The leader also needs a successor.
                CandidateStanding::Delayed | CandidateStanding::InMaintenance => {
                    *rank < needed.max(1)
                }
                // Below the minimum the high watermark stops anyway, so an early removal would only fail the produce
                // requests that wait for a slow connection, such as a new leader's first one.
                CandidateStanding::Stalled => working < needed,
            }
        });
        chosen.map(|(_, one)| one.node).collect()
    }

    fn candidates(
        &mut self,
        now: Duration,
        limits: IsrLimits<'_>,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Vec<IsrCandidate> {
        let mut candidates = Vec::with_capacity(self.followers.len());
        for &node in &self.registration.replicas {
            let Some(progress) = self.followers.get_mut(&node) else {
                continue;
            };
            let lag = progress.check_lag(now, self.log_end_offset);
            let is_member = self.registration.isr.contains(&node);
            let is_delayed = !is_member
                && (progress.stalls).delays_rejoin(now, limits.stall_max, limits.lag_max);
            let progress = *progress;
            let is_candidate = if is_member {
                !progress.is_incomplete
                    && !progress.cannot_write
                    && (lag.is_at_end
                        || lag.behind_for.saturating_sub(limits.transit_max) <= limits.lag_max)
            } else {
                self.may_join(progress) && is_eligible(node, self.broker_epoch_of(node))
            };
            let standing = if lag.disconnected_for > limits.disconnected_max {
                CandidateStanding::Stalled
            } else if limits.in_maintenance.contains(&node) {
                CandidateStanding::InMaintenance
            } else if is_delayed {
                CandidateStanding::Delayed
            } else {
                CandidateStanding::Healthy
            };
            candidates.extend(is_candidate.then_some(IsrCandidate {
                node,
                end: progress.log_end_offset(),
                standing,
            }));
        }
        candidates
    }

    fn mark_stalled(
        &mut self,
        candidates: &mut [IsrCandidate],
        now: Duration,
        limits: IsrLimits<'_>,
    ) {
        candidates.sort_by_key(|one| Reverse(one.end));
        // The uncommitted offset that the leader and so many followers have acknowledged.
        let reached_by = |follower_count: usize| {
            let mut reached = self.acknowledged();
            if let Some(last) = follower_count.checked_sub(1) {
                reached = reached.min(candidates.get(last)?.end?);
            }
            (reached > self.high_watermark).then_some(reached)
        };
        let needed = self.registration.min_isr.saturating_sub(1);
        // A leader that no follower acknowledges may be at fault itself.
        let (committable, witnessed) = (reached_by(needed), reached_by(needed.max(1)));
        for one in candidates {
            let progress = self.followers.get_mut(&one.node);
            let Some(progress) = progress.filter(|_| self.registration.isr.contains(&one.node))
            else {
                continue;
            };
            let is_sick =
                limits.sick.contains(&one.node) || limits.in_maintenance.contains(&one.node);
            let awaited = if is_sick { committable } else { witnessed };
            let is_suspect =
                (is_sick || limits.suspects.contains(&one.node)) && one.end < witnessed;
            let divisor = if is_suspect { SUSPECT_STALL_DIVISOR } else { 1 };
            let stall = (progress.stalls).measure(now, one.end, awaited, limits.stall_max / 2);
            let stall = if limits.sick.contains(&one.node) {
                stall
            } else {
                stall.saturating_sub(limits.transit_max)
            };
            if stall > limits.stall_max / divisor {
                one.standing = CandidateStanding::Stalled;
            }
        }
    }
}
