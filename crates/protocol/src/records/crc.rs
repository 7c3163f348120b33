//! CRC-32C of all bytes after the checksum field.

use crc_fast::CrcAlgorithm::Crc32Iscsi;
use crc_fast::Digest;
pub use types::crc32c;

use super::error::BatchError;
use super::header::{BatchHeader, HEADER_LEN};

/// Position of the first byte that the checksum covers.
pub(super) const CRC_START: usize = 21;

/// Whether the batch's checksum is right. `bytes` must be exactly one batch.
#[must_use]
pub fn verify_crc(bytes: &[u8]) -> bool {
    BatchHeader::parse(bytes)
        .is_ok_and(|header| header.size_in_bytes() == bytes.len() && check(&header, bytes).is_ok())
}

/// Verifies the checksum of a batch whose header was parsed already.
pub(super) fn check(header: &BatchHeader, bytes: &[u8]) -> Result<(), BatchError> {
    compare(header, crc32c(bytes.get(CRC_START..).unwrap_or_default()))
}

/// Compares the checksum with the one in the header.
pub(super) const fn compare(header: &BatchHeader, computed: u32) -> Result<(), BatchError> {
    let stored = header.crc;
    if stored == computed {
        Ok(())
    } else {
        Err(BatchError::Crc { stored, computed })
    }
}

/// Sets the checksum in `header` for this payload.
pub(super) fn seal(header: &mut BatchHeader, payload: &[u8]) {
    let mut digest = Digest::new(Crc32Iscsi);
    digest.update(covered(&header.encode()));
    digest.update(payload);
    header.crc = low_half(digest.finalize());
}

/// Sets the checksum of `changed` without reading the payload again. Only the header may differ from `original`, whose
/// checksum must be right.
///
/// CRCs are linear: `crc(h₁ ‖ p) ^ crc(h₂ ‖ p)` is `crc(h₁) ^ crc(h₂)` moved over the length of `p`.
pub(super) fn reseal(original: &BatchHeader, changed: &mut BatchHeader) {
    let difference = crc32c(covered(&original.encode())) ^ crc32c(covered(&changed.encode()));
    let payload_len = original.size_in_bytes().saturating_sub(HEADER_LEN) as u64;
    let crc = crc_fast::checksum_combine(
        Crc32Iscsi,
        u64::from(difference),
        u64::from(original.crc),
        payload_len,
    );
    changed.crc = low_half(crc);
}

fn covered(header: &[u8; HEADER_LEN]) -> &[u8] {
    &header[CRC_START..]
}

pub(super) fn low_half(crc: u64) -> u32 {
    u32::try_from(crc).expect("a CRC-32 has 32 bits")
}
