//! Responses whose records stay in a file.

use std::io;
use std::os::fd::BorrowedFd;
use std::sync::Arc;

use bytes::Bytes;
use protocol::frame::encode_response;
use protocol::messages::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};
use protocol::wire::{FileRegion, MessagePart};
use protocol::{ApiKey, RecordSet, Segments};

#[derive(Debug)]
struct MemoryRegion(Bytes);

impl FileRegion for MemoryRegion {
    fn size_bytes(&self) -> usize {
        self.0.len()
    }

    fn read_at(&self, buffer: &mut [u8], offset: usize) -> io::Result<()> {
        buffer.copy_from_slice(&self.0[offset..offset + buffer.len()]);
        Ok(())
    }

    fn send_to(&self, _socket: BorrowedFd<'_>, _offset: usize, _max: usize) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn load(&self, offset: usize) -> io::Result<Bytes> {
        Ok(self.0.slice(offset..))
    }
}

/// Encodes a response with empty, copied and shared record sets. Those of `in_file` are regions.
fn fetch_response(version: i16, in_file: &[u8]) -> Segments {
    let partition = |(index, size_bytes): (u8, usize)| {
        let bytes: Bytes = (index..=250).cycle().take(size_bytes).collect();
        let records = if in_file.contains(&index) {
            let region: Arc<dyn FileRegion> = Arc::new(MemoryRegion(bytes));
            RecordSet::from(region)
        } else {
            RecordSet::from(bytes)
        };
        assert_eq!(records.is_empty(), size_bytes == 0);
        PartitionData {
            partition_index: index.into(),
            records: Some(records),
            ..PartitionData::default()
        }
    };
    let sizes = [200_000, 1, 0, 100, 5000, 20_000];
    let response = FetchResponse {
        responses: vec![FetchableTopicResponse {
            partitions: (0..6).zip(sizes).map(partition).collect(),
            ..FetchableTopicResponse::default()
        }],
        ..FetchResponse::default()
    };
    encode_response(7, ApiKey::Fetch, version, &response).expect("a valid response")
}

#[test]
fn a_fetch_response_with_regions_has_the_same_bytes_as_one_in_memory() {
    let layouts: [&[u8]; 4] = [&[], &[5], &[0, 1, 5], &[0, 1, 3, 4, 5]];
    for version in ApiKey::Fetch.versions() {
        let expected = fetch_response(version, &[]).to_bytes();
        for in_file in layouts {
            let message = fetch_response(version, in_file);
            assert_eq!(message.len(), expected.len());
            let (mut sent, mut region_count) = (Vec::new(), 0);
            message.split(|part| match part {
                MessagePart::Memory(memory) => {
                    assert!(!memory.is_empty());
                    sent.extend_from_slice(&memory.to_bytes());
                }
                MessagePart::File(region) => {
                    let mut bytes = vec![0; region.size_bytes()];
                    region.read_at(&mut bytes, 0).expect("in memory");
                    sent.extend(bytes);
                    region_count += 1;
                }
            });
            assert_eq!(region_count, in_file.len());
            assert!(sent == expected, "version {version}, regions {in_file:?}");
        }
    }
}

#[test]
fn an_empty_message_has_no_parts() {
    Segments::default().split(|part| panic!("{part:?}"));
}
