//! Why a cluster is unhealthy, derived from a snapshot. Sends no requests.

use std::collections::BTreeSet;

use client::admin::QuorumDescription;
use config::server::VoterMismatch;
use serde::Serialize;
use types::TopicPartition;
use utoipa::ToSchema;

use crate::controllers::{LOSS, REMEDY};
use crate::data_loss::{ClusterDataLoss, ReplicaDataLoss};
use crate::partition_faults::{self, PartitionFault, PartitionFaultKind};
use crate::topics::is_internal;
use crate::{
    ClusterSnapshot, UncheckedReport, broker_conditions, brokers, racks, remote, unchecked,
};

/// A voter that has fetched nothing for this long does not keep up.
const VOTER_LAG_MS: i64 = 10_000;
/// A summary names this many of the user's topics, and counts the others.
const NAMED_TOPICS_MAX: usize = 20;
/// This many replicas with missing records are named, and the others are counted.
const NAMED_REPLICAS_MAX: usize = 10;

const RECOVERY_REMEDY: &str = "start all brokers; if that is not enough or they cannot come back, `kcli partition \
                               elect-unclean TOPIC` elects the most complete live replica, and may lose records";
const OFFLINE_REMEDY: &str = "remove the cause that the broker has logged, and restart it if the replicas stay offline; \
    if it has logged a loss of records, `kcli partition elect-unclean TOPIC/N` accepts that";
const MISSING_ADVICE: &str = "the broker repairs them from any live replica that has them, so start all replicas; if none has them,";
const DISCARDED_ADVICE: &str = "a log that was set aside is in a `-stray` directory, which `kcli debug dump-log --events` reads; \
    then remove that directory or";

/// A reason why the cluster is unhealthy, or a warning.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Reason)]
pub struct HealthReason {
    /// A stable, machine-readable code.
    pub code: &'static str,
    /// A human-readable description.
    pub message: String,
    /// What to do, where the message does not say it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub remedy: Option<String>,
    /// The nodes that are to blame, if that is known.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<i32>,
    /// The racks whose brokers are all to blame, for the codes `rackUnhealthy` and `linksStalling`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub racks: Vec<String>,
}

impl HealthReason {
    pub(crate) fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            remedy: None,
            nodes: Vec::new(),
            racks: Vec::new(),
        }
    }

    /// The reason or warning for brokers whose configured voters differ from the stored ones.
    pub fn of_voter_mismatch(mismatch: &VoterMismatch, ids: &BTreeSet<i32>) -> Self {
        let (code, risk) = if mismatch.is_critical() {
            (
                "votersNoMajority",
                "; the other listed nodes may form a separate cluster",
            )
        } else {
            ("votersDiffer", "")
        };
        let message = format!("{}: {mismatch}{risk}", brokers::named(ids));
        Self {
            remedy: Some(mismatch.remedy()),
            ..Self::new(code, message).blames(ids.iter().copied())
        }
    }

    pub(crate) fn blames(self, nodes: impl IntoIterator<Item = i32>) -> Self {
        let nodes = nodes.into_iter().collect();
        Self { nodes, ..self }
    }

    /// Whether this node alone is to blame.
    pub fn is_about(&self, id: i32) -> bool {
        self.nodes == [id]
    }
}

/// The reasons of all nodes, then one for each faulty partition. Commands that restart nodes use these, because they
/// need to know which node each fault is due to. Voter mismatches and a failing bucket are left out: a restart is how a
/// corrected configuration takes effect. So are discarded records, which a restart does not affect, and reports that
/// only an upgrade makes available.
pub fn all(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<HealthReason> {
    let mut reasons = of_nodes(snapshot, now_ms);
    let topics = partition_faults::by_topic(snapshot);
    let partitions = topics.iter().flat_map(|faults| faults.chunks(1));
    reasons.extend(partitions.map(of_partitions));
    reasons
}

/// As [`all`], with one reason for each topic: the user's topics first, internal ones last.
pub(crate) fn summary(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<HealthReason> {
    let mut reasons = racks::unhealthy(snapshot);
    reasons.extend(of_nodes(snapshot, now_ms));
    let mut topics = partition_faults::by_topic(snapshot);
    partition_faults::blame_leaders(snapshot, &mut topics);
    // A broker keeps the controller's last response for a moment after the election.
    if (topics.iter()).any(|faults| faults[0].kind == PartitionFaultKind::Offline) {
        reasons.extend(
            snapshot
                .data_loss
                .recovery_blockers
                .iter()
                .map(|blocker| HealthReason {
                    remedy: Some(RECOVERY_REMEDY.to_owned()),
                    ..HealthReason::new("recoveryBlocked", format!("cannot recover {blocker}"))
                }),
        );
    }
    let outdated = unchecked::reports(snapshot).filter(|report| report.needs_upgrade);
    reasons.extend(outdated.map(UncheckedReport::reason));
    reasons.extend(snapshot.remote.failing());
    reasons.extend(snapshot.remote.replication_failing());
    reasons.extend(discarded(&snapshot.data_loss));
    if let count @ 1.. = snapshot.data_loss.unchecked_count {
        let message = format!(
            "logs that were set aside and could not be compared with their leaders: {count}"
        );
        reasons.push(HealthReason {
            remedy: Some(loss_remedy(DISCARDED_ADVICE, &snapshot.data_loss)),
            ..HealthReason::new("discardedRecordsUnchecked", message)
        });
    }
    let user_count = topics.partition_point(|faults| !is_internal(faults[0].topic));
    let (of_users, internal) = topics.split_at(user_count);
    let (named, others) = of_users.split_at(user_count.min(NAMED_TOPICS_MAX));
    reasons.extend(named.iter().map(|faults| of_partitions(faults)));
    for alike in others.chunk_by(|a, b| a[0].kind == b[0].kind) {
        let kind = alike[0][0].kind;
        let message = kind.describe_more_topics(alike.len());
        let brokers = partition_faults::brokers(alike.iter().flatten());
        reasons.push(HealthReason::new(kind.code(), message).blames(brokers));
    }
    reasons.extend(internal.iter().map(|faults| of_partitions(faults)));
    // A topic's reason has only the code of its worst fault, and scripts look for the code of each kind.
    for kind in [
        PartitionFaultKind::UnderMinIsr,
        PartitionFaultKind::UnderReplicated,
    ] {
        let faults = || topics.iter().flatten().filter(|fault| fault.kind == kind);
        if faults().next().is_some() && reasons.iter().all(|reason| reason.code != kind.code()) {
            let message = format!("{} in these topics: {}", kind.plural(), faults().count());
            reasons.push(
                HealthReason::new(kind.code(), message).blames(partition_faults::brokers(faults())),
            );
        }
    }
    reasons
}

/// One reason for faulty partitions of one topic. It has the code of the first fault, which is the worst.
fn of_partitions(faults: &[PartitionFault<'_>]) -> HealthReason {
    HealthReason::new(faults[0].kind.code(), partition_faults::describe(faults))
        .blames(partition_faults::brokers(faults))
}

/// The reasons that concern the quorum, brokers and disks: causes before their consequences.
fn of_nodes(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<HealthReason> {
    let mut reasons = quorum(snapshot, now_ms);
    reasons.extend(broker_conditions::demoted(snapshot));
    reasons.extend(broker_conditions::in_maintenance(snapshot));
    reasons.extend(broker_conditions::unconfirmed_clocks(snapshot));
    let fenced = broker_conditions::fenced(snapshot).into_iter();
    reasons.extend(fenced.map(|id| {
        HealthReason::new("brokerFenced", format!("broker {id} is fenced")).blames([id])
    }));
    for (id, dirs) in &snapshot.log_dirs {
        if let Err(query_failure) = dirs {
            let what = match query_failure.is_silent {
                true => "does not respond",
                false => "did not describe its log directories",
            };
            let message = format!("broker {id} {what}: {}", query_failure.why);
            reasons.push(HealthReason::new("brokerUnreachable", message).blames([*id]));
        }
    }
    for (id, path, why) in snapshot.bad_dirs() {
        let code = match why.as_str() {
            "full" => "diskFull",
            _ => "logDirOffline",
        };
        reasons.push(HealthReason::new(code, format!("broker {id}: {path} is {why}")).blames([id]));
    }
    let full_disks = broker_conditions::full_disks(snapshot, &reasons);
    reasons.extend(full_disks);
    let offline = snapshot.data_loss.offline.iter();
    reasons.extend(offline.map(|(broker, partitions)| offline_replicas(*broker, partitions)));
    let missing = incomplete(&snapshot.data_loss.missing).into_iter();
    reasons.extend(missing.map(|reason| HealthReason {
        remedy: Some(loss_remedy(MISSING_ADVICE, &snapshot.data_loss)),
        ..reason
    }));
    reasons.extend(remote::unknown(snapshot));
    let unavailable = unchecked::reports(snapshot).filter(|report| !report.needs_upgrade);
    reasons.extend(unavailable.map(UncheckedReport::reason));
    reasons.extend(snapshot.remote.repairing());
    reasons
}

/// Continues the advice with the command that accepts a loss.
fn loss_remedy(advice: &str, loss: &ClusterDataLoss) -> String {
    let upgrade = if loss.needs_upgrade {
        "`kcli cluster upgrade` and then "
    } else {
        ""
    };
    format!("{advice} accept the loss with {upgrade}`kcli partition elect-unclean TOPIC/N`")
}

/// One reason for each of the first replicas that lack records, and one that counts the others.
fn incomplete(missing: &[ReplicaDataLoss]) -> Vec<HealthReason> {
    let of_replicas = missing.chunk_by(|a, b| (a.broker, &a.partition) == (b.broker, &b.partition));
    let mut replicas: Vec<&[ReplicaDataLoss]> = of_replicas.collect();
    replicas.sort_by_key(|missing| is_internal(&missing[0].partition.topic));
    let (named, others) = replicas.split_at(replicas.len().min(NAMED_REPLICAS_MAX));
    let reason = |missing: &[ReplicaDataLoss]| {
        let ranges = missing.iter();
        let ranges = ranges.map(|it| format!("{}-{}", it.from_offset, it.end_offset - 1));
        let ranges = ranges.collect::<Vec<_>>().join(", ");
        let ReplicaDataLoss {
            partition, broker, ..
        } = &missing[0];
        let message = format!(
            "broker {broker}: partition {partition} lacks offsets {ranges} because segment files \
             are missing or damaged"
        );
        HealthReason::new("recordsMissing", message).blames([*broker])
    };
    let mut reasons: Vec<HealthReason> = named.iter().copied().map(reason).collect();
    if !others.is_empty() {
        let brokers: BTreeSet<i32> = others.iter().map(|missing| missing[0].broker).collect();
        let message = format!("{} more replicas lack records", others.len());
        reasons.push(HealthReason::new("recordsMissing", message).blames(brokers));
    }
    reasons
}

/// The metadata do not show these replicas as offline, and a partition without another eligible replica keeps its leader.
fn offline_replicas(broker: i32, partitions: &[TopicPartition]) -> HealthReason {
    let mut partitions: Vec<_> = partitions.iter().collect();
    partitions.sort_by_key(|&partition| (is_internal(&partition.topic), partition));
    let named = list_replicas(partitions.iter().map(ToString::to_string));
    let message = format!("broker {broker} cannot use the logs of {named}");
    HealthReason {
        remedy: Some(OFFLINE_REMEDY.to_owned()),
        ..HealthReason::new("replicaOffline", message).blames([broker])
    }
}

/// Joins the first descriptions, and counts the others.
fn list_replicas(mut descriptions: impl ExactSizeIterator<Item = String>) -> String {
    let mut named: Vec<_> = descriptions.by_ref().take(NAMED_REPLICAS_MAX).collect();
    if descriptions.len() > 0 {
        named.push(format!("{} more", descriptions.len()));
    }
    named.join(", ")
}

/// One reason for each broker that has discarded records which the leaders lack.
fn discarded(loss: &ClusterDataLoss) -> Vec<HealthReason> {
    let records = &loss.discarded;
    let brokers: BTreeSet<i32> = records.iter().map(|range| range.broker).collect();
    let reason = |broker| {
        let mut own: Vec<_> = records
            .iter()
            .filter(|range| range.broker == broker)
            .collect();
        own.sort_by_key(|range| is_internal(&range.partition.topic));
        let named = own.iter().map(|range| {
            let (first, last) = (range.from_offset, range.end_offset - 1);
            format!("offsets {first}-{last} of {}", range.partition)
        });
        let message = format!(
            "broker {broker} has truncated or set aside records that the leader lacks: {}",
            list_replicas(named)
        );
        HealthReason {
            remedy: Some(loss_remedy(DISCARDED_ADVICE, loss)),
            ..HealthReason::new("recordsDiscarded", message).blames([broker])
        }
    };
    brokers.into_iter().map(reason).collect()
}

fn quorum(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<HealthReason> {
    match &snapshot.quorum {
        None => Vec::new(),
        Some(Err(query_failure)) => {
            let why = &query_failure.why;
            let message = match query_failure.is_silent {
                true => format!("the controllers do not respond ({why}): {LOSS}; {REMEDY}"),
                false => format!("cannot describe the controller quorum: {why}"),
            };
            vec![HealthReason::new("quorumUnreachable", message)]
        }
        Some(Ok(quorum)) if quorum.leader_id < 0 => {
            vec![HealthReason::new(
                "quorumLeaderless",
                format!("the controller quorum has no leader: {LOSS}; {REMEDY}"),
            )]
        }
        Some(Ok(quorum)) => lagging(quorum, now_ms)
            .into_iter()
            .map(|(id, why)| {
                HealthReason::new("voterLagging", format!("voter {id} {why}")).blames([id])
            })
            .collect(),
    }
}

/// Voters that do not keep up, each with the evidence.
pub fn lagging(quorum: &QuorumDescription, now_ms: i64) -> Vec<(i32, String)> {
    let leader = quorum.voters.iter().find(|v| v.node_id == quorum.leader_id);
    // These times are from the leader's clock, so they are compared with the leader's latest time.
    let leaders_ms = leader.map(|l| l.last_fetch_ms).filter(|at| *at > 0);
    let now_ms = leaders_ms.unwrap_or(now_ms);
    let end = log_end(quorum);
    let followers = quorum
        .voters
        .iter()
        .filter(|v| v.node_id != quorum.leader_id);
    let mut lagging = Vec::new();
    for voter in followers {
        let silent_ms = now_ms - voter.last_fetch_ms;
        let behind_ms = now_ms - voter.last_caught_up_ms;
        // A leader elected because another voter died has never received a fetch from that voter.
        let is_unheard = leaders_ms.is_some() && voter.last_fetch_ms <= 0;
        if voter.log_end_offset < 0 || is_unheard {
            lagging.push((
                voter.node_id,
                "has not fetched from the quorum leader".to_owned(),
            ));
        } else if voter.last_fetch_ms > 0 && silent_ms > VOTER_LAG_MS {
            let seconds = silent_ms / 1000;
            lagging.push((
                voter.node_id,
                format!("has not fetched from the quorum leader for {seconds} s"),
            ));
        } else if voter.last_caught_up_ms > 0
            && behind_ms > VOTER_LAG_MS
            && voter.log_end_offset < end
        {
            let count = end - voter.log_end_offset;
            lagging.push((
                voter.node_id,
                format!(
                    "is {count} records behind and has not caught up for {} s",
                    behind_ms / 1000
                ),
            ));
        }
    }
    lagging
}

/// Where the leader's log ends.
pub fn log_end(quorum: &QuorumDescription) -> i64 {
    let leader = quorum.voters.iter().find(|v| v.node_id == quorum.leader_id);
    leader.map_or(quorum.high_watermark, |leader| leader.log_end_offset)
}

/// The largest lag of a replica, in records and in milliseconds.
pub fn slowest(quorum: &QuorumDescription, now_ms: i64) -> (i64, i64) {
    let all = || quorum.voters.iter().chain(&quorum.observers);
    let end = log_end(quorum);
    let others = all().filter(|replica| replica.node_id != quorum.leader_id);
    let behind = others.filter(|replica| replica.log_end_offset >= 0);
    let Some(slowest) = behind.min_by_key(|replica| replica.log_end_offset) else {
        return (0, 0);
    };
    let lag = (end - slowest.log_end_offset).max(0);
    let lag_ms = match (lag, slowest.last_caught_up_ms) {
        (1.., since @ 1..) => (now_ms - since).max(0),
        _ => 0,
    };
    (lag, lag_ms)
}

/// How many more voters may fail before the voters that keep up are no majority.
pub fn margin(quorum: &QuorumDescription, now_ms: i64) -> usize {
    let keep_up = match quorum.leader_id {
        ..0 => 0,
        _ => quorum.voters.len() - lagging(quorum, now_ms).len(),
    };
    keep_up.saturating_sub(quorum.voters.len() / 2 + 1)
}

#[cfg(test)]
mod tests {
    use client::admin::QuorumReplica;

    use super::*;
    use crate::testing::{snapshot, topic};

    fn voter(
        node_id: i32,
        log_end_offset: i64,
        last_fetch_ms: i64,
        last_caught_up_ms: i64,
    ) -> QuorumReplica {
        QuorumReplica {
            node_id,
            directory_id: types::Uuid::ZERO,
            log_end_offset,
            last_fetch_ms,
            last_caught_up_ms,
        }
    }

    fn messages(reasons: &[HealthReason]) -> Vec<&str> {
        reasons.iter().map(|reason| &*reason.message).collect()
    }

    #[test]
    fn each_topic_has_one_line_and_internal_topics_come_last() {
        let lacks_3: (&[i32], &[i32]) = (&[1, 2, 3], &[1, 2]);
        let snapshot = snapshot(
            &[3],
            vec![
                topic("__consumer_offsets", &[lacks_3; 50]),
                topic("_schemas", &[(&[3], &[])]),
                topic("cities", &[lacks_3, (&[1, 2], &[1, 2]), lacks_3]),
                topic("healthy", &[(&[1, 2], &[1, 2])]),
                topic("orders", &[lacks_3, (&[1, 2, 3], &[1]), (&[3], &[])]),
            ],
        );
        let reasons = summary(&snapshot, 0);
        assert_eq!(
            messages(&reasons),
            [
                "broker 3 is fenced",
                "topic orders: partition 2 has no leader (fenced: broker 3); \
                 partition 1 is under min.insync.replicas (out of sync: brokers 2, 3); \
                 partition 0 is under-replicated (out of sync: broker 3)",
                "topic cities: partitions 0, 2 are under-replicated (out of sync: broker 3)",
                "topic _schemas: partition 0 has no leader (fenced: broker 3)",
                "topic __consumer_offsets: partitions 0, 1, 2, 3, 4, 5, 6, 7 and 42 more are \
                 under-replicated (out of sync: broker 3)",
                "partitions under min.insync.replicas in these topics: 1",
            ]
        );
        assert_eq!(reasons[5].code, "partitionUnderMinIsr");
        assert_eq!(reasons[1].code, "partitionOffline");
        assert_eq!(reasons[2].code, "partitionUnderReplicated");
    }

    #[test]
    fn a_thousand_topics_are_not_a_thousand_lines() {
        let numbered = (0..1000).map(|number| topic(&format!("t{number}"), &[(&[3], &[])]));
        let others = ["__consumer_offsets", "z"].map(|name| topic(name, &[(&[1, 2, 3], &[1, 2])]));
        let reasons = summary(&snapshot(&[3], numbered.chain(others).collect()), 0);
        assert_eq!(
            messages(&reasons[1 + NAMED_TOPICS_MAX..]),
            [
                "980 more topics have partitions without a leader",
                "1 more topic has under-replicated partitions",
                "topic __consumer_offsets: partition 0 is under-replicated (out of sync: broker 3)",
            ]
        );
    }

    /// `kcli cluster replace` gives up the lost partition, and must still wait for the other one.
    #[test]
    fn restarts_see_the_cause_of_each_partition() {
        let partitions: [(&[i32], &[i32]); 2] = [(&[2], &[]), (&[1, 2, 3], &[1, 3])];
        let reasons = all(&snapshot(&[], vec![topic("t", &partitions)]), 0);
        let causes: Vec<_> = reasons.iter().map(|r| (r.code, &*r.nodes)).collect();
        assert_eq!(
            causes,
            [
                ("partitionOffline", &[][..]),
                ("partitionUnderReplicated", &[2][..])
            ]
        );
    }

    #[test]
    fn missing_records_of_the_users_topics_are_named_first() {
        let missing = |topic: &str, partition| ReplicaDataLoss {
            partition: TopicPartition::new(topic, partition),
            broker: 1,
            from_offset: 0,
            end_offset: 1,
        };
        let internal = (0..50).map(|partition| missing("__consumer_offsets", partition));
        let reasons = incomplete(&internal.chain([missing("t", 0)]).collect::<Vec<_>>());
        assert!(reasons[0].message.contains("partition t-0 lacks"));
        assert_eq!(
            messages(&reasons[NAMED_REPLICAS_MAX..]),
            ["41 more replicas lack records"]
        );
    }

    #[test]
    fn the_remedy_for_lost_records_names_the_commands_that_accept_the_loss() {
        let mut snapshot = snapshot(&[], Vec::new());
        let lost = ReplicaDataLoss {
            partition: TopicPartition::new("t", 0),
            broker: 1,
            from_offset: 0,
            end_offset: 1,
        };
        snapshot.data_loss.missing = vec![lost.clone()];
        snapshot.data_loss.discarded = vec![lost];
        for needs_upgrade in [false, true] {
            snapshot.data_loss.needs_upgrade = needs_upgrade;
            let reasons = summary(&snapshot, 0);
            assert_eq!(reasons.len(), 2);
            for remedy in reasons
                .into_iter()
                .map(|reason| reason.remedy.expect("a remedy"))
            {
                assert!(remedy.contains("kcli partition elect-unclean"), "{remedy}");
                assert_eq!(remedy.contains("kcli cluster upgrade"), needs_upgrade);
            }
        }
    }

    #[test]
    fn what_a_replica_lacks_is_told_in_one_line() {
        let missing = |broker, from_offset, end_offset| ReplicaDataLoss {
            partition: TopicPartition::new("t", 3),
            broker,
            from_offset,
            end_offset,
        };
        let missing = [missing(1, 0, 10), missing(1, 20, 21), missing(2, 5, 7)];
        let told = incomplete(&missing);
        let told: Vec<_> = told.iter().map(|it| it.message.as_str()).collect();
        assert_eq!(
            told,
            [
                "broker 1: partition t-3 lacks offsets 0-9, 20-20 because segment files are \
                 missing or damaged",
                "broker 2: partition t-3 lacks offsets 5-6 because segment files are missing or damaged",
            ]
        );
    }

    #[test]
    fn a_voter_is_judged_by_the_leaders_clock() {
        let quorum = QuorumDescription {
            leader_id: 1,
            leader_epoch: 1,
            high_watermark: 90,
            voters: vec![
                voter(1, 100, 50_000, 50_000),
                voter(2, 100, 49_900, 49_900),
                voter(3, 80, 30_000, 30_000),
                voter(4, 70, 49_900, 20_000),
                voter(5, -1, -1, -1),
                voter(6, 0, -1, -1),
            ],
            observers: vec![],
            listeners: vec![],
        };
        // This machine's clock may be hours ahead without effect.
        let lagging: Vec<_> = lagging(&quorum, 9_000_000)
            .into_iter()
            .map(|(id, _)| id)
            .collect();
        assert_eq!(lagging, [3, 4, 5, 6]);
    }

    #[test]
    fn a_dead_voter_leaves_less_to_fail() {
        let quorum = |leader_id, third_heard_ms| QuorumDescription {
            leader_id,
            leader_epoch: 1,
            high_watermark: 100,
            voters: vec![
                voter(1, 100, 50_000, 50_000),
                voter(2, 100, 49_900, 49_900),
                voter(3, 80, third_heard_ms, third_heard_ms),
            ],
            observers: vec![],
            listeners: vec![],
        };
        assert_eq!(margin(&quorum(1, 49_000), 0), 1);
        assert_eq!(margin(&quorum(1, 30_000), 0), 0);
        assert_eq!(margin(&quorum(-1, 49_000), 50_000), 0);
    }
}
