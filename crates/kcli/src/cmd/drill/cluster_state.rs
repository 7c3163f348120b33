//! The state of the cluster before a drill.

use std::collections::BTreeMap;

use client::admin::{QuorumListener, Resource};
use client::metadata::Topic;
use client::{Admin, Error};
use inspect::reasons;
use lab::cluster::ProcessState;

use super::topic_plan::{self, DrillPartitionState};
use crate::context::CommandContext;
use crate::dev_cluster::DevClusterDir;
use crate::failure::{CommandFailure, Result};
use crate::topics;

/// The drill's topic, its brokers, and the metadata quorum.
#[derive(Debug, Clone, Default)]
pub(super) struct DrillClusterState {
    pub(super) cluster_id: String,
    pub(super) topic: String,
    /// Whether the drill creates the topic itself, and deletes it.
    pub(super) is_own: bool,
    /// Live brokers: id and address.
    pub(super) brokers: Vec<(i32, client::Address)>,
    /// `broker.rack` of the brokers that have one.
    pub(super) racks: BTreeMap<i32, String>,
    /// The racks of the running dedicated controllers, which only a dev cluster records.
    pub(super) controller_racks: BTreeMap<i32, String>,
    pub(super) partitions: Vec<DrillPartitionState>,
    /// `min.insync.replicas`, at most the number of replicas.
    pub(super) min_isr: usize,
    pub(super) is_compacted: bool,
    pub(super) may_elect_unclean: bool,
    /// The voters of the metadata quorum.
    pub(super) voters: Vec<i32>,
    /// Voters that do not keep up, each with the evidence.
    pub(super) lagging_voters: Vec<(i32, String)>,
    /// Why the quorum could not be described, if it should have been.
    pub(super) quorum_trouble: Option<String>,
    pub(super) active_controller: Option<i32>,
    /// The listeners of the voters, if the cluster returns them.
    pub(super) listeners: Vec<QuorumListener>,
    /// Internal topics with fewer replicas than possible, and their replication factor.
    pub(super) weak_internal: Vec<(String, usize)>,
}

impl DrillClusterState {
    /// Describes the cluster. Without a topic the drill will create one, and the scene contains its plan.
    ///
    /// # Errors
    /// The cluster does not answer, or the topic is unknown or internal.
    pub(super) async fn snapshot(
        admin: &Admin,
        topic: Option<&str>,
        context: &CommandContext,
    ) -> Result<Self> {
        let found = match topic {
            Some(topic) => Some(topics::find(admin.client(), topic).await?),
            None => None,
        };
        let cluster = admin.describe_cluster().await?;
        let live = cluster
            .brokers
            .iter()
            .filter(|it| it.is_fenced != Some(true));
        let brokers: Vec<_> = live
            .map(|it| (it.broker.id, it.broker.address.clone()))
            .collect();
        let racks = cluster.brokers.iter().map(|it| &it.broker);
        let racks = racks.filter_map(|broker| Some((broker.id, broker.rack.clone()?)));
        let mut cluster_state = Self {
            cluster_id: cluster.cluster_id.clone(),
            racks: racks.collect(),
            brokers,
            ..Self::default()
        };
        match &found {
            Some(found) => cluster_state.look_at_topic(admin, found, context).await?,
            None => cluster_state.plan_topic(&inspect::brokers::draining(admin, &cluster).await),
        }
        match admin.describe_quorum().await {
            Ok(quorum) => {
                cluster_state.voters = quorum.voters.iter().map(|voter| voter.node_id).collect();
                cluster_state.lagging_voters = reasons::lagging(&quorum, context.now_ms());
                cluster_state.active_controller =
                    (quorum.leader_id >= 0).then_some(quorum.leader_id);
                cluster_state.listeners = quorum.listeners;
            }
            // Clusters before KRaft have no quorum.
            Err(Error::Unsupported { .. }) => {}
            Err(error) => cluster_state.quorum_trouble = Some(error.to_string()),
        }
        cluster_state.look_at_internal(admin).await?;
        Ok(cluster_state)
    }

    /// Fills in `controller_racks`, if this is the cluster in that directory.
    pub(super) fn with_controller_racks(mut self, dir: &DevClusterDir) -> Result<Self> {
        let saved = dir
            .load()?
            .filter(|saved| saved.cluster_id == self.cluster_id);
        self.controller_racks = saved
            .into_iter()
            .flat_map(|saved| saved.nodes)
            .filter(|node| !node.role.is_broker() && node.life() == ProcessState::Up)
            .filter_map(|node| Some((node.id, node.rack?)))
            .collect();
        Ok(self)
    }

    fn plan_topic(&mut self, drains: &BTreeMap<i32, bool>) {
        let ids = self.brokers.iter().map(|(id, _)| *id);
        // A draining broker would lead none of the topic's partitions.
        let ids: Vec<i32> = ids.filter(|id| drains.get(id) != Some(&true)).collect();
        self.topic = topic_plan::name();
        self.is_own = true;
        self.partitions = topic_plan::partitions(&ids, &self.racks);
        self.min_isr = topic_plan::min_isr(&self.partitions);
    }

    async fn look_at_topic(
        &mut self,
        admin: &Admin,
        found: &Topic,
        context: &CommandContext,
    ) -> Result {
        if found.is_internal {
            let message = format!("{} is an internal topic", found.name);
            return Err(CommandFailure::usage(message).hint(
                "omit --topic: the drill then creates its own topic, and deletes it afterwards",
            ));
        }
        found.name.as_ref().clone_into(&mut self.topic);
        let partitions = found
            .partitions
            .iter()
            .map(|partition| DrillPartitionState {
                index: partition.index,
                leader: partition.leader,
                replicas: partition.replicas.clone(),
                isr: partition.isr.clone(),
            });
        self.partitions = partitions.collect();
        self.min_isr = 1;
        self.look_at_configs(admin, context).await;
        Ok(())
    }

    async fn look_at_configs(&mut self, admin: &Admin, context: &CommandContext) {
        let resource = Resource::topic(&self.topic);
        let configs = match admin.describe_configs(&resource, false).await {
            Ok(configs) => configs,
            Err(error) => {
                context.remark(&format!("cannot read the topic's configs: {error}"));
                return;
            }
        };
        let value = |name: &str| {
            let entry = configs.iter().find(|config| config.name == name);
            entry
                .and_then(|config| config.value.clone())
                .unwrap_or_default()
        };
        let most = self.partitions.iter().map(|p| p.replicas.len()).max();
        let min_isr = value("min.insync.replicas").parse().unwrap_or(1);
        self.min_isr = usize::min(min_isr, most.unwrap_or(1));
        self.is_compacted = value("cleanup.policy").contains("compact");
        self.may_elect_unclean = value("unclean.leader.election.enable") == "true";
    }

    async fn look_at_internal(&mut self, admin: &Admin) -> Result {
        let most = self.brokers.len().min(3);
        let all = admin.client().all_topics().await?;
        let internal = all.topics.values().filter(|topic| topic.is_internal);
        let weak = internal.filter_map(|topic| {
            let replicas = topic.partitions.iter().map(|p| p.replicas.len()).min()?;
            (replicas < most).then(|| (topic.name.to_string(), replicas))
        });
        self.weak_internal = weak.collect();
        self.weak_internal.sort();
        Ok(())
    }

    /// The address of a broker.
    pub(super) fn address(&self, id: i32) -> Option<&client::Address> {
        let broker = self.brokers.iter().find(|(broker, _)| *broker == id);
        broker.map(|(_, address)| address)
    }

    /// The addresses of all known nodes, as brokers or else as voters.
    pub(super) fn addresses(&self) -> BTreeMap<i32, client::Address> {
        let voters = self.listeners.iter();
        let voters = voters.map(|it| (it.node_id, it.address.clone()));
        voters.chain(self.brokers.iter().cloned()).collect()
    }

    /// All brokers with a replica of the topic.
    pub(super) fn replica_brokers(&self) -> Vec<i32> {
        let mut all: Vec<i32> = self
            .partitions
            .iter()
            .flat_map(|p| p.replicas.clone())
            .collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The number of partitions that a broker leads.
    pub(super) fn led_by(&self, id: i32) -> usize {
        self.partitions.iter().filter(|p| p.leader == id).count()
    }
}
