//! The file `known-aborts`, which vouches for the `.txnindex` files: see [`aborts`](super::aborts).
//!
//! ```text
//!  | crc 4 | version 2 = 0 | complete from 8 | complete to 8 | segment 20 | segment 20 | …
//!          `---------------------- CRC-32C covers ----------------------
//!  segment: base offset 8, number of entries 8, their checksum 4
//! ```

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Buf, BufMut};
use protocol::records::crc32c;
use types::Offset;

use crate::segment::abort_index::AbortIndexDigest;

pub(super) const NAME: &str = "known-aborts";
const VERSION: i16 = 0;

/// The contents of `known-aborts`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KnownAborts {
    /// Every abort with its marker in this range has its entry.
    pub(super) complete: Range<Offset>,
    /// The entries with markers below the end of that range, by base offset. Segments without any are left out.
    pub(super) tallies: BTreeMap<Offset, AbortIndexDigest>,
}

impl KnownAborts {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut body = Vec::new();
        body.put_i16(VERSION);
        body.put_i64(self.complete.start);
        body.put_i64(self.complete.end);
        for (base_offset, tally) in &self.tallies {
            body.put_i64(*base_offset);
            body.put_u64(tally.count);
            body.put_u32(tally.checksum);
        }
        [&crc32c(&body).to_be_bytes()[..], &body].concat()
    }

    /// `None` if the bytes are damaged, or of an unknown version.
    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let crc = bytes.try_get_u32().ok()?;
        if crc != crc32c(bytes) || bytes.try_get_i16().ok()? != VERSION {
            return None;
        }
        let complete = bytes.try_get_i64().ok()?..bytes.try_get_i64().ok()?;
        let mut tallies = BTreeMap::new();
        while bytes.has_remaining() {
            let base_offset = bytes.try_get_i64().ok()?;
            let count = bytes.try_get_u64().ok()?;
            let checksum = bytes.try_get_u32().ok()?;
            tallies.insert(base_offset, AbortIndexDigest { count, checksum });
        }
        Some(Self { complete, tallies })
    }
}
