//! Encoded messages that wait to be written, many of them with one system call.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf as _, Bytes, BytesMut};
use protocol::wire::{FileRegion, MessagePart, Segments};
use tokio::io::{AsyncWrite, Interest};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

/// Slices in one vectored write. Linux accepts up to 1024, but more than some dozens make it no faster.
const SLICES_MAX: usize = 64;
/// One `sendfile` is offered this much, which is more than a socket takes at once.
const SENDFILE_BYTES_MAX: usize = 1024 * 1024;
/// A region that has to be encrypted is read in chunks that stay in the CPU's cache. With a quarter of this size,
/// consumers cost a sixth more.
pub(crate) const CHUNK_BYTES: usize = 256 * 1024;
/// The position of a chunk in its buffer. rustls copies it to 5 bytes after a page boundary, and on AMD processors a copy
/// is 15 times slower if its target lies a few bytes after its source within their pages.
const CHUNK_START: usize = 256;

/// Limits the loads of regions, so that a disk that hangs cannot take all of tokio's blocking threads.
static LOADS: Semaphore = Semaphore::const_new(8);
/// A connection that has waited this long for a permit is closed, so that a disk that hangs does not stall the consumers of
/// the other disks. Its client fetches again, through the threads of its own log directory.
const LOAD_WAIT_MAX: Duration = Duration::from_secs(5);

/// Messages in the order in which they are sent. The connection's task owns it.
#[derive(Debug, Default)]
pub(crate) struct SendQueue {
    parts: VecDeque<MessagePart>,
    queued_bytes: usize,
    /// The bytes of the first region that are sent, or that precede it as a chunk in memory.
    region_offset: usize,
    /// Set while the next bytes of that region are read from the disk.
    loading: Option<AbortOnDropHandle<io::Result<Bytes>>>,
    /// The memory of the last chunk, which is reused until the queue is empty.
    chunk_buffer: Option<Bytes>,
}

impl SendQueue {
    pub(crate) fn push(&mut self, message: Segments) {
        self.queued_bytes += message.len();
        message.split(|part| self.parts.push_back(part));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    pub(crate) fn queued_bytes(&self) -> usize {
        self.queued_bytes
    }

    /// Writes until nothing is left or the socket accepts no more.
    pub(crate) fn poll_flush<IO: AsyncWrite + Unpin>(
        &mut self,
        io: &mut IO,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_write(io, |_| None, usize::MAX, cx)
    }

    /// As [`SendQueue::poll_flush`], and is ready after `bytes_max`. File regions go directly to the stream's
    /// `plain_socket` if it has one.
    pub(crate) fn poll_write<IO: AsyncWrite + Unpin>(
        &mut self,
        io: &mut IO,
        plain_socket: impl Fn(&IO) -> Option<&TcpStream>,
        mut bytes_max: usize,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        while let Some(part) = self.parts.front().filter(|_| bytes_max > 0) {
            let written = match part {
                MessagePart::Memory(_) => ready!(self.poll_write_memory(io, bytes_max, cx))?,
                MessagePart::File(region) => {
                    let (region, socket) = (Arc::clone(region), plain_socket(io));
                    match ready!(self.poll_region(region, socket, bytes_max, cx))? {
                        Some(written) => written,
                        None => continue,
                    }
                }
            };
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.queued_bytes -= written;
            // With TLS the count may be that of an earlier, larger write that was pending.
            bytes_max = bytes_max.saturating_sub(written);
        }
        self.chunk_buffer.take_if(|_| self.parts.is_empty());
        Poll::Ready(Ok(()))
    }

    /// Writes from the parts that precede the first region.
    fn poll_write_memory<IO: AsyncWrite + Unpin>(
        &mut self,
        io: &mut IO,
        bytes_max: usize,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        let mut slices = [IoSlice::new(&[]); SLICES_MAX];
        let mut count = 0;
        for part in &self.parts {
            match part {
                MessagePart::Memory(message) if count < SLICES_MAX => {
                    count += message.chunks_vectored(&mut slices[count..]);
                }
                _ => break,
            }
        }
        let io = Pin::new(io);
        let written = ready!(if bytes_max < self.queued_bytes {
            io.poll_write_vectored(cx, &front(&slices[..count], bytes_max))
        } else {
            io.poll_write_vectored(cx, &slices[..count])
        })?;
        let mut left = written;
        while let Some(MessagePart::Memory(message)) = self.parts.front_mut() {
            if left < message.remaining() {
                message.advance(left);
                break;
            }
            left -= message.remaining();
            self.parts.pop_front();
        }
        Poll::Ready(Ok(written))
    }

    /// Sends bytes of the first part, which is `region`, and returns their number. Returns `None` if it has only prepared
    /// them for sending.
    fn poll_region(
        &mut self,
        region: Arc<dyn FileRegion>,
        plain_socket: Option<&TcpStream>,
        bytes_max: usize,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Option<usize>>> {
        let offset = self.region_offset;
        if let Some(loading) = &mut self.loading {
            let loaded = ready!(Pin::new(loading).poll(cx));
            self.loading = None;
            self.replace_with_chunk(loaded??);
            return Poll::Ready(Ok(None));
        }
        let sent = if let Some(socket) = plain_socket {
            let sent = ready!(poll_send(&*region, offset, bytes_max, socket, cx));
            sent.inspect(|bytes| self.advance_region(*bytes)).map(Some)
        } else {
            let chunk = self.read_chunk(&*region);
            chunk
                .map(|chunk| self.replace_with_chunk(chunk))
                .map(|()| None)
        };
        Poll::Ready(match sent {
            Err(error) if error.kind() == io::ErrorKind::Other => {
                self.loading = Some(AbortOnDropHandle::new(tokio::spawn(load(region, offset))));
                Ok(None)
            }
            sent => sent,
        })
    }

    /// Reads the next bytes of the first part, which is `region`.
    fn read_chunk(&mut self, region: &dyn FileRegion) -> io::Result<Bytes> {
        let end = CHUNK_START + (region.size_bytes() - self.region_offset).min(CHUNK_BYTES);
        let reclaimed = self
            .chunk_buffer
            .take()
            .and_then(|buffer| buffer.try_into_mut().ok());
        let mut buffer = reclaimed.unwrap_or_else(|| BytesMut::zeroed(CHUNK_START + CHUNK_BYTES));
        region.read_at(&mut buffer[CHUNK_START..end], self.region_offset)?;
        Ok(self
            .chunk_buffer
            .insert(buffer.freeze())
            .slice(CHUNK_START..end))
    }

    /// Replaces the next bytes of the first region with their copy in memory.
    fn replace_with_chunk(&mut self, chunk: Bytes) {
        self.advance_region(chunk.len());
        self.parts.push_front(MessagePart::Memory(chunk.into()));
    }

    fn advance_region(&mut self, bytes: usize) {
        self.region_offset += bytes;
        if let Some(MessagePart::File(region)) = self.parts.front()
            && self.region_offset >= region.size_bytes()
        {
            self.parts.pop_front();
            self.region_offset = 0;
        }
    }
}

async fn load(region: Arc<dyn FileRegion>, offset: usize) -> io::Result<Bytes> {
    let permit = timeout(LOAD_WAIT_MAX, LOADS.acquire()).await?;
    let loading = spawn_blocking(move || {
        let _permit = permit;
        region.load(offset)
    });
    loading.await?
}

fn poll_send(
    region: &dyn FileRegion,
    offset: usize,
    bytes_max: usize,
    socket: &TcpStream,
    cx: &mut Context<'_>,
) -> Poll<io::Result<usize>> {
    let send = || region.send_to(socket.as_fd(), offset, bytes_max.min(SENDFILE_BYTES_MAX));
    loop {
        ready!(socket.poll_write_ready(cx))?;
        match socket.try_io(Interest::WRITABLE, send) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            sent => return Poll::Ready(sent),
        }
    }
}

/// The first bytes of the slices.
fn front<'a>(slices: &'a [IoSlice<'_>], mut bytes_max: usize) -> Vec<IoSlice<'a>> {
    let part = |slice: &'a IoSlice<'_>| {
        let len = slice.len().min(bytes_max);
        bytes_max -= len;
        IoSlice::new(&slice[..len])
    };
    slices.iter().map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use std::future::poll_fn;

    #[tokio::test]
    async fn responses_are_written_in_order_to_a_socket_that_accepts_three_bytes_at_a_time() {
        let (mut ours, mut theirs) = tokio::io::duplex(3);
        let mut send_queue = SendQueue::default();
        for pieces in [&["ab", "", "cdefg"][..], &[], &["h"]] {
            let mut message = Segments::default();
            for piece in pieces {
                message.push(Bytes::from_static(piece.as_bytes()));
            }
            send_queue.push(message);
        }
        assert_eq!(send_queue.queued_bytes(), 8);

        let reading = tokio::spawn(async move {
            let mut all = String::new();
            tokio::io::AsyncReadExt::read_to_string(&mut theirs, &mut all)
                .await
                .map(|_| all)
        });
        poll_fn(|cx| send_queue.poll_flush(&mut ours, cx))
            .await
            .expect("written");
        assert!(send_queue.is_empty() && send_queue.queued_bytes() == 0);
        drop(ours);
        assert_eq!(reading.await.expect("joined").expect("read"), "abcdefgh");
    }

    #[tokio::test]
    async fn a_write_with_a_limit_ends_there_within_a_message() {
        let (mut send_queue, mut written) = (SendQueue::default(), Vec::new());
        for message in ["abc", "defg", "h"] {
            send_queue.push(Bytes::from_static(message.as_bytes()).into());
        }
        for (bytes_max, all) in [(0, ""), (5, "abcde"), (5, "abcdefgh")] {
            let write = poll_fn(|cx| send_queue.poll_write(&mut written, |_| None, bytes_max, cx));
            write.await.expect("written");
            assert_eq!(written, all.as_bytes());
        }
    }
}
