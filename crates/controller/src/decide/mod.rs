//! The decisions of the active controller, as pure functions: they take an image and a request, and return records
//! and a response.
//!
//! ```text
//! newest image ──┐
//! request ───────┼─▶ decide ─▶ ControllerResult { records, response }
//! settings, rng ─┘                         │          └─▶ sent once the records are committed
//!                                          └─▶ one Raft entry, replayed by every node
//! ```
//!
//! Functions here do not read a clock or draw random numbers of their own, and do not know Kafka's error codes, which
//! [`crate::api`] maps. The image may contain records that are not committed yet: the active controller decides each
//! request on the result of the ones before it, and discards all of them if their entry fails. Only the epoch of a
//! registration must not be taken from such an image, because it is not certain yet. So sessions start after the
//! commit.
//!
//! The records of a decision always replay onto the image that it was made on. A refusal has no records.

mod acls;
mod alter_configs;
mod alter_partition;
mod assign_directories;
mod balancer;
mod bootstrap;
mod bucket_ownership;
mod config_owner;
mod create_partitions;
mod create_topics;
pub(crate) mod damage;
mod delete_topics;
pub(crate) mod demotion;
mod effective;
mod elect_leaders;
mod features;
mod fields;
mod liveness;
mod migration;
mod partition_change;
mod placement;
mod producer_ids;
mod quotas;
mod reassignments;
mod recovery;
mod registration;
mod remote_storage;
mod scram;
mod settings;
mod tiered_configs;
mod tiered_states;
mod tokens;
mod topic_name;
mod topic_policy;
mod unpin;
mod upkeep;

use metadata::MetadataRecord;

pub use acls::{AclChangeError, create_acls, delete_acls};
pub use alter_configs::{
    AlterConfigsError, ConfigEdit, ConfigEditKind, ConfigResourceEdits, alter_configs,
    incremental_alter_configs,
};
pub use alter_partition::{ProposingBroker, alter_partition};
pub use assign_directories::assign_directories;
pub use balancer::{BalanceProposalError, balance_partition};
pub use bootstrap::{ActivationError, ControllerActivation, activate};
pub use bucket_ownership::{announce_bucket, claim_bucket, renew_generation};
pub use create_partitions::{CreatePartitionsError, create_partitions};
pub use create_topics::{CreateTopicError, TopicCreation, create_topics};
pub use damage::DamagedReplicas;
pub use delete_topics::{DeleteTopicError, TopicDeletion, TopicToDelete, delete_topics};
pub use elect_leaders::{ElectLeaderError, LeaderElectionType, elect_leaders};
pub use features::{
    FeatureUpdate, FeatureUpdateError, QuorumMember, UpdateFeaturesError, UpgradeKind,
    update_features,
};
pub(crate) use fields::new_uuid;
pub(crate) use liveness::registered_as;
pub use liveness::{BrokerHeartbeatError, fence, heartbeat, unregister_broker};
pub(crate) use migration::needs_migration;
pub use placement::ReplicaAssignmentError;
pub use producer_ids::{BLOCK_LEN, allocate_producer_ids};
pub use quotas::{AlterQuotasError, alter_quotas};
pub use reassignments::{
    OngoingReassignment, ReassignmentError, ReassignmentResult, alter_partition_reassignments,
    list_partition_reassignments,
};
pub use recovery::{LogReports, RecoveryRound, recover};
pub use registration::{
    BrokerRegistrationError, RegistrantKind, RegistrationEpoch, is_outdated, outdated_dirs,
    register_broker,
};
pub use remote_storage::{
    RemoteStorageError, advance_purge, create_remote_generation, restore_topic, take_over_ancestors,
};
pub use scram::{AlterScramError, alter_scram};
pub use settings::{ControllerSettings, FirstUser};
pub use tiered_states::alter_tiered_states;
pub use tokens::{
    DelegationTokenError, TokenRequestContext, create_token, expire_token, remove_expired_tokens,
    renew_token,
};
pub use topic_name::{TopicNameError, check_topic_name};
pub use unpin::unpin;
pub use upkeep::{
    OfflinePartitions, balance_leaders, complete_reassignments, elect_unclean, end_maintenance,
    grow_internal_topics, offline, relieve_draining,
};

/// The records and the response of a decision, like Kafka's `ControllerResult`.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerResult<R> {
    /// The records to propose, in order; empty if nothing changes.
    pub records: Vec<MetadataRecord>,
    /// The response. It may be sent only after the records are committed.
    pub response: R,
}

impl<R> ControllerResult<R> {
    /// A response without records.
    pub const fn only(response: R) -> Self {
        Self {
            records: Vec::new(),
            response,
        }
    }
}

/// The results for several topics, by name.
pub type ResultsByTopic<T, E> = Vec<(protocol::Str, Result<T, E>)>;

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
