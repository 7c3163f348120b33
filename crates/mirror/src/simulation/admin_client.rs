//! A stand-in for the requests of `client::Admin` that a flow and a failover send.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use client::admin::{
    ClusterDescription, CommittedOffset, ConfigEntry, ConfigSource, DescribedBroker, FoundOffset,
    GroupFilter, GroupListing, ListedGroup, NewOffset, NewTopic, ShareOffset,
};
use client::metadata::Broker;
use client::{Address, IsolationLevel, OffsetSpec, Result};
use types::{Offset, TopicPartition};

use super::cluster::{GROUP, NODE_ID, error};
use super::log::SimulatedLog;
use super::records_client::SimulatedClient;

const CLEANUP_POLICY: &str = "cleanup.policy";

type ByPartition<T> = BTreeMap<TopicPartition, Result<T>>;

/// Stands in for `client::Admin`.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedAdmin(Arc<SimulatedClient>);

/// Lets code that the simulation does not run compile against the real client.
impl Deref for SimulatedAdmin {
    type Target = client::Admin;

    fn deref(&self) -> &client::Admin {
        unreachable!("this admin request is not simulated")
    }
}

impl SimulatedAdmin {
    pub(crate) fn new(client: SimulatedClient) -> Self {
        Self(Arc::new(client))
    }

    pub(crate) fn client(&self) -> &SimulatedClient {
        &self.0
    }

    pub(crate) async fn describe_cluster(&self) -> Result<ClusterDescription> {
        let cluster = &self.0.cluster;
        let broker = Broker {
            id: NODE_ID,
            address: Address::new(&*cluster.host, 1),
            rack: None,
        };
        let description = ClusterDescription {
            cluster_id: cluster.host.clone(),
            controller_id: NODE_ID,
            brokers: vec![DescribedBroker {
                broker,
                is_fenced: None,
            }],
        };
        cluster.serve(|_state| Ok(description)).await
    }

    pub(crate) async fn create_topics(
        &self,
        topics: &[NewTopic],
        _validates_only: bool,
    ) -> Result<Vec<(String, Result<()>)>> {
        let created = self.0.cluster.serve(|state| {
            let create = |topic: &NewTopic| {
                let policy = topic.configs.get(CLEANUP_POLICY);
                let is_compacted = policy.is_some_and(|policy| policy == "compact");
                let created = state.create_topic(&topic.name, is_compacted);
                (topic.name.clone(), created.map_err(error))
            };
            Ok(topics.iter().map(create).collect())
        });
        created.await
    }

    pub(crate) async fn topic_configs(
        &self,
        topics: &[String],
        _keys: &[&str],
    ) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
        let policy = |log: &SimulatedLog| ConfigEntry {
            name: CLEANUP_POLICY.to_owned(),
            value: Some(match (log.is_compacted, log.is_expiring_too) {
                (true, true) => "compact,delete".to_owned(),
                (true, false) => "compact".to_owned(),
                (false, _) => "delete".to_owned(),
            }),
            source: ConfigSource::Topic,
            is_read_only: false,
            is_sensitive: false,
            synonyms: Vec::new(),
            documentation: None,
        };
        let described = self.0.cluster.serve(|state| {
            let describe = |name: &String| {
                let entries = state.log(name).map(|log| vec![policy(log)]);
                (name.clone(), entries.map_err(error))
            };
            Ok(topics.iter().map(describe).collect())
        });
        described.await
    }

    pub(crate) async fn group_configs(
        &self,
        _groups: &[String],
    ) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
        self.0.cluster.serve(|_state| Ok(Vec::new())).await
    }

    pub(crate) async fn list_offsets(
        &self,
        asked: &[(TopicPartition, OffsetSpec)],
        isolation_level: IsolationLevel,
    ) -> Result<ByPartition<FoundOffset>> {
        let listed = self.0.cluster.serve(|state| {
            let find = |(partition, spec): &(TopicPartition, OffsetSpec)| {
                let found = state.log(&partition.topic).map(|log| {
                    let bounds = log.bounds(isolation_level);
                    FoundOffset {
                        offset: if *spec == OffsetSpec::Earliest {
                            bounds.start
                        } else {
                            bounds.end
                        },
                        timestamp_ms: -1,
                        leader_epoch: log.leader_epoch(),
                    }
                });
                (partition.clone(), found.map_err(error))
            };
            Ok(asked.iter().map(find).collect())
        });
        listed.await
    }

    pub(crate) async fn list_groups(&self, _filter: &GroupFilter) -> Result<GroupListing> {
        let group = ListedGroup {
            group_id: GROUP.to_owned(),
            protocol_type: "consumer".to_owned(),
            state: "Empty".to_owned(),
            group_type: self.0.cluster.state.lock().group_type.clone(),
            coordinator: NODE_ID,
        };
        let listing = GroupListing {
            groups: vec![group],
            failed: Vec::new(),
        };
        self.0.cluster.serve(|_state| Ok(listing)).await
    }

    pub(crate) async fn committed_offsets(
        &self,
        _asked: &[(&str, Option<&[TopicPartition]>)],
    ) -> Result<BTreeMap<String, Result<ByPartition<CommittedOffset>>>> {
        let offsets = self
            .0
            .cluster
            .serve(|state| Ok(state.group_offsets.clone()));
        let leader_epoch = self.0.cluster.state.lock().group_leader_epoch.unwrap_or(-1);
        let offsets = offsets.await?.into_iter().map(|(partition, offset)| {
            let committed = CommittedOffset {
                offset,
                leader_epoch,
                metadata: String::new(),
            };
            (partition, Ok(committed))
        });
        Ok(BTreeMap::from([(GROUP.to_owned(), Ok(offsets.collect()))]))
    }

    pub(crate) async fn share_offsets(
        &self,
        _groups: &[&str],
    ) -> Result<BTreeMap<String, Result<ByPartition<ShareOffset>>>> {
        let offsets = self
            .0
            .cluster
            .serve(|state| Ok(state.group_offsets.clone()));
        let offsets = offsets.await?.into_iter().map(|(partition, offset)| {
            let mut started = ShareOffset::default();
            started.start_offset = (offset >= 0).then_some(offset);
            (partition, Ok(started))
        });
        Ok(BTreeMap::from([(GROUP.to_owned(), Ok(offsets.collect()))]))
    }

    pub(crate) async fn alter_share_offsets(
        &self,
        group: &str,
        offsets: &[(TopicPartition, Offset)],
    ) -> Result<ByPartition<()>> {
        let offsets = offsets
            .iter()
            .map(|(partition, offset)| (partition.clone(), NewOffset::from(*offset)));
        let offsets = Vec::from_iter(offsets);
        self.alter_offsets(group, &offsets).await
    }

    pub(crate) async fn alter_offsets(
        &self,
        _group: &str,
        offsets: &[(TopicPartition, NewOffset)],
    ) -> Result<ByPartition<()>> {
        let altered = self.0.cluster.serve(|state| {
            for (partition, new) in offsets {
                state.log(&partition.topic)?;
                state.group_offsets.insert(partition.clone(), new.offset);
            }
            Ok(offsets
                .iter()
                .map(|(partition, _new)| (partition.clone(), Ok(())))
                .collect())
        });
        altered.await
    }
}
