//! Encoded messages that wait to be written, many of them with one system call.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Buf as _;
use protocol::wire::Segments;
use tokio::io::AsyncWrite;

/// Slices in one vectored write. Linux accepts up to 1024, but more than some dozens make it no faster.
const SLICES_MAX: usize = 64;

/// Messages in the order in which they are sent. The connection's task owns it.
#[derive(Debug, Default)]
pub(crate) struct SendQueue {
    messages: VecDeque<Segments>,
    queued_bytes: usize,
}

impl SendQueue {
    pub(crate) fn push(&mut self, message: Segments) {
        if !message.is_empty() {
            self.queued_bytes += message.len();
            self.messages.push_back(message);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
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
        self.poll_write(io, usize::MAX, cx)
    }

    /// As [`SendQueue::poll_flush`], and is ready after `bytes_max`.
    pub(crate) fn poll_write<IO: AsyncWrite + Unpin>(
        &mut self,
        io: &mut IO,
        mut bytes_max: usize,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        while !self.messages.is_empty() && bytes_max > 0 {
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let mut count = 0;
            for message in &self.messages {
                count += message.chunks_vectored(&mut slices[count..]);
                if count == SLICES_MAX {
                    break;
                }
            }
            let io = Pin::new(&mut *io);
            let written = ready!(match bytes_max < self.queued_bytes {
                true => io.poll_write_vectored(cx, &front(&slices[..count], bytes_max)),
                false => io.poll_write_vectored(cx, &slices[..count]),
            })?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.advance(written);
            // With TLS the count may be that of an earlier, larger write that was pending.
            bytes_max = bytes_max.saturating_sub(written);
        }
        Poll::Ready(Ok(()))
    }

    fn advance(&mut self, mut written: usize) {
        self.queued_bytes -= written;
        while let Some(front) = self.messages.front_mut() {
            if written < front.remaining() {
                front.advance(written);
                return;
            }
            written -= front.remaining();
            self.messages.pop_front();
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
            let write = poll_fn(|cx| send_queue.poll_write(&mut written, bytes_max, cx));
            write.await.expect("written");
            assert_eq!(written, all.as_bytes());
        }
    }
}
