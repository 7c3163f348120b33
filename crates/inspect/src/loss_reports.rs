//! Requests one broker's report of lost records.

use std::time::Duration;

use client::Admin;
use client::admin::AskError;
use client::metadata::Broker;
use rpc::audit::{DataLossReport, MissingRecords, PartitionId};
use serde::Deserialize;
use tokio::time::timeout;
use types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::audit::audit_service;
use crate::timeline;
use crate::unchecked::UncheckedReport;

const SUBJECT: &str = "data loss";
const CONTENTS: &str = "lost records and unusable logs";

/// The report, which is empty for Apache Kafka.
pub(crate) async fn of_broker(
    admin: &Admin,
    broker: &Broker,
    within: Duration,
) -> Result<DataLossReport, UncheckedReport> {
    let unchecked = |why: String| UncheckedReport::new(broker.id, CONTENTS, why);
    let request = admin.ask::<Response>(broker.id, SUBJECT, &());
    match timeline::within(within, broker.id, request).await {
        Ok(response) => (response.into_report())
            .ok_or_else(|| unchecked("its response has a malformed topic ID".to_owned())),
        Err(AskError::NotRaudal { .. }) => Ok(DataLossReport::default()),
        Err(AskError::Failed(error)) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
            of_former_release(admin, broker, within).await
        }
        Err(error) => Err(unchecked(error.to_string())),
    }
}

/// Version 0.5.0 has the report only in its audit service.
async fn of_former_release(
    admin: &Admin,
    broker: &Broker,
    within: Duration,
) -> Result<DataLossReport, UncheckedReport> {
    let service = audit_service(admin.client(), &broker.address);
    let cause = match timeout(within, service.data_loss(within)).await {
        Ok(Ok(report)) => return Ok(report),
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    let why = format!(
        "before version 0.6.0, this needs ClusterAction or, without an authorizer, the inter-broker listener ({cause})"
    );
    Err(UncheckedReport {
        needs_upgrade: true,
        ..UncheckedReport::new(broker.id, CONTENTS, why)
    })
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response {
    missing: Vec<ReportedRecords>,
    /// Each with the leader epoch of its last record.
    discarded: Vec<(ReportedRecords, i32)>,
    offline: Vec<ReportedPartition>,
    recovery_blockers: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ReportedRecords {
    partition: ReportedPartition,
    from_offset: Offset,
    end_offset: Offset,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ReportedPartition {
    topic_id: String,
    index: PartitionIndex,
}

impl Response {
    fn into_report(self) -> Option<DataLossReport> {
        let partition = |reported: &ReportedPartition| {
            Some(PartitionId {
                topic_id: TopicId(reported.topic_id.parse().ok()?),
                partition: reported.index,
            })
        };
        let records = |reported: &ReportedRecords| {
            Some(MissingRecords {
                partition: partition(&reported.partition)?,
                from_offset: reported.from_offset,
                end_offset: reported.end_offset,
            })
        };
        let discarded = self.discarded.iter();
        let discarded =
            discarded.map(|(range, epoch)| Some((records(range)?, LeaderEpoch(*epoch))));
        Some(DataLossReport {
            missing: self.missing.iter().map(records).collect::<Option<_>>()?,
            discarded: discarded.collect::<Option<_>>()?,
            offline: self.offline.iter().map(partition).collect::<Option<_>>()?,
            recovery_blockers: self.recovery_blockers,
        })
    }
}
