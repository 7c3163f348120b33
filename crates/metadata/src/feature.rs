//! The features of this version: the levels that this node can serve, the level that a new cluster starts with, and
//! what a level switches on.
//!
//! The table below decides what is finalized in a new cluster, and so what `ApiVersions` tells clients. A feature
//! that is not in it is not served.

use crate::{MetadataImage, TopicImage};

/// A feature that this version supports, with its levels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureDefinition {
    /// The feature's name, which is Kafka's if Kafka has the feature.
    pub name: &'static str,
    /// The lowest level that may be finalized.
    pub min_level: i16,
    /// The highest level that may be finalized.
    pub max_level: i16,
    /// The level that a new cluster starts with.
    pub default_level: i16,
}

/// Kafka's own metadata level. Tools read from it which Kafka version this is compatible with: 30 is that of 4.3, 33
/// that of 4.4, which has `UnregisterController`.
pub const METADATA_VERSION: &str = "metadata.version";
/// Dynamic voters (KIP-853).
pub const KRAFT_VERSION: &str = "kraft.version";
/// Eligible leader replicas (KIP-966).
pub const ELIGIBLE_LEADER_REPLICAS: &str = "eligible.leader.replicas.version";
/// Groups whose members are assigned by the coordinator (KIP-848).
pub const GROUP_VERSION: &str = "group.version";
/// Share groups: 1 has them (KIP-932), 2 adds dead-letter topics (KIP-1191).
pub const SHARE_VERSION: &str = "share.version";
/// Streams groups (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";
/// The protocol of transactions: 1 writes their log in its flexible form, 2 gives each one an epoch of its own (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";
/// Our own level: gates record versions and the rules of [`crate::derive`], which Kafka's levels know
/// nothing about.
pub const RAUDAL_VERSION: &str = "raudal.version";

/// The remedy for a cluster below [`RaudalVersion::OLDEST`].
pub const FULL_STOP: &str = "stop all nodes, upgrade all of them, and only then start them";

/// Whether the cluster serves share groups.
#[must_use]
pub fn serves_share_groups(image: &MetadataImage) -> bool {
    image.feature_level(SHARE_VERSION) >= 1
}

/// Whether the cluster serves streams groups.
#[must_use]
pub fn serves_streams_groups(image: &MetadataImage) -> bool {
    image.feature_level(STREAMS_VERSION) >= 1
}

/// Everything this version serves.
pub const FEATURES: &[FeatureDefinition] = &[
    FeatureDefinition {
        name: ELIGIBLE_LEADER_REPLICAS,
        min_level: 0,
        max_level: 1,
        default_level: 1,
    },
    FeatureDefinition {
        name: GROUP_VERSION,
        min_level: 0,
        max_level: 1,
        default_level: 1,
    },
    FeatureDefinition {
        name: KRAFT_VERSION,
        min_level: 1,
        max_level: 1,
        default_level: 1,
    },
    FeatureDefinition {
        name: METADATA_VERSION,
        min_level: 30,
        max_level: 33,
        default_level: 33,
    },
    FeatureDefinition {
        name: RAUDAL_VERSION,
        min_level: RaudalVersion::OLDEST.0,
        max_level: RaudalVersion::NEWEST.0,
        default_level: RaudalVersion::NEWEST.0,
    },
    FeatureDefinition {
        name: SHARE_VERSION,
        min_level: 0,
        max_level: 2,
        default_level: 2,
    },
    FeatureDefinition {
        name: STREAMS_VERSION,
        min_level: 0,
        max_level: 1,
        default_level: 1,
    },
    FeatureDefinition {
        name: TRANSACTION_VERSION,
        min_level: 0,
        max_level: 2,
        default_level: 2,
    },
];

/// The feature of that name, `None` if this version does not serve it.
#[must_use]
pub fn feature(name: &str) -> Option<&'static FeatureDefinition> {
    FEATURES.iter().find(|feature| feature.name == name)
}

/// The finalized level of [`RAUDAL_VERSION`]. Behaviour that must be the same on all nodes of a cluster, but differs
/// between two versions of the software, depends on this level.
///
/// The level goes up once every broker and every controller serves it, and never down. No node runs below
/// [`OLDEST`](Self::OLDEST), so only code that reads stored data needs to know the lower levels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RaudalVersion(i16);

impl RaudalVersion {
    /// The lowest level that this version serves: the highest one of the previous release. The first active controller
    /// raises older metadata to it.
    pub const OLDEST: Self = Self(14);
    /// The highest level that this version serves.
    pub const NEWEST: Self = Self(15);

    /// The level of that image.
    #[must_use]
    pub fn of(image: &MetadataImage) -> Self {
        Self(image.feature_level(RAUDAL_VERSION))
    }

    /// The level at which the topic was created; 0 for all levels below 3.
    #[must_use]
    pub fn at_creation_of(topic: &TopicImage) -> Self {
        Self(i16::try_from(topic.created_at_level()).unwrap_or(i16::MAX))
    }

    /// The level as a number.
    #[must_use]
    pub const fn level(self) -> i16 {
        self.0
    }

    /// Whether a group is kept in the partition of `__consumer_offsets` that Kafka chooses.
    #[must_use]
    pub const fn places_groups_as_kafka(self) -> bool {
        self.0 >= 3
    }

    /// Whether the cluster has transactions.
    #[must_use]
    pub const fn has_transactions(self) -> bool {
        self.0 >= 7
    }

    /// Whether the cluster has share groups and streams groups.
    #[must_use]
    pub const fn has_share_and_streams_groups(self) -> bool {
        self.0 >= 9
    }

    /// Whether the metadata store accepted losses and the counts of manifests, and followers may refuse a truncation (ADR 40).
    #[must_use]
    pub const fn protects_replicas(self) -> bool {
        self.0 >= 15
    }

    /// Whether a topic is durable unless it opts out, and the fallback replica may stand in for an absent ELR (ADR 41).
    #[must_use]
    pub const fn is_durable_by_default(self) -> bool {
        self.0 >= 15
    }

    /// Whether the defaults of the replication factor and of the retention are the safe ones, which need more disk than Kafka's.
    #[must_use]
    pub const fn has_safe_topic_defaults(self) -> bool {
        self.0 >= 15
    }

    /// Whether that broker's software catches up with the former leader before it takes over a partition.
    #[must_use]
    pub fn awaits_former_leaders(broker: &crate::BrokerRegistration) -> bool {
        (broker.features.get(RAUDAL_VERSION)).is_some_and(|levels| levels.max >= 15)
    }

    /// Whether that broker's software redirects no consumer to a follower that is drained or demoted.
    #[must_use]
    pub fn spares_drained_followers(broker: &crate::BrokerRegistration) -> bool {
        (broker.features.get(RAUDAL_VERSION)).is_some_and(|levels| levels.max >= 15)
    }

    /// Whether replay keeps a replica eligible while its broker runs without the replica's log directory.
    pub(crate) const fn awaits_missing_disks(self) -> bool {
        self.0 >= 13
    }

    /// Whether replay derives [`fallback_replica`](crate::PartitionRegistration::fallback_replica).
    pub(crate) const fn has_fallback_replicas(self) -> bool {
        self.0 >= 14
    }

    /// Whether replay acts on [`BROKER_MAINTENANCE`](crate::BROKER_MAINTENANCE).
    pub(crate) const fn has_maintenance(self) -> bool {
        self.0 >= 14
    }
}

/// The rules in force at the finalized levels of an image.
///
/// Pure functions that replay calls take this instead of the version of the software: nodes of different versions
/// that hold equal images must derive equal images.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureRules {
    /// Whether replicas that leave a small ISR become eligible leaders.
    pub eligible_leader_replicas: bool,
}

impl FeatureRules {
    /// The rules of that image.
    #[must_use]
    pub fn of(image: &MetadataImage) -> Self {
        Self {
            eligible_leader_replicas: image.feature_level(ELIGIBLE_LEADER_REPLICAS) >= 1,
        }
    }
}
