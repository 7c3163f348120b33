//! Reads environment variables and files for configuration providers.

use std::path::{Path, PathBuf};

use config::providers::ProviderEnvironment;

/// Far more than any configuration needs. The limit is there because a path may lead to a device that never ends.
const FILE_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// This machine's environment and files.
pub(crate) struct HostEnvironment;

impl ProviderEnvironment for HostEnvironment {
    fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok()
    }

    fn file(&self, path: &Path) -> Result<Vec<u8>, String> {
        read(path)
    }

    fn real_path(&self, path: &Path) -> Option<PathBuf> {
        path.canonicalize().ok()
    }
}

/// Reads a file that belongs to a configuration.
#[expect(
    clippy::disallowed_methods,
    reason = "what an operator writes is not among the data that tests take disks away from"
)]
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, String> {
    use std::io::Read;
    let mut bytes = Vec::new();
    let opened = std::fs::File::open(path).map_err(|error| error.to_string())?;
    let mut limited = opened.take(FILE_BYTES_MAX + 1);
    limited
        .read_to_end(&mut bytes)
        .map_err(|error| error.to_string())?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("it is larger than {FILE_BYTES_MAX} bytes"));
    }
    Ok(bytes)
}
