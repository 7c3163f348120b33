//! Rejects options that an existing cluster cannot take, and prints the commands that create a cluster with them.

use std::path::{Path, PathBuf};

use config::Properties;
use lab::cluster::SavedCluster;

use super::options::ClusterOptions;
use super::secure;
use crate::dev_cluster::DevClusterDir;
use crate::failure::{CommandFailure, Result};
use crate::machines::remote_command::shown;
use crate::server_binary;

/// Keys that identify a node, locate its data or set the addresses that the state file records.
const FIXED_KEYS: [&str; 13] = [
    "advertised.listeners",
    "broker.id",
    "controller.listener.names",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "node.id",
    "process.roles",
];
/// The cluster stores this key in its metadata at its first start, and ignores the files afterwards.
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
/// Base ports for a second cluster. They are below the ephemeral ports, and the manual uses none of them.
const SPARE_BASE_PORTS: [u16; 4] = [31_092, 30_092, 28_092, 27_092];

/// Checks that the cluster has these options, or can be restarted with them.
///
/// # Errors
/// It cannot. The failure names each difference.
pub(super) fn check(
    cluster: &SavedCluster,
    wanted: &ClusterOptions,
    cluster_dir: &DevClusterDir,
) -> Result {
    let existing = ClusterOptions::of(cluster);
    let changed = changed_keys(cluster, wanted)?;
    let mut differences = layout_differences(cluster, &existing, wanted);
    for (key, _) in &changed {
        if FIXED_KEYS.contains(&key.as_str())
            || (existing.racks.is_some() && key == "broker.rack")
            || (existing.secure && secure::is_security_key(&cluster.nodes, key))
        {
            differences.push(format!("{key} is fixed when a cluster is created"));
        }
    }
    if !differences.is_empty() {
        let failure = CommandFailure::failed(format!(
            "the cluster in {} cannot be changed to these options: {}",
            cluster.dir.display(),
            differences.join("; ")
        ));
        return with_remedies(failure, cluster, &wanted.or(&existing), cluster_dir);
    }
    match changed.iter().find(|(key, _)| key == MIN_INSYNC_REPLICAS) {
        Some((key, value)) => {
            let message = format!("-c {key} takes effect only in a new cluster");
            let target = match &cluster.admin {
                Some(admin) => ["--command-config".to_owned(), admin.display().to_string()],
                None => ["-b".to_owned(), cluster.bootstrap()],
            };
            Err(CommandFailure::failed(message).hint(format!(
                "to change it in the running cluster: kcli config set broker/default {key}={value} {}",
                shown(&target)
            )))
        }
        None => Ok(()),
    }
}

/// The keys of `-c` whose value differs from that in the file of a node.
fn changed_keys<'a>(
    cluster: &SavedCluster,
    wanted: &'a ClusterOptions,
) -> Result<Vec<&'a (String, String)>> {
    let mut changed = Vec::new();
    if wanted.configs.is_empty() {
        return Ok(changed);
    }
    for node in &cluster.nodes {
        let file = Properties::parse(&node.read_config()?).map_err(|error| {
            CommandFailure::failed(format!("{}: {error}", node.config.display()))
        })?;
        for pair in &wanted.configs {
            if file.get(&pair.0) != Some(pair.1.as_str()) && !changed.contains(&pair) {
                changed.push(pair);
            }
        }
    }
    Ok(changed)
}

fn layout_differences(
    cluster: &SavedCluster,
    existing: &ClusterOptions,
    wanted: &ClusterOptions,
) -> Vec<String> {
    let dedicated = cluster.nodes.iter().filter(|node| !node.role.is_broker());
    let mut differences = Vec::new();
    for (what, actual, asked) in [
        (
            "number of brokers",
            existing.brokers.map_or(0, usize::from),
            wanted.brokers.map(usize::from),
        ),
        (
            "number of dedicated controllers",
            dedicated.count(),
            wanted.controllers.map(usize::from),
        ),
        (
            "number of racks",
            existing.racks.map_or(0, usize::from),
            wanted.racks.map(usize::from),
        ),
        (
            "base port",
            existing.first_port().into(),
            wanted.base_port.map(usize::from),
        ),
    ] {
        if let Some(asked) = asked.filter(|asked| *asked != actual) {
            differences.push(format!("its {what} is {actual}, not {asked}"));
        }
    }
    if wanted.secure && !existing.secure {
        differences.push("it was created without --secure".to_owned());
    }
    differences
}

/// Fails with the commands that start a cluster with these options, beside the existing cluster or in its place.
fn with_remedies(
    failure: CommandFailure,
    cluster: &SavedCluster,
    options: &ClusterOptions,
    cluster_dir: &DevClusterDir,
) -> Result {
    // Options that describe no cluster at all get their own error, instead of advice to delete data for nothing.
    let nodes = options.nodes(&cluster.dir)?;
    let mut keys = options.configs.iter().map(|(key, _)| key);
    if let Some(key) = keys.find(|key| options.secure && secure::is_security_key(&nodes, key)) {
        return Err(CommandFailure::failed(format!(
            "-c {key}: --secure sets this key, and it cannot be changed"
        ))
        .hint("omit it; `kcli security init` writes files that you can edit"));
    }
    let command = |verb: &str, dir: Option<&Path>, arguments: Vec<String>| {
        let mut words = ["kcli", "dev", verb].map(str::to_owned).to_vec();
        if let Some(dir) = dir {
            words.extend(["--dir".to_owned(), dir.display().to_string()]);
        }
        shown(&[words, arguments].concat())
    };
    let start = |dir: Option<&Path>, options: &ClusterOptions| {
        let mut arguments = options.arguments();
        if cluster.binary.is_file()
            && server_binary::find(None).ok().as_ref() != Some(&cluster.binary)
        {
            arguments.extend(["--raudal".to_owned(), cluster.binary.display().to_string()]);
        }
        command("start", dir, arguments)
    };
    let beside = second_cluster(cluster, options).map(|(dir, options)| {
        let start = start(Some(&dir), &options);
        format!("to keep it and start a second cluster: {start}")
    });
    let dir = cluster_dir.dir.as_deref();
    Err(failure.hint_if(beside).hint(format!(
        "to delete it with its data and replace it: {} && {}",
        command("wipe", dir, Vec::new()),
        start(dir, options)
    )))
}

/// An unused folder for a second cluster, and its options with a base port at which all its ports are free.
fn second_cluster(
    cluster: &SavedCluster,
    options: &ClusterOptions,
) -> Option<(PathBuf, ClusterOptions)> {
    let own = ClusterOptions::of(cluster).first_port();
    let ports = std::iter::once(options.first_port()).chain(SPARE_BASE_PORTS);
    ports.filter(|port| *port != own).find_map(|port| {
        let mut dir = cluster.dir.clone().into_os_string();
        dir.push(format!("-{port}"));
        let dir = PathBuf::from(dir);
        let options = ClusterOptions {
            base_port: Some(port),
            ..options.clone()
        };
        SavedCluster::check_ports(&options.nodes(&dir).ok()?).ok()?;
        (!dir.try_exists().ok()?).then_some((dir, options))
    })
}
