//! Decides whether the leader may remove a voter in favour of a new disk. Pure.

use std::time::Duration;

use types::NodeId;

/// The leader's view of a member other than the voter to be removed.
#[derive(Debug, Clone, Copy)]
pub(super) struct MemberHealth {
    pub(super) id: NodeId,
    pub(super) is_voter: bool,
    /// Whether the recorded disk is in contact and has caught up.
    pub(super) is_in_sync: bool,
    /// Whether a new disk with this node id is requesting a vote.
    pub(super) has_request: bool,
}

/// Why a voter is not removed yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum ReplacementBlocker {
    #[error(
        "the former disk has not yet been silent for {} ms (raudal.quorum.auto.replace.delay.ms)",
        .0.as_millis()
    )]
    Delay(Duration),
    #[error("controller {0} becomes a voter first")]
    OtherReplacement(NodeId),
    #[error("observer {0} is unreachable or behind, and may be in the middle of a replacement")]
    Observer(NodeId),
    #[error("voter {0} is unreachable or behind")]
    Voter(NodeId),
    #[error("no majority of the voters is in sync")]
    NoMajority,
}

/// Permits the removal of a voter whose disk has been silent for `silent_for`.
///
/// A voter that is absent blocks the removal, unless its own disk is lost too: waiting cannot bring that one back, and
/// two lost disks would block each other forever.
pub(super) fn check_removal(
    silent_for: Duration,
    delay: Duration,
    others: &[MemberHealth],
) -> Result<(), ReplacementBlocker> {
    if silent_for < delay {
        return Err(ReplacementBlocker::Delay(delay));
    }
    for observer in others.iter().filter(|member| !member.is_voter) {
        if observer.has_request {
            return Err(ReplacementBlocker::OtherReplacement(observer.id));
        }
        if !observer.is_in_sync {
            return Err(ReplacementBlocker::Observer(observer.id));
        }
    }
    let voters = || others.iter().filter(|member| member.is_voter);
    if let Some(absent) = voters().find(|voter| !voter.is_in_sync && !voter.has_request) {
        return Err(ReplacementBlocker::Voter(absent.id));
    }
    let in_sync = voters().filter(|voter| voter.is_in_sync).count();
    if in_sync * 2 <= voters().count() + 1 {
        return Err(ReplacementBlocker::NoMajority);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const DELAY: Duration = Duration::from_secs(20);

    #[derive(Debug, Clone, Copy, PartialEq)]
    enum Disk {
        Voting,
        LostAt(u64),
        Observing,
    }

    #[derive(Debug, Clone, Copy)]
    struct Node {
        disk: Disk,
        is_up: bool,
    }

    /// Lets one running node take its next step, and checks the invariants of a removal.
    fn step(nodes: &mut [Node], index: usize, now: u64) {
        let Disk::LostAt(lost_at) = nodes[index].disk else {
            nodes[index].disk = Disk::Voting;
            return;
        };
        let health = |(id, node): (i32, &Node)| MemberHealth {
            id: NodeId(id),
            is_voter: node.disk != Disk::Observing,
            is_in_sync: node.is_up && !matches!(node.disk, Disk::LostAt(_)),
            has_request: node.is_up && node.disk != Disk::Voting,
        };
        let mut others: Vec<_> = (0..).zip(&*nodes).map(health).collect();
        others.remove(index);
        if check_removal(Duration::from_secs(now - lost_at), DELAY, &others).is_ok() {
            assert!(now >= lost_at + DELAY.as_secs(), "{now}: {nodes:?}");
            assert!(nodes.iter().all(|node| node.is_up), "{nodes:?}");
            assert_eq!(count(nodes, Disk::Observing), 0, "{nodes:?}");
            assert!(count(nodes, Disk::Voting) * 2 > nodes.len(), "{nodes:?}");
            nodes[index].disk = Disk::Observing;
        }
    }

    fn count(nodes: &[Node], disk: Disk) -> usize {
        nodes.iter().filter(|node| node.disk == disk).count()
    }

    #[test]
    fn check_removal_permits_one_replacement_at_a_time_and_all_of_them_while_a_majority_is_left() {
        for seed in 0..2000 {
            let mut random = StdRng::seed_from_u64(seed);
            let healthy = Node {
                disk: Disk::Voting,
                is_up: true,
            };
            let mut nodes = vec![healthy; random.random_range(2..=7)];
            for now in 0..200 {
                let index = random.random_range(0..nodes.len());
                match random.random_range(0..30) {
                    0 if nodes[index].disk == Disk::Voting => nodes[index].disk = Disk::LostAt(now),
                    1..=3 => nodes[index].is_up = false,
                    _ if nodes[index].is_up => step(&mut nodes, index, now),
                    _ => nodes[index].is_up = true,
                }
            }
            let intact = count(&nodes, Disk::Voting) + count(&nodes, Disk::Observing);
            for (now, index) in (200..300).zip((0..nodes.len()).cycle()) {
                nodes[index].is_up = true;
                step(&mut nodes, index, now);
            }
            let is_complete = count(&nodes, Disk::Voting) == nodes.len();
            assert_eq!(is_complete, intact * 2 > nodes.len(), "seed {seed}");
        }
    }
}
