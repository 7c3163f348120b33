//! Decodes the text files that users supply.
//!
//! Text is UTF-8, unless a byte order mark announces UTF-16, as Notepad and PowerShell write it. Invalid input is
//! rejected, because a replaced character would silently change a password or a record.

mod stream;

use encoding_rs::UTF_8;

pub use stream::DecodingReader;

/// Decodes a whole file, and removes its byte order mark.
///
/// # Errors
/// The bytes are not text.
pub fn decode(bytes: &[u8]) -> Result<String, TextDecodeError> {
    let (text, encoding, had_errors) = UTF_8.decode(bytes);
    let line_of = |character| {
        1 + text
            .chars()
            .take_while(|c| *c != character)
            .filter(|c| *c == '\n')
            .count()
    };
    // UTF-16 without a mark can be valid UTF-8. None of its keys would be known, and a node would start with defaults.
    if text.contains('\0') {
        return Err(TextDecodeError::Binary {
            line: line_of('\0'),
        });
    }
    if had_errors {
        let line = line_of(char::REPLACEMENT_CHARACTER);
        return Err(TextDecodeError::Malformed {
            line,
            encoding: encoding.name(),
        });
    }
    Ok(text.into_owned())
}

/// Like [`decode`], but also accepts Latin-1, which is the encoding of Java's properties files.
///
/// # Errors
/// The bytes are not text.
pub fn decode_properties(bytes: &[u8]) -> Result<String, TextDecodeError> {
    match decode(bytes) {
        Err(TextDecodeError::Malformed { encoding, .. }) if encoding == UTF_8.name() => {
            Ok(encoding_rs::mem::decode_latin1(bytes).into_owned())
        }
        decoded => decoded,
    }
}

/// Why a file cannot be decoded. Line numbers begin with 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextDecodeError {
    /// The file contains bytes that are invalid in its encoding.
    #[error("line {line} is not valid {encoding}: save the file as UTF-8")]
    Malformed {
        /// The first invalid line.
        line: usize,
        /// The encoding that the byte order mark announces, or UTF-8.
        encoding: &'static str,
    },
    /// The file is binary, UTF-32, or UTF-16 without a byte order mark.
    #[error("line {line}: contains a zero byte, so this is not a text file; save it as UTF-8")]
    Binary {
        /// The first line with a zero byte.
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
            wide(&marked, u16::to_le_bytes),
            wide(&marked, u16::to_be_bytes),
        ];
        for file in files {
            assert_eq!(decode(&file).as_deref(), Ok(TEXT), "{file:?}");
            assert_eq!(decode_properties(&file).as_deref(), Ok(TEXT), "{file:?}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn only_a_properties_file_may_be_latin_1() {
        let file = b"a=1\nb=\x80\xdc";
        assert_eq!(decode_properties(file).as_deref(), Ok("a=1\nb=\u{80}Ü"));
        let (line, encoding) = (2, "UTF-8");
        assert_eq!(
            decode(file),
            Err(TextDecodeError::Malformed { line, encoding })
        );
    }

    #[test]
    fn bytes_that_are_no_text_are_refused() {
        let mut cut = wide(&format!("\u{feff}{TEXT}"), u16::to_le_bytes);
        cut.pop();
        let (line, encoding) = (2, "UTF-16LE");
        assert_eq!(
            decode_properties(&cut),
            Err(TextDecodeError::Malformed { line, encoding })
        );
        for (file, line) in [
            (&b"a=1\nb=\0"[..], 2),
            (b"\0\0\0", 1),
            (b"\xff\xfe\0\0a\0\0\0", 1),
            (b"\0\0\xfe\xff\0\0\0a", 1),
            (&wide(TEXT, u16::to_le_bytes), 1),
            (&wide(TEXT, u16::to_be_bytes), 1),
        ] {
            assert_eq!(
                decode_properties(file),
                Err(TextDecodeError::Binary { line }),
                "{file:?}"
            );
        }
    }

    proptest::proptest! {
        #[test]
        fn no_bytes_make_reading_panic(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..64)) {
            if let Ok(text) = decode_properties(&bytes) {
                proptest::prop_assert!(!text.contains('\0'));
            }
        }
    }
}
