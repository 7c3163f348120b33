//! Fetches as another client library does. The project's own client gets the stored batches instead.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use client::{Admin, IsolationLevel, OffsetSpec};
use net::client::{ClientConnection, ClientConnectionOptions};
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData,
};
use protocol::mirror_batch;
use protocol::records::{Batch, BatchHeader, split_batches};
use tracing::info;
use types::{Offset, TopicPartition};

use crate::cluster::SimCluster;
use crate::raw_requests::request_once;
use crate::topic::only_result;
use crate::violation::check;

/// The last version of `Fetch` that names its topics.
pub(crate) const FETCH_VERSION: i16 = 12;
/// kafka-go delivers markers to the application.
pub(crate) const KAFKA_GO_VERSION: i16 = 10;
const FETCH_BYTES: i32 = 1 << 20;

/// A connection that names no client software.
pub(crate) struct ForeignConsumer {
    connection: ClientConnection,
    broker: i32,
    version: i16,
    isolation: IsolationLevel,
}

impl ForeignConsumer {
    pub(crate) async fn connect(
        cluster: &SimCluster,
        broker: i32,
        version: i16,
        isolation: IsolationLevel,
    ) -> Result<Self> {
        let (address, options) = (cluster.address(broker), ClientConnectionOptions::default());
        Ok(Self {
            connection: ClientConnection::connect(&address.host, address.port, options).await?,
            broker,
            version,
            isolation,
        })
    }

    /// Sends one fetch, and checks that Kafka could have sent its response.
    pub(crate) async fn fetch(
        &self,
        partition: &TopicPartition,
        offset: Offset,
        max_bytes: i32,
    ) -> Result<PartitionData> {
        let request = request(partition, offset, max_bytes, self.isolation);
        let response = self.connection.request(&request, self.version).await?;
        let broker = self.broker;
        let data = only_partition(response)
            .with_context(|| format!("broker {broker} at offset {offset} of {partition}"))?;
        for Batch { header, .. } in batches_of(&data) {
            check!(
                "log-shape",
                header.record_count > 0,
                "broker {broker} serves an empty batch of {partition}: {header:?}"
            );
        }
        Ok(data)
    }
}

/// Whether the broker has made the batch up, so that the consumer passes a gap at the end of the log.
pub(crate) fn is_closing_marker(header: &BatchHeader) -> bool {
    header.is_control() && header.producer_id.0 == i64::MAX
}

/// Checks each partition of the applications' topics that can be read now.
pub(crate) async fn check_logs(cluster: &SimCluster) -> Result<()> {
    let admin = cluster.admin().await?;
    let metadata = admin.client().all_topics().await?;
    for topic in (metadata.topics.values()).filter(|topic| !topic.name.starts_with("__")) {
        for led in topic.partitions.iter().filter(|it| it.leader >= 0) {
            let partition = TopicPartition::new(&*topic.name, led.index);
            let version = [FETCH_VERSION, KAFKA_GO_VERSION][rand::random_range(0..2)];
            let checked = check_log(cluster, &admin, led.leader, &partition, version);
            if let Err(error) = Box::pin(checked).await {
                info!("{partition} cannot be read: {error:#}");
            }
        }
    }
    Ok(())
}

/// Checks that a consumer gets all records of the stored log and reaches its end.
pub(crate) async fn check_log(
    cluster: &SimCluster,
    admin: &Admin,
    leader: i32,
    partition: &TopicPartition,
    version: i16,
) -> Result<()> {
    let isolation = IsolationLevel::ReadUncommitted;
    let asked = [(partition.clone(), OffsetSpec::Earliest)];
    let listed = admin.list_offsets_once(leader, &asked, isolation).await?;
    let start = only_result(listed.into_iter().collect())?.offset;
    let fetch_stored = async |offset| {
        let request = request(partition, offset, FETCH_BYTES, isolation);
        only_partition(request_once(admin, leader, &request, FETCH_VERSION).await?)
    };
    let consumer = ForeignConsumer::connect(cluster, leader, version, isolation).await?;
    let max_bytes = if rand::random() { 500 } else { FETCH_BYTES };
    let fetch = async |offset| consumer.fetch(partition, offset, max_bytes).await;

    let (before, _) = read(start, fetch_stored).await?;
    let (served, is_at_end) = read(start, fetch).await?;
    let (after, _) = read(start, fetch_stored).await?;
    // The log may grow, and be compacted meanwhile.
    let lasting = before
        .iter()
        .filter(|(last, it)| after.get(last) == Some(it));
    for (last_offset, stored) in lasting {
        let found = served.get(last_offset);
        check!(
            "skipped-record",
            stored.record_count == 0 || found.is_some_and(|it| !is_closing_marker(it)),
            "a consumer of {partition} gets {found:?} instead of {stored:?}"
        );
        let is_marker_expected = stored.record_count > 0 || mirror_batch::replaces_marker(stored);
        check!(
            "log-shape",
            version != KAFKA_GO_VERSION || found.is_none() || is_marker_expected,
            "kafka-go delivers a marker in place of {stored:?} of {partition}"
        );
    }
    check!(
        "log-shape",
        is_at_end,
        "a consumer of {partition} stays below the high watermark, after {:?}",
        served.last_key_value()
    );
    Ok(())
}

/// Returns the batches by their last offsets, and whether they reach the high watermark.
async fn read(
    mut offset: Offset,
    fetch: impl AsyncFn(Offset) -> Result<PartitionData>,
) -> Result<(BTreeMap<Offset, BatchHeader>, bool)> {
    let mut headers = BTreeMap::new();
    loop {
        let (data, from) = (fetch(offset).await?, offset);
        for Batch { header, .. } in batches_of(&data) {
            headers.insert(header.last_offset(), header);
            offset = header.next_offset();
        }
        if offset == from || offset >= data.high_watermark {
            return Ok((headers, offset >= data.high_watermark));
        }
    }
}

fn request(
    partition: &TopicPartition,
    offset: Offset,
    max_bytes: i32,
    isolation: IsolationLevel,
) -> FetchRequest {
    FetchRequest {
        isolation_level: (isolation == IsolationLevel::ReadCommitted).into(),
        topics: vec![FetchTopic {
            topic: (&*partition.topic).into(),
            partitions: vec![FetchPartition {
                partition: partition.partition,
                fetch_offset: offset,
                partition_max_bytes: max_bytes,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

fn only_partition(response: FetchResponse) -> Result<PartitionData> {
    let mut topics = response.responses.into_iter();
    let data = topics.find_map(|mut topic| topic.partitions.pop());
    let data = data.context("the response is empty")?;
    ensure!(data.error_code == 0, "error code {}", data.error_code);
    Ok(data)
}

pub(crate) fn batches_of(data: &PartitionData) -> impl Iterator<Item = Batch> + use<> {
    let bytes = data.records.as_ref().map(protocol::RecordSet::to_bytes);
    split_batches(bytes.unwrap_or_default()).map_while(Result::ok)
}
