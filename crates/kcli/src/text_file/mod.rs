//! Opens and decodes all text files that users supply, whichever program wrote them.
//!
//! Notepad and spreadsheets put a byte-order mark in front, `>` in PowerShell writes UTF-16, and
//! lines end in three ways. [`read`] gives the whole text of a small file, and
//! [`config::text::DecodingReader`] the bytes of one of any size.

#[cfg(test)]
pub(crate) mod fake_terminal;
pub(crate) mod table;

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

/// The largest settings or offsets file.
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// How to handle text that is not Unicode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NonUnicodePolicy {
    /// Fail, and name the line.
    Refuse,
    /// Read it as Latin-1, as Java does with properties files.
    ReadAsLatin1,
}

/// Opens a file that the user named.
pub(crate) fn open(path: &Path) -> std::io::Result<File> {
    #[expect(
        clippy::disallowed_methods,
        reason = "a user's file to be read once, no log segment"
    )]
    File::open(path)
}

/// The text of a file, with `\n` as line breaks.
///
/// # Errors
/// A sentence that begins with the file's name.
pub(crate) fn read(path: &Path, not_unicode: NonUnicodePolicy) -> Result<String, String> {
    let named = |reason: String| format!("{}: {reason}", path.display());
    let bytes = read_within(path, FILE_BYTES_MAX).map_err(|error| named(error.to_string()))?;
    let bytes =
        bytes.ok_or_else(|| named("the file is larger than the limit of 64 MiB".to_owned()))?;
    decode(&bytes, not_unicode).map_err(named)
}

/// The bytes of a file; `None` if it has more. Pipes have no known size, so the limit applies while reading.
pub(crate) fn read_within(path: &Path, bytes_max: u64) -> std::io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    open(path)?.take(bytes_max + 1).read_to_end(&mut bytes)?;
    Ok((bytes.len() as u64 <= bytes_max).then_some(bytes))
}

/// Decodes bytes to text, with `\n` as line breaks.
pub(crate) fn decode(bytes: &[u8], not_unicode: NonUnicodePolicy) -> Result<String, String> {
    let text = match not_unicode {
        NonUnicodePolicy::Refuse => config::text::decode(bytes),
        NonUnicodePolicy::ReadAsLatin1 => config::text::decode_properties(bytes),
    };
    let text = text.map_err(|error| error.to_string())?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a=ñ\nb=😀\n";

    fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    #[test]
    fn every_unicode_encoding_gives_the_same_text() {
        let marked = format!("\u{feff}{TEXT}");
        for (what, bytes) in [
            ("plain", TEXT.as_bytes().to_vec()),
            ("a mark", marked.as_bytes().to_vec()),
            ("PowerShell", utf16(&marked, u16::to_le_bytes)),
            ("big end first", utf16(&marked, u16::to_be_bytes)),
            ("Windows", TEXT.replace('\n', "\r\n").into_bytes()),
            ("an old Mac", TEXT.replace('\n', "\r").into_bytes()),
        ] {
            let text = decode(&bytes, NonUnicodePolicy::Refuse);
            assert_eq!(text.as_deref(), Ok(TEXT), "{what}");
        }
        assert_eq!(decode(b"", NonUnicodePolicy::Refuse).as_deref(), Ok(""));
    }

    #[test]
    fn other_encodings_are_named_with_their_line_or_read_as_java_does() {
        let bytes = b"a=b\n# contrase\xf1a\n";
        let refused = decode(bytes, NonUnicodePolicy::Refuse).expect_err("no UTF-8");
        assert!(
            refused.starts_with("line 2 is not valid UTF-8"),
            "{refused}"
        );
        let text = decode(bytes, NonUnicodePolicy::ReadAsLatin1);
        assert_eq!(text.as_deref(), Ok("a=b\n# contraseña\n"));
        let half = decode(&[0xff, 0xfe, b'a'], NonUnicodePolicy::Refuse);
        assert!(half.expect_err("a half").contains("UTF-16"));
        let binary = decode(b"\xfe\xed\0\x02", NonUnicodePolicy::ReadAsLatin1);
        assert!(binary.expect_err("a key store").contains("zero byte"));
    }
}
