//! A member of a group: the real client's, with an application that reads, commits, is busy, hangs, dies or
//! leaves.
//!
//! ```text
//! application ─ follows the view, commits as that member ─▶   client::group::member ─ one request ─▶ group
//! ```
//!
//! A member tracks what it believes it owns; the invariants check whether that is right.

mod application;
mod life;
mod talk;

use std::collections::BTreeSet;
use std::time::Duration;

use client::group::member::{Identity, Member as Machine};
use types::{LeaderEpoch, NodeId, Offset, PartitionIndex};

use crate::message::SimPartitionKey;
use crate::plan::MemberPlan;
use crate::random::ms;

/// How long an answer is waited for, unless the group may make it wait.
pub(super) const REQUEST_TIMEOUT: Duration = ms(600);
/// Joins and syncs wait for others.
const REBALANCE_TIMEOUT: Duration = ms(3000);

/// A group member and its application.
#[derive(Debug)]
pub struct SimGroupMember {
    /// The member's planned behaviour.
    pub plan: MemberPlan,
    /// The member id by which its application commits; empty if it has none.
    pub id: String,
    /// The generation or member epoch with which its application commits.
    pub epoch: i32,
    /// The partitions its application believes to own.
    pub owned: BTreeSet<PartitionIndex>,
    /// Whether it committed something as a member since the faults ended.
    pub has_committed_after: bool,
    /// The number of processes that this member has had.
    pub life: u32,
    /// The real client's membership state machine.
    machine: Machine,
    /// How often its application was told that all partitions were lost.
    loss_count: u64,
    /// The view that its application follows, and in which generation it saw it.
    applied: (u64, i32),
    /// The partitions that were being processed when it hung, and are not committed yet.
    in_hands: BTreeSet<PartitionIndex>,
    /// Whether it has committed the partitions that it is about to give up.
    has_saved: bool,
    asked: Option<Asked>,
    /// The number of its newest request. Older ones used connections that it has closed since.
    pub newest_question: u64,
    /// The process hangs until then.
    silent_until: Duration,
    /// The application is busy until then, while heartbeats continue.
    busy_until: Duration,
    /// When the application last polled.
    polled_at: Duration,
    /// The incarnation of the group that made its assignment: see `PartitionOwners::life`.
    pub group_life: u32,
    /// Zero once a commit was refused because the member is unknown.
    pub(super) beat_at: Duration,
    /// Its coordinator, until that broker redirects it or does not respond.
    coordinator: Option<(SimPartitionKey, NodeId)>,
    /// The newest leader epoch of its coordinator that it knows.
    coordinator_epoch: LeaderEpoch,
}

/// What it waits for.
#[derive(Clone, Debug)]
struct Asked {
    number: u64,
    sent_at: Duration,
    timeout: Duration,
    what: GroupRequestKind,
    /// Who asked.
    identity: Identity,
    /// Which of the groups of that name was there then.
    group_life: u32,
}

/// The kind of a pending request, with what is needed to handle its response.
#[derive(Clone, Debug)]
pub enum GroupRequestKind {
    /// A request to join the group or to stay in it.
    Membership,
    /// An `OffsetCommit` request.
    Commit {
        /// The partition.
        partition: PartitionIndex,
        /// The offset to commit.
        offset: Offset,
        /// The generation or member epoch of the commit.
        epoch: i32,
    },
    /// An `OffsetFetch` request.
    Fetch {
        /// The partition.
        partition: PartitionIndex,
        /// The log position of the newest commit acknowledged before the request, or -1 for none.
        floor: Offset,
    },
}

impl SimGroupMember {
    fn new(plan: MemberPlan, machine: Machine, id: String) -> Self {
        Self {
            plan,
            id,
            epoch: 0,
            owned: BTreeSet::new(),
            has_committed_after: false,
            life: 0,
            machine,
            loss_count: 0,
            applied: (0, -1),
            in_hands: BTreeSet::new(),
            has_saved: false,
            asked: None,
            newest_question: 0,
            silent_until: Duration::ZERO,
            busy_until: Duration::ZERO,
            polled_at: Duration::ZERO,
            group_life: 0,
            beat_at: Duration::MAX,
            coordinator: None,
            coordinator_epoch: LeaderEpoch::NONE,
        }
    }

    /// The static member's name.
    #[must_use]
    pub fn instance(&self, number: u32) -> Option<String> {
        self.plan.is_static.then(|| format!("instance-{number}"))
    }

    fn identity(&self) -> Identity {
        Identity {
            member_id: self.id.clone(),
            generation: self.epoch,
        }
    }

    /// Whether it takes part, and its application has followed.
    fn is_in(&self) -> bool {
        let view = self.machine.view();
        view.is_stable && self.applied.0 == view.revision && self.loss_count == view.loss_count
    }
}
