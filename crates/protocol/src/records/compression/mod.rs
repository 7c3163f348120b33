//! The codecs of record batches. The size of decompressed data is always limited.
//!
//! | id | codec | written | also read |
//! |---|---|---|---|
//! | 0 | none | | |
//! | 1 | gzip | one member | several |
//! | 2 | snappy | xerial blocks of 32 KiB, as snappy-java does | bare snappy, as librdkafka does |
//! | 3 | lz4 | one frame, independent 64 KiB blocks | linked blocks, checksums |
//! | 4 | zstd | one frame | several |

mod limited_reader;
mod snappy;

use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Write};

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use lz4_flex::frame::{BlockMode, BlockSize, FrameDecoder, FrameEncoder, FrameInfo};

use super::error::BatchError;
use limited_reader::{DecompressionLimitError, LimitedReader};

/// How many bytes are decompressed at a time when only the records' outlines are read.
const WALK_BUFFER_BYTES: usize = 16 * 1024;

/// The codec of a batch's records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4 frames.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl Compression {
    /// All codecs, in the order of their ids.
    pub const ALL: [Self; 5] = [Self::None, Self::Gzip, Self::Snappy, Self::Lz4, Self::Zstd];

    /// The codec with this id, which is in the low three bits of a batch's attributes.
    #[must_use]
    pub fn from_id(id: u8) -> Option<Self> {
        Self::ALL.get(usize::from(id)).copied()
    }

    /// The id in a batch's attributes.
    #[must_use]
    pub const fn id(self) -> u8 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// The codec's name in `compression.type`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// The codec with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|codec| codec.name() == name)
    }
}

impl fmt::Display for Compression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The level of each codec that has levels (KIP-390).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompressionLevels {
    /// `compression.gzip.level`: 1 to 9, or -1 for zlib's default.
    pub gzip: i32,
    /// `compression.lz4.level`: 1 to 17. As in Kafka, 9 selects the fast compressor and every other level LZ4 HC.
    pub lz4: i32,
    /// `compression.zstd.level`: -131072 to 22.
    pub zstd: i32,
}

impl CompressionLevels {
    /// Kafka's defaults.
    pub const DEFAULT: Self = Self {
        gzip: -1,
        lz4: 9,
        zstd: 3,
    };
}

impl Default for CompressionLevels {
    fn default() -> Self {
        Self::DEFAULT
    }
}

/// Compresses `input` at the codec's default level.
pub fn compress(compression: Compression, input: &[u8]) -> io::Result<Vec<u8>> {
    compress_at(compression, CompressionLevels::DEFAULT, input)
}

/// Compresses `input` at the level that `levels` has for the codec.
pub fn compress_at(
    compression: Compression,
    levels: CompressionLevels,
    input: &[u8],
) -> io::Result<Vec<u8>> {
    match compression {
        Compression::None => Ok(input.to_vec()),
        Compression::Gzip => {
            let level = match u32::try_from(levels.gzip) {
                Ok(level) => flate2::Compression::new(level.min(9)),
                Err(_) => flate2::Compression::default(),
            };
            let mut encoder = GzEncoder::new(Vec::new(), level);
            encoder.write_all(input)?;
            encoder.finish()
        }
        Compression::Snappy => snappy::compress(input),
        Compression::Lz4 if levels.lz4 != CompressionLevels::DEFAULT.lz4 => {
            let mut encoder = lz4::EncoderBuilder::new()
                .block_mode(lz4::BlockMode::Independent)
                .block_size(lz4::BlockSize::Max64KB)
                .block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum)
                .checksum(lz4::ContentChecksum::NoChecksum)
                .level(levels.lz4.unsigned_abs())
                .build(Vec::new())?;
            encoder.write_all(input)?;
            let (output, finished) = encoder.finish();
            finished.map(|()| output)
        }
        Compression::Lz4 => {
            // Kafka's reader does not support linked blocks and content sizes.
            let info = FrameInfo::new()
                .block_mode(BlockMode::Independent)
                .block_size(BlockSize::Max64KB);
            let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
            encoder.write_all(input)?;
            // Without a flush, `finish` adds the content size to a frame of one block.
            encoder.flush()?;
            encoder.finish().map_err(io::Error::from)
        }
        Compression::Zstd => zstd::bulk::compress(input, levels.zstd),
    }
}

/// Decompresses `input` into at most `limit_bytes`. Uncompressed input is returned unchanged.
pub fn decompress(
    compression: Compression,
    input: &Bytes,
    limit_bytes: usize,
) -> Result<Bytes, BatchError> {
    if compression == Compression::None {
        return Ok(input.clone());
    }
    let mut output = Vec::with_capacity(limit_bytes.min(input.len().saturating_mul(4)));
    open(compression, input, limit_bytes)
        .and_then(|mut reader| reader.read_to_end(&mut output))
        .map_err(|error| into_batch_error(compression, &error))?;
    Ok(output.into())
}

/// Decompresses `input` while it is read. Fails after `limit_bytes`.
pub(super) fn stream(
    compression: Compression,
    input: &[u8],
    limit_bytes: usize,
) -> Result<Box<dyn BufRead + '_>, BatchError> {
    if compression == Compression::None {
        return Ok(Box::new(input));
    }
    match open(compression, input, limit_bytes) {
        Ok(reader) => Ok(Box::new(BufReader::with_capacity(
            WALK_BUFFER_BYTES,
            reader,
        ))),
        Err(error) => Err(into_batch_error(compression, &error)),
    }
}

/// Converts the error of a decompressing reader.
pub(super) fn into_batch_error(compression: Compression, error: &io::Error) -> BatchError {
    match DecompressionLimitError::find(error) {
        Some(limit_bytes) => BatchError::DecompressedTooLarge { limit_bytes },
        None => BatchError::Decompress {
            compression,
            reason: error.to_string(),
        },
    }
}

fn open(
    compression: Compression,
    input: &[u8],
    limit_bytes: usize,
) -> io::Result<LimitedReader<Box<dyn Read + '_>>> {
    let reader: Box<dyn Read + '_> = match compression {
        Compression::None => Box::new(input),
        Compression::Gzip => Box::new(MultiGzDecoder::new(input)),
        Compression::Snappy => Box::new(snappy::SnappyReader::new(input, limit_bytes)),
        Compression::Lz4 => Box::new(FrameDecoder::new(input)),
        Compression::Zstd => Box::new(zstd::Decoder::with_buffer(input)?),
    };
    Ok(LimitedReader::new(reader, limit_bytes))
}

#[cfg(test)]
mod tests;
