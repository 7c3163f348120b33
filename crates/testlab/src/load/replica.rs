//! Reads one replica with plain Fetch requests. Aborted records are left out here and not by `client`'s consumer, so
//! that a fault of the consumer does not hide one of the broker.

use std::collections::HashSet;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use client::Admin;
use protocol::Str;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::records::{ControlRecord, Outcome, split_batches};
use tokio::time::{Instant, sleep};
use types::{TopicPartition, Uuid};

use super::value::from_bytes;
use crate::history::ObservedRecord;

const FETCH_BYTES: i32 = 4 << 20;
const DECOMPRESSED_BYTES_MAX: usize = 64 << 20;
/// The time limit until a follower knows the high watermark.
const FOLLOWER_WITHIN: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(50);

pub(super) struct ReplicaReader<'a> {
    pub(super) admin: &'a Admin,
    pub(super) topic_id: Uuid,
    pub(super) key: &'a TopicPartition,
    pub(super) replica: i32,
    pub(super) is_read_committed: bool,
}

impl ReplicaReader<'_> {
    /// The records in this range, and the offset that was reached. That is below `to` if the replica gives no more.
    pub(super) async fn read(&self, from: i64, to: i64) -> Result<(Vec<ObservedRecord>, i64)> {
        let what = || format!("{} from broker {}", self.key, self.replica);
        let mut all = Vec::new();
        let mut next = from;
        let mut deadline = Instant::now() + FOLLOWER_WITHIN;
        while next < to && Instant::now() < deadline {
            let data = self.fetch(next).await.with_context(what)?;
            let (records, end) = match data.error_code {
                0 => seen_in(data).with_context(what)?,
                // The follower lags: OFFSET_NOT_AVAILABLE or OFFSET_OUT_OF_RANGE.
                78 | 1 => (Vec::new(), next),
                code => bail!("{}: error {code} at {next}", what()),
            };
            if end <= next {
                sleep(PAUSE).await;
                continue;
            }
            // A batch may start below the requested offset.
            let wanted = next..to;
            all.extend(
                records
                    .iter()
                    .filter(|observed_record| wanted.contains(&observed_record.offset)),
            );
            next = end.min(to);
            deadline = Instant::now() + FOLLOWER_WITHIN;
        }
        Ok((all, next))
    }

    async fn fetch(&self, offset: i64) -> Result<PartitionData> {
        let request = FetchRequest {
            max_wait_ms: 100,
            min_bytes: 1,
            max_bytes: FETCH_BYTES,
            isolation_level: i8::from(self.is_read_committed),
            topics: vec![FetchTopic {
                topic: Str::from(&*self.key.topic),
                topic_id: self.topic_id,
                partitions: vec![FetchPartition {
                    partition: self.key.partition,
                    fetch_offset: offset,
                    current_leader_epoch: -1,
                    last_fetched_epoch: -1,
                    log_start_offset: -1,
                    partition_max_bytes: FETCH_BYTES,
                    ..FetchPartition::default()
                }],
            }],
            ..FetchRequest::default()
        };
        let response = self.admin.raw(Some(self.replica), &request).await?;
        ensure!(
            response.error_code == 0,
            "fetch: error {}",
            response.error_code
        );
        let mut partitions = response
            .responses
            .into_iter()
            .flat_map(|topic| topic.partitions);
        partitions
            .next()
            .context("the response does not contain the partition")
    }
}

/// The records of a response that it does not name as aborted, and the offset behind its last batch.
fn seen_in(data: PartitionData) -> Result<(Vec<ObservedRecord>, i64)> {
    let bytes = data.records.map(|records| records.to_bytes());
    let mut listed = data.aborted_transactions.unwrap_or_default();
    let mut aborting = HashSet::new();
    let (mut all, mut end) = (Vec::new(), 0);
    for batch in split_batches(bytes.unwrap_or_default()) {
        // The last batch of a response may be incomplete.
        let Ok(batch) = batch else { break };
        batch.check_crc()?;
        let header = &batch.header;
        end = header.next_offset();
        let begun = listed.extract_if(.., |aborted| aborted.first_offset < end);
        aborting.extend(begun.map(|aborted| aborted.producer_id));
        if let Some(ControlRecord::EndTxn(marker)) = batch.control_record()?
            && marker.outcome == Outcome::Abort
        {
            aborting.remove(&header.producer_id.0);
        }
        let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id.0);
        if header.is_control() || is_aborted {
            continue;
        }
        for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
            let record = record?;
            all.push(ObservedRecord {
                offset: header.base_offset + i64::from(record.offset_delta),
                epoch: header.partition_leader_epoch.0,
                value: from_bytes(record.value.as_deref()),
            });
        }
    }
    Ok((all, end))
}
