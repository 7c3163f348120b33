//! The events of a drill, all on one clock.

use std::fmt;
use std::time::Duration;

/// An event and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrillEvent {
    /// Time since the drill began.
    pub at: Duration,
    /// What happened.
    pub what: DrillEventKind,
}

/// The kinds of events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DrillEventKind {
    /// A fault was injected into a node.
    Struck {
        /// The node.
        node: i32,
        /// The kind of fault in one word, such as `killed` or `paused`.
        how: &'static str,
    },
    /// A node was started or resumed.
    Restored {
        /// The node.
        node: i32,
    },
    /// A broker refused to serve a corrupt batch.
    DamageFound {
        /// The broker.
        node: i32,
        /// The partition.
        partition: i32,
    },
    /// A corrupt replica is intact and in sync again.
    ReplicaRebuilt {
        /// The broker.
        node: i32,
        /// The partition.
        partition: i32,
    },
    /// The producer got its first error after a fault.
    FirstError {
        /// Its text.
        text: String,
    },
    /// The last acknowledgement before the longest gap caused by a fault.
    LastAck {
        /// The partition with the gap.
        partition: i32,
    },
    /// The first acknowledgement after that gap.
    FirstAck {
        /// The partition with the gap.
        partition: i32,
    },
    /// The controller fenced a broker.
    Fenced {
        /// The node.
        node: i32,
    },
    /// The controller unfenced a broker.
    Unfenced {
        /// The node.
        node: i32,
    },
    /// A partition has a new leader, or none (-1).
    Leader {
        /// The partition.
        partition: i32,
        /// The leader before; -1 for none.
        from: i32,
        /// The leader now; -1 for none.
        to: i32,
        /// The leader epoch.
        epoch: i32,
    },
    /// The ISR of a partition changed.
    Isr {
        /// The partition.
        partition: i32,
        /// The ISR now.
        isr: Vec<i32>,
    },
    /// All replicas of all partitions are in sync again.
    Whole,
    /// Another controller is active.
    Controller {
        /// The active controller.
        node: i32,
        /// Its epoch.
        epoch: i32,
    },
    /// The reader got an error that it does not retry by itself.
    Reader {
        /// Its text.
        text: String,
    },
}

impl DrillEventKind {
    /// The kind as one word, for JSON.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Struck { .. } => "struck",
            Self::Restored { .. } => "restored",
            Self::DamageFound { .. } => "damageFound",
            Self::ReplicaRebuilt { .. } => "replicaRebuilt",
            Self::FirstError { .. } => "firstError",
            Self::LastAck { .. } => "lastAck",
            Self::FirstAck { .. } => "firstAck",
            Self::Fenced { .. } => "fenced",
            Self::Unfenced { .. } => "unfenced",
            Self::Leader { .. } => "leader",
            Self::Isr { .. } => "isr",
            Self::Whole => "isrFull",
            Self::Controller { .. } => "controller",
            Self::Reader { .. } => "readerError",
        }
    }

    /// The event's node, if it has one.
    #[must_use]
    pub fn node(&self) -> Option<i32> {
        match self {
            Self::Struck { node, .. }
            | Self::Restored { node }
            | Self::DamageFound { node, .. }
            | Self::ReplicaRebuilt { node, .. }
            | Self::Fenced { node }
            | Self::Unfenced { node }
            | Self::Controller { node, .. } => Some(*node),
            Self::Leader { to, .. } => Some(*to),
            _ => None,
        }
    }

    /// The event's partition, if it has one.
    #[must_use]
    pub fn partition(&self) -> Option<i32> {
        match self {
            Self::LastAck { partition }
            | Self::FirstAck { partition }
            | Self::DamageFound { partition, .. }
            | Self::ReplicaRebuilt { partition, .. }
            | Self::Leader { partition, .. }
            | Self::Isr { partition, .. } => Some(*partition),
            _ => None,
        }
    }
}

impl fmt::Display for DrillEventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Struck { node, how } => write!(f, "node {node} {how}"),
            Self::Restored { node } => write!(f, "node {node} restored"),
            Self::DamageFound { node, partition } => {
                write!(f, "partition {partition}: broker {node} found the damage")
            }
            Self::ReplicaRebuilt { node, partition } => {
                write!(f, "partition {partition}: broker {node} rebuilt its log")
            }
            Self::FirstError { text } => write!(f, "first error: {text}"),
            Self::LastAck { partition } => {
                write!(
                    f,
                    "last acknowledgement before the gap (partition {partition})"
                )
            }
            Self::FirstAck { partition } => {
                write!(
                    f,
                    "first acknowledgement after the gap (partition {partition})"
                )
            }
            Self::Fenced { node } => write!(f, "broker {node} is fenced"),
            Self::Unfenced { node } => write!(f, "broker {node} is back"),
            Self::Leader {
                partition, to: ..0, ..
            } => write!(f, "partition {partition} has no leader"),
            Self::Leader {
                partition,
                from: ..0,
                to,
                epoch,
            } => write!(f, "partition {partition}: leader {to} (epoch {epoch})"),
            Self::Leader {
                partition,
                from,
                to,
                epoch,
            } => write!(
                f,
                "partition {partition}: leader {from} → {to} (epoch {epoch})"
            ),
            Self::Isr { partition, isr } => {
                let isr: Vec<_> = isr.iter().map(ToString::to_string).collect();
                write!(f, "partition {partition}: ISR {}", isr.join(","))
            }
            Self::Whole => f.write_str("all replicas in sync again"),
            Self::Controller { node, epoch } => {
                write!(f, "controller {node} is active (epoch {epoch})")
            }
            Self::Reader { text } => write!(f, "consumer: {text}"),
        }
    }
}

impl fmt::Display for DrillEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>9.3} s  {}", self.at.as_secs_f64(), self.what)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_read_as_sentences() {
        let leader = |from, to| DrillEventKind::Leader {
            partition: 2,
            from,
            to,
            epoch: 7,
        };
        for (what, expected) in [
            (leader(1, 3), "partition 2: leader 1 → 3 (epoch 7)"),
            (leader(1, -1), "partition 2 has no leader"),
            (leader(-1, 3), "partition 2: leader 3 (epoch 7)"),
            (DrillEventKind::Fenced { node: 1 }, "broker 1 is fenced"),
        ] {
            assert_eq!(what.to_string(), expected);
        }
        let event = DrillEvent {
            at: Duration::from_millis(5012),
            what: DrillEventKind::Whole,
        };
        assert_eq!(event.to_string(), "    5.012 s  all replicas in sync again");
    }
}
