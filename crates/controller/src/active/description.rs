//! `DescribeQuorum`: the controllers, and how much of the metadata log each has.

use std::time::Duration;

use rpc::transport::host_and_port;
use rpc::{QuorumStatus, ReplicaProgress};
use types::TimestampMs;

use crate::quorum::{MemberState, QuorumNode};

/// Describes the controllers at this wall-clock time. What else belongs to a description is the engine's to say.
pub(super) fn describe_controllers(quorum: &QuorumNode, now: TimestampMs) -> QuorumStatus {
    let replica = |member: MemberState| {
        let wall = |ago: Option<Duration>| {
            let ago = ago.map(|ago| TimestampMs::try_from(ago.as_millis()).unwrap_or(now));
            ago.map_or(-1, |ago| now - ago)
        };
        ReplicaProgress {
            node_id: member.node_id,
            directory_id: member.directory_id,
            log_end_offset: member.log_end_offset.unwrap_or(-1),
            last_fetch_timestamp_ms: wall(member.heard_ago),
            last_caught_up_timestamp_ms: wall(member.caught_up_ago),
            address: host_and_port(&member.address).to_owned(),
        }
    };
    // As in Kafka, a new disk is listed as an observer while its former disk is still a voter.
    let members = quorum.members().into_iter().chain(quorum.waiting_disks());
    let (voters, learners): (Vec<_>, Vec<_>) = members.partition(|m| m.is_voter);
    QuorumStatus {
        leader_id: quorum.node_id(),
        leader_epoch: -1,
        high_watermark: -1,
        voters: voters.into_iter().map(replica).collect(),
        observers: learners.into_iter().map(replica).collect(),
    }
}
