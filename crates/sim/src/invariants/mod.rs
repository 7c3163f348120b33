//! The invariants, one per module. They see the whole simulation at once, which no node can.
//!
//! | module | promise (`docs/promises.md`) | checked |
//! |---|---|---|
//! | [`acked`] | R1–R3: what was acknowledged with acks=all is in the log of every new leader | at each election, at the end |
//! | [`reads`] | R5: what a consumer saw at an offset is there for ever, on every replica | at each read and election, at the end |
//! | [`order`] | R6: offsets follow the order of acknowledgements; I1: no duplicates, no gaps | at each acknowledgement, at the end |
//! | [`matching`] | R7: logs are equal below the smaller high watermark; epochs grow along a log | twice a second, at the end |
//! | [`leaders`] | R8: one leader per epoch; R9: elected of ISR ∪ ELR and live; epochs grow | at each commit and election |
//! | [`candidates`] | every member of ISR and ELR holds what was ever exposed; no replica cuts what it knew as committed | at each commit and cut |
//! | [`watermark`] | HW ≤ log end of everyone counted, never with too few in sync, never below what was exposed; log start ≤ HW ≤ log end | at each move, at each ISR check |
//! | [`metadata_log`] | M1–M3, M7: committed entries stay, images at one offset are equal, broker epochs grow, one Raft leader per term | at each commit and image |
//! | [`register`] | G1, G2: an acknowledged commit stays, and no older one is shown after it; nothing is shown that was not committed | at each answer of a coordinator, at each acknowledgement |
//! | [`owners`] | G3: one owner per partition and generation; who lost a partition commits nothing more | at each assignment and commit |
//! | [`outcomes`] | T1, T3–T5, T7: a transaction has one outcome, which its producer asked for while it was not fenced, and was told; a marker ends one transaction; a chain commits each input once | at each committed marker and acknowledgement, at the end |
//! | [`decided`] | T1, T3: a marker leaves only when its outcome is committed in the coordinator's log | when markers are sent |
//! | [`visible`] | T1, T2: `read_committed` and `OffsetFetch` show what is committed and nothing else; compaction keeps it | at each read and compaction |
//! | [`hanging`] | T6: every transaction ends, and the last stable offset reaches the high watermark | at the end |
//! | [`retention`] | no committed record is deleted because it is old before it is | when a broker deletes old segments |
//! | [`proposals`] | the balancer respects disk limits, move slots, racks, pins and cooldowns, and does not heal a wide outage | at each round |
//! | [`reassignments`] | an operator's reassignment is never changed, a stale proposal is dropped, and no move reduces redundancy | at each decision and commit |
//! | [`convergence`] | dead and leaving brokers are emptied, replicas are spread, and the balancer comes to rest | after the faults |
//! | [`forecast`] | a what-if forecast names exactly the partitions that become offline or read-only | after the drill |
//! | [`availability`] | writes with `acks=all` resume while a broker's links stay broken | from 10 s after the fault on |
//! | [`liveness`] | everything is well a while after the faults ended | at the end |
//!
//! To add one: a module with a function on [`GroundTruth`] (what was observed) or
//! [`SimWorld`](crate::world::SimWorld) (everything), a line in this table, and a mutant that it catches.

pub mod acked;
pub mod availability;
pub mod candidates;
pub mod convergence;
pub mod decided;
pub mod forecast;
pub mod hanging;
pub mod leaders;
pub mod ledger;
pub mod liveness;
pub mod matching;
pub mod metadata_log;
pub mod order;
pub mod outcomes;
pub mod owners;
pub mod proposals;
pub mod reads;
pub mod reassignments;
pub mod register;
pub mod retention;
pub mod visible;
pub mod watermark;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use balance::steps::UnmetGoal;
use metadata::MetadataImage;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionIndex};

use crate::message::{SimMetadataEntry, SimPartitionKey};

/// A violation of an invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvariantViolation {
    /// The name of the invariant.
    pub invariant: &'static str,
    /// What was seen.
    pub text: String,
}

impl fmt::Display for InvariantViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.text)
    }
}

/// The global record of what really happened, which no single node knows.
#[derive(Debug)]
pub struct GroundTruth {
    /// The first violation.
    pub violation: Option<InvariantViolation>,
    /// The newest committed image.
    pub newest: MetadataImage,
    /// When the last entry with records was committed.
    pub changed_at: Duration,
    /// When a balancer last proposed a step.
    pub proposed_at: Duration,
    /// The goals that the balancer's last round could not reach.
    pub unmet_goals: Vec<UnmetGoal>,
    /// How often each notable event has occurred.
    pub counts: BTreeMap<&'static str, u64>,
    entries: BTreeMap<Offset, SimMetadataEntry>,
    hashes: BTreeMap<Offset, u64>,
    term_leaders: BTreeMap<u64, NodeId>,
    broker_epochs: BTreeMap<NodeId, BrokerEpoch>,
    /// Whether an operator has accepted data loss (only for durable topics after a blackout).
    pub may_elect_uncleanly: bool,
    /// Processes that died before they heard of their registration.
    pub unheard: BTreeSet<types::Uuid>,
    /// Such a registration was committed after its process had ended, and the next one claimed the clean shutdown before
    /// it: the cluster takes that for a loss, until an operator says otherwise.
    pub has_spent_claim: bool,
    partitions: BTreeMap<SimPartitionKey, PartitionTruth>,
    /// The offsets that groups committed.
    pub register: OffsetRegister,
    /// The partitions that members own.
    pub owners: PartitionOwners,
    /// The outcomes of transactions.
    pub ledger: ledger::TransactionLedger,
    /// Brokers that lost something, and the epoch that they have not replaced since.
    lost: BTreeMap<NodeId, BrokerEpoch>,
}

/// What happened to one partition.
#[derive(Debug, Default)]
struct PartitionTruth {
    leaders: BTreeMap<LeaderEpoch, NodeId>,
    /// Acknowledged by all of the ISR, by offset.
    acked: BTreeMap<Offset, u64>,
    /// Seen by consumers.
    read: BTreeMap<Offset, u64>,
    /// The largest high watermark that any leader had.
    exposed: Offset,
    /// Below this, records were deleted on purpose.
    deleted_below: Offset,
    /// The least effective `min.insync.replicas` so far.
    min_isr_least: Option<usize>,
    /// Replicas that may have lost something and are not back in the ISR.
    suspects: BTreeSet<NodeId>,
    /// The minimum now, and whether the ISR has been so large since it last grew. Before, nothing is
    /// acknowledged, and only the ISR is known to have anything. In a new partition, the ELR counts too.
    min_isr: usize,
    has_reached_min_isr: bool,
    /// An operator took away what the promise rests on: replicas, or the minimum, while another replica
    /// had lost something. What was acknowledged before may be gone.
    is_excused: bool,
}

/// What happened to the offsets of one partition of a group.
type OffsetsOf = (SimPartitionKey, PartitionIndex);

/// The ground truth about committed offsets.
#[derive(Debug, Default)]
pub struct OffsetRegister {
    /// The log position of each committed offset, and the number of its batch.
    appended: BTreeMap<(OffsetsOf, Offset), (Offset, u64)>,
    /// The log position of the newest acknowledged commit.
    acked: BTreeMap<OffsetsOf, Offset>,
    count: u64,
}

/// A partition of a group.
type GroupPartition = (u8, PartitionIndex);

/// The ground truth about which member owned which partition.
#[derive(Debug, Default)]
pub struct PartitionOwners {
    /// The assignees of the partitions of classic groups, by generation.
    generations: BTreeMap<(GroupPartition, i32), u32>,
    /// When clients learnt that they own a partition, and in which generation or epoch.
    given: BTreeMap<GroupPartition, Vec<(Duration, u32, i32)>>,
    /// The partitions that each member currently believes it owns.
    owned: BTreeMap<u32, BTreeSet<PartitionIndex>>,
    /// The ids of former members.
    buried: BTreeSet<String>,
    /// How often each group has ended.
    lives: BTreeMap<u8, u32>,
}

impl Default for GroundTruth {
    fn default() -> Self {
        Self {
            violation: None,
            newest: MetadataImage::empty(),
            changed_at: Duration::ZERO,
            proposed_at: Duration::ZERO,
            unmet_goals: Vec::new(),
            counts: BTreeMap::new(),
            entries: BTreeMap::new(),
            hashes: BTreeMap::new(),
            term_leaders: BTreeMap::new(),
            broker_epochs: BTreeMap::new(),
            may_elect_uncleanly: false,
            unheard: BTreeSet::new(),
            has_spent_claim: false,
            partitions: BTreeMap::new(),
            register: OffsetRegister::default(),
            owners: PartitionOwners::default(),
            ledger: ledger::TransactionLedger::default(),
            lost: BTreeMap::new(),
        }
    }
}

impl GroundTruth {
    /// Notes a broken promise; the first one counts.
    pub fn violated(&mut self, invariant: &'static str, text: String) {
        self.violation
            .get_or_insert(InvariantViolation { invariant, text });
    }

    /// Counts a notable event.
    pub fn count(&mut self, event: &'static str) {
        *self.counts.entry(event).or_default() += 1;
    }

    /// A partition's name in the trace.
    #[must_use]
    pub fn name(&self, key: SimPartitionKey) -> String {
        let [first, second, ..] = *key.0.0.as_bytes();
        let topic = self.newest.topic_by_id(key.0);
        format!(
            "{}({first:02x}{second:02x})-{}",
            topic.map_or("?", |topic| topic.name()),
            key.1
        )
    }

    /// Whether that replica may have lost something since it was in sync.
    #[must_use]
    pub fn is_suspect(&self, key: SimPartitionKey, node: NodeId) -> bool {
        self.partitions
            .get(&key)
            .is_some_and(|truth| truth.suspects.contains(&node))
    }

    /// Whether nothing is held against the partition's records.
    #[must_use]
    pub fn is_excused(&self, key: SimPartitionKey) -> bool {
        self.partitions
            .get(&key)
            .is_some_and(|truth| truth.is_excused)
    }

    /// The largest high watermark that any leader had.
    #[must_use]
    pub fn exposed(&self, key: SimPartitionKey) -> Offset {
        self.partitions.get(&key).map_or(0, |truth| truth.exposed)
    }

    fn partition(&mut self, key: SimPartitionKey) -> &mut PartitionTruth {
        self.partitions.entry(key).or_default()
    }

    /// Whether a replica of that broker may lose what is not synced, or all it has: at most
    /// `min.insync.replicas - 1` replicas of a partition at once, as R2 promises.
    #[must_use]
    pub fn may_lose(&self, broker: NodeId) -> bool {
        self.held_by(broker).all(|(_, truth)| {
            let others = truth
                .suspects
                .iter()
                .filter(|suspect| **suspect != broker)
                .count();
            truth.has_reached_min_isr && others + 2 <= truth.min_isr_least.unwrap_or(1).max(1)
        })
    }

    fn held_by(&self, broker: NodeId) -> impl Iterator<Item = (&SimPartitionKey, &PartitionTruth)> {
        self.partitions.iter().filter(move |(key, _)| {
            let partition = self.newest.partition(key.0, key.1);
            partition.is_some_and(|partition| partition.replicas.contains(&broker))
        })
    }

    /// A broker's replicas may have lost something.
    pub fn on_loss(&mut self, broker: NodeId) {
        let keys: Vec<SimPartitionKey> = self.held_by(broker).map(|(key, _)| *key).collect();
        for key in keys {
            self.partition(key).suspects.insert(broker);
        }
        if let Some(known) = self.newest.broker(broker) {
            self.lost.insert(broker, known.epoch);
        }
    }

    /// Records below `offset` were deleted on purpose.
    pub fn on_deleted(&mut self, key: SimPartitionKey, offset: Offset) {
        let truth = self.partition(key);
        truth.deleted_below = truth.deleted_below.max(offset);
    }
}

impl PartitionTruth {
    /// From here on nothing is held against the partition's records.
    fn excuse(&mut self) {
        self.is_excused = true;
        self.acked.clear();
        self.read.clear();
        self.exposed = 0;
    }
}
