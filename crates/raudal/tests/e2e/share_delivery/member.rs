//! A member of the share group `g` that reads partition 0 of the topic `jobs`, and the requests that set both up.

use std::time::Duration;

use protocol::Str;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::share_acknowledge::{
    self, AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{self, ShareFetchRequest, ShareFetchResponse};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::records::{BatchBuilder, Record, split_batches};
use types::Uuid;

use crate::support::Client;

pub(crate) const ACCEPT: i8 = 1;
pub(crate) const RELEASE: i8 = 2;
pub(crate) const REJECT: i8 = 3;
pub(crate) const TOPIC: i8 = 2;
pub(crate) const GROUP: i8 = 32;

/// First offset, last offset and delivery count.
pub(crate) type Acquired = Vec<(i64, i64, i16)>;

/// Repeats `attempt` until it has a result.
#[track_caller]
pub(crate) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    testkit::eventually(Duration::from_secs(40), || attempt().ok_or("no result"))
}

pub(crate) fn configure(client: &Client, resource_type: i8, name: &str, configs: &[(&str, &str)]) {
    let configs = configs.iter().map(|(key, value)| AlterableConfig {
        name: (*key).into(),
        config_operation: 0,
        value: Some((*value).into()),
    });
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type,
            resource_name: name.into(),
            configs: configs.collect(),
        }],
        validate_only: false,
    };
    let response = client.ask(&request, 1);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

/// Joins and leaves the group, so that its state is initialized. One of `ports` is the coordinator's.
pub(crate) fn initialize(ports: &[u16]) {
    let clients: Vec<_> = ports.iter().map(|port| Client::connect(*port)).collect();
    let find = protocol::messages::find_coordinator::FindCoordinatorRequest {
        coordinator_keys: vec!["g".into()],
        ..Default::default()
    };
    let port = eventually(|| {
        Some(clients[0].ask(&find, 6).coordinators.remove(0)).filter(|found| found.error_code == 0)
    })
    .port;
    let coordinator = &clients[ports
        .iter()
        .position(|known| i32::from(*known) == port)
        .unwrap_or(0)];
    let mut request = ShareGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "founder".into(),
        subscribed_topic_names: Some(vec!["jobs".into()]),
        ..ShareGroupHeartbeatRequest::default()
    };
    eventually(|| {
        let response = coordinator.ask(&request, 1);
        if response.error_code == 0 {
            request.member_epoch = response.member_epoch;
        }
        response
            .assignment
            .filter(|assignment| !assignment.topic_partitions.is_empty())
    });
    request.member_epoch = -1;
    assert_eq!(coordinator.ask(&request, 1).error_code, 0);
}

/// Appends a batch to `jobs`, and returns the error code.
pub(crate) fn append(client: &Client, batch: BatchBuilder, transactional_id: Option<Str>) -> i16 {
    let records = Some(batch.build().expect("builds").bytes.into());
    let request = ProduceRequest {
        transactional_id,
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: "jobs".into(),
            partition_data: vec![PartitionProduceData { index: 0, records }],
            ..TopicProduceData::default()
        }],
    };
    client.ask(&request, 12).responses[0].partition_responses[0].error_code
}

/// The records of partition 0 with their timestamps, once there are `count` of them.
pub(crate) fn await_records(client: &Client, topic: &str, count: usize) -> Vec<(i64, Record)> {
    let request = FetchRequest {
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: topic.into(),
            partitions: vec![FetchPartition {
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    eventually(|| {
        let bytes = client.ask(&request, 12).responses[0].partitions[0]
            .records
            .as_ref()?
            .to_bytes();
        let mut read = Vec::new();
        for batch in split_batches(bytes).map(Result::unwrap) {
            let records = batch.records(1 << 20).expect("records").map(Result::unwrap);
            read.extend(
                records.map(|record| (batch.header.timestamp_at(record.timestamp_delta), record)),
            );
        }
        (read.len() >= count).then_some(read)
    })
}

/// A share session on a connection of its own.
pub(crate) struct Member {
    client: Client,
    id: Str,
    topic_id: Uuid,
    epoch: i32,
}

impl Member {
    pub(crate) fn connect(port: u16, id: &str) -> Self {
        let client = Client::connect(port);
        let topic_id = client.metadata("jobs", false).topics[0].topic_id;
        Self {
            client,
            id: id.into(),
            topic_id,
            epoch: 0,
        }
    }

    /// Fetches at most `max_records`, and returns the whole response.
    pub(crate) fn request(&mut self, max_records: i32, max_wait_ms: i32) -> ShareFetchResponse {
        let request = ShareFetchRequest {
            group_id: Some("g".into()),
            member_id: Some(self.id.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records,
            batch_size: max_records,
            share_acquire_mode: 1,
            topics: vec![share_fetch::FetchTopic {
                topic_id: self.topic_id,
                partitions: vec![share_fetch::FetchPartition::default()],
            }],
            ..ShareFetchRequest::default()
        };
        let response = self.client.ask(&request, 2);
        self.epoch += i32::from(response.error_code == 0);
        response
    }

    /// Fetches, and checks that the response has a batch for every acquired offset.
    #[track_caller]
    pub(crate) fn poll(&mut self, max_records: i32, max_wait_ms: i32) -> Acquired {
        let response = self.request(max_records, max_wait_ms);
        assert_eq!(response.error_code, 0, "{response:?}");
        let Some(partition) = response.responses.first().map(|topic| &topic.partitions[0]) else {
            return Vec::new();
        };
        assert_eq!(partition.error_code, 0, "{partition:?}");
        let batches: Vec<_> = split_batches(partition.records.to_bytes())
            .map(|batch| batch.expect("whole").header)
            .collect();
        let ranges = partition.acquired_records.iter();
        for offset in ranges
            .clone()
            .flat_map(|range| range.first_offset..=range.last_offset)
        {
            let holders = batches
                .iter()
                .filter(|batch| (batch.base_offset..=batch.last_offset()).contains(&offset));
            assert_eq!(holders.count(), 1, "offset {offset}");
        }
        ranges
            .map(|range| (range.first_offset, range.last_offset, range.delivery_count))
            .collect()
    }

    /// Waits for records.
    #[track_caller]
    pub(crate) fn take(&mut self, max_records: i32) -> Acquired {
        self.poll(max_records, 20_000)
    }

    /// Acknowledges a range, and returns the partition's error code.
    pub(crate) fn try_acknowledge(&mut self, first_offset: i64, last_offset: i64, kind: i8) -> i16 {
        let batch = share_acknowledge::AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types: vec![kind],
        };
        let request = ShareAcknowledgeRequest {
            group_id: Some("g".into()),
            member_id: Some(self.id.clone()),
            share_session_epoch: self.epoch,
            is_renew_ack: false,
            topics: vec![AcknowledgeTopic {
                topic_id: self.topic_id,
                partitions: vec![AcknowledgePartition {
                    partition_index: 0,
                    acknowledgement_batches: vec![batch],
                }],
            }],
        };
        self.epoch += 1;
        let response = self.client.ask(&request, 2);
        assert_eq!(response.error_code, 0, "{response:?}");
        response.responses[0].partitions[0].error_code
    }

    #[track_caller]
    pub(crate) fn acknowledge(&mut self, first_offset: i64, last_offset: i64, kind: i8) {
        assert_eq!(self.try_acknowledge(first_offset, last_offset, kind), 0);
    }
}
