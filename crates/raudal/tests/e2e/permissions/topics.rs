//! Requests about topics.

use client::Admin;
use protocol::messages::alter_configs as legacy;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_producers::{self, DescribeProducersRequest};
use protocol::messages::describe_topic_partitions::{self, DescribeTopicPartitionsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{RecordSet, Str};
use types::Uuid;

use super::TOPICS;
use super::visitor::{Visitor, each};

/// The last versions of these requests in which topics have names.
const PRODUCE: i16 = 12;
const FETCH: i16 = 12;

/// Two topics of each user, to be deleted by name and by id.
pub(super) fn old(user: &str) -> [String; 2] {
    [format!("old-{user}"), format!("old-{user}-2")]
}

pub(super) async fn ask(visitor: &mut Visitor, admin: &Admin) {
    see(visitor).await;
    read_and_write(visitor).await;
    change(visitor).await;
    configure(visitor).await;
    delete(visitor, admin).await;
}

async fn see(visitor: &mut Visitor) {
    let topic = |name| MetadataRequestTopic {
        topic_id: Uuid::default(),
        name: Some(Str::from_static(name)),
    };
    let request = MetadataRequest {
        topics: Some(TOPICS.map(topic).to_vec()),
        allow_auto_topic_creation: false,
        include_cluster_authorized_operations: false,
        include_topic_authorized_operations: true,
    };
    visitor
        .ask(request, |response| {
            let topics = response.topics.iter();
            let codes = topics.flat_map(|topic| {
                let name = topic.name.as_deref().unwrap_or_default();
                let operations = topic.topic_authorized_operations;
                [
                    (name.to_owned(), topic.error_code.into()),
                    (format!("{name} operations"), operations),
                ]
            });
            codes.collect()
        })
        .await;
    let topic = |name| describe_topic_partitions::TopicRequest {
        name: Str::from_static(name),
    };
    let request = DescribeTopicPartitionsRequest {
        topics: TOPICS.map(topic).to_vec(),
        ..DescribeTopicPartitionsRequest::default()
    };
    visitor
        .ask(request, |response| {
            let topics = response.topics.iter();
            let code = topics.map(|it| {
                let name = it.name.as_deref().unwrap_or_default();
                (name.to_owned(), it.error_code.into())
            });
            code.collect()
        })
        .await;
    let topic = |name| describe_producers::TopicRequest {
        name: Str::from_static(name),
        partition_indexes: vec![0],
    };
    let request = DescribeProducersRequest {
        topics: TOPICS.map(topic).to_vec(),
    };
    visitor
        .ask(request, |it| each!(it.topics, name, partitions))
        .await;
}

async fn read_and_write(visitor: &mut Visitor) {
    let topic = |name| ListOffsetsTopic {
        name: Str::from_static(name),
        partitions: vec![ListOffsetsPartition {
            partition_index: 0,
            current_leader_epoch: -1,
            timestamp: -1,
        }],
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: TOPICS.map(topic).to_vec(),
        ..ListOffsetsRequest::default()
    };
    visitor
        .ask(request, |it| each!(it.topics, name, partitions))
        .await;
    let topic = |name| OffsetForLeaderTopic {
        topic: Str::from_static(name),
        partitions: vec![OffsetForLeaderPartition {
            partition: 0,
            current_leader_epoch: -1,
            leader_epoch: 0,
        }],
    };
    let request = OffsetForLeaderEpochRequest {
        replica_id: -1,
        topics: TOPICS.map(topic).to_vec(),
    };
    visitor
        .ask(request, |it| each!(it.topics, topic, partitions))
        .await;
    let topic = |name| FetchTopic {
        topic: Str::from_static(name),
        partitions: vec![FetchPartition {
            partition_max_bytes: 1000,
            ..FetchPartition::default()
        }],
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        replica_id: -1,
        session_epoch: -1,
        topics: TOPICS.map(topic).to_vec(),
        ..FetchRequest::default()
    };
    visitor
        .ask_in(FETCH, request, |it| each!(it.responses, topic, partitions))
        .await;
    let topic = |name| TopicProduceData {
        name: Str::from_static(name),
        partition_data: vec![PartitionProduceData {
            index: 0,
            records: Some(damaged()),
        }],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        acks: 1,
        timeout_ms: 10_000,
        topic_data: TOPICS.map(topic).to_vec(),
        ..ProduceRequest::default()
    };
    visitor
        .ask_in(PRODUCE, request, |it| {
            each!(it.responses, name, partition_responses)
        })
        .await;
}

/// A batch whose checksum is wrong: those who may write are told so.
fn damaged() -> RecordSet {
    const LENGTH_AT: usize = 11;
    const MAGIC_AT: usize = 16;
    let mut batch = vec![0_u8; 80];
    batch[LENGTH_AT] = 80 - 12;
    batch[MAGIC_AT] = 2;
    RecordSet::from_iter([batch.into()])
}

async fn change(visitor: &mut Visitor) {
    let topic = |name| CreatableTopic {
        name: Str::from_static(name),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: ["missing", "another", "t-none"].map(topic).to_vec(),
        validate_only: true,
        ..CreateTopicsRequest::default()
    };
    visitor.ask(request, |it| each!(it.topics, name)).await;
    let topic = |name| CreatePartitionsTopic {
        name: Str::from_static(name),
        count: 2,
        assignments: None,
    };
    let request = CreatePartitionsRequest {
        topics: TOPICS.map(topic).to_vec(),
        timeout_ms: 10_000,
        validate_only: true,
    };
    visitor.ask(request, |it| each!(it.results, name)).await;
}

/// Kinds of resources that have configs, a name, and a config of each: topics, the broker, all brokers, a group, and the
/// levels of the broker's log.
const CONFIGURED: [(i8, &str, &str, &str); 9] = [
    (2, "t-describe", "retention.ms", "1000"),
    (2, "t-read", "retention.ms", "1000"),
    (2, "t-none", "retention.ms", "1000"),
    (2, "missing", "retention.ms", "1000"),
    (4, "1", "log.cleaner.threads", "1"),
    (4, "", "log.cleaner.threads", "1"),
    (32, "g-read", "consumer.session.timeout.ms", "50000"),
    (32, "g-none", "consumer.session.timeout.ms", "50000"),
    (8, "1", "root", "INFO"),
];

async fn configure(visitor: &mut Visitor) {
    let resource = |(kind, name, ..): (i8, &'static str, &str, &str)| DescribeConfigsResource {
        resource_type: kind,
        resource_name: Str::from_static(name),
        configuration_keys: Some(Vec::new()),
    };
    let request = DescribeConfigsRequest {
        resources: CONFIGURED.map(resource).to_vec(),
        ..DescribeConfigsRequest::default()
    };
    let named = |kind: i8, name: &str| format!("{kind}:{name}");
    visitor
        .ask(request, |response| {
            let results = response.results.iter();
            let code = results.map(|it| {
                let of = named(it.resource_type, &it.resource_name);
                (of, it.error_code.into())
            });
            code.collect()
        })
        .await;
    let resources = CONFIGURED.iter().map(|(kind, name, config, value)| {
        let config = AlterableConfig {
            name: Str::from_static(config),
            config_operation: 0,
            value: Some(Str::from_static(value)),
        };
        AlterConfigsResource {
            resource_type: *kind,
            resource_name: Str::from_static(name),
            configs: vec![config],
        }
    });
    let request = IncrementalAlterConfigsRequest {
        resources: resources.collect(),
        validate_only: true,
    };
    visitor
        .ask(request, |response| {
            let results = response.responses.iter();
            let code = results.map(|it| {
                let of = named(it.resource_type, &it.resource_name);
                (of, it.error_code.into())
            });
            code.collect()
        })
        .await;
    let resources = CONFIGURED[..4].iter().map(|(kind, name, config, value)| {
        let config = legacy::AlterableConfig {
            name: Str::from_static(config),
            value: Some(Str::from_static(value)),
        };
        legacy::AlterConfigsResource {
            resource_type: *kind,
            resource_name: Str::from_static(name),
            configs: vec![config],
        }
    });
    let request = legacy::AlterConfigsRequest {
        resources: resources.collect(),
        validate_only: true,
    };
    visitor
        .ask(request, |it| each!(it.responses, resource_name))
        .await;
}

async fn delete(visitor: &mut Visitor, admin: &Admin) {
    let topic = |name| DeleteRecordsTopic {
        name: Str::from_static(name),
        partitions: vec![DeleteRecordsPartition {
            partition_index: 0,
            offset: 0,
        }],
    };
    let request = DeleteRecordsRequest {
        topics: TOPICS.map(topic).to_vec(),
        timeout_ms: 10_000,
    };
    visitor
        .ask(request, |it| each!(it.topics, name, partitions))
        .await;

    let [by_name, by_id] = old(&visitor.user);
    let described = admin.describe_topics(&[by_id]).await.expect("described");
    let topic_id = described[0].1.as_ref().expect("it exists").id;
    let named = |name: &str| DeleteTopicState {
        name: Some(name.into()),
        topic_id: Uuid::default(),
    };
    let identified = |topic_id| DeleteTopicState {
        name: None,
        topic_id,
    };
    let unknown = Uuid::from_bytes([9; 16]);
    let request = DeleteTopicsRequest {
        topics: vec![
            named(&by_name),
            named("missing"),
            named("t-missing"),
            identified(topic_id),
            identified(unknown),
        ],
        topic_names: Vec::new(),
        timeout_ms: 10_000,
    };
    visitor
        .ask(request, |response| {
            let results = response.responses.iter();
            let code = results.map(|it| {
                let of = match it.name.as_deref() {
                    _ if it.topic_id == topic_id => "by its id",
                    Some(name) if *name == by_name => "by its name",
                    Some(name) => name,
                    None => "unknown id",
                };
                (of.to_owned(), it.error_code.into())
            });
            code.collect()
        })
        .await;
}
