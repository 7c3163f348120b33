//! Applies what one connection from a leader delivers to the local replicas.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use replication::{
    FollowedPartitions, FollowerAck, FollowerRejection, KnownPartition, LeaderLog, LeaderOffsets,
    LogExtent, OpenFailure, PartitionLookup, SessionId,
};
use tracing::{debug, error};
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};

use super::admission::standing;
use crate::partition::{AckRoute, FollowPartitionError, LateAcks, Partition};
use crate::replica::ReplicationState;

/// How long a replica that is out of sync waits before it checks its disk's backlog again.
const SYNC_BACKLOG_PAUSE: Duration = Duration::from_millis(50);

/// One connection's access to the local replicas.
pub(super) struct StreamFollowerPartitions {
    state: Arc<ReplicationState>,
    leader: NodeId,
    /// Which process of it sends.
    leader_broker_epoch: BrokerEpoch,
    late_acks: Arc<LateAcks>,
}

impl StreamFollowerPartitions {
    pub(super) fn new(
        state: Arc<ReplicationState>,
        (leader, leader_broker_epoch): (NodeId, BrokerEpoch),
        late_acks: Arc<LateAcks>,
    ) -> Self {
        Self {
            state,
            leader,
            leader_broker_epoch,
            late_acks,
        }
    }

    pub(super) fn state(&self) -> &Arc<ReplicationState> {
        &self.state
    }

    /// What the leader is told. The log has the whole story.
    pub(super) fn reason_of(
        &self,
        partition: &Partition,
        failure: &FollowPartitionError,
    ) -> FollowerRejection {
        let (partition, leader) = (partition.topic_partition(), self.leader);
        match failure {
            FollowPartitionError::Storage(_) | FollowPartitionError::Malformed(_) => {
                error!(%partition, %leader, %failure, "cannot append the records from the leader");
            }
            _ => debug!(%partition, %leader, %failure, "rejected a message from the leader"),
        }
        failure.reason()
    }
}

impl FollowedPartitions for StreamFollowerPartitions {
    type Partition = Arc<Partition>;
    type Records = Vec<Bytes>;

    fn size(&self, records: &Vec<Bytes>) -> usize {
        records.iter().map(Bytes::len).sum()
    }

    fn find(
        &mut self,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> PartitionLookup<Arc<Partition>> {
        // The image first: a replica is there before an image shows it.
        let image = self.state.core.image();
        let own = self.state.core.node_id();
        let known = image.partition(topic_id, index);
        PartitionLookup {
            leader: standing(&image, self.leader, self.leader_broker_epoch),
            registration: known.map(|known| KnownPartition {
                leader_epoch: known.leader_epoch,
                is_replica: known.replicas.contains(&own),
            }),
            partition: self.state.core.partitions.get(topic_id, index),
        }
    }

    fn open(
        &mut self,
        partition: &Arc<Partition>,
        handle: u32,
        leader_epoch: LeaderEpoch,
    ) -> Result<(SessionId, LogExtent), OpenFailure> {
        if self.state.core.must_repair_before_following(partition) {
            // The repair may not be scheduled yet.
            partition.on_failed_read();
            return Err(OpenFailure::Refused(FollowerRejection::Storage));
        }
        let session = self.state.session_id();
        let route = AckRoute::new(&self.late_acks, handle);
        let opened = partition.open_as_follower(session, self.leader, leader_epoch, route);
        match opened {
            Ok(position) => Ok((session, position)),
            Err(FollowPartitionError::Behind) => Err(OpenFailure::NotYet),
            Err(failure) => Err(OpenFailure::Refused(self.reason_of(partition, &failure))),
        }
    }

    fn follow(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        (offset, offsets): (Offset, LeaderOffsets),
        leader: Option<LeaderLog>,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        let followed = partition.follow(session, offset, offsets, leader);
        followed.map_err(|failure| self.reason_of(partition, &failure))
    }

    fn append(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        (base_offset, offsets): (Offset, LeaderOffsets),
        records: Vec<Bytes>,
    ) -> Result<Option<FollowerAck>, FollowerRejection> {
        let appended = partition.append_as_follower(session, base_offset, &records, offsets);
        appended.map_err(|failure| self.reason_of(partition, &failure))
    }

    fn try_charge_quota(
        &mut self,
        partition: &Arc<Partition>,
        bytes: usize,
    ) -> Result<(), Duration> {
        let (state, node) = (&self.state, self.state.core.node_id());
        let (topic_id, index) = partition.key();
        let image = state.core.metadata_cache.newest();
        let known = image.partition(topic_id, index);
        if let Some(known) =
            known.filter(|it| it.replicas.contains(&node) && !it.isr.contains(&node))
        {
            let topic = &partition.topic_partition().topic;
            // Otherwise a copy would fill the page cache, whose writeback then delays all syncs for seconds.
            if (partition.log().try_lock()).is_some_and(|log| log.has_sync_backlog())
                && image.has_healthy_min_isr(topic, known)
            {
                return Err(SYNC_BACKLOG_PAUSE);
            }
            let (throttle, name) = (&state.follower_throttle, partition.topic_partition());
            if let Some(pause) = throttle.pause(state, name, node) {
                return Err(pause);
            }
            throttle.spend(state, name, node, bytes);
        }
        Ok(())
    }

    fn on_offsets(
        &mut self,
        partition: &Arc<Partition>,
        session: SessionId,
        offsets: LeaderOffsets,
    ) -> Result<(), FollowerRejection> {
        let taken = partition.on_leader_offsets(session, offsets);
        taken.map_err(|failure| self.reason_of(partition, &failure))
    }

    fn close(&mut self, partition: &Arc<Partition>, session: SessionId) {
        partition.close_as_follower(session);
    }
}
