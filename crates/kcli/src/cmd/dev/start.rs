//! `kcli dev start`.

use std::path::PathBuf;

use clap::Args;
use lab::cluster::{Life, Node, SavedCluster};

use super::layout::{add_http_ports, add_services, plan, replicas};
use super::place::{Place, dir_of};
use super::{binary, health, secure, show};
use crate::context::Context;
use crate::failure::{Failure, Result};
use crate::topics::config_value;

const BROKERS_DEFAULT: u8 = 3;

/// Start a cluster on this machine, or those of its nodes that are down.
#[derive(Debug, Args)]
pub(crate) struct Start {
    /// How many brokers [default: 3]
    #[arg(long, value_name = "N")]
    brokers: Option<u8>,
    /// How many controllers apart from the brokers; without it the brokers are controllers, too
    #[arg(long, value_name = "N")]
    controllers: Option<u8>,
    /// The first broker's port; the others follow, controllers' listeners a hundred above
    #[arg(long, value_name = "PORT", default_value_t = client::DEFAULT_PORT)]
    base_port: u16,
    /// A key of server.properties for all nodes, as often as needed
    #[arg(short = 'c', long = "config", value_name = "KEY=VALUE", value_parser = config_value)]
    configs: Vec<(String, String)>,
    /// Clients log in, nodes show certificates, and rules say who may do what, as `kcli security init` sets it up
    #[arg(long)]
    secure: bool,
    /// Each broker is a schema registry, the first on port 8081
    #[arg(long)]
    registry: bool,
    /// Each broker takes and hands out records over HTTP, the first on port 8082
    #[arg(long)]
    rest_proxy: bool,
    /// The server's binary, if it is neither beside kcli nor on the PATH. A cluster that is there already uses it from the
    /// next start of each node
    #[arg(long, value_name = "FILE")]
    raudal: Option<PathBuf>,
    #[command(flatten)]
    place: Place,
}

/// Starts all nodes that are down, waits until the cluster is healthy, and prints commands to try.
pub(crate) async fn run(start: Start, context: &Context) -> Result {
    let dir = dir_of(&start.place)?;
    let lock = match context.is_dry_run {
        true => None,
        false => Some(SavedCluster::lock(&dir)?),
    };
    let mut cluster = match SavedCluster::load(&dir)? {
        Some(mut cluster) => {
            start.check_same(&cluster)?;
            if start.raudal.is_some() {
                cluster.binary = binary::find(start.raudal.as_deref())?;
                if !context.is_dry_run {
                    cluster.save()?;
                }
            }
            cluster
        }
        None => start.make(dir, context)?,
    };
    let down = |life| life == Life::Gone;
    let was_up = !cluster.nodes.iter().any(|node| down(node.life()));
    if context.is_dry_run {
        return show::print(&cluster, context);
    }
    let children = cluster.start_all()?;
    drop(lock);
    for paused in cluster.nodes.iter().filter(|n| n.life() == Life::Paused) {
        context.remark(&format!(
            "node {0} is paused: `kcli dev resume {0}`",
            paused.id
        ));
    }
    health::wait(&cluster, context).await?;
    // The nodes go on after kcli ends, so their exit is not waited for.
    drop(children);
    if was_up {
        context.remark(match cluster.nodes.len() {
            1 => "the node was up already",
            _ => "all nodes were up already",
        });
    }
    show::print(&cluster, context)?;
    show::how_to_break(&cluster, start.place.dir.as_deref(), context);
    Ok(())
}

impl Start {
    /// Refuses options that differ from those of the existing cluster.
    fn check_same(&self, cluster: &SavedCluster) -> Result {
        let count = |is_wanted: fn(&Node) -> bool| {
            u8::try_from(cluster.nodes.iter().filter(|n| is_wanted(n)).count()).unwrap_or(u8::MAX)
        };
        let brokers = count(|node| node.role.is_broker());
        let apart = count(|node| !node.role.is_broker());
        let first_port = cluster.nodes.iter().filter_map(|node| node.port).min();
        let is_other = self.brokers.is_some_and(|wanted| wanted != brokers)
            || self.controllers.is_some_and(|wanted| wanted != apart)
            || (self.base_port != client::DEFAULT_PORT && Some(self.base_port) != first_port)
            || !self.configs.is_empty()
            || (self.registry && count(|node| node.registry_port.is_some()) == 0)
            || (self.rest_proxy && count(|node| node.rest_proxy_port.is_some()) == 0)
            || (self.secure && cluster.admin.is_none());
        if !is_other {
            return Ok(());
        }
        let message = format!(
            "{} holds another cluster already: brokers: {brokers}, controllers apart: {apart}, first \
             port: {}, {}",
            cluster.dir.display(),
            first_port.unwrap_or(0),
            match cluster.admin {
                Some(_) => "secure",
                None => "not secure",
            }
        );
        Err(Failure::failed(message).hint(
            "`kcli dev start` alone starts it again, `kcli dev wipe` deletes it, --dir names another",
        ))
    }

    fn make(&self, dir: PathBuf, context: &Context) -> Result<SavedCluster> {
        let brokers = self.brokers.unwrap_or(BROKERS_DEFAULT);
        let mut nodes = plan(brokers, self.controllers, self.base_port, &dir)?;
        if self.secure {
            secure::add_ports(&mut nodes)?;
        }
        if !self.configs.iter().any(|(key, _)| key == "http.listeners") {
            add_http_ports(&mut nodes, self.base_port);
        }
        add_services(&mut nodes, self.base_port, self.registry, self.rest_proxy);
        let binary = binary::find(self.raudal.as_deref())?;
        SavedCluster::check_ports(&nodes)?;
        let replicas = replicas(&nodes).to_string();
        let mut configs = vec![("default.replication.factor".to_owned(), replicas)];
        configs.extend(self.configs.iter().cloned());
        let mut cluster = SavedCluster::new(dir, binary, nodes);
        match self.secure {
            _ if context.is_dry_run => {}
            false => cluster.make(&configs)?,
            true => {
                secure::write(&mut cluster, &configs)?;
                cluster.format()?;
            }
        }
        Ok(cluster)
    }
}
