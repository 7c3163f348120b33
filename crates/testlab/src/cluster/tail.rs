//! The end of a log file, for the message of a failed test.

use std::path::Path;

use lab::cluster::last_lines;

/// The longest part of a log line that [`tail`] shows.
const LINE_CHARS_MAX: usize = 240;

/// The last lines of a file as one text. Long lines are shortened.
#[must_use]
pub fn tail(path: &Path, count: usize) -> String {
    let short = |line: String| line.chars().take(LINE_CHARS_MAX).collect();
    let lines: Vec<String> = last_lines(path, count).into_iter().map(short).collect();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tail_of_a_missing_file_is_empty() {
        assert_eq!(tail(Path::new("/nowhere/at/all"), 3), "");
    }
}
