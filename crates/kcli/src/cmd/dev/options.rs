//! The options that describe a dev cluster.

use std::collections::BTreeSet;
use std::path::Path;

use clap::Args;
use lab::cluster::{LabNode, SavedCluster};
use lab::ports::ReservedPort;

use super::layout::{add_http_ports, add_racks, add_services, plan};
use super::{secure, tiered};
use crate::failure::{CommandFailure, Result};
use crate::topics::config_value;

const BROKERS_DEFAULT: u8 = 3;
/// The value of `--base-port` that selects free ports.
pub(super) const FREE_PORTS: u16 = 0;

/// The options of `kcli dev start` and `kcli dev run` that describe the cluster.
#[derive(Debug, Clone, Args)]
pub(super) struct ClusterOptions {
    /// Number of brokers [default: 3]
    #[arg(long, value_name = "N")]
    pub(super) brokers: Option<u8>,
    /// Number of dedicated controllers; without this option the brokers are also the controllers
    #[arg(long, value_name = "N")]
    pub(super) controllers: Option<u8>,
    /// Number of racks, named a, b, c and so on, over which the brokers and controllers are spread
    #[arg(long, value_name = "N")]
    pub(super) racks: Option<u8>,
    /// Port of the first broker; the other brokers follow, and controller listeners are 100 higher. 0 selects free
    /// ports [default: 9092 for `start`, 0 for `run`]
    #[arg(long, value_name = "PORT")]
    pub(super) base_port: Option<u16>,
    /// Set a server.properties config on all nodes; may be repeated. An existing cluster is restarted with it
    #[arg(short = 'c', long = "config", value_name = "KEY=VALUE", value_parser = config_value)]
    pub(super) configs: Vec<(String, String)>,
    /// Enable TLS, SASL and ACLs, as `kcli security init` does; only for a new cluster
    #[arg(long)]
    pub(super) secure: bool,
    /// Enable the schema registry on each broker, from port 8081 if the base port is 9092. An existing cluster is restarted with it
    #[arg(long)]
    pub(super) registry: bool,
    /// Enable the REST proxy on each broker, from port 8082 if the base port is 9092. An existing cluster is restarted with it
    #[arg(long)]
    pub(super) rest_proxy: bool,
    /// Enable tiered storage, with a folder as the bucket and short intervals. An existing cluster is restarted with it
    #[arg(long)]
    pub(super) tiered: bool,
}

impl ClusterOptions {
    /// The options that create a cluster like this one. Keys of `-c` are only in the nodes' files, and are not included.
    pub(super) fn of(cluster: &SavedCluster) -> Self {
        let count = |is_counted: fn(&LabNode) -> bool| {
            let nodes = cluster.nodes.iter().filter(|node| is_counted(node));
            u8::try_from(nodes.count()).unwrap_or(u8::MAX)
        };
        let racks: BTreeSet<_> = cluster.nodes.iter().flat_map(|node| &node.rack).collect();
        let has_combined = count(|node| node.role.is_broker() && node.role.is_voter()) > 0;
        Self {
            brokers: Some(count(|node| node.role.is_broker())),
            controllers: (!has_combined).then(|| count(|node| !node.role.is_broker())),
            racks: u8::try_from(racks.len()).ok().filter(|count| *count > 0),
            base_port: cluster.nodes.iter().filter_map(|node| node.port).min(),
            configs: Vec::new(),
            secure: cluster.admin.is_some(),
            registry: count(|node| node.registry_port.is_some()) > 0,
            rest_proxy: count(|node| node.rest_proxy_port.is_some()) > 0,
            tiered: tiered::is_enabled(cluster),
        }
    }

    /// These options, completed with those of an existing cluster.
    pub(super) fn or(&self, existing: &Self) -> Self {
        Self {
            brokers: self.brokers.or(existing.brokers),
            controllers: self.controllers.or(existing.controllers),
            racks: self.racks.or(existing.racks),
            base_port: self.base_port.or(existing.base_port),
            configs: self.configs.clone(),
            secure: self.secure || existing.secure,
            registry: self.registry || existing.registry,
            rest_proxy: self.rest_proxy || existing.rest_proxy,
            tiered: self.tiered || existing.tiered,
        }
    }

    /// The port of the first broker.
    pub(super) fn first_port(&self) -> u16 {
        self.base_port.unwrap_or(client::DEFAULT_PORT)
    }

    /// Replaces [`FREE_PORTS`] with a base port at which all ports of the cluster are free, and reserves them.
    pub(super) fn reserve_free_ports(&mut self) -> Result<Vec<ReservedPort>> {
        if self.base_port != Some(FREE_PORTS) {
            return Ok(Vec::new());
        }
        // The services can be enabled later, so their ports must be free, too.
        let complete = Self {
            registry: true,
            rest_proxy: true,
            ..self.clone()
        };
        // With base port 0, the planned ports are the offsets.
        let nodes = complete.nodes(Path::new(""))?;
        let offsets = nodes.iter().flat_map(|node| {
            [
                node.port,
                node.controller_port,
                node.internal_port,
                node.http_port,
                node.registry_port,
                node.rest_proxy_port,
            ]
        });
        let reserved = ReservedPort::reserve_offsets(&offsets.flatten().collect::<Vec<_>>());
        let (base_port, ports) = reserved.ok_or_else(|| {
            CommandFailure::failed("cannot find free ports on 127.0.0.1")
                .hint("check that the loopback interface is up, and the limit of open files")
        })?;
        self.base_port = Some(base_port);
        Ok(ports)
    }

    /// Whether `-c` sets this key.
    pub(super) fn sets(&self, key: &str) -> bool {
        self.configs.iter().any(|(given, _)| given == key)
    }

    /// Plans the nodes of a new cluster in this folder. Writes nothing.
    pub(super) fn nodes(&self, dir: &Path) -> Result<Vec<LabNode>> {
        let brokers = self.brokers.unwrap_or(BROKERS_DEFAULT);
        let mut nodes = plan(brokers, self.controllers, self.first_port(), dir)?;
        if let Some(racks) = self.racks {
            if self.sets("broker.rack") {
                let message = "-c broker.rack: --racks sets this key, and it cannot be changed";
                return Err(CommandFailure::usage(message));
            }
            add_racks(&mut nodes, racks)?;
        }
        if self.secure {
            secure::add_ports(&mut nodes)?;
        }
        if !self.sets("http.listeners") {
            add_http_ports(&mut nodes, self.first_port());
        }
        add_services(
            &mut nodes,
            self.first_port(),
            self.registry,
            self.rest_proxy,
        );
        Ok(nodes)
    }

    /// The options as words of a command line, without those that have their default.
    pub(super) fn arguments(&self) -> Vec<String> {
        let brokers = self.brokers.filter(|count| *count != BROKERS_DEFAULT);
        let base_port = self.base_port.filter(|port| *port != client::DEFAULT_PORT);
        let mut words = Vec::new();
        for (name, value) in [
            ("--brokers", brokers.map(u16::from)),
            ("--controllers", self.controllers.map(u16::from)),
            ("--racks", self.racks.map(u16::from)),
            ("--base-port", base_port),
        ] {
            if let Some(value) = value {
                words.extend([name.to_owned(), value.to_string()]);
            }
        }
        for (name, is_set) in [
            ("--secure", self.secure),
            ("--registry", self.registry),
            ("--rest-proxy", self.rest_proxy),
            ("--tiered", self.tiered),
        ] {
            words.extend(is_set.then(|| name.to_owned()));
        }
        for (key, value) in &self.configs {
            words.extend(["-c".to_owned(), format!("{key}={value}")]);
        }
        words
    }
}
