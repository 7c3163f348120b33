//! A cluster for tests, changed only by decisions.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::feature::FEATURES;
use metadata::v1::Restart;
use metadata::{
    MetadataImage, MetadataRecord, PartitionRegistration, RegisteredListener, SecurityProtocol,
    SupportedLevels, replay,
};
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rpc::{HeartbeatState, IsrMember, PartitionUpdate, RegistrationParams};
use types::{BrokerEpoch, DirectoryId, NodeId, Uuid};

use super::{
    AlterConfigsError, ConfigEdit, ConfigEditKind, ConfigResourceEdits, ControllerSettings,
    CreatePartitionsError, LogReports, ProposingBroker, QuorumMember, ReassignmentError, activate,
    alter_partition, alter_partition_reassignments, create_partitions, create_topics, fence,
    heartbeat, incremental_alter_configs, register_broker,
};
use crate::decide::DamagedReplicas;

/// The active controller's node id.
pub(crate) const CONTROLLER: NodeId = NodeId(100);

/// An image, and what decisions need besides it.
pub(crate) struct Cluster {
    pub(crate) image: MetadataImage,
    pub(crate) settings: ControllerSettings,
    pub(crate) random: StdRng,
    /// All controllers.
    pub(crate) quorum: Vec<QuorumMember>,
    /// What brokers have told of their logs.
    pub(crate) reports: LogReports,
    /// The broker that forwards the requests.
    pub(crate) via: Option<NodeId>,
}

impl Cluster {
    /// A cluster with an active controller and no broker.
    pub(crate) fn empty() -> Self {
        let mut cluster = Self {
            image: MetadataImage::empty(),
            settings: settings(),
            random: StdRng::from_seed([7; 32]),
            quorum: Vec::new(),
            reports: LogReports::default(),
            via: None,
        };
        let id = Some("J7s9e8PPTKOO47PxzI39VA");
        let first = activate(
            &cluster.image,
            &cluster.settings,
            &mut cluster.random,
            CONTROLLER,
            id,
        );
        cluster.commit(&first.expect("a new cluster").records);
        cluster
    }

    /// A cluster with live brokers 1 to `count`, without racks.
    pub(crate) fn of(count: i32) -> Self {
        let mut cluster = Self::empty();
        for id in 1..=count {
            cluster.join(&registration(id));
        }
        cluster
    }

    /// Replays the records as one entry.
    pub(crate) fn commit(&mut self, records: &[MetadataRecord]) {
        let offset = self.image.offset() + 1;
        let (image, _delta) = replay(&self.image, offset, records).expect("decisions fit");
        self.image = image;
    }

    /// Registers a broker and unfences it.
    pub(crate) fn join(&mut self, broker: &RegistrationParams) {
        let decision = register_broker(&self.image, broker, false);
        self.commit(&decision.expect("a good registration").records);
        self.beat(broker.broker_id, |_state| {});
    }

    /// A heartbeat of a broker that has applied all metadata.
    pub(crate) fn beat(&mut self, broker: NodeId, edit: impl Fn(&mut HeartbeatState)) {
        let mut state = HeartbeatState {
            metadata_offset: self.image.offset(),
            want_fence: false,
            want_shutdown: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health: None,
        };
        edit(&mut state);
        let decision = heartbeat(&self.image, broker, self.epoch(broker), &state);
        self.commit(&decision.expect("a good heartbeat").records);
    }

    /// Fences a broker.
    pub(crate) fn fence(&mut self, broker: i32) {
        let broker = NodeId(broker);
        let decision = fence(&self.image, broker, self.epoch(broker));
        self.commit(&decision.expect("a registered broker").records);
    }

    /// Creates a topic with these replicas.
    pub(crate) fn create(&mut self, name: &str, replicas: &[&[i32]]) {
        self.create_with_configs(name, replicas, &[]);
    }

    /// Creates a topic with these replicas and configs.
    pub(crate) fn create_with_configs(
        &mut self,
        name: &str,
        replicas: &[&[i32]],
        configs: &[(&str, &str)],
    ) {
        let configs = configs.iter().map(|&(key, value)| CreatableTopicConfig {
            name: Str::from(key),
            value: Some(Str::from(value)),
        });
        let assignments =
            (0..)
                .zip(replicas)
                .map(|(partition_index, ids)| CreatableReplicaAssignment {
                    partition_index,
                    broker_ids: ids.to_vec(),
                });
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: Str::from(name),
                num_partitions: -1,
                replication_factor: -1,
                assignments: assignments.collect(),
                configs: configs.collect(),
            }],
            ..CreateTopicsRequest::default()
        };
        let random = &mut self.random;
        let decision = create_topics(&self.image, &self.settings, random, &request);
        assert!(decision.response.iter().all(|(_, result)| result.is_ok()));
        self.commit(&decision.records);
    }

    /// Adds one partition to a topic, and returns it.
    pub(crate) fn add_partition(
        &mut self,
        topic: &str,
        replicas: Option<&[i32]>,
    ) -> Result<PartitionRegistration, CreatePartitionsError> {
        let index = i32::try_from(self.image.topic(topic).unwrap().partition_count()).unwrap();
        let assignments = replicas.map(|ids| {
            vec![CreatePartitionsAssignment {
                broker_ids: ids.to_vec(),
            }]
        });
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: Str::from(topic),
                count: index + 1,
                assignments,
            }],
            ..CreatePartitionsRequest::default()
        };
        let mut decision =
            create_partitions(&self.image, &self.settings, &mut self.random, &request, 0);
        self.commit(&decision.records);
        decision.response.remove(0).1?;
        Ok(self.partition(topic, index))
    }

    /// An operator reassigns partition 0 of a topic, or cancels its reassignment.
    pub(crate) fn reassign(
        &mut self,
        topic: &str,
        replicas: Option<&[i32]>,
    ) -> Result<(), ReassignmentError> {
        let topic = ReassignableTopic {
            name: Str::from(topic),
            partitions: vec![ReassignablePartition {
                partition_index: 0,
                replicas: replicas.map(<[i32]>::to_vec),
            }],
        };
        let decision =
            alter_partition_reassignments(&self.image, &[topic], true, &DamagedReplicas::default());
        self.commit(&decision.records);
        decision.response[0].1[0].1.clone()
    }

    /// Sets a config of one broker, or of all if `name` is empty.
    pub(crate) fn configure_broker(
        &mut self,
        name: &str,
        key: &str,
        value: &str,
    ) -> Result<(), AlterConfigsError> {
        let resource = ConfigResourceEdits {
            kind: metadata::ConfigResourceType::Broker.to_wire(),
            name: Str::from(name),
            edits: vec![ConfigEdit {
                key: Str::from(key),
                kind: ConfigEditKind::Set,
                value: Some(Str::from(value)),
            }],
        };
        let mut decision =
            incremental_alter_configs(&self.image, &self.settings, None, &[resource], false);
        self.commit(&decision.records);
        decision.response.remove(0)
    }

    /// A heartbeat that reports these log directories as cordoned.
    pub(crate) fn cordon(&mut self, broker: i32, directories: &[DirectoryId]) {
        self.beat(NodeId(broker), |state| {
            state.cordoned_log_dirs = directories.to_vec();
        });
    }

    /// Asserts that a snapshot reproduces the image, including its indexes.
    pub(crate) fn check_snapshot(&self) {
        let records = metadata::snapshot(&self.image);
        let (image, _) = replay(&MetadataImage::empty(), self.image.offset(), &records).unwrap();
        assert_eq!(image, self.image);
    }

    /// Sets a topic's `min.insync.replicas`.
    pub(crate) fn set_min_isr(&mut self, topic: &str, value: &str) {
        self.commit(&[min_isr(topic, value)]);
    }

    /// What the leader of a partition would send to propose this ISR.
    pub(crate) fn isr_proposal(&self, topic: &str, index: i32, isr: &[i32]) -> PartitionUpdate {
        let partition = self.partition(topic, index);
        let member = |node: NodeId| IsrMember {
            node,
            broker_epoch: (self.image.broker(node))
                .map_or(BrokerEpoch::NONE, |broker| broker.epoch),
        };
        PartitionUpdate {
            topic_id: self.image.topic(topic).expect("it exists").id(),
            index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: nodes(isr).into_iter().map(member).collect(),
            incomplete: Vec::new(),
            stays_eligible: false,
            silent: Vec::new(),
        }
    }

    /// Lets the leader of a partition propose an ISR, which must be accepted.
    pub(crate) fn set_isr(&mut self, topic: &str, index: i32, isr: &[i32]) {
        let broker = self.partition(topic, index).leader.expect("a leader");
        let epoch = self.epoch(broker);
        let decision = alter_partition(
            &self.image,
            ProposingBroker { broker, epoch },
            &[self.isr_proposal(topic, index, isr)],
            &|_, _| false,
            &DamagedReplicas::default(),
        );
        let decision = decision.expect("a registered leader");
        self.commit(&decision.records);
        assert_eq!(
            decision.response,
            [Ok(self.partition(topic, index))],
            "the response has the partition as it is committed"
        );
    }

    /// A partition of an existing topic.
    pub(crate) fn partition(&self, topic: &str, index: i32) -> PartitionRegistration {
        let topic = self.image.topic(topic).expect("it exists");
        (**topic.partition(index).expect("it exists")).clone()
    }

    /// The epoch of a broker's registration.
    pub(crate) fn epoch(&self, broker: NodeId) -> BrokerEpoch {
        self.image
            .broker(broker)
            .expect("a registered broker")
            .epoch
    }
}

pub(crate) fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Kafka's defaults, with nothing in the file.
pub(crate) fn settings() -> ControllerSettings {
    ControllerSettings {
        num_partitions: 1,
        default_replication_factor: Some(1),
        delete_topic_enable: true,
        partitions_per_request_max: ControllerSettings::PARTITIONS_PER_REQUEST_MAX,
        elections: elections(),
        tokens: tokens(),
        mutations_saved_seconds: 11.0,
        file: config::Properties::default(),
        first_users: Vec::new(),
    }
}

/// Kafka's defaults.
pub(crate) fn elections() -> config::server::Elections {
    config::server::Elections {
        auto_recovery_enable: false,
        auto_leader_rebalance_enable: true,
        leader_imbalance_check_interval_seconds: 300,
        unclean_leader_election_interval: std::time::Duration::from_secs(300),
    }
}

/// Kafka's defaults, with a secret.
pub(crate) fn tokens() -> config::server::Tokens {
    let days = |n: u64| std::time::Duration::from_hours(24 * n);
    config::server::Tokens {
        delegation_token_secret_key: security::token::TokenSecretKey::new("secret"),
        delegation_token_expiry_time: days(1),
        delegation_token_max_lifetime: days(7),
        delegation_token_expiry_check_interval: std::time::Duration::from_hours(1),
    }
}

/// The first registration of a broker, without a rack.
pub(crate) fn registration(id: i32) -> RegistrationParams {
    let byte = u8::try_from(id).expect("a small id");
    let features = FEATURES.iter().map(|feature| {
        let levels = SupportedLevels {
            min: feature.min_level,
            max: feature.max_level,
        };
        (Arc::from(feature.name), levels)
    });
    RegistrationParams {
        broker_id: NodeId(id),
        incarnation_id: Uuid::from_bytes([byte | 0x40; 16]),
        cluster_id: None,
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".into(),
            host: format!("host{id}").into(),
            port: 9092,
            security_protocol: SecurityProtocol::Plaintext,
        }],
        rack: None,
        features: features.collect::<BTreeMap<_, _>>(),
        log_dirs: vec![DirectoryId(Uuid::from_bytes([byte | 0x80; 16]))],
        has_offline_log_dir: false,
        manifest_counts: metadata::ManifestCounts::default(),
        previous_broker_epoch: BrokerEpoch::NONE,
        restart: Restart::Clean,
    }
}

/// A registration of another process of the same broker.
pub(crate) fn restarted(id: i32, previous: BrokerEpoch, restart: Restart) -> RegistrationParams {
    RegistrationParams {
        incarnation_id: Uuid::from_bytes([0xee; 16]),
        previous_broker_epoch: previous,
        restart,
        ..registration(id)
    }
}

/// A topic's `min.insync.replicas`.
pub(crate) fn min_isr(topic: &str, value: &str) -> MetadataRecord {
    let config = metadata::v1::Config {
        resource_type: metadata::v1::ResourceType::Topic.into(),
        resource_name: topic.to_owned(),
        key: "min.insync.replicas".to_owned(),
        value: Some(value.to_owned()),
    };
    config.into()
}
