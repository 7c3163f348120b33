//! `kafka-transactions`.

use std::ffi::OsString;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use client::Admin;
use client::admin::{ActiveProducer, TransactionFilter};
use inspect::transactions::{OpenTransactionSearch, abort_in};
use types::{Clock as _, Offset, ProducerIdAndEpoch, SystemClock, TopicPartition};

use super::cluster::CompatConnectionArgs;
use super::{columns, options};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;
use crate::partial::{self, MissingBrokerData};
use crate::topics;

/// Inspect transactions and producers, and abort hanging transactions.
#[derive(Debug, Parser)]
#[command(name = "kafka-transactions")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List transactions
    List(List),
    /// Show the latest transaction of a transactional ID
    Describe {
        /// The transactional ID
        #[arg(long, value_name = "ID")]
        transactional_id: String,
    },
    /// Show the active producers of a partition
    DescribeProducers {
        #[command(flatten)]
        partition: Partition,
        /// Query the replica on this broker instead of the leader
        #[arg(long, value_name = "ID")]
        broker_id: Option<i32>,
    },
    /// Write an abort marker to a partition, without checking that the transaction is hanging
    Abort(Abort),
    /// Find hanging transactions, which no coordinator will complete
    FindHanging(FindHanging),
    /// Fence the producer of a transactional ID, and abort its open transaction
    #[command(name = "forceTerminateTransaction")]
    ForceTerminate {
        /// The transactional ID
        #[arg(long = "transactionalId", value_name = "ID")]
        transactional_id: String,
    },
}

#[derive(Debug, Args)]
struct List {
    /// List only transactional IDs whose latest transaction began more than this many milliseconds
    /// ago
    #[arg(long, value_name = "MS", allow_negative_numbers = true)]
    duration_filter: Option<i64>,
    /// List only transactional IDs that match this regular expression
    #[arg(long, value_name = "REGEX")]
    transactional_id_pattern: Option<String>,
}

#[derive(Debug, Args)]
struct Partition {
    /// The topic
    #[arg(long)]
    topic: String,
    /// The partition
    #[arg(long, value_name = "N")]
    partition: i32,
}

#[derive(Debug, Args)]
struct Abort {
    #[command(flatten)]
    place: Partition,
    /// The transaction's first offset
    #[arg(long, value_name = "OFFSET", required_unless_present_all = ["producer_id", "producer_epoch", "coordinator_epoch"])]
    start_offset: Option<Offset>,
    /// The producer ID; use it with both epochs instead of --start-offset
    #[arg(long, value_name = "ID")]
    producer_id: Option<i64>,
    /// The producer epoch
    #[arg(long, value_name = "N")]
    producer_epoch: Option<i16>,
    /// The coordinator epoch of the producer's last transaction marker
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    coordinator_epoch: Option<i32>,
}

#[derive(Debug, Args)]
struct FindHanging {
    /// Search the replicas of this broker
    #[arg(long, value_name = "ID", required_unless_present = "topic")]
    broker_id: Option<i32>,
    /// Report only transactions whose last record is older than this many minutes
    #[arg(long, value_name = "MINUTES", default_value_t = 15)]
    max_transaction_timeout: u32,
    /// Search this topic
    #[arg(long)]
    topic: Option<String>,
    /// Search this partition of the topic
    #[arg(long, value_name = "N", requires = "topic")]
    partition: Option<i32>,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let Options { cluster, command } = options::parse_plain(words)?;
    cluster.work(async |admin| match command {
        Command::List(options) => list(admin, options).await,
        Command::Describe { transactional_id } => describe(admin, &transactional_id).await,
        Command::DescribeProducers {
            partition,
            broker_id,
        } => print_producers(&producers(admin, &partition.key(), broker_id).await?),
        Command::Abort(options) => abort(admin, &options).await,
        Command::FindHanging(options) => find_hanging(admin, &options).await,
        Command::ForceTerminate { transactional_id } => {
            Ok(admin.fence_producer(&transactional_id).await.map(drop)?)
        }
    })
}

impl Partition {
    fn key(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }
}

async fn list(admin: &Admin, options: List) -> Result {
    let mut filter = TransactionFilter::default();
    let ms = options
        .duration_filter
        .and_then(|ms| u64::try_from(ms).ok());
    filter.older_than = ms.map(Duration::from_millis);
    filter.pattern = options.transactional_id_pattern;
    let listing = partial::reader(admin).list_transactions(&filter).await?;
    partial::warn_of_unlisted_transactions(admin).await;
    let rows = listing.transactions.into_iter().map(|it| {
        let (coordinator, producer) = (it.coordinator.to_string(), it.producer_id.0.to_string());
        vec![it.transactional_id, coordinator, producer, it.state]
    });
    print(
        "TransactionalId Coordinator ProducerId TransactionState",
        rows,
    )?;
    partial::finish(MissingBrokerData::all("transactions", &listing.failed))
}

async fn describe(admin: &Admin, id: &str) -> Result {
    let described = admin.describe_transactions(&[id]).await?.remove(id);
    let it = described.ok_or_else(|| CommandFailure::failed(format!("no response for {id}")))??;
    let now_ms = SystemClock::new().wall_ms();
    let partitions: Vec<_> = it.partitions.iter().map(ToString::to_string).collect();
    let row = vec![
        it.coordinator.to_string(),
        it.transactional_id,
        it.producer.id.0.to_string(),
        it.producer.epoch.0.to_string(),
        it.state,
        it.timeout.as_millis().to_string(),
        or_none(it.start_time_ms),
        or_none(it.start_time_ms.map(|ms| now_ms - ms)),
        partitions.join(","),
    ];
    let titles = "CoordinatorId TransactionalId ProducerId ProducerEpoch TransactionState TransactionTimeoutMs \
                  CurrentTransactionStartTimeMs TransactionDurationMs TopicPartitions";
    print(titles, [row])
}

async fn producers(
    admin: &Admin,
    partition: &TopicPartition,
    broker_id: Option<i32>,
) -> Result<Vec<ActiveProducer>> {
    let asked = std::slice::from_ref(partition);
    let mut found = match broker_id {
        Some(node_id) => admin.describe_producers_of(node_id, asked).await?,
        None => admin.describe_producers(asked).await?,
    };
    Ok(found.remove(partition).transpose()?.unwrap_or_default())
}

fn print_producers(producers: &[ActiveProducer]) -> Result {
    let rows = producers.iter().map(|it| {
        vec![
            it.producer.id.0.to_string(),
            it.producer.epoch.0.to_string(),
            it.coordinator_epoch.to_string(),
            it.last_sequence.to_string(),
            it.last_timestamp_ms.to_string(),
            or_none(it.transaction_start_offset),
        ]
    });
    let titles = "ProducerId ProducerEpoch LatestCoordinatorEpoch LastSequence LastTimestamp \
                  CurrentTransactionStartOffset";
    print(titles, rows)
}

async fn abort(admin: &Admin, options: &Abort) -> Result {
    let partition = options.place.key();
    let Some(offset) = options.start_offset else {
        let (id, epoch) = (options.producer_id, options.producer_epoch);
        let producer = ProducerIdAndEpoch::new(id.unwrap_or(-1), epoch.unwrap_or(-1));
        let coordinator_epoch = options.coordinator_epoch.unwrap_or(0).max(0);
        return Ok(admin
            .abort_transaction(&partition, producer, coordinator_epoch)
            .await?);
    };
    let all = producers(admin, &partition, None).await?;
    let found = all
        .iter()
        .find(|it| it.transaction_start_offset == Some(offset));
    let state = found.ok_or_else(|| {
        CommandFailure::failed(format!(
            "no open transaction begins at offset {offset} of {partition}"
        ))
    })?;
    Ok(abort_in(admin, &partition, state).await?)
}

async fn find_hanging(admin: &Admin, options: &FindHanging) -> Result {
    let all = match &options.topic {
        Some(name) => vec![topics::find(admin.client(), name).await?],
        None => Vec::from_iter(admin.client().all_topics().await?.topics.values().cloned()),
    };
    let mut partitions = Vec::new();
    for topic in &all {
        let wanted =
            topics::partitions(topic, options.partition.as_ref().map(std::slice::from_ref))?;
        let is_there = |index: &i32| {
            let replicas = topic.partition(*index).map_or(&[][..], |it| &it.replicas);
            options.broker_id.is_none_or(|id| replicas.contains(&id))
        };
        let wanted = wanted.into_iter().filter(is_there);
        partitions.extend(wanted.map(|index| TopicPartition::new(&*topic.name, index)));
    }
    let (minutes, now_ms) = (
        options.max_transaction_timeout,
        SystemClock::new().wall_ms(),
    );
    let search = OpenTransactionSearch {
        partitions: &partitions,
        node_id: options.broker_id,
        timeout_max: Duration::from_secs(u64::from(minutes) * 60),
        now_ms,
    };
    let mut found = search.run(admin).await?;
    if let Some(error) = found.failed.pop() {
        return Err(error.into());
    }
    let age_ms = |state: &ActiveProducer| now_ms.saturating_sub(state.last_timestamp_ms);
    found
        .all
        .retain(|it| age_ms(&it.state) > i64::from(minutes) * 60_000);
    let rows = found.all.iter().filter(|it| it.is_hanging()).map(|it| {
        vec![
            it.partition.topic.to_string(),
            it.partition.partition.to_string(),
            it.state.producer.id.0.to_string(),
            it.state.producer.epoch.0.to_string(),
            it.state.coordinator_epoch.to_string(),
            or_none(it.state.transaction_start_offset),
            it.state.last_timestamp_ms.to_string(),
            (age_ms(&it.state) / 60_000).to_string(),
        ]
    });
    let titles = "Topic Partition ProducerId ProducerEpoch CoordinatorEpoch StartOffset LastTimestamp Duration(min)";
    print(titles, rows)?;
    let unknown = found.unknown_summary();
    unknown.map_or(Ok(()), |summary| Err(CommandFailure::failed(summary)))
}

fn or_none(number: Option<i64>) -> String {
    number.map_or("None".to_owned(), |it| it.to_string())
}

fn print(titles: &str, rows: impl IntoIterator<Item = Vec<String>>) -> Result {
    let titles = titles.split(' ').map(str::to_owned).collect();
    let rows: Vec<Vec<String>> = std::iter::once(titles).chain(rows).collect();
    print_text(&columns::with_tabs(&rows))
}
