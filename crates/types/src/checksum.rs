//! CRC-32C (Castagnoli), the checksum of record batches and of our own files.

use crc_fast::CrcAlgorithm::Crc32Iscsi;
use crc_fast::Digest;

/// The CRC-32C of `bytes`.
#[must_use]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

/// The CRC-32C of the bytes whose checksum is `before`, followed by `bytes`.
#[must_use]
pub fn crc32c_append(before: u32, bytes: &[u8]) -> u32 {
    // A checksum is the inverted state.
    let mut digest = Digest::new_with_init_state(Crc32Iscsi, u64::from(!before));
    digest.update(bytes);
    u32::try_from(digest.finalize()).expect("a CRC-32 has 32 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crc32c_gives_the_value_of_the_standard() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(b""), 0);
    }

    #[test]
    fn crc32c_append_continues_a_checksum_at_any_position() {
        let bytes: Vec<u8> = (0..=255).cycle().take(1000).collect();
        for position in 0..=bytes.len() {
            let (first, rest) = bytes.split_at(position);
            assert_eq!(crc32c_append(crc32c(first), rest), crc32c(&bytes));
        }
    }
}
