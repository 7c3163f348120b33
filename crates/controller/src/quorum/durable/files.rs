//! Files that are whole or not there, whatever happens while they are written.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use storage::disk::{Disk, DiskFile, write_all_at};

/// Ends the names of files and folders that were never finished.
pub(super) const UNFINISHED: &str = ".tmp";

/// Where something is made that will be renamed to `path`.
pub(super) fn unfinished(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(UNFINISHED);
    name.into()
}

/// Writes a file of exactly these parts. Not durable by itself.
pub(super) fn write(
    disk: &dyn Disk,
    path: &Path,
    parts: &[&[u8]],
) -> io::Result<Arc<dyn DiskFile>> {
    let file = disk.create_vital(path)?;
    file.set_len(0)?;
    let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
    write_all_at(&*file, &mut slices, 0)?;
    Ok(file)
}

/// Writes a file beside `path`, durably. [`finish`] brings it to its place. If this fails, nothing is left of it.
pub(super) fn prepare(
    disk: &dyn Disk,
    path: &Path,
    parts: &[&[u8]],
) -> io::Result<Arc<dyn DiskFile>> {
    let unfinished = unfinished(path);
    let written = write(disk, &unfinished, parts).and_then(|file| {
        // Nothing is lost by a failed sync of a file that is not in use yet, so it counts like any other error.
        let synced = file.sync();
        synced.map_err(|error| io::Error::new(error.kind(), error.to_string()))?;
        Ok(file)
    });
    if written.is_err()
        && let Err(error) = disk.remove(&unfinished)
    {
        tracing::warn!(%error, path = %unfinished.display(), "cannot remove an incomplete file");
    }
    written
}

/// Gives a prepared file its name, durably.
pub(super) fn finish(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    disk.rename(&unfinished(path), path)?;
    path.parent().map_or(Ok(()), |dir| disk.sync_dir(dir))
}

/// Puts a file in the place of another one: a crash leaves the old or the new.
pub(super) fn replace(disk: &dyn Disk, path: &Path, parts: &[&[u8]]) -> io::Result<()> {
    prepare(disk, path, parts)?;
    finish(disk, path)
}
