//! The subject `data loss`: the records that this broker lacks or has discarded, and the logs that it cannot use.

use rpc::audit::{AuditSource as _, MissingRecords, PartitionId};
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde_json::{Value, json};
use types::ErrorCode;

use super::{Asking, Refused};
use crate::audit::ReplicaAuditService;

/// Needs the same permission as `DescribeLogDirs`, which also lists the replicas of all topics.
pub(super) async fn answer(asking: Asking) -> Result<Value, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let report = ReplicaAuditService::new(asking.state).data_loss().await;
    let report =
        report.map_err(|error| Refused::new(ErrorCode::KafkaStorageError, error.to_string()))?;
    let discarded = report.discarded.iter();
    let discarded = discarded.map(|(range, last_epoch)| json!([records(range), last_epoch.0]));
    Ok(json!({
        "missing": Vec::from_iter(report.missing.iter().map(records)),
        "discarded": Vec::from_iter(discarded),
        "offline": Vec::from_iter(report.offline.iter().map(partition)),
        "recoveryBlockers": report.recovery_blockers,
    }))
}

fn partition(id: &PartitionId) -> Value {
    json!({ "topicId": id.topic_id.0.to_string(), "index": id.partition })
}

fn records(range: &MissingRecords) -> Value {
    json!({
        "partition": partition(&range.partition),
        "fromOffset": range.from_offset,
        "endOffset": range.end_offset,
    })
}
