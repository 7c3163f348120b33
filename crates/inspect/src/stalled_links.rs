//! Finds the broker or the rack that stalled connections between brokers have in common.

use std::collections::{BTreeMap, BTreeSet};

use types::HostPort;

use crate::reasons::HealthReason;
use crate::{ClusterSnapshot, broker_conditions, brokers, racks};

const REMEDY: &str =
    "check these machines for packet loss, firewall rules, a wrong MTU and overload";
const ADDRESS_REMEDY: &str = "give the inter-broker listener of each broker an address in advertised.listeners \
    that the other brokers can reach";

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
        remedy: Some(remedy(snapshot, &ends)),
        racks: racks.into_iter().map(str::to_owned).collect(),
        ..HealthReason::new("linksStalling", message).blames(blamed.iter().copied())
    }
}

/// Names the inter-broker addresses of the brokers that others wait for.
fn remedy(snapshot: &ClusterSnapshot, ends: &BTreeSet<i32>) -> String {
    let is_awaited = |id: &i32| {
        snapshot
            .conditions
            .values()
            .any(|other| other.stalling_peers.contains(id))
    };
    let awaited = addresses(snapshot).filter(|(id, _)| ends.contains(id) && is_awaited(id));
    let is_loopback = |address| HostPort::parse(address).is_some_and(|it| it.is_loopback());
    let (loopback, others): (Vec<_>, Vec<_>) =
        awaited.partition(|(_, address)| is_loopback(address));
    let list = |addresses: &[(i32, &str)]| {
        let named = addresses
            .iter()
            .map(|(id, address)| format!("broker {id} at {address}"));
        named.collect::<Vec<_>>().join(", ")
    };
    if !loopback.is_empty() {
        format!(
            "a loopback address works only within one machine or container ({}); {ADDRESS_REMEDY}, or else {REMEDY}",
            list(&loopback)
        )
    } else if !others.is_empty() {
        format!(
            "{REMEDY}, and check the addresses in advertised.listeners ({})",
            list(&others)
        )
    } else {
        REMEDY.to_owned()
    }
}

/// One warning for each inter-broker address that several live brokers advertise. It can lead to only one of them.
pub(crate) fn shared_addresses(snapshot: &ClusterSnapshot) -> Vec<HealthReason> {
    let up = snapshot.up();
    let mut by_address: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
    for (id, address) in addresses(snapshot).filter(|(id, _)| up.contains(id)) {
        by_address.entry(address).or_default().insert(id);
    }
    let warning = |(address, ids): (&str, BTreeSet<i32>)| {
        let message = format!(
            "{} have the same inter-broker address, {address}",
            brokers::named(&ids)
        );
        HealthReason {
            remedy: Some(ADDRESS_REMEDY.to_owned()),
            ..HealthReason::new("interBrokerAddressShared", message).blames(ids)
        }
    };
    by_address
        .into_iter()
        .filter(|(_, ids)| ids.len() > 1)
        .map(warning)
        .collect()
}

fn addresses(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (i32, &str)> {
    let conditions = snapshot.conditions.iter();
    conditions.filter_map(|(&id, condition)| Some((id, condition.inter_broker_address.as_deref()?)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{ClusterHealth, testing};

    /// The warnings when brokers 1, 2 and 3 have these addresses, and broker 1 waits for these peers.
    fn warnings(addresses: [&str; 3], stalling: &[i32]) -> Vec<HealthReason> {
        let mut snapshot = testing::snapshot(&[], Vec::new());
        for (id, address) in (1..).zip(addresses) {
            let report = json!({
                "wallMs": 0,
                "isDiskFull": false,
                "quorumConfig": { "voters": "", "bootstrapServers": "" },
                "metadataOffset": 1,
                "fenced": [],
                "interBrokerAddress": address,
                "stallingPeers": if id == 1 { stalling } else { &[] },
            });
            snapshot
                .conditions
                .insert(id, serde_json::from_value(report).expect("a condition"));
        }
        ClusterHealth::of(&snapshot, 0).warnings
    }

    #[test]
    fn cluster_health_names_the_inter_broker_address_of_a_stalled_link() {
        let addresses = ["localhost:1", "[::1]:2", "kafka-3:9092"];
        let remedy = |peer| {
            warnings(addresses, &[peer])
                .remove(0)
                .remedy
                .expect("a remedy")
        };
        assert!(remedy(2).contains("one machine or container (broker 2 at [::1]:2)"));
        assert!(remedy(3).contains("advertised.listeners (broker 3 at kafka-3:9092)"));
        assert_eq!(warnings(addresses, &[]), []);
    }

    #[test]
    fn cluster_health_names_an_inter_broker_address_that_brokers_share() {
        let warning = warnings(["kafka:9092", "other:9092", "kafka:9092"], &[]).remove(0);
        assert_eq!(
            warning.message,
            "brokers 1, 3 have the same inter-broker address, kafka:9092"
        );
    }
}
