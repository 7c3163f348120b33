//! Values of records, as numbers and as text.

use crate::history::HistoryValue;

/// The text of a value: sixteen hexadecimal digits, then padding.
#[must_use]
pub fn to_bytes(value: HistoryValue, len: usize) -> bytes::Bytes {
    let mut text = format!("{value:016x}");
    text.extend(std::iter::repeat_n('.', len.saturating_sub(text.len())));
    text.into_bytes().into()
}

/// Reads a value back. Text of another form gives a value that was never sent.
#[must_use]
pub fn from_bytes(bytes: Option<&[u8]>) -> HistoryValue {
    let text = bytes.and_then(|bytes| std::str::from_utf8(bytes).ok());
    let ours = |text: &str| u64::from_str_radix(text.get(..16)?, 16).ok();
    text.and_then(|text| of_java(text).or_else(|| ours(text)))
        .unwrap_or(u64::MAX)
}

/// A value that Apache Kafka's `VerifiableProducer` writes, `PREFIX.COUNT`, as a number.
#[must_use]
pub fn of_java(text: &str) -> Option<HistoryValue> {
    let (prefix, count) = text.split_once('.')?;
    let (prefix, count): (u32, u32) = (prefix.parse().ok()?, count.parse().ok()?);
    Some(u64::from(prefix) << 32 | u64::from(count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_back_from_its_record() {
        let bytes = to_bytes(0x1_0000_002a, 100);
        assert_eq!(bytes.len(), 100);
        assert_eq!(from_bytes(Some(&bytes)), 0x1_0000_002a);
        assert_eq!(from_bytes(Some(b"short")), u64::MAX);
        assert_eq!(from_bytes(None), u64::MAX);
        assert_eq!(from_bytes(Some(b"7.12")), 7 << 32 | 12);
    }
}
