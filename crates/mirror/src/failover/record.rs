//! Stops a flow with the record of a failover, and resumes it.

use client::producer::Record;

use crate::failover_watch::{PARTITION, is_recorded};
use crate::journal::StateTopicWriter;
use crate::settings::FlowConfig;
use crate::{AliasedCluster, Result, formats};

/// Records a failover, or withdraws the record.
pub(super) async fn write(flow: &FlowConfig, target: &AliasedCluster, is_set: bool) -> Result<()> {
    let record = Record {
        partition: Some(PARTITION),
        key: Some(formats::failover_key(&flow.source.alias)),
        value: Some(formats::flag(is_set)),
        ..Record::default()
    };
    let writer = StateTopicWriter::new(target, &flow.rules.own_topics.positions)?;
    writer.write_records(vec![record]).await
}

/// Whether a failover has stopped the flow.
///
/// # Errors
/// The target cannot be queried.
pub async fn is_stopped(flow: &FlowConfig) -> Result<bool> {
    is_recorded(flow, &AliasedCluster::connect(&flow.target).await?).await
}

/// Lets a flow that a failover has stopped copy again.
///
/// # Errors
/// The position topic cannot be written.
pub async fn resume(flow: &FlowConfig) -> Result<()> {
    write(flow, &AliasedCluster::connect(&flow.target).await?, false).await
}
