//! Writes the files of a locked cluster.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use crate::failure::{CommandFailure, Result};
use crate::items::ItemResult;

/// Writes a file that only its owner may read, because most of them have keys or passwords. A file of that name, which
/// others may read, gives way to it.
#[expect(
    clippy::disallowed_methods,
    reason = "storage::disk is for the files that the broker writes itself"
)]
pub(super) fn write(path: &Path, text: &str) -> Result<ItemResult> {
    let mut options = OpenOptions::new();
    options.write(true).mode(0o600).create_new(true);
    let mut new = path.as_os_str().to_owned();
    new.push(".new");
    let written = match std::fs::remove_file(&new) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => options.open(&new),
    };
    let written = written
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .and_then(|()| std::fs::rename(&new, path));
    let shown = path.display().to_string();
    match written {
        Ok(()) => Ok(ItemResult::done(shown, "written")),
        Err(error) => Err(CommandFailure::failed(format!("{shown}: {error}"))),
    }
}
