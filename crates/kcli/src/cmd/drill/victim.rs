//! Chooses the nodes to inject a fault into.

use std::collections::BTreeSet;

use rand::seq::IndexedRandom as _;

use super::cluster_state::DrillClusterState;
use crate::failure::{CommandFailure, Result};

/// `--target`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum DrillTarget {
    /// The leader of the first partition.
    Leader,
    /// The active controller.
    Controller,
    /// A broker that leads a partition and is the active controller. If controllers are separate nodes, one of each.
    Both,
    /// The broker with a replica that leads the fewest partitions.
    Follower,
    /// The broker with this id.
    Broker(i32),
    /// The running nodes of the rack with this name.
    Rack(String),
    /// A random broker with a replica.
    Random,
    /// Every live broker, and every voter that keeps up.
    All,
}

impl DrillTarget {
    /// Reads `--target`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        Ok(match text {
            "leader" => Self::Leader,
            "controller" => Self::Controller,
            "both" => Self::Both,
            "follower" => Self::Follower,
            "random" => Self::Random,
            other => match other
                .split_once(':')
                .map(|(kind, name)| (kind, name, name.parse()))
            {
                Some(("broker", _, Ok(id))) => Self::Broker(id),
                Some(("rack", name, _)) if !name.is_empty() => Self::Rack(name.to_owned()),
                _ => {
                    return Err(
                        "the valid targets are leader, controller, both, follower, broker:N, \
                         rack:NAME and random"
                            .to_owned(),
                    );
                }
            },
        })
    }

    /// The ids of the nodes to strike.
    pub(super) fn choose(&self, cluster_state: &DrillClusterState) -> Result<Vec<i32>> {
        let controller = || {
            let none = "the active controller is not known";
            cluster_state
                .active_controller
                .ok_or_else(|| CommandFailure::failed(none))
        };
        let first = cluster_state.partitions.first();
        let leader = || {
            let leader = first.map(|p| p.leader).filter(|leader| *leader >= 0);
            leader.ok_or_else(|| CommandFailure::failed("the first partition has no leader"))
        };
        match *self {
            Self::Rack(ref name) => nodes_of_rack(name, cluster_state),
            Self::All => {
                let is_running = |id: &&i32| {
                    cluster_state
                        .lagging_voters
                        .iter()
                        .all(|(lagging, _)| lagging != *id)
                };
                let voters = cluster_state.voters.iter().filter(is_running);
                let nodes: BTreeSet<i32> = cluster_state
                    .brokers
                    .iter()
                    .map(|(id, _)| id)
                    .chain(voters)
                    .copied()
                    .collect();
                Ok(nodes.into_iter().collect())
            }
            Self::Leader => Ok(vec![leader()?]),
            Self::Controller => Ok(vec![controller()?]),
            Self::Broker(id) => match cluster_state
                .brokers
                .iter()
                .any(|(broker, _)| *broker == id)
            {
                true => Ok(vec![id]),
                false => Err(CommandFailure::usage(format!(
                    "broker {id} is not a live broker"
                ))),
            },
            Self::Both => {
                let controller = controller()?;
                if cluster_state.led_by(controller) > 0 {
                    return Ok(vec![controller]);
                }
                if cluster_state.address(controller).is_none() {
                    return Ok(vec![leader()?, controller]);
                }
                let message = format!(
                    "node {controller} is the active controller and leads no partition of {}",
                    cluster_state.topic
                );
                Err(
                    CommandFailure::failed(message).hint(match cluster_state.is_own {
                        true => "use --topic with a topic in which it leads a partition".to_owned(),
                        false => format!(
                            "make it a leader (kcli partition transfer {}/0 --to {controller}), or \
                         use a topic with more partitions",
                            cluster_state.topic
                        ),
                    }),
                )
            }
            Self::Follower => {
                let leader = leader()?;
                let others = cluster_state
                    .replica_brokers()
                    .into_iter()
                    .filter(|id| *id != leader);
                let follower = others.min_by_key(|id| {
                    (
                        cluster_state.led_by(*id),
                        cluster_state.active_controller == Some(*id),
                    )
                });
                let none = || {
                    CommandFailure::failed("there is no follower: the leader is the only replica")
                };
                Ok(vec![follower.ok_or_else(none)?])
            }
            Self::Random => {
                let all = cluster_state.replica_brokers();
                let one = all.choose(&mut rand::rng());
                one.map(|id| vec![*id])
                    .ok_or_else(|| CommandFailure::failed("there is no replica"))
            }
        }
    }
}

fn nodes_of_rack(name: &str, state: &DrillClusterState) -> Result<Vec<i32>> {
    let live = state
        .racks
        .iter()
        .filter(|(id, _)| state.address(**id).is_some());
    let live = live.chain(&state.controller_racks);
    let members = live.filter(|(_, rack)| *rack == name);
    let members: Vec<i32> = members.map(|(id, _)| *id).collect();
    if members.iter().any(|id| state.address(*id).is_some()) {
        return Ok(members);
    }
    let racks: BTreeSet<&str> = state
        .brokers
        .iter()
        .filter_map(|(id, _)| state.racks.get(id).map(String::as_str))
        .collect();
    let hint = if racks.is_empty() {
        "no broker sets broker.rack; try `kcli dev start --brokers 6 --racks 3`".to_owned()
    } else {
        format!("available racks: {}", Vec::from_iter(racks).join(", "))
    };
    let message = format!("--target rack:{name}: no live broker is in that rack");
    Err(CommandFailure::usage(message).hint(hint))
}

/// `node 2`, or `nodes 2, 5`.
pub(super) fn named(ids: &[i32]) -> String {
    let noun = if ids.len() == 1 { "node" } else { "nodes" };
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    format!("{noun} {}", ids.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::drill::topic_plan::DrillPartitionState;

    fn scene(leaders: &[i32], brokers: &[i32], controller: i32) -> DrillClusterState {
        let partitions = (0..)
            .zip(leaders)
            .map(|(index, leader)| DrillPartitionState {
                index,
                leader: *leader,
                replicas: brokers.to_vec(),
                isr: brokers.to_vec(),
            });
        DrillClusterState {
            topic: "t".to_owned(),
            partitions: partitions.collect(),
            brokers: brokers
                .iter()
                .map(|id| (*id, client::Address::new("h", 9092)))
                .collect(),
            active_controller: Some(controller),
            ..DrillClusterState::default()
        }
    }

    #[test]
    fn each_target_selects_a_node() {
        let cluster_state = scene(&[2, 3], &[1, 2, 3], 3);
        for (text, expected) in [
            ("leader", 2),
            ("controller", 3),
            ("both", 3),
            ("follower", 1),
            ("broker:1", 1),
        ] {
            let target = DrillTarget::parse(text).expect(text);
            assert_eq!(
                target.choose(&cluster_state).expect(text),
                [expected],
                "{text}"
            );
        }
        let random = DrillTarget::Random.choose(&cluster_state).expect("a node");
        assert!([1, 2, 3].contains(&random[0]));
        assert!(DrillTarget::parse("broker:x").is_err());
        assert!(DrillTarget::Broker(9).choose(&cluster_state).is_err());
    }

    #[test]
    fn controllers_apart_and_a_leader_are_two_victims() {
        let cluster_state = scene(&[2], &[1, 2, 3], 101);
        assert_eq!(
            DrillTarget::Both.choose(&cluster_state).expect("both"),
            [2, 101]
        );
    }

    #[test]
    fn a_controller_that_leads_nothing_is_not_both() {
        let refused = DrillTarget::Both
            .choose(&scene(&[2], &[1, 2, 3], 1))
            .expect_err("not both");
        assert!(
            refused.hints[0].contains("transfer t/0 --to 1"),
            "{refused:?}"
        );
    }

    #[test]
    fn a_rack_target_selects_its_live_brokers_and_its_controllers() {
        let mut state = scene(&[1], &[1, 2, 3], 101);
        let racks = [(1, "a"), (2, "b"), (3, "a"), (4, "a"), (5, "c")];
        state.racks = racks.map(|(id, rack)| (id, rack.to_owned())).into();
        state.controller_racks.insert(101, "a".to_owned());
        let choose = |text| DrillTarget::parse(text).expect(text).choose(&state);
        assert_eq!(choose("rack:a").expect("a rack"), [1, 3, 101]);
        for text in ["rack:c", "rack:A"] {
            assert_eq!(
                choose(text).expect_err(text).hints,
                ["available racks: a, b"]
            );
        }
        assert!(DrillTarget::parse("rack:").is_err());
    }
}
