//! Checksummed frames, of which the manifest and the journal consist.
//!
//! ```text
//!  file    | magic 8 | salt 8 | frame | frame | …
//!  frame   | length 4 | CRC-32C of the length 4 | chained CRC-32C 4 | payload
//! ```
//!
//! The chained checksum covers the header of the file and all payloads so far. The length has its own checksum, so that a damaged one does not
//! pass for an incomplete write.

use bytes::{Buf, BufMut};
use types::{crc32c, crc32c_append};

const MAGIC: [u8; 8] = *b"RAUDAL\0\x01";
pub(crate) const FILE_HEADER_LEN: usize = 16;
pub(crate) const FRAME_HEADER_LEN: usize = 12;

/// The end of a file's valid frames.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FrameChain {
    pub(crate) size_bytes: u64,
    crc: u32,
}

/// What follows the valid frames of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FramesEnd {
    Nothing,
    IncompleteFrame,
    InvalidBytes,
}

impl FrameChain {
    /// Appends the header of a new file to `out`.
    pub(crate) fn begin(salt: u64, out: &mut Vec<u8>) -> Self {
        let header = [MAGIC, salt.to_be_bytes()].concat();
        out.put_slice(&header);
        Self {
            size_bytes: FILE_HEADER_LEN as u64,
            crc: crc32c(&header),
        }
    }

    /// The salt in the header with which these bytes begin.
    pub(crate) fn salt_of(bytes: &[u8]) -> Option<u64> {
        bytes.strip_prefix(&MAGIC)?.try_get_u64().ok()
    }

    /// Appends the next frame to `out`.
    pub(crate) fn push(&mut self, payload: &[u8], out: &mut Vec<u8>) {
        let length = u32::try_from(payload.len()).expect("an entry is smaller than 4 GiB");
        *self = self.after(payload);
        out.put_u32(length);
        out.put_u32(crc32c(&length.to_be_bytes()));
        out.put_u32(self.crc);
        out.put_slice(payload);
    }

    fn after(self, payload: &[u8]) -> Self {
        Self {
            size_bytes: self.size_bytes + (FRAME_HEADER_LEN + payload.len()) as u64,
            crc: crc32c_append(self.crc, payload),
        }
    }

    /// Passes the payload of each valid frame to `accept`, which returns whether it is well-formed.
    pub(crate) fn read(
        mut bytes: &[u8],
        mut accept: impl FnMut(&[u8]) -> bool,
    ) -> (Self, FramesEnd) {
        let header = bytes.split_off(..FILE_HEADER_LEN);
        let Some(header) = header.filter(|header| header.starts_with(&MAGIC)) else {
            return (Self::default(), FramesEnd::InvalidBytes);
        };
        let mut chain = Self {
            size_bytes: FILE_HEADER_LEN as u64,
            crc: crc32c(header),
        };
        while !bytes.is_empty() {
            let Some(mut header) = bytes.split_off(..FRAME_HEADER_LEN) else {
                return (chain, FramesEnd::IncompleteFrame);
            };
            let length = header.get_u32();
            if header.get_u32() != crc32c(&length.to_be_bytes()) {
                return (chain, FramesEnd::InvalidBytes);
            }
            let Some(payload) = bytes.split_off(..length as usize) else {
                return (chain, FramesEnd::IncompleteFrame);
            };
            let next = chain.after(payload);
            if header.get_u32() != next.crc || !accept(payload) {
                return (chain, FramesEnd::InvalidBytes);
            }
            chain = next;
        }
        (chain, FramesEnd::Nothing)
    }
}
