//! Parsing and checking the records of one partition in a produce request.

use divan::counter::BytesCount;
use divan::{Bencher, bench};
use protocol::records::{
    AcceptedBatch, BatchValidationRules, Compression, CompressionLevels, TimestampType,
    TopicCompression, validate_for_append,
};

use crate::input::{NOW_MS, Shape};

const fn sizes(record_bytes: usize, compression: Compression) -> [Shape; 3] {
    [
        Shape::new(record_bytes, 1 << 10, compression),
        Shape::new(record_bytes, 16 << 10, compression),
        Shape::new(record_bytes, 256 << 10, compression),
    ]
}

fn shapes() -> Vec<Shape> {
    let usual = [Compression::None, Compression::Lz4, Compression::Zstd].into_iter();
    let usual = usual.flat_map(|codec| [sizes(100, codec), sizes(1024, codec)]);
    let others = [Compression::Gzip, Compression::Snappy];
    let others = others.map(|codec| Shape::new(1024, 16 << 10, codec));
    usual.flatten().chain(others).collect()
}

/// The limits of a topic with Kafka's defaults.
pub(crate) fn rules() -> BatchValidationRules {
    BatchValidationRules {
        message_bytes_max: 1_048_588,
        segment_bytes: 1 << 30,
        is_compacted: false,
        timestamp_type: TimestampType::CreateTime,
        timestamp_before_max_ms: i64::MAX,
        timestamp_after_max_ms: 3_600_000,
        compression: TopicCompression::Producer,
        compression_levels: CompressionLevels::DEFAULT,
        is_zstd_allowed: true,
        checks_compressed: true,
        record_bytes_max: usize::MAX,
        decompressed_bytes_max: 64 << 20,
        now_ms: NOW_MS,
    }
}

/// Checks header, checksum and the form of each record, as for every batch.
#[bench(args = shapes())]
fn validate(bencher: Bencher<'_, '_>, shape: &Shape) {
    let (batch, rules) = (shape.batch(), rules());
    bencher
        .counter(BytesCount::new(batch.len()))
        .bench_local(|| validated(&batch, &rules));
}

/// Checks header and checksum only, as for compressed batches if the check of records is turned off.
#[bench(args = Compression::ALL.map(|codec| Shape::new(1024, 16 << 10, codec)))]
fn validate_unopened(bencher: Bencher<'_, '_>, shape: &Shape) {
    let batch = shape.batch();
    let rules = BatchValidationRules {
        checks_compressed: false,
        ..rules()
    };
    bencher
        .counter(BytesCount::new(batch.len()))
        .bench_local(|| validated(&batch, &rules));
}

pub(crate) fn validated(batch: &bytes::Bytes, rules: &BatchValidationRules) -> AcceptedBatch {
    validate_for_append(batch, rules).expect("a sound batch")
}
