//! Resolves the targets of a query to nodes and log directories.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{BrokerRegistration, PartitionRegistration};
use types::{DirectoryId, NodeId};

use super::ForecastInput;
use super::query::{FailureTarget, WhatIfError, check_range};
use crate::model::DirectoryModel;

/// The maximum number of targets or brokers in a query.
pub(super) const TARGETS_MAX: usize = 1000;

/// The nodes and log directories that fail.
#[derive(Clone, Debug, Default)]
pub(super) struct FailureScope {
    pub(super) nodes: BTreeSet<NodeId>,
    /// The nodes whose data is gone, which is a subset of `nodes`.
    pub(super) wiped_nodes: BTreeSet<NodeId>,
    pub(super) directories: BTreeMap<NodeId, BTreeSet<DirectoryId>>,
}

impl FailureScope {
    pub(super) fn resolve(
        input: &ForecastInput<'_>,
        targets: &[FailureTarget],
    ) -> Result<Self, WhatIfError> {
        check_range("the number of targets", targets.len(), TARGETS_MAX)?;
        let (nodes, racks) = (input.nodes(), input.racks());
        let mut scope = Self::default();
        for target in targets {
            match target {
                FailureTarget::Broker(id) => {
                    let node = nodes.get(&NodeId(*id));
                    scope
                        .nodes
                        .insert(*node.ok_or_else(|| WhatIfError::unknown(target.clone(), &nodes))?);
                }
                FailureTarget::Rack(rack) => {
                    let brokers = racks.get(rack.as_str());
                    scope.nodes.extend(
                        brokers
                            .ok_or_else(|| WhatIfError::unknown(target.clone(), racks.keys()))?,
                    );
                }
                FailureTarget::Disk { broker, directory } => {
                    scope.add_disk(input, input.broker(*broker)?, directory)?;
                }
            }
        }
        Ok(scope)
    }

    fn add_disk(
        &mut self,
        input: &ForecastInput<'_>,
        broker: &BrokerRegistration,
        name: &str,
    ) -> Result<(), WhatIfError> {
        let online = input.directories(broker);
        let by_position = name
            .parse()
            .ok()
            .and_then(|position: usize| online.get(position));
        let has_name = |directory: &&DirectoryModel| {
            directory.path.trim_matches('/') == name.trim_matches('/')
                || directory.id.to_string() == name
        };
        let Some(named) = by_position.or_else(|| online.iter().find(has_name)) else {
            let target = FailureTarget::Disk {
                broker: broker.id.0,
                directory: name.to_owned(),
            };
            let known = online.iter().enumerate();
            let known =
                known.map(|(position, directory)| format!("{position} ({})", directory.path));
            return Err(WhatIfError::unknown(target, known));
        };
        let on_disk = online.iter().filter(|other| {
            other.id == named.id
                || (named.file_system.is_some() && other.file_system == named.file_system)
        });
        let failed = self.directories.entry(broker.id).or_default();
        failed.extend(on_disk.map(|directory| directory.id));
        // A process ends when its last log directory fails.
        if failed.len() == online.len() {
            self.nodes.insert(broker.id);
            self.wiped_nodes.insert(broker.id);
        }
        Ok(())
    }

    /// The nodes that fail or lose a directory.
    pub(super) fn affected_nodes(&self) -> BTreeSet<NodeId> {
        self.nodes
            .iter()
            .chain(self.directories.keys())
            .copied()
            .collect()
    }

    pub(super) fn has_directory(&self, broker: NodeId, directory: DirectoryId) -> bool {
        self.directories
            .get(&broker)
            .is_some_and(|failed| failed.contains(&directory))
    }

    /// Whether the replica on that broker goes out of service.
    pub(super) fn stops(&self, partition: &PartitionRegistration, broker: NodeId) -> bool {
        self.nodes.contains(&broker) || self.destroys(partition, broker)
    }

    /// Whether the replica on that broker loses its records.
    pub(super) fn destroys(&self, partition: &PartitionRegistration, broker: NodeId) -> bool {
        self.wiped_nodes.contains(&broker)
            || self.has_directory(broker, partition.directory_of(broker))
    }
}

impl ForecastInput<'_> {
    /// The registered brokers and the voters.
    pub(super) fn nodes(&self) -> BTreeSet<NodeId> {
        let brokers = self.image.brokers().map(|broker| broker.id);
        brokers
            .chain(self.voters.iter().map(|(id, _)| *id))
            .collect()
    }

    pub(super) fn is_voter(&self, node: NodeId) -> bool {
        self.voters.iter().any(|(id, _)| *id == node)
    }

    pub(super) fn racks(&self) -> BTreeMap<&str, Vec<NodeId>> {
        let mut racks = BTreeMap::<_, Vec<_>>::new();
        for broker in self.image.brokers() {
            if let Some(rack) = broker.rack.as_deref() {
                racks.entry(rack).or_default().push(broker.id);
            }
        }
        racks
    }

    fn broker(&self, id: i32) -> Result<&BrokerRegistration, WhatIfError> {
        let known = self.image.brokers().map(|broker| broker.id);
        let broker = self.image.broker(NodeId(id)).map(AsRef::as_ref);
        broker.ok_or_else(|| WhatIfError::unknown(FailureTarget::Broker(id), known))
    }

    /// The broker's online directories. Without a load report, the ID stands in for the path.
    fn directories(&self, broker: &BrokerRegistration) -> Vec<DirectoryModel> {
        let model = self
            .model
            .brokers
            .iter()
            .find(|model| model.id == broker.id);
        let reported = model.map_or(&[][..], |model| &model.directories);
        let described = broker.log_dirs.iter().map(|id| {
            let known = reported.iter().find(|directory| directory.id == *id);
            known.cloned().unwrap_or_else(|| DirectoryModel {
                id: *id,
                path: id.to_string(),
                ..DirectoryModel::default()
            })
        });
        described.collect()
    }

    /// All nodes, all disks and all racks.
    pub(super) fn targets_by_kind(&self) -> [Vec<FailureTarget>; 3] {
        let nodes = self
            .nodes()
            .into_iter()
            .map(|id| FailureTarget::Broker(id.0));
        let disks = self.image.brokers().flat_map(|broker| {
            (0..broker.log_dirs.len()).map(|position| FailureTarget::Disk {
                broker: broker.id.0,
                directory: position.to_string(),
            })
        });
        let racks = self
            .racks()
            .into_keys()
            .map(|rack| FailureTarget::Rack(rack.to_owned()));
        [nodes.collect(), disks.collect(), racks.collect()]
    }
}
