//! The termination message of a Kubernetes container, which `kubectl describe pod` shows.

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;

/// The default `terminationMessagePath`. The kubelet creates the file.
const PATH: &str = "/dev/termination-log";
/// The kubelet keeps only the end of a longer message, but the cause is at its beginning.
const MESSAGE_BYTES_MAX: usize = 4096;

/// Records why the process ends, if it runs in a pod.
pub(crate) fn write(message: &str) {
    // The message also goes to standard error, so nothing is lost if this fails.
    let _best_effort = overwrite(Path::new(PATH), message);
}

#[expect(
    clippy::disallowed_methods,
    reason = "storage::disk is for the node's data"
)]
fn overwrite(path: &Path, message: &str) -> io::Result<()> {
    let (kept, _) = message.split_at(message.floor_char_boundary(MESSAGE_BYTES_MAX));
    let mut file = OpenOptions::new().write(true).truncate(true).open(path)?;
    file.write_all(kept.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_termination_log_is_never_created_and_gets_the_beginning_of_the_message() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("termination-log");
        overwrite(&path, "failed").unwrap_err();
        assert!(!path.try_exists().unwrap());
        std::fs::write(&path, "x".repeat(5000)).unwrap();
        overwrite(&path, &format!("a{}", "é".repeat(3000))).unwrap();
        let written = std::fs::read_to_string(&path).unwrap();
        assert_eq!(written, format!("a{}", "é".repeat(2047)));
    }
}
