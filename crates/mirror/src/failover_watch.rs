//! Watches for the record of a failover without the source. It keeps the flow stopped, because a source that returns has
//! records and offsets that are older than what applications have written to the target since.

use std::time::Duration;

use client::IsolationLevel;
use parking_lot::Mutex;
use tokio::time::sleep;
use types::{Offset, TopicPartition, Uuid};

use crate::range_reader::LogRangeReader;
use crate::settings::{FlowConfig, FlowPolicy, FlowPurpose};
use crate::{AliasedCluster, ClusterPair, Error, Result, formats};

/// MirrorMaker 2 creates the position topic with many partitions, and only this one has to be watched.
pub(crate) const PARTITION: i32 = 0;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Follows the position topic of one flow.
#[derive(Debug, Default)]
pub(crate) struct FailoverWatch {
    /// The next read continues here.
    last: Mutex<Option<PositionTopicRead>>,
}

#[derive(Clone, Copy, Debug)]
struct PositionTopicRead {
    topic_id: Uuid,
    end: Offset,
    is_recorded: bool,
}

impl FailoverWatch {
    /// Fails if a failover was recorded before this call.
    pub(crate) async fn require_none(&self, pair: &ClusterPair) -> Result<()> {
        let (alias, rules) = (&pair.source.alias, &*pair.rules);
        if Box::pin(self.is_recorded(&pair.target, alias, rules)).await? {
            return Err(stopped(alias, &pair.target.alias));
        }
        Ok(())
    }

    /// Returns when a failover is recorded.
    pub(crate) async fn wait(&self, pair: &ClusterPair) -> Error {
        let (alias, rules) = (&pair.source.alias, &*pair.rules);
        loop {
            sleep(POLL_INTERVAL).await;
            if let Ok(true) = Box::pin(self.is_recorded(&pair.target, alias, rules)).await {
                return stopped(alias, &pair.target.alias);
            }
        }
    }

    async fn is_recorded(
        &self,
        target: &AliasedCluster,
        source_alias: &str,
        rules: &FlowPolicy,
    ) -> Result<bool> {
        if rules.purpose == FlowPurpose::Migration {
            return Ok(false);
        }
        let (last, name) = (*self.last.lock(), rules.own_topics.positions.as_str());
        let Some(topic) = target.topic(name).await? else {
            return Ok(false);
        };
        let partition = TopicPartition::new(name, PARTITION);
        let bounds = target.bounds(&partition, IsolationLevel::ReadUncommitted);
        let bounds = bounds.await?;
        let earlier = last.filter(|read| read.topic_id == topic.id && read.end <= bounds.end);
        let (start, mut is_recorded) =
            earlier.map_or((bounds.start, false), |read| (read.end, read.is_recorded));
        let key = formats::failover_key(source_alias);
        let mut records =
            LogRangeReader::committed(target, &partition, start..bounds.end).records();
        while let Some(item) = records.next().await? {
            if item.record.key.as_ref() == Some(&key) {
                is_recorded = formats::is_flag_set(&item.record.value.unwrap_or_default());
            }
        }
        *self.last.lock() = Some(PositionTopicRead {
            topic_id: topic.id,
            end: bounds.end,
            is_recorded,
        });
        Ok(is_recorded)
    }
}

/// Why a flow with a recorded failover copies nothing.
pub(crate) fn stopped(source_alias: &str, target_alias: &str) -> Error {
    Error::State(format!(
        "{source_alias}->{target_alias} is stopped since a failover without {source_alias}; to copy again, run \
         `kcli mirror resume`"
    ))
}

pub(crate) async fn is_recorded(flow: &FlowConfig, target: &AliasedCluster) -> Result<bool> {
    let watch = FailoverWatch::default();
    Box::pin(watch.is_recorded(target, &flow.source.alias, &flow.rules)).await
}
