//! Splits the DATA of a stream into messages: a flag, a length, and protobuf.
//!
//! ```text
//!  HTTP/2 DATA ─► [slice] [slice] … ─► 0, length (5 bytes) ─► message
//! ```

use bytes::{Buf as _, Bytes};
use tonic::Status;

use super::slices::SliceQueue;

/// Size of a message's prefix: a flag (0: not compressed) and the length.
const PREFIX_BYTES: usize = 5;

/// Bytes that have arrived and were not taken yet.
#[derive(Debug)]
pub(super) struct GrpcMessageBuffer {
    bytes: SliceQueue,
    /// Length of the next message, once its prefix was read.
    len: Option<usize>,
    message_bytes_max: usize,
}

impl GrpcMessageBuffer {
    pub(super) fn new(message_bytes_max: usize) -> Self {
        Self {
            bytes: SliceQueue::default(),
            len: None,
            message_bytes_max,
        }
    }

    /// Raises the limit for messages.
    pub(super) const fn allow(&mut self, message_bytes_max: usize) {
        self.message_bytes_max = message_bytes_max;
    }

    /// Appends a slice without copying it.
    pub(super) fn push(&mut self, data: Bytes) {
        self.bytes.push(data);
    }

    /// Appends a few bytes by copying them.
    pub(super) fn push_copied(&mut self, data: &[u8]) {
        self.bytes.write(|out| out.extend_from_slice(data));
    }

    /// The number of bytes that were not taken yet.
    pub(super) fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    /// Whether there are no bytes of an incomplete message.
    pub(super) fn is_at_boundary(&self) -> bool {
        self.len.is_none() && !self.bytes.has_remaining()
    }

    /// The next message, if it is complete. `decode` must remove exactly the given number of bytes from the slices.
    ///
    /// # Errors
    /// The start of the next message is unknown after an error.
    pub(super) fn take<T, E: Into<Status>>(
        &mut self,
        decode: impl FnOnce(&mut SliceQueue, usize) -> Result<T, E>,
    ) -> Result<Option<T>, Status> {
        let len = match self.len {
            Some(len) => len,
            None if self.bytes.remaining() < PREFIX_BYTES => return Ok(None),
            None => self.prefix()?,
        };
        self.len = Some(len);
        if self.bytes.remaining() < len {
            return Ok(None);
        }
        self.len = None;
        decode(&mut self.bytes, len).map(Some).map_err(Into::into)
    }

    fn prefix(&mut self) -> Result<usize, Status> {
        if self.bytes.get_u8() != 0 {
            return Err(Status::unimplemented(
                "compressed messages are not supported",
            ));
        }
        let len = usize::try_from(self.bytes.get_u32()).unwrap_or(usize::MAX);
        if len > self.message_bytes_max {
            let max = self.message_bytes_max;
            let reason = format!("a message of {len} bytes, more than {max}");
            return Err(Status::out_of_range(reason));
        }
        Ok(len)
    }
}

#[cfg(test)]
mod tests {
    use bytes::{BufMut as _, BytesMut};
    use tonic::Code;

    use super::*;

    fn framed(flag: u8, message: &[u8]) -> BytesMut {
        let mut framed = BytesMut::new();
        framed.put_u8(flag);
        framed.put_u32(u32::try_from(message.len()).expect("short"));
        framed.put_slice(message);
        framed
    }

    fn take(messages: &mut GrpcMessageBuffer) -> Result<Option<Bytes>, Status> {
        messages.take(|bytes, len| Ok::<_, Status>(bytes.copy_to_bytes(len)))
    }

    #[test]
    fn messages_are_found_however_their_bytes_are_split() {
        let mut bytes = framed(0, b"one");
        bytes.unsplit(framed(0, b""));
        bytes.unsplit(framed(0, b"three"));
        let bytes = bytes.freeze();
        for len in 1..=bytes.len() {
            let mut messages = GrpcMessageBuffer::new(100);
            let mut found = Vec::new();
            for (i, slice) in bytes.chunks(len).enumerate() {
                if i % 2 == 0 {
                    messages.push_copied(slice);
                } else {
                    messages.push(Bytes::copy_from_slice(slice));
                }
                while let Some(message) = take(&mut messages).expect("sound") {
                    found.push(message);
                }
            }
            assert_eq!(found, ["one", "", "three"], "slices of {len}");
            assert!(messages.is_at_boundary());
        }
    }

    #[test]
    fn compressed_or_too_large_messages_are_refused() {
        for (bytes, code) in [
            (framed(1, b"one"), Code::Unimplemented),
            (framed(0, &[b'x'; 101]), Code::OutOfRange),
        ] {
            let mut messages = GrpcMessageBuffer::new(100);
            messages.push_copied(&bytes[..5]);
            assert_eq!(take(&mut messages).expect_err("refused").code(), code);
        }
    }
}
