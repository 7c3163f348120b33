//! What the node's last start was like: a small file beside the data, for the next one.
//!
//! Versions that do not know the file leave it alone, and one that finds data without it follows such a version.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use storage::disk::Disk;

/// Its name in `metadata.log.dir`.
pub(crate) const NAME: &str = "last-start";
/// Far more than it ever has.
const BYTES_MAX: u64 = 1 << 20;
/// A folder in which a node has run has one of these.
const TRACES: [&str; 3] = ["boot-id", ".kafka_cleanshutdown", "quorum/voter"];
/// The name that Kafka's metadata log has after `raudal adopt`. The traces beside it are Kafka's and the adoption's.
pub(crate) const KEPT_ASIDE: &str = "kafka.metadata";
const VERSION: &[u8] = b"version=";
const DISK: &[u8] = b"disk=";

/// What is known of a start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LastStart {
    /// The version of the server; `None` if it is not known.
    pub(crate) version: Option<String>,
    /// Where disks with data folders were mounted.
    pub(crate) disks: Vec<PathBuf>,
}

impl LastStart {
    /// What stands in the folder; `None` if the node never started with it. Blocks.
    ///
    /// # Errors
    /// The disk's.
    pub(crate) fn read(metadata_dir: &Path, disk: &dyn Disk) -> io::Result<Option<Self>> {
        match disk.read(&metadata_dir.join(NAME), BYTES_MAX) {
            Ok(text) => Ok(Some(Self::parse(&text))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                if disk.exists(&metadata_dir.join(KEPT_ASIDE))? {
                    return Ok(None);
                }
                for trace in TRACES {
                    if disk.exists(&metadata_dir.join(trace))? {
                        return Ok(Some(Self::default()));
                    }
                }
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Replaces what stands there. Blocks.
    ///
    /// # Errors
    /// The disk's.
    pub(crate) fn write(&self, metadata_dir: &Path, disk: &dyn Disk) -> io::Result<()> {
        disk.replace(&metadata_dir.join(NAME), &self.format(), false)
    }

    fn format(&self) -> Vec<u8> {
        let version = self
            .version
            .iter()
            .map(|version| (VERSION, version.as_bytes()));
        let disks = self
            .disks
            .iter()
            .map(|disk| (DISK, disk.as_os_str().as_bytes()));
        let lines = version
            .chain(disks)
            .filter(|(_, value)| !value.contains(&b'\n'));
        let lines = lines.map(|(key, value)| [key, value, b"\n"].concat());
        lines.collect::<Vec<_>>().concat()
    }

    fn parse(text: &[u8]) -> Self {
        let mut found = Self::default();
        for line in text.split(|byte| *byte == b'\n') {
            if let Some(version) = line.strip_prefix(VERSION) {
                found.version = Some(String::from_utf8_lossy(version).into_owned());
            } else if let Some(disk) = line.strip_prefix(DISK) {
                found.disks.push(OsStr::from_bytes(disk).into());
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use storage::disk::RealDisk;
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn what_was_written_is_read_and_what_a_later_version_adds_is_no_hindrance() {
        let dir = TempDir::new().expect("a folder");
        let read = || LastStart::read(dir.path(), &RealDisk).expect("a disk");
        assert_eq!(read(), None);
        let start = LastStart {
            version: Some("0.2.0".to_owned()),
            disks: vec!["/mnt/a disk".into(), "/mnt/b".into()],
        };
        start.write(dir.path(), &RealDisk).expect("written");
        assert_eq!(read(), Some(start.clone()));
        let later = [&start.format()[..], b"colour=blue\n"].concat();
        assert_eq!(LastStart::parse(&later), start);
    }

    #[test]
    fn data_without_the_file_are_those_of_an_unknown_version() {
        let dir = TempDir::new().expect("a folder");
        std::fs::write(dir.path().join("boot-id"), "x").expect("written");
        let found = LastStart::read(dir.path(), &RealDisk).expect("a disk");
        assert_eq!(found, Some(LastStart::default()));
    }
}
