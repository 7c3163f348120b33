//! Keeps Apache Kafka from starting on an adopted node.
//!
//! Kafka would begin an empty metadata log there, and delete every partition that this log does not list. Two things stop
//! it, and every version of Raudal ignores both:
//!
//! - Kafka reads `bootstrap.checkpoint` in `metadata.log.dir` before it writes anything, whatever its roles are, and exits
//!   if the file has no metadata. The file is replaced with a text.
//! - A broker exits if a log directory has a folder that is not named like a partition. Such a folder protects the records
//!   even if `metadata.log.dir` is formatted again.

use std::io;
use std::path::Path;

use config::server::ServerConfig;
use storage::disk::Disk;

use crate::failure::FatalError;

const GUARD_FOLDER: &str = "raudal.adopted";
const BOOTSTRAP: &str = "bootstrap.checkpoint";
/// The name under which Kafka's own [`BOOTSTRAP`] is kept for a rollback.
const KEPT_BOOTSTRAP: &str = "kafka.bootstrap";
const NOTICE: &[u8] =
    b"Raudal has adopted this node. This file keeps Apache Kafka from starting here.\n";

/// Installs what is missing of both guards, durably. It can be repeated after a crash at any point.
pub(super) fn install(config: &ServerConfig, disk: &dyn Disk) -> Result<(), FatalError> {
    let failure = |path: &Path, error: io::Error| {
        FatalError::Data(format!(
            "{}: cannot create the file that prevents Kafka from starting: {error}",
            path.display()
        ))
    };
    let path = &config.metadata_log_dir;
    let mut result = replace_bootstrap(path, disk).map_err(|error| failure(path, error));
    for path in &config.log_dirs {
        result = result.and(add_folder(path, disk).map_err(|error| failure(path, error)));
    }
    result
}

fn replace_bootstrap(directory: &Path, disk: &dyn Disk) -> io::Result<()> {
    let path = directory.join(BOOTSTRAP);
    let notice = disk.read(&path, NOTICE.len() as u64);
    if notice.is_ok_and(|text| text == NOTICE) {
        return disk.sync_dir(directory);
    }
    if disk.exists(&path)? {
        disk.rename(&path, &directory.join(KEPT_BOOTSTRAP))?;
    }
    disk.replace(&path, NOTICE, true)
}

fn add_folder(directory: &Path, disk: &dyn Disk) -> io::Result<()> {
    // An unformatted directory has no records, and the server formats it only while it is empty.
    if !disk.exists(&directory.join("meta.properties"))? {
        return Ok(());
    }
    disk.create_dir(&directory.join(GUARD_FOLDER))?;
    disk.sync_dir(directory)
}
