//! The faults that can be injected into a cluster.

use std::time::Duration;

use types::NodeId;

/// A fault or an administrator's request. Its nodes are chosen in advance, and it is skipped if it
/// is impossible when its time comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimFault {
    /// The process is killed; the machine stays up.
    Kill {
        /// Broker or controller.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
    },
    /// All brokers, or with `controllers` the whole cluster, are killed at once.
    KillAll {
        /// Whether the controllers are killed too.
        controllers: bool,
        /// How long the first stays down.
        down: Duration,
    },
    /// The machine loses power.
    PowerCut {
        /// Broker or controller.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
        /// How much of what was not synced survives, of 256.
        survives: u8,
        /// Whether half a record is left behind.
        is_torn: bool,
    },
    /// The broker's disk is lost.
    Wipe {
        /// The broker.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
    },
    /// The disk of the cluster's first controller is lost. It is formatted to join the others.
    LoseFirstController {
        /// How long it stays down.
        down: Duration,
    },
    /// The broker's disk is full.
    FillDisk {
        /// The broker.
        node: NodeId,
        /// How long it stays full, or `None` if only the broker can free space.
        lasts: Option<Duration>,
    },
    /// The broker's clock is wrong for a while.
    WrongClock {
        /// The broker.
        node: NodeId,
        /// By how many milliseconds it is ahead; behind, if negative.
        off_ms: i64,
        /// For how long.
        lasts: Duration,
    },
    /// The broker's disk is rolled back to its state after the last clean shutdown.
    Rollback {
        /// The broker.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
    },
    /// All machines lose power at once.
    Blackout {
        /// How long they stay down.
        down: Duration,
        /// How much of what was not synced survives, of 256.
        survives: u8,
    },
    /// An fsync fails, which ends the broker's process; the machine stays up.
    FailSync {
        /// The broker.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
        /// How much of what was not synced survives, of 256.
        survives: u8,
    },
    /// The machine cannot be reached, and another one is put in its place.
    Replace {
        /// The broker.
        node: NodeId,
        /// How long it cannot be reached.
        lasts: Duration,
    },
    /// All brokers shut down cleanly, their machines reboot, and each broker's first start fails.
    Reboot {
        /// How long they stay down.
        down: Duration,
    },
    /// The broker performs a controlled shutdown.
    Shutdown {
        /// The broker.
        node: NodeId,
        /// How long it stays down.
        down: Duration,
    },
    /// The process is stopped and goes on later, believing that no time has passed.
    Pause {
        /// Broker or controller.
        node: NodeId,
        /// For how long.
        pause: Duration,
    },
    /// Nothing passes from one node to the other.
    Cut {
        /// The sending node.
        from: NodeId,
        /// The receiving node.
        to: NodeId,
        /// Whether the opposite direction is cut too.
        both_ways: bool,
        /// For how long.
        lasts: Duration,
    },
    /// Nothing passes between a node and all others.
    Isolate {
        /// The node.
        node: NodeId,
        /// For how long.
        lasts: Duration,
    },
    /// Replication streams between two brokers break.
    BreakStreams {
        /// One broker.
        a: NodeId,
        /// The other broker.
        b: NodeId,
    },
    /// A heartbeat session breaks although the broker lives.
    BreakSession {
        /// The broker.
        node: NodeId,
    },
    /// A topic is created.
    Create {
        /// The topic's number.
        topic: u8,
        /// Replication factor.
        factor: u8,
        /// `min.insync.replicas`.
        min_isr: u8,
    },
    /// A topic is deleted.
    Delete {
        /// The topic's number.
        topic: u8,
    },
    /// A partition's replicas move.
    Reassign {
        /// The topic's number.
        topic: u8,
        /// The partition index.
        index: i32,
        /// Where to start in the list of brokers.
        from: u8,
        /// The number of replicas.
        count: u8,
    },
    /// A reassignment is cancelled.
    Cancel {
        /// The topic's number.
        topic: u8,
    },
    /// `min.insync.replicas` changes.
    SetMinIsr {
        /// The topic's number.
        topic: u8,
        /// The new value.
        min_isr: u8,
    },
    /// `transaction.version` changes.
    SetTransactionVersion {
        /// The new level.
        level: i16,
    },
    /// Preferred leaders are elected.
    Elect,
    /// Records are deleted up to a share (of 256) of what is committed.
    DeleteRecords {
        /// The topic's number.
        topic: u8,
        /// The partition index.
        index: i32,
        /// The share to delete, of 256.
        share: u8,
    },
    /// A broker starts for the first time.
    Join {
        /// The broker.
        node: NodeId,
    },
    /// A node goes down, and stays down beyond the end of the other faults.
    Outage {
        /// Broker or controller.
        node: NodeId,
        /// How it goes down.
        kind: OutageKind,
    },
    /// An operator sets a boolean config of a broker.
    SetBrokerFlag {
        /// The broker.
        node: NodeId,
        /// The config key.
        key: &'static str,
        /// The new value.
        value: bool,
    },
    /// A fault that waits for the balancer's next move, which is too short to be hit by chance.
    AtNextMove(MoveInterference),
}

/// How a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutageKind {
    /// The process is killed, so its port refuses connections.
    Crash,
    /// The machine stops responding, so only the session timeout reveals the failure.
    Silence,
    /// A broker performs a controlled shutdown.
    Shutdown,
}

impl OutageKind {
    pub(super) const ALL: [Self; 3] = [Self::Crash, Self::Silence, Self::Shutdown];
}

/// What happens shortly before or after a move starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveInterference {
    /// The target has an outage.
    LoseTarget,
    /// The leader cannot reach the target, which prolongs the move.
    CutTarget,
    /// The partition's leader is killed.
    KillLeader,
    /// The active controller is killed.
    KillController,
    /// An operator reassigns the partition.
    Reassign,
}

impl MoveInterference {
    pub(super) const ALL: [Self; 5] = [
        Self::LoseTarget,
        Self::CutTarget,
        Self::KillLeader,
        Self::KillController,
        Self::Reassign,
    ];
}
