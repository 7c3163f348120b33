//! Record batches of format v2, which producers send, logs store and consumers read.
//!
//! ```text
//!  0            8       12      16   17    21                                 61
//!  | base offset | length | epoch | 2 | crc | attributes … record count (40) | records, maybe compressed |
//!    patched by the leader          |     `---------- covered by the CRC-32C ---------------------------'
//! ```
//!
//! [`validate_for_append`] decides whether a produced batch may be appended. It checks the header, the checksum and the
//! format of each record, once. After that the broker needs only the 61 bytes of the [`BatchHeader`], except for
//! compaction and lookups by timestamp. Clients use [`BatchBuilder`] and [`Batch::records`]. Messages of the formats v0 and v1
//! are converted before anything else looks at them: see [`upgrade_message`].
//!
//! All input may be malicious. Nothing here panics on it, and nothing is decompressed beyond the limit that the caller
//! sets.
//!
//! This module knows nothing of partitions, existing offsets, the state of producers, or error codes.

mod batch;
mod builder;
pub mod compression;
mod control;
mod crc;
mod error;
mod filter;
mod header;
mod legacy;
mod pieces;
mod record;
mod rewrite;
mod scan;
mod validate;
mod varint;
mod walk;

pub use batch::{Batch, BatchIter, split_batches};
pub use builder::{BatchBuilder, BuildError};
pub use compression::{Compression, CompressionLevels};
pub use control::{ControlRecord, EndTxnMarker, Outcome, TxnMarkerEntry};
pub use crc::{crc32c, verify_crc};
pub use error::BatchError;
pub use filter::{KeyedRecord, RecordFilter, RecordSelection, empty_batch};
pub use header::{
    BatchHeader, HEADER_LEN, LOG_OVERHEAD, MAGIC, NO_TIMESTAMP, TimestampType, next_sequence,
    patched_prefix,
};
pub use legacy::{is_legacy, size_of_first, upgrade_message, upgrade_set};
pub use pieces::{PiecedBatch, PiecedBatches, joined, split_pieces};
pub use record::{Record, RecordHeader, RecordIter};
pub use rewrite::{RecompressError, header_for_producer, recompress, with_log_append_time};
pub use validate::{
    AcceptedBatch, BatchValidationError, BatchValidationRules, MirroredBatchError,
    RECORD_ERRORS_MAX, RecordValidationError, TopicCompression, validate_for_append,
    validate_mirrored,
};
pub use walk::{FoundRecord, RecordShape, RecordWalk};

#[cfg(test)]
mod tests;
