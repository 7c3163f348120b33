//! Groups the files of `dump-log --events` into logs.
//!
//! The marker that ends a transaction may be in any later segment of the same partition. So a log consists of all segment
//! files in a folder, in the order of their offsets, and the command line only selects those that are exported.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use storage::adoption::UnopenedLog;
use storage::disk::{Disk, RealDisk};
use types::{Offset, TopicPartition};

use crate::failure::{CommandFailure, Result};

const OFFSET_DIGITS: usize = 20;

/// The segment files of one partition.
#[derive(Debug)]
pub(super) struct ExportedLog {
    pub(super) folder: UnopenedLog,
    /// By base offset.
    pub(super) segments: BTreeMap<Offset, SegmentFile>,
}

/// A file of an [`ExportedLog`].
#[derive(Debug)]
pub(super) struct SegmentFile {
    pub(super) path: PathBuf,
    /// Whether its records are exported. Other files are read only for their markers.
    pub(super) is_selected: bool,
}

/// The logs that the files belong to, in the order of the command line. A file that is named twice counts once, and one
/// that is not named like a segment is a log of its own.
pub(super) fn logs_of(files: &[PathBuf]) -> Result<Vec<ExportedLog>> {
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let (mut logs, mut indexes) = (Vec::new(), BTreeMap::new());
    for given in files {
        let real = given.canonicalize().map_err(|error| failed(given, error))?;
        if !real.is_file() {
            return Err(
                failed(given, "not a regular file").hint("specify segment files: DIR/*.log")
            );
        }
        let folder = real.parent().unwrap_or(&real);
        let base_offset = base_offset(&real.file_name().unwrap_or_default().to_string_lossy());
        let key = base_offset.map_or(real.as_path(), |_| folder).to_owned();
        let index = *indexes.entry(key).or_insert(logs.len());
        if index == logs.len() {
            let segments = base_offset.map(|_| segments_in(folder)).transpose()?;
            let read = UnopenedLog::read(&disk, folder);
            let mut log = read.map_err(|error| CommandFailure::failed(error.to_string()))?;
            // A partition's folder may be a symbolic link to a folder with any name.
            log.partition = log.partition.or_else(|| {
                let name = given.parent()?.file_name()?.to_str()?;
                UnopenedLog::set_aside_partition(name)
                    .or_else(|| TopicPartition::from_dir_name(name))
            });
            logs.push(ExportedLog {
                folder: log,
                segments: segments.unwrap_or_default(),
            });
        }
        let selected = SegmentFile {
            path: given.clone(),
            is_selected: true,
        };
        logs[index]
            .segments
            .insert(base_offset.unwrap_or(0), selected);
    }
    Ok(logs)
}

fn segments_in(folder: &Path) -> Result<BTreeMap<Offset, SegmentFile>> {
    let entries = RealDisk
        .list(folder)
        .map_err(|error| failed(folder, error))?;
    let segments = entries.into_iter().filter_map(|entry| {
        let file = SegmentFile {
            path: folder.join(&entry.name),
            is_selected: false,
        };
        Some((base_offset(&entry.name)?, file))
    });
    Ok(segments.collect())
}

fn base_offset(file_name: &str) -> Option<Offset> {
    let digits = file_name.strip_suffix(".log")?;
    digits
        .parse()
        .ok()
        .filter(|_| digits.len() == OFFSET_DIGITS)
}

/// A failure that names its file.
pub(super) fn failed(path: &Path, reason: impl std::fmt::Display) -> CommandFailure {
    CommandFailure::failed(format!("{}: {reason}", path.display()))
}
