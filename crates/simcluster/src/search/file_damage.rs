//! Flips a bit in, truncates, removes or reverts any file or directory below a log directory.
//!
//! The candidates come from a walk of the directory, so a new kind of file is covered without a change here.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use protocol::records::split_batches;
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use storage::disk::{DirEntry, Disk as _, FaultDisk};
use types::TimestampMs;

use super::choose_with;

/// With this setting, the scrubber pauses for one second between its passes.
pub(super) const FAST_SCRUBBER: &str = "raudal.scrub.bytes.per.second=1000000000000000";
/// The offset, the length and the leader epoch of a batch are outside its checksum.
const UNCHECKED_HEADER_BYTES: usize = 16;
/// The last entry of an index, and the last number of a checkpoint, have the greatest effect.
const LAST_ENTRY_BYTES: usize = 12;
const LAST_NUMBER_BYTES: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DamageKind {
    Flip,
    Truncate,
    Remove,
    Revert,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DamageTarget {
    ClosedSegment,
    ActiveSegment,
    /// An offset index, a transaction index or a producer snapshot.
    Index,
    TimeIndex,
    LeaderEpochs,
    PartitionMetadata,
    /// A file of the log directory itself, such as a checkpoint.
    TopLevelFile,
    AnyFile,
    Folder,
    /// What `find -mtime +N -delete` removes from a folder or a log directory.
    OldFiles,
    /// What `rm -r LOG_DIR/*-*` removes.
    Hyphenated,
    LogDirectory,
}

impl DamageTarget {
    /// A target that is listed twice is drawn twice as often.
    pub(super) const WEIGHTED: &[Self] = &[
        Self::ClosedSegment,
        Self::ClosedSegment,
        Self::ActiveSegment,
        Self::ActiveSegment,
        Self::Index,
        Self::TimeIndex,
        Self::TimeIndex,
        Self::LeaderEpochs,
        Self::PartitionMetadata,
        Self::TopLevelFile,
        Self::TopLevelFile,
        Self::AnyFile,
        Self::Folder,
        Self::OldFiles,
        Self::OldFiles,
        Self::Hyphenated,
        Self::LogDirectory,
    ];

    /// The kinds that apply to this target, with the same weighting.
    pub(super) const fn kinds(self) -> &'static [DamageKind] {
        use DamageKind::{Flip, Remove, Revert, Truncate};
        match self {
            Self::OldFiles | Self::Hyphenated => &[Remove],
            Self::Folder => &[Remove, Revert],
            Self::LogDirectory => &[Remove, Revert, Revert],
            _ => &[Flip, Flip, Flip, Truncate, Remove, Revert],
        }
    }

    fn matches(self, path: &Path, tree: &FileTree, log_dir: &Path) -> bool {
        let entry = &tree[path];
        let extension = path.extension().and_then(|extension| extension.to_str());
        let is_active = || {
            let mut later = tree.range(path.to_owned()..).skip(1);
            !later.any(|(other, _)| other.parent() == path.parent() && is_segment(other))
        };
        match self {
            Self::ClosedSegment => is_segment(path) && !is_active(),
            Self::ActiveSegment => is_segment(path) && is_active(),
            Self::Index => matches!(extension, Some("index" | "txnindex" | "snapshot")),
            Self::TimeIndex => extension == Some("timeindex"),
            Self::LeaderEpochs => entry.name == "leader-epoch-checkpoint",
            Self::PartitionMetadata => entry.name == "partition.metadata",
            Self::TopLevelFile => !entry.is_dir && path.parent() == Some(log_dir),
            Self::AnyFile | Self::OldFiles => !entry.is_dir,
            Self::Folder => entry.is_dir,
            Self::Hyphenated => entry.name.contains('-') && path.parent() == Some(log_dir),
            Self::LogDirectory => path.parent() == Some(log_dir),
        }
    }
}

/// Changes to the files of one disk.
#[derive(Debug)]
pub(super) struct FileDamage {
    description: String,
    changes: Vec<(PathBuf, FileChange)>,
}

#[derive(Debug)]
enum FileChange {
    Remove,
    CreateDirectory,
    Write(Vec<u8>, TimestampMs),
}

type FileTree = BTreeMap<PathBuf, DirEntry>;

impl FileDamage {
    /// Returns `None` if the directory has no such target. A revert needs `earlier`, an earlier copy of the disk.
    pub(super) fn draw(
        random: &mut StdRng,
        (target, kind): (DamageTarget, DamageKind),
        files: &FaultDisk,
        log_dir: &Path,
        earlier: Option<&FaultDisk>,
    ) -> Option<Self> {
        let tree = walk(files, log_dir);
        let mut candidates: Vec<&Path> = tree.keys().map(PathBuf::as_path).collect();
        candidates.retain(|path| {
            target.matches(path, &tree, log_dir)
                && match kind {
                    DamageKind::Flip | DamageKind::Truncate => tree[*path].size_bytes > 0,
                    DamageKind::Remove => true,
                    DamageKind::Revert => earlier.is_some_and(|earlier| {
                        tree[*path].is_dir || earlier.contents(path) != files.contents(path)
                    }),
                }
        });
        let mut path = *candidates.choose(random)?;
        // Retention and the log start offset depend on the oldest files of a log.
        if target != DamageTarget::AnyFile && path.parent() != Some(log_dir) && random.random() {
            path = candidates.iter().find(|it| it.parent() == path.parent())?;
        }
        match (target, kind) {
            (DamageTarget::OldFiles, _) => {
                let scope = choose_with(random, &[path.parent()?, log_dir]);
                candidates.retain(|other| other.starts_with(scope));
                let limit_ms = tree[*candidates.choose(random)?].modified_ms;
                candidates.retain(|other| tree[*other].modified_ms <= limit_ms);
                let description = format!("{} old files in {}", candidates.len(), scope.display());
                Some(Self::removal(&description, &candidates))
            }
            (DamageTarget::Hyphenated, _) => {
                let description = format!("{}/*-*", log_dir.display());
                Some(Self::removal(&description, &candidates))
            }
            (DamageTarget::LogDirectory, DamageKind::Remove) => {
                let description = format!("everything in {}", log_dir.display());
                Some(Self::removal(&description, &candidates))
            }
            (DamageTarget::LogDirectory, _) => Some(Self::revert(files, earlier?, log_dir)),
            (_, DamageKind::Revert) => Some(Self::revert(files, earlier?, path)),
            (_, DamageKind::Remove) => Some(Self::removal(&path.display().to_string(), &[path])),
            (_, DamageKind::Flip | DamageKind::Truncate) => {
                let mut contents = files.contents(path)?;
                let change = corrupt(random, kind, path, &mut contents);
                let write = FileChange::Write(contents, tree[path].modified_ms);
                Some(Self {
                    description: format!("{change} of {}", path.display()),
                    changes: vec![(path.to_owned(), write)],
                })
            }
        }
    }

    /// Gives a file or a directory the contents that it has on `earlier`.
    pub(super) fn revert(files: &FaultDisk, earlier: &FaultDisk, path: &Path) -> Self {
        let [current, former] = [files, earlier].map(|disk| {
            let mut tree = walk(disk, path.parent().unwrap_or(path));
            tree.retain(|other, _| other.starts_with(path));
            tree
        });
        let added = current.into_keys().filter(|it| !former.contains_key(it));
        let mut changes: Vec<_> = added.map(|it| (it, FileChange::Remove)).collect();
        changes.extend(former.into_iter().map(|(path, entry)| {
            let change = earlier
                .contents(&path)
                .map_or(FileChange::CreateDirectory, |contents| {
                    FileChange::Write(contents, entry.modified_ms)
                });
            (path, change)
        }));
        Self {
            description: format!("revert {}", path.display()),
            changes,
        }
    }

    fn removal(description: &str, paths: &[&Path]) -> Self {
        let changes = paths.iter().map(|&it| (it.to_owned(), FileChange::Remove));
        Self {
            description: format!("remove {description}"),
            changes: changes.collect(),
        }
    }

    /// Whether it changes this file or directory, or anything in it.
    pub(super) fn touches(&self, path: &Path) -> bool {
        let mut changed = self.changes.iter();
        changed.any(|(other, _)| other.starts_with(path))
    }

    /// Changes the disk durably. The disk's planned faults, if it has any, can prevent a part of that.
    pub(super) fn apply(&self, files: &FaultDisk) -> std::io::Result<()> {
        // Damage on the disk shows only after the page cache has dropped the intact bytes.
        files.set_cold(true);
        for (path, change) in &self.changes {
            let parent = path.parent().unwrap_or(path);
            match change {
                _ if !files.exists(parent)? => continue,
                FileChange::Remove => files.remove(path)?,
                FileChange::CreateDirectory => files.create_dir(path)?,
                FileChange::Write(contents, modified_ms) => {
                    files.overwrite(path, contents);
                    files.open(path)?.set_modified_ms(*modified_ms)?;
                    continue;
                }
            }
            files.sync_dir(parent)?;
        }
        Ok(())
    }
}

impl fmt::Display for FileDamage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

/// Flips a bit or truncates, and describes that. `contents` is not empty.
fn corrupt(random: &mut StdRng, kind: DamageKind, path: &Path, contents: &mut Vec<u8>) -> String {
    let size_bytes = contents.len();
    let mut likely = size_bytes.saturating_sub(LAST_ENTRY_BYTES)..size_bytes;
    if is_segment(path) {
        let batches = split_batches(contents.clone().into()).map_while(Result::ok);
        let starts = batches.scan(0, |end, batch| {
            Some(std::mem::replace(end, *end + batch.bytes.len()))
        });
        if let Some(start) = starts.choose(random) {
            likely = start..start + UNCHECKED_HEADER_BYTES;
        }
    } else if contents.is_ascii() && size_bytes > LAST_NUMBER_BYTES {
        // The last byte is a line feed.
        likely = size_bytes - 1 - LAST_NUMBER_BYTES..size_bytes - 1;
    }
    let anywhere = random.random_range(0..size_bytes);
    if kind == DamageKind::Truncate {
        contents.truncate(choose_with(random, &[0, likely.start, anywhere]));
        return format!("keep {} of the {size_bytes} bytes", contents.len());
    }
    let position = if random.random_bool(0.7) {
        random.random_range(likely)
    } else {
        anywhere
    };
    // A value that is obviously wrong is easy to detect, so most flips keep a digit a digit, or lower a binary number.
    let byte = contents[position];
    let plausible = (0..8).filter(|bit| {
        if byte.is_ascii_digit() {
            (byte ^ (1 << bit)).is_ascii_digit()
        } else {
            byte & (1 << bit) != 0
        }
    });
    let bit = plausible.choose(random).filter(|_| random.random_bool(0.7));
    let bit = bit.unwrap_or_else(|| random.random_range(0..8));
    contents[position] ^= 1 << bit;
    format!("flip bit {bit} in byte {position} of the {size_bytes} bytes")
}

fn is_segment(path: &Path) -> bool {
    let is_of_partition = |folder: &Path| !folder.ends_with("quorum");
    path.extension().is_some_and(|it| it == "log") && path.parent().is_some_and(is_of_partition)
}

/// Everything below the directory. A directory precedes its contents.
fn walk(files: &FaultDisk, directory: &Path) -> FileTree {
    let mut tree = FileTree::new();
    for entry in files.list(directory).unwrap_or_default() {
        let path = directory.join(&entry.name);
        if entry.is_dir {
            tree.extend(walk(files, &path));
        }
        tree.insert(path, entry);
    }
    tree
}
