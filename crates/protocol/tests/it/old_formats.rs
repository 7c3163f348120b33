//! Converts messages in the formats v0 and v1 that Kafka 4.4.0 has written with `kafka_batches/MakeMessages.java`.

#![expect(clippy::unwrap_used, reason = "a test")]

use std::fmt::Write as _;

use bytes::Bytes;
use proptest::prelude::*;
use protocol::records::{
    BatchBuilder, BatchError, Compression, TimestampType, size_of_first, split_batches, upgrade_set,
};

const LIMIT: usize = 1 << 20;

/// The name and bytes of each set, and the records as Kafka reads them.
fn golden() -> Vec<(&'static str, Bytes, Vec<&'static str>)> {
    let mut all: Vec<(_, _, Vec<_>)> = Vec::new();
    for line in include_str!("../kafka_batches/messages.txt").lines() {
        match line.split_once(' ').unwrap() {
            ("set", rest) => {
                let (name, hex) = rest.split_once(" x").unwrap();
                let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
                let bytes = (0..hex.len()).step_by(2).map(byte).collect();
                all.push((name, bytes, Vec::new()));
            }
            (_, record) => all.last_mut().unwrap().2.push(record),
        }
    }
    all
}

fn named(name: &str) -> Bytes {
    golden().into_iter().find(|it| it.0 == name).unwrap().1
}

fn lines(set: Bytes) -> Vec<String> {
    let hex = |field: Option<Bytes>| match field {
        None => "-".to_owned(),
        Some(bytes) => bytes.iter().fold("x".to_owned(), |mut text, byte| {
            write!(text, "{byte:02x}").unwrap();
            text
        }),
    };
    let mut lines = Vec::new();
    for batch in split_batches(set) {
        let batch = batch.unwrap();
        batch.check_crc().unwrap();
        for record in batch.records(LIMIT).unwrap() {
            let record = record.unwrap();
            let offset = batch.header.offset_at(record.offset_delta);
            assert!(offset <= batch.header.last_offset());
            let time = batch.header.timestamp_at(record.timestamp_delta);
            let (key, value) = (hex(record.key), hex(record.value));
            lines.push(format!("{offset} {time} {key} {value}"));
        }
    }
    lines
}

fn batch() -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(1, None, Some(b"new"), &[]).unwrap();
    builder.build().unwrap().bytes
}

#[test]
fn every_format_and_codec_gives_the_records_that_kafka_reads() {
    assert_eq!(golden().len(), 20);
    for (name, set, records) in golden() {
        let upgraded = upgrade_set(set, LIMIT).unwrap();
        assert_eq!(lines(upgraded.clone()), records, "{name}");
        let header = split_batches(upgraded).next().unwrap().unwrap().header;
        assert!(name.contains(header.compression().unwrap().name()));
        let has_append_time = header.timestamp_type() == TimestampType::LogAppendTime;
        assert_eq!(has_append_time, name.ends_with("append-time"), "{name}");
    }
}

#[test]
fn batches_of_v2_are_not_copied_and_may_stand_between_old_messages() {
    let plain = Bytes::from([&batch()[..], &batch()[..30]].concat());
    let same = upgrade_set(plain.clone(), LIMIT).unwrap();
    assert_eq!((same.as_ptr(), same.len()), (plain.as_ptr(), plain.len()));
    let (v0, v1) = (named("v0-lz4-first"), named("v1-none-first"));
    let mixed = [batch(), v0, batch(), v1, batch()].concat();
    assert_eq!(lines(upgrade_set(mixed.into(), LIMIT).unwrap()).len(), 11);
}

#[test]
fn a_set_that_is_cut_off_gives_its_whole_messages() {
    for (name, set, records) in golden() {
        for len in 17..set.len() {
            let got = lines(upgrade_set(set.slice(..len), LIMIT).unwrap());
            assert!(
                got.len() < records.len() && got == records[..got.len()],
                "{name}"
            );
        }
    }
}

#[test]
fn damage_is_an_error_once_the_records_before_it_are_read() {
    let mut set = named("v1-none-first").to_vec();
    let second = size_of_first(&set).unwrap();
    set[second + 20] ^= 1;
    let set = Bytes::from(set);
    assert_eq!(lines(upgrade_set(set.clone(), LIMIT).unwrap()).len(), 1);
    let error = upgrade_set(set.slice(second..), LIMIT).unwrap_err();
    assert!(matches!(error, BatchError::Crc { .. }), "{error}");
}

#[test]
fn no_more_than_the_limit_is_decompressed() {
    for name in ["v0-gzip-first", "v0-lz4-first", "v1-snappy-first"] {
        let too_large = BatchError::DecompressedTooLarge { limit_bytes: 50 };
        assert_eq!(upgrade_set(named(name), 50), Err(too_large));
    }
}

proptest! {
    #[test]
    fn a_changed_message_with_a_right_checksum_does_not_panic(
        which in 0..20_usize,
        changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4),
    ) {
        let set = golden().swap_remove(which).1;
        let mut message = set[..size_of_first(&set).unwrap()].to_vec();
        for (at, byte) in changes {
            *at.get_mut(&mut message) = byte;
        }
        let crc = crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32IsoHdlc, &message[16..]);
        message[12..16].copy_from_slice(&crc.to_be_bytes()[4..]);
        let _any = upgrade_set(message.into(), LIMIT);
    }
}
