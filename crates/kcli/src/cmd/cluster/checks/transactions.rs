//! Whether a transaction hangs.

use client::{Admin, Error};
use inspect::ClusterSnapshot;
use inspect::transactions::{OpenTransactionSearch, TIMEOUT_MAX};
use tokio::time::{Duration, timeout};
use types::{TimestampMs, TopicPartition};

use super::finding::{DoctorFinding, some};

const CHECK: &str = "transactions";
/// A broker that hangs must not hold up the other findings.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// A hanging transaction stops `read_committed` consumers and compaction, and no error tells of it.
pub(super) async fn hanging(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    now_ms: TimestampMs,
) -> Vec<DoctorFinding> {
    let (led, offline): (Vec<_>, Vec<_>) = snapshot
        .partitions()
        .into_iter()
        .partition(|(_, partition, _)| partition.has_leader());
    let offline_count = offline.len();
    let partitions: Vec<_> = led
        .into_iter()
        .map(|(topic, it, _)| TopicPartition::new(topic, it.index))
        .collect();
    let search = OpenTransactionSearch {
        partitions: &partitions,
        node_id: None,
        timeout_max: TIMEOUT_MAX,
        now_ms,
    };
    let found = match timeout(ANSWER_WITHIN, search.run(admin)).await {
        Ok(Ok(found)) => found,
        Ok(Err(Error::Unsupported { .. })) => {
            return vec![DoctorFinding::ok(
                CHECK,
                "the brokers are too old to describe transactions",
            )];
        }
        Ok(Err(error)) => return vec![DoctorFinding::unknown(CHECK, error.to_string())],
        Err(_elapsed) => {
            let text = format!("no response within {} s", ANSWER_WITHIN.as_secs());
            return vec![DoctorFinding::unknown(CHECK, text)];
        }
    };
    let hanging = found.all.iter().filter(|it| it.is_hanging());
    let mut places: Vec<_> = hanging.map(|it| it.partition.to_string()).collect();
    places.dedup();
    let failed = found.failed.first().map(ToString::to_string);
    let unknown = failed.or_else(|| found.unknown_summary()).or_else(|| {
        (offline_count > 0)
            .then(|| format!("offline partitions that were not checked: {offline_count}"))
    });
    vec![match unknown {
        _ if !places.is_empty() => DoctorFinding::bad(
            CHECK,
            format!(
                "hanging transaction in {}: read_committed consumers are blocked there",
                some(&places)
            ),
            "see `kcli txn producers --hanging`, then: kcli txn abort --hanging",
        ),
        Some(reason) => DoctorFinding::unknown(CHECK, reason),
        None => DoctorFinding::ok(CHECK, "no hanging transactions"),
    }]
}
