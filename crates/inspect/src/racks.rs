//! Faults that affect all brokers of a rack.

use std::collections::{BTreeMap, BTreeSet};

use crate::reasons::HealthReason;
use crate::{ClusterSnapshot, broker_conditions, brokers};

/// The brokers of each rack that has several. A rack that is the whole cluster locates no fault, and is left out.
pub(crate) fn members(snapshot: &ClusterSnapshot) -> BTreeMap<&str, BTreeSet<i32>> {
    let all = &snapshot.cluster.brokers;
    let mut racks = BTreeMap::<&str, BTreeSet<i32>>::new();
    for broker in all.iter().map(|described| &described.broker) {
        if let Some(rack) = &broker.rack {
            racks.entry(rack).or_default().insert(broker.id);
        }
    }
    racks.retain(|_, ids| (2..all.len()).contains(&ids.len()));
    racks
}

/// One reason for each rack whose brokers are all fenced, unreachable or demoted.
pub(crate) fn unhealthy(snapshot: &ClusterSnapshot) -> Vec<HealthReason> {
    let sick = broker_conditions::sick(snapshot);
    let reason = |(rack, ids): (&str, BTreeSet<i32>)| {
        let states: Option<BTreeSet<&str>> = ids.iter().map(|id| sick.get(id).copied()).collect();
        let states = Vec::from_iter(states?).join(" or ");
        let named = brokers::named(&ids);
        let message = format!("all of rack {rack} is {states} ({named})");
        Some(HealthReason {
            remedy: Some("check the network and the machines of that rack or zone".to_owned()),
            racks: vec![rack.to_owned()],
            ..HealthReason::new("rackUnhealthy", message).blames(ids)
        })
    };
    members(snapshot).into_iter().filter_map(reason).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::{snapshot, topic};
    use crate::{ClusterHealth, QueryFailure, reasons};

    /// Brokers 1 to 6 in the racks a, a, b, b, c and c. The links from `cut.0` to `cut.1` stall.
    fn zones(fenced: &[i32], demoted: &[i32], cut: (&[i32], &[i32])) -> ClusterSnapshot {
        let partitions = topic("t", &[(&[5, 1, 4], &[5]), (&[1, 3, 6], &[1, 3])]);
        let mut snapshot = snapshot(&[], vec![partitions]);
        let template = std::mem::take(&mut snapshot.cluster.brokers).remove(0);
        let demoted: Vec<_> = demoted
            .iter()
            .map(|id| json!({ "broker": id, "reason": "why" }))
            .collect();
        for (id, rack) in (1..).zip("aabbcc".chars()) {
            let mut described = template.clone();
            described.broker.id = id;
            described.broker.rack = Some(rack.to_string());
            described.is_fenced = Some(fenced.contains(&id));
            snapshot.cluster.brokers.push(described);
            let report = json!({
                "wallMs": 0,
                "isDiskFull": false,
                "quorumConfig": { "voters": "", "bootstrapServers": "" },
                "metadataOffset": 1,
                "demotedBrokers": demoted,
                "fenced": fenced,
                "stallingPeers": if cut.0.contains(&id) { cut.1 } else { &[] },
            });
            let report = serde_json::from_value(report).expect("a condition");
            snapshot.conditions.insert(id, report);
        }
        snapshot
    }

    #[test]
    fn cluster_health_names_a_rack_only_if_all_its_brokers_are_sick() {
        let first = |fenced, demoted| {
            let snapshot = zones(fenced, demoted, (&[], &[]));
            ClusterHealth::of(&snapshot, 0).reasons.remove(0).message
        };
        let rack = |state| format!("all of rack c is {state} (brokers 5, 6)");
        assert_eq!(first(&[5, 6], &[]), rack("fenced"));
        assert_eq!(first(&[], &[5, 6]), rack("demoted"));
        assert_eq!(first(&[5], &[6]), rack("demoted or fenced"));
        assert_eq!(first(&[4, 5], &[]), "broker 4 is fenced");
    }

    #[test]
    fn cluster_health_blames_a_rack_that_is_cut_off_and_not_its_peers() {
        for demoted in [&[][..], &[5], &[5, 6]] {
            let snapshot = zones(&[], demoted, (&[5, 6], &[1, 2, 3, 4]));
            let health = ClusterHealth::of(&snapshot, 0);
            let findings = health.reasons.iter().chain(&health.warnings);
            let blamed = findings.flat_map(|reason| reason.nodes.clone());
            assert_eq!(BTreeSet::from_iter(blamed), [5, 6].into(), "{health:?}");
            // A restart of broker 5 still has to wait for its followers.
            assert!(
                reasons::all(&snapshot, 0)
                    .iter()
                    .any(|reason| reason.nodes == [1, 4])
            );
        }
    }

    #[test]
    fn cluster_health_names_the_racks_at_the_common_end_of_stalled_links() {
        let racks = |cut| {
            ClusterHealth::of(&zones(&[], &[], cut), 0).warnings[0]
                .racks
                .concat()
        };
        assert_eq!(racks((&[1, 2, 3, 4], &[5, 6])), "c");
        assert_eq!(racks((&[5, 6], &[1, 2])), "ac");
        assert_eq!(racks((&[5], &[1, 2])), "");
        assert_eq!(racks((&[5], &[6])), "");
    }

    #[test]
    fn cluster_health_blames_a_dead_leader_that_is_not_fenced_and_not_its_links() {
        let mut zones = zones(&[2], &[], (&[1], &[3]));
        zones.topics = snapshot(&[], vec![topic("t", &[(&[3, 2, 1], &[])])]).topics;
        let silence = QueryFailure::within(std::time::Duration::ZERO);
        zones.log_dirs.insert(3, Err(silence));
        zones.conditions.remove(&3);
        let health = ClusterHealth::of(&zones, 0);
        assert_eq!(health.warnings, []);
        assert_eq!(
            health.reasons.last().expect("a reason").message,
            "topic t: partition 0 has no leader (fenced: broker 2; unreachable: broker 3)"
        );
    }
}
