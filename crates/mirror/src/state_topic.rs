//! Reads the state topics of a flow, once or again and again.

use std::collections::HashMap;

use client::IsolationLevel;
use types::{Offset, Uuid};

use crate::pair::partitions_of;
use crate::range_reader::LogRangeReader;
use crate::records::PositionedRecord;
use crate::{AliasedCluster, Result};

/// How far each partition of a topic has been read.
#[derive(Clone, Debug, Default)]
pub(crate) struct StateTopicCursor {
    ends: HashMap<(Uuid, i32), Offset>,
}

impl StateTopicCursor {
    /// Shows the new records to `see`, partition by partition, and stops at its first error. A partition that was recreated or
    /// has lost records is read from its start. A topic that does not exist has no records.
    pub(crate) async fn read(
        &mut self,
        side: &AliasedCluster,
        name: &str,
        mut see: impl FnMut(PositionedRecord) -> Result<()> + Send,
    ) -> Result<()> {
        let Some(topic) = side.topic(name).await? else {
            return Ok(());
        };
        for partition in partitions_of(&topic) {
            let bounds = side
                .bounds(&partition, IsolationLevel::ReadUncommitted)
                .await?;
            let known = self
                .ends
                .entry((topic.id, partition.partition))
                .or_default();
            let start = if (bounds.start..=bounds.end).contains(known) {
                *known
            } else {
                bounds.start
            };
            let mut records =
                LogRangeReader::committed(side, &partition, start..bounds.end).records();
            while let Some(item) = records.next().await? {
                see(item)?;
            }
            *known = bounds.end;
        }
        Ok(())
    }
}
