mod inflated;

use bytes::Bytes;
use types::{ProducerEpoch, ProducerId};

use super::*;
use crate::records::compression::{compress, decompress};
use crate::records::{BatchBuilder, RecordIter, crc, patched_prefix, verify_crc};

const NOW: i64 = 1_700_000_000_000;
const HOUR: i64 = 3_600_000;

fn rules() -> BatchValidationRules {
    BatchValidationRules {
        message_bytes_max: 1_048_588,
        segment_bytes: 1 << 30,
        is_compacted: false,
        timestamp_type: TimestampType::CreateTime,
        timestamp_before_max_ms: i64::MAX,
        timestamp_after_max_ms: HOUR,
        compression: TopicCompression::Producer,
        compression_levels: CompressionLevels::DEFAULT,
        is_zstd_allowed: true,
        checks_compressed: true,
        record_bytes_max: RECORD_BYTES_MAX,
        decompressed_bytes_max: 1 << 20,
        now_ms: NOW,
    }
}

fn batch_at(compression: Compression, timestamps: &[i64]) -> Batch {
    let mut builder = BatchBuilder::new(compression);
    for timestamp in timestamps {
        builder
            .append(*timestamp, Some(b"k"), Some(b"v"), &[])
            .unwrap();
    }
    builder.build().unwrap()
}

fn batch() -> Batch {
    batch_at(Compression::None, &[NOW, NOW - 5])
}

/// Changes the batch's header, and sets the right CRC.
fn with(batch: &Batch, change: impl FnOnce(&mut BatchHeader)) -> Bytes {
    let mut header = batch.header;
    change(&mut header);
    crc::seal(&mut header, &batch.payload());
    [&header.encode()[..], &batch.payload()].concat().into()
}

fn check(records: &Bytes) -> Result<AcceptedBatch, BatchValidationError> {
    validate_for_append(records, &rules())
}

#[test]
fn a_good_batch_passes_as_a_slice_of_the_request() {
    for compression in Compression::ALL {
        let batch = batch_at(compression, &[NOW]);
        let valid = check(&batch.bytes).unwrap();
        assert_eq!(valid.batch, batch);
        assert_eq!(valid.batch.bytes.as_ptr(), batch.bytes.as_ptr());
        assert_eq!(valid.log_append_time_ms, None);
    }
}

#[test]
fn there_must_be_exactly_one_batch() {
    assert_eq!(check(&Bytes::new()), Err(BatchValidationError::NoBatch));
    let two = [batch().bytes, batch().bytes].concat().into();
    assert_eq!(check(&two), Err(BatchValidationError::MoreThanOneBatch));
    let tail = [&batch().bytes[..], b"x"].concat().into();
    assert_eq!(check(&tail), Err(BatchValidationError::MoreThanOneBatch));
}

#[test]
fn old_magic_is_refused() {
    for magic in [0, 1] {
        let old = with(&batch(), |header| header.magic = magic);
        assert_eq!(check(&old), Err(BatchValidationError::OldMagic { magic }));
    }
    let future = with(&batch(), |header| header.magic = 3);
    let error = BatchError::Magic { magic: 3 };
    assert_eq!(check(&future), Err(BatchValidationError::Corrupt(error)));
}

#[test]
fn every_flipped_byte_behind_the_prefix_is_refused() {
    let good = batch().bytes;
    for at in 8..good.len() {
        let mut bytes = good.to_vec();
        bytes[at] ^= 1;
        let result = check(&bytes.into());
        let is_leader_epoch = (12..16).contains(&at);
        assert_eq!(result.is_ok(), is_leader_epoch, "byte {at}");
    }
}

#[test]
fn a_cut_batch_is_no_batch() {
    let good = batch().bytes;
    for end in 1..good.len() {
        let result = check(&good.slice(..end));
        assert_eq!(result, Err(BatchValidationError::NoBatch), "cut at {end}");
    }
}

#[test]
fn sizes_are_those_of_the_compressed_batch() {
    let mut builder = BatchBuilder::new(Compression::Zstd);
    builder.append(NOW, None, Some(&[0; 5000]), &[]).unwrap();
    let batch = builder.build().unwrap().bytes;
    let size_bytes = batch.len();
    let mut rules = rules();
    rules.message_bytes_max = size_bytes;
    rules.segment_bytes = size_bytes;
    assert!(validate_for_append(&batch, &rules).is_ok());
    rules.segment_bytes = size_bytes - 1;
    assert!(matches!(
        validate_for_append(&batch, &rules),
        Err(BatchValidationError::LargerThanSegment { .. })
    ));
    rules.message_bytes_max = size_bytes - 1;
    assert_eq!(
        validate_for_append(&batch, &rules),
        Err(BatchValidationError::TooLarge {
            size_bytes,
            max_bytes: size_bytes - 1
        })
    );
}

#[test]
fn the_header_must_make_sense() {
    let offset = with(&batch(), |header| header.base_offset = 3);
    assert_eq!(
        check(&offset),
        Err(BatchValidationError::BaseOffset { base_offset: 3 })
    );
    for (record_count, last_offset_delta) in [(0, -1), (2, 2), (3, 1), (-1, -2), (i32::MIN, 1)] {
        let damaged = with(&batch(), |header| {
            header.record_count = record_count;
            header.last_offset_delta = last_offset_delta;
        });
        assert_eq!(
            check(&damaged),
            Err(BatchValidationError::Count {
                record_count,
                last_offset_delta
            })
        );
    }
    let control = with(&batch(), |header| header.set_control(true));
    assert_eq!(check(&control), Err(BatchValidationError::Control));
    let sequence = with(&batch(), |header| header.producer_id = ProducerId(1));
    assert_eq!(
        check(&sequence),
        Err(BatchValidationError::Sequence { base_sequence: -1 })
    );
    let orphan = with(&batch(), |header| header.set_transactional(true));
    assert_eq!(
        check(&orphan),
        Err(BatchValidationError::TransactionWithoutProducer)
    );
    let unknown = with(&batch(), |header| header.attributes |= 7);
    assert!(matches!(
        check(&unknown),
        Err(BatchValidationError::Records(_))
    ));
}

#[test]
fn a_transaction_of_a_producer_passes() {
    let good = with(&batch(), |header| {
        header.set_transactional(true);
        header.producer_id = ProducerId(1);
        header.producer_epoch = ProducerEpoch(0);
        header.base_sequence = 0;
    });
    assert!(check(&good).unwrap().batch.header.is_transactional());
}

#[test]
fn zstd_needs_a_produce_version_that_allows_it() {
    let mut rules = rules();
    rules.is_zstd_allowed = false;
    let zstd = batch_at(Compression::Zstd, &[NOW]).bytes;
    assert_eq!(
        validate_for_append(&zstd, &rules),
        Err(BatchValidationError::ZstdNotAllowed)
    );
}

#[test]
fn timestamps_out_of_the_window_are_named() {
    let late = [NOW, NOW + HOUR, NOW + HOUR + 1, NOW - 50 * HOUR];
    for compression in Compression::ALL {
        let batch = batch_at(compression, &late).bytes;
        let indexes = |rules: &BatchValidationRules| -> Vec<i32> {
            let error = validate_for_append(&batch, rules).unwrap_err();
            assert!(matches!(error, BatchValidationError::Timestamps { .. }));
            error
                .record_errors()
                .iter()
                .map(|record| record.index)
                .collect()
        };
        let mut rules = rules();
        assert_eq!(indexes(&rules), [2]);
        rules.timestamp_before_max_ms = 49 * HOUR;
        assert_eq!(indexes(&rules), [2, 3]);
        rules.timestamp_type = TimestampType::LogAppendTime;
        assert!(validate_for_append(&batch, &rules).is_ok());
    }
}

#[test]
fn log_append_time_set_by_a_producer_is_removed() {
    let stamped = with(&batch(), |header| {
        header.set_timestamp_type(TimestampType::LogAppendTime);
        header.max_timestamp = NOW - 9;
    });
    let valid = check(&stamped).unwrap().batch;
    assert_eq!(valid.bytes, batch().bytes);
}

#[test]
fn a_timestamp_out_of_the_window_decides_the_error() {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW, None, None, &[]).unwrap();
    builder
        .append(NOW + 2 * HOUR, Some(b"k"), None, &[])
        .unwrap();
    let mut rules = rules();
    rules.is_compacted = true;
    let error = validate_for_append(&builder.build().unwrap().bytes, &rules).unwrap_err();
    assert!(matches!(error, BatchValidationError::Timestamps { .. }));
    let indexes: Vec<i32> = error.record_errors().iter().map(|e| e.index).collect();
    assert_eq!(indexes, [0, 1]);
}

#[test]
fn records_without_timestamp_are_always_in_the_window() {
    let mut rules = rules();
    rules.timestamp_before_max_ms = 1;
    let batch = batch_at(Compression::None, &[-1, -1]).bytes;
    assert!(validate_for_append(&batch, &rules).is_ok());
}

#[test]
fn compacted_topics_name_the_records_without_key() {
    for compression in Compression::ALL {
        let mut builder = BatchBuilder::new(compression);
        for key in [Some(&b"a"[..]), None, Some(b""), None] {
            builder.append(NOW, key, None, &[]).unwrap();
        }
        let batch = builder.build().unwrap().bytes;
        assert!(check(&batch).is_ok());
        let mut rules = rules();
        rules.is_compacted = true;
        let error = validate_for_append(&batch, &rules).unwrap_err();
        assert!(matches!(error, BatchValidationError::NullKeys { .. }));
        let indexes: Vec<i32> = error.record_errors().iter().map(|e| e.index).collect();
        assert_eq!(indexes, [1, 3], "{compression}");
    }
}

#[test]
fn the_list_of_record_errors_is_bounded() {
    let mut builder = BatchBuilder::new(Compression::Zstd);
    for _ in 0..RECORD_ERRORS_MAX + 10 {
        builder.append(NOW, None, None, &[]).unwrap();
    }
    let mut rules = rules();
    rules.is_compacted = true;
    let error = validate_for_append(&builder.build().unwrap().bytes, &rules).unwrap_err();
    assert_eq!(error.record_errors().len(), RECORD_ERRORS_MAX);
}

#[test]
fn a_wrong_count_or_max_timestamp_in_the_header_is_noticed() {
    for compression in Compression::ALL {
        let good = batch_at(compression, &[NOW, NOW - 5]);
        let count = with(&good, |header| {
            header.record_count = 3;
            header.last_offset_delta = 2;
        });
        assert!(matches!(
            check(&count),
            Err(BatchValidationError::Records(_))
        ));
        for wrong in [-1, 0, NOW + 7] {
            let timestamp = with(&good, |header| header.max_timestamp = wrong);
            let valid = check(&timestamp).unwrap().batch;
            assert_eq!(valid.header.max_timestamp, NOW, "{compression}");
            assert!(verify_crc(&valid.bytes));
        }
    }
}

#[test]
fn malformed_records_are_refused() {
    // size, attributes, timestamp, offset, key length, key, value length, value, header count
    let sound = [16, 0, 0, 0, 2, b'k', 2, b'v', 0];
    let payload = |at: usize, byte: u8| {
        let mut payload = sound;
        payload[at] = byte;
        payload
    };
    let damages = [
        (0, 14, "a size that ends in the value"),
        (4, 4, "a key that takes the value's length"),
        (6, 20, "a value that is longer than the record"),
        (6, 0, "a value that ends before the record does"),
        (8, 2, "a header that is not there"),
        (8, 1, "fewer headers than none"),
    ];
    for compression in Compression::ALL {
        let checked = |payload: &[u8]| {
            let payload = match compression {
                Compression::None => payload.to_vec(),
                _ => compress(compression, payload).unwrap(),
            };
            let mut header = batch_at(compression, &[NOW]).header;
            header.batch_length = i32::try_from(49 + payload.len()).unwrap();
            crc::seal(&mut header, &payload);
            check(&[&header.encode()[..], &payload].concat().into())
        };
        assert!(checked(&sound).is_ok(), "{compression}");
        for (at, byte, damage) in damages {
            let result = checked(&payload(at, byte));
            assert!(
                matches!(result, Err(BatchValidationError::Records(_))),
                "{compression}: {damage}"
            );
        }
    }
}

#[test]
fn offsets_that_do_not_count_up_are_corrected() {
    for compression in Compression::ALL {
        let good = batch_at(compression, &[NOW, NOW - 5, NOW + 1]);
        let records = decompress(compression, &good.payload(), 1000);
        let mut records = records.unwrap().to_vec();
        // Byte of the second record's offset; all three records have nine bytes.
        assert_eq!((records[9 + 3], records[18 + 3]), (2, 4));
        records[9 + 3] = 0;
        let payload = match compression {
            Compression::None => records,
            _ => compress(compression, &records).unwrap(),
        };
        let mut header = good.header;
        header.producer_id = ProducerId(7);
        header.producer_epoch = ProducerEpoch(1);
        header.base_sequence = 4;
        header.batch_length = i32::try_from(49 + payload.len()).unwrap();
        crc::seal(&mut header, &payload);
        let valid = check(&[&header.encode()[..], &payload].concat().into());
        let valid = valid.unwrap().batch;
        assert!(verify_crc(&valid.bytes));
        assert_eq!(valid.payload(), good.payload());
        assert_eq!(valid.header.producer_id, ProducerId(7));
        assert_eq!(valid.header.base_sequence, 4);
    }
}

#[test]
fn recounting_offsets_changes_nothing_else() {
    let mut builder = BatchBuilder::new(Compression::None);
    let header = crate::records::RecordHeader::new("name", None);
    for timestamp in [NOW, NOW + 1000] {
        builder
            .append(timestamp, None, Some(b"v"), std::slice::from_ref(&header))
            .unwrap();
    }
    let good = builder.build().unwrap();
    let mut records = good.payload().to_vec();
    // A header's name that is not UTF-8, and a second offset that encodes 200 in two bytes.
    let at = records.windows(4).position(|it| it == b"name").unwrap();
    records[at] = 0xff;
    let second = 1 + usize::from(records[0] >> 1);
    let offset = second + 4;
    assert_eq!(
        records[offset], 2,
        "behind size, attributes and a timestamp of two bytes"
    );
    let mut wrong = records.clone();
    wrong[second] += 2;
    wrong.splice(offset..=offset, [0x90, 0x03]);
    let batch = |records: &[u8]| -> Bytes {
        let mut header = good.header;
        header.batch_length = i32::try_from(49 + records.len()).unwrap();
        crc::seal(&mut header, records);
        [&header.encode()[..], records].concat().into()
    };
    assert_eq!(check(&batch(&wrong)).unwrap().batch.bytes, batch(&records));
    // Both errors in one batch, from a client that writes only the necessary fields.
    let mut bytes = batch(&wrong).to_vec();
    bytes[35..43].fill(0);
    let crc = crc::crc32c(&bytes[21..]).to_be_bytes();
    bytes[17..21].copy_from_slice(&crc);
    assert_eq!(check(&bytes.into()).unwrap().batch.bytes, batch(&records));
}

#[test]
fn log_append_time_stamps_every_record() {
    let mut rules = rules();
    rules.timestamp_type = TimestampType::LogAppendTime;
    for compression in Compression::ALL {
        let batch = batch_at(compression, &[1, 2, 3]).bytes;
        let valid = validate_for_append(&batch, &rules).unwrap();
        assert_eq!(valid.log_append_time_ms, Some(NOW));
        assert!(verify_crc(&valid.batch.bytes));
        let header = valid.batch.header;
        for record in valid.batch.records(1000).unwrap() {
            assert_eq!(header.timestamp_at(record.unwrap().timestamp_delta), NOW);
        }
    }
}

#[test]
fn a_topic_with_its_own_codec_recompresses_only_other_codecs() {
    for from in Compression::ALL {
        for to in Compression::ALL {
            let mut rules = rules();
            rules.compression = TopicCompression::Fixed(to);
            let batch = batch_at(from, &[NOW, NOW]);
            let valid = validate_for_append(&batch.bytes, &rules).unwrap().batch;
            assert_eq!(valid.header.compression(), Ok(to));
            let is_same = valid.bytes.as_ptr() == batch.bytes.as_ptr();
            assert_eq!(is_same, from == to, "{from} to {to}");
            assert!(verify_crc(&valid.bytes));
            assert_eq!(valid.records(1000).map(RecordIter::count), Ok(2));
        }
    }
}

#[test]
fn size_is_checked_again_after_recompression() {
    let mut builder = BatchBuilder::new(Compression::Gzip);
    builder.append(NOW, None, Some(&[0; 5000]), &[]).unwrap();
    let mut rules = rules();
    rules.message_bytes_max = 1000;
    rules.compression = TopicCompression::Fixed(Compression::None);
    assert!(matches!(
        validate_for_append(&builder.build().unwrap().bytes, &rules),
        Err(BatchValidationError::TooLarge {
            size_bytes: 5070,
            ..
        })
    ));
}

#[test]
fn what_is_written_with_the_prefix_is_a_valid_batch() {
    let mut rules = rules();
    rules.timestamp_type = TimestampType::LogAppendTime;
    let valid = validate_for_append(&batch().bytes, &rules).unwrap().batch;
    let prefix = patched_prefix(&valid.header, 99, types::LeaderEpoch(4));
    let stored = [&prefix[..], &valid.bytes[16..]].concat();
    assert!(verify_crc(&stored));
}
