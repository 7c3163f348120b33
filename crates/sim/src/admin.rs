//! Administrative actions, and the requests that tools send for them.

use controller::decide::LeaderElectionType;
use metadata::feature::TRANSACTION_VERSION;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use protocol::{Request, Str, frame};
use rpc::ForwardRequest;
use types::{NodeId, PartitionIndex};

use crate::plan::{
    FIRST_WIDE_TOPIC, OFFSETS, OUTPUT, READ, READ_PARTITIONS, TRANSACTIONS, topic_name,
};

/// An action of an administrator.
#[derive(Clone, Debug)]
pub enum AdminAction {
    /// Creates a topic: its number, replication factor and `min.insync.replicas`.
    Create(u8, u8, u8),
    /// Deletes a topic.
    Delete(u8),
    /// Reassigns a partition: topic, partition and target replicas. `None` cancels.
    Reassign(u8, PartitionIndex, Option<Vec<i32>>),
    /// Sets a topic's `min.insync.replicas`.
    SetMinIsr(u8, u8),
    /// Sets a boolean config of a broker.
    SetBrokerFlag(NodeId, &'static str, bool),
    /// Sets the level of `transaction.version`.
    SetTransactionVersion(i16),
    /// Elects the preferred leaders.
    Elect,
    /// Elects a remaining replica where none is known to have all committed records.
    ElectUncleanly,
}

/// How long the tools wait, in milliseconds.
const TIMEOUT_MS: i32 = 30_000;
const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;
const MIN_ISR: &str = "min.insync.replicas";

/// The request, as a broker forwards it.
#[must_use]
pub fn request(admin: &AdminAction) -> ForwardRequest {
    let name = |topic: &u8| Str::from(topic_name(*topic));
    match admin {
        AdminAction::Create(topic, factor, min_isr) => {
            forward(&create(name(topic), *topic, *factor, *min_isr))
        }
        AdminAction::Delete(topic) => forward(&DeleteTopicsRequest {
            topics: vec![DeleteTopicState {
                name: Some(name(topic)),
                ..DeleteTopicState::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..DeleteTopicsRequest::default()
        }),
        AdminAction::Reassign(topic, index, targets) => {
            forward(&AlterPartitionReassignmentsRequest {
                topics: vec![reassignment(&topic_name(*topic), *index, targets.clone())],
                ..AlterPartitionReassignmentsRequest::default()
            })
        }
        AdminAction::SetMinIsr(topic, min_isr) => {
            set_config(TOPIC_RESOURCE, name(topic), MIN_ISR, min_isr)
        }
        AdminAction::SetBrokerFlag(node, key, value) => {
            set_config(BROKER_RESOURCE, Str::from(node.to_string()), key, value)
        }
        AdminAction::SetTransactionVersion(level) => forward(&UpdateFeaturesRequest {
            feature_updates: vec![FeatureUpdateKey {
                feature: Str::from(TRANSACTION_VERSION),
                max_version_level: *level,
                // An upgrade, or a safe downgrade.
                upgrade_type: if *level == 2 { 1 } else { 2 },
                ..FeatureUpdateKey::default()
            }],
            ..UpdateFeaturesRequest::default()
        }),
        AdminAction::Elect => elect(LeaderElectionType::Preferred),
        AdminAction::ElectUncleanly => elect(LeaderElectionType::Unclean),
    }
}

/// The entry of a request that reassigns one partition. `None` cancels.
pub(crate) fn reassignment(
    topic: &str,
    partition_index: PartitionIndex,
    replicas: Option<Vec<i32>>,
) -> ReassignableTopic {
    ReassignableTopic {
        name: Str::from(topic),
        partitions: vec![ReassignablePartition {
            partition_index,
            replicas,
        }],
    }
}

fn set_config(
    resource_type: i8,
    resource_name: Str,
    key: &str,
    value: &impl ToString,
) -> ForwardRequest {
    forward(&IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type,
            resource_name,
            configs: vec![AlterableConfig {
                name: Str::from(key),
                config_operation: 0,
                value: Some(Str::from(value.to_string())),
            }],
        }],
        validate_only: false,
    })
}

fn elect(election: LeaderElectionType) -> ForwardRequest {
    forward(&ElectLeadersRequest {
        election_type: match election {
            LeaderElectionType::Preferred => 0,
            LeaderElectionType::Unclean => 1,
        },
        topic_partitions: None,
        ..ElectLeadersRequest::default()
    })
}

fn create(name: Str, topic: u8, factor: u8, min_isr: u8) -> CreateTopicsRequest {
    let min_isr = CreatableTopicConfig {
        name: Str::from(MIN_ISR),
        value: Some(Str::from(min_isr.to_string())),
    };
    CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name,
            num_partitions: match topic {
                READ => READ_PARTITIONS,
                OFFSETS | TRANSACTIONS | OUTPUT => 2,
                FIRST_WIDE_TOPIC.. => 4,
                _ => 1 + i32::from(topic % 2),
            },
            replication_factor: i16::from(factor),
            configs: vec![min_isr],
            ..CreatableTopic::default()
        }],
        timeout_ms: TIMEOUT_MS,
        ..CreateTopicsRequest::default()
    }
}

fn forward<R: Request>(request: &R) -> ForwardRequest {
    let version = *R::KEY.versions().end();
    ForwardRequest {
        api_key: R::KEY.to_wire(),
        api_version: version,
        body: frame::encode_body(request, version).expect("a request of the newest version"),
        principal: "User:admin".to_owned(),
        client_host: "127.0.0.1".to_owned(),
        listener: "PLAINTEXT".to_owned(),
        client_id: "admin".to_owned(),
    }
}
