//! Selects the replica that a consumer should read from (KIP-392). A leader redirects it to a follower in its rack, and a
//! follower that should no longer serve it sends it back.

use config::server::ServerConfig;
use metadata::MetadataImage;
use metadata::feature::RaudalVersion;
use net::server::ClientLibrary;
use protocol::Str;
use types::{ErrorCode, NodeId, Offset};

use crate::api::RequestContext;
use crate::api::view::ListenerMetadataView;
use crate::broker_core::BrokerCore;
use crate::partition::{Partition, PartitionReadView};

/// Kafka's class that this is the equal of; without it consumers read from leaders.
const BY_RACK: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// Whether `replica.selector.class` asks for the nearest replica.
pub(in crate::api) fn has_rack_selector(config: &ServerConfig) -> bool {
    config.fetching.replica_selector_class.as_deref() == Some(BY_RACK)
}

/// Whether the library follows a preferred read replica, and returns to the leader when a fetch from it fails.
///
/// Sarama, `kafka-python` and `KafkaJS` keep trying a follower that they cannot reach for 5 to 10 minutes. `kafka-go` and
/// `@platformatic/kafka` ignore the preferred replica, and so does `aiokafka` without a rack.
pub(super) fn returns_to_leader(library: ClientLibrary) -> bool {
    match library {
        // KAFKA-14379.
        ClientLibrary::Java(version) => version >= [3, 3, 2],
        // Earlier versions keep sending `ListOffsets` to the follower once their offset is out of range.
        ClientLibrary::Librdkafka(version) => version >= [2, 6, 1],
        ClientLibrary::FranzGo(version) => version >= [1, 22, 4],
        ClientLibrary::Raudal => true,
        ClientLibrary::Unknown => false,
    }
}

/// Whether consumers should read from that broker where it is a follower.
fn serves_as_follower(image: &MetadataImage, id: NodeId) -> bool {
    image.is_live(id) && !image.avoids_leadership(id)
}

/// What the selection needs to know about one fetch. Kafka: `ReplicaSelector` with its `ClientMetadata`.
#[derive(Clone, Debug)]
pub(super) struct ReplicaSelector {
    /// The consumer's rack, if it may be redirected there.
    rack: Option<Str>,
    /// The ID of the connection, if the consumer has named no rack itself.
    pub(super) inferred_for: Option<u64>,
    returns_to_leader: bool,
    /// This broker is drained, demoted or shutting down.
    is_withdrawn: bool,
}

impl ReplicaSelector {
    /// `rack` is the one in the request, or else the inferred one.
    pub(super) fn new(
        ctx: &RequestContext<'_>,
        rack: Option<&str>,
        is_inferred: bool,
        returns_to_leader: bool,
    ) -> Self {
        let core = &ctx.state.core;
        Self {
            // A copy: a slice would keep the connection's read buffer for as long as the fetch waits.
            rack: rack
                .filter(|_| !is_inferred || returns_to_leader)
                .map(Into::into),
            inferred_for: is_inferred.then_some(ctx.connection.id),
            returns_to_leader,
            is_withdrawn: !serves_as_follower(&core.metadata_cache.routing(), core.node_id()),
        }
    }

    /// The preferred read replica, or `None` if this broker serves the fetch at `offset`. The consumer may see the records
    /// below `up_to`.
    ///
    /// # Errors
    /// `NOT_LEADER_OR_FOLLOWER` if the consumer should leave this follower, but cannot be redirected.
    pub(super) fn select(
        &self,
        core: &BrokerCore,
        view: ListenerMetadataView<'_>,
        (partition, readable): (&Partition, &PartitionReadView),
        offset: Offset,
        up_to: Offset,
    ) -> Result<Option<NodeId>, ErrorCode> {
        let is_at_end = offset >= up_to;
        if !readable.is_leader {
            return self.way_back(core, partition, readable, is_at_end);
        }
        let follower = self.follower_in_rack(view, core.node_id(), partition, readable, offset);
        // Without records to read, a consumer that comes back at the same offset would prove nothing.
        Ok(follower.filter(|_| {
            self.inferred_for.is_none_or(|connection| {
                !is_at_end && (core.zones.redirects).allows((connection, partition.key()), offset)
            })
        }))
    }

    /// A follower in the consumer's rack that has what the consumer reads next, unless the leader is in that rack. Of
    /// several, the one that has most.
    fn follower_in_rack(
        &self,
        view: ListenerMetadataView<'_>,
        leader: NodeId,
        partition: &Partition,
        readable: &PartitionReadView,
        offset: Offset,
    ) -> Option<NodeId> {
        let rack = self.rack.as_deref()?;
        let is_in_rack = |node: NodeId| {
            view.image.broker(node).is_some_and(|broker| {
                broker.rack.as_deref() == Some(rack) && broker.listener(view.listener).is_some()
            })
        };
        if offset < readable.log_start_offset || is_in_rack(leader) {
            return None;
        }
        let followers = partition.followers_with(offset).into_iter();
        let near =
            followers.filter(|&(node, _)| is_in_rack(node) && serves_as_follower(view.image, node));
        let best = near.max_by_key(|(node, log_end_offset)| (*log_end_offset, node.0));
        best.map(|(node, _)| node)
    }

    /// The leader, if this follower is withdrawn, or if the consumer would wait here for records that the leader may already
    /// have. This broker need not know the rack that the leader has inferred.
    ///
    /// All libraries that follow a preferred replica also follow this one, whereas many stay at a follower after an error.
    fn way_back(
        &self,
        core: &BrokerCore,
        partition: &Partition,
        readable: &PartitionReadView,
        is_at_end: bool,
    ) -> Result<Option<NodeId>, ErrorCode> {
        if !self.is_withdrawn && !is_at_end {
            return Ok(None);
        }
        // The published image stays behind while the disk hangs, which is also when replication stops.
        let image = core.metadata_cache.routing();
        let (topic_id, index) = partition.key();
        let Some(known) = image.partition(topic_id, index) else {
            return Ok(None);
        };
        let is_lagging =
            is_at_end && (readable.is_disconnected || !known.isr.contains(&core.node_id()));
        if !self.is_withdrawn && !is_lagging {
            return Ok(None);
        }
        let leader = (known.leader)
            .filter(|leader| *leader != core.node_id())
            .and_then(|leader| image.broker(leader));
        // An older leader would send the consumer here again.
        if !is_lagging
            && !leader.is_some_and(|leader| RaudalVersion::spares_drained_followers(leader))
        {
            return Ok(None);
        }
        // Another library with a rack would stay at a leader that has died. One without is here through stale metadata.
        let may_redirect =
            self.returns_to_leader || (self.inferred_for.is_none() && !readable.is_disconnected);
        match leader {
            Some(leader) if may_redirect => Ok(Some(leader.id)),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }
}
