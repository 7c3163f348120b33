//! The judgement of a cluster as `kcli cluster health -o json` prints it, and as `/healthz/cluster` answers it.

use client::metadata::Partition;
use serde::Serialize;
use utoipa::ToSchema;

use crate::reasons::{self, HealthReason};
use crate::stalled_links::{self, StalledLinks};
use crate::{ClusterSnapshot, PartitionHealth, broker_conditions};

/// Whether the cluster is healthy, and if not, why.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Health)]
pub struct ClusterHealth {
    /// Whether the cluster is healthy. An unknown state counts as unhealthy.
    pub is_healthy: bool,
    /// Causes before their consequences. A topic has one reason, with the code of its worst partition; internal topics
    /// come last.
    pub reasons: Vec<HealthReason>,
    /// Findings that do not make the cluster unhealthy.
    pub warnings: Vec<HealthReason>,
    troubles: Vec<String>,
    brokers_up: Vec<i32>,
    brokers_fenced: Vec<i32>,
    partitions: usize,
    offline_partitions: usize,
    under_min_isr_partitions: usize,
    under_replicated_partitions: usize,
    /// The number of nodes that may fail while the quorum keeps its majority and every partition accepts writes with
    /// `acks=all`. Null if it is unknown, for example because the user is not authorized to describe every topic.
    #[schema(required)]
    margin: Option<usize>,
    /// A topic that limits `margin`. Null if no topic has a smaller margin than the quorum.
    #[schema(required)]
    margin_topic: Option<String>,
    /// Whether the cluster may have topics that the user is not authorized to describe. They are not judged or counted.
    may_omit_topics: bool,
    #[schema(required)]
    quorum: Option<QuorumHealth>,
    missing_records: Vec<MissingRecords>,
    bad_log_dirs: Vec<BadLogDir>,
}

#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct QuorumHealth {
    #[schema(required)]
    leader: Option<i32>,
    leader_epoch: i32,
    voters: Vec<i32>,
    lagging_voters: Vec<i32>,
    /// The number of voters that may still fail.
    margin: usize,
}

#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct MissingRecords {
    broker: i32,
    topic: String,
    partition: i32,
    from_offset: i64,
    end_offset: i64,
}

#[derive(Clone, Debug, Serialize, ToSchema)]
struct BadLogDir {
    broker: i32,
    directory: String,
    error: String,
}

impl ClusterHealth {
    /// Adds a reason if fewer than `expected` brokers are up. The cluster cannot know of a broker that has never
    /// registered.
    pub fn expect_brokers(&mut self, expected: usize) {
        let count = self.brokers_up.len();
        if count < expected {
            let message = format!("only {count} of {expected} expected brokers are up");
            self.troubles.insert(0, message.clone());
            self.reasons
                .insert(0, HealthReason::new("brokersMissing", message));
            self.is_healthy = false;
        }
    }

    /// Judges a snapshot.
    #[must_use]
    pub fn of(snapshot: &ClusterSnapshot, now_ms: i64) -> Self {
        let (mut reasons, mut warnings) = (Vec::new(), Vec::new());
        for (mismatch, brokers) in snapshot.voter_mismatches().unwrap_or_default() {
            let reason = HealthReason::of_voter_mismatch(&mismatch, &brokers);
            if mismatch.is_critical() {
                reasons.push(reason);
            } else {
                warnings.push(reason);
            }
        }
        warnings.extend(broker_conditions::unreported_voters(snapshot));
        warnings.extend(snapshot.remote.mismatch());
        warnings.extend(broker_conditions::slow_disks(snapshot));
        warnings.extend(StalledLinks::of(snapshot).warning);
        warnings.extend(stalled_links::shared_addresses(snapshot));
        warnings.extend(broker_conditions::blocked_share_groups(snapshot));
        warnings.extend(broker_conditions::tls_files(snapshot));
        warnings.extend(broker_conditions::suspended_cleanup(snapshot));
        warnings.extend(crate::unknown_topics::warnings(snapshot));
        reasons.extend(reasons::summary(snapshot, now_ms));
        let partitions = snapshot.partitions();
        let count = |state| partitions.iter().filter(|(_, _, s)| *s == state).count();
        let is_out_of_sync = |topic: &str, p: &Partition| {
            let expected = snapshot.expected(topic, p);
            expected.iter().any(|id| !p.isr.contains(id))
        };
        let out_of_sync = partitions
            .iter()
            .filter(|(topic, p, _)| is_out_of_sync(topic, p));
        let quorum = snapshot
            .quorum
            .as_ref()
            .and_then(|quorum| quorum.as_ref().ok());
        let quorum = quorum.map(|quorum| QuorumHealth {
            leader: (quorum.leader_id >= 0).then_some(quorum.leader_id),
            leader_epoch: quorum.leader_epoch,
            voters: quorum.voters.iter().map(|v| v.node_id).collect(),
            lagging_voters: reasons::lagging(quorum, now_ms)
                .into_iter()
                .map(|(id, _)| id)
                .collect(),
            margin: reasons::margin(quorum, now_ms),
        });
        let missing = snapshot.data_loss.missing.iter().map(|it| MissingRecords {
            broker: it.broker,
            topic: it.partition.topic.to_string(),
            partition: it.partition.partition,
            from_offset: it.from_offset,
            end_offset: it.end_offset,
        });
        let dirs = snapshot
            .bad_dirs()
            .into_iter()
            .map(|(broker, path, error)| BadLogDir {
                broker,
                directory: path.to_owned(),
                error,
            });
        let (margin, margin_topic) = cluster_margin(snapshot, now_ms).unzip();
        Self {
            is_healthy: reasons.is_empty(),
            troubles: reasons.iter().map(|it| it.message.clone()).collect(),
            reasons,
            warnings,
            brokers_up: snapshot.up(),
            brokers_fenced: snapshot.fenced(),
            partitions: partitions.len(),
            offline_partitions: count(PartitionHealth::Offline),
            under_min_isr_partitions: count(PartitionHealth::UnderMinIsr),
            under_replicated_partitions: out_of_sync.count(),
            margin,
            margin_topic: margin_topic.flatten().map(str::to_owned),
            may_omit_topics: may_omit_topics(snapshot),
            quorum,
            missing_records: missing.collect(),
            bad_log_dirs: dirs.collect(),
        }
    }
}

/// The smallest margin of the quorum and all partitions, with the topic that has it unless the quorum does. If any of
/// these margins is unknown, so is the result, except that no margin can be smaller than 0.
fn cluster_margin(snapshot: &ClusterSnapshot, now_ms: i64) -> Option<(usize, Option<&str>)> {
    // A broker that has just died is still in the ISR, and its controller is not reported as lagging yet.
    let mut down = snapshot.fenced();
    down.extend(snapshot.silent());
    let mut margins = Vec::new();
    let mut is_complete = !may_omit_topics(snapshot);
    match &snapshot.quorum {
        None => {}
        Some(Ok(quorum)) => {
            let lagging = reasons::lagging(quorum, now_ms);
            let voters = quorum.voters.iter().map(|voter| voter.node_id);
            let just_lost = voters
                .filter(|id| down.contains(id) && lagging.iter().all(|(other, _)| other != id));
            let margin = reasons::margin(quorum, now_ms).saturating_sub(just_lost.count());
            margins.push((margin, None));
        }
        Some(Err(failure)) if failure.is_silent => margins.push((0, None)),
        Some(Err(_)) => is_complete = false,
    }
    for topic in snapshot.ordered_topics() {
        let min_isr = snapshot.min_isrs.get(&*topic.name).copied();
        is_complete &= min_isr.is_some();
        let of_partitions = topic.partitions.iter().map(|partition| {
            let needed = min_isr.unwrap_or(1).min(partition.replicas.len());
            let in_sync = partition.isr.iter().filter(|id| !down.contains(id));
            if partition.has_leader() {
                in_sync.count().saturating_sub(needed)
            } else {
                0
            }
        });
        let smallest = of_partitions.min();
        margins.extend(smallest.map(|margin| (margin, Some(&*topic.name))));
    }
    margins.extend(snapshot.remote.repairing().map(|_| (0, None)));
    let smallest = margins.into_iter().min_by_key(|(margin, _)| *margin);
    smallest.filter(|(margin, _)| is_complete || *margin == 0)
}

/// Whether brokers may have logs of topics that the metadata omits, as it does for those that the user may not describe.
fn may_omit_topics(snapshot: &ClusterSnapshot) -> bool {
    let dirs = snapshot.log_dirs.values().flatten().flatten();
    let mut replicas = dirs.flat_map(|dir| &dir.replicas);
    let topics = &snapshot.topics.topics;
    snapshot.has_unchecked_topics
        || replicas.any(|replica| !topics.contains_key(&*replica.partition.topic))
}

#[cfg(test)]
mod tests {
    use client::admin::{LogDir, QuorumDescription, QuorumReplica, ReplicaSize};
    use client::metadata::Topic;
    use config::server::QuorumVoters;

    use super::*;
    use crate::{QueryFailure, testing};

    const THREE: &str = "1@a:9093,2@b:9093,3@c:9093";

    /// `configured` has `controller.quorum.voters` of brokers 1, 2 and so on.
    fn snapshot(configured: &[&str], stored: &[i32], leader_id: i32) -> ClusterSnapshot {
        let voter = |&node_id| QuorumReplica {
            node_id,
            directory_id: types::Uuid::ZERO,
            log_end_offset: 0,
            last_fetch_ms: 1,
            last_caught_up_ms: 1,
        };
        let parse = |voters: &&str| QuorumVoters::parse(voters, "").expect("valid");
        ClusterSnapshot {
            quorum: Some(Ok(QuorumDescription {
                leader_id,
                leader_epoch: 1,
                high_watermark: 0,
                voters: stored.iter().map(voter).collect(),
                observers: Vec::new(),
                listeners: Vec::new(),
            })),
            quorum_configs: (1..).zip(configured.iter().map(parse)).collect(),
            ..testing::snapshot(&[], Vec::new())
        }
    }

    fn findings(reasons: &[HealthReason]) -> Vec<(&str, &[i32])> {
        reasons.iter().map(|r| (r.code, &*r.nodes)).collect()
    }

    #[test]
    fn a_critical_voter_mismatch_is_unhealthy_but_does_not_block_restarts() {
        let snapshot = snapshot(&[THREE, "1@a:9093", THREE], &[1], 1);
        let health = ClusterHealth::of(&snapshot, 0);
        assert!(!health.is_healthy);
        assert_eq!(
            findings(&health.reasons),
            [("votersNoMajority", &[1, 3][..])]
        );
        assert!(health.reasons[0].remedy.is_some());
        assert_eq!(reasons::all(&snapshot, 0), []);
    }

    const ALL: &[i32] = &[1, 2, 3];

    fn with_topics(voters: &[i32], topics: Vec<Topic>) -> ClusterSnapshot {
        ClusterSnapshot {
            quorum: snapshot(&[], voters, 1).quorum,
            ..testing::snapshot(&[], topics)
        }
    }

    #[test]
    fn the_margin_is_the_smaller_of_the_quorums_and_the_partitions() {
        for (voters, replicas, isr, expected) in [
            (ALL, ALL, ALL, (1, None)),
            (&[1][..], ALL, ALL, (0, None)),
            (&[1, 2, 3, 4, 5][..], ALL, ALL, (1, Some("t"))),
            (ALL, &[2][..], &[2][..], (0, Some("t"))),
            (ALL, ALL, &[1, 2][..], (0, Some("t"))),
        ] {
            let topic = testing::topic("t", &[(ALL, ALL), (replicas, isr)]);
            let snapshot = with_topics(voters, vec![topic]);
            assert_eq!(cluster_margin(&snapshot, 0), Some(expected));
        }
    }

    #[test]
    fn a_broker_that_does_not_respond_is_no_part_of_the_margin() {
        let silence = QueryFailure::within(std::time::Duration::ZERO);
        let topic = testing::topic("t", &[(ALL, ALL)]);
        for (voters, limit) in [(ALL, None), (&[1, 2, 4][..], Some("t"))] {
            let mut snapshot = with_topics(voters, vec![topic.clone()]);
            snapshot.log_dirs.insert(3, Err(silence.clone()));
            assert_eq!(cluster_margin(&snapshot, 0), Some((0, limit)));
        }
    }

    #[test]
    fn the_margin_is_unknown_if_a_topic_or_its_config_is_hidden() {
        let mut snapshot = with_topics(ALL, vec![testing::topic("t", &[(ALL, ALL)])]);
        snapshot.min_isrs.clear();
        assert_eq!(cluster_margin(&snapshot, 0), None);

        let mut snapshot = with_topics(ALL, Vec::new());
        let dir = LogDir {
            path: String::new(),
            error: None,
            total_bytes: None,
            usable_bytes: None,
            is_cordoned: false,
            replicas: vec![ReplicaSize {
                partition: types::TopicPartition::new("hidden", 0),
                size_bytes: 0,
                offset_lag: 0,
                is_future: false,
            }],
        };
        snapshot.log_dirs.insert(1, Ok(vec![dir]));
        assert_eq!(cluster_margin(&snapshot, 0), None);
    }

    #[test]
    fn the_margin_is_unknown_if_a_fenced_broker_may_have_hidden_topics() {
        let mut snapshot = testing::snapshot(&[3], Vec::new());
        snapshot.quorum = with_topics(&[1, 2, 4], Vec::new()).quorum;
        for (has_unchecked_topics, margin) in [(false, Some(1)), (true, None)] {
            snapshot.has_unchecked_topics = has_unchecked_topics;
            let health = ClusterHealth::of(&snapshot, 0);
            assert_eq!(health.margin, margin);
            assert_eq!(health.may_omit_topics, has_unchecked_topics);
        }
    }

    #[test]
    fn fewer_brokers_than_expected_are_unhealthy() {
        let mut health = ClusterHealth::of(&testing::snapshot(&[], Vec::new()), 0);
        health.expect_brokers(3);
        assert!(health.is_healthy);
        health.expect_brokers(4);
        assert!(!health.is_healthy);
        assert_eq!(health.troubles, ["only 3 of 4 expected brokers are up"]);
    }

    #[test]
    fn any_other_voter_mismatch_is_a_warning() {
        let health = ClusterHealth::of(&snapshot(&[THREE; 3], &[1, 2], 1), 0);
        assert!(health.is_healthy && health.troubles.is_empty());
        assert_eq!(
            findings(&health.warnings),
            [("votersDiffer", &[1, 2, 3][..])]
        );
    }

    #[test]
    fn voters_are_compared_only_if_both_sides_are_known() {
        assert_eq!(
            snapshot(&[THREE], &[1, 2, 3], 1).voter_mismatches(),
            Some(vec![])
        );
        assert_eq!(snapshot(&[], &[1], 1).voter_mismatches(), None);
        assert_eq!(snapshot(&[THREE], &[1], -1).voter_mismatches(), None);
    }
}
