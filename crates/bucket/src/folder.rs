//! A folder as the bucket. The functions that are not `async` block.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use object_store::local::LocalFileSystem;
use tokio::task::spawn_blocking;

use crate::Error;

const OTHERS_ALL: u32 = 0o007;
const OTHERS_WRITE: u32 = 0o002;

/// Opens the folder, and creates it if it is missing. Writes are synced, because the local segments are deleted afterwards.
pub(crate) fn open(root: &Path) -> io::Result<LocalFileSystem> {
    create_durably(root)?;
    let store = LocalFileSystem::new_with_prefix(root)?;
    Ok(store.with_fsync(true).with_automatic_cleanup(true))
}

#[expect(
    clippy::disallowed_methods,
    reason = "storage::disk is for log directories"
)]
fn create_durably(folder: &Path) -> io::Result<()> {
    if let Some(parent) = folder.parent()
        && !folder.is_dir()
    {
        create_durably(parent)?;
        // Unlike `create_dir`, this accepts a folder that another broker has just created.
        fs::create_dir_all(folder)?;
        File::open(parent)?.sync_all()?;
    }
    Ok(())
}

/// Runs a write, and closes the entry of the root that contains the object to other users.
///
/// `object_store` cannot set the mode of what it creates. The root keeps its mode, because it may belong to another user,
/// or hold more than the bucket.
pub(crate) async fn write_privately<T>(
    root: PathBuf,
    name: String,
    write: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let name = name.trim_matches('/');
    let (first, is_folder) = name
        .split_once('/')
        .map_or((name, false), |(first, _)| (first, true));
    let entry = root.join(first);
    if is_folder {
        let folder = entry.clone();
        let create = move || create_durably(&folder).map(|()| exclude_others(&folder));
        let created = spawn_blocking(create)
            .await
            .unwrap_or_else(|error| Err(error.into()));
        created.map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => Error::PermissionDenied(error.to_string()),
            _ => Error::Other(error.to_string()),
        })?;
    }
    let written = write.await?;
    // A concurrent deletion can remove the empty folder, which the write then recreates.
    let excluded = spawn_blocking(move || exclude_others(&entry)).await;
    excluded.map_err(|error| Error::Other(error.to_string()))?;
    Ok(written)
}

/// Keeps the permissions of the group and the setgid bit. An entry that everyone may write is shared on purpose.
fn exclude_others(entry: &Path) {
    // This fails for an entry of another broker's user, who closes it, and on file systems without modes.
    if let Ok(mode) = fs::metadata(entry).map(|metadata| metadata.permissions().mode())
        && mode & OTHERS_ALL != 0
        && mode & OTHERS_WRITE == 0
        && let Err(error) = fs::set_permissions(entry, Permissions::from_mode(mode & !OTHERS_ALL))
    {
        tracing::debug!(%error, path = %entry.display(), "failed to remove the permissions of other users");
    }
}

/// Removes the empty folders between the root and an object. `object_store` does so only when it deletes an object.
pub(crate) fn remove_empty_parents(root: &Path, name: &str) {
    for folder in root.join(name).ancestors().skip(1) {
        if folder == root || fs::remove_dir(folder).is_err() {
            break;
        }
    }
}
