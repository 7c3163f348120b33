//! `log-summaries`: the [summaries](crate::log::LogStateSummary) of a directory's logs. Raudal's own file; Kafka and older
//! versions ignore it, and it can be removed at any time.
//!
//! ```text
//!  | crc 4 | version 2 = 0 | log | log | …       log: topic, partition 4, summary; topic and summary behind 2 bytes of length
//!          `---- CRC-32C covers -------
//! ```

use std::collections::HashMap;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use protocol::records::crc32c;
use types::TopicPartition;

pub(crate) const NAME: &str = "log-summaries";
const VERSION: i16 = 0;

/// The bytes of each log's summary.
pub(crate) type EncodedSummaries = HashMap<TopicPartition, Bytes>;

pub(crate) fn format(summaries: &EncodedSummaries) -> Vec<u8> {
    let mut body = Vec::new();
    body.put_i16(VERSION);
    for (log, summary) in summaries {
        if let (Ok(name_len), Ok(len)) = (log.topic.len().try_into(), summary.len().try_into()) {
            body.put_u16(name_len);
            body.put_slice(log.topic.as_bytes());
            body.put_i32(log.partition);
            body.put_u16(len);
            body.put_slice(summary);
        }
    }
    [&crc32c(&body).to_be_bytes()[..], &body].concat()
}

/// `None` if the bytes are damaged, or of an unknown version.
pub(crate) fn parse(mut bytes: Bytes) -> Option<EncodedSummaries> {
    if bytes.try_get_u32().ok()? != crc32c(&bytes) || bytes.try_get_i16().ok()? != VERSION {
        return None;
    }
    let mut summaries = EncodedSummaries::new();
    while bytes.has_remaining() {
        let topic = Arc::<str>::from(str::from_utf8(&take_field(&mut bytes)?).ok()?);
        let log = TopicPartition::new(topic, bytes.try_get_i32().ok()?);
        summaries.insert(log, take_field(&mut bytes)?);
    }
    Some(summaries)
}

fn take_field(bytes: &mut Bytes) -> Option<Bytes> {
    let len = usize::from(bytes.try_get_u16().ok()?);
    (len <= bytes.len()).then(|| bytes.split_to(len))
}
