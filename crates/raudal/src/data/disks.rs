//! Disks that belong to the data folders and are not mounted, or not yet.
//!
//! A folder on a disk that is not mounted looks empty. A node that began there would fill the machine's own disk, and
//! its records would be hidden once the disk is there. Where a disk belongs is known from the machine's configuration,
//! and for a folder without data from the node's last start.

use std::fmt;
use std::path::{Component, Path, PathBuf};

use super::mounts::MountTable;

/// Where systemd keeps a file for each place where a disk belongs: those made from `/etc/fstab`, and those of the
/// administrator. A machine without systemd has none.
const UNIT_DIRS: [&str; 3] = [
    "/run/systemd/generator",
    "/etc/systemd/system",
    "/run/systemd/system",
];

/// How many links lead from one folder to the next at most.
const LINKS_MAX: usize = 40;

/// A data folder whose disk is not there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MissingDisk {
    folder: PathBuf,
    point: PathBuf,
    reason: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    /// The machine's configuration has a disk for the place.
    Configured,
    /// The folder has no data, and was on a disk at the last start.
    Remembered,
}

impl fmt::Display for MissingDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (folder, point) = (self.folder.display(), self.point.display());
        match self.reason {
            Reason::Configured => write!(
                f,
                "log.dirs: {folder}: the disk that belongs at {point} is not mounted: sudo mount {point}"
            ),
            Reason::Remembered => write!(
                f,
                "log.dirs: {folder}: a disk was mounted at {point} at the last start, but is not \
                 mounted now. Mount it; or, to start with an empty directory there, run raudal \
                 format --ignore-formatted"
            ),
        }
    }
}

/// The first folder whose disk is not there. `remembered` are places where disks were mounted at the last start, and
/// `has_data` tells whether a folder is formatted. Blocks.
pub(crate) fn missing(
    folders: &[PathBuf],
    remembered: &[PathBuf],
    has_data: impl Fn(&Path) -> bool,
) -> Option<MissingDisk> {
    // Without this file nothing can be known of mounts.
    let mounts = MountTable::read().ok()?;
    let is_configured = |point: &Path| {
        let unit = format!("{}.mount", escape(point));
        // A unit that is switched off is a link to `/dev/null`.
        let mut units = UNIT_DIRS.iter().map(|dir| Path::new(dir).join(&unit));
        units.any(|unit| unit.is_file())
    };
    folders.iter().find_map(|folder| {
        let real = resolve(folder);
        let points = real.ancestors().filter(|place| place.parent().is_some());
        // A folder on a disk lacks none.
        let mut bare = points.take_while(|point| !mounts.has_disk_at(point));
        bare.find_map(|point| {
            let is_remembered = || remembered.iter().any(|it| it == point) && !has_data(folder);
            let reason = match is_configured(point) {
                true => Reason::Configured,
                false if is_remembered() => Reason::Remembered,
                false => return None,
            };
            Some(MissingDisk {
                folder: folder.clone(),
                point: point.to_owned(),
                reason,
            })
        })
    })
}

/// Whether the folder is formatted. Blocks.
pub(super) fn has_identity(folder: &Path) -> bool {
    let file = folder.join("meta.properties");
    matches!(file.try_exists(), Ok(true))
}

/// Where the disks of these folders are mounted. Blocks.
pub(crate) fn points(folders: &[PathBuf]) -> Vec<PathBuf> {
    let Ok(mounts) = MountTable::read() else {
        return Vec::new();
    };
    let points = folders
        .iter()
        .map(|folder| mounts.disk_of(&resolve(folder)));
    let mut points: Vec<PathBuf> = points.flatten().collect();
    points.sort();
    points.dedup();
    points
}

/// The path without links, also if its end does not exist, as behind a link to a disk that is not mounted.
pub(super) fn resolve(path: &Path) -> PathBuf {
    let mut path = std::path::absolute(path).unwrap_or_else(|_no_folder| path.to_owned());
    for _ in 0..LINKS_MAX {
        let Some(next) = follow_first_link(&path) else {
            break;
        };
        path = next;
    }
    path
}

/// The path with its first link followed; `None` if there is none.
fn follow_first_link(path: &Path) -> Option<PathBuf> {
    let mut seen = PathBuf::new();
    let mut rest = path.components();
    while let Some(part) = rest.next() {
        if part == Component::ParentDir {
            seen.pop();
            return Some(seen.join(rest.as_path()));
        }
        let above = seen.clone();
        seen.push(part);
        if let Ok(target) = std::fs::read_link(&seen) {
            return Some(above.join(target).join(rest.as_path()));
        }
    }
    None
}

/// The name that systemd gives to what is mounted at a path, as `systemd-escape --path` does.
fn escape(path: &Path) -> String {
    let path = path.as_os_str().as_encoded_bytes();
    let path = path.strip_prefix(b"/").unwrap_or(path);
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b":_.".contains(&byte);
    let escaped = path.iter().enumerate().map(|(index, byte)| match byte {
        b'/' => "-".to_owned(),
        b'.' if index == 0 => "\\x2e".to_owned(),
        byte if is_plain(*byte) => char::from(*byte).to_string(),
        byte => format!("\\x{byte:02x}"),
    });
    escaped.collect()
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn units_are_named_as_systemd_names_them() {
        for (path, name) in [
            ("/var/lib/raudal", "var-lib-raudal"),
            ("/mnt/disk-1/kafka logs", "mnt-disk\\x2d1-kafka\\x20logs"),
            ("/.data/ñ", "\\x2edata-\\xc3\\xb1"),
        ] {
            assert_eq!(escape(Path::new(path)), name);
        }
    }

    #[test]
    fn a_link_is_followed_to_where_nothing_is_mounted_yet() {
        let dir = TempDir::new().expect("a folder");
        let root = dir.path().canonicalize().expect("a folder");
        std::os::unix::fs::symlink("../mnt/disk", root.join("data")).expect("a link");
        let name = root.file_name().expect("a name");
        assert_eq!(
            resolve(&root.join("data/raudal")),
            root.parent().expect("a folder").join("mnt/disk/raudal")
        );
        let around = root.join("..").join(name).join("here");
        assert_eq!(resolve(&around), root.join("here"));
    }

    #[test]
    fn a_folder_without_data_that_was_on_a_disk_waits_for_it() {
        let dir = TempDir::new().expect("a folder");
        let point = dir.path().canonicalize().expect("a folder");
        let folders = [point.join("raudal")];
        assert_eq!(missing(&folders, &[], |_| false), None);
        let remembered = [point.clone()];
        assert_eq!(missing(&folders, &remembered, |_| true), None);
        let missing = missing(&folders, &remembered, |_| false).expect("it was there");
        assert_eq!(missing.point, point);
        assert!(missing.to_string().contains("--ignore-formatted"));
    }
}
