//! The demotion of a broker that sends heartbeats but cannot do its work (ADR 32).

use std::fmt;

use types::NodeId;

use crate::{MetadataImage, PartitionRegistration, v1};

/// Why a broker is demoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DemotionCause {
    /// Replication or requests between it and other brokers stall.
    Network,
    /// Its disk hangs, or is far slower than those of the other brokers.
    SlowDisk,
    /// Its disk is full.
    FullDisk,
    /// Its wall clock disagrees with those of the other nodes.
    WrongClock,
    /// Its session has timed out repeatedly.
    Flapping,
}

impl DemotionCause {
    /// The stable name in metrics, events and JSON.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::Network => "network",
            Self::SlowDisk => "slowDisk",
            Self::FullDisk => "fullDisk",
            Self::WrongClock => "wrongClock",
            Self::Flapping => "flapping",
        }
    }

    /// The value in a `BrokerChange` record.
    #[must_use]
    pub const fn to_record(self) -> v1::Demotion {
        match self {
            Self::Network => v1::Demotion::Network,
            Self::SlowDisk => v1::Demotion::SlowDisk,
            Self::FullDisk => v1::Demotion::FullDisk,
            Self::WrongClock => v1::Demotion::WrongClock,
            Self::Flapping => v1::Demotion::Flapping,
        }
    }

    pub(crate) const fn from_record(demotion: v1::Demotion) -> Option<Self> {
        match demotion {
            v1::Demotion::None => None,
            v1::Demotion::Network => Some(Self::Network),
            v1::Demotion::SlowDisk => Some(Self::SlowDisk),
            v1::Demotion::FullDisk => Some(Self::FullDisk),
            v1::Demotion::WrongClock => Some(Self::WrongClock),
            v1::Demotion::Flapping => Some(Self::Flapping),
        }
    }
}

impl fmt::Display for DemotionCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Network => "its network connections with other brokers stall",
            Self::SlowDisk => "its disk is far slower than those of the other brokers",
            Self::FullDisk => "its disk is full",
            Self::WrongClock => "its clock disagrees with those of the other nodes",
            Self::Flapping => "it has repeatedly lost contact with the controller",
        })
    }
}

impl MetadataImage {
    /// The demoted brokers, by ID.
    pub fn demoted(&self) -> impl Iterator<Item = (NodeId, DemotionCause)> {
        self.brokers()
            .filter_map(|broker| Some((broker.id, broker.demotion?)))
    }

    /// Why the broker is demoted, if it is.
    #[must_use]
    pub fn demotion_of(&self, id: NodeId) -> Option<DemotionCause> {
        self.broker(id)?.demotion
    }

    /// Whether the broker is demoted for a fault that can delay replication.
    #[must_use]
    pub fn is_sick(&self, id: NodeId) -> bool {
        self.demotion_of(id)
            .is_some_and(|cause| cause != DemotionCause::WrongClock)
    }

    /// Whether the ISR has `min.insync.replicas` members besides those on sick brokers. Otherwise writes with `acks=all`
    /// can be waiting for another replica to catch up.
    #[must_use]
    pub fn has_healthy_min_isr(&self, topic: &str, partition: &PartitionRegistration) -> bool {
        let healthy = partition.isr.iter().filter(|id| !self.is_sick(**id));
        healthy.count() >= self.min_insync_replicas(topic, partition.replication_factor())
    }

    /// The brokers that [are sick](Self::is_sick).
    #[must_use]
    pub fn sick_brokers(&self) -> Vec<NodeId> {
        let demoted = self.demoted().map(|(id, _)| id);
        demoted.filter(|id| self.is_sick(*id)).collect()
    }

    /// Whether the broker is draining or demoted, and so should lead no partition that another broker can lead.
    #[must_use]
    pub fn avoids_leadership(&self, id: NodeId) -> bool {
        self.demotion_of(id).is_some() || self.is_draining(id)
    }
}
