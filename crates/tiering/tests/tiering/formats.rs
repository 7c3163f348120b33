//! The names and bytes of objects. Buckets outlive releases, so version 1 must never change.

use bytes::Bytes;
use metadata::RemoteObjectId;
use proptest::prelude::*;
use tiering::ObjectFormatError::{Corrupt, UnknownVersion};
use tiering::{
    CHUNK_BYTES, PartitionFolder, RemoteManifest, RemoteObject, RemoteSegmentIndex,
    RemoteTransaction,
};
use types::{LeaderEpoch, ProducerId, TopicId};

use crate::leader::TestLeader;

const PAGE: &str = "
    52445047 0001 0000000000000001 0000000000000001 00000000 0000000000000001 0000000000000000
    000000000000000a 000000000000000a ffffffffffffffff 0000000000000000 419436a3";
const MANIFEST: &str = "
    52444d46 0001 0000000000000009 00000001 0000000000000003 02 0000000000000003 00000001 0000000000000002
    00000000 0000000000000000 00000001 000000000000000a 0000000000000001 0000000000000001 00000000
    0000000000000002 000000000000000a 0000000000000001 0000000000000009 00000001 0000000000000002
    000000000000000a 0000000000000010 0000000000000006 0000000000000063 0000000000000064 9c9d7677";
const INDEX: &str = "
    52445349 0001 0000000000000002 0000000000000000 0000000000400000 0000000000000006 0000000000000032
    0000000000400000 0000000000400010 0000000000000009 000000000000001e 0000000000000001 0000000000000007
    0000000000000004 000000000000000c 61 62 63 a9931a97";

fn bytes_of(hex: &str) -> Bytes {
    let digits: String = hex.split_whitespace().collect();
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("hexadecimal digits");
    (0..digits.len()).step_by(2).map(byte).collect()
}

/// The object with one byte replaced, and a correct checksum.
fn resealed(hex: &str, position: usize, byte: u8) -> Bytes {
    let mut object = bytes_of(hex).to_vec();
    let length = object.len() - 4;
    object.truncate(length);
    object[position % length] = byte;
    object.extend(types::crc32c(&object).to_be_bytes());
    object.into()
}

fn sample_index() -> RemoteSegmentIndex {
    let mut index = RemoteSegmentIndex {
        chunks: Vec::new(),
        aborted: vec![RemoteTransaction {
            producer_id: ProducerId(7),
            first_offset: 4,
            last_offset: 12,
        }],
        producers: Bytes::from_static(b"abc"),
    };
    index.push_batch(CHUNK_BYTES - 1, 3, 50);
    index.push_batch(1, 6, 40);
    index.push_batch(16, 9, 30);
    index
}

#[test]
fn a_manifest_and_its_page_have_the_bytes_of_version_1() {
    let mut leader = TestLeader::new(&[10]);
    leader.policy.page_segments = 1;
    leader.run();
    leader.reelect(9);
    leader.policy.page_segments = 2;
    leader.now_ms = 100;
    leader.add_segments(&[6]);
    leader.delete_records(3);
    leader.run();
    let manifest = leader.manifest();
    let head = &leader.bucket[&RemoteObject::Manifest(manifest.id)];
    let pages = RemoteManifest::pages_of(head).unwrap();
    assert_eq!(*head, bytes_of(MANIFEST));
    assert_eq!(leader.bucket[&pages[0]], bytes_of(PAGE));
    assert_eq!(manifest.encode()[0].1, bytes_of(MANIFEST));
    assert_eq!([9, 10].map(|offset| manifest.epoch_at(offset).0), [0, 1]);
}

#[test]
fn a_segment_index_has_the_bytes_of_version_1() {
    assert_eq!(sample_index().encode(), bytes_of(INDEX));
    assert_eq!(
        RemoteSegmentIndex::decode(&bytes_of(INDEX)),
        Ok(sample_index())
    );
}

#[test]
fn a_segment_index_finds_chunks_and_aborted_transactions() {
    let index = sample_index();
    assert_eq!(
        [5, 6, 9].map(|offset| index.chunks_from(offset).len()),
        [2, 1, 0]
    );
    let counts = [0..4, 0..5, 12..20, 13..20].map(|range| index.aborted_in(range).count());
    assert_eq!(counts, [0, 1, 1, 0]);
    let outcomes = [4, 5, 12, 13].map(|end| index.is_aborted_after(ProducerId(7), end));
    assert_eq!(outcomes, [false, true, true, false]);
    assert!(!index.is_aborted_after(ProducerId(8), 9));
}

#[test]
fn decoding_rejects_every_truncation_and_every_changed_byte() {
    let damaged = |hex| {
        let object = bytes_of(hex);
        (0..object.len()).flat_map(move |position| {
            let mut changed = object.to_vec();
            changed[position] ^= 1;
            [object.slice(..position), changed.into()]
        })
    };
    for head in damaged(MANIFEST) {
        assert_eq!(
            RemoteManifest::decode(&head, &[bytes_of(PAGE)]),
            Err(Corrupt)
        );
    }
    for page in damaged(PAGE) {
        assert_eq!(
            RemoteManifest::decode(&bytes_of(MANIFEST), &[page]),
            Err(Corrupt)
        );
    }
    for index in damaged(INDEX) {
        assert_eq!(RemoteSegmentIndex::decode(&index), Err(Corrupt));
    }
}

#[test]
fn decoding_rejects_wrong_objects_with_correct_checksums() {
    let head = bytes_of(MANIFEST);
    assert_eq!(
        RemoteManifest::pages_of(&resealed(MANIFEST, 5, 2)),
        Err(UnknownVersion(2))
    );
    assert_eq!(RemoteSegmentIndex::decode(&head), Err(Corrupt));
    assert_eq!(RemoteManifest::decode(&head, &[]), Err(Corrupt));
    let empty_page = resealed(PAGE, 13, 0);
    assert_eq!(RemoteManifest::decode(&head, &[empty_page]), Err(Corrupt));

    let mut with_hole = TestLeader::settled(&[10, 10]).manifest();
    with_hole.segments[1].base_offset += 1;
    assert_eq!(
        RemoteManifest::decode(&with_hole.encode()[0].1, &[]),
        Err(Corrupt)
    );
    let mut unordered = sample_index();
    unordered.chunks.reverse();
    assert_eq!(
        RemoteSegmentIndex::decode(&unordered.encode()),
        Err(Corrupt)
    );
}

#[test]
fn partition_folder_parses_exactly_the_names_that_it_writes() {
    let folder = PartitionFolder {
        cluster_id: "c",
        folder: TopicId::ZERO,
        partition: 1,
    };
    let id = RemoteObjectId {
        generation: 5,
        leader_epoch: LeaderEpoch(2),
        number: 3,
    };
    let full = |name| format!("c/5/AAAAAAAAAAAAAAAAAAAAAA/{name}");
    for (object, name) in [
        (RemoteObject::Manifest(id), "1/manifest/2-3"),
        (RemoteObject::Page(id), "1/page/2-3"),
        (RemoteObject::Log(id, 42), "1/2-3/00000000000000000042.log"),
        (
            RemoteObject::Index(id, 42),
            "1/2-3/00000000000000000042.aux",
        ),
    ] {
        assert_eq!(folder.name(object), full(name));
        assert_eq!(folder.parse(5, &full(name)), Some(object));
        assert_eq!(folder.parse(6, &full(name)), None);
    }
    for name in [
        "10/page/2-3",
        "1/page/02-3",
        "1/page/2-3#1",
        "1/2-3/42.log",
        "1/",
    ] {
        assert_eq!(folder.parse(5, &full(name)), None, "{name}");
    }
}

proptest! {
    #[test]
    fn decoding_never_panics_on_arbitrary_fields(position: usize, byte: u8) {
        drop(RemoteSegmentIndex::decode(&resealed(INDEX, position, byte)));
        drop(RemoteManifest::decode(&bytes_of(MANIFEST), &[resealed(PAGE, position, byte)]));
        drop(RemoteManifest::decode(&resealed(MANIFEST, position, byte), &[bytes_of(PAGE)]));
    }

    #[test]
    fn pages_keep_all_segments_and_are_deleted_with_their_last_one(
        count in 1..20_usize,
        deleted_count in 0..20_usize,
        page_segments in 1..6_usize,
    ) {
        let deleted_count = deleted_count % count;
        let mut leader = TestLeader::new(&vec![1; count]);
        leader.policy.page_segments = page_segments;
        leader.settle();
        let segments = leader.manifest().segments;
        prop_assert_eq!(segments.len(), count);
        leader.reelect(1);
        leader.delete_records(segments[deleted_count].base_offset);
        leader.settle();
        prop_assert_eq!(leader.manifest().segments, &segments[deleted_count..]);
        let pages = leader.bucket.keys().filter(|object| matches!(object, RemoteObject::Page(_)));
        prop_assert_eq!(pages.count(), count / page_segments - deleted_count / page_segments);
    }
}
