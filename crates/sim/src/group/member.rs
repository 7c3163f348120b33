//! A member of a group: the real client's, with an application that reads, commits, is busy, hangs, dies or
//! leaves.
//!
//! ```text
//! application ─ follows the view, commits as that member ─▶   client::group::member ─ one question ─▶ group
//! ```
//!
//! What it believes to own is its own matter; whether it may, the invariants know.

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

/// A member.
#[derive(Debug)]
pub struct SimGroupMember {
    /// What it was meant to be.
    pub plan: MemberPlan,
    /// The member id by which its application commits; empty if it has none.
    pub id: String,
    /// The same of its generation, or member epoch.
    pub epoch: i32,
    /// The partitions its application believes to own.
    pub owned: BTreeSet<PartitionIndex>,
    /// Whether it committed something as a member since the faults ended.
    pub has_committed_after: bool,
    /// How many processes it has been.
    pub life: u32,
    /// What speaks for it.
    machine: Machine,
    /// How often its application has heard that all was lost.
    loss_count: u64,
    /// The view that its application follows, and in which generation it saw it.
    applied: (u64, i32),
    /// What it worked on when it hung, and has not committed yet.
    in_hands: BTreeSet<PartitionIndex>,
    /// It has committed what it is about to give up.
    has_saved: bool,
    asked: Option<Asked>,
    /// Its newest question: older ones went over connections that it has closed since.
    pub newest_question: u64,
    /// The process hangs until then.
    silent_until: Duration,
    /// The application works until then, while the member speaks on.
    busy_until: Duration,
    /// When the application last came for records.
    polled_at: Duration,
    /// Which of the groups of that name has given it what it has: see `Owners::life`.
    pub group_life: u32,
    /// Zero once a commit was refused because the member is unknown.
    pub(super) beat_at: Duration,
    /// Whom it asks, until that one sends it away or is silent.
    coordinator: Option<(SimPartitionKey, NodeId)>,
    /// The newest leader epoch of its coordinator that it was told of.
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

/// What a question was about, as far as its answer needs it.
#[derive(Clone, Debug)]
pub enum GroupRequestKind {
    /// To be in the group, or to stay.
    Membership,
    /// An offset.
    Commit {
        /// Of that partition.
        partition: PartitionIndex,
        /// What was committed.
        offset: Offset,
        /// As whom.
        epoch: i32,
    },
    /// What is committed.
    Fetch {
        /// Of that partition.
        partition: PartitionIndex,
        /// Where the newest commit that was acknowledged before stands in the log; -1 for none.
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
