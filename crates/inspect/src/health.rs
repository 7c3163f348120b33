//! The judgement of a cluster as `kcli cluster health -o json` prints it, and as `/healthz/cluster` answers it.

use client::metadata::Partition;
use serde::Serialize;
use utoipa::ToSchema;

use crate::reasons::{self, HealthReason};
use crate::{ClusterSnapshot, PartitionHealth};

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
            quorum,
            missing_records: missing.collect(),
            bad_log_dirs: dirs.collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use client::admin::{QuorumDescription, QuorumReplica};
    use config::server::QuorumVoters;

    use super::*;
    use crate::testing;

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
