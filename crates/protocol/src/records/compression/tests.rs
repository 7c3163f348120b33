use super::*;
use proptest::prelude::*;

const LIMIT: usize = 1 << 20;

const COMPRESSED: [Compression; 4] = [
    Compression::Gzip,
    Compression::Snappy,
    Compression::Lz4,
    Compression::Zstd,
];

fn compressed(compression: Compression, input: &[u8]) -> Bytes {
    compress(compression, input).unwrap().into()
}

#[test]
fn a_higher_level_compresses_better_and_every_level_can_be_read() {
    let numbers = (0..15_000_u64).map(|i| (i * i % 1009).to_string());
    let text = numbers.collect::<Vec<_>>().join(" or ").into_bytes();
    let written = |compression, level| {
        let levels = CompressionLevels {
            gzip: level,
            lz4: level,
            zstd: level,
        };
        let output = Bytes::from(compress_at(compression, levels, &text).unwrap());
        assert_eq!(decompress(compression, &output, LIMIT).unwrap(), text);
        output
    };
    for (compression, low, high) in [
        (Compression::Gzip, 1, 9),
        (Compression::Lz4, 9, 17),
        (Compression::Lz4, 1, 8),
        (Compression::Zstd, -131_072, 1),
        (Compression::Zstd, 1, 22),
    ] {
        let sizes = [low, high].map(|level| written(compression, level).len());
        assert!(sizes[1] < sizes[0], "{compression} {low} {high}: {sizes:?}");
    }
    // Java's reader rejects other frame descriptors, such as that of linked blocks.
    let descriptor = |level| written(Compression::Lz4, level).slice(..7);
    assert_eq!(descriptor(17), descriptor(9));
}

#[test]
fn every_codec_gives_back_what_it_got() {
    let mixed: Vec<u8> = (0..200_000_u32)
        .flat_map(|i| (i / 7).to_le_bytes())
        .collect();
    for compression in Compression::ALL {
        for input in [&b""[..], b"a", &[7; 100_000], &mixed] {
            let output = decompress(compression, &compressed(compression, input), LIMIT);
            assert_eq!(output.unwrap(), input, "{compression}");
        }
    }
}

#[test]
fn exactly_the_limit_passes_and_one_byte_more_does_not() {
    let input = vec![1; 70_000];
    for compression in COMPRESSED {
        let bytes = compressed(compression, &input);
        assert_eq!(decompress(compression, &bytes, 70_000).unwrap(), input);
        assert_eq!(
            decompress(compression, &bytes, 69_999),
            Err(BatchError::DecompressedTooLarge {
                limit_bytes: 69_999
            }),
            "{compression}"
        );
    }
}

#[test]
fn a_decompression_bomb_stops_at_the_limit() {
    let zeros = vec![0; 8 << 20];
    for compression in COMPRESSED {
        let bytes = compressed(compression, &zeros);
        assert_eq!(
            decompress(compression, &bytes, LIMIT),
            Err(BatchError::DecompressedTooLarge { limit_bytes: LIMIT }),
            "{compression}"
        );
    }
}

#[test]
fn bare_snappy_is_read_too() {
    let bare = snap::raw::Encoder::new()
        .compress_vec(b"bare bare bare")
        .unwrap();
    let output = decompress(Compression::Snappy, &bare.into(), LIMIT).unwrap();
    assert_eq!(output, &b"bare bare bare"[..]);
}

#[test]
fn a_snappy_block_with_a_wrong_length_gets_no_memory() {
    // A length of 600,000 in a varint, then one literal byte.
    let too_long = Bytes::from_static(&[0xc0, 0xcf, 0x24, 0x00, b'x']);
    let error = decompress(Compression::Snappy, &too_long, LIMIT).unwrap_err();
    assert!(
        error.to_string().contains("impossible uncompressed size"),
        "{error}"
    );
}

#[test]
fn lz4_frames_of_every_size_have_the_header_that_kafka_writes() {
    for size_bytes in [0, 1, 64 * 1024, 200_000] {
        let frame = compressed(Compression::Lz4, &vec![7; size_bytes]);
        assert_eq!(frame[..7], *b"\x04\x22\x4d\x18\x60\x40\x82", "{size_bytes}");
    }
}

#[test]
fn lz4_checksums_are_compared() {
    let info = FrameInfo::new()
        .block_checksums(true)
        .content_checksum(true);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(b"checked checked checked").unwrap();
    let mut bytes = encoder.finish().unwrap();
    assert!(decompress(Compression::Lz4, &bytes.clone().into(), LIMIT).is_ok());
    *bytes.last_mut().unwrap() ^= 1;
    assert!(decompress(Compression::Lz4, &bytes.into(), LIMIT).is_err());
}

#[test]
fn names_and_ids_come_back() {
    for compression in Compression::ALL {
        assert_eq!(Compression::from_id(compression.id()), Some(compression));
        assert_eq!(
            Compression::from_name(compression.name()),
            Some(compression)
        );
    }
    assert_eq!(Compression::from_id(5), None);
    assert_eq!(Compression::from_name("producer"), None);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn garbage_never_panics(which in 0..4_usize, input: Vec<u8>) {
        let _unused = decompress(COMPRESSED[which], &input.into(), LIMIT);
    }

    #[test]
    fn damaged_data_never_panics(which in 0..4_usize, at: usize, flip in 1..=255_u8, cut: usize) {
        let mut bytes = compress(COMPRESSED[which], &[b'x'; 3000]).unwrap();
        let at = at % bytes.len();
        bytes[at] ^= flip;
        bytes.truncate(bytes.len() - cut % 3);
        let _unused = decompress(COMPRESSED[which], &bytes.into(), LIMIT);
    }
}
