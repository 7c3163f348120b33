//! The value of a numbered record: run, sequence number and time. It is text, so that users who read the topic see
//! where the records come from.

use bytes::Bytes;

const WORD: &str = "raudal-drill";
/// The largest size of a record.
const SIZE_MAX: usize = 1 << 20;

/// The content of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NumberedPayload {
    /// The id of the drill, as several drills may use one topic.
    pub run: u64,
    /// The number of the record within its partition, from 0.
    pub sequence: u64,
    /// When it was sent, in microseconds since the drill began.
    pub sent_us: u64,
}

impl NumberedPayload {
    /// Encodes it as a record's value, padded to `size`.
    #[must_use]
    pub fn to_bytes(self, size: usize) -> Bytes {
        let Self {
            run,
            sequence,
            sent_us,
        } = self;
        let mut text = format!("{WORD} {run:016x} {sequence} {sent_us} ").into_bytes();
        text.resize(text.len().max(size.min(SIZE_MAX)), b'.');
        text.into()
    }

    /// Parses a record's value; `None` if it was not written by a drill.
    #[must_use]
    pub fn parse(value: &[u8]) -> Option<Self> {
        let mut words = value.splitn(5, |byte| *byte == b' ');
        let mut next = || std::str::from_utf8(words.next()?).ok();
        if next()? != WORD {
            return None;
        }
        Some(Self {
            run: u64::from_str_radix(next()?, 16).ok()?,
            sequence: next()?.parse().ok()?,
            sent_us: next()?.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read() {
        let payload = NumberedPayload {
            run: 0xabc,
            sequence: 42,
            sent_us: 1_234_567,
        };
        let bytes = payload.to_bytes(100);
        assert_eq!(bytes.len(), 100);
        assert_eq!(NumberedPayload::parse(&bytes), Some(payload));
        assert_eq!(NumberedPayload::parse(&payload.to_bytes(0)), Some(payload));
    }

    #[test]
    fn what_others_wrote_is_no_payload() {
        for other in [
            &b""[..],
            b"verde",
            b"raudal-drill",
            b"raudal-drill x 1 2 ",
            b"\xff\xfe ",
        ] {
            assert_eq!(NumberedPayload::parse(other), None);
        }
    }
}
