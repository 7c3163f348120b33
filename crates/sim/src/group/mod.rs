//! Consumer groups: the real coordinators on simulated brokers, and members of both protocols.
//!
//! ```text
//! plan.rs        which groups there are, and what differs from a run without groups
//! shard.rs       requests to the shards; reports their records and responses to the invariants
//! member.rs      a member: sends requests, waits, hangs, dies and restarts
//! membership.rs  its state machine, for the classic or the consumer protocol (KIP-848)
//! offsets.rs     what it commits and fetches
//! ```
//!
//! A record of the simulated log stands for one batch of a shard: its number leads to the bytes, which are
//! what the real code wrote.

pub mod member;
mod membership;
pub mod offsets;
pub mod plan;
mod shard;

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::GroupShard;
use metadata::MetadataImage;
use replication::{BrokerLease, LeaseRenewal};
use rpc::HeartbeatResult;
use types::{NodeId, Offset, PartitionIndex};

use crate::coordinators::ShardSlots;
use crate::log::SimBatch;
use crate::message::SimPartitionKey;
use crate::plan::topic_name;
pub use crate::plan::{OFFSETS, READ, READ_PARTITIONS};
use crate::random::ms;

/// Members are clients of these numbers.
pub const FIRST_MEMBER: u32 = 700;

/// The group state that is not on a broker.
#[derive(Debug, Default)]
pub struct SimGroups {
    /// The members, by client number.
    pub members: BTreeMap<u32, member::SimGroupMember>,
    /// The batches that the records of the offsets log stand for.
    pub batches: BTreeMap<u64, SimBatch>,
    next_question: u64,
    next_offset: i64,
}

impl SimGroups {
    /// A number for a question.
    pub const fn question(&mut self) -> u64 {
        self.next_question += 1;
        self.next_question
    }

    /// An offset that was never committed; later ones are larger.
    pub const fn offset(&mut self) -> i64 {
        self.next_offset += 1;
        self.next_offset
    }
}

/// A broker's groups. They die with its process.
#[derive(Debug, Default)]
pub struct BrokerGroups {
    shards: ShardSlots<GroupShard>,
    pub(crate) lease: BrokerLease,
    /// When heartbeats were sent that were not answered yet.
    beats: BTreeMap<u64, Duration>,
}

impl BrokerGroups {
    /// A heartbeat is sent. With `wants_fence` others may lead by the time it is answered.
    pub fn on_beat_sent(&mut self, number: u64, now: Duration, wants_fence: bool) {
        if wants_fence {
            self.lease.end();
        }
        self.beats.insert(number, now);
        self.beats
            .retain(|_, sent| now.saturating_sub(*sent) < ms(10_000));
    }

    /// It was answered.
    pub fn on_beat_heard(
        &mut self,
        number: u64,
        session: Duration,
        answer: &HeartbeatResult,
        image_offset: Offset,
    ) {
        let Some(sent) = self.beats.remove(&number) else {
            return;
        };
        let heard = LeaseRenewal {
            sent,
            session,
            is_fenced: answer.fenced,
            proven_offset: answer.proven_offset,
        };
        self.lease.on_answer(heard, image_offset);
    }

    /// The stream of heartbeats broke: the controller may take that for the end of the process.
    pub fn on_session_broken(&mut self) {
        self.lease.end();
    }
}

/// The group's name.
#[must_use]
pub fn group_name(group: u8) -> String {
    format!("g{group}")
}

/// The partition of the groups' log that a group belongs to, and who leads it, as that image says.
#[must_use]
pub fn coordinator(image: &MetadataImage, group: u8) -> Option<(SimPartitionKey, Option<NodeId>)> {
    let topic = image.topic(&topic_name(OFFSETS))?;
    let index = PartitionIndex::from(group) % 2;
    let partition = topic.partition(index)?;
    Some(((topic.id(), index), partition.leader))
}
