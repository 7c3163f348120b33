//! Decodes input that may be endless, and need not be text.

use std::collections::VecDeque;
use std::io::{self, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

/// A reader that removes a byte order mark, and converts the UTF-16 that it announces to UTF-8. All other bytes are
/// unchanged. Invalid UTF-16 is an error.
#[derive(Debug)]
pub struct DecodingReader<R> {
    inner: R,
    is_started: bool,
    /// Set at the end of the input. A terminal would wait for a second Ctrl-D if it was read again.
    is_ended: bool,
    utf16: Option<Decoder>,
    decoded: VecDeque<u8>,
}

impl<R: Read> DecodingReader<R> {
    /// Decodes a stream from its start.
    pub const fn new(inner: R) -> Self {
        Self {
            inner,
            is_started: false,
            is_ended: false,
            utf16: None,
            decoded: VecDeque::new(),
        }
    }

    /// Waits for three bytes only if the first may begin a mark, because a line can be shorter than that.
    fn read_mark(&mut self) -> io::Result<()> {
        let mut start = Vec::new();
        self.inner.by_ref().take(1).read_to_end(&mut start)?;
        self.is_ended = start.is_empty();
        if matches!(start[..], [0xef..=0xff]) {
            self.is_ended = self.inner.by_ref().take(2).read_to_end(&mut start)? < 2;
        }
        let (encoding, mark_bytes) = Encoding::for_bom(&start).unwrap_or((UTF_8, 0));
        self.utf16 = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
        self.decode(&start[mark_bytes..])
    }

    fn decode(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(utf16) = &mut self.utf16 else {
            self.decoded.extend(bytes);
            return Ok(());
        };
        let capacity = utf16.max_utf8_buffer_length_without_replacement(bytes.len());
        let mut text = String::with_capacity(capacity.unwrap_or_default());
        let (result, _read) =
            utf16.decode_to_string_without_replacement(bytes, &mut text, self.is_ended);
        if result != DecoderResult::InputEmpty {
            return Err(io::Error::other(
                "the file starts as UTF-16 but contains invalid UTF-16",
            ));
        }
        self.decoded.extend(text.as_bytes());
        Ok(())
    }
}

impl<R: Read> Read for DecodingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !std::mem::replace(&mut self.is_started, true) {
            self.read_mark()?;
        }
        while self.decoded.is_empty() && !self.is_ended && !buffer.is_empty() {
            let count = self.inner.read(buffer)?;
            self.is_ended = count == 0;
            if self.utf16.is_none() {
                return Ok(count);
            }
            self.decode(&buffer[..count])?;
        }
        self.decoded.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a few bytes at a time, as a pipe may. Like a terminal, it must not be read after its end.
    struct ChunkedInput<'a> {
        rest: &'a [u8],
        chunk_bytes: u64,
        is_ended: bool,
    }

    impl Read for ChunkedInput<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            assert!(!self.is_ended, "reads on after the end");
            self.is_ended = self.rest.is_empty();
            self.rest.by_ref().take(self.chunk_bytes).read(buffer)
        }
    }

    fn reader(rest: &[u8], chunk_bytes: u64) -> DecodingReader<ChunkedInput<'_>> {
        DecodingReader::new(ChunkedInput {
            rest,
            chunk_bytes,
            is_ended: false,
        })
    }

    fn decoded(bytes: &[u8]) -> Vec<io::Result<Vec<u8>>> {
        let read = |chunk_bytes| {
            let mut all = Vec::new();
            reader(bytes, chunk_bytes)
                .read_to_end(&mut all)
                .map(|_| all)
        };
        [1, 2, 3, 100].map(read).into()
    }

    #[test]
    fn a_short_first_line_does_not_wait_for_more_input() {
        let (mut decoded, mut line) = (reader(b"a\n", 100), [0; 2]);
        decoded.read_exact(&mut line).expect("a line");
        assert_eq!((&line, decoded.inner.is_ended), (b"a\n", false));
    }

    #[test]
    fn a_mark_goes_wherever_the_buffer_ends() {
        let little = "\u{feff}ñ😀\n".encode_utf16().flat_map(u16::to_le_bytes);
        let big = "\u{feff}ñ😀\n".encode_utf16().flat_map(u16::to_be_bytes);
        for bytes in [
            little.collect(),
            big.collect(),
            "\u{feff}ñ😀\n".as_bytes().to_vec(),
        ] {
            for read in decoded(&bytes) {
                assert_eq!(read.expect("text"), "ñ😀\n".as_bytes());
            }
        }
    }

    #[test]
    fn bytes_without_a_mark_stay_as_they_are() {
        for bytes in [
            &b""[..],
            b"\xef",
            b"\xef\xbb",
            b"\xff\x00\xfe",
            b"a\0b\0",
            b"\xf1\r\n",
        ] {
            for read in decoded(bytes) {
                assert_eq!(read.expect("bytes"), bytes);
            }
        }
    }

    #[test]
    fn one_end_is_enough() {
        for typed in [&b""[..], b"\xef", b"a", b"\xff\xfea\0"] {
            let mut decoded = reader(typed, 100);
            decoded.read_to_end(&mut Vec::new()).expect("text");
            assert_eq!(decoded.read(&mut [0; 8]).expect("the end"), 0);
        }
    }

    #[test]
    fn what_only_begins_like_utf_16_is_refused() {
        for bytes in [
            &b"\xff\xfea"[..],
            b"\xff\xfea\0\x00\xd8b\0",
            b"\xfe\xff\xdc\0",
        ] {
            for read in decoded(bytes) {
                assert!(read.is_err(), "{bytes:?}");
            }
        }
    }
}
