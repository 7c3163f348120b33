//! A folder as the bucket. All functions block.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use object_store::local::LocalFileSystem;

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

/// Removes the empty folders between the root and an object. `object_store` does so only when it deletes an object.
pub(crate) fn remove_empty_parents(root: &Path, name: &str) {
    for folder in root.join(name).ancestors().skip(1) {
        if folder == root || fs::remove_dir(folder).is_err() {
            break;
        }
    }
}
