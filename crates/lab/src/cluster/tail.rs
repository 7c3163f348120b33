//! The end of log files.

use std::path::Path;

/// The last lines of a file; none if it cannot be read.
pub fn last_lines(path: &Path, count: usize) -> Vec<String> {
    let text = std::fs::read(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let all: Vec<&str> = text.lines().collect();
    let last = all.iter().skip(all.len().saturating_sub(count));
    last.map(|line| (*line).to_owned()).collect()
}
