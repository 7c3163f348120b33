//! What is mirrored from where to where, in the keys of MirrorMaker 2.

mod aliases;
mod file;
mod load;
pub(crate) mod names;
mod patterns;
mod reader;
#[cfg(test)]
mod tests;
mod unread_keys;

use std::sync::Arc;
use std::time::Duration;

use client::{Config, IsolationLevel, Security};

pub use file::{MirrorKeyError, MirrorSettings};
use names::ReplicationPolicy;
pub use names::is_mirror_state_topic;
pub use patterns::{NameFilter, NamePatterns};

/// The alias and connection settings of a cluster.
#[derive(Clone, Debug)]
pub struct MirrorClusterConfig {
    /// The cluster's name in the file, or the alias that the file gives it. It prefixes the names
    /// of its topics' copies.
    pub alias: Arc<str>,
    /// The client configuration, with the bootstrap servers.
    pub config: Config,
    /// How connections are secured.
    pub security: Security,
}

/// The configuration of mirroring in one direction between two clusters.
#[derive(Clone, Debug)]
pub struct FlowConfig {
    /// The cluster that is read.
    pub source: MirrorClusterConfig,
    /// The cluster that is written to.
    pub target: MirrorClusterConfig,
    /// `enabled`. Without it the flow only writes heartbeats.
    pub is_enabled: bool,
    /// `sync.schemas.enabled`.
    pub(crate) syncs_schemas: bool,
    pub(crate) rules: Arc<FlowPolicy>,
}

impl FlowConfig {
    /// `A->B`.
    #[must_use]
    pub fn name(&self) -> String {
        format!("{}->{}", self.source.alias, self.target.alias)
    }

    /// `preserve.offsets`.
    #[must_use]
    pub fn preserves_offsets(&self) -> bool {
        self.rules.preserves_offsets
    }
}

/// `use.defaults.from`: which brokers decide the configs that a source topic does not set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TopicDefaultsOrigin {
    Source,
    Target,
    /// The target's, unless a key that is unset there would delete records that the source keeps.
    Unset,
}

/// What a flow copies, and at which intervals. An interval of `None` means never, or only at the
/// start for topics.
#[derive(Clone, Debug)]
pub(crate) struct FlowPolicy {
    pub(crate) purpose: FlowPurpose,
    /// `preserve.offsets`: the copies are read-only, and have the names and the offsets of their originals.
    pub(crate) preserves_offsets: bool,
    pub(crate) naming: ReplicationPolicy,
    pub(crate) topics: NameFilter,
    pub(crate) groups: NameFilter,
    pub(crate) configs_excluded: NamePatterns,
    pub(crate) defaults: TopicDefaultsOrigin,
    pub(crate) copies_heartbeats: bool,
    pub(crate) isolation_level: IsolationLevel,
    /// `None`: as many replicas as in the source, as far as the target has brokers.
    pub(crate) replication_factor: Option<i16>,
    pub(crate) own_topics: OwnTopics,
    pub(crate) refresh_topics: Option<Duration>,
    pub(crate) sync_configs: Option<Duration>,
    pub(crate) sync_acls: Option<Duration>,
    pub(crate) emit_heartbeats: Option<Duration>,
    pub(crate) emit_checkpoints: Option<Duration>,
    pub(crate) sync_group_offsets: Option<Duration>,
}

/// Why topics are copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FlowPurpose {
    /// Both clusters stay in use.
    Mirror,
    /// The target replaces the source.
    Migration,
}

/// The topics in which a flow keeps its state. A replication factor of `None` is 3, as far as there are brokers.
#[derive(Clone, Debug)]
pub(crate) struct OwnTopics {
    /// `offset.storage.topic`.
    pub(crate) positions: String,
    /// `group.id`: the group in the target whose member runs the flow.
    pub(crate) group: String,
    pub(crate) has_syncs: bool,
    pub(crate) are_syncs_in_target: bool,
    pub(crate) positions_factor: Option<i16>,
    pub(crate) syncs_factor: Option<i16>,
    pub(crate) checkpoints_factor: Option<i16>,
    pub(crate) heartbeats_factor: Option<i16>,
}

impl OwnTopics {
    /// The source's name, if `topic` has the default name of a position topic.
    pub(crate) fn source_of(topic: &str) -> Option<&str> {
        topic
            .strip_prefix("mm2-offsets.")?
            .strip_suffix(".internal")
    }

    /// The source's name, if `group` has the default name of a flow's group.
    pub(crate) fn source_of_group(group: &str) -> Option<&str> {
        group.strip_suffix("-mm2")
    }

    /// MirrorMaker's defaults for a source.
    pub(crate) fn of(source_alias: &str) -> Self {
        Self {
            positions: format!("mm2-offsets.{source_alias}.internal"),
            group: format!("{source_alias}-mm2"),
            has_syncs: true,
            are_syncs_in_target: false,
            positions_factor: None,
            syncs_factor: None,
            checkpoints_factor: None,
            heartbeats_factor: None,
        }
    }
}
