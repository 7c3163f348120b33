//! The node's data directories: the cluster they belong to, and their locks.
//!
//! A metadata directory that never held a quorum store carries a marker, from its formatting until the controller has
//! made the store. If there is neither marker nor store, the store was lost. The node must not vote then, because it
//! may have voted before.

mod disks;
mod last_start;
mod mounts;
mod remedy;

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::server::{QuorumVoters, ServerConfig};
use controller::{Controller, FirstUser, InitialVoter};
use rustix::fs::Mode;
use rustix::io::Errno;
use storage::disk::RealDisk;
use storage::{LogDeps, LogDirs, LogDirsOptions, MetaProperties};
use types::{DirectoryId, SystemClock, Uuid};

use crate::cluster_id;
use crate::failure::FatalError;
use crate::file_modes;
use crate::first_users;
use crate::initial_voters;
use crate::voter_join;
use last_start::LastStart;
use remedy::folder_remedy;

pub(crate) use disks::MissingDisk;
pub(crate) use last_start::{KEPT_ASIDE, NAME as LAST_START};

/// The folder in `metadata.log.dir` in which the controller keeps its store.
pub(crate) const QUORUM_DIR: &str = "quorum";

/// The folder in `metadata.log.dir` in which every node of Apache Kafka keeps its metadata log.
pub(crate) const KAFKA_METADATA: &str = "__cluster_metadata-0";

/// The marker's name in `metadata.log.dir`.
const MARKER: &str = "quorum.new";

/// The file with the first voters that the node was formatted with; it names none if the node joins an existing
/// cluster. The file is kept after the first start, which may be interrupted before the quorum is founded.
const VOTERS: &str = "quorum.voters";
const VOTERS_BYTES_MAX: u64 = 1 << 20;

/// What an empty directory may contain: the file system's own folder, the lock, and the events of a former broker.
const LEFT_ALONE: [&str; 3] = ["lost+found", ".lock", "events"];

/// How this node's controller starts.
#[derive(Debug, Clone)]
pub(crate) struct VoterStart {
    /// The cluster's id; `None` if the node has to ask its first quorum.
    pub(crate) cluster_id: Option<String>,
    /// The id for the new cluster, if this node founds one.
    pub(crate) new_cluster_id: Option<String>,
    /// The id of the directory with the quorum store. It identifies the voter, together with the node id.
    pub(crate) directory_id: DirectoryId,
    /// Whether the metadata directory has never had a quorum store.
    pub(crate) may_lack_store: bool,
    /// The first voters, if the node was formatted with a list of them.
    pub(crate) initial_voters: Option<Vec<InitialVoter>>,
    /// Whether the node was formatted to get a vote in a restored cluster.
    pub(crate) joins_restored: bool,
    /// The users that the node was formatted with, for a cluster that it founds.
    pub(crate) first_users: Vec<FirstUser>,
}

/// What the identity files of the directories say before the directories are opened and locked.
#[derive(Debug)]
pub(crate) struct UnopenedDirectories {
    config: Arc<ServerConfig>,
    deps: LogDeps,
    /// The cluster that a directory was formatted for.
    cluster_id: Option<String>,
    /// The identity of the metadata directory, or the one it will get.
    metadata_directory_id: DirectoryId,
    /// Directories without an identity.
    without_id: Vec<PathBuf>,
    last_start: Option<LastStart>,
}

impl UnopenedDirectories {
    /// Reads the identity files. If the node has never run, marks its metadata directory as new.
    pub(crate) async fn inspect(
        config: &Arc<ServerConfig>,
        deps: LogDeps,
    ) -> Result<Self, FatalError> {
        let config = Arc::clone(config);
        blocking(move || Self::inspect_blocking(config, deps)).await
    }

    fn inspect_blocking(config: Arc<ServerConfig>, deps: LogDeps) -> Result<Self, FatalError> {
        let paths = directories(&config);
        refuse_kafkas(&paths, &deps)?;
        let last_start = last_start(&config, &deps);
        let found = LogDirs::identities(&paths, &deps).map_err(|error| failure(&error))?;
        if found.iter().all(Option::is_none) {
            refuse_slips(&config)?;
        }
        let cluster_id = own_cluster_id(&config, &found)?;
        let own = paths.iter().zip(&found);
        let mut own = own.filter(|(path, _)| **path == config.metadata_log_dir);
        let metadata = own.next().and_then(|(_, identity)| identity.as_ref());
        let metadata_directory_id = match metadata {
            Some(identity) if identity.directory_id != DirectoryId::ZERO => identity.directory_id,
            Some(_) => new_metadata_directory(&config, &deps)?,
            None => {
                refuse_lost_log(&config, &deps, &found)?;
                new_metadata_directory(&config, &deps)?
            }
        };
        let has_none = |found: &Option<MetaProperties>| {
            let id = found.as_ref().map(|identity| identity.directory_id);
            id.is_none_or(|id| id == DirectoryId::ZERO)
        };
        let without_id = paths
            .iter()
            .zip(&found)
            .filter(|(_, found)| has_none(found));
        let without_id = without_id.map(|(path, _)| path.clone()).collect();
        Ok(Self {
            config,
            deps,
            cluster_id,
            metadata_directory_id,
            without_id,
            last_start,
        })
    }

    /// The cluster that the node belongs to; `None` if only its quorum can tell.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// How the node's controller starts while the cluster's id is not known.
    pub(crate) fn voter(&self) -> Result<VoterStart, FatalError> {
        let founds = self.config.roles.controller;
        let new_cluster_id = founds.then(cluster_id::of_environment).transpose()?;
        Ok(VoterStart {
            cluster_id: None,
            new_cluster_id: new_cluster_id.flatten(),
            directory_id: self.metadata_directory_id,
            may_lack_store: is_marked(&self.config.metadata_log_dir, &self.deps)?,
            initial_voters: None,
            joins_restored: false,
            first_users: first_users::read(&self.config.metadata_log_dir, &*self.deps.disk)?,
        })
    }

    /// Locks the directories and checks that they belong to this node. Empty directories get an identity.
    pub(crate) async fn open(self, cluster_id: String) -> Result<DataDirectories, FatalError> {
        blocking(move || DataDirectories::open(&self, cluster_id)).await
    }
}

/// The node's data directories, locked until this value is dropped.
#[derive(Debug)]
pub(crate) struct DataDirectories {
    cluster_id: String,
    log_dirs: Arc<LogDirs>,
    /// `metadata.log.dir`, which may be one of `log_dirs`.
    metadata_dirs: Arc<LogDirs>,
    metadata_path: PathBuf,
    deps: LogDeps,
    last_start: Option<LastStart>,
}

impl DataDirectories {
    fn open(unopened: &UnopenedDirectories, cluster_id: String) -> Result<Self, FatalError> {
        let config = &unopened.config;
        let metadata_path = config.metadata_log_dir.clone();
        let open = |paths: Vec<PathBuf>| {
            let options = options(unopened, &cluster_id, paths);
            let opened = LogDirs::open(options, unopened.deps.clone()).map(Arc::new);
            opened.map_err(|error| failure(&error))
        };
        let log_dirs = open(config.log_dirs.clone())?;
        let metadata_dirs = if config.log_dirs.contains(&metadata_path) {
            Arc::clone(&log_dirs)
        } else {
            open(vec![metadata_path.clone()])?
        };
        warn_of_closed_folders(&log_dirs);
        Ok(Self {
            cluster_id,
            log_dirs,
            metadata_dirs,
            metadata_path,
            deps: unopened.deps.clone(),
            last_start: unopened.last_start.clone(),
        })
    }

    /// Takes the access to the directories away from other users. This follows their opening, so that a directory which
    /// the node refuses stays unchanged.
    pub(crate) async fn restrict_access(&self) -> Result<(), FatalError> {
        let all = [&self.log_dirs, &self.metadata_dirs].map(Arc::clone);
        blocking(move || {
            let statuses = all.iter().flat_map(|dirs| dirs.status());
            let online = statuses.filter(|status| status.offline.is_none());
            for path in online.map(|status| status.path).collect::<BTreeSet<_>>() {
                file_modes::restrict_directory(&path);
            }
            Ok(())
        })
        .await
    }

    /// Notes this start for the next one. Returns the version that ran here before: `Some(None)` if it is not known, and
    /// `None` if the node has never run.
    pub(crate) async fn note_start(&self, version: &str) -> Option<Option<String>> {
        let (log_dirs, disk) = (Arc::clone(&self.log_dirs), Arc::clone(&self.deps.disk));
        let (metadata_path, version) = (self.metadata_path.clone(), version.to_owned());
        let noting = tokio::task::spawn_blocking(move || {
            let folders = log_dirs.status().into_iter().map(|status| status.path);
            let folders: Vec<PathBuf> = folders.chain([metadata_path.clone()]).collect();
            let start = LastStart {
                version: Some(version),
                disks: disks::points(&folders),
            };
            start.write(&metadata_path, &*disk)
        });
        // The next start knows less then.
        if let Ok(Err(error)) = noting.await {
            tracing::debug!(%error, "cannot record this start in the metadata directory");
        }
        self.last_start.clone().map(|last| last.version)
    }

    /// The cluster the node belongs to.
    pub(crate) fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The directories with the partitions.
    pub(crate) fn log_dirs(&self) -> Arc<LogDirs> {
        Arc::clone(&self.log_dirs)
    }

    /// How the node's controller starts.
    pub(crate) fn voter(&self) -> Result<VoterStart, FatalError> {
        let statuses = self.metadata_dirs.status();
        let status = statuses
            .iter()
            .find(|status| status.path == self.metadata_path);
        Ok(VoterStart {
            cluster_id: Some(self.cluster_id.clone()),
            new_cluster_id: None,
            directory_id: status.map_or(DirectoryId::ZERO, |status| status.directory_id),
            may_lack_store: is_marked(&self.metadata_path, &self.deps)?,
            initial_voters: initial_voters(&self.metadata_path, &self.deps)?,
            joins_restored: voter_join::is_marked(&self.metadata_path, &*self.deps.disk)?,
            first_users: first_users::read(&self.metadata_path, &*self.deps.disk)?,
        })
    }

    /// Removes the marker of a new metadata directory, durably, once the quorum store exists. No other user of the machine may read that: it
    /// has what a server needs to check passwords.
    pub(crate) fn has_quorum_store(&self) -> Result<(), FatalError> {
        let store = self.metadata_path.join(QUORUM_DIR);
        let closed = rustix::fs::chmod(&store, Mode::RWXU);
        // Only controllers have one.
        if let Err(error) = closed.or_else(|error| match error {
            Errno::NOENT => Ok(()),
            other => Err(other),
        }) {
            let path = store.display();
            tracing::warn!(
                %path,
                %error,
                "the metadata may be readable by other users of this machine"
            );
        }
        if !is_marked(&self.metadata_path, &self.deps)? {
            return Ok(());
        }
        let marker = self.metadata_path.join(MARKER);
        let removed = self.deps.disk.remove(&marker);
        removed
            .and_then(|()| self.deps.disk.sync_dir(&self.metadata_path))
            .map_err(|error| FatalError::Data(format!("{}: {error}", marker.display())))
    }
}

/// All directories in which the node keeps data, each one once.
pub(crate) fn directories(config: &ServerConfig) -> Vec<PathBuf> {
    let mut paths = config.log_dirs.clone();
    if !paths.contains(&config.metadata_log_dir) {
        paths.push(config.metadata_log_dir.clone());
    }
    paths
}

/// The first data folder whose disk is not mounted. Blocks.
pub(crate) fn missing_disk(config: &ServerConfig) -> Option<MissingDisk> {
    let deps = deps(Arc::new(SystemClock::new()));
    let last_start = last_start(config, &deps);
    let remembered = last_start.unwrap_or_default().disks;
    disks::missing(&directories(config), &remembered, disks::has_identity)
}

/// Whether this process may write to all data folders that exist. Blocks.
pub(crate) fn may_write(config: &ServerConfig) -> bool {
    let may_write = |folder: &PathBuf| {
        let asked = rustix::fs::access(folder, rustix::fs::Access::WRITE_OK);
        asked != Err(Errno::ACCESS)
    };
    directories(config).iter().all(may_write)
}

/// `None` if the node has never run. No start fails for want of this file: one that cannot be read counts as that of an
/// unknown version.
fn last_start(config: &ServerConfig, deps: &LogDeps) -> Option<LastStart> {
    let found = LastStart::read(&config.metadata_log_dir, &*deps.disk);
    found.unwrap_or_else(|_unreadable| Some(LastStart::default()))
}

/// Whether the node's last start was with this version.
pub(crate) async fn has_run_this_version(
    config: &Arc<ServerConfig>,
    deps: &LogDeps,
) -> Result<bool, FatalError> {
    let (config, deps) = (Arc::clone(config), deps.clone());
    let last = blocking(move || Ok(last_start(&config, &deps))).await?;
    Ok(last.and_then(|last| last.version).as_deref() == Some(env!("CARGO_PKG_VERSION")))
}

/// A node serves without a folder that it cannot write to, as without a disk that failed. Says what to do if the folder
/// is to blame, and not the disk.
fn warn_of_closed_folders(log_dirs: &LogDirs) {
    let offline = log_dirs.status().into_iter();
    for dir in offline.filter(|status| status.offline.is_some()) {
        // A folder that is missing could not be made in the one above.
        let mut existing = dir
            .path
            .ancestors()
            .filter(|folder| matches!(folder.try_exists(), Ok(true)));
        let nearest = existing.next().unwrap_or(&dir.path);
        let Err(error) = rustix::fs::access(nearest, rustix::fs::Access::WRITE_OK) else {
            continue;
        };
        let remedy = folder_remedy(&dir.path, &error.into());
        if !remedy.is_empty() {
            let path = dir.path.display();
            tracing::error!("log.dirs: {path}: {error}{remedy}");
        }
    }
}

/// Refuses the directories of Apache Kafka until they are adopted: without their metadata, all logs would be set aside.
fn refuse_kafkas(paths: &[PathBuf], deps: &LogDeps) -> Result<(), FatalError> {
    // A node starts without a disk that has failed.
    let with = |name| {
        paths
            .iter()
            .find(|path| has(path, name, deps).unwrap_or(false))
    };
    let Some(path) = with(KAFKA_METADATA) else {
        return Ok(());
    };
    // A broker of a former version may have run here for long, beside Kafka's folders. The released one has noted its boot,
    // and set Kafka's logs aside.
    let mut entries = paths
        .iter()
        .flat_map(|path| deps.disk.list(path).unwrap_or_default());
    let has_run = with(LAST_START).is_some()
        || (with("boot-id").is_some() && entries.any(|it| it.name.ends_with("-stray")));
    if has_run && with(KEPT_ASIDE).is_none() {
        return Ok(());
    }
    Err(FatalError::Data(format!(
        "log.dirs: {} contains the data of Apache Kafka ({KAFKA_METADATA}); adopt it with \
         `raudal adopt --config server.properties`, first with --check, or specify an empty \
         directory",
        path.display()
    )))
}

/// Whether the directory has a file or folder of that name.
pub(crate) fn has(directory: &Path, name: &str, deps: &LogDeps) -> Result<bool, FatalError> {
    let path = directory.join(name);
    let exists = deps.disk.exists(&path);
    exists.map_err(|error| FatalError::Data(format!("{}: {error}", path.display())))
}

/// Refuses to create a folder where the operator would not look for the data: on the machine's own disk in the place of
/// another one, or under a name that contains quotes or a comment. A folder that exists is used.
pub(crate) fn refuse_slips(config: &ServerConfig) -> Result<(), FatalError> {
    if let Some(missing) = missing_disk(config) {
        return Err(FatalError::Data(missing.to_string()));
    }
    for path in directories(config) {
        let slip = path.to_str().and_then(config::server::likely_mistake);
        if let Some(slip) = slip.filter(|_| matches!(path.try_exists(), Ok(false))) {
            let key = match config.log_dirs.contains(&path) {
                true => "log.dirs",
                false => "metadata.log.dir",
            };
            let path = path.display();
            let message = format!(
                "{key}: {path}: {slip}, or create the directory first if the path is correct"
            );
            return Err(FatalError::Config(message));
        }
    }
    Ok(())
}

/// Marks a metadata directory as one that never held a quorum store. A directory with other content stays as it is,
/// and opening it will report what is wrong. Without `voters` or `users`, those of a former try stay.
pub(crate) fn mark_new(
    path: &Path,
    voters: Option<&[InitialVoter]>,
    users: Option<&[FirstUser]>,
    deps: &LogDeps,
) -> Result<(), FatalError> {
    let disk = &deps.disk;
    let marked = disk.create_dir(path).and_then(|()| {
        let ours = [MARKER, VOTERS, first_users::FILE];
        // What is left of a file that was being written does not count.
        let is_begun = |name: &str| name.ends_with(".tmp");
        let is_empty =
            |name: &str| LEFT_ALONE.contains(&name) || ours.contains(&name) || is_begun(name);
        if disk.list(path)?.iter().all(|entry| is_empty(&entry.name)) {
            if let Some(voters) = voters {
                let text = initial_voters::to_text(voters);
                disk.replace(&path.join(VOTERS), text.as_bytes(), true)?;
            }
            let file = path.join(first_users::FILE);
            match users {
                None => {}
                // They may be of a former try.
                Some([]) => disk.remove(&file)?,
                Some(users) => {
                    disk.replace(&file, first_users::to_text(users).as_bytes(), true)?;
                }
            }
            disk.replace(&path.join(MARKER), b"", true)?;
        }
        Ok(())
    });
    marked.map_err(|error| {
        let remedy = folder_remedy(path, &error);
        FatalError::Data(format!("log.dirs: {}: {error}{remedy}", path.display()))
    })
}

/// Marks the metadata directory of a controller that another one takes into a restored cluster. It may have partitions.
pub(crate) fn mark_joining(path: &Path, deps: &LogDeps) -> Result<(), FatalError> {
    let disk = &deps.disk;
    let files = [VOTERS, voter_join::FILE, MARKER].into_iter();
    let marked = files.map(|name| disk.replace(&path.join(name), b"", true));
    let marked: std::io::Result<()> = marked.collect();
    marked.map_err(|error| FatalError::Data(format!("{}: {error}", path.display())))
}

/// Notes this version in a metadata directory that no server has used, before a restore makes a quorum store there. A
/// store without that note would pass for one of an earlier version.
pub(crate) fn note_version(config: &ServerConfig, deps: &LogDeps) -> Result<(), FatalError> {
    let path = &config.metadata_log_dir;
    // In Kafka's directories the note would say that Raudal has run there.
    let is_kafkas = has(path, KAFKA_METADATA, deps)? || has(path, KEPT_ASIDE, deps)?;
    if is_kafkas || last_start(config, deps).is_some() {
        return Ok(());
    }
    let start = LastStart {
        version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        disks: Vec::new(),
    };
    let written = start.write(path, &*deps.disk);
    written.map_err(|error| FatalError::Data(format!("{}: {error}", path.display())))
}

/// Removes what an earlier formatting has left for the first start, durably.
pub(crate) fn unmark(path: &Path, deps: &LogDeps) -> Result<(), FatalError> {
    let disk = &deps.disk;
    let unmarked = || -> std::io::Result<()> {
        if !disk.exists(path)? {
            return Ok(());
        }
        for name in [MARKER, VOTERS, first_users::FILE, voter_join::FILE] {
            disk.remove(&path.join(name))?;
        }
        disk.sync_dir(path)
    };
    unmarked().map_err(|error| FatalError::Data(format!("{}: {error}", path.display())))
}

/// Files in a data directory that do not belong to the logs.
pub(crate) fn foreign_names() -> Vec<String> {
    let ours = [
        QUORUM_DIR,
        MARKER,
        VOTERS,
        first_users::FILE,
        voter_join::FILE,
    ];
    ours.iter()
        .chain(&LEFT_ALONE)
        .map(|name| (*name).to_owned())
        .collect()
}

fn failure(error: &storage::Error) -> FatalError {
    let remedy = match error {
        storage::Error::Io { source, path } => folder_remedy(path, source),
        _ => String::new(),
    };
    FatalError::Data(format!("log.dirs: {error}{remedy}"))
}

/// The cluster that the node belongs to: the one that its directories name, or a new one if they are empty and the
/// node is the only voter. `None` for any other node, which asks the quorum.
fn own_cluster_id(
    config: &ServerConfig,
    found: &[Option<MetaProperties>],
) -> Result<Option<String>, FatalError> {
    if let Some(identity) = found.iter().flatten().next() {
        return Ok(Some(identity.cluster_id.clone()));
    }
    if config.is_sole_voter() {
        // The controller would refuse too, but only after the directories have got a new cluster id.
        if config.metadata_log.auto_create_cluster_enable == Some(false) {
            let error = controller::Error::CreationDisabled(config.metadata_log_dir.clone());
            return Err(FatalError::Data(error.to_string()));
        }
        let given = cluster_id::of_environment()?;
        return Ok(Some(given.unwrap_or_else(|| random_uuid().to_string())));
    }
    if config.roles.controller && matches!(config.quorum, QuorumVoters::Bootstrap(_)) {
        return Err(FatalError::Data(
            "log.dirs: the directories are empty, and controller.quorum.bootstrap.servers does \
             not define the initial voters; run raudal format with the cluster's --cluster-id \
             and --standalone (the first controller), --initial-controllers (one of the initial \
             controllers) or --no-initial-controllers (a controller or broker that joins later)"
                .to_owned(),
        ));
    }
    Ok(None)
}

/// Refuses to start without the metadata log while another directory names the cluster: the metadata disk was
/// replaced, or is not mounted. An empty log would disown all partitions. Only needed for a sole voter, because other
/// voters are refused by the quorum.
fn refuse_lost_log(
    config: &ServerConfig,
    deps: &LogDeps,
    found: &[Option<MetaProperties>],
) -> Result<(), FatalError> {
    let path = &config.metadata_log_dir;
    let Some(known) = found.iter().flatten().next() else {
        return Ok(());
    };
    if !config.is_sole_voter()
        || is_marked(path, deps)?
        || stored_directory_id(config, deps)?.is_some()
    {
        return Ok(());
    }
    Err(FatalError::Data(format!(
        "metadata.log.dir: {} holds no metadata log, and another directory of this node belongs \
         to cluster {}: the disk was replaced, or is not mounted. Mount it; or, to start with an \
         empty log, in which none of the cluster's topics exist, run raudal format \
         --ignore-formatted",
        path.display(),
        known.cluster_id
    )))
}

fn stored_directory_id(
    config: &ServerConfig,
    deps: &LogDeps,
) -> Result<Option<DirectoryId>, FatalError> {
    let stored = Controller::stored_directory_id(config, &*deps.disk);
    stored.map_err(|error| FatalError::Data(error.to_string()))
}

/// The identity for a metadata directory that has none: that of the store in it, if an interrupted first start has
/// made one, or a new identity.
fn new_metadata_directory(
    config: &ServerConfig,
    deps: &LogDeps,
) -> Result<DirectoryId, FatalError> {
    if !config.roles.controller {
        return Ok(DirectoryId(random_uuid()));
    }
    if !is_marked(&config.metadata_log_dir, deps)? {
        mark_new(&config.metadata_log_dir, None, None, deps)?;
    }
    let stored = stored_directory_id(config, deps)?;
    Ok(stored.unwrap_or_else(|| DirectoryId(random_uuid())))
}

fn is_marked(metadata_path: &Path, deps: &LogDeps) -> Result<bool, FatalError> {
    has(metadata_path, MARKER, deps)
}

/// The first voters, if the node was formatted with a list of them.
fn initial_voters(
    metadata_path: &Path,
    deps: &LogDeps,
) -> Result<Option<Vec<InitialVoter>>, FatalError> {
    let path = metadata_path.join(VOTERS);
    let failure = |what: String| FatalError::Data(format!("{}: {what}", path.display()));
    match deps.disk.read(&path, VOTERS_BYTES_MAX) {
        Ok(bytes) => match str::from_utf8(&bytes).ok().and_then(initial_voters::parse) {
            Some(voters) => Ok(Some(voters)),
            None => Err(failure("the file is malformed".to_owned())),
        },
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failure(error.to_string())),
    }
}

/// Runs work that waits for the disks on a thread of its own.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, FatalError> + Send + 'static,
) -> Result<T, FatalError> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|error| Err(FatalError::Other(format!("opening directories: {error}"))))
}

fn options(
    unopened: &UnopenedDirectories,
    cluster_id: &str,
    paths: Vec<PathBuf>,
) -> LogDirsOptions {
    let config = &unopened.config;
    let threads = config.logs.num_recovery_threads_per_data_dir;
    // The log directories without an identity take these ids in order.
    let without_id = paths
        .iter()
        .filter(|path| unopened.without_id.contains(path));
    let new_directory_ids = without_id.map(|path| match *path == config.metadata_log_dir {
        true => unopened.metadata_directory_id,
        false => DirectoryId(random_uuid()),
    });
    LogDirsOptions {
        new_directory_ids: new_directory_ids.collect(),
        paths,
        cluster_id: cluster_id.to_owned(),
        node_id: config.node_id,
        recovery_threads_per_dir: usize::try_from(threads).unwrap_or(1),
        foreign_names: foreign_names(),
    }
}

/// The real disk and clock.
pub(crate) fn deps(clock: Arc<SystemClock>) -> LogDeps {
    LogDeps {
        disk: Arc::new(RealDisk),
        clock,
    }
}

/// A new random id.
pub(crate) fn random_uuid() -> Uuid {
    loop {
        // One id in 64 would be printed with a leading dash. It is replaced.
        if let Some(id) = Uuid::from_random(rand::random()) {
            return id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_is_not_this_users_comes_with_a_way_out() {
        let denied = storage::Error::Io {
            path: "/var/lib/raudal".into(),
            source: Arc::new(ErrorKind::PermissionDenied.into()),
        };
        let text = failure(&denied).to_string();
        assert!(text.starts_with("log.dirs: /var/lib/raudal: "), "{text}");
        assert!(text.contains("--override log.dirs=data"), "{text}");
    }
}
