//! Checks of replicas: their number, `min.insync.replicas`, racks, leaders, balance and unfinished moves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::Admin;
use client::admin::ConfigEntry;
use client::metadata::Topic;
use config::topic::FLUSH_MESSAGES;
use inspect::ClusterSnapshot;
use inspect::PartitionHealth;
use inspect::RAUDAL_VERSION;
use tokio::time::timeout;

use super::finding::{DoctorFinding, some};
use crate::cmd::partition::unthrottle;

/// How long the controllers may take to list moves.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

fn factor(topic: &Topic) -> usize {
    let counts = topic.partitions.iter().map(|p| p.replicas.len());
    counts.min().unwrap_or(0)
}

fn topics(snapshot: &ClusterSnapshot) -> impl Iterator<Item = &Topic> {
    snapshot.ordered_topics().into_iter()
}

/// Whether topics lose events with a single broker.
pub(super) fn factors(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "replication factor";
    let brokers = snapshot.cluster.brokers.len();
    if brokers < 2 {
        return vec![DoctorFinding::ok(
            CHECK,
            "the cluster has one broker, so the replication factor is 1",
        )];
    }
    let single = topics(snapshot).filter(|t| !t.is_internal && factor(t) == 1);
    let single: Vec<String> = single.map(|topic| topic.name.to_string()).collect();
    let enough = brokers.min(3);
    let thin = topics(snapshot).filter(|t| t.is_internal && factor(t) < enough);
    let thin: Vec<String> = thin.map(|topic| topic.name.to_string()).collect();
    let mut findings = Vec::new();
    if let Some(first) = single.first() {
        findings.push(DoctorFinding::warn(
            CHECK,
            match single.len() {
                1 => format!(
                    "{first} has replication factor 1: it goes offline when its broker stops"
                ),
                _ => format!(
                    "{} have replication factor 1: each goes offline when its broker stops",
                    some(&single)
                ),
            },
            format!("kcli partition set-replication-factor {first} --to {enough}"),
        ));
    }
    if let Some(first) = thin.first() {
        findings.push(DoctorFinding::warn(
            CHECK,
            format!(
                "{} {} fewer than {enough} replicas: a broker failure can stop consumer groups",
                some(&thin),
                if thin.len() == 1 { "has" } else { "have" }
            ),
            format!("kcli partition set-replication-factor {first} --to {enough}"),
        ));
    }
    if findings.is_empty() {
        findings.push(DoctorFinding::ok(
            CHECK,
            "every topic survives the loss of a broker",
        ));
    }
    findings
}

/// Whether min.insync.replicas fits the number of replicas.
pub(super) fn min_isr(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "min.insync.replicas";
    let of = |topic: &Topic| Some((snapshot.min_isrs.get(&*topic.name).copied()?, factor(topic)));
    let named = |is_meant: &dyn Fn(usize, usize) -> bool| {
        let meant =
            topics(snapshot).filter(|t| of(t).is_some_and(|(min, factor)| is_meant(min, factor)));
        meant
            .map(|topic| topic.name.to_string())
            .collect::<Vec<_>>()
    };
    let stiff = named(&|min, factor| factor >= 2 && min >= factor);
    let loose = named(&|min, factor| factor >= 3 && min == 1);
    let mut findings = Vec::new();
    if let Some(first) = stiff.first() {
        let topic = snapshot.topics.topics.get(first.as_str());
        let replicas = topic.map_or(0, |topic| factor(topic));
        findings.push(DoctorFinding::warn(
            CHECK,
            format!(
                "{} need all their replicas in the ISR: while one is down, writes with acks=all \
                 are rejected",
                some(&stiff)
            ),
            remedy_of_stiff(first, replicas),
        ));
    }
    if let Some(first) = loose.first() {
        findings.push(DoctorFinding::warn(
            CHECK,
            format!(
                "{} have min.insync.replicas=1: an acknowledged record may exist on only one disk",
                some(&loose)
            ),
            format!("kcli config set topic/{first} min.insync.replicas=2"),
        ));
    }
    if findings.is_empty() {
        findings.push(
            match snapshot.min_isrs.is_empty() && !snapshot.topics.topics.is_empty() {
                true => DoctorFinding::unknown(CHECK, "the topic configs could not be read"),
                false => DoctorFinding::ok(
                    CHECK,
                    "min.insync.replicas suits the replication factor of every topic",
                ),
            },
        );
    }
    findings
}

/// The remedy keeps two replicas in sync where possible: with one, acknowledged records may exist on a single disk.
fn remedy_of_stiff(topic: &str, factor: usize) -> String {
    match factor {
        ..3 => format!(
            "add a third replica: kcli partition set-replication-factor {topic} --to 3; or, if \
             one in-sync replica is enough: kcli config set topic/{topic} min.insync.replicas=1"
        ),
        _ => format!(
            "kcli config set topic/{topic} min.insync.replicas={}",
            factor - 1
        ),
    }
}

/// Whether unclean leader election is allowed, which may lose events.
pub(super) async fn unclean(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "unclean elections";
    const KEY: &str = "unclean.leader.election.enable";
    let ok = "unclean leader election is disabled for all topics";
    let warn = |topics: String, first: &str| {
        let message = format!(
            "unclean leader election is enabled for {topics}: acknowledged records can be lost"
        );
        DoctorFinding::warn(
            CHECK,
            message,
            format!("kcli config set topic/{first} {KEY}=false"),
        )
    };
    vec![check_topic_config(admin, snapshot, (CHECK, ok), (KEY, "false"), warn).await]
}

/// Lists the topics that opt out of durability. In Kafka, that is the default.
pub(super) async fn durability(admin: &Admin, snapshot: &ClusterSnapshot) -> Option<DoctorFinding> {
    const CHECK: &str = "durability";
    let versions = admin.api_versions(None).await;
    if versions.is_ok_and(|versions| !versions.finalized_features.contains_key(RAUDAL_VERSION)) {
        return None;
    }
    let ok = "all topics sync records before they acknowledge them";
    let warn = |topics: String, first: &str| {
        let message = format!(
            "{FLUSH_MESSAGES} is above 1 for {topics}: a power failure of all replicas loses acknowledged records"
        );
        DoctorFinding::warn(
            CHECK,
            message,
            format!("kcli config set topic/{first} {FLUSH_MESSAGES}=1"),
        )
    };
    Some(check_topic_config(admin, snapshot, (CHECK, ok), (FLUSH_MESSAGES, "1"), warn).await)
}

/// Checks that every topic has the safe value of a key. `warn` gets the list of the others, and the first of them.
async fn check_topic_config(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    (check, ok): (&'static str, &'static str),
    (key, safe_value): (&str, &str),
    warn: impl FnOnce(String, &str) -> DoctorFinding,
) -> DoctorFinding {
    let names: Vec<String> = topics(snapshot)
        .map(|topic| topic.name.to_string())
        .collect();
    let Ok(configs) = admin.topic_configs(&names, &[key]).await else {
        return DoctorFinding::unknown(check, "the topic configs could not be read");
    };
    let unseen_count = configs
        .iter()
        .filter(|(_, configs)| configs.is_err())
        .count();
    let is_unsafe = |entry: &ConfigEntry| {
        entry.name == key
            && entry
                .value
                .as_deref()
                .is_some_and(|value| value != safe_value)
    };
    let unsafe_topics: Vec<String> = configs
        .into_iter()
        .filter_map(|(name, configs)| configs.ok()?.iter().any(is_unsafe).then_some(name))
        .collect();
    match unsafe_topics.first() {
        None if unseen_count > 0 => DoctorFinding::unknown(
            check,
            format!("the configs of {unseen_count} topics could not be read"),
        ),
        None => DoctorFinding::ok(check, ok),
        Some(first) => warn(some(&unsafe_topics), first),
    }
}

/// Whether a partition has all its replicas on one rack.
pub(super) fn racks(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "rack spread";
    let brokers = snapshot.cluster.brokers.iter();
    let racks: BTreeMap<i32, &str> = brokers
        .filter_map(|b| Some((b.broker.id, b.broker.rack.as_deref()?)))
        .collect();
    let all: BTreeSet<&str> = racks.values().copied().collect();
    if all.len() < 2 {
        return vec![DoctorFinding::ok(CHECK, "the cluster has at most one rack")];
    }
    let is_crowded = |replicas: &[i32]| {
        let used: BTreeSet<_> = replicas.iter().map(|id| racks.get(id)).collect();
        replicas.len() > 1 && used.len() == 1 && !used.contains(&None)
    };
    let partitions = snapshot.partitions();
    let crowded = partitions
        .iter()
        .filter(|(_, p, _)| is_crowded(&p.replicas));
    let crowded: Vec<String> = crowded
        .map(|(topic, p, _)| format!("{topic}/{}", p.index))
        .collect();
    vec![match crowded.is_empty() {
        true => DoctorFinding::ok(CHECK, "no rack holds all replicas of a partition"),
        false => DoctorFinding::warn(
            CHECK,
            format!("all replicas of {} are on one rack", some(&crowded)),
            "kcli partition rebalance",
        ),
    }]
}

/// Whether partitions are led by their preferred leaders.
pub(super) fn leaders(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "preferred leaders";
    /// The default of Kafka's leader.imbalance.per.broker.percentage.
    const PERCENT_MAX: usize = 10;
    let partitions = snapshot.partitions();
    let led: Vec<_> = partitions
        .iter()
        .filter(|(_, _, state)| *state != PartitionHealth::Offline)
        .collect();
    let strayed = led
        .iter()
        .filter(|(_, p, _)| p.replicas.first() != Some(&p.leader))
        .count();
    vec![match strayed * 100 > led.len() * PERCENT_MAX {
        false => DoctorFinding::ok(
            CHECK,
            format!("{} of {} partitions", led.len() - strayed, led.len()),
        ),
        true => DoctorFinding::warn(
            CHECK,
            format!(
                "{strayed} of {} partitions are not led by their preferred replica",
                led.len()
            ),
            "kcli partition elect-preferred",
        ),
    }]
}

/// Whether brokers have about the same number of replicas.
pub(super) fn spread(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "replica spread";
    let mut counts: BTreeMap<i32, usize> = snapshot.up().into_iter().map(|id| (id, 0)).collect();
    for (_, partition, _) in snapshot.partitions() {
        for id in &partition.replicas {
            counts.entry(*id).and_modify(|count| *count += 1);
        }
    }
    let most = counts.iter().max_by_key(|(_, count)| **count);
    let least = counts.iter().min_by_key(|(_, count)| **count);
    let (Some((full, most)), Some((empty, least))) = (most, least) else {
        return vec![DoctorFinding::unknown(CHECK, "no broker is up")];
    };
    // Uneven: a third more than the broker with the fewest, and by more than a few.
    let is_uneven = most.saturating_sub(*least) > (*most / 3).max(2);
    vec![match is_uneven {
        false => DoctorFinding::ok(CHECK, format!("{least} to {most} replicas on each broker")),
        true => DoctorFinding::warn(
            CHECK,
            format!("broker {full} has {most} replicas, broker {empty} has {least}"),
            "kcli partition rebalance --plan",
        ),
    }]
}

/// Whether moves are unfinished or have left throttles behind.
pub(super) async fn moves(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "moves";
    const THROTTLES: &str = "throttles";
    let unanswered = || {
        vec![DoctorFinding::unknown(
            CHECK,
            "the controllers do not respond",
        )]
    };
    if snapshot.lacks_quorum() {
        return unanswered();
    }
    let moving = match timeout(ANSWER_WITHIN, admin.list_reassignments(None)).await {
        Ok(Ok(moving)) => moving,
        Ok(Err(error)) => return vec![DoctorFinding::unknown(CHECK, error.to_string())],
        Err(_elapsed) => return unanswered(),
    };
    let names = moving
        .iter()
        .map(|m| format!("{}/{}", m.partition.topic, m.partition.partition));
    let names: Vec<String> = names.collect();
    let mut findings = vec![match names.is_empty() {
        true => DoctorFinding::ok(CHECK, "no reassignment is in progress"),
        false => DoctorFinding::warn(
            CHECK,
            format!("reassignment in progress: {}", some(&names)),
            "kcli partition status; to stop them: kcli partition cancel --all",
        ),
    }];
    findings.push(match unthrottle::ActiveThrottles::snapshot(admin).await {
        Err(failure) => DoctorFinding::unknown(THROTTLES, failure.message),
        Ok(found) if found.is_empty() => {
            DoctorFinding::ok(THROTTLES, "no replication throttle is set")
        }
        Ok(found) => {
            let what = format!(
                "{} brokers and {} topics throttle replication",
                found.brokers.len(),
                found.topics.len()
            );
            match names.is_empty() {
                true => DoctorFinding::warn(
                    THROTTLES,
                    format!("{what}, although no reassignment is in progress"),
                    "kcli partition unthrottle",
                ),
                false => DoctorFinding::ok(
                    THROTTLES,
                    format!("{what}, for the reassignments in progress"),
                ),
            }
        }
    });
    findings
}
