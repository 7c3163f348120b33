//! An environment and files for tests.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::providers::ProviderEnvironment;

/// A machine with these variables and files.
pub(crate) struct FakeSystem {
    variables: BTreeMap<String, String>,
    files: BTreeMap<String, String>,
}

impl FakeSystem {
    pub(crate) fn new(variables: &[(&str, &str)], files: &[(&str, &str)]) -> Self {
        let owned = |pairs: &[(&str, &str)]| {
            let pairs = pairs
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            pairs.collect()
        };
        Self {
            variables: owned(variables),
            files: owned(files),
        }
    }
}

impl ProviderEnvironment for FakeSystem {
    fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).cloned()
    }

    fn file(&self, path: &Path) -> Result<Vec<u8>, String> {
        let text = self.files.get(&*path.to_string_lossy());
        text.map(|text| text.clone().into_bytes())
            .ok_or_else(|| "there is no such file".to_owned())
    }

    fn real_path(&self, path: &Path) -> Option<PathBuf> {
        self.file(path).ok().map(|_bytes| path.to_owned())
    }
}
