//! Batches and records that are large after decompression.

use super::*;

#[test]
fn a_decompression_bomb_is_refused_if_its_records_are_checked() {
    let mut builder = BatchBuilder::new(Compression::Gzip);
    builder
        .append(NOW, Some(b"k"), Some(&vec![0; 2 << 20]), &[])
        .unwrap();
    let bomb = builder.build().unwrap().bytes;
    assert!(check(&bomb).is_ok(), "nothing else is asked of them");
    let mut rules = rules();
    rules.is_compacted = true;
    assert_eq!(
        validate_for_append(&bomb, &rules),
        Err(BatchValidationError::Records(
            BatchError::DecompressedTooLarge {
                limit_bytes: 1 << 20
            }
        ))
    );
}

/// A value that no codec can compress.
fn noise(len: usize) -> Vec<u8> {
    let mut state = 1u32;
    let step = |_| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    };
    (0..len).map(step).collect()
}

#[test]
fn large_batches_may_exceed_the_limit_unless_the_topic_is_compacted() {
    let batch = |noise_bytes: usize| {
        let mut builder = BatchBuilder::new(Compression::Zstd);
        for value in [noise(noise_bytes), vec![0; 2 << 20]] {
            builder.append(NOW, Some(b"k"), Some(&value), &[]).unwrap();
        }
        builder.build().unwrap().bytes
    };
    let mut rules = rules();
    let too_large = |records: &Bytes, rules: &BatchValidationRules| {
        let result = validate_for_append(records, rules);
        matches!(
            result,
            Err(BatchValidationError::Records(
                BatchError::DecompressedTooLarge { .. }
            ))
        )
    };
    rules.compression = TopicCompression::Fixed(Compression::Lz4);
    assert!(too_large(&batch(100_000), &rules));
    let large = batch(300_000);
    assert!(validate_for_append(&large, &rules).is_ok());
    rules.is_compacted = true;
    assert!(too_large(&large, &rules));
}

#[test]
fn a_record_of_a_compressed_batch_is_no_larger_than_the_topic_allows() {
    // Attributes, timestamp, offset, key, value, and no headers.
    let size_bytes = 1 + 1 + 1 + 2 + (3 + 20_000) + 1;
    for compression in Compression::ALL {
        let mut builder = BatchBuilder::new(compression);
        for value in [vec![0; 10], vec![0; 20_000], vec![0; 30]] {
            builder.append(NOW, Some(b"k"), Some(&value), &[]).unwrap();
        }
        let batch = builder.build().unwrap().bytes;
        let mut rules = rules();
        // The limit alone makes the records be checked.
        rules.checks_compressed = false;
        rules.record_bytes_max = size_bytes;
        assert!(validate_for_append(&batch, &rules).is_ok());
        let max_bytes = size_bytes - 1;
        rules.record_bytes_max = max_bytes;
        let result = validate_for_append(&batch, &rules);
        match compression {
            Compression::None => assert!(result.is_ok(), "max.message.bytes limits it"),
            _ => assert_eq!(
                result,
                Err(BatchValidationError::RecordTooLarge {
                    size_bytes,
                    max_bytes
                })
            ),
        }
    }
}

#[test]
fn a_large_record_is_found_where_the_records_do_not_fit_memory() {
    let mut builder = BatchBuilder::new(Compression::Zstd);
    let value = vec![0; 17 << 20];
    builder.append(NOW, None, Some(&value), &[]).unwrap();
    let batch = builder.build().unwrap().bytes;
    let mut rules = rules();
    rules.decompressed_bytes_max = 20 << 20;
    assert!(validate_for_append(&batch, &rules).is_ok());
    rules.record_bytes_max = 16 << 20;
    let result = validate_for_append(&batch, &rules);
    assert!(matches!(
        result,
        Err(BatchValidationError::RecordTooLarge { .. })
    ));
}
