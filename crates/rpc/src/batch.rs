//! The bytes of one Raft entry: one `RecordBatch` of metadata records.
//!
//! The log, snapshots and the metadata stream contain the same bytes, so a controller encodes each record only once.
//! Several batches in a row are one valid batch.

use bytes::Bytes;
use metadata::MetadataRecord;
use metadata::v1::RecordBatch;
use prost::{DecodeError, Message};

/// Encodes records as the bytes of one entry. Without records there are no bytes.
#[must_use]
pub fn encode(records: impl IntoIterator<Item = MetadataRecord>) -> Bytes {
    let (mut bytes, mut one) = (Vec::new(), RecordBatch::default());
    for record in records {
        one.records.push(record);
        // A `Vec` grows as needed.
        let encoded = one.encode(&mut bytes);
        debug_assert!(encoded.is_ok());
        one.records.clear();
    }
    bytes.shrink_to_fit();
    bytes.into()
}

/// The size of a record in a batch, in bytes.
#[must_use]
pub fn encoded_len(record: &MetadataRecord) -> usize {
    let body = record.encoded_len();
    1 + prost::length_delimiter_len(body) + body
}

/// Decodes the records.
///
/// # Errors
/// The bytes are not a batch of records.
pub fn decode(bytes: Bytes) -> Result<Vec<MetadataRecord>, DecodeError> {
    Ok(RecordBatch::decode(bytes)?.records)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concatenated_batches_are_one_batch() {
        let records = vec![MetadataRecord::default(); 3];
        let bytes = encode(records.clone());
        assert_eq!(bytes.len(), 3 * encoded_len(&records[0]));
        let twice = [bytes.clone(), bytes].concat();
        assert_eq!(decode(twice.into()).expect("what was encoded").len(), 6);
        assert_eq!(decode(Bytes::new()).expect("no records"), Vec::new());
    }

    #[test]
    fn a_cut_batch_is_an_error() {
        assert!(decode(Bytes::from_static(&[0x0a, 5, 1])).is_err());
        assert!(decode(Bytes::from_static(&[0xff; 12])).is_err());
    }
}
