//! This machine's environment and files, for config providers and JAAS files.

use std::path::{Path, PathBuf};

use config::Properties;
use config::providers::{self, ProviderEnvironment};
use inspect::schema_records::HttpSchemaRegistry;

use crate::failure::{CommandFailure, Result};
use crate::text_file::{self, NonUnicodePolicy};

/// Far more than any configuration needs. A path may lead to a device that never ends.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

pub(crate) struct LocalSystem;

impl ProviderEnvironment for LocalSystem {
    fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok()
    }

    fn file(&self, path: &Path) -> Result<Vec<u8>, String> {
        let bytes =
            text_file::read_within(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?;
        bytes.ok_or_else(|| format!("the file is larger than {FILE_BYTES_MAX} bytes"))
    }

    fn real_path(&self, path: &Path) -> Option<PathBuf> {
        path.canonicalize().ok()
    }
}

/// Reads a client's properties file, and resolves the placeholders of its `config.providers` in the keys that kcli uses.
pub(crate) fn client_properties(path: &Path) -> Result<Properties> {
    let is_used =
        |key: &str| client::Settings::KEYS.contains(&key) || client::Security::KEYS.contains(&key);
    read_properties(path, is_used)
}

/// Reads only the schema registry settings of a client's properties file, and resolves their placeholders.
pub(crate) fn registry_properties(path: &Path) -> Result<Properties> {
    let mut registry = Properties::new();
    for (key, value) in read_properties(path, HttpSchemaRegistry::is_property)?.iter() {
        if HttpSchemaRegistry::is_property(key) {
            registry.set(key, value);
        }
    }
    Ok(registry)
}

fn read_properties(path: &Path, is_used: impl Fn(&str) -> bool) -> Result<Properties> {
    let invalid = |error: &dyn std::fmt::Display| {
        CommandFailure::usage(format!("{}: {error}", path.display()))
    };
    let text =
        text_file::read(path, NonUnicodePolicy::ReadAsLatin1).map_err(CommandFailure::usage)?;
    let mut properties = Properties::parse(&text).map_err(|error| invalid(&error))?;
    providers::resolve_for_client(&mut properties, &LocalSystem, is_used)
        .map_err(|problem| invalid(&problem))?;
    Ok(properties)
}
