//! Decodes the bytes of a properties file.
//!
//! Editors do not always save plain UTF-8: some write a byte order mark at the beginning, or use UTF-16. Both are
//! supported. Everything else is refused, because a file that cannot be decoded would look like an empty one, and the
//! node would start with defaults.

/// The first character of many files from Windows. It has no meaning.
pub(crate) const BYTE_ORDER_MARK: char = '\u{feff}';

/// Decodes a file. Bytes that are not UTF-8 count as Latin-1, in which Java reads properties: every byte is the code
/// point with its number.
///
/// # Errors
/// The bytes are not text.
pub fn decode(bytes: &[u8]) -> Result<String, TextDecodeError> {
    let text = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => return Err(TextDecodeError::Utf32),
        [0xff, 0xfe, rest @ ..] => decode_wide(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => decode_wide(rest, u16::from_be_bytes)?,
        // UTF-16 without a byte order mark: Latin letters have one byte that is zero.
        [1..=255, 0, ..] => decode_wide(bytes, u16::from_le_bytes)?,
        [0, 1..=255, ..] => decode_wide(bytes, u16::from_be_bytes)?,
        _ => match std::str::from_utf8(bytes) {
            Ok(text) => text.to_owned(),
            Err(_latin) => bytes.iter().map(|byte| char::from(*byte)).collect(),
        },
    };
    if let Some(at) = text.find('\0') {
        let before = text.get(..at).unwrap_or_default();
        let line = before.matches('\n').count() + 1;
        return Err(TextDecodeError::Binary { line });
    }
    Ok(text.trim_start_matches(BYTE_ORDER_MARK).to_owned())
}

fn decode_wide(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, TextDecodeError> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    if !rest.is_empty() {
        return Err(TextDecodeError::Utf16);
    }
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    String::from_utf16(&units).map_err(|_broken| TextDecodeError::Utf16)
}

/// Why a properties file cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextDecodeError {
    /// The file is UTF-32, which no editor writes by default.
    #[error("is encoded in UTF-32; save it as UTF-8")]
    Utf32,
    /// The file begins like UTF-16 but is malformed.
    #[error("looks like UTF-16, but is damaged; save it as UTF-8")]
    Utf16,
    /// The file contains zero bytes.
    #[error("line {line}: contains a zero byte, so this is not a text file; save it as UTF-8")]
    Binary {
        /// The line number, beginning with 1.
        line: usize,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "node.id=7\r\nbroker.rack=Überlingen\r\n";

    fn wide(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_file_reads_the_same_whatever_editor_saved_it() {
        let marked = format!("\u{feff}{TEXT}");
        let files = [
            TEXT.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            TEXT.chars()
                .map(|c| u8::try_from(c).expect("Latin-1"))
                .collect(),
            wide(TEXT, u16::to_le_bytes),
            wide(TEXT, u16::to_be_bytes),
            wide(&marked, u16::to_le_bytes),
            wide(&marked, u16::to_be_bytes),
        ];
        for file in files {
            assert_eq!(decode(&file).as_deref(), Ok(TEXT), "{file:?}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn bytes_that_are_no_text_are_refused() {
        let mut cut = wide(TEXT, u16::to_le_bytes);
        cut.pop();
        assert_eq!(decode(&cut), Err(TextDecodeError::Utf16));
        assert_eq!(
            decode(b"a=1\nb=\0"),
            Err(TextDecodeError::Binary { line: 2 })
        );
        assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0"), Err(TextDecodeError::Utf32));
        assert_eq!(decode(b"\0\0\0"), Err(TextDecodeError::Binary { line: 1 }));
    }

    proptest::proptest! {
        #[test]
        fn no_bytes_make_reading_panic(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..64)) {
            if let Ok(text) = decode(&bytes) {
                proptest::prop_assert!(!text.contains('\0'));
            }
        }
    }
}
