//! Which application instance serves which partitions, for interactive queries.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{Endpoint, EndpointToPartitions, TopicPartition};
use types::PartitionIndex;

use super::state::StreamsGroup;
use super::tasks::TaskRole;
use super::topology::inputs;

type PartitionsByTopic<'a> = BTreeMap<&'a Str, BTreeSet<PartitionIndex>>;

/// The endpoints of all members, with the input partitions of their tasks.
#[derive(Debug)]
pub(super) struct EndpointTable {
    /// Members get the table when they send another epoch. They only compare it for equality, so it is a hash of the
    /// table, which unlike a counter stays valid when the coordinator moves. It is 0 if there are no endpoints.
    pub(super) epoch: i32,
    pub(super) entries: Vec<EndpointToPartitions>,
}

impl EndpointTable {
    /// The members of one instance share an endpoint, and get one entry together.
    pub(super) fn of(group: &StreamsGroup, image: &MetadataImage) -> Self {
        let subtopologies = group.topology.subtopologies.iter();
        let subtopologies: BTreeMap<&str, _> =
            subtopologies.map(|it| (&*it.subtopology_id, it)).collect();
        let mut table: BTreeMap<(&Str, u16), [PartitionsByTopic<'_>; 2]> = BTreeMap::new();
        for member in group.members.values() {
            let Some(endpoint) = &member.metadata.user_endpoint else {
                continue;
            };
            let [active, standby] = table.entry((&endpoint.host, endpoint.port)).or_default();
            for ((role, id), partitions) in member.current.assigned.topics() {
                let served = match role {
                    TaskRole::Active => &mut *active,
                    TaskRole::Standby | TaskRole::Warmup => &mut *standby,
                };
                for name in subtopologies
                    .get(&*id)
                    .into_iter()
                    .flat_map(|it| inputs(it))
                {
                    // An input may have fewer partitions than the subtopology has tasks.
                    let count = image.topic(name).map_or(0, |topic| topic.partition_count());
                    let exists = |partition: &&PartitionIndex| {
                        usize::try_from(**partition).is_ok_and(|it| it < count)
                    };
                    for partition in partitions.iter().take_while(exists) {
                        served.entry(name).or_default().insert(*partition);
                    }
                }
            }
        }
        let mut hasher = DefaultHasher::new();
        table.hash(&mut hasher);
        let hash = i32::try_from(hasher.finish() >> 33).unwrap_or(i32::MAX);
        let epoch = if table.is_empty() { 0 } else { hash.max(1) };
        let entries =
            table
                .into_iter()
                .map(|((host, port), [active, standby])| EndpointToPartitions {
                    user_endpoint: Endpoint {
                        host: host.clone(),
                        port,
                    },
                    active_partitions: list(active),
                    standby_partitions: list(standby),
                });
        Self {
            epoch,
            entries: entries.collect(),
        }
    }
}

fn list(topics: PartitionsByTopic<'_>) -> Vec<TopicPartition> {
    let topics = topics
        .into_iter()
        .map(|(topic, partitions)| TopicPartition {
            topic: topic.clone(),
            partitions: partitions.into_iter().collect(),
        });
    topics.collect()
}
