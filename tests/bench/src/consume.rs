//! Load from consumers that read everything from the first offset on, again and again, without parsing records.

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData,
};
use protocol::records::split_batches;
use serde_json::json;
use types::ErrorCode;

use crate::args::Args;
use crate::leaders::TopicLeaders;
use crate::link::{self, Link};
use crate::report;
use crate::window::{Crew, Window};

/// The last version that names topics by name, not by id.
const FETCH_VERSION: i16 = 12;
const RESPONSE_BYTES_MAX: i32 = 50 << 20;

/// The position of a reader in all partitions of one leader.
#[derive(Debug)]
pub(crate) struct Reader {
    link: Link,
    topic: String,
    /// Partitions with their next offset.
    at: Vec<(i32, i64)>,
    partition_bytes_max: i32,
    max_wait_ms: i32,
}

impl Reader {
    pub(crate) fn new(
        address: &str,
        topic: &str,
        partitions: &[i32],
        partition_bytes_max: i32,
        max_wait_ms: i32,
    ) -> Result<Self> {
        Ok(Self {
            link: Link::connect(address)?,
            topic: topic.to_owned(),
            at: partitions.iter().map(|index| (*index, 0)).collect(),
            partition_bytes_max,
            max_wait_ms,
        })
    }

    /// Sends a fetch and waits for the response.
    pub(crate) fn fetch(&mut self) -> Result<FetchResponse> {
        let response = self.link.call(&self.request(), FETCH_VERSION)?;
        let code = ErrorCode::from_wire(response.error_code);
        ensure!(response.error_code == 0, "fetch: {code:?}");
        Ok(response)
    }

    /// Sends a fetch whose response is never read.
    pub(crate) fn fetch_and_pause(&mut self) -> Result<()> {
        let mut frame = link::frame(&self.request(), FETCH_VERSION)?;
        self.link.writer.resend(&mut frame, 1)
    }

    fn request(&self) -> FetchRequest {
        let partitions = self.at.iter().map(|(partition, offset)| FetchPartition {
            partition: *partition,
            fetch_offset: *offset,
            current_leader_epoch: -1,
            partition_max_bytes: self.partition_bytes_max,
            ..FetchPartition::default()
        });
        FetchRequest {
            replica_id: -1,
            max_wait_ms: self.max_wait_ms,
            min_bytes: 1,
            max_bytes: RESPONSE_BYTES_MAX,
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic: self.topic.as_str().into(),
                partitions: partitions.collect(),
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        }
    }

    /// Advances a partition and moves it to the end, so that each partition is the first of a response at times.
    pub(crate) fn advance(&mut self, partition: i32, next_offset: i64) {
        let place = self.at.iter().position(|(index, _)| *index == partition);
        if let Some(place) = place {
            let (index, _) = self.at.remove(place);
            self.at.push((index, next_offset));
        }
    }
}

/// The record set of one partition in a response.
pub(crate) fn records(partition: &PartitionData) -> Result<Bytes> {
    let code = ErrorCode::from_wire(partition.error_code);
    let index = partition.partition_index;
    ensure!(partition.error_code == 0, "partition {index}: {code:?}");
    Ok(partition
        .records
        .as_ref()
        .map_or_else(Bytes::new, |records| records.to_bytes()))
}

/// `--topic --bootstrap --size` (of a value, to compute the payload) `--partition-bytes --once` (1: ends when all
/// records have been read)
pub(crate) fn run(args: &Args) -> Result<()> {
    let topic = args.text("topic")?;
    let topic_leaders = TopicLeaders::fetch(args.text("bootstrap")?, topic)?;
    let bytes_max = args.number("partition-bytes", 1 << 20)?;
    let record_bytes: u64 = args.number("size", 1024)?;
    let is_once = args.number("once", 0)? != 0;
    let window = Window::new();
    let mut crew = Crew::new();
    for (address, partitions) in &topic_leaders.leaders {
        let reader = Reader::new(address, topic, partitions, bytes_max, 500)?;
        let window = window.clone();
        crew.hire(move || {
            let read = if is_once {
                read_once
            } else {
                read_again_and_again
            };
            Ok((read(reader, &window)?, window.now()))
        });
    }
    let (results, mut took) = crew.run(&window, args)?;
    let (counts, ends): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    if is_once {
        // The crew notices the end of its threads too late for a short run.
        took = ends.into_iter().max().unwrap_or(took);
    }
    let records: u64 = counts.iter().map(|(records, _)| records).sum();
    let wire_bytes: u64 = counts.iter().map(|(_, bytes)| bytes).sum();
    report::result(&json!({
        "secs": took.as_secs_f64(), "records": records, "bytes": records * record_bytes,
        "wire_bytes": wire_bytes,
    }))
}

/// The number of records and bytes in batches that arrived inside the window.
pub(crate) fn read_again_and_again(mut reader: Reader, window: &Window) -> Result<(u64, u64)> {
    let (mut record_count, mut byte_count) = (0, 0);
    while !window.is_over() {
        let response = reader.fetch()?;
        let is_measuring = window.is_measuring();
        for partition in response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            let bytes = records(partition)?;
            let size = bytes.len() as u64;
            let (count, next_offset) = outline(bytes)?;
            if is_measuring {
                record_count += count;
                byte_count += size;
            }
            let is_end = next_offset.is_none_or(|next| next >= partition.high_watermark);
            let next_offset = next_offset.filter(|_| !is_end).unwrap_or(0);
            reader.advance(partition.partition_index, next_offset);
        }
    }
    Ok((record_count, byte_count))
}

/// The number of records and bytes up to the high watermarks. Responses may be empty while tiered records are downloaded.
fn read_once(mut reader: Reader, window: &Window) -> Result<(u64, u64)> {
    let (mut record_count, mut byte_count) = (0, 0);
    while !reader.at.is_empty() {
        ensure!(!window.is_over(), "time is up at {:?}", reader.at);
        let topics = reader.fetch()?.responses;
        for partition in topics.iter().flat_map(|topic| &topic.partitions) {
            let (index, bytes) = (partition.partition_index, records(partition)?);
            byte_count += bytes.len() as u64;
            let (count, next_offset) = outline(bytes)?;
            record_count += count;
            if let Some(next_offset) = next_offset {
                reader.advance(index, next_offset);
            }
            reader
                .at
                .retain(|at| *at != (index, partition.high_watermark));
        }
    }
    Ok((record_count, byte_count))
}

/// The number of records and the next offset, from the batch headers only.
fn outline(bytes: Bytes) -> Result<(u64, Option<i64>)> {
    let (mut count, mut next_offset) = (0, None);
    for batch in split_batches(bytes) {
        // The last batch may be incomplete.
        let Ok(batch) = batch else { break };
        count += u64::try_from(batch.header.record_count).context("a count of records")?;
        next_offset = Some(batch.header.next_offset());
    }
    Ok((count, next_offset))
}
