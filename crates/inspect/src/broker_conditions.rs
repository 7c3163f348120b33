//! What Raudal's brokers report beyond Kafka's protocol: demoted brokers, stalling links, their disks, their clocks,
//! their TLS files and blocked share groups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::Admin;
use client::admin::{AskError, ClusterDescription, DescribedBroker};
use config::server::QuorumVoters;
use futures_util::future::join_all;
use serde::Deserialize;
use types::ErrorCode;

use crate::broker_storage::{ProducerIdUsage, StrayLogUsage};
use crate::groups::BlockedShareGroup;
use crate::reasons::HealthReason;
use crate::{ClusterSnapshot, UncheckedReport, brokers, time_spec, timeline};

/// A fenced broker is usually down, so its timeout is divided by this number.
const FENCED_TIMEOUT_DIVISOR: u32 = 5;
/// A disk with this latency is reported, whatever the other disks do.
const SLOW_DISK_SECONDS: f64 = 1.0;
/// This many blocked share groups are named, and the others are counted.
const NAMED_GROUPS_MAX: usize = 20;

const CONTENTS: &str = "full disks, wrong clocks, demotions and wrongly configured voters";
const DEMOTED_REMEDY: &str = "repair that broker's machine or network; the controller reinstates \
    the broker when it has recovered (see docs/sick-brokers.md)";
const SYNC_LAG_REMEDY: &str = "raise the disk's IOPS or throughput, or write to fewer partitions \
    (see docs/sizing.md)";
const FULL_REMEDY: &str = "delete topics, lower their retention, or enlarge the disk; `kcli broker \
    logdirs` shows the free space";

/// One broker's report.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerCondition {
    /// The broker's wall clock when it responded.
    pub wall_ms: i64,
    #[serde(default)]
    is_clock_unconfirmed: bool,
    is_disk_full: bool,
    #[serde(default)]
    full_log_dirs: Vec<String>,
    #[serde(default)]
    disk_latency_seconds: f64,
    /// Set while a disk cannot sync every log each second.
    sync_lag_seconds: Option<f64>,
    /// The `host:port` at which other brokers call this one.
    pub(crate) inter_broker_address: Option<String>,
    /// The brokers that have recently kept this one waiting.
    #[serde(default)]
    pub(crate) stalling_peers: Vec<i32>,
    /// The offset of the metadata that `demoted_brokers` and `fenced` were read from.
    metadata_offset: i64,
    #[serde(default)]
    demoted_brokers: Vec<DemotedBroker>,
    #[serde(default)]
    in_maintenance: Vec<BrokerMaintenance>,
    fenced: Vec<i32>,
    #[serde(default)]
    blocked_share_groups: Vec<BlockedShareGroup>,
    /// Certificates that expire soon, and CRL files that are unusable or have expired.
    #[serde(default)]
    tls_warnings: Vec<String>,
    /// Whether retention and compaction wait for the confirmation of restored configs.
    #[serde(default)]
    is_cleanup_suspended: bool,
    /// The producer IDs that the broker holds, and their limit.
    pub producer_ids: Option<ProducerIdUsage>,
    /// The stray logs on the broker's disks.
    pub stray_logs: Option<StrayLogUsage>,
    /// Version 0.5.0 does not report it.
    quorum_config: Option<QuorumConfig>,
}

/// The values of `controller.quorum.voters` and `controller.quorum.bootstrap.servers`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct QuorumConfig {
    voters: String,
    bootstrap_servers: String,
}

#[derive(Debug, Deserialize)]
struct DemotedBroker {
    broker: i32,
    reason: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct BrokerMaintenance {
    broker: i32,
    until_ms: i64,
}

#[derive(Debug, Deserialize)]
struct AboutResponse {
    condition: Option<BrokerCondition>,
}

impl BrokerCondition {
    /// The code of the health warnings about certificates and CRL files.
    pub const TLS_HEALTH_CODE: &str = "tlsFileOutdated";

    /// Whether the broker `id` is in maintenance according to this report.
    #[must_use]
    pub fn reports_maintenance_of(&self, id: i32) -> bool {
        self.in_maintenance.iter().any(|entry| entry.broker == id)
    }

    pub(crate) fn configured_voters(&self) -> Option<QuorumVoters> {
        let config = self.quorum_config.as_ref()?;
        QuorumVoters::parse(&config.voters, &config.bootstrap_servers)
    }

    /// Queries a broker once, even if it is fenced. `None` if it does not respond in time, if it is Apache Kafka,
    /// or if the user may not describe the cluster.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn query(
        admin: &Admin,
        described: &DescribedBroker,
        within: Duration,
    ) -> Option<Self> {
        Self::try_query(admin, described, within).await.ok()?
    }

    /// `None` for Apache Kafka. The error says why there is no report.
    async fn try_query(
        admin: &Admin,
        described: &DescribedBroker,
        within: Duration,
    ) -> Result<Option<Self>, String> {
        let (client, within) = if described.is_fenced == Some(true) {
            let client = admin.client().with_broker(&described.broker);
            (client, within / FENCED_TIMEOUT_DIVISOR)
        } else {
            (admin.client().clone(), within)
        };
        let admin = Admin::new(client);
        let request = admin.ask::<AboutResponse>(described.broker.id, "about", &());
        match timeline::within(within, described.broker.id, request).await {
            Ok(AboutResponse { condition: None }) => Err(format!(
                "{}: this needs the permission Describe on the cluster",
                ErrorCode::ClusterAuthorizationFailed
            )),
            Ok(response) => Ok(response.condition),
            Err(AskError::NotRaudal { .. }) => Ok(None),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// The reports of all brokers that respond, by broker ID, and the live brokers without one.
pub(crate) async fn of_brokers(
    admin: &Admin,
    cluster: &ClusterDescription,
    within: Duration,
) -> (BTreeMap<i32, BrokerCondition>, Vec<UncheckedReport>) {
    let queries = cluster.brokers.iter();
    let queries = queries.map(|described| BrokerCondition::try_query(admin, described, within));
    let (mut conditions, mut unchecked) = (BTreeMap::new(), Vec::new());
    for (described, result) in cluster.brokers.iter().zip(join_all(queries).await) {
        let id = described.broker.id;
        match result {
            Ok(condition) => conditions.extend(condition.map(|condition| (id, condition))),
            Err(_) if described.is_fenced == Some(true) => {}
            Err(why) => unchecked.push(UncheckedReport::new(id, CONTENTS, why)),
        }
    }
    (conditions, unchecked)
}

/// A warning for each broker whose version does not report its voters. A rolling upgrade must be able to pass health checks.
pub(crate) fn unreported_voters(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    let conditions = snapshot.conditions.iter();
    let outdated = conditions.filter(|(_, condition)| condition.quorum_config.is_none());
    outdated.map(|(id, _)| {
        let why = "its version does not report them";
        UncheckedReport::new(*id, "wrongly configured voters", why).reason()
    })
}

/// A warning for as long as a metadata restore keeps the restored topics from shrinking.
pub(crate) fn suspended_cleanup(snapshot: &ClusterSnapshot) -> Option<HealthReason> {
    let message = "retention and compaction are suspended since the metadata restore, so the restored topics keep growing";
    let remedy = "check that their retention and cleanup.policy are current, and then run \
        `kcli config unset broker/default raudal.restore.cleanup.suspended`";
    let mut conditions = snapshot.conditions.values();
    conditions
        .any(|condition| condition.is_cleanup_suspended)
        .then(|| HealthReason {
            remedy: Some(remedy.to_owned()),
            ..HealthReason::new("cleanupSuspended", message.to_owned())
        })
}

/// The report with the newest metadata. A broker that is cut off does not learn that it is demoted or fenced.
fn newest(snapshot: &ClusterSnapshot) -> Option<&BrokerCondition> {
    let conditions = snapshot.conditions.values();
    conditions.max_by_key(|condition| condition.metadata_offset)
}

/// The unfenced broker with the newest metadata, if another broker has older metadata or has not reported.
pub(crate) fn broker_with_newer_metadata(snapshot: &ClusterSnapshot) -> Option<i32> {
    let newest_offset = newest(snapshot)?.metadata_offset;
    let is_current = |id: &i32| {
        let condition = snapshot.conditions.get(id);
        condition.is_some_and(|condition| condition.metadata_offset == newest_offset)
    };
    let up = snapshot.up();
    if up.iter().chain(snapshot.conditions.keys()).all(is_current) {
        return None;
    }
    up.into_iter().find(is_current)
}

/// The fenced brokers, even if one of them has described the cluster.
pub(crate) fn fenced(snapshot: &ClusterSnapshot) -> BTreeSet<i32> {
    let reported = newest(snapshot)
        .into_iter()
        .flat_map(|condition| &condition.fenced);
    let running = reported.filter(|id| snapshot.conditions.contains_key(id));
    running.copied().chain(snapshot.fenced()).collect()
}

fn demoted_brokers(snapshot: &ClusterSnapshot) -> &[DemotedBroker] {
    newest(snapshot).map_or(&[], |condition| &condition.demoted_brokers)
}

/// One reason for each demoted broker.
pub(crate) fn demoted(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    let brokers = demoted_brokers(snapshot).iter();
    brokers.map(|DemotedBroker { broker, reason }| {
        let message = format!("broker {broker} is demoted: {reason}");
        HealthReason {
            remedy: Some(DEMOTED_REMEDY.to_owned()),
            ..HealthReason::new("brokerDemoted", message).blames([*broker])
        }
    })
}

/// One reason for each broker in maintenance. It explains the under-replicated partitions.
pub(crate) fn in_maintenance(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    let entries = (newest(snapshot).into_iter()).flat_map(|condition| &condition.in_maintenance);
    entries.map(|&BrokerMaintenance { broker, until_ms }| {
        let until = time_spec::display(until_ms);
        let message = format!("broker {broker} is in maintenance until {until}");
        HealthReason {
            remedy: Some(format!("wait, or run `kcli broker resume {broker}`")),
            ..HealthReason::new("brokerInMaintenance", message).blames([broker])
        }
    })
}

/// The brokers that are demoted, unreachable or fenced, each with the last of these words that applies.
pub(crate) fn sick(snapshot: &ClusterSnapshot) -> BTreeMap<i32, &'static str> {
    let demoted = demoted_brokers(snapshot).iter();
    let mut sick: BTreeMap<_, _> = demoted.map(|demoted| (demoted.broker, "demoted")).collect();
    // A broker that has sent its report is reachable, even if a hanging disk delays its other responses.
    let mut silent = snapshot.silent();
    silent.retain(|id| !snapshot.conditions.contains_key(id));
    sick.extend(silent.into_iter().map(|id| (id, "unreachable")));
    sick.extend(fenced(snapshot).into_iter().map(|id| (id, "fenced")));
    sick
}

/// Warnings about the disks of brokers that are neither demoted nor fenced. The fault may be too mild or too
/// recent for a demotion, or demotion may be switched off.
pub(crate) fn slow_disks(snapshot: &ClusterSnapshot) -> Vec<HealthReason> {
    let (sick, mut warnings) = (sick(snapshot), Vec::new());
    for (&id, condition) in &snapshot.conditions {
        let seconds = condition.disk_latency_seconds;
        if seconds >= SLOW_DISK_SECONDS && !sick.contains_key(&id) {
            let message = format!("a synced write on broker {id} takes {seconds:.1} s");
            warnings.push(HealthReason {
                remedy: Some("check the disk's limits and the kernel log".to_owned()),
                ..HealthReason::new("diskSlow", message).blames([id])
            });
        }
        if let Some(seconds) = condition.sync_lag_seconds
            && !sick.contains_key(&id)
        {
            let message = format!(
                "a disk of broker {id} cannot sync every log each second, and is {seconds:.1} s behind"
            );
            warnings.push(HealthReason {
                remedy: Some(SYNC_LAG_REMEDY.to_owned()),
                ..HealthReason::new("syncLagging", message).blames([id])
            });
        }
    }
    warnings
}

/// Warnings about the share groups whose dead letters cannot be written. They blame no node.
pub(crate) fn blocked_share_groups(snapshot: &ClusterSnapshot) -> Vec<HealthReason> {
    let conditions = snapshot.conditions.values();
    let causes: BTreeMap<_, _> = conditions
        .flat_map(|condition| &condition.blocked_share_groups)
        .map(|blocked| (&blocked.group, &blocked.cause))
        .collect();
    let named = causes.iter().take(NAMED_GROUPS_MAX);
    let named = named.map(|(group, cause)| format!("share group {group} is blocked: {cause}"));
    let omitted = causes.len().saturating_sub(NAMED_GROUPS_MAX);
    let others = (omitted > 0).then(|| format!("further blocked share groups: {omitted}"));
    let warning = |message| HealthReason {
        remedy: Some(BlockedShareGroup::REMEDY.to_owned()),
        ..HealthReason::new(BlockedShareGroup::HEALTH_CODE, message)
    };
    named.chain(others).map(warning).collect()
}

/// One warning for each problem of a certificate or CRL file, with the brokers that have it.
pub(crate) fn tls_files(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    let mut reporters = BTreeMap::<&str, BTreeSet<i32>>::new();
    for (&id, condition) in &snapshot.conditions {
        for warning in &condition.tls_warnings {
            reporters.entry(warning).or_default().insert(id);
        }
    }
    reporters.into_iter().map(|(warning, ids)| {
        let message = format!("{}: {warning}", brokers::named(&ids));
        HealthReason {
            remedy: Some("replace the file; no restart is needed".to_owned()),
            ..HealthReason::new(BrokerCondition::TLS_HEALTH_CODE, message).blames(ids)
        }
    })
}

/// One reason for each broker that has suspended expiry because it has no cluster time.
pub(crate) fn unconfirmed_clocks(snapshot: &ClusterSnapshot) -> impl Iterator<Item = HealthReason> {
    let conditions = snapshot.conditions.iter();
    conditions
        .filter(|(_, condition)| condition.is_clock_unconfirmed)
        .map(|(&id, _)| {
            let message =
                format!("broker {id} expires no data, because no other node confirms its clock");
            HealthReason {
                remedy: Some("check NTP on all nodes".to_owned()),
                ..HealthReason::new("clockUnconfirmed", message).blames([id])
            }
        })
}

/// One reason for each broker that reports a full disk, unless `known` names one of its directories as full.
pub(crate) fn full_disks(snapshot: &ClusterSnapshot, known: &[HealthReason]) -> Vec<HealthReason> {
    const CODE: &str = "diskFull";
    let mut reasons = Vec::new();
    for (&id, condition) in &snapshot.conditions {
        let is_same = |reason: &HealthReason| reason.code == CODE && reason.is_about(id);
        if condition.is_disk_full && !known.iter().any(is_same) {
            let directories = condition.full_log_dirs.join(", ");
            let separator = if directories.is_empty() { "" } else { ": " };
            let message = format!("broker {id} has a full disk{separator}{directories}");
            reasons.push(HealthReason {
                remedy: Some(FULL_REMEDY.to_owned()),
                ..HealthReason::new(CODE, message).blames([id])
            });
        }
    }
    reasons
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::ClusterHealth;
    use crate::testing::{snapshot, topic};

    fn condition(
        metadata_offset: i64,
        demoted: Option<i32>,
        is_disk_full: bool,
    ) -> BrokerCondition {
        let demoted = demoted.map(|id| json!({ "broker": id, "reason": "its clock is wrong" }));
        let report = json!({
            "wallMs": 0,
            "isDiskFull": is_disk_full,
            "quorumConfig": { "voters": "", "bootstrapServers": "" },
            "metadataOffset": metadata_offset,
            "demotedBrokers": Vec::from_iter(demoted),
            "fenced": [],
        });
        serde_json::from_value(report).expect("a condition")
    }

    #[test]
    fn cluster_health_blames_only_the_demoted_broker_even_if_it_has_stale_metadata() {
        let mut snapshot = snapshot(&[], vec![topic("t", &[(&[1, 2, 3], &[1, 2])])]);
        snapshot.conditions.insert(1, condition(9, Some(3), false));
        snapshot.conditions.insert(3, condition(5, Some(2), false));
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        assert_eq!(reasons[0].code, "brokerDemoted");
        assert_eq!(
            reasons[0].message,
            "broker 3 is demoted: its clock is wrong"
        );
        assert!(reasons.iter().all(|reason| reason.is_about(3)));

        snapshot.conditions.insert(2, condition(10, None, false));
        assert_eq!(demoted(&snapshot).next(), None);
    }

    #[test]
    fn cluster_health_warns_of_a_sync_lag_and_stays_healthy() {
        let mut snapshot = snapshot(&[], Vec::new());
        let mut behind = condition(9, None, false);
        behind.sync_lag_seconds = Some(5.25);
        snapshot.conditions.insert(1, condition(9, None, false));
        snapshot.conditions.insert(2, behind);
        let health = ClusterHealth::of(&snapshot, 0);
        assert!(health.is_healthy);
        let [warning] = &health.warnings[..] else {
            panic!("{:?}", health.warnings);
        };
        assert!(warning.code == "syncLagging" && warning.is_about(2));
        assert!(warning.message.ends_with("is 5.2 s behind"));
    }

    #[test]
    fn cluster_health_names_a_broker_that_does_not_know_that_it_is_fenced() {
        let mut snapshot = snapshot(&[], Vec::new());
        let mut newest = condition(9, None, false);
        newest.fenced = vec![3];
        snapshot.conditions.insert(1, newest);
        snapshot.conditions.insert(3, condition(5, None, false));
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        let messages: Vec<_> = reasons.iter().map(|reason| &*reason.message).collect();
        assert_eq!(messages, ["broker 3 is fenced"]);
    }

    #[test]
    fn cluster_health_names_a_broker_that_has_suspended_expiry() {
        let mut snapshot = snapshot(&[], Vec::new());
        let mut unconfirmed = condition(9, None, false);
        unconfirmed.is_clock_unconfirmed = true;
        snapshot.conditions.insert(2, unconfirmed);
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        assert_eq!(reasons[0].code, "clockUnconfirmed");
        assert!(reasons[0].is_about(2));
    }

    /// The warnings when each of three brokers reports these peers as stalling.
    fn warnings_of(stalling: [&[i32]; 3], demoted: Option<i32>) -> Vec<(String, Vec<i32>)> {
        let mut snapshot = snapshot(&[], Vec::new());
        for (id, peers) in (1..).zip(stalling) {
            let mut report = condition(9, demoted, false);
            report.stalling_peers = peers.to_vec();
            snapshot.conditions.insert(id, report);
        }
        let warnings = ClusterHealth::of(&snapshot, 0).warnings.into_iter();
        warnings
            .map(|warning| (warning.message, warning.nodes))
            .collect()
    }

    #[test]
    fn cluster_health_blames_stalling_links_on_their_only_common_end() {
        let common = "the connections of broker 3 with brokers 1, 2 have stalled";
        assert_eq!(
            warnings_of([&[3], &[], &[1, 2]], None),
            [(common.to_owned(), vec![3])]
        );
        let single = "connections between brokers 1, 3 have stalled";
        assert_eq!(
            warnings_of([&[], &[], &[1]], None),
            [(single.to_owned(), vec![1, 3])]
        );
        assert_eq!(warnings_of([&[2], &[3], &[1]], None)[0].1, [1, 2, 3]);
        assert_eq!(warnings_of([&[3], &[], &[1, 2]], Some(3)), []);
        assert_eq!(warnings_of([&[], &[], &[]], None), []);
    }

    #[test]
    fn cluster_health_warns_of_a_slow_disk_without_a_demotion() {
        let mut snapshot = snapshot(&[], Vec::new());
        for (id, seconds) in [(1, 0.2), (2, 4.0)] {
            let mut report = condition(9, None, false);
            report.disk_latency_seconds = seconds;
            snapshot.conditions.insert(id, report);
        }
        let warnings = ClusterHealth::of(&snapshot, 0).warnings;
        let messages: Vec<_> = warnings.iter().map(|warning| &*warning.message).collect();
        assert_eq!(messages, ["a synced write on broker 2 takes 4.0 s"]);
    }

    #[test]
    fn topics_are_read_again_only_if_a_broker_may_have_stale_metadata() {
        let mut snapshot = snapshot(&[], Vec::new());
        assert_eq!(broker_with_newer_metadata(&snapshot), None);
        snapshot.conditions.insert(2, condition(9, None, false));
        snapshot.conditions.insert(3, condition(9, None, false));
        assert_eq!(broker_with_newer_metadata(&snapshot), Some(2));
        snapshot.conditions.insert(1, condition(5, None, false));
        assert_eq!(broker_with_newer_metadata(&snapshot), Some(2));
        snapshot.conditions.insert(1, condition(9, None, false));
        assert_eq!(broker_with_newer_metadata(&snapshot), None);
    }

    #[test]
    fn cluster_health_names_the_full_log_directory() {
        let mut snapshot = snapshot(&[], Vec::new());
        let mut full = condition(9, None, true);
        full.full_log_dirs = vec!["/b".to_owned()];
        snapshot.conditions.insert(2, full);
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        assert_eq!(reasons[0].message, "broker 2 has a full disk: /b");
    }

    #[test]
    fn cluster_health_names_the_full_disk_of_a_fenced_broker_once() {
        let mut snapshot = snapshot(&[3], Vec::new());
        snapshot.conditions.insert(1, condition(9, None, false));
        snapshot.conditions.insert(3, condition(9, None, true));
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        let messages: Vec<_> = reasons.iter().map(|reason| &*reason.message).collect();
        assert_eq!(messages, ["broker 3 is fenced", "broker 3 has a full disk"]);
        assert_eq!(full_disks(&snapshot, &reasons), []);
    }
}
