//! The producers and consumers of the damage search. Any request may fail; the ledger checks those that succeed.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::NewOffset;
use client::producer::Record;
use client::{
    Admin, IsolationLevel, OffsetSpec, ProducerConfig, TransactionConfig, TransactionalProducer,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::records::{BatchBuilder, Compression};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::{sleep, timeout};
use tracing::info;
use types::{Clock as _, Offset, SystemClock, TopicPartition};

use super::ledger::PartitionLedger;
use super::segments::{RecordContent, numbered_value, records_of};
use crate::cluster::SimCluster;
use crate::consumer_fetches::{FETCH_VERSION, ForeignConsumer, batches_of, is_closing_marker};
use crate::raw_requests::{PRODUCE_VERSION, request_once};
use crate::violation::check;

const REQUEST_TIMEOUT: Duration = Duration::from_millis(1500);
const MARKER_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Makes requests that may fail or hang, because brokers are down or damaged.
pub(super) async fn attempt<T>(
    action: &str,
    requests: impl Future<Output = Result<T>>,
) -> Option<T> {
    let outcome = timeout(REQUEST_TIMEOUT, Box::pin(requests)).await;
    let outcome = outcome.unwrap_or_else(|elapsed| Err(elapsed.into()));
    outcome
        .inspect_err(|error| info!("{action} has failed: {error:#}"))
        .ok()
}

/// Most keys recur, so that compaction leaves gaps.
pub(super) fn draw_key(random: &mut StdRng) -> String {
    let key_count = if random.random_bool(0.6) { 1 } else { 1000 };
    format!("key-{}", random.random_range(0..key_count))
}

/// The requests for one partition.
pub(super) struct PartitionClient<'a> {
    pub(super) cluster: &'a SimCluster,
    pub(super) admin: &'a Admin,
    pub(super) ledger: &'a mut PartitionLedger,
}

impl PartitionClient<'_> {
    /// Sends one batch without retries. With `acks=1`, the response commits nothing.
    pub(super) async fn produce(&mut self, leader: i32, keys: &[String], acks: i16) -> Result<()> {
        let numbers: Vec<_> = keys.iter().map(|key| self.ledger.on_send(key)).collect();
        let mut batch = BatchBuilder::new(Compression::None);
        for (key, &number) in keys.iter().zip(&numbers) {
            let (now_ms, value) = (SystemClock::default().wall_ms(), numbered_value(number));
            batch.append(now_ms, Some(key.as_bytes()), Some(value.as_bytes()), &[])?;
        }
        let records = Some(batch.build()?.bytes.into());
        let request = ProduceRequest {
            transactional_id: None,
            acks,
            timeout_ms: 1000,
            topic_data: vec![TopicProduceData {
                name: self.ledger.plan.name.into(),
                partition_data: vec![PartitionProduceData { index: 0, records }],
                ..TopicProduceData::default()
            }],
        };
        let response = request_once(self.admin, leader, &request, PRODUCE_VERSION).await?;
        let result = response
            .responses
            .iter()
            .find_map(|it| it.partition_responses.first());
        let result = result.context("the response is empty")?;
        ensure!(result.error_code == 0, "error code {}", result.error_code);
        if acks == -1 {
            for (number, offset) in numbers.into_iter().zip(result.base_offset..) {
                self.ledger.on_acknowledged(number, offset);
            }
        }
        Ok(())
    }

    /// Runs a transaction with a batch for each key, and reads its marker.
    pub(super) async fn transact(
        &mut self,
        leader: i32,
        keys: &[String],
        is_commit: bool,
    ) -> Result<()> {
        let mut config = TransactionConfig::new("writer");
        config.timeout = REQUEST_TIMEOUT;
        let client = self.admin.client().clone();
        let mut producer =
            TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
        producer.begin()?;
        let mut numbers = Vec::new();
        for key in keys {
            let number = self.ledger.on_send(key);
            let record = Record {
                topic: self.ledger.plan.name.into(),
                partition: Some(0),
                value: Some(numbered_value(number).into()),
                ..Record::default()
            };
            let offset = producer.send(&record).await?.wait().await?.offset;
            self.ledger.on_acknowledged(number, offset);
            numbers.push(number);
        }
        if is_commit {
            producer.commit().await?;
        } else {
            producer.abort().await?;
        }
        let end = self.ledger.end_offset();
        while self
            .read(leader, end, IsolationLevel::ReadUncommitted)
            .await?
            == end
        {
            sleep(MARKER_POLL_INTERVAL).await;
        }
        self.ledger.on_transaction_end(&numbers, is_commit);
        Ok(())
    }

    /// Commits a record's number as the offset of the group `key`. Returns that number.
    pub(super) async fn commit_offset(
        &mut self,
        key: &str,
        partition: TopicPartition,
    ) -> Result<u32> {
        let number = self.ledger.on_send(key);
        let offset = NewOffset {
            metadata: numbered_value(number),
            ..Offset::from(number).into()
        };
        let results = self
            .admin
            .alter_offsets(key, &[(partition, offset)])
            .await?;
        results.into_values().collect::<Result<(), _>>()?;
        Ok(number)
    }

    /// Checks that the coordinator returns each group's last commit.
    pub(super) async fn fetch_offsets(&self) -> Result<()> {
        let latest = self.ledger.latest_by_key();
        let groups: Vec<_> = latest.iter().map(|(_, group)| (&**group, None)).collect();
        let mut results = self.admin.committed_offsets(&groups).await?;
        for (number, group) in &latest {
            let offsets = results
                .remove(group)
                .context("the response lacks a group")??;
            let offset = offsets
                .into_values()
                .next()
                .transpose()?
                .map(|it| it.offset);
            check!(
                "skipped-record",
                offset == Some(Offset::from(*number)),
                "{group} has the offset {offset:?}, although {number} was committed"
            );
        }
        Ok(())
    }

    /// Where a new consumer begins.
    pub(super) async fn earliest_offset(&self, leader: i32) -> Result<Offset> {
        let asked = [(self.ledger.partition(), OffsetSpec::Earliest)];
        let isolation = IsolationLevel::ReadUncommitted;
        let listed = self
            .admin
            .list_offsets_once(leader, &asked, isolation)
            .await?;
        let start = listed
            .into_values()
            .next()
            .context("the response is empty")??;
        self.ledger.on_skip(leader, 0..start.offset);
        Ok(start.offset)
    }

    /// Reads until the broker has no further records or fails. Returns the consumer's position.
    pub(super) async fn read_to_end(
        &mut self,
        broker: i32,
        mut position: Offset,
        isolation: IsolationLevel,
    ) -> Offset {
        while let Some(next) = attempt("a fetch", self.read(broker, position, isolation)).await
            && next > position
        {
            position = next;
        }
        position
    }

    /// Processes one response as Kafka's consumer does, and returns the next position.
    async fn read(
        &mut self,
        broker: i32,
        mut position: Offset,
        isolation: IsolationLevel,
    ) -> Result<Offset> {
        let (topic, partition) = (self.ledger.plan.name, self.ledger.partition());
        let consumer =
            ForeignConsumer::connect(self.cluster, broker, FETCH_VERSION, isolation).await?;
        let mut response = consumer.fetch(&partition, position, 1 << 20).await?;
        let mut pending_aborts = response.aborted_transactions.take().unwrap_or_default();
        let mut aborting = BTreeSet::new();
        for batch in batches_of(&response) {
            let header = batch.header;
            check!(
                "R10",
                batch.check_crc().is_ok(),
                "broker {broker} serves a corrupt batch at offset {position} of {topic}"
            );
            let begun = pending_aborts.extract_if(.., |it| it.first_offset <= header.last_offset());
            aborting.extend(begun.map(|abort| abort.producer_id));
            let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id.0);
            let is_visible = (isolation == IsolationLevel::ReadCommitted).then_some(!is_aborted);
            for record in records_of(topic, &batch) {
                if let RecordContent::Marker {
                    producer_id,
                    is_commit: false,
                } = record.content
                {
                    aborting.remove(&producer_id);
                }
                if record.offset >= position && !is_closing_marker(&header) {
                    self.ledger.on_skip(broker, position..record.offset);
                    self.ledger.on_read(broker, record, is_visible);
                    position = record.offset + 1;
                }
            }
            self.ledger.on_skip(broker, position..header.next_offset());
            position = position.max(header.next_offset());
        }
        Ok(position)
    }
}
