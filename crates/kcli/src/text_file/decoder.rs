//! Decodes a stream: removes the byte-order mark, and converts UTF-16 to UTF-8. Streams without a mark are unchanged.

use std::io::{self, BufRead, Read};

/// The encodings that a byte-order mark can announce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16Little,
    Utf16Big,
}

const MARKS: [(&[u8], Encoding); 3] = [
    (b"\xef\xbb\xbf", Encoding::Utf8),
    (b"\xff\xfe", Encoding::Utf16Little),
    (b"\xfe\xff", Encoding::Utf16Big),
];

impl Encoding {
    /// The encoding that a byte-order mark at the start announces.
    fn marked(bytes: &[u8]) -> Option<Self> {
        let found = MARKS.iter().find(|(mark, _)| *mark == bytes);
        found.map(|(_, encoding)| *encoding)
    }

    /// Whether these bytes could be the start of a byte-order mark.
    fn may_be_marked(bytes: &[u8]) -> bool {
        MARKS.iter().any(|(mark, _)| mark.starts_with(bytes))
    }

    fn units(self, bytes: &[u8]) -> Vec<u16> {
        let unit = |pair: &[u8]| match (self, pair) {
            (Self::Utf16Big, &[high, low]) => u16::from_be_bytes([high, low]),
            (_, &[low, high]) => u16::from_le_bytes([low, high]),
            _ => 0,
        };
        bytes.chunks_exact(2).map(unit).collect()
    }
}

/// A reader that decodes another one.
#[derive(Debug)]
pub(crate) struct DecodingReader<R> {
    inner: R,
    /// Set at the end of the input. A terminal would wait for a second Ctrl-D if it was read again.
    is_ended: bool,
    /// `None` until the first bytes have been seen.
    encoding: Option<Encoding>,
    /// The first bytes of a character that is not complete yet.
    begun: Vec<u8>,
    /// Decoded bytes. Those from `given` on have not been returned yet.
    ready: Vec<u8>,
    given: usize,
}

impl<R: BufRead> DecodingReader<R> {
    /// Decodes a stream from its start.
    pub(crate) fn new(inner: R) -> Self {
        Self {
            inner,
            is_ended: false,
            encoding: None,
            begun: Vec::new(),
            ready: Vec::new(),
            given: 0,
        }
    }

    /// Reads no more than needed to detect a mark, since the input may be typed.
    fn look_for_mark(&mut self) -> io::Result<Encoding> {
        let mut first = Vec::new();
        loop {
            if let Some(encoding) = Encoding::marked(&first) {
                return Ok(encoding);
            }
            let next = match Encoding::may_be_marked(&first) {
                true => fill(&mut self.inner, &mut self.is_ended)?.first().copied(),
                false => None,
            };
            let Some(byte) = next else {
                self.ready = first;
                return Ok(Encoding::Utf8);
            };
            self.inner.consume(1);
            first.push(byte);
        }
    }

    /// Decodes more bytes. `false` at the end.
    fn decode_more(&mut self, encoding: Encoding) -> io::Result<bool> {
        let available = fill(&mut self.inner, &mut self.is_ended)?;
        let count = available.len();
        self.begun.extend_from_slice(available);
        self.inner.consume(count);
        let broken = || io::Error::other("the file starts as UTF-16 but contains invalid UTF-16");
        if count == 0 {
            return match self.begun.is_empty() {
                true => Ok(false),
                false => Err(broken()),
            };
        }
        let mut units = encoding.units(&self.begun);
        // The second half of a surrogate pair comes with the next bytes.
        if units
            .last()
            .is_some_and(|unit| (0xd800..0xdc00).contains(unit))
        {
            units.pop();
        }
        self.begun.drain(..units.len() * 2);
        let text = String::from_utf16(&units).map_err(|_e| broken())?;
        self.ready = text.into_bytes();
        self.given = 0;
        Ok(true)
    }
}

/// The next bytes. Empty after the first end of input.
fn fill<'a>(inner: &'a mut impl BufRead, is_ended: &mut bool) -> io::Result<&'a [u8]> {
    if *is_ended {
        return Ok(&[]);
    }
    let available = inner.fill_buf()?;
    *is_ended = available.is_empty();
    Ok(available)
}

impl<R: BufRead> Read for DecodingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let encoding = match self.encoding {
            Some(encoding) => encoding,
            None => {
                let found = self.look_for_mark()?;
                *self.encoding.insert(found)
            }
        };
        loop {
            let mut ready = &self.ready[self.given..];
            if !ready.is_empty() {
                let count = ready.read(buffer)?;
                self.given += count;
                return Ok(count);
            }
            if encoding == Encoding::Utf8 {
                let count = fill(&mut self.inner, &mut self.is_ended)?.read(buffer)?;
                self.inner.consume(count);
                return Ok(count);
            }
            if !self.decode_more(encoding)? {
                return Ok(0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;
    use crate::text_file::fake_terminal::FakeTerminalInput;

    fn decoded(bytes: &[u8]) -> Vec<io::Result<Vec<u8>>> {
        let read = |capacity| {
            let mut all = Vec::new();
            let reader = BufReader::with_capacity(capacity, bytes);
            DecodingReader::new(reader)
                .read_to_end(&mut all)
                .map(|_| all)
        };
        [1, 2, 3, 100].map(read).into()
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
            let mut decoded = DecodingReader::new(BufReader::new(FakeTerminalInput::new(typed)));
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
