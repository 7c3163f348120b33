//! Checks of brokers: advertised addresses, versions, racks, free disk space, TLS files, forgotten draining.

use std::net::IpAddr;
use std::time::Duration;

use client::Admin;
use futures_util::future::join_all;
use inspect::{BrokerCondition, ClusterHealth, ClusterSnapshot};
use types::is_public_address;

use super::finding::{DoctorFinding, some};

/// How long connecting to a broker may take.
const REACHED_WITHIN: Duration = Duration::from_secs(3);

/// Whether this machine can connect to the addresses that brokers advertise.
pub(super) async fn listeners(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "advertised listeners";
    let up = snapshot.topics.brokers.values();
    let tried = up.map(|broker| async {
        let probe = admin.client().probe(&broker.address);
        let why = match tokio::time::timeout(REACHED_WITHIN, probe).await {
            Ok(Ok(_)) => return None,
            Ok(Err(attempt)) => attempt.reason,
            Err(_elapsed) => "no response".to_owned(),
        };
        Some(format!("broker {} at {}: {why}", broker.id, broker.address))
    });
    let broken: Vec<String> = join_all(tried).await.into_iter().flatten().collect();
    let mut findings = match broken.is_empty() {
        true => vec![DoctorFinding::ok(
            CHECK,
            "every broker is reachable from this machine",
        )],
        false => vec![DoctorFinding::bad(
            CHECK,
            some(&broken),
            "start the broker if it is down; otherwise set advertised.listeners to addresses that \
             clients can reach, and test them with `kcli debug listeners`",
        )],
    };
    let is_public = |host: &str| host.parse::<IpAddr>().is_ok_and(is_public_address);
    let public = snapshot
        .topics
        .brokers
        .values()
        .filter(|b| is_public(&b.address.host));
    let public: Vec<String> = public
        .map(|b| format!("broker {} at {}", b.id, b.address))
        .collect();
    if !public.is_empty() {
        findings.push(DoctorFinding::warn(
            "plain text",
            format!(
                "unencrypted listeners on public addresses: {}",
                some(&public)
            ),
            "enable TLS, or restrict access with a firewall",
        ));
    }
    findings
}

/// Whether all brokers run the same software, judged by the API versions they support.
pub(super) async fn versions(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "versions";
    let asked = snapshot.up().into_iter().map(|id| async move {
        let versions = tokio::time::timeout(REACHED_WITHIN, admin.api_versions(Some(id))).await;
        let versions = versions.ok()?.ok()?;
        Some((
            id,
            format!("{:?} {:?}", versions.ranges, versions.supported_features),
        ))
    });
    let said: Vec<(i32, String)> = join_all(asked).await.into_iter().flatten().collect();
    let Some((first, example)) = said.first() else {
        return vec![DoctorFinding::unknown(
            CHECK,
            "no broker reported its API versions",
        )];
    };
    let others = said.iter().filter(|(_, versions)| versions != example);
    let others: Vec<String> = others.map(|(id, _)| id.to_string()).collect();
    let silent_count = snapshot.up().len() - said.len();
    vec![match others.is_empty() {
        true if silent_count == 1 => {
            DoctorFinding::unknown(CHECK, "one broker did not report its API versions")
        }
        true if silent_count > 1 => DoctorFinding::unknown(
            CHECK,
            format!("{silent_count} brokers did not report their API versions"),
        ),
        true => DoctorFinding::ok(CHECK, "all brokers support the same API versions"),
        false => DoctorFinding::warn(
            CHECK,
            format!(
                "brokers {} support different API versions than broker {first}",
                some(&others)
            ),
            "finish the rolling upgrade, so that all brokers run the same version",
        ),
    }]
}

/// Whether all brokers have `broker.rack` set.
pub(super) fn racks(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "racks";
    let all = &snapshot.cluster.brokers;
    let without = all.iter().filter(|b| b.broker.rack.is_none());
    let without: Vec<String> = without.map(|b| b.broker.id.to_string()).collect();
    vec![match without.len() {
        0 => DoctorFinding::ok(CHECK, "every broker has a rack"),
        n if n == all.len() => DoctorFinding::ok(CHECK, "no broker has a rack"),
        _ => DoctorFinding::warn(
            CHECK,
            format!("brokers {} have no rack, but the others do", some(&without)),
            "set broker.rack on every broker, or replicas are not spread across racks",
        ),
    }]
}

/// Whether the disks have free space.
pub(super) fn disks(snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "disk space";
    /// Percentage of a disk that should be free.
    const FREE_MIN: i64 = 15;
    let mut tight = Vec::new();
    let mut is_known = false;
    for (id, dirs) in &snapshot.log_dirs {
        for dir in dirs.iter().flatten() {
            let (Some(total), Some(free)) = (dir.total_bytes, dir.usable_bytes) else {
                continue;
            };
            is_known = true;
            if let Some(percent) = free.saturating_mul(100).checked_div(total)
                && percent < FREE_MIN
            {
                tight.push(format!("broker {id} {} ({percent} % free)", dir.path));
            }
        }
    }
    vec![match (is_known, tight.is_empty()) {
        (false, _) => DoctorFinding::unknown(CHECK, "no broker reported the size of its disks"),
        (true, true) => DoctorFinding::ok(CHECK, "all disks have enough free space"),
        (true, false) => DoctorFinding::warn(
            CHECK,
            some(&tight),
            "reduce retention.ms or retention.bytes, or add brokers and run `kcli partition \
             rebalance`",
        ),
    }]
}

/// Whether a broker still drains, perhaps forgotten after maintenance.
pub(super) async fn draining(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    const CHECK: &str = "drained brokers";
    let drains = inspect::brokers::draining(admin, &snapshot.cluster).await;
    let drains = drains.iter().filter(|(_, drains)| **drains);
    let drains: Vec<String> = drains.map(|(id, _)| id.to_string()).collect();
    vec![match drains.first() {
        None => DoctorFinding::ok(CHECK, "no broker is draining"),
        Some(first) => DoctorFinding::warn(
            CHECK,
            match drains.len() {
                1 => format!("broker {first} is draining, so it leads no partitions"),
                _ => format!(
                    "brokers {} are draining, so they lead no partitions",
                    some(&drains)
                ),
            },
            format!("when maintenance is finished: kcli broker resume {first}"),
        ),
    }]
}

/// The certificates and CRL files that need to be replaced. Brokers report nothing about the others.
pub(super) fn tls_files(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<DoctorFinding> {
    let warnings = ClusterHealth::of(snapshot, now_ms).warnings.into_iter();
    warnings
        .filter(|warning| warning.code == BrokerCondition::TLS_HEALTH_CODE)
        .map(|warning| {
            DoctorFinding::warn(
                "TLS files",
                warning.message,
                warning.remedy.unwrap_or_default(),
            )
        })
        .collect()
}
