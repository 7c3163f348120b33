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
    let led = snapshot
        .partitions()
        .into_iter()
        .filter(|(_, it, _)| it.has_leader());
    let partitions: Vec<_> = led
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
    vec![match found.failed.first() {
        _ if !places.is_empty() => DoctorFinding::bad(
            CHECK,
            format!(
                "hanging transaction in {}: read_committed consumers are blocked there",
                some(&places)
            ),
            "see `kcli txn producers --hanging`, then: kcli txn abort --hanging",
        ),
        Some(error) => DoctorFinding::unknown(CHECK, error.to_string()),
        None => DoctorFinding::ok(CHECK, "no hanging transactions"),
    }]
}
