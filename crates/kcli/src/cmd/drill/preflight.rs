//! Predicts what a fault will interrupt or lose, from replicas, votes and settings. The check is
//! repeated just before the fault is injected.

use client::{Acks, Admin};
use serde::Serialize;

use super::cluster_state::DrillClusterState;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum PreflightSeverity {
    /// No effect is expected.
    Good,
    /// Worth knowing.
    Note,
    /// Something stops until the node is back; nothing acknowledged is lost.
    Stops,
    /// Acknowledged records may be lost.
    MayLose,
}

/// One finding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct PreflightFinding {
    /// How serious it is.
    pub(super) weight: PreflightSeverity,
    /// A sentence.
    pub(super) text: String,
}

/// All findings, and their highest severity.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PreflightReport {
    /// The highest severity among the findings.
    pub(super) weight: PreflightSeverity,
    /// The findings.
    pub(super) findings: Vec<PreflightFinding>,
}

impl PreflightReport {
    /// The prediction in one sentence.
    pub(super) fn sentence(&self) -> &'static str {
        match self.weight {
            PreflightSeverity::Good | PreflightSeverity::Note => {
                "the cluster should survive this: writing resumes shortly and nothing \
                 acknowledged is lost"
            }
            PreflightSeverity::Stops => {
                "this will interrupt the service until the node is back; nothing acknowledged is lost"
            }
            PreflightSeverity::MayLose => "this may lose acknowledged records",
        }
    }
}

/// Checks again just before a strike, since other nodes may have failed after the plan was confirmed.
///
/// # Errors
/// The strike would do more harm than the plan said. No node has been struck.
pub(super) async fn look_again(
    admin: &Admin,
    planned: (&DrillClusterState, &PreflightReport),
    victims: &[i32],
    acks: Acks,
    context: &CommandContext,
) -> Result {
    let (cluster_state, expected) = planned;
    let now = DrillClusterState::snapshot(admin, Some(&cluster_state.topic), context).await?;
    refuse_worse(expected, &preflight(&now, victims, acks))
}

fn refuse_worse(expected: &PreflightReport, now: &PreflightReport) -> Result {
    if now.weight <= expected.weight {
        return Ok(());
    }
    let worst = now.findings.iter().find(|it| it.weight == now.weight);
    let worst = worst.map_or_else(|| now.sentence(), |finding| finding.text.as_str());
    let message =
        format!("no fault was injected: the cluster has changed since the plan was made: {worst}");
    Err(CommandFailure::new(ExitReason::Unhealthy, message).hint("see `kcli cluster health`"))
}

/// Predicts the effect of striking these nodes.
pub(super) fn preflight(
    cluster_state: &DrillClusterState,
    victims: &[i32],
    acks: Acks,
) -> PreflightReport {
    replica_preflight(cluster_state, victims, victims, acks)
}

/// Predicts the effect of losing the votes of `lost_voters` and the replicas on `victims`.
pub(super) fn replica_preflight(
    cluster_state: &DrillClusterState,
    lost_voters: &[i32],
    victims: &[i32],
    acks: Acks,
) -> PreflightReport {
    let mut findings = Vec::new();
    let mut found = |weight, text: String| findings.push(PreflightFinding { weight, text });
    quorum(cluster_state, lost_voters, &mut found);
    partitions(cluster_state, victims, acks, &mut found);
    match acks {
        Acks::All => {}
        Acks::Leader => found(
            PreflightSeverity::MayLose,
            "acks=1: records are acknowledged before they are replicated, and can be lost with \
             the leader"
                .to_owned(),
        ),
        Acks::None => found(
            PreflightSeverity::MayLose,
            "acks=0: nothing is acknowledged, so nothing can be proved".to_owned(),
        ),
    }
    if cluster_state.may_elect_unclean {
        found(
            PreflightSeverity::MayLose,
            "unclean.leader.election.enable=true: a replica that lacks records may become leader"
                .to_owned(),
        );
    }
    for (topic, replicas) in &cluster_state.weak_internal {
        found(
            PreflightSeverity::Note,
            format!(
                "{topic} has {replicas} replica(s): groups or transactions coordinated by the \
                 failed broker stop, even if the drill's topic stays available"
            ),
        );
    }
    let weight = findings.iter().map(|finding| finding.weight).max();
    PreflightReport {
        weight: weight.unwrap_or(PreflightSeverity::Good),
        findings,
    }
}

fn quorum(
    cluster_state: &DrillClusterState,
    victims: &[i32],
    found: &mut impl FnMut(PreflightSeverity, String),
) {
    let (total, needed) = (
        cluster_state.voters.len(),
        cluster_state.voters.len() / 2 + 1,
    );
    let remedy = "no leader can be elected until";
    if let Some(why) = &cluster_state.quorum_trouble {
        let text = format!("the metadata quorum does not respond: {remedy} it does ({why})");
        return found(PreflightSeverity::Stops, text);
    }
    if total == 0 {
        return found(
            PreflightSeverity::Note,
            "the state of the metadata quorum is unknown".to_owned(),
        );
    }
    if cluster_state.active_controller.is_none() {
        let text = format!("the metadata quorum already has no leader: {remedy} it has one");
        return found(PreflightSeverity::Stops, text);
    }
    for (id, why) in &cluster_state.lagging_voters {
        let text = format!("voter {id} {why}, so it does not count");
        found(PreflightSeverity::Note, text);
    }
    let is_struck = |id: &&i32| victims.contains(id);
    let is_lagging = |id: &&i32| {
        cluster_state
            .lagging_voters
            .iter()
            .any(|(lagging, _)| lagging == *id)
    };
    let struck = cluster_state.voters.iter().filter(is_struck).count();
    let left = cluster_state
        .voters
        .iter()
        .filter(|id| !is_struck(id) && !is_lagging(id));
    let left = left.count();
    let is_active = cluster_state
        .active_controller
        .is_some_and(|id| victims.contains(&id));
    if struck == 0 && left >= needed {
        return found(
            PreflightSeverity::Good,
            format!("the metadata quorum loses no voter (of {total})"),
        );
    }
    if left >= needed {
        let active = match is_active {
            true => "; the active controller is a target, so the voters first elect another one",
            false => "",
        };
        return found(
            PreflightSeverity::Good,
            format!("{left} of {total} voters remain, {needed} are a majority{active}"),
        );
    }
    let why = match total {
        1 => "the only voter is a target".to_owned(),
        2 => "there are two voters, and one alone is not a majority".to_owned(),
        _ => format!("{left} of {total} voters remain, a majority is {needed}"),
    };
    found(
        PreflightSeverity::Stops,
        format!("{why}: {remedy} the node is back"),
    );
    if total == 2 {
        found(
            PreflightSeverity::Note,
            "add a third voter, which can be a small dedicated controller".to_owned(),
        );
    }
}

fn partitions(
    cluster_state: &DrillClusterState,
    victims: &[i32],
    acks: Acks,
    found: &mut impl FnMut(PreflightSeverity, String),
) {
    let (mut moving, mut well) = (Vec::new(), 0);
    for partition in &cluster_state.partitions {
        let name = format!("{}-{}", cluster_state.topic, partition.index);
        let left: Vec<i32> = partition
            .isr
            .iter()
            .copied()
            .filter(|id| !victims.contains(id))
            .collect();
        if partition.leader < 0 {
            found(
                PreflightSeverity::Stops,
                format!("{name} is already offline"),
            );
            continue;
        }
        if left.is_empty() {
            let why = match partition.replicas.len() {
                1 => "has one replica",
                _ => "has no other replica in sync",
            };
            found(
                PreflightSeverity::Stops,
                format!("{name} {why}: it will go offline"),
            );
            continue;
        }
        if acks == Acks::All && left.len() < cluster_state.min_isr {
            let text = format!(
                "{name} keeps {} replica(s) in sync, min.insync.replicas={}: reads continue, \
                 writes with acks=all are rejected",
                left.len(),
                cluster_state.min_isr
            );
            found(PreflightSeverity::Stops, text);
            continue;
        }
        if victims.contains(&partition.leader) {
            moving.push(partition.index.to_string());
        }
        well += 1;
        if partition.isr.len() < partition.replicas.len() {
            let (isr, all) = (partition.isr.len(), partition.replicas.len());
            found(
                PreflightSeverity::Note,
                format!("{name} has only {isr} of {all} replicas in sync now"),
            );
        }
    }
    if well > 0 && !moving.is_empty() {
        let text = match moving.as_slice() {
            [one] => format!("partition {one} gets a new leader"),
            all => format!("partitions {} get a new leader", all.join(", ")),
        };
        found(PreflightSeverity::Good, text);
    }
    if well > moving.len() {
        let count = well - moving.len();
        found(
            PreflightSeverity::Good,
            format!("{count} partition(s) keep their leader"),
        );
    }
    if acks == Acks::All
        && cluster_state.min_isr < 2
        && cluster_state
            .partitions
            .iter()
            .any(|p| p.replicas.len() > 1)
    {
        found(
            PreflightSeverity::Note,
            "min.insync.replicas=1: if the followers fall out of sync, acknowledged records may \
             exist only on the target node"
                .to_owned(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cmd::drill::topic_plan::DrillPartitionState;

    fn scene(replicas: &[i32], isr: &[i32], voters: &[i32], min_isr: usize) -> DrillClusterState {
        DrillClusterState {
            topic: "t".to_owned(),
            partitions: vec![DrillPartitionState {
                index: 0,
                leader: isr[0],
                replicas: replicas.to_vec(),
                isr: isr.to_vec(),
            }],
            voters: voters.to_vec(),
            active_controller: voters.first().copied(),
            min_isr,
            ..DrillClusterState::default()
        }
    }

    fn says(preflight: &PreflightReport, part: &str) -> bool {
        preflight
            .findings
            .iter()
            .any(|finding| finding.text.contains(part))
    }

    #[test]
    fn three_replicas_and_three_voters_survive_one() {
        let preflight = preflight(
            &scene(&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], 2),
            &[1],
            Acks::All,
        );
        assert_eq!(preflight.weight, PreflightSeverity::Good, "{preflight:?}");
        assert!(says(&preflight, "first elect another one"), "{preflight:?}");
        assert!(
            says(&preflight, "partition 0 gets a new leader"),
            "{preflight:?}"
        );
    }

    #[test]
    fn two_voters_do_not_survive_one() {
        let preflight = preflight(&scene(&[1, 2], &[1, 2], &[1, 2], 1), &[2], Acks::All);
        assert_eq!(preflight.weight, PreflightSeverity::Stops);
        assert!(
            says(&preflight, "one alone is not a majority"),
            "{preflight:?}"
        );
        assert!(says(&preflight, "third voter"), "{preflight:?}");
    }

    #[test]
    fn a_voter_that_is_down_already_does_not_remain() {
        let mut cluster_state = scene(&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], 2);
        cluster_state.lagging_voters = vec![(3, "has not fetched for 12 s".to_owned())];
        let other = preflight(&cluster_state, &[2], Acks::All);
        assert_eq!(other.weight, PreflightSeverity::Stops, "{other:?}");
        assert!(says(&other, "1 of 3 voters remain"), "{other:?}");
        assert!(says(&other, "voter 3 has not fetched"), "{other:?}");
        // The node is down already, so striking it changes nothing.
        let same = preflight(&cluster_state, &[3], Acks::All);
        assert!(says(&same, "2 of 3 voters remain"), "{same:?}");
        assert!(same.weight < PreflightSeverity::Stops, "{same:?}");
    }

    #[test]
    fn nothing_is_promised_of_a_quorum_that_does_not_answer() {
        let known = scene(&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], 2);
        let silent = DrillClusterState {
            voters: vec![],
            quorum_trouble: Some("no answer".to_owned()),
            ..known.clone()
        };
        let leaderless = DrillClusterState {
            active_controller: None,
            ..known
        };
        for cluster_state in [silent, leaderless] {
            assert_eq!(
                preflight(&cluster_state, &[1], Acks::All).weight,
                PreflightSeverity::Stops
            );
        }
    }

    #[test]
    fn a_partition_with_one_replica_stops_with_its_broker() {
        let preflight = preflight(&scene(&[1], &[1], &[101], 1), &[1], Acks::All);
        assert_eq!(preflight.weight, PreflightSeverity::Stops);
        assert!(says(&preflight, "t-0 has one replica"), "{preflight:?}");
    }

    #[test]
    fn below_min_isr_writing_stops_and_reading_does_not() {
        let cluster_state = scene(&[1, 2, 3], &[1, 2], &[101], 2);
        let all = preflight(&cluster_state, &[1], Acks::All);
        assert!(says(&all, "writes with acks=all are rejected"), "{all:?}");
        let leader = preflight(&cluster_state, &[1], Acks::Leader);
        assert_eq!(leader.weight, PreflightSeverity::MayLose);
        assert!(!says(&leader, "refused"), "{leader:?}");
    }

    #[test]
    fn an_unclean_election_may_lose_records() {
        let mut cluster_state = scene(&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], 2);
        cluster_state.may_elect_unclean = true;
        assert_eq!(
            preflight(&cluster_state, &[1], Acks::All).weight,
            PreflightSeverity::MayLose
        );
    }

    #[test]
    fn what_has_become_worse_since_the_plan_is_not_struck() {
        let well = scene(&[1, 2, 3], &[1, 2, 3], &[1, 2, 3], 2);
        let expected = preflight(&well, &[1], Acks::All);
        assert!(refuse_worse(&expected, &expected).is_ok());
        let thin = scene(&[1, 2, 3], &[1, 2], &[1, 2, 3], 2);
        let refused = refuse_worse(&expected, &preflight(&thin, &[1], Acks::All));
        let refused = refused.expect_err("writing would stop now");
        assert!(refused.message.contains("min.insync.replicas"), "{refused}");
    }
}
