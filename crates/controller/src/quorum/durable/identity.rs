//! The identity file, which names the store's owner and marks that the store exists.
//!
//! If this file exists, any missing part of the store counts as lost and is never recreated. The
//! file uses the same keys as `meta.properties`.

use std::fmt::Write as _;
use std::io;
use std::path::Path;

use storage::disk::Disk;
use types::{DirectoryId, NodeId};

use super::OpenStoreError;

pub(super) const FILE_NAME: &str = "identity.properties";
const BYTES_MAX: u64 = 64 << 10;

/// A voter's node id and directory id (KIP-853). A wiped disk is a different voter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VoterIdentity {
    pub(crate) node_id: NodeId,
    pub(crate) directory_id: DirectoryId,
}

impl VoterIdentity {
    /// Reads the mark, `None` if there is none.
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, OpenStoreError> {
        let bytes = match disk.read(&dir.join(FILE_NAME), BYTES_MAX) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        Self::parse(&bytes)
            .map(Some)
            .ok_or_else(|| OpenStoreError::Unreadable(format!("{FILE_NAME} is malformed")))
    }

    pub(super) fn to_text(&self) -> String {
        let mut text = "version=1\n".to_owned();
        let lines = write!(
            text,
            "node.id={}\ndirectory.id={}\n",
            self.node_id, self.directory_id
        );
        lines.expect("a String takes everything");
        text
    }

    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(bytes).ok()?;
        let value = |key: &str| {
            let mut lines = text.lines().filter_map(|line| line.split_once('='));
            lines.find(|(k, _)| *k == key).map(|(_, v)| v)
        };
        (value("version")? == "1").then_some(())?;
        Some(Self {
            node_id: NodeId(value("node.id")?.parse().ok()?),
            directory_id: DirectoryId(value("directory.id")?.parse().ok()?),
        })
    }

    /// Whether the store is `expected`'s.
    pub(super) fn check(&self, expected: &Self) -> Result<(), OpenStoreError> {
        let differs = |field, found: String, expected: String| OpenStoreError::Foreign {
            field,
            found,
            expected,
        };
        if self.node_id != expected.node_id {
            let (found, expected) = (self.node_id.to_string(), expected.node_id.to_string());
            return Err(differs("node.id", found, expected));
        }
        if self.directory_id != expected.directory_id {
            let found = self.directory_id.to_string();
            return Err(differs(
                "directory.id",
                found,
                expected.directory_id.to_string(),
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use storage::disk::RealDisk;

    use super::*;
    use crate::quorum::testing::identity;

    fn read(text: &str) -> Result<Option<VoterIdentity>, OpenStoreError> {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join(FILE_NAME), text).expect("written");
        VoterIdentity::read(&RealDisk, dir.path())
    }

    #[test]
    fn the_mark_says_whose_store_it_is() {
        let dir = tempfile::tempdir().expect("a folder");
        assert!(
            VoterIdentity::read(&RealDisk, dir.path())
                .expect("no mark")
                .is_none()
        );
        let own = identity(3);
        assert_eq!(read(&own.to_text()).expect("readable"), Some(own.clone()));
        assert!(own.check(&own).is_ok());
        let other = VoterIdentity {
            node_id: NodeId(4),
            ..own.clone()
        };
        assert!(matches!(
            own.check(&other),
            Err(OpenStoreError::Foreign {
                field: "node.id",
                ..
            })
        ));
    }

    #[test]
    fn a_mark_that_makes_no_sense_is_an_error_and_not_a_new_store() {
        for text in [
            "",
            "version=1\nnode.id=x\n",
            "version=2\nnode.id=1\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAQ\n",
        ] {
            assert!(read(text).is_err(), "{text:?}");
        }
    }
}
