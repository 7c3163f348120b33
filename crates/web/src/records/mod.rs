//! Reads records for pages: finds them, puts them in order, and tells what their bytes are.
//!
//! ```text
//! RecordScan ─▶ RecordDecoder ─▶ RecordSearchFilter ─▶ RecordMerger (a PartitionCursor each) ─▶ RecordView
//!   ▲ TopicTail: a scan of new records, four times a second                     └─▶ PageToken for the next page
//! ```
//!
//! All of it runs on the listener's one thread, so loops over records yield. Nothing here knows HTTP routes.

mod ages;
mod field;
mod filter;
mod merge;
mod one;
mod partition_cursor;
mod record_view;
mod scan;
mod schema_source;
mod start;
mod tail;
mod token;

use std::time::Duration;

use bytes::Bytes;
use client::consumer::{FetchOutcome, SliceRequest};
use client::producer::RecordHeader;
use client::{Client, Error, IsolationLevel};

pub(crate) use ages::timestamps;
pub(crate) use filter::RecordSearchFilter;
pub(crate) use one::read_one;
pub(crate) use partition_cursor::SearchDirection;
pub(crate) use record_view::{DisplayLimits, RecordView};
pub(crate) use scan::{RecordScan, SearchTerms};
pub(crate) use schema_source::{ParsedSchemaCache, UserSchemaSource};
pub(crate) use start::{SearchStart, offsets};
pub(crate) use tail::TopicTail;
pub(crate) use token::PageToken;

/// The most that one batch may decompress to: twice the largest record that the console produces.
const DECOMPRESSED_BYTES_MAX: usize = 32 << 20;
/// Longer than for other requests, since records may be large and come from a disk. Brokers that hang from the start
/// are found sooner, when offsets are listed.
const FETCH_WITHIN: Duration = Duration::from_secs(3);

/// Fetches from a leader, and once more after a disconnect: a broker without a quorum closes older connections at their
/// next fetch, although it serves new ones.
async fn fetch_slices(
    client: &Client,
    leader: i32,
    asked: &[SliceRequest],
    level: IsolationLevel,
    bytes_max: i32,
) -> client::Result<FetchOutcome> {
    let fetch = || Box::pin(client.fetch_once(leader, asked, level, bytes_max));
    match fetch().await {
        Err(Error::Disconnected { .. }) => fetch().await,
        outcome => outcome,
    }
}

/// The bytes of a record's key, value and headers.
pub(crate) fn size_bytes(
    key: &Option<Bytes>,
    value: &Option<Bytes>,
    headers: &[RecordHeader],
) -> usize {
    let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers = headers.iter().map(|it| it.key.len() + length(&it.value));
    length(key) + length(value) + headers.sum::<usize>()
}
