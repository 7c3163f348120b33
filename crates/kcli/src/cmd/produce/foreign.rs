//! Recognises files that do not have one event in each line, by their first bytes.

use crate::cmd::consume::CSV_HEADER;
use crate::failure::CommandFailure;

/// The first bytes of compressed files, the format's name, and the command that unpacks it.
const PACKED: [(&[u8], &str, &str); 4] = [
    (&[0x1f, 0x8b], "gzip", "zcat"),
    (&[0x28, 0xb5, 0x2f, 0xfd], "zstd", "zstdcat"),
    (b"\xfd7zXZ", "xz", "xzcat"),
    (b"PK\x03\x04", "zip", "unzip -p"),
];

/// The reason why the first line of a file cannot be an event.
pub(super) fn error(first_line: &[u8], file: &str) -> Option<CommandFailure> {
    let (_, kind, unpack) = PACKED.iter().find(|it| first_line.starts_with(it.0))?;
    let message = format!("{file}: a {kind} file, not lines of text");
    Some(
        CommandFailure::failed(message)
            .hint(format!("unpack it: {unpack} FILE | kcli produce TOPIC")),
    )
}

/// A hint at another option, for a file that can be read but looks like CSV or JSON.
pub(super) fn remark(first_line: &[u8], file: &str) -> Option<String> {
    (first_line == CSV_HEADER.trim_end().as_bytes()).then(|| {
        format!(
            "note: {file} looks like the output of `consume -o csv`, and each line becomes a \
             record value unchanged; to restore the original records, export them with -o jsonl \
             and produce them with --json-lines"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packed_file_is_no_text() {
        let refused = error(b"\x1f\x8b\x08\0", "a.gz").expect("gzip");
        assert_eq!(refused.message, "a.gz: a gzip file, not lines of text");
        assert!(refused.hints[0].contains("zcat FILE |"), "{refused:?}");
        assert!(error(b"PK is a text", "a").is_none());
    }

    #[test]
    fn a_table_of_ours_is_recognized() {
        let header = b"topic,partition,offset,timestamp,key,value";
        assert!(remark(header, "dump.csv").is_some());
        assert!(remark(b"topic,price", "dump.csv").is_none());
    }
}
