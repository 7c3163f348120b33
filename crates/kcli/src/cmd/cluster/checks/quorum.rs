//! Checks of the quorum: how many voters may fail, whether brokers are configured with them, and the nodes' clocks.

use std::time::Duration;

use client::Admin;
use futures_util::future::join_all;
use inspect::controllers::{LOSS, PREVENTION, REMEDY};
use inspect::reasons::{self, HealthReason};
use inspect::{BrokerCondition, ClusterSnapshot};
use types::TimestampMs;

use super::finding::{DoctorFinding, some};
use crate::context::CommandContext;

/// A larger difference between clocks disturbs retention and lookups by time.
const SKEW_MAX_MS: i64 = 2_000;
/// How long a node may take to report its time.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// Whether the number of voters makes sense.
pub(super) fn voters(snapshot: &ClusterSnapshot, now_ms: TimestampMs) -> Vec<DoctorFinding> {
    const CHECK: &str = "voters";
    let quorum = match &snapshot.quorum {
        None => return vec![DoctorFinding::ok(CHECK, "the cluster has no KRaft quorum")],
        Some(Err(query_failure)) if !query_failure.is_silent => {
            return vec![DoctorFinding::unknown(CHECK, query_failure.why.clone())];
        }
        Some(Err(query_failure)) => {
            let text = format!(
                "the controllers do not respond ({}): {LOSS}",
                query_failure.why
            );
            let remedy = format!("{REMEDY}; {PREVENTION}");
            return vec![DoctorFinding::bad(CHECK, text, remedy)];
        }
        Some(Ok(quorum)) => quorum,
    };
    let count = quorum.voters.len();
    let may_fail = count.saturating_sub(1) / 2;
    let brokers = snapshot.cluster.brokers.len();
    let ids: Vec<String> = quorum
        .voters
        .iter()
        .map(|v| v.node_id.to_string())
        .collect();
    let lagging = reasons::lagging(quorum, now_ms);
    if let Some((id, why)) = lagging.first() {
        let margin = reasons::margin(quorum, now_ms);
        return vec![DoctorFinding::bad(
            CHECK,
            format!("{margin} of {count} voters may fail now: voter {id} {why}"),
            format!(
                "restart it, or remove it from the quorum if it is lost: kcli quorum remove-voter \
                 {id}"
            ),
        )];
    }
    vec![match count {
        1 if brokers > 1 => DoctorFinding::warn(
            CHECK,
            format!(
                "one voter ({}) for {brokers} brokers: if it fails, no leader can be elected",
                some(&ids)
            ),
            "add two more controllers as voters: kcli quorum add-voter",
        ),
        2 => DoctorFinding::bad(
            CHECK,
            format!(
                "two voters ({}): a majority needs both, so no leader can be elected if either \
                 fails",
                some(&ids)
            ),
            "add a third voter, which can be a small dedicated controller: kcli quorum add-voter",
        ),
        n if n.is_multiple_of(2) => DoctorFinding::warn(
            CHECK,
            format!(
                "{n} voters tolerate {may_fail} failures, no more than {} do",
                n - 1
            ),
            "use an odd number of voters: kcli quorum add-voter or remove-voter",
        ),
        n => DoctorFinding::ok(CHECK, format!("{n} voters, {may_fail} may fail")),
    }]
}

/// Whether the brokers' configurations agree with the stored voters. There is no finding for Apache Kafka, or for a user
/// who may not describe configs.
pub(super) fn configured_voters(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "configured voters";
    let Some(mismatches) = snapshot.voter_mismatches() else {
        return Vec::new();
    };
    let mut unread = snapshot.up();
    unread.retain(|id| !snapshot.quorum_configs.contains_key(id));
    if mismatches.is_empty() && !unread.is_empty() {
        let ids: Vec<String> = unread.iter().map(ToString::to_string).collect();
        let text = format!(
            "the configuration could not be read on these brokers: {}",
            ids.join(", ")
        );
        return vec![DoctorFinding::warn(
            CHECK,
            text,
            "run kcli cluster doctor again when they respond",
        )];
    }
    if mismatches.is_empty() {
        let text = "the brokers' configurations agree with the quorum";
        return vec![DoctorFinding::ok(CHECK, text)];
    }
    let findings = mismatches.iter().map(|(mismatch, brokers)| {
        let text = HealthReason::of_voter_mismatch(mismatch, brokers).message;
        if mismatch.is_critical() {
            DoctorFinding::bad(CHECK, text, mismatch.remedy())
        } else {
            DoctorFinding::warn(CHECK, text, mismatch.remedy())
        }
    });
    findings.collect()
}

/// Whether the active controller's clock agrees with this machine's.
pub(super) async fn clock(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    context: &CommandContext,
) -> Vec<DoctorFinding> {
    const CHECK: &str = "clock";
    if matches!(snapshot.quorum, Some(Err(_))) {
        return vec![DoctorFinding::unknown(
            CHECK,
            "the controller quorum could not be described",
        )];
    }
    let before_ms = context.now_ms();
    let Ok(Ok(quorum)) = tokio::time::timeout(CLOCK_TIMEOUT, admin.describe_quorum()).await else {
        return vec![DoctorFinding::unknown(
            CHECK,
            "the active controller did not report its time",
        )];
    };
    let after_ms = context.now_ms();
    let leader = quorum.voters.iter().find(|v| v.node_id == quorum.leader_id);
    let Some(theirs) = leader.map(|l| l.last_fetch_ms).filter(|at| *at > 0) else {
        return vec![DoctorFinding::unknown(
            CHECK,
            "the active controller did not report its time",
        )];
    };
    let skewed = clock_skew(quorum.leader_id, theirs, before_ms, after_ms);
    vec![skewed.unwrap_or_else(|| {
        DoctorFinding::ok(
            CHECK,
            "the active controller's clock agrees with this machine's",
        )
    })]
}

/// One finding for each broker whose clock differs from this machine's, except for the node that [`clock`] checks.
pub(super) async fn broker_clocks(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    context: &CommandContext,
) -> Vec<DoctorFinding> {
    let queries = snapshot.cluster.brokers.iter().map(|described| async move {
        let id = described.broker.id;
        let is_active = matches!(&snapshot.quorum, Some(Ok(quorum)) if quorum.leader_id == id);
        if is_active || !snapshot.conditions.contains_key(&id) {
            return None;
        }
        // The snapshot's reading is too imprecise, because a snapshot can take seconds.
        let before_ms = context.now_ms();
        let condition = BrokerCondition::query(admin, described, CLOCK_TIMEOUT).await?;
        clock_skew(id, condition.wall_ms, before_ms, context.now_ms())
    });
    join_all(queries).await.into_iter().flatten().collect()
}

/// The finding for a node that read `theirs` from its clock between the local times `before_ms` and `after_ms`.
fn clock_skew(
    node_id: i32,
    theirs: TimestampMs,
    before_ms: TimestampMs,
    after_ms: TimestampMs,
) -> Option<DoctorFinding> {
    let skew_ms = match theirs {
        early if early < before_ms => early.saturating_sub(before_ms),
        late if late > after_ms => late.saturating_sub(after_ms),
        _ => 0,
    };
    (skew_ms.saturating_abs() > SKEW_MAX_MS).then(|| {
        DoctorFinding::warn(
            "clock",
            format!("the clock of node {node_id} differs from this machine's by {skew_ms} ms"),
            "run NTP or chrony on all machines: retention and lookups by timestamp depend on the \
             clocks",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_skew_names_the_node_and_excludes_the_time_of_the_request() {
        assert_eq!(clock_skew(3, 15_000, 10_000, 13_000), None);
        for (theirs, skew_ms) in [(16_000, 3_000), (7_000, -3_000)] {
            let finding = clock_skew(3, theirs, 10_000, 13_000).expect("a finding");
            assert_eq!(
                finding.text,
                format!("the clock of node 3 differs from this machine's by {skew_ms} ms")
            );
        }
    }
}
