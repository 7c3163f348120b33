//! Keeps other local users out of the node's data.
//!
//! A mode or umask that admits all users is a system's default, and is restricted. One that does not is the operator's
//! choice, and stays: that is how a group gets access.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::umask;

const ALL: u32 = 0o777;
const GROUP: u32 = 0o070;
const OTHERS: u32 = 0o007;
/// Group write or setgid. A group with either was chosen on purpose, as by the `fsGroup` of Kubernetes. Any other group
/// may be one that all users share.
const CHOSEN_GROUP: u32 = 0o2020;

const fn restricted(mode: u32) -> u32 {
    if mode & OTHERS == 0 {
        mode
    } else if mode & CHOSEN_GROUP == 0 {
        mode & !(GROUP | OTHERS)
    } else {
        mode & !OTHERS
    }
}

/// Restricts all files and directories that this process will create.
pub(crate) fn restrict_umask() {
    let inherited = umask(Mode::RWXG | Mode::RWXO).as_raw_mode();
    umask(Mode::from_raw_mode(ALL & !restricted(ALL & !inherited)));
}

/// Restricts a data directory that an operator, Kafka or an earlier version has created. If it belongs to another user, as
/// the root of a volume does, restricts its entries instead. Blocks.
pub(crate) fn restrict_directory(path: &Path) {
    if let Err(error) = restrict(path).or_else(|_not_the_owner| restrict_entries(path)) {
        let path = path.display();
        tracing::warn!(%path, %error, "the data may be readable by other users of this machine");
    }
}

fn restrict_entries(path: &Path) -> io::Result<()> {
    let mut outcome = Ok(());
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        // Whoever may write to the directory could link to any file.
        if entry.file_type().is_ok_and(|kind| !kind.is_symlink()) {
            match restrict(&entry.path()) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => outcome = Err(error),
                _ => {}
            }
        }
    }
    outcome
}

fn restrict(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    if restricted(mode) == mode {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(restricted(mode)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_chosen_group_keeps_its_access() {
        let modes = [0o755, 0o644, 0o750, 0o775, 0o2755, 0o2777].map(restricted);
        assert_eq!(modes, [0o700, 0o600, 0o750, 0o770, 0o2750, 0o2770]);
    }

    #[test]
    fn entries_are_restricted_without_following_links() {
        let dir = tempfile::tempdir().unwrap();
        let [volume, log, outside] = ["v", "v/t-0", "outside"].map(|name| dir.path().join(name));
        for path in [&volume, &log, &outside] {
            fs::create_dir(path).unwrap();
            fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
        }
        std::os::unix::fs::symlink(&outside, volume.join("link")).unwrap();
        restrict_entries(&volume).unwrap();
        let mode = |path| fs::metadata(path).unwrap().permissions().mode() & ALL;
        assert_eq!([log, outside].map(mode), [0o700, 0o755]);
    }
}
