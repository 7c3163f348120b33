//! The mount table of this process, from `/proc/self/mountinfo`.
//!
//! systemd bind-mounts each writable directory of a service onto itself. Such a mount is not a
//! disk. A disk that is mounted there later is also visible to the service.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

/// One line. A crate for it, `procfs`, leaves blanks in paths as `\040`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Mount {
    id: u32,
    parent: u32,
    device: String,
    /// The part of the file system that is mounted.
    root: PathBuf,
    point: PathBuf,
    is_read_only: bool,
}

#[derive(Debug)]
pub(super) struct MountTable(Vec<Mount>);

impl MountTable {
    /// The mounts of this process.
    pub(super) fn read() -> io::Result<Self> {
        Ok(Self::parse(&std::fs::read("/proc/self/mountinfo")?))
    }

    fn parse(text: &[u8]) -> Self {
        let lines = text.split(|byte| *byte == b'\n');
        Self(lines.filter_map(parse_line).collect())
    }

    /// Whether a file system is mounted at `point`, which is not `/`. Otherwise its folder belongs to the one above.
    pub(super) fn has_disk_at(&self, point: &Path) -> bool {
        let Some(above) = point.parent().and_then(|parent| self.holding(parent)) else {
            return false;
        };
        let below = point.strip_prefix(&above.point).unwrap_or(point);
        let itself = (&above.device, &above.root.join(below));
        let here = self.top(self.0.iter().filter(|mount| mount.point == point));
        here.is_some_and(|mount| (&mount.device, &mount.root) != itself)
    }

    /// Where the file system of `path` is mounted as a disk; `None` for the file system of `/`.
    pub(super) fn disk_of(&self, path: &Path) -> Option<PathBuf> {
        let mut places = path.ancestors().filter(|place| place.parent().is_some());
        places
            .find(|place| self.has_disk_at(place))
            .map(Path::to_owned)
    }

    /// Whether the file system of `path` takes no writes from any process.
    pub(super) fn is_read_only(&self, path: &Path) -> bool {
        self.holding(path).is_some_and(|mount| mount.is_read_only)
    }

    /// The mount in which `path` is.
    fn holding(&self, path: &Path) -> Option<&Mount> {
        path.ancestors()
            .find_map(|place| self.top(self.0.iter().filter(|mount| mount.point == place)))
    }

    /// The one on which no other one lies.
    fn top<'a>(&self, mut here: impl Iterator<Item = &'a Mount> + Clone) -> Option<&'a Mount> {
        let all = here.clone();
        here.find(|mount| !all.clone().any(|other| other.parent == mount.id))
    }
}

fn parse_line(line: &[u8]) -> Option<Mount> {
    let mut fields = line.split(|byte| *byte == b' ');
    let mut text = || Some(String::from_utf8_lossy(fields.next()?).into_owned());
    let (id, parent, device) = (text()?.parse().ok()?, text()?.parse().ok()?, text()?);
    let (root, point) = (unescape(fields.next()?), unescape(fields.next()?));
    // Behind a lone dash: type, source, and options of the file system itself.
    let options = fields.skip_while(|field| *field != b"-").nth(3)?;
    let mut options = options.split(|byte| *byte == b',');
    Some(Mount {
        id,
        parent,
        device,
        root,
        point,
        is_read_only: options.any(|option| option == b"ro"),
    })
}

/// Blanks and the like are written as `\` and three octal digits.
fn unescape(field: &[u8]) -> PathBuf {
    let mut bytes = Vec::with_capacity(field.len());
    let mut rest = field;
    while let Some((first, others)) = rest.split_first() {
        let digits = others.get(..3).and_then(|it| std::str::from_utf8(it).ok());
        let code = digits.and_then(|digits| u8::from_str_radix(digits, 8).ok());
        match code.filter(|_| *first == b'\\') {
            Some(code) => {
                bytes.push(code);
                rest = others.get(3..).unwrap_or_default();
            }
            None => {
                bytes.push(*first);
                rest = others;
            }
        }
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A service that may write to `/var/lib/raudal` and `/mnt/late`. Disks are mounted at `/mnt/a disk`, and at
    /// `/mnt/late` since the service runs: beneath its own mount, and on it.
    const SERVICE: &[u8] = b"\
        100 1 8:1 / / ro,relatime master:1 - ext4 /dev/sda1 rw\n\
        101 100 8:1 /var/lib/raudal /var/lib/raudal rw,relatime master:1 - ext4 /dev/sda1 rw\n\
        102 100 8:16 / /mnt/a\\040disk rw master:2 - xfs /dev/sdb rw\n\
        103 102 8:16 /raudal /mnt/a\\040disk/raudal rw master:2 - xfs /dev/sdb rw\n\
        105 104 8:1 /mnt/late /mnt/late rw master:1 - ext4 /dev/sda1 rw\n\
        104 100 8:32 / /mnt/late rw master:3 - xfs /dev/sdc rw\n\
        109 105 8:32 / /mnt/late rw master:3 - xfs /dev/sdc rw\n\
        106 100 8:1 /home/data /srv/bound rw master:1 - ext4 /dev/sda1 rw\n\
        107 100 8:48 / /mnt/broken rw master:1 - ext4 /dev/sdd ro,errors=remount-ro\n";

    #[test]
    fn a_folder_that_is_mounted_onto_itself_is_no_disk() {
        let mounts = MountTable::parse(SERVICE);
        for (point, expected) in [
            ("/var/lib/raudal", false),
            ("/var/lib", false),
            ("/mnt/a disk", true),
            ("/mnt/a disk/raudal", false),
            ("/mnt/late", true),
            ("/srv/bound", true),
        ] {
            assert_eq!(mounts.has_disk_at(Path::new(point)), expected, "{point}");
        }
    }

    #[test]
    fn the_disk_of_a_folder_is_found_above_it() {
        let mounts = MountTable::parse(SERVICE);
        let disk_of = |path: &str| mounts.disk_of(Path::new(path));
        assert_eq!(disk_of("/mnt/a disk/raudal"), Some("/mnt/a disk".into()));
        assert_eq!(disk_of("/var/lib/raudal"), None);
        assert!(mounts.is_read_only(Path::new("/mnt/broken/raudal")));
        assert!(!mounts.is_read_only(Path::new("/mnt/nowhere")));
    }

    #[test]
    fn this_machine_has_a_root() {
        let mounts = MountTable::read().expect("is there");
        assert!(mounts.holding(Path::new("/")).is_some());
    }
}
