//! Finds the broker or the rack that stalled connections between brokers have in common.

use std::collections::BTreeSet;

use crate::reasons::HealthReason;
use crate::{ClusterSnapshot, broker_conditions, brokers, racks};

const REMEDY: &str =
    "check these machines for packet loss, firewall rules, a wrong MTU and overload";

/// The stalled links of a cluster, each as the set of its two ends.
pub(crate) struct StalledLinks {
    links: BTreeSet<BTreeSet<i32>>,
    /// The brokers that are known to be sick, and the common end of the other links.
    at_fault: BTreeSet<i32>,
    /// Describes the links that no fenced, unreachable or demoted broker explains.
    pub(crate) warning: Option<HealthReason>,
}

impl StalledLinks {
    pub(crate) fn of(snapshot: &ClusterSnapshot) -> Self {
        let mut links = BTreeSet::new();
        for (&id, condition) in &snapshot.conditions {
            let peers = condition.stalling_peers.iter();
            links.extend(peers.map(|&peer| BTreeSet::from([id, peer])));
        }
        let mut at_fault: BTreeSet<i32> = broker_conditions::sick(snapshot).into_keys().collect();
        let unexplained: Vec<_> = links
            .iter()
            .filter(|link| link.is_disjoint(&at_fault))
            .collect();
        let warning = (!unexplained.is_empty()).then(|| warning(snapshot, &unexplained));
        at_fault.extend(warning.iter().flat_map(|warning| &warning.nodes));
        Self {
            links,
            at_fault,
            warning,
        }
    }

    /// Whether the link between these brokers has stalled, and only the leader is at fault.
    pub(crate) fn is_leader_at_fault(&self, leader: i32, follower: i32) -> bool {
        self.at_fault.contains(&leader)
            && !self.at_fault.contains(&follower)
            && self.links.contains(&BTreeSet::from([leader, follower]))
    }
}

/// Blames the only broker that is an end of all links, or else the only such rack, or else all ends.
fn warning(snapshot: &ClusterSnapshot, links: &[&BTreeSet<i32>]) -> HealthReason {
    let ends: BTreeSet<i32> = links.iter().copied().flatten().copied().collect();
    let is_common = |ids: &BTreeSet<i32>| links.iter().all(|link| !link.is_disjoint(ids));
    let singles = ends.iter().map(|&id| BTreeSet::from([id]));
    let common_brokers: Vec<_> = singles.filter(is_common).collect();
    let common_racks: Vec<_> = racks::members(snapshot)
        .into_iter()
        .filter(|(_, ids)| is_common(ids) && ids.is_subset(&ends) && *ids != ends)
        .collect();
    let with_peers = |culprit: String, ids: &BTreeSet<i32>| {
        let peers = brokers::named(&(&ends - ids));
        format!("the connections of {culprit} with {peers} have stalled")
    };
    let between = |named: String| format!("connections between {named} have stalled");
    let (message, blamed, racks) = match (&common_brokers[..], &common_racks[..]) {
        ([id], _) => (with_peers(brokers::named(id), id), id, vec![]),
        (_, [(rack, ids)]) => {
            let culprit = format!("rack {rack} ({})", brokers::named(ids));
            (with_peers(culprit, ids), ids, vec![*rack])
        }
        (_, [(one, _), (other, _)]) => (
            between(format!("racks {one} and {other}")),
            &ends,
            vec![*one, *other],
        ),
        _ => (between(brokers::named(&ends)), &ends, vec![]),
    };
    HealthReason {
        remedy: Some(REMEDY.to_owned()),
        racks: racks.into_iter().map(str::to_owned).collect(),
        ..HealthReason::new("linksStalling", message).blames(blamed.iter().copied())
    }
}
