//! The files of profiles, which are the saved settings of one cluster each.
//!
//! ```text
//! ~/.config/kcli/profiles/NAME.toml    the keys of .kcli.toml; mode 0600, because it may hold credentials
//! ~/.config/kcli/current-profile       the name of the current profile
//! ```

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::text_file::{self, NonUnicodePolicy};

const NAME_LENGTH_MAX: usize = 64;
const PROFILES: &str = "profiles";
const CURRENT: &str = "current-profile";

/// The profiles of one user.
#[derive(Debug)]
pub(crate) struct ProfileStore {
    dir: PathBuf,
}

impl ProfileStore {
    /// The store in `XDG_CONFIG_HOME`, or else in `~/.config`. Fails if neither location is known.
    pub(crate) fn of_user() -> Result<Self> {
        let absolute = |name| {
            let path = std::env::var_os(name).map(PathBuf::from);
            path.filter(|path| path.is_absolute())
        };
        let home = absolute("HOME").map(|home| home.join(".config"));
        let dir = absolute("XDG_CONFIG_HOME").or(home).ok_or_else(|| {
            CommandFailure::usage("profiles require HOME or XDG_CONFIG_HOME to be set")
        })?;
        Ok(Self {
            dir: dir.join("kcli"),
        })
    }

    /// The file of a profile, which need not exist. Fails if the name is invalid.
    pub(crate) fn path(&self, name: &str) -> Result<PathBuf> {
        if is_valid_name(name) {
            Ok(self.dir.join(PROFILES).join(format!("{name}.toml")))
        } else {
            let message = format!("{name:?} is not a valid profile name");
            Err(CommandFailure::usage(message).hint(format!(
                "use up to {NAME_LENGTH_MAX} ASCII letters, digits, '.', '_' and '-', and begin \
                 with a letter or a digit"
            )))
        }
    }

    /// The names of all profiles, sorted.
    pub(crate) fn names(&self) -> Result<Vec<String>> {
        let dir = self.dir.join(PROFILES);
        let entries = match fs::read_dir(&dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(|error| failure_at(&dir, error))?,
        };
        let mut names = Vec::new();
        for entry in entries {
            let file = entry.map_err(|error| failure_at(&dir, error))?.file_name();
            let name = file.to_str().and_then(|file| file.strip_suffix(".toml"));
            names.extend(name.filter(|name| is_valid_name(name)).map(str::to_owned));
        }
        names.sort();
        Ok(names)
    }

    /// The file of a profile. Fails if there is no such profile.
    pub(crate) fn find(&self, name: &str) -> Result<PathBuf> {
        let (path, names) = (self.path(name)?, self.names()?);
        if names.iter().any(|known| known == name) {
            return Ok(path);
        }
        let failure = CommandFailure::usage(format!("there is no profile {name}"));
        Err(failure
            .hint_if(did_you_mean(name, names.iter().map(String::as_str)))
            .hint("see `kcli profile list`"))
    }

    /// The settings of a profile. Fails if other users have access to its file.
    pub(crate) fn read(&self, name: &str) -> Result<toml::Table> {
        let path = self.find(name)?;
        let metadata = fs::metadata(&path).map_err(|error| failure_at(&path, error))?;
        let mode = metadata.permissions().mode() & 0o777;
        if mode & 0o077 != 0 {
            let message = format!("other users have access to this profile (mode {mode:04o})");
            return Err(CommandFailure::usage(message)
                .at(&path.display())
                .hint("profiles can hold credentials: restrict the file with `chmod 600`"));
        }
        let text =
            text_file::read(&path, NonUnicodePolicy::Refuse).map_err(CommandFailure::usage)?;
        text.parse().map_err(|error: toml::de::Error| {
            // The error's own text quotes the line, which may hold a password.
            let before = error.span().and_then(|span| text.get(..span.start));
            let line = 1 + before.unwrap_or_default().matches('\n').count();
            CommandFailure::usage(format!("line {line}: {}", error.message())).at(&path.display())
        })
    }

    /// Creates or replaces a profile.
    pub(crate) fn write(&self, name: &str, text: &str) -> Result {
        let path = self.path(name)?;
        write_private(&self.dir.join(PROFILES), &path, text)
            .map_err(|error| failure_at(&path, error))
    }

    /// Deletes a profile. If it was the current profile, none is current afterwards.
    pub(crate) fn delete(&self, name: &str) -> Result {
        let path = self.find(name)?;
        if self.current()?.as_deref() == Some(name) {
            self.set_current(None)?;
        }
        fs::remove_file(&path).map_err(|error| failure_at(&path, error))
    }

    /// The name of the current profile.
    pub(crate) fn current(&self) -> Result<Option<String>> {
        let path = self.dir.join(CURRENT);
        // A home directory that cannot be searched, as after `sudo -u`, has no current profile.
        if !path.is_file() {
            return Ok(None);
        }
        let text =
            text_file::read(&path, NonUnicodePolicy::Refuse).map_err(CommandFailure::usage)?;
        Ok(Some(text.trim().to_owned()).filter(|name| !name.is_empty()))
    }

    /// Sets or clears the current profile.
    pub(crate) fn set_current(&self, name: Option<&str>) -> Result {
        let path = self.dir.join(CURRENT);
        let text = format!("{}\n", name.unwrap_or_default());
        write_private(&self.dir, &path, &text).map_err(|error| failure_at(&path, error))
    }
}

fn is_valid_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.len() <= NAME_LENGTH_MAX
        && name.chars().all(is_allowed)
}

/// Replaces a file in `dir` atomically. A `NamedTempFile` has mode 0600 before anything is written to it.
fn write_private(dir: &Path, path: &Path, text: &str) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    let mut file = NamedTempFile::new_in(dir)?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

fn failure_at(path: &Path, error: io::Error) -> CommandFailure {
    CommandFailure::from(error).at(&path.display())
}
