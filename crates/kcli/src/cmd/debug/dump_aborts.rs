//! `kcli debug dump-log` for `.txnindex` files: prints their aborted transactions.

use std::path::{Path, PathBuf};

use storage::AbortedTransaction;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{RowFields, fact};

/// An entry, and its file.
type Entry = (AbortedTransaction, String);

/// Whether the file is an index of aborted transactions, by its name.
pub(super) fn is_index(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "txnindex")
}

/// Prints at most `count_max` entries of each file. Returns what is wrong with the files.
pub(super) fn print(
    files: &[PathBuf],
    count_max: usize,
    context: &CommandContext,
) -> Result<Vec<String>> {
    let (mut all, mut troubles) = (Vec::new(), Vec::new());
    for path in files {
        let file = path.display().to_string();
        let bytes = std::fs::read(path)
            .map_err(|error| CommandFailure::failed(format!("{file}: {error}")))?;
        let (entries, rest_bytes) = storage::decode_aborts(&bytes);
        if rest_bytes > 0 {
            let position = bytes.len() - rest_bytes;
            troubles.push(format!("{file}: at byte {position}: incomplete entry"));
        }
        let entries = entries.into_iter().take(count_max);
        all.extend(entries.map(|entry| (entry, file.clone())));
    }
    context.output.print(&rows().report(&all))?;
    Ok(troubles)
}

fn rows() -> RowFields<'static, Entry> {
    RowFields::new(|it: &Entry| it.0.first_offset.to_string())
        .number("PRODUCER", "producerId", |it| fact(it.0.producer_id.0))
        .number("FIRST", "firstOffset", |it| fact(it.0.first_offset))
        .number("MARKER", "lastOffset", |it| fact(it.0.last_offset))
        .number("STABLE", "lastStableOffset", |it| {
            fact(it.0.last_stable_offset)
        })
        .wide("FILE", "file", |it| fact(&it.1))
}
