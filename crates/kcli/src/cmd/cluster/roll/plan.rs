//! Plans which nodes to roll, in which order, and which of them an earlier run has finished. Sends
//! no requests.

use std::collections::BTreeMap;

use types::TimestampMs;

use super::record::{PendingRollNode, RollProgress, RollStage};
use crate::cmd::cluster::members::ClusterMember;
use crate::failure::{CommandFailure, Result};

/// A roll that was left for longer than this has been given up: the next one begins anew.
const FORGOTTEN_AFTER_MS: TimestampMs = 24 * 60 * 60 * 1000;

/// The work for one run of `kcli cluster roll`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RollPlan {
    /// The remaining nodes and their stages.
    pub(super) record: RollProgress,
    /// The nodes that an earlier run has finished.
    pub(super) done: Vec<i32>,
}

impl RollPlan {
    /// Goes on with the earlier roll if it was to do the same. Else all nodes are due, beginning with those that the
    /// earlier one left half way. `only` are the wanted nodes, or none for all; `drained` are the brokers that drain.
    ///
    /// # Errors
    /// A wanted node is not there.
    pub(super) fn new(
        members: &[ClusterMember],
        only: &[i32],
        drained: &[i32],
        former: Option<RollProgress>,
        (what, now_ms): (u32, TimestampMs),
    ) -> Result<Self> {
        let ids: Vec<i32> = members.iter().map(|member| member.id).collect();
        if let Some(unknown) = only.iter().find(|id| !ids.contains(id)) {
            let known: Vec<String> = ids.iter().map(ToString::to_string).collect();
            return Err(
                CommandFailure::usage(format!("--only {unknown}: there is no such node"))
                    .hint(format!("the nodes are {}", known.join(", "))),
            );
        }
        let wanted = ids
            .iter()
            .filter(|id| only.is_empty() || only.contains(id))
            .copied();
        let former = former.map(|mut former| {
            former.nodes.retain(|id, _| ids.contains(id));
            former
        });
        let former = former.filter(|former| !former.nodes.is_empty());
        if let Some(former) = &former
            && former.what == what
            && now_ms - former.begun_ms < FORGOTTEN_AFTER_MS
        {
            return Ok(Self {
                done: wanted.filter(|id| !former.nodes.contains_key(id)).collect(),
                record: former.clone(),
            });
        }
        let mut nodes: BTreeMap<i32, PendingRollNode> = wanted
            .map(|id| {
                let entry = PendingRollNode {
                    stage: RollStage::Waits,
                    stays_drained: drained.contains(&id),
                };
                (id, entry)
            })
            .collect();
        let left = former.into_iter().flat_map(|former| former.nodes);
        for (id, entry) in left.filter(|(_, entry)| entry.stage != RollStage::Waits) {
            // What it was upgraded to is not what it is to be upgraded to now.
            let stage = RollStage::Taken;
            nodes.insert(id, PendingRollNode { stage, ..entry });
        }
        let record = RollProgress {
            begun_ms: now_ms,
            what,
            nodes,
        };
        Ok(Self {
            record,
            done: Vec::new(),
        })
    }
}

/// The next node: first those that were left half way, the active controller last, so that it moves only once.
pub(super) fn next<'m>(
    members: &'m [ClusterMember],
    record: &RollProgress,
    active_controller: Option<i32>,
) -> Option<&'m ClusterMember> {
    let left = members
        .iter()
        .filter_map(|member| Some((member, record.nodes.get(&member.id)?)));
    let first = left.min_by_key(|(member, entry)| {
        let is_active = active_controller == Some(member.id);
        (entry.stage, is_active, !member.is_broker, member.id)
    });
    first.map(|(member, _)| member)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: TimestampMs = 60 * 60 * 1000;

    fn members(ids: &[i32]) -> Vec<ClusterMember> {
        let member = |id: &i32| ClusterMember {
            id: *id,
            address: None,
            rack: None,
            is_broker: *id < 100,
            is_voter: true,
        };
        ids.iter().map(member).collect()
    }

    fn record(nodes: &[(i32, RollStage)], what: u32) -> RollProgress {
        let nodes = nodes.iter().map(|(id, stage)| {
            let stays_drained = false;
            (
                *id,
                PendingRollNode {
                    stage: *stage,
                    stays_drained,
                },
            )
        });
        RollProgress {
            begun_ms: 0,
            what,
            nodes: nodes.collect(),
        }
    }

    fn order(members: &[ClusterMember], record: &RollProgress, active: i32) -> Vec<i32> {
        let mut record = record.clone();
        let mut order = Vec::new();
        while let Some(member) = next(members, &record, Some(active)) {
            record.nodes.remove(&member.id);
            order.push(member.id);
        }
        order
    }

    #[test]
    fn the_active_controller_is_last_and_what_was_left_half_way_first() {
        let members = members(&[1, 2, 3, 101]);
        let plan = RollPlan::new(&members, &[], &[], None, (7, 0)).expect("a plan");
        assert_eq!(order(&members, &plan.record, 1), [2, 3, 101, 1]);
        let half = record(
            &[
                (1, RollStage::Waits),
                (2, RollStage::Taken),
                (3, RollStage::Ready),
            ],
            7,
        );
        assert_eq!(order(&members, &half, 3), [3, 2, 1]);
    }

    #[test]
    fn the_same_roll_goes_on_and_another_one_begins_anew() {
        let members = members(&[1, 2, 3]);
        let former = || Some(record(&[(2, RollStage::Ready), (3, RollStage::Waits)], 7));
        let plan = |what, now_ms, only: &[i32]| {
            RollPlan::new(&members, only, &[3], former(), (what, now_ms)).expect("a plan")
        };
        let same = plan(7, HOUR_MS, &[]);
        assert_eq!(
            (same.done.as_slice(), same.record.nodes.len()),
            (&[1][..], 2)
        );
        for (what, now_ms) in [(8, HOUR_MS), (7, 25 * HOUR_MS)] {
            let other = plan(what, now_ms, &[]);
            assert!(other.done.is_empty());
            let stages: Vec<_> = other.record.nodes.values().map(|it| it.stage).collect();
            assert_eq!(
                stages,
                [RollStage::Waits, RollStage::Taken, RollStage::Waits]
            );
            assert!(other.record.nodes[&3].stays_drained && !other.record.nodes[&2].stays_drained);
        }
        // A node that was left half way is seen to, whatever is wanted now.
        let ids: Vec<i32> = plan(8, 0, &[1]).record.nodes.into_keys().collect();
        assert_eq!(ids, [1, 2]);
    }

    #[test]
    fn a_node_that_is_not_there_is_refused() {
        let refused = RollPlan::new(&members(&[1, 2]), &[9], &[], None, (0, 0));
        assert_eq!(refused.expect_err("refused").hints, ["the nodes are 1, 2"]);
    }
}
