//! Splits a stream of bytes at a delimiter.

use std::io::BufRead;

use bytes::Bytes;

use super::line::find;

/// The largest line, longer than any broker accepts.
const LINE_BYTES_MAX: usize = 1 << 30;

/// Reads a stream line by line.
pub(super) struct DelimitedReader<'a, R> {
    reader: R,
    delimiter: &'a [u8],
    pending: Vec<u8>,
    /// Set at the end of the stream. A terminal would wait for a second Ctrl-D if it was read again.
    is_ended: bool,
    /// The number of the next line, from 1.
    next: usize,
}

impl<'a, R: BufRead> DelimitedReader<'a, R> {
    pub(super) fn new(reader: R, delimiter: &'a [u8]) -> Self {
        Self {
            reader,
            delimiter,
            pending: Vec::new(),
            is_ended: false,
            next: 1,
        }
    }

    /// At least one line, and further lines that are available without waiting, with the number of the first. `None`
    /// at the end.
    pub(super) fn next_lines(&mut self) -> std::io::Result<Option<(usize, Vec<Bytes>)>> {
        let lines = self.read()?;
        let first = self.next;
        self.next += lines.len();
        Ok((!lines.is_empty()).then_some((first, lines)))
    }

    fn read(&mut self) -> std::io::Result<Vec<Bytes>> {
        while !self.is_ended {
            let available = self.reader.fill_buf()?;
            if available.is_empty() {
                self.is_ended = true;
                return Ok(self.rest());
            }
            let count = available.len();
            let searched = self.pending.len().saturating_sub(self.delimiter.len() - 1);
            self.pending.extend_from_slice(available);
            self.reader.consume(count);
            if find(&self.pending[searched..], self.delimiter).is_some() {
                return Ok(self.cut());
            }
            if self.pending.len() > LINE_BYTES_MAX {
                return Err(std::io::Error::other("the line is longer than 1 GiB"));
            }
        }
        Ok(Vec::new())
    }

    fn cut(&mut self) -> Vec<Bytes> {
        let whole = Bytes::from(std::mem::take(&mut self.pending));
        let (mut lines, mut start) = (Vec::new(), 0);
        while let Some(at) = find(&whole[start..], self.delimiter) {
            lines.push(self.line(whole.slice(start..start + at)));
            start += at + self.delimiter.len();
        }
        self.pending.extend_from_slice(&whole[start..]);
        lines
    }

    /// The bytes after the last delimiter.
    fn rest(&mut self) -> Vec<Bytes> {
        match self.pending.is_empty() {
            true => Vec::new(),
            false => {
                let last = Bytes::from(std::mem::take(&mut self.pending));
                vec![self.line(last)]
            }
        }
    }

    /// A line without the carriage return of Windows line breaks.
    fn line(&self, line: Bytes) -> Bytes {
        match line.last() {
            Some(b'\r') if self.delimiter == b"\n" => line.slice(..line.len() - 1),
            _ => line,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;
    use crate::text_file::fake_terminal::FakeTerminalInput;

    fn lines(input: &str, delimiter: &str, capacity: usize) -> Vec<String> {
        let reader = BufReader::with_capacity(capacity, input.as_bytes());
        let mut lines = DelimitedReader::new(reader, delimiter.as_bytes());
        let mut all = Vec::new();
        while let Some((first, some)) = lines.next_lines().expect("no error") {
            assert_eq!(first, all.len() + 1);
            let text = some.into_iter();
            all.extend(text.map(|line| String::from_utf8_lossy(&line).into_owned()));
        }
        all
    }

    #[test]
    fn lines_are_cut_wherever_the_buffer_ends() {
        for capacity in [1, 2, 3, 100] {
            assert_eq!(lines("a\nbb\r\n\nc", "\n", capacity), ["a", "bb", "", "c"]);
            assert_eq!(lines("a--b-c--", "--", capacity), ["a", "b-c"]);
        }
    }

    #[test]
    fn one_end_is_enough_after_an_unfinished_line() {
        let mut lines =
            DelimitedReader::new(BufReader::new(FakeTerminalInput::new(b"a\nb")), b"\n");
        let mut next = || lines.next_lines().expect("no error");
        assert_eq!(next(), Some((1, vec!["a".into()])));
        assert_eq!(next(), Some((2, vec!["b".into()])));
        assert_eq!(next(), None);
        assert_eq!(next(), None);
    }

    #[test]
    fn nothing_gives_no_lines() {
        assert!(lines("", "\n", 10).is_empty());
        assert_eq!(lines("\n", "\n", 10), [""]);
    }
}
