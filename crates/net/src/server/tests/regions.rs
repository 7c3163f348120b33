//! Responses with file regions, over plain TCP and TLS.

use std::os::fd::BorrowedFd;

use protocol::wire::FileRegion;
use tokio::task::yield_now;

use super::encrypted::start_and_connect;
use super::*;

/// The parts of a response: their size, and whether they are regions. The sizes lie around those of a TLS chunk and of
/// one `sendfile`.
const PARTS: [(usize, bool); 7] = [
    (1, true),
    (300, false),
    (262_144, true),
    (262_145, true),
    (100_000, false),
    (7, false),
    (1_100_000, true),
];

/// These bytes of each region have to be loaded.
const EVICTED: std::ops::Range<usize> = 30_000..290_000;

#[derive(Debug)]
struct MemoryRegion {
    bytes: Bytes,
    /// Access fails from this offset on.
    valid_bytes: usize,
}

impl MemoryRegion {
    fn slice(&self, offset: usize, max_bytes: usize) -> io::Result<&[u8]> {
        if offset >= self.valid_bytes || EVICTED.contains(&offset) {
            return Err(io::Error::other("evicted"));
        }
        Ok(&self.bytes[offset..self.bytes.len().min(offset + max_bytes)])
    }
}

impl FileRegion for MemoryRegion {
    fn size_bytes(&self) -> usize {
        self.bytes.len()
    }

    fn read_at(&self, buffer: &mut [u8], offset: usize) -> io::Result<()> {
        buffer.copy_from_slice(self.slice(offset, buffer.len())?);
        Ok(())
    }

    fn send_to(
        &self,
        socket: BorrowedFd<'_>,
        offset: usize,
        max_bytes: usize,
    ) -> io::Result<usize> {
        let bytes = self.slice(offset, max_bytes.min(20_000))?;
        Ok(rustix::io::write(socket, bytes)?)
    }

    fn load(&self, offset: usize) -> io::Result<Bytes> {
        if offset >= self.valid_bytes {
            return Err(io::Error::other("deleted"));
        }
        Ok(self
            .bytes
            .slice(offset..self.bytes.len().min(offset + 9000)))
    }
}

/// The body of the response to `R` or `F` with this second byte.
pub(super) fn body(key: u8) -> Vec<u8> {
    let size_bytes: usize = PARTS.iter().map(|part| part.0).sum();
    let pattern: Vec<u8> = (0..=250_u8).map(|byte| byte ^ key).collect();
    let mut body = pattern.repeat(size_bytes.div_ceil(pattern.len()));
    body.truncate(size_bytes);
    body
}

/// The response with that body, whose regions fail after `valid_bytes`.
pub(super) fn response(key: u8, valid_bytes: usize) -> Segments {
    let mut rest = reply_to(&body(key)).to_bytes();
    let mut segments = Segments::from(rest.split_to(4));
    for (size_bytes, is_region) in PARTS {
        let bytes = rest.split_to(size_bytes);
        if is_region {
            segments.push_region(Arc::new(MemoryRegion { bytes, valid_bytes }));
        } else {
            segments.push(bytes);
        }
    }
    segments
}

#[tokio::test]
async fn a_slow_reader_receives_regions_and_other_responses_intact_and_in_order() {
    for is_encrypted in [false, true] {
        // All responses are queued at once.
        let limits = ListenerLimits {
            max_unsent_bytes: 16 << 20,
            ..ListenerLimits::default()
        };
        let (server, mut peer) = start_and_connect(limits, is_encrypted).await;
        peer.send(&[b"R1", b"a", b"l1", b"R2", b"R3", b"end"]).await;
        server.orders.wait_for_dispatched(6).await;
        server.orders.complete(b'1');
        let [first, second, third] = (*b"123").map(body);
        let frames: [&[u8]; 6] = [&first, b"a", b"l1", &second, &third, b"end"];
        for (index, frame) in frames.into_iter().enumerate() {
            let expected = reply_to(frame).to_bytes();
            let mut received = vec![0; expected.len()];
            for chunk in received.chunks_mut(5000) {
                peer.0.read_exact(chunk).await.expect("read");
                // The server fills the socket again.
                yield_now().await;
            }
            assert!(
                received == expected,
                "response {index}, TLS: {is_encrypted}"
            );
        }
    }
}

#[tokio::test]
async fn a_region_that_fails_closes_the_connection_before_any_later_response() {
    for is_encrypted in [false, true] {
        let (server, mut peer) = start_and_connect(ListenerLimits::default(), is_encrypted).await;
        peer.send(&[b"F1", b"after"]).await;
        let mut received = Vec::new();
        // The end may be a reset.
        let _end = peer.0.read_to_end(&mut received).await;
        let whole = reply_to(&body(b'1')).to_bytes();
        assert!(
            (1..whole.len()).contains(&received.len()),
            "TLS: {is_encrypted}"
        );
        assert!(whole.starts_with(&received), "TLS: {is_encrypted}");
        assert_eq!(server.counters.panicked.load(Ordering::Relaxed), 0);
    }
}
