//! One producer's batches on their way to one leader. Requests are encoded once: only producer, sequence number and
//! checksum are written again before each is sent.

use std::collections::VecDeque;

use anyhow::{Context as _, Result, ensure};
use protocol::Str;
use protocol::frame::decode_response;
use protocol::messages::produce::ProduceRequest;
use protocol::records::{BatchHeader, HEADER_LEN, crc32c, next_sequence};
use types::ProducerIdAndEpoch;

use crate::batches::{self, Prepared};
use crate::link::{self, Link};

/// What follows the batch in a request: the empty tagged fields of partition, topic and request.
const TRAILER_BYTES: usize = 3;
/// The position of the checksum in a batch. It covers all that follows it.
const CRC: std::ops::Range<usize> = 17..21;

/// A partition, and the batch that it gets again and again.
#[derive(Debug)]
struct Lane {
    partition: i32,
    batch: Prepared,
    frame: Vec<u8>,
    next_sequence: i32,
}

/// A request in flight.
#[derive(Clone, Copy, Debug)]
struct Sent {
    lane: usize,
    sequence: i32,
}

/// The connection to a leader.
#[derive(Debug)]
pub(super) struct Pipeline {
    link: Link,
    version: i16,
    producer: ProducerIdAndEpoch,
    is_transactional: bool,
    lanes: Vec<Lane>,
    next_lane: usize,
    in_flight: VecDeque<Sent>,
    /// The requests that must be sent again, in order, with their errors.
    refused: Vec<(Sent, i16)>,
    /// The size of all values that were acknowledged.
    pub(super) value_bytes: u64,
}

impl Pipeline {
    pub(super) fn connect(
        address: &str,
        version: i16,
        batches: Vec<(i32, Prepared)>,
    ) -> Result<Self> {
        let lanes = batches.into_iter().map(|(partition, batch)| Lane {
            partition,
            batch,
            frame: Vec::new(),
            next_sequence: 0,
        });
        Ok(Self {
            link: Link::connect(address)?,
            version,
            producer: ProducerIdAndEpoch::NONE,
            is_transactional: false,
            lanes: lanes.collect(),
            next_lane: 0,
            in_flight: VecDeque::new(),
            refused: Vec::new(),
            value_bytes: 0,
        })
    }

    /// Encodes the requests of a producer with this id.
    pub(super) fn encode(&mut self, topic: &str, transactional_id: Option<&Str>) -> Result<()> {
        self.is_transactional = transactional_id.is_some();
        for lane in &mut self.lanes {
            let batches = vec![(lane.partition, lane.batch.bytes.clone())];
            let request = ProduceRequest {
                transactional_id: transactional_id.cloned(),
                ..batches::produce(topic, -1, batches)
            };
            lane.frame = link::frame(&request, self.version)?;
        }
        Ok(())
    }

    /// Sequence numbers begin with 0 in each epoch.
    pub(super) fn set_producer(&mut self, producer: ProducerIdAndEpoch) {
        if std::mem::replace(&mut self.producer, producer) != producer {
            for lane in &mut self.lanes {
                lane.next_sequence = 0;
            }
        }
    }

    pub(super) fn partitions(&self) -> impl ExactSizeIterator<Item = i32> {
        self.lanes.iter().map(|lane| lane.partition)
    }

    /// Sends a batch to the next partition.
    pub(super) fn send(&mut self) -> Result<()> {
        let lane = self.next_lane;
        self.next_lane = (lane + 1) % self.lanes.len();
        let sequence = self.lanes[lane].next_sequence;
        let header = self.write(Sent { lane, sequence })?;
        self.lanes[lane].next_sequence = next_sequence(header.last_sequence());
        Ok(())
    }

    /// Takes answers until at most `left` requests are in flight. Returns the error of the first batch that waits to be
    /// sent again: those behind it may have been refused only for being out of order.
    pub(super) fn settle(&mut self, left: usize) -> Result<Option<i16>> {
        while self.in_flight.len() > left {
            self.take_answer()?;
        }
        Ok(self.refused.first().map(|(_, code)| *code))
    }

    /// Sends the refused batches again.
    pub(super) fn repeat(&mut self) -> Result<()> {
        for (sent, _) in std::mem::take(&mut self.refused) {
            self.write(sent)?;
        }
        Ok(())
    }

    fn write(&mut self, sent: Sent) -> Result<BatchHeader> {
        let lane = &mut self.lanes[sent.lane];
        let end = lane.frame.len() - TRAILER_BYTES;
        let batch = &mut lane.frame[end - lane.batch.bytes.len()..end];
        let mut header = BatchHeader::parse(batch)?;
        header.producer_id = self.producer.id;
        header.producer_epoch = self.producer.epoch;
        header.base_sequence = sent.sequence;
        header.set_transactional(self.is_transactional);
        batch[..HEADER_LEN].copy_from_slice(&header.encode());
        let crc = crc32c(&batch[CRC.end..]);
        batch[CRC].copy_from_slice(&crc.to_be_bytes());
        self.link.writer.resend(&mut lane.frame, sent.sequence)?;
        self.in_flight.push_back(sent);
        Ok(header)
    }

    /// Waits for the oldest request's answer.
    fn take_answer(&mut self) -> Result<()> {
        let sent = self.in_flight.pop_front().context("nothing was sent")?;
        let frame = self.link.reader.frame()?;
        let (id, response) = decode_response::<ProduceRequest>(frame, self.version)?;
        ensure!(id == sent.sequence, "answers out of order");
        let topic = response.responses.first();
        let partition = topic.and_then(|topic| topic.partition_responses.first());
        let code = partition
            .context("an answer without a partition")?
            .error_code;
        match code {
            0 => self.value_bytes += self.lanes[sent.lane].batch.value_bytes,
            code => self.refused.push((sent, code)),
        }
        Ok(())
    }
}
