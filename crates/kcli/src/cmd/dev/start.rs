//! `kcli dev start`.

use std::path::PathBuf;

use clap::Args;
use lab::cluster::{ProcessState, SavedCluster};

use super::layout::replicas;
use super::node_commands::previews;
use super::options::{ClusterOptions, FREE_PORTS};
use super::reconfigure::{self, ClusterReconfiguration};
use super::{conflict, health, secure, show, tiered};
use crate::context::CommandContext;
use crate::dev_cluster::{DevClusterDir, dir_of};
use crate::failure::Result;
use crate::server_binary;

/// Start a cluster on this machine or its stopped nodes, or change its options.
#[derive(Debug, Args)]
pub(crate) struct DevStartArgs {
    #[command(flatten)]
    options: ClusterOptions,
    /// The server binary, if it is neither next to kcli nor on the PATH. In an existing cluster, each node uses it from its
    /// next start
    #[arg(long, value_name = "FILE")]
    raudal: Option<PathBuf>,
    #[command(flatten)]
    place: DevClusterDir,
}

/// Creates or updates the cluster, waits until it is healthy, and prints commands to try.
pub(crate) async fn run(mut start: DevStartArgs, context: &CommandContext) -> Result {
    let dir = dir_of(&start.place)?;
    let lock = (!context.is_dry_run).then(|| SavedCluster::lock(&dir));
    let _lock = lock.transpose()?;
    let cluster = match SavedCluster::load(&dir)? {
        Some(cluster) => {
            // An existing cluster keeps its ports.
            start.options.base_port.take_if(|port| *port == FREE_PORTS);
            start.update(cluster, context).await?
        }
        None => {
            let _ports = start.options.reserve_free_ports()?;
            start.create(dir, context).await?
        }
    };
    show::print(&cluster, context)?;
    if !context.is_dry_run {
        show::how_to_break(&cluster, start.place.dir.as_deref(), context);
    }
    Ok(())
}

impl DevStartArgs {
    /// Starts the nodes of an existing cluster that are down, or restarts all of them if the options change.
    async fn update(
        &self,
        mut cluster: SavedCluster,
        context: &CommandContext,
    ) -> Result<SavedCluster> {
        if self.raudal.is_some() {
            cluster.binary = server_binary::find(self.raudal.as_deref())?;
        }
        conflict::check(&cluster, &self.options, &self.place)?;
        let reconfiguration = ClusterReconfiguration::plan(&cluster, &self.options, context)?;
        let change = match reconfiguration {
            Some(_) => "the cluster would be restarted with the new options",
            None => "any node that is down would be started",
        };
        if previews(change, context) {
            return Ok(cluster);
        }
        if self.raudal.is_some() {
            cluster.save()?;
        }
        match reconfiguration {
            Some(reconfiguration) => reconfiguration.apply(&mut cluster, context).await?,
            None => start_stopped_nodes(&mut cluster, context).await?,
        }
        Ok(cluster)
    }

    async fn create(&self, dir: PathBuf, context: &CommandContext) -> Result<SavedCluster> {
        let nodes = self.options.nodes(&dir)?;
        let binary = server_binary::find(self.raudal.as_deref())?;
        SavedCluster::check_ports(&nodes)?;
        let mut homes = nodes.iter().map(|node| node.home().try_exists());
        let has_earlier_files = homes.any(|exists| exists.unwrap_or(true));
        let mut cluster = SavedCluster::new(dir, binary, nodes);
        if previews("these nodes would be created and started", context) {
            return Ok(cluster);
        }
        match format_and_start(&mut cluster, &self.options, context).await {
            Ok(()) => {
                reconfigure::print_warnings(&cluster, &self.options.configs, context);
                Ok(cluster)
            }
            Err(failure) if self.options.configs.is_empty() || has_earlier_files => Err(failure),
            // A key of `-c` may be the cause. If it stayed in the files, every later start would fail as well.
            Err(failure) => {
                cluster.wipe().await?;
                Err(failure.hint(
                    "the new cluster was removed with its logs; check the keys given with -c",
                ))
            }
        }
    }
}

/// Writes the files of a new cluster, starts it, and waits until it is healthy.
pub(super) async fn format_and_start(
    cluster: &mut SavedCluster,
    options: &ClusterOptions,
    context: &CommandContext,
) -> Result {
    let replicas = replicas(&cluster.nodes).to_string();
    let mut configs = vec![("default.replication.factor".to_owned(), replicas)];
    configs.extend(tiered::missing_keys("", cluster, options));
    configs.extend(options.configs.iter().cloned());
    if options.secure {
        secure::write(cluster, &configs)?;
        cluster.format()?;
    } else {
        cluster.make(&configs)?;
    }
    start_stopped_nodes(cluster, context).await
}

/// Starts all nodes that are down, and waits until the cluster is healthy.
async fn start_stopped_nodes(cluster: &mut SavedCluster, context: &CommandContext) -> Result {
    for node in &cluster.nodes {
        node.wait_if_exiting().await;
    }
    // The nodes keep running after kcli exits, so these handles are never waited for.
    let started = cluster.start_all()?;
    for paused in cluster
        .nodes
        .iter()
        .filter(|n| n.life() == ProcessState::Paused)
    {
        context.remark(&format!(
            "node {0} is paused: `kcli dev resume {0}`",
            paused.id
        ));
    }
    health::wait(cluster, context).await?;
    if started.is_empty() {
        context.remark(match cluster.nodes.len() {
            1 => "the node is already running",
            _ => "all nodes are already running",
        });
    }
    Ok(())
}
