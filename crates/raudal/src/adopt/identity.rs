//! Checks that the directories are the complete set of one stopped Kafka node in KRaft mode.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use config::server::ServerConfig;
use metadata::MetadataImage;
use rustix::fs::{Access, Mode, OFlags};
use rustix::io::Errno;
use rustix::process::{FlockType, fcntl_getlk, geteuid};
use storage::adoption::identity_of_version_0;
use storage::disk::DiskLock;
use storage::{LogDeps, LogDirs, MetaProperties};

use super::findings::AdoptionFindings;
use crate::data::{KAFKA_METADATA, KEPT_ASIDE, LAST_START, directories, has};
use crate::failure::FatalError;

/// What to do with a cluster in that mode.
pub(super) const ZOOKEEPER: &str = "this Kafka keeps its metadata in ZooKeeper, and only a node in KRaft mode can be adopted; \
     migrate it to KRaft with Kafka 3.9 first, or migrate the running cluster with: kcli migrate \
     run";
const LOCK: &str = ".lock";

/// The directories that Kafka has formatted.
pub(super) struct KafkaDirectories {
    pub(super) all: Vec<(PathBuf, MetaProperties)>,
    /// The `meta.properties` of `metadata.log.dir`.
    pub(super) of_metadata: MetaProperties,
    /// Directories whose `meta.properties` predates a migration from `ZooKeeper`.
    of_version_0: Vec<PathBuf>,
}

/// Whether an adoption has come to its end here.
pub(super) fn is_adopted(config: &ServerConfig, deps: &LogDeps) -> Result<bool, FatalError> {
    let path = &config.metadata_log_dir;
    Ok(has(path, KEPT_ASIDE, deps)? && !has(path, KAFKA_METADATA, deps)?)
}

impl KafkaDirectories {
    /// Refuses directories that it makes no sense to read on.
    pub(super) fn read(config: &ServerConfig, deps: &LogDeps) -> Result<Self, FatalError> {
        let paths = directories(config);
        let mut of_version_0 = paths.clone();
        of_version_0.retain(|path| identity_of_version_0(&*deps.disk, path).is_some());
        if let Some(path) = of_version_0.first()
            && !has(&config.metadata_log_dir, KAFKA_METADATA, deps)?
        {
            return Err(refused(path, ZOOKEEPER));
        }
        for path in &paths {
            refuse_running(path)?;
        }
        refuse_without_metadata(config, deps)?;
        let mut all: Vec<(PathBuf, MetaProperties)> = Vec::new();
        for path in paths {
            let Some(identity) = identity(&path, deps)? else {
                let entries = deps.disk.list(&path).unwrap_or_default();
                if entries.iter().any(|it| it.name != "lost+found") {
                    return Err(refused(&path, "it has files, but no meta.properties"));
                }
                continue;
            };
            let (theirs, own) = (identity.node_id, config.node_id);
            if theirs != own {
                let reason = format!("it belongs to node {theirs}, and node.id is {own}");
                return Err(refused(&path, &reason));
            }
            if let Some((first, _)) = all.iter().find(|it| it.1.cluster_id != identity.cluster_id) {
                let reason = format!("it belongs to another cluster than {}", first.display());
                return Err(refused(&path, &reason));
            }
            all.push((path, identity));
        }
        let own = all.iter().find(|it| it.0 == config.metadata_log_dir);
        let own = own.ok_or_else(|| refused(&config.metadata_log_dir, "it is not formatted"))?;
        let of_metadata = own.1.clone();
        Ok(Self {
            all,
            of_metadata,
            of_version_0,
        })
    }

    /// Writes the identities of version 0 as version 1, which Kafka in KRaft mode reads as well.
    pub(super) fn renew(&self, deps: &LogDeps) -> Result<(), storage::Error> {
        let mut old = self
            .all
            .iter()
            .filter(|it| self.of_version_0.contains(&it.0));
        old.try_for_each(|(path, identity)| storage::dirs::write_identity(path, identity, deps))
    }

    /// Keeps Kafka and Raudal out until the locks are dropped.
    pub(super) fn lock(&self, deps: &LogDeps) -> Result<Vec<Box<dyn DiskLock>>, FatalError> {
        self.all.iter().map(|(path, _)| lock(path, deps)).collect()
    }

    /// Looks for disks that the configuration leaves out, and for directories that are not this user's.
    pub(super) fn judge(
        &self,
        config: &ServerConfig,
        image: &MetadataImage,
        to: &mut AdoptionFindings,
    ) {
        let registered = image.broker(config.node_id).map(|it| &it.log_dirs[..]);
        let named = || self.all.iter().filter(|it| config.log_dirs.contains(&it.0));
        for id in registered.unwrap_or_default() {
            if !named().any(|(_, identity)| identity.directory_id == *id) {
                to.obstacles.push(format!(
                    "Kafka has used a log directory with directory.id {id}, which is not in log.dirs, or not mounted"
                ));
            }
        }
        if registered.is_some() && !config.roles.broker {
            to.obstacles.push(
                "this node was a broker in Kafka, and process.roles has no broker".to_owned(),
            );
        }
        for (path, _) in &self.all {
            let place = path.display();
            let owner = rustix::fs::stat(path).map(|it| it.st_uid);
            let access = rustix::fs::access(path, Access::WRITE_OK);
            // A snapshot of the disk may be checked. An adoption has failed at the lock by now.
            if access == Err(Errno::ROFS) {
                let text =
                    format!("{place} is on a read-only file system: only --check is possible");
                to.notes.push(text);
            } else if let Err(error) = access {
                to.obstacles.push(format!(
                    "{place} cannot be written by this user: {error}; make the user that runs \
                     Raudal its owner"
                ));
            } else if owner.is_ok_and(|owner| owner != geteuid().as_raw()) {
                to.notes.push(format!(
                    "{place} belongs to another user; after the adoption, make the user that \
                     runs Raudal its owner with chown -R"
                ));
            }
        }
    }
}

/// Keeps Kafka and Raudal out of the directory until the lock is dropped.
pub(super) fn lock(path: &Path, deps: &LogDeps) -> Result<Box<dyn DiskLock>, FatalError> {
    let lock = deps.disk.lock(&path.join(LOCK));
    lock.map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => in_use(path, "another process"),
        _ => refused(path, &format!("it cannot be locked: {error}")),
    })
}

fn identity(path: &Path, deps: &LogDeps) -> Result<Option<MetaProperties>, FatalError> {
    if let Some(identity) = identity_of_version_0(&*deps.disk, path) {
        return Ok(Some(identity));
    }
    let found = LogDirs::identities(&[path.to_owned()], deps);
    let found = found.map_err(|error| FatalError::Data(error.to_string()))?;
    Ok(found.into_iter().flatten().next())
}

/// Asks who has Java's lock, without taking it or making its file.
fn refuse_running(path: &Path) -> Result<(), FatalError> {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC;
    let holder = rustix::fs::open(path.join(LOCK), flags, Mode::empty())
        .and_then(|file| fcntl_getlk(file, &FlockType::WriteLock.into()));
    match holder {
        Ok(None) | Err(Errno::NOENT) => Ok(()),
        Ok(Some(lock)) => Err(match lock.pid {
            Some(pid) => in_use(path, &format!("process {}", pid.as_raw_nonzero())),
            None => in_use(path, "another process"),
        }),
        Err(error) => Err(refused(path, &format!("{LOCK} cannot be read: {error}"))),
    }
}

fn refuse_without_metadata(config: &ServerConfig, deps: &LogDeps) -> Result<(), FatalError> {
    let own = &config.metadata_log_dir;
    for path in config.log_dirs.iter().filter(|path| *path != own) {
        if has(path, KAFKA_METADATA, deps)? {
            let reason = format!(
                "it has {KAFKA_METADATA}, and metadata.log.dir is {}; use the settings that Kafka had",
                own.display()
            );
            return Err(refused(path, &reason));
        }
    }
    let reason = if !has(own, KAFKA_METADATA, deps)? {
        format!(
            "it has no {KAFKA_METADATA}, so Kafka did not store its metadata here; log.dirs and \
             metadata.log.dir must be the same as in Kafka"
        )
    } else if has(own, KEPT_ASIDE, deps)? {
        format!(
            "it was adopted, and Kafka was started on it afterwards and created a new \
             {KAFKA_METADATA}; disable Kafka's service, and move that directory away. Leave the \
             directories named …-delete and …-stray where they are: they contain the records, \
             and the first start of this version of Raudal renames them back"
        )
    } else if has(own, LAST_START, deps)? {
        format!("Raudal has run here, so {KAFKA_METADATA} is outdated; move that directory away")
    } else {
        return Ok(());
    };
    Err(refused(own, &reason))
}

fn in_use(path: &Path, by: &str) -> FatalError {
    refused(path, &format!("{by} is using it; stop Kafka first"))
}

fn refused(path: &Path, reason: &str) -> FatalError {
    FatalError::Data(format!("{}: {reason}", path.display()))
}
