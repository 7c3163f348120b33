//! `kcli security init`.

use std::path::PathBuf;

use clap::Args;

use super::cluster_setup::write_all;
use super::files::{BrokerPorts, SecuredNode, node_name};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli security init kafka-1.example.com kafka-2.example.com kafka-3.example.com
  kcli security init 10.0.0.1 --dir one-node --data-dir /srv/raudal

Then copy each node's files to its /etc/raudal, make the server's user their owner, and start the node:
  scp cluster/node-1/* root@kafka-1.example.com:/etc/raudal/
  ssh root@kafka-1.example.com 'chown raudal /etc/raudal/* && systemctl restart raudal'

Then create users and ACLs from this machine:
  kcli --command-config cluster/admin.properties user create alice
  kcli --command-config cluster/admin.properties acl create alice read,write topic payments

Keep ca.key secret: anyone who has it can issue node certificates.";

/// Generate TLS certificates, each node's server.properties and admin credentials for a new cluster.
#[derive(Debug, Args)]
pub(crate) struct SecurityInitArgs {
    /// The host name or IP address of each node, as clients and other nodes reach it
    #[arg(value_name = "HOST", required = true)]
    hosts: Vec<String>,
    /// The directory to create for the generated files
    #[arg(long, value_name = "DIRECTORY", default_value = "cluster")]
    dir: PathBuf,
    /// The directory in which the files will be installed on the nodes
    #[arg(long, value_name = "DIRECTORY", default_value = "/etc/raudal")]
    install_dir: String,
    /// The data directory on the nodes
    #[arg(long, value_name = "DIRECTORY", default_value = "/var/lib/raudal")]
    data_dir: String,
}

/// Writes all files.
pub(super) fn run(init: &SecurityInitArgs, context: &CommandContext) -> Result {
    check(&init.hosts)?;
    if init.dir.try_exists()? {
        let dir = init.dir.display();
        return Err(CommandFailure::failed(format!("{dir} already exists")).hint(
            "specify another directory with --dir; `kcli security certify` adds a node to this one",
        ));
    }
    let folders = init
        .members()
        .into_iter()
        .map(|node| init.dir.join(node_name(node.id)));
    if context.is_dry_run {
        let would =
            |path: PathBuf| ItemResult::done(path.display().to_string(), "would be written");
        let files = folders.map(|dir| dir.join("server.properties")).map(would);
        return items::finish(context, "FILE", &files.collect::<Vec<_>>());
    }
    let written = write_all(&init.dir, &init.members(), &[])?;
    context.remark(
        "copy each node's directory to that node; see `kcli security init --help` for the next \
         steps",
    );
    items::finish(context, "FILE", &written)
}

fn check(hosts: &[String]) -> Result {
    for (index, host) in hosts.iter().enumerate() {
        let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '_');
        if host.is_empty() || !host.chars().all(is_name) {
            let message = format!("{host:?} is neither a host name nor an IP address");
            return Err(CommandFailure::usage(message)
                .hint("specify it without a protocol, such as kafka-1.example.com"));
        }
        let is_address = host.parse::<std::net::IpAddr>().is_ok();
        if host.contains(':') && !is_address {
            let message = format!("{host} includes a port, but the ports are always 9092 to 9094");
            return Err(CommandFailure::usage(message).hint("omit the port"));
        }
        if hosts[..index].contains(host) {
            return Err(CommandFailure::usage(format!("{host} is specified twice")));
        }
    }
    Ok(())
}

impl SecurityInitArgs {
    fn members(&self) -> Vec<SecuredNode> {
        let members = (1..).zip(&self.hosts).map(|(id, host)| SecuredNode {
            id,
            host: host.clone(),
            bind: "",
            broker: Some(BrokerPorts {
                clients: 9092,
                internal: 9094,
            }),
            controller: Some(9093),
            optional_keys: Vec::new(),
            install_dir: self.install_dir.clone(),
            data_dir: self.data_dir.clone(),
        });
        members.collect()
    }
}
