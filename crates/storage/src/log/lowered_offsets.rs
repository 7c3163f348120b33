//! `recovery-point-lowered`: the log was truncated, and the directory's checkpoints do not have the new offsets yet.
//! Raudal's own file; Kafka ignores it.
//!
//! ```text
//! 100      limit for the recovery point and the log start offset: the log was truncated to below its start
//! +100     limit for the recovery point only
//! ```
//!
//! Versions that do not know the sign lower both.

use std::path::Path;
use std::sync::Arc;

use types::Offset;

use crate::Error;
use crate::disk::Disk;
use crate::files::SMALL_FILE_BYTES_MAX;

pub(super) const NAME: &str = "recovery-point-lowered";

/// Upper limits for offsets from the checkpoints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LoweredOffsets {
    pub(super) recovery_point: Offset,
    /// Whether the limit applies to the log start offset as well.
    pub(super) lowers_log_start: bool,
}

impl LoweredOffsets {
    fn parse(text: &[u8]) -> Self {
        let text = String::from_utf8_lossy(text);
        let text = text.trim();
        Self {
            // If the file is unreadable, the limit is 0: scanning everything is always right.
            recovery_point: text.parse().unwrap_or(0),
            lowers_log_start: !text.starts_with('+'),
        }
    }

    fn format(self) -> String {
        let sign = if self.lowers_log_start { "" } else { "+" };
        format!("{sign}{}\n", self.recovery_point)
    }

    pub(super) fn read(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<Self>, Error> {
        let path = dir.join(NAME);
        match disk.read(&path, SMALL_FILE_BYTES_MAX) {
            Ok(text) => Ok(Some(Self::parse(&text))),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Error::io(&path, error)),
        }
    }

    /// Durable on return.
    pub(super) fn write(self, disk: &Arc<dyn Disk>, dir: &Path) -> Result<(), Error> {
        let path = dir.join(NAME);
        let result = disk.replace(&path, self.format().as_bytes(), true);
        result.map_err(|e| Error::io(&path, e))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_file_lowers_the_recovery_point_to_zero() {
        let read = |text: &str| {
            let lowered = LoweredOffsets::parse(text.as_bytes());
            (lowered.recovery_point, lowered.lowers_log_start)
        };
        assert_eq!(read("100\n"), (100, true));
        assert_eq!(read("+100\n"), (100, false));
        for damaged in ["", "\0\0\0\0", "x\n"] {
            assert_eq!(read(damaged), (0, true), "{damaged:?}");
        }
        for lowers_log_start in [false, true] {
            let lowered = LoweredOffsets {
                recovery_point: 9,
                lowers_log_start,
            };
            assert_eq!(LoweredOffsets::parse(lowered.format().as_bytes()), lowered);
        }
    }
}
