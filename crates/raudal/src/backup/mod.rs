//! `raudal backup`: writes the metadata of a running cluster into a file. [`restore`] founds the controllers anew from it.

mod remote;
pub(crate) mod restore;
pub(crate) mod simulated;

use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::server::{QuorumVoters, ServerConfig};
use controller::Controller;
use metadata::MetadataImage;
use metadata::backup::{self as file, MetadataBackup};
use rpc::ControllerClient;
use rpc::client::{ClientConfig, ControllerEndpoint};
use rpc::transport::NodeDialler;
use storage::disk::{Disk, RealDisk};
use tempfile::Builder;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use types::{Clock as _, HostPort, NodeId, SystemClock, TimestampMs};

use crate::args::BackupArgs;
use crate::data::QUORUM_DIR;
use crate::failure::FatalError;
use crate::inter_node::NodeDialers;
use crate::output::say;
use crate::quorum::first_image;
use crate::settings;

/// How long the active controller is looked for.
const LOOK_FOR: Duration = Duration::from_secs(15);
/// How long the metadata may take to arrive.
const READ_WITHIN: Duration = Duration::from_mins(2);

/// Writes the file, or leaves nothing of it.
pub(crate) fn run(args: &BackupArgs) -> Result<(), FatalError> {
    let config = Arc::new(settings::load(
        Some(&args.config),
        &args.overrides.overrides,
    )?);
    let now_ms = SystemClock::new().wall_ms();
    // A controller that was down has old metadata, which the present time would make look like the newest. The name has
    // both times, so that it sorts by the metadata's age and differs from that of an earlier run.
    let (taken_ms, stamp) = if args.from_disk {
        let written_ms = last_write_ms(&config).map_or(now_ms, |ms| ms.min(now_ms));
        let stamp = format!("{}-from-disk-{}", time(written_ms), time(now_ms));
        (written_ms, stamp)
    } else {
        (now_ms, time(now_ms))
    };
    let path = path(&args.file, &stamp)?;
    let image = if args.from_disk {
        own_image(&config, &RealDisk)?
    } else {
        runtime()?.block_on(newest_image(&config, &RealDisk))?
    };
    let Some(cluster_id) = image.cluster_id().map(str::to_owned) else {
        let message =
            "the controllers have not created the cluster yet; there is nothing to back up";
        return Err(FatalError::Cluster(message.to_owned()));
    };
    let (offset, topic_count) = (image.offset(), image.topic_count());
    let bytes = file::encode(&MetadataBackup { image, taken_ms });
    write(&path, &bytes)?;
    say(&format!(
        "{}: the metadata of cluster {cluster_id}, as of {}; metadata offset: {offset}, topics: {topic_count}, bytes: {}",
        path.display(),
        time(taken_ms),
        bytes.len()
    ));
    Ok(())
}

/// Where the backup goes: into a file of this name, which must not exist, or into a folder under a name of its own.
fn path(given: &Path, stamp: &str) -> Result<PathBuf, FatalError> {
    let path = match given.is_dir() {
        true => given.join(format!("raudal-{}.backup", stamp.replace(':', ""))),
        false => given.to_owned(),
    };
    match path.try_exists() {
        Ok(false) => Ok(path),
        Ok(true) => Err(exists(&path)),
        Err(error) => Err(FatalError::Other(format!("{}: {error}", path.display()))),
    }
}

fn exists(path: &Path) -> FatalError {
    FatalError::Other(format!(
        "{} exists already, and a backup is never overwritten; specify another file, or a \
         directory",
        path.display()
    ))
}

/// The time to the second, as `2026-12-31T23:59:59Z`.
fn time(ms: TimestampMs) -> String {
    let time = jiff::Timestamp::from_second(ms.div_euclid(1000));
    time.map_or_else(|_far| format!("{ms} ms"), |it| it.to_string())
}

fn runtime() -> Result<Runtime, FatalError> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_all().build();
    runtime.map_err(|error| FatalError::Other(format!("cannot start threads: {error}")))
}

/// What this node's own controller has on its disk.
fn own_image(config: &ServerConfig, disk: &dyn Disk) -> Result<MetadataImage, FatalError> {
    let stored = Controller::stored_image(config, disk);
    let stored = stored.map_err(|error| FatalError::Data(error.to_string()))?;
    stored.ok_or_else(|| {
        FatalError::Data(format!(
            "metadata.log.dir: {} holds no metadata: this node is not a controller, or was never \
             started",
            config.metadata_log_dir.display()
        ))
    })
}

/// When this controller last wrote its metadata log or a snapshot. The vote does not count, since a controller without a
/// quorum keeps changing it.
fn last_write_ms(config: &ServerConfig) -> Option<TimestampMs> {
    let store = config.metadata_log_dir.join(QUORUM_DIR).join("voter");
    let files = RealDisk.list(&store).ok()?.into_iter();
    let log = files.filter(|file| file.name == "log");
    let snapshots = RealDisk.list(&store.join("snapshots")).unwrap_or_default();
    log.chain(snapshots).map(|file| file.modified_ms).max()
}

/// All that is committed by now, from the controllers.
async fn newest_image(
    config: &Arc<ServerConfig>,
    disk: &dyn Disk,
) -> Result<MetadataImage, FatalError> {
    if config.is_sole_voter() {
        return own_image(config, disk);
    }
    let diallers = NodeDialers::new(config).await?;
    let client = client(config, &diallers.to_controllers, |_| true)?;
    let quorum = client.describe_quorum(LOOK_FOR).await.map_err(|error| {
        let own = match config.roles.controller {
            true => "; to back up what this controller has on its disk, add --from-disk",
            false => "",
        };
        FatalError::Cluster(format!("cannot reach the active controller: {error}{own}"))
    })?;
    let reading = first_image(&client, |image| image.offset() + 1 >= quorum.high_watermark);
    let read = timeout(READ_WITHIN, reading).await;
    let read = read.map_err(|_elapsed| "timed out fetching the metadata".to_owned());
    read.and_then(|read| read.map_err(|error| error.to_string()))
        .map_err(FatalError::Cluster)
}

/// A client of the controllers in the configuration that are chosen by their ids; those without one always are.
fn client(
    config: &ServerConfig,
    dialler: &NodeDialler,
    is_chosen: impl Fn(NodeId) -> bool,
) -> Result<ControllerClient, FatalError> {
    let endpoint = |node_id, endpoint: &HostPort| ControllerEndpoint {
        node_id,
        connector: dialler.to(controller::controller_address(
            config,
            &endpoint.to_string(),
        )),
    };
    let endpoints: Vec<ControllerEndpoint> = match &config.quorum {
        QuorumVoters::Embedded => Vec::new(),
        QuorumVoters::Voters(voters) => {
            let chosen = voters.iter().filter(|it| is_chosen(it.node_id));
            chosen
                .map(|it| endpoint(Some(it.node_id), &it.endpoint))
                .collect()
        }
        QuorumVoters::Bootstrap(servers) => servers.iter().map(|it| endpoint(None, it)).collect(),
    };
    if endpoints.is_empty() {
        let message = "the configuration names no controller to fetch the metadata from";
        return Err(FatalError::Config(message.to_owned()));
    }
    let client = ClientConfig {
        dialler: dialler.clone(),
        ..ClientConfig::default()
    };
    Ok(ControllerClient::new(endpoints, client))
}

/// Writes a file that was not there before, durably, and readable for its owner alone: it has what passwords are checked
/// with.
fn write(path: &Path, bytes: &[u8]) -> Result<(), FatalError> {
    let folder = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    let written = || -> io::Result<()> {
        // Readable for its owner alone, and removed if anything fails.
        let mut file = Builder::new()
            .prefix(".raudal-backup-")
            .tempfile_in(folder)?;
        file.write_all(bytes)?;
        file.as_file().sync_all()?;
        file.persist_noclobber(path).map_err(|error| error.error)?;
        RealDisk.sync_dir(folder)
    };
    written().map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => exists(path),
        _ => FatalError::Other(format!("{}: cannot be written: {error}", path.display())),
    })
}
