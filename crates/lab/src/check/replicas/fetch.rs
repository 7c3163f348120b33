//! Reads the batches of one replica with ordinary Fetch requests. Kafka brokers since 2.4 answer them on followers,
//! too.

use bytes::Bytes;
use client::{Admin, Error, Result};
use protocol::Str;
use protocol::frame;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::records::{Batch, BatchHeader, verify_crc};
use rpc::audit::BatchSummary;
use types::{ErrorCode, Offset, PartitionIndex};

/// The last Fetch version that names topics instead of using topic ids. Followers answer from version 11 on.
const VERSION: i16 = 12;
/// Record bytes in one answer. A larger batch comes alone.
const PIECE_BYTES: i32 = 4 << 20;
/// A fetch from tiered storage ends in a storage error if the download takes more than half a second.
const ATTEMPTS_MAX: u32 = 40;

/// One replica of one partition.
#[derive(Debug, Clone)]
pub(super) struct ReplicaFetchClient {
    pub(super) admin: Admin,
    pub(super) broker: i32,
    pub(super) topic: String,
    pub(super) partition: PartitionIndex,
}

/// The replica's log start offset and high watermark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FetchedLogRange {
    pub(super) log_start_offset: Offset,
    pub(super) high_watermark: Offset,
}

/// Fetches the batch at offset 0 from one broker, without a retry. Empty if that batch is not committed yet.
///
/// # Errors
/// The broker does not respond, or responds with an error.
pub async fn fetch_first_batch(
    admin: &Admin,
    broker: i32,
    topic: &str,
    partition: PartitionIndex,
) -> Result<Bytes> {
    let replica = ReplicaFetchClient {
        admin: admin.clone(),
        broker,
        topic: topic.to_owned(),
        partition,
    };
    let records = replica.fetch_once(0, 1).await?.records;
    Ok(records.map(|set| set.to_bytes()).unwrap_or_default())
}

pub(super) fn summary(Batch { header, bytes }: &Batch) -> BatchSummary {
    BatchSummary {
        base_offset: header.base_offset,
        last_offset: header.last_offset(),
        leader_epoch: header.partition_leader_epoch,
        crc: header.crc,
        size_bytes: u32::try_from(bytes.len()).unwrap_or(u32::MAX),
        // The bytes are in memory, so the CRC costs little.
        is_damaged: !verify_crc(bytes),
    }
}

impl ReplicaFetchClient {
    /// The replica's log start offset and high watermark. The request needs an offset within its log.
    pub(super) async fn position(&self, at: Offset) -> Result<FetchedLogRange> {
        let answer = self.fetch(at, 1).await?;
        Ok(FetchedLogRange {
            log_start_offset: answer.log_start_offset,
            high_watermark: answer.high_watermark,
        })
    }

    /// Batches from the one with offset `from` on, as many as one answer holds. None if there are none below the high
    /// watermark.
    pub(super) async fn batches(&self, from: Offset) -> Result<Vec<BatchSummary>> {
        let (batches, _) = self.read(from).await?;
        Ok(batches.iter().map(summary).collect())
    }

    /// As [`batches`](Self::batches), with their contents and the replica's high watermark.
    pub(super) async fn read(&self, from: Offset) -> Result<(Vec<Batch>, Offset)> {
        let answer = self.fetch(from, PIECE_BYTES).await?;
        let malformed = |reason| Error::Malformed {
            what: format!(
                "batch at offset {from} of {}-{}",
                self.topic, self.partition
            ),
            reason,
        };
        if answer.preferred_read_replica >= 0 {
            let other = answer.preferred_read_replica;
            return Err(malformed(format!(
                "the broker redirects to broker {other} instead"
            )));
        }
        let mut rest = answer
            .records
            .map(|records| records.to_bytes())
            .unwrap_or_default();
        let mut batches = Vec::new();
        // The last batch of an answer may be cut off; the next request begins with it.
        while let Ok(header) = BatchHeader::parse(&rest)
            && header.size_in_bytes() <= rest.len()
        {
            let bytes = rest.split_to(header.size_in_bytes());
            batches.push(Batch { header, bytes });
        }
        if batches.is_empty() && !rest.is_empty() {
            return Err(malformed(format!(
                "{} bytes that are not a complete batch",
                rest.len()
            )));
        }
        Ok((batches, answer.high_watermark))
    }

    async fn fetch(&self, offset: Offset, bytes: i32) -> Result<PartitionData> {
        for _ in 1..ATTEMPTS_MAX {
            match self.fetch_once(offset, bytes).await {
                Err(error) if error.code() == Some(ErrorCode::KafkaStorageError) => {}
                result => return result,
            }
        }
        self.fetch_once(offset, bytes).await
    }

    async fn fetch_once(&self, offset: Offset, bytes: i32) -> Result<PartitionData> {
        let what = || {
            format!(
                "fetch {}-{} from broker {}",
                self.topic, self.partition, self.broker
            )
        };
        let request = FetchRequest {
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: bytes,
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic: Str::from(self.topic.as_str()),
                partitions: vec![FetchPartition {
                    partition: self.partition,
                    fetch_offset: offset,
                    partition_max_bytes: bytes,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let answer = self
            .admin
            .raw_bytes(Some(self.broker), &request, VERSION)
            .await?;
        let malformed = |reason: String| Error::Malformed {
            what: what(),
            reason,
        };
        let (_, response) = frame::decode_response::<FetchRequest>(answer, VERSION)
            .map_err(|error| malformed(error.to_string()))?;
        Error::check(response.error_code, None, what)?;
        let topic = response.responses.into_iter().next();
        let partition = topic.and_then(|topic| topic.partitions.into_iter().next());
        let partition = partition
            .ok_or_else(|| malformed("the response does not contain the partition".to_owned()))?;
        Error::check(partition.error_code, None, what)?;
        Ok(partition)
    }
}
