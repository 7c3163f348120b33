//! The table of nodes, and hints on what to try with them.

use std::ffi::OsStr;
use std::path::Path;

use lab::cluster::{LabNode, ProcessState, SavedCluster};
use serde_json::{Value, json};

use super::tiered;
use crate::context::CommandContext;
use crate::dev_cluster::DevClusterDir;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, CommandReport, ReportPage, RowFields, TableCell, fact};

/// `kcli dev status`.
pub(super) fn status(cluster_dir: &DevClusterDir, context: &CommandContext) -> Result {
    let cluster = cluster_dir.find()?;
    print(&cluster, context)?;
    match cluster
        .nodes
        .iter()
        .all(|node| node.life() == ProcessState::Up)
    {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Unhealthy)),
    }
}

/// Prints the cluster and its nodes.
pub(super) fn print(cluster: &SavedCluster, context: &CommandContext) -> Result {
    let (json, page) = describe(cluster);
    context.output.print(&CommandReport::new(&json, page))
}

/// The cluster and its nodes, for programs and for people.
pub(super) fn describe(cluster: &SavedCluster) -> (Value, ReportPage) {
    let pid = |node: &LabNode| match (&node.process, node.life()) {
        (Some(process), ProcessState::Up | ProcessState::Paused) => Some(process.pid),
        _ => None,
    };
    let rows = RowFields::new(|node: &LabNode| node.id.to_string())
        .number("NODE", "id", |node| fact(node.id))
        .text("ROLES", "roles", |node| {
            fact(node.role.name().split(',').collect::<Vec<_>>())
        })
        .text("STATE", "state", |node| {
            let life = node.life();
            fact(life.name()).toned(match life {
                ProcessState::Up => ColorTone::Good,
                ProcessState::Paused => ColorTone::Warn,
                ProcessState::Gone => ColorTone::Bad,
            })
        })
        .number("PORT", "port", |node| fact(node.port))
        .number("CONTROLLER PORT", "controllerPort", |node| {
            fact(node.controller_port)
        })
        .number("PID", "pid", |node| fact(pid(node)))
        .json_only("httpUrl", |node| fact(node.console()))
        .json_only("registryUrl", |node| fact(node.registry()))
        .json_only("restProxyUrl", |node| fact(node.rest_proxy()))
        .json_only("config", |node| fact(&node.config))
        .text("LOG", "log", |node| {
            fact(&node.log).shown(TableCell::file_in(&cluster.dir, &node.log))
        });
    let rows = if cluster.nodes.iter().any(|node| node.rack.is_some()) {
        rows.text("RACK", "rack", |node| fact(&node.rack))
    } else {
        rows.json_only("rack", |_| fact(()))
    };
    let json = json!({
        "clusterId": cluster.cluster_id,
        "bootstrap": cluster.bootstrap(),
        "dir": cluster.dir,
        "admin": cluster.admin,
        "nodes": rows.objects(&cluster.nodes),
    });
    let mut facts = vec![
        ("bootstrap", TableCell::from(cluster.bootstrap())),
        ("folder", TableCell::from(cluster.dir.display().to_string())),
    ];
    let brokers = || cluster.nodes.iter().filter(|node| node.role.is_broker());
    for (label, urls) in [
        (
            "console",
            brokers().filter_map(LabNode::console).collect::<Vec<_>>(),
        ),
        (
            "schema registry",
            brokers().filter_map(LabNode::registry).collect(),
        ),
        (
            "REST proxy",
            brokers().filter_map(LabNode::rest_proxy).collect(),
        ),
    ] {
        facts.extend((!urls.is_empty()).then(|| (label, TableCell::from(urls.join("  ")))));
    }
    if tiered::is_enabled(cluster) {
        facts.push(("bucket", TableCell::from(tiered::folder_url(cluster))));
    }
    if let Some(admin) = &cluster.admin {
        facts.push((
            "administrator",
            TableCell::from(admin.display().to_string()),
        ));
    }
    let page = ReportPage::default().facts(facts);
    (json, page.table(rows.table(&cluster.nodes)))
}

/// The line that puts kcli on the PATH, unless it is there already.
fn export(own_dir: &Path, path: &OsStr) -> Option<String> {
    let is_found = std::env::split_paths(path).any(|dir| dir.join("kcli").is_file());
    (!is_found).then(|| format!("export PATH={}:$PATH\n  ", own_dir.display()))
}

/// Prints commands to try on the cluster.
pub(super) fn how_to_break(cluster: &SavedCluster, dir: Option<&Path>, context: &CommandContext) {
    if context.output.format.is_json() {
        return;
    }
    let place = dir.map_or_else(String::new, |dir| format!(" --dir {}", dir.display()));
    let brokers: Vec<_> = cluster
        .nodes
        .iter()
        .filter(|n| n.role.is_broker())
        .collect();
    let replicas = brokers.len().min(3);
    let victim = brokers.get(1).or(brokers.first()).map_or(1, |node| node.id);
    let owns_default = brokers.iter().any(|n| n.port == Some(client::DEFAULT_PORT));
    let reach = match &cluster.admin {
        // It names the brokers, too.
        Some(admin) => format!("export KCLI_COMMAND_CONFIG={}\n  ", admin.display()),
        None if dir.is_none() && owns_default => String::new(),
        None => format!("export KCLI_BOOTSTRAP_SERVER={}\n  ", cluster.bootstrap()),
    };
    let users = match &cluster.admin {
        Some(admin) => format!(
            "
  kcli user create alice                     create a SASL/SCRAM user, without ACLs yet
  kcli acl create alice read,write topic cities
  kafka-topics.sh --command-config {} --bootstrap-server {} --list",
            admin.display(),
            cluster.bootstrap()
        ),
        None => String::new(),
    };
    let tiering = if tiered::is_enabled(cluster) {
        tiered::HINTS
    } else {
        ""
    };
    let path = std::env::var_os("PATH").unwrap_or_default();
    let own = std::env::current_exe().ok();
    let own = own.as_deref().and_then(Path::parent);
    let found = own.and_then(|own| export(own, &path)).unwrap_or_default();
    context.remark(&format!(
        "
use it
  {found}{reach}kcli topic create cities -p 3 -r {replicas}{users}{tiering}
break it
  kcli drill kill --restore{place}           kill a leader under load, and check for loss
  kcli dev kill {victim}{place}                     kill a node
  kcli dev pause {victim}{place}                    pause it; `dev resume {victim}` resumes it
  kcli dev restart {victim}{place}                  restart it
clean up
  kcli dev stop{place}                       stop and keep the data; `dev start` resumes
  kcli dev wipe{place}                       delete everything"
    ));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_has_only_built_it_is_told_how_the_shell_finds_it() {
        let dir = tempfile::tempdir().expect("a folder");
        let (path, dir) = (dir.path().as_os_str(), dir.path());
        let told = export(Path::new("/built"), path);
        assert_eq!(told.as_deref(), Some("export PATH=/built:$PATH\n  "));
        std::fs::write(dir.join("kcli"), "").expect("written");
        assert_eq!(export(Path::new("/built"), path), None);
    }
}
