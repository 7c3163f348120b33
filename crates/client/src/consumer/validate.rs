//! Checks after a change of leader whether the records read are still in the log (KIP-320).
//!
//! ```text
//! new leader's epoch ─▶ OffsetForLeaderEpoch: the end of the last record's epoch
//!                         ├─ at or after the position ─▶ go on
//!                         └─ before it: truncated     ─▶ go on from there
//! ```
//!
//! Records that were read are truncated only after an unclean election, but then the old offset would silently point
//! to other records.

use protocol::ApiKey;
use protocol::Str;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use tokio::time::Instant;
use types::{Offset, TopicPartition};

use super::events::ConsumerEvent;
use super::{Consumer, FetchPosition, PartitionFetchState};
use crate::metadata::Partition;
use crate::{Client, Error, Result};

/// Kafka's replica id of consumers.
const CONSUMER: i32 = -1;

impl PartitionFetchState {
    /// Whether a leader of this epoch must confirm the position before the next fetch.
    pub(super) fn must_be_validated(&self, leader_epoch: i32) -> bool {
        self.fetched_epoch >= 0
            && leader_epoch > self.fetched_epoch
            && leader_epoch > self.validated_epoch
    }
}

impl Consumer {
    /// Sends `OffsetForLeaderEpoch` to the partition's leader.
    pub(super) fn validate(&mut self, partition: TopicPartition, node_id: i32, leader_epoch: i32) {
        let request_id = self.reading.next_request_id();
        let Some(position) = self.reading.positions.get_mut(&partition) else {
            return;
        };
        position.validation = Some((leader_epoch, Instant::now()));
        position.on_asked(request_id);
        let fetched_epoch = position.fetched_epoch;
        let client = self.client.clone();
        self.events.push(Box::pin(async move {
            let asked = (&partition, leader_epoch, fetched_epoch);
            let end = epoch_end(&client, node_id, asked).await.map(|(_, end)| end);
            ConsumerEvent::Validated {
                partition,
                node_id,
                request_id,
                leader_epoch,
                end,
            }
        }));
    }

    pub(super) fn on_validated(
        &mut self,
        partition: TopicPartition,
        (request_id, leader_epoch): (u64, i32),
        end: Result<Offset>,
    ) -> Result<()> {
        let Some(position) = self.reading.answered(&partition, request_id) else {
            return Ok(());
        };
        position.validation = None;
        position.failure = None;
        let (fetch_offset, place) = (position.fetch_offset, position.fetch_position());
        match end {
            // -1: the leader does not know the epoch.
            Ok(end) if end < 0 || end >= fetch_offset => {
                position.validated_epoch = leader_epoch;
                Ok(())
            }
            Ok(end) => self.cut_off(partition, place.moved_to(end)),
            // Brokers before 2.1 lack this version of the request.
            Err(Error::Unsupported { .. }) => {
                position.validated_epoch = leader_epoch;
                Ok(())
            }
            Err(error) if self.client.is_retriable_for_consumer(&error) => {
                tracing::debug!(%partition, %error, "offset validation failed; retrying");
                position.failure = Some(error);
                self.wants_refresh = true;
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Handles truncation: the records after this position are no longer in the log.
    pub(super) fn cut_off(
        &mut self,
        partition: TopicPartition,
        position: FetchPosition,
    ) -> Result<()> {
        let error = Error::CutOff {
            partition: partition.clone(),
            end: position.offset,
        };
        if self.config.reset.is_none() {
            return Err(error);
        }
        tracing::warn!(
            %partition,
            %error,
            "log truncation detected; resuming at the divergent offset"
        );
        self.reading.assign(partition, position);
        Ok(())
    }
}

impl Client {
    /// Asks the partition's leader where the records of a leader epoch end in its log; -1 if it does not know the
    /// epoch. A reader that is further has read records that an unclean election has removed.
    ///
    /// # Errors
    /// The request failed. It is not repeated.
    pub async fn epoch_end(
        &self,
        partition: &TopicPartition,
        leader: &Partition,
        leader_epoch: i32,
    ) -> Result<Offset> {
        let asked = (partition, leader.leader_epoch, leader_epoch);
        Ok(epoch_end(self, leader.leader, asked).await?.1)
    }

    /// As [`Client::epoch_end`], with the epoch that ends there. That is an earlier one if the leader's log has never had
    /// the requested epoch.
    ///
    /// # Errors
    /// The request failed. It is not repeated.
    pub async fn epoch_and_end(
        &self,
        partition: &TopicPartition,
        leader: &Partition,
        leader_epoch: i32,
    ) -> Result<(i32, Offset)> {
        let asked = (partition, leader.leader_epoch, leader_epoch);
        epoch_end(self, leader.leader, asked).await
    }
}

async fn epoch_end(
    client: &Client,
    node_id: i32,
    (key, current_leader_epoch, leader_epoch): (&TopicPartition, i32, i32),
) -> Result<(i32, Offset)> {
    let connection = client.broker(node_id).await?;
    let version = connection.version(ApiKey::OffsetForLeaderEpoch)?;
    let request = OffsetForLeaderEpochRequest {
        replica_id: CONSUMER,
        topics: vec![OffsetForLeaderTopic {
            topic: Str::from(&*key.topic),
            partitions: vec![OffsetForLeaderPartition {
                partition: key.partition,
                current_leader_epoch,
                leader_epoch,
            }],
        }],
    };
    let response = connection.request_version(&request, version).await?;
    let mut answers = response.topics.iter().flat_map(|topic| &topic.partitions);
    let answer = answers.find(|answer| answer.partition == key.partition);
    let what = || format!("end offset of leader epoch {leader_epoch} of {key}");
    let answer = answer.ok_or_else(|| Error::Malformed {
        what: what(),
        reason: "the response does not include the partition".to_owned(),
    })?;
    Error::check(answer.error_code, None, what)?;
    Ok((answer.leader_epoch, answer.end_offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_newer_leader_than_that_of_the_last_record_is_asked_and_once() {
        let mut position = PartitionFetchState::new(FetchPosition::from(7));
        assert!(
            !position.must_be_validated(5),
            "nothing is known of the record"
        );
        position.fetched_epoch = 4;
        assert!(!position.must_be_validated(4));
        assert!(position.must_be_validated(5));
        position.validated_epoch = 5;
        assert!(!position.must_be_validated(5));
        assert!(position.must_be_validated(6));
    }
}
