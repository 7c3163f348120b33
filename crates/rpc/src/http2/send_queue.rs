//! Messages to the peer, in DATA frames that fit into its windows.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};

use super::frame::{
    FRAME_BYTES_DEFAULT, HEADER_BYTES, Http2FrameHeader, STREAM, WINDOW_BYTES_DEFAULT, kind,
};
use super::slices::SliceQueue;

/// Size of a message's prefix: a flag (0: not compressed) and the length.
const PREFIX_BYTES: usize = 5;

/// Frames that wait for the socket, and messages that wait for the peer's windows.
#[derive(Debug)]
pub(super) struct Http2SendQueue {
    frames: SliceQueue,
    waiting: SliceQueue,
    /// The frame that ends this side of the stream. It is sent after everything else.
    end: Option<BytesMut>,
    /// How many bytes the peer accepts on the stream, and on the connection. New settings may make these negative.
    stream_window: i64,
    connection_window: i64,
    initial_window: u32,
    /// The largest frame that the peer accepts.
    frame_bytes_max: usize,
}

impl Default for Http2SendQueue {
    fn default() -> Self {
        Self {
            frames: SliceQueue::default(),
            waiting: SliceQueue::default(),
            end: None,
            stream_window: WINDOW_BYTES_DEFAULT.into(),
            connection_window: WINDOW_BYTES_DEFAULT.into(),
            initial_window: WINDOW_BYTES_DEFAULT,
            frame_bytes_max: FRAME_BYTES_DEFAULT,
        }
    }
}

impl Http2SendQueue {
    /// The bytes that are ready for the socket.
    pub(super) fn frames(&mut self) -> &mut SliceQueue {
        &mut self.frames
    }

    /// Whether everything was written to the socket.
    pub(super) fn is_empty(&self) -> bool {
        !self.frames.has_remaining() && !self.waiting.has_remaining() && self.end.is_none()
    }

    /// Appends a frame that needs no window.
    pub(super) fn control(&mut self, write: impl FnOnce(&mut BytesMut)) {
        self.frames.write(write);
    }

    /// Appends a message of `len` bytes.
    pub(super) fn message(&mut self, len: usize, write: impl FnOnce(&mut SliceQueue)) {
        let all = PREFIX_BYTES + len;
        let fits_in_a_frame = !self.waiting.has_remaining() && all <= self.allowance();
        let out = if fits_in_a_frame {
            self.spend(all);
            self.frames.write(|out| {
                out.reserve(HEADER_BYTES + all.min(FRAME_BYTES_DEFAULT));
                Http2FrameHeader::new(all, kind::DATA, 0, STREAM).put(out);
            });
            &mut self.frames
        } else {
            &mut self.waiting
        };
        let before = out.remaining();
        out.write(|out| {
            out.put_u8(0);
            // The receiver refuses messages that are much smaller than this limit.
            out.put_u32(u32::try_from(len).unwrap_or(u32::MAX));
        });
        write(out);
        debug_assert_eq!(out.remaining() - before, all, "as long as announced");
        self.pack();
    }

    /// Ends this side of the stream with this frame, after everything else was sent.
    pub(super) fn finish(&mut self, end: BytesMut) {
        self.end = Some(end);
        self.pack();
    }

    /// Called when the peer accepts `more` bytes.
    pub(super) fn on_window(&mut self, is_stream: bool, more: u32) {
        let window = match is_stream {
            true => &mut self.stream_window,
            false => &mut self.connection_window,
        };
        *window = window.saturating_add(more.into());
        self.pack();
    }

    /// Called when the peer changes the initial window, which also applies to open streams.
    pub(super) fn on_initial_window(&mut self, bytes: u32) {
        self.stream_window += i64::from(bytes) - i64::from(self.initial_window);
        self.initial_window = bytes;
        self.pack();
    }

    pub(super) fn on_frame_bytes_max(&mut self, bytes: u32) {
        self.frame_bytes_max = (bytes as usize).clamp(FRAME_BYTES_DEFAULT, (1 << 24) - 1);
    }

    /// How many bytes the next frame may have.
    fn allowance(&self) -> usize {
        let window = self.stream_window.min(self.connection_window);
        usize::try_from(window).map_or(0, |window| window.min(self.frame_bytes_max))
    }

    fn spend(&mut self, bytes: usize) {
        // At most the allowance, which has 24 bits.
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        self.stream_window -= bytes;
        self.connection_window -= bytes;
    }

    /// Packs waiting messages into frames, as far as the windows allow.
    fn pack(&mut self) {
        let mut pieces: Vec<Bytes> = Vec::new();
        while self.waiting.has_remaining() && self.allowance() > 0 {
            let len = self.allowance().min(self.waiting.remaining());
            self.spend(len);
            let header = Http2FrameHeader::new(len, kind::DATA, 0, STREAM);
            self.frames.write(|out| header.put(out));
            // The bytes are there, because `len` is at most what remains.
            let _taken = self.waiting.take_pieces(len, &mut pieces);
            for piece in pieces.drain(..) {
                self.frames.push(piece);
            }
        }
        if !self.waiting.has_remaining()
            && let Some(end) = self.end.take()
        {
            self.frames.write(|out| out.put_slice(&end));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The payloads of the DATA frames that are ready.
    fn written(send_queue: &mut Http2SendQueue) -> Vec<Bytes> {
        let frames = send_queue.frames();
        let mut bytes = frames.copy_to_bytes(frames.remaining());
        let mut payloads = Vec::new();
        while let Some(header) = Http2FrameHeader::parse(&bytes) {
            assert_eq!((header.kind, header.stream), (kind::DATA, STREAM));
            bytes.advance(HEADER_BYTES);
            payloads.push(bytes.split_to(header.len));
        }
        assert!(bytes.is_empty());
        payloads
    }

    fn put(send_queue: &mut Http2SendQueue, len: usize) {
        send_queue.message(len, |out| out.push(vec![7; len].into()));
    }

    #[test]
    fn a_small_message_is_one_frame() {
        let mut send_queue = Http2SendQueue::default();
        put(&mut send_queue, 3);
        put(&mut send_queue, 0);
        let frames = written(&mut send_queue);
        assert_eq!(frames[0][..], [0, 0, 0, 0, 3, 7, 7, 7]);
        assert_eq!(frames[1][..], [0; 5]);
        assert!(send_queue.is_empty());
    }

    #[test]
    fn frames_are_as_large_as_the_peer_takes_and_wait_for_its_windows() {
        let mut send_queue = Http2SendQueue::default();
        put(&mut send_queue, 100_000);
        put(&mut send_queue, 1);
        let lens = |frames: Vec<Bytes>| frames.iter().map(Bytes::len).collect::<Vec<_>>();
        let first = written(&mut send_queue);
        assert_eq!(lens(first), [16_384, 16_384, 16_384, 16_383]);
        assert!(!send_queue.is_empty());
        send_queue.on_window(true, 10);
        assert_eq!(
            lens(written(&mut send_queue)),
            [0; 0],
            "the connection's is empty"
        );
        send_queue.on_window(false, 1 << 20);
        assert_eq!(lens(written(&mut send_queue)), [10]);
        send_queue.on_frame_bytes_max(1 << 20);
        send_queue.on_initial_window(WINDOW_BYTES_DEFAULT + 34_461);
        assert_eq!(lens(written(&mut send_queue)), [34_461]);
        // The last byte of the first message, and the whole second one.
        send_queue.on_window(true, 100);
        assert_eq!(lens(written(&mut send_queue)), [5 + 1 + 5 - 6]);
        assert!(send_queue.is_empty());
    }

    #[test]
    fn data_waits_after_the_peer_has_reduced_the_window() {
        let mut send_queue = Http2SendQueue::default();
        put(&mut send_queue, 60_000);
        let _sent = written(&mut send_queue);
        send_queue.on_initial_window(0);
        send_queue.on_window(false, 1 << 20);
        put(&mut send_queue, 1);
        send_queue.on_window(true, 60_005);
        assert!(written(&mut send_queue).is_empty());
        send_queue.on_window(true, 6);
        assert_eq!(written(&mut send_queue).len(), 1);
    }
}
