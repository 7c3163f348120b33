//! Where the data is by default, and who can read it.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use tempfile::TempDir;

use crate::support::{Client, Server, in_shell, raudal, run, write};

const FILE: &str = "listeners=PLAINTEXT://localhost:0\nlog.dirs=a,b\nmetadata.log.dir=m\n";

fn start_with_umask(dir: &Path, umask: &str) -> Server {
    let direct = raudal(dir, &[write(dir, FILE), "--log-format", "json"]);
    let mut command = in_shell(&direct, &format!(r#"umask {umask}; exec "$0" "$@""#));
    command.stderr(Stdio::piped());
    Server::spawn(command)
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).expect("it exists").permissions().mode() & 0o7777
}

/// The union of the modes of a directory and all that it contains.
fn modes_in(path: &Path) -> u32 {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.fold(mode(path), |all, entry| all | modes_in(&entry.path()))
}

#[test]
fn new_files_are_private_unless_the_umask_admits_only_the_group() {
    for (umask, expected) in [("022", 0o700), ("027", 0o750)] {
        let dir = TempDir::new().expect("a directory");
        let server = start_with_umask(dir.path(), umask);
        let client = Client::connect(server.port());
        assert_eq!(client.create_topic("t", 2), 0);
        assert_eq!(client.produce("t", &["secret"]), Ok(0));
        assert_eq!(server.stop(), 0);
        let modes = ["a", "b", "m"].map(|name| modes_in(&dir.path().join(name)));
        assert_eq!(modes, [expected; 3], "umask {umask}");
    }
}

#[test]
fn formatted_directories_are_private() {
    let dir = TempDir::new().expect("a directory");
    let direct = raudal(dir.path(), &["format", "-c", write(dir.path(), FILE)]);
    let output = in_shell(&direct, r#"umask 022; exec "$0" "$@""#).output();
    assert!(output.expect("it runs").status.success());
    let modes = ["a", "b", "m"].map(|name| modes_in(&dir.path().join(name)));
    assert_eq!(modes, [0o700; 3]);
}

#[test]
fn existing_directories_are_closed_to_other_users() {
    let dir = TempDir::new().expect("a directory");
    assert_eq!(start_with_umask(dir.path(), "022").stop(), 0);
    let paths = ["a", "b", "m"].map(|name| dir.path().join(name));
    for (path, mode) in paths.iter().zip([0o755, 0o750, 0o2775]) {
        fs::set_permissions(path, Permissions::from_mode(mode)).expect("changed");
    }
    assert_eq!(start_with_umask(dir.path(), "022").stop(), 0);
    assert_eq!(paths.map(|path| mode(&path)), [0o700, 0o750, 0o2770]);
}

#[test]
fn a_file_without_log_dirs_creates_nothing_in_a_temporary_directory() {
    // The node would use the data that this machine has there.
    if Path::new("/tmp/kafka-logs").is_dir() {
        return;
    }
    let dir = TempDir::new_in("/tmp").expect("a directory");
    let file = write(dir.path(), "listeners=PLAINTEXT://localhost:0\n");
    let output = run(dir.path(), &["format", "-c", file]);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    assert!(said.contains("log.dirs: not set"), "{said}");
    assert!(!dir.path().join("data").is_dir());
    assert!(run(dir.path(), &["check-config", file]).status.success());
}
