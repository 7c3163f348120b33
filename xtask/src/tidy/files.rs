//! Files: one story each, opened by a `//!`, nothing left for later, nothing heavy.

use anyhow::Result;

use super::repo::Repo;
use super::source::is_test_file;

/// A file longer than this has a second story in it (look for it at 500). One story is not cut in pieces before.
const LINES_MAX: usize = 700;
/// Larger files are data or build products, which do not belong here.
const BYTES_MAX: u64 = 1 << 20;
/// Long by nature: one table or generated.
const LONG: &[&str] = &[
    "crates/protocol/src/messages/",
    "crates/protocol/src/api_key/table.rs",
];
const BINARY: &[&str] = &[
    ".jar", ".so", ".o", ".a", ".zip", ".gz", ".exe", ".class", ".png",
];

/// The binary files that are allowed: data that released versions wrote, which tests open, and the README's picture.
const ALLOWED_BINARIES: &[&str] = &[
    "crates/controller/src/quorum/durable/former/b28b05f/",
    "crates/raudal/tests/e2e/released/",
    "docs/console-failover.png",
];

/// `make test` runs the tests that are ignored for this reason if the variable is set. It finds them by their module.
const NEEDS_KAFKA: &str = "#[ignore = \"needs KAFKA_LIBS\"]";

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    for file in &repo.files {
        let size = repo.root.join(file).metadata()?.len();
        if size > BYTES_MAX && file != "Cargo.lock" {
            complaints.push(format!("{file}: {size} bytes"));
        }
        let is_allowed = ALLOWED_BINARIES.iter().any(|path| file.starts_with(path));
        if !is_allowed && BINARY.iter().any(|end| file.ends_with(end)) {
            complaints.push(format!("{file}: binaries are not kept in the repository"));
        }
    }
    for file in repo.rust_files() {
        let Some(text) = repo.text(file)? else {
            complaints.push(format!("{file}: not UTF-8"));
            continue;
        };
        complaints.extend(
            of_rust(file, &text)
                .into_iter()
                .map(|what| format!("{file}: {what}")),
        );
    }
    Ok(complaints)
}

fn of_rust(file: &str, text: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    let lines = text.lines().count();
    if lines > LINES_MAX && !LONG.iter().any(|dir| file.starts_with(dir)) {
        complaints.push(format!(
            "{lines} lines; the limit is {LINES_MAX}, so split it by subject"
        ));
    }
    let opened = text
        .lines()
        .find(|line| !line.starts_with("#!") && !line.is_empty());
    if !is_test_file(file) && !opened.is_some_and(|line| line.starts_with("//!")) {
        complaints.push("does not open with a //! that says what it is for".to_owned());
    }
    if file.starts_with("xtask/") {
        return complaints;
    }
    let is_oracle = file.contains("/kafka_oracle") || text.contains("mod kafka_oracle {");
    for (number, line) in text.lines().enumerate() {
        let left = line.contains("TODO") || line.contains("FIXME") || line.contains("XXX");
        if left && !line.contains("issue ") {
            complaints.push(format!(
                "line {}: left for later without an issue number",
                number + 1
            ));
        }
        if line.trim_start().starts_with("#[ignore") && !(is_oracle && line.trim() == NEEDS_KAFKA) {
            complaints.push(format!(
                "line {}: only a module kafka_oracle may ignore a test, with {NEEDS_KAFKA}",
                number + 1
            ));
        }
    }
    complaints
}
