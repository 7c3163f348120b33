//! Chooses the log directory of a node that sets neither `log.dirs` nor `log.dir`.
//!
//! With a properties file, the choice depends on that file's path and not on the working directory, so that the server,
//! `raudal format` and `raudal backup` find the same data wherever they are started.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use config::Properties;

/// The default of Kafka, of Raudal up to 0.5.0, and of the key `log.dir`.
const FORMER_DEFAULT: &str = "/tmp/kafka-logs";
/// The only directory to which the packaged service can write.
const SYSTEM_DEFAULT: &str = "/var/lib/raudal";
/// Directories that are emptied at boot, by age, or when a service stops.
const TEMPORARY: [&str; 5] = ["/tmp", "/var/tmp", "/dev", "/proc", "/run"];
/// What remains in a directory without data, for example after `rm -rf /tmp/kafka-logs/*`.
const LEFTOVERS: [&str; 3] = ["lost+found", ".lock", ".kafka_cleanshutdown"];

/// Sets `log.dirs` if the node has a file and no directory, unless its data is in the former default. Blocks.
///
/// # Errors
/// Why the default is not safe. The properties are still complete.
pub(crate) fn apply(properties: &mut Properties, file: Option<&Path>) -> Result<(), String> {
    if properties.get("log.dirs").is_some() || properties.get("log.dir").is_some() {
        return Ok(());
    }
    let Some(file) = file else {
        return check(&env::current_dir().unwrap_or_default().join("data"));
    };
    let default = default_for(file);
    let former = FormerDirectory::inspect(Path::new(FORMER_DEFAULT));
    let has_data = matches!(default.join("meta.properties").try_exists(), Ok(true));
    let choice = choose(&default, has_data, former);
    if choice != Ok(Path::new(FORMER_DEFAULT)) {
        properties.set("log.dirs", default.to_string_lossy());
    }
    if choice? == default && !has_data && default != Path::new(SYSTEM_DEFAULT) {
        check_links(&working_dir_as_entered().join(file))?;
    }
    Ok(())
}

/// The working directory with the symbolic links that the shell has followed to it.
fn working_dir_as_entered() -> PathBuf {
    let resolved = env::current_dir().unwrap_or_default();
    let entered = env::var_os("PWD").map(PathBuf::from);
    entered
        .filter(|path| path.canonicalize().is_ok_and(|path| path == resolved))
        .unwrap_or(resolved)
}

/// If a link such as `/srv/current` is switched to another release, the directory beside the file is a new, empty one.
fn check_links(file: &Path) -> Result<(), String> {
    let link = file.ancestors().skip(1).find(|path| path.is_symlink());
    link.map_or(Ok(()), |link| {
        Err(format!(
            "not set, and its default would change with the symbolic link {}; set it to the \
             directory of this node",
            link.display()
        ))
    })
}

fn default_for(file: &Path) -> PathBuf {
    let file = std::path::absolute(file).unwrap_or_else(|_no_working_dir| file.to_owned());
    // The file itself is not resolved: Kubernetes and configuration management link it to a directory of each version.
    let parent = file.parent().unwrap_or(&file);
    let parent = parent.canonicalize().unwrap_or_else(|_| parent.to_owned());
    if parent.starts_with("/etc") {
        PathBuf::from(SYSTEM_DEFAULT)
    } else {
        parent.join("data")
    }
}

/// The content of the former default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FormerDirectory {
    Empty,
    /// It has files of this process's user. They need not include `meta.properties`, which may have been deleted by age.
    Own,
    /// It has only files of other users, or cannot be read. Any user can create it.
    Foreign,
}

impl FormerDirectory {
    fn inspect(path: &Path) -> Self {
        let entries = match fs::read_dir(path) {
            Ok(entries) => entries.flatten(),
            Err(error) if error.kind() == ErrorKind::NotFound => return Self::Empty,
            Err(_) => return Self::Foreign,
        };
        let user = rustix::process::geteuid().as_raw();
        let mut found = Self::Empty;
        for entry in
            entries.filter(|entry| !LEFTOVERS.iter().any(|name| entry.file_name() == *name))
        {
            if entry.metadata().is_ok_and(|file| file.uid() == user) {
                return Self::Own;
            }
            found = Self::Foreign;
        }
        found
    }
}

fn choose(default: &Path, has_data: bool, former: FormerDirectory) -> Result<&Path, String> {
    match (former, has_data) {
        (FormerDirectory::Empty, _) | (FormerDirectory::Foreign, true) => {
            check(default).map(|()| default)
        }
        (FormerDirectory::Own, false) => Ok(Path::new(FORMER_DEFAULT)),
        (FormerDirectory::Own, true) => Err(format!(
            "not set, and both {FORMER_DEFAULT} and {} contain data; set it to the directory of \
             this node",
            default.display()
        )),
        (FormerDirectory::Foreign, false) => Err(format!(
            "not set, and {FORMER_DEFAULT} belongs to another user; set it to the directory of \
             this node"
        )),
    }
}

fn check(default: &Path) -> Result<(), String> {
    let reason = if TEMPORARY.iter().any(|root| default.starts_with(root)) {
        "is in a temporary directory"
    } else if default.to_str().is_none_or(|text| text.contains(',')) {
        "cannot be an item of a list"
    } else {
        return Ok(());
    };
    Err(format!(
        "not set, and its default {} {reason}; set it to a directory that survives a reboot",
        default.display()
    ))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::FormerDirectory::{Empty, Foreign, Own};
    use super::*;

    #[test]
    fn the_default_follows_the_file() {
        let of = |file: &str| default_for(Path::new(file));
        assert_eq!(of("/etc/raudal/a.properties"), Path::new(SYSTEM_DEFAULT));
        assert_eq!(of("/no/such/a.properties"), Path::new("/no/such/data"));
        assert_eq!(of("a"), env::current_dir().unwrap().join("data"));
    }

    #[test]
    fn existing_data_is_found_and_never_guessed_at() {
        let default = Path::new("/srv/data");
        assert_eq!(choose(default, false, Empty), Ok(default));
        assert_eq!(choose(default, true, Foreign), Ok(default));
        assert_eq!(choose(default, false, Own), Ok(Path::new(FORMER_DEFAULT)));
        assert!(choose(default, true, Own).is_err());
        assert!(choose(default, false, Foreign).is_err());
        let key = config::key(config::ConfigKeyScope::Broker, "log.dir").unwrap();
        assert_eq!(key.default_text(), Some(FORMER_DEFAULT));
    }

    #[test]
    fn no_new_directory_is_temporary() {
        for path in ["/tmp/a/data", "/var/tmp/data", "/dev/shm/data", "/a,b/data"] {
            assert!(choose(Path::new(path), false, Empty).is_err(), "{path}");
        }
        assert!(choose(Path::new("/tmp/a/data"), false, Own).is_ok());
    }

    #[test]
    fn no_new_directory_depends_on_a_symbolic_link() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        fs::create_dir_all(root.join("v1/config")).unwrap();
        symlink("v1", root.join("current")).unwrap();
        symlink("other", root.join("v1/config/s.properties")).unwrap();
        assert_eq!(check_links(&root.join("v1/config/s.properties")), Ok(()));
        let error = check_links(&root.join("current/config/s.properties")).unwrap_err();
        assert!(error.contains("current; set it"), "{error}");
    }

    #[test]
    fn partitions_without_meta_properties_are_data() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(FormerDirectory::inspect(&dir.path().join("none")), Empty);
        fs::create_dir(dir.path().join("lost+found")).unwrap();
        fs::write(dir.path().join(".lock"), "").unwrap();
        fs::write(dir.path().join(".kafka_cleanshutdown"), "").unwrap();
        assert_eq!(FormerDirectory::inspect(dir.path()), Empty);
        fs::create_dir(dir.path().join("orders-0")).unwrap();
        assert_eq!(FormerDirectory::inspect(dir.path()), Own);
    }
}
