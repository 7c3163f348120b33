//! `kafka-producer-perf-test`: the load of `kcli perf produce` with Kafka's options and output.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::{ArgGroup, Parser, ValueEnum, value_parser};
use client::producer::Record;
use client::{Producer, TransactionConfig, TransactionalProducer};
use hdrhistogram::Histogram;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use regex::Regex;
use tokio::time::Instant;

use super::{client_settings, cluster, options};
use crate::cmd::perf::load::{self, LoadProducer, SentRecord};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::print_text;
use crate::session::with_context;
use crate::text_file::{self, NonUnicodePolicy};

const TRANSACTIONAL_ID: &str = "transactional.id";
const TRANSACTION_TIMEOUT: &str = "transaction.timeout.ms";
const TRANSACTION_DURATION_MS: u64 = 3000;
/// Values are slices of this many random letters, so that a batch rarely has the same bytes twice.
const LETTER_POOL_BYTES: usize = 4 << 20;
/// The lowest rate, in records per second.
const THROUGHPUT_MIN: f64 = 1e-6;

/// Produce records, and measure throughput and latency.
#[derive(Debug, Parser)]
#[command(name = "kafka-producer-perf-test", infer_long_args = true)]
#[command(group = ArgGroup::new("payload").required(true).args(["record_size", "payload_file", "payload_monotonic"]))]
struct Options {
    /// The bootstrap servers; overrides bootstrap.servers
    #[arg(long, value_name = "HOST:PORT")]
    bootstrap_server: Option<String>,
    /// A properties file with producer configs
    #[arg(long, visible_alias = "producer.config", value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Producer configs, separated by spaces
    #[arg(long, visible_alias = "producer-props", value_name = "KEY=VALUE", num_args = 1..)]
    command_property: Vec<String>,
    /// The topic
    #[arg(long)]
    topic: String,
    /// The number of records
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    num_records: u64,
    /// At most this many records per second; -1 for no limit
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    throughput: f64,
    /// The record size in bytes; the values are random letters
    #[arg(long, value_name = "BYTES", value_parser = value_parser!(u32).range(1..=i64::from(i32::MAX)))]
    record_size: Option<u32>,
    /// Send randomly chosen lines of this file
    #[arg(long, value_name = "FILE")]
    payload_file: Option<PathBuf>,
    /// A regular expression that separates the payloads in the file
    #[arg(long, value_name = "RE", default_value = "\\n")]
    payload_delimiter: String,
    /// Send the numbers 0, 1, 2 and so on
    #[arg(long)]
    payload_monotonic: bool,
    /// How keys are chosen
    #[arg(long, value_enum, default_value = "none")]
    key_distribution: KeyDistribution,
    /// The size of the key range; keys are the numbers below it
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    record_key_range: Option<u64>,
    /// The seed of random keys and payloads
    #[arg(
        long,
        value_name = "N",
        default_value_t = 0,
        allow_negative_numbers = true
    )]
    random_seed: i64,
    /// The number of warm-up records, which a second summary excludes
    #[arg(long, value_name = "N", default_value_t = 0)]
    warmup_records: u64,
    /// The time between progress lines
    #[arg(long, value_name = "MS", default_value_t = 5000, value_parser = value_parser!(u64).range(1..))]
    reporting_interval: u64,
    /// Produce in transactions with this id
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    /// Produce in transactions, and commit each after this time [default: 3000]
    #[arg(long, value_name = "MS", value_parser = value_parser!(u64).range(1..))]
    transaction_duration_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum KeyDistribution {
    /// Records have no key.
    None,
    /// Round robin.
    Range,
    /// At random.
    Random,
}

/// The values that records get.
#[derive(Debug)]
enum PayloadSource {
    Letters { pool: Bytes, size: usize },
    File(Vec<Bytes>),
    Monotonic,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse_plain(words)?;
    options.check()?;
    let mut properties = client_settings::of_file(options.command_config.as_deref())?;
    properties.extend(options.command_property.iter().cloned());
    if options.bootstrap_server.is_none() && property(&properties, "bootstrap.servers").is_none() {
        return Err(CommandFailure::usage(
            "no cluster specified: add --bootstrap-server, or set bootstrap.servers",
        ));
    }
    let transactions = options.transactions(&properties)?;
    let global = options.global_args()?;
    let mut random = StdRng::seed_from_u64(options.random_seed.cast_unsigned());
    let payloads = options.payloads(&mut random)?;
    with_context(&global, async |context| {
        context.require_unprotected("kafka-producer-perf-test")?;
        let mut producer = Box::pin(options.producer(transactions, context)).await?;
        let topic = Arc::<str>::from(options.topic.as_str());
        let records = (0..options.num_records).map(|index| Record {
            topic: Arc::clone(&topic),
            key: options.key(index, &mut random),
            value: Some(payloads.value(index, &mut random)),
            ..Record::default()
        });
        options.measure(&mut producer, records).await?;
        producer.close().await;
        Ok(())
    })
}

/// The last value of a key among `KEY=VALUE` pairs.
fn property<'a>(pairs: &'a [String], key: &str) -> Option<&'a str> {
    pairs
        .iter()
        .rev()
        .find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))
}

impl Options {
    fn check(&self) -> Result {
        let problem = if self.warmup_records >= self.num_records {
            "--warmup-records must be less than --num-records"
        } else if (self.key_distribution == KeyDistribution::None)
            == self.record_key_range.is_some()
        {
            "--record-key-range and --key-distribution range or random require each other"
        } else if self.throughput.is_nan() || (0.0..THROUGHPUT_MIN).contains(&self.throughput) {
            "--throughput must be positive, or -1 for no limit"
        } else {
            return Ok(());
        };
        Err(CommandFailure::usage(problem))
    }

    /// The global options of kcli that configure the same client.
    fn global_args(&self) -> Result<GlobalArgs> {
        let mut typed = vec!["allow.auto.create.topics=true".to_owned()];
        let is_for_client = |pair: &&String| {
            !matches!(
                pair.split_once('='),
                Some((TRANSACTIONAL_ID | TRANSACTION_TIMEOUT, _))
            )
        };
        typed.extend(self.command_property.iter().filter(is_for_client).cloned());
        let servers = [("bootstrap.servers", self.bootstrap_server.clone())];
        client_settings::global_args(None, self.command_config.clone(), &typed, &servers)
    }

    fn transactions(&self, properties: &[String]) -> Result<Option<TransactionConfig>> {
        let named = self
            .transactional_id
            .as_deref()
            .or_else(|| property(properties, TRANSACTIONAL_ID));
        let generated = || {
            let id = format!("performance-producer-{:016x}", rand::random::<u64>());
            self.transaction_duration_ms.map(|_| id)
        };
        let Some(id) = named.map(str::to_owned).or_else(generated) else {
            return Ok(None);
        };
        let mut config = TransactionConfig::new(id);
        if let Some(text) = property(properties, TRANSACTION_TIMEOUT) {
            let invalid =
                |error| CommandFailure::usage(format!("{TRANSACTION_TIMEOUT}={text}: {error}"));
            config.timeout = Duration::from_millis(text.trim().parse::<u64>().map_err(invalid)?);
        }
        Ok(Some(config))
    }

    async fn producer(
        &self,
        transactions: Option<TransactionConfig>,
        context: &CommandContext,
    ) -> Result<LoadProducer> {
        let config = context.settings.producer.clone();
        let client = cluster::admin(context, config.block_max)
            .await?
            .client()
            .clone();
        let Some(transactions) = transactions else {
            let producer = Producer::new(client, config)?;
            producer.learn(&self.topic).await?;
            return Ok(LoadProducer::Plain(producer));
        };
        let producer = TransactionalProducer::init(client, config, transactions).await?;
        producer.learn(&self.topic).await?;
        Ok(LoadProducer::Transactional {
            producer: Box::new(producer),
            duration: Duration::from_millis(
                self.transaction_duration_ms
                    .unwrap_or(TRANSACTION_DURATION_MS),
            ),
            begun: None,
        })
    }

    fn payloads(&self, random: &mut StdRng) -> Result<PayloadSource> {
        if let Some(path) = &self.payload_file {
            return read_payloads(path, &self.payload_delimiter).map(PayloadSource::File);
        }
        let Some(size) = self.record_size.map(|size| size as usize) else {
            return Ok(PayloadSource::Monotonic);
        };
        let total = usize::try_from(self.num_records)
            .map_or(usize::MAX, |count| count.saturating_mul(size));
        let letters =
            (0..size + total.min(LETTER_POOL_BYTES)).map(|_| random.random_range(b'A'..=b'Z'));
        Ok(PayloadSource::Letters {
            pool: letters.collect(),
            size,
        })
    }

    fn key(&self, index: u64, random: &mut StdRng) -> Option<Bytes> {
        let range = self.record_key_range?;
        let key = match self.key_distribution {
            KeyDistribution::Random => random.random_range(0..range),
            KeyDistribution::Range | KeyDistribution::None => index % range,
        };
        Some(key.to_string().into())
    }

    async fn measure(
        &self,
        producer: &mut LoadProducer,
        records: impl Iterator<Item = Record>,
    ) -> Result {
        let warmup = self.warmup_records;
        if warmup > 0 {
            print_text(&format!(
                "Warmup first {warmup} records. Steady state results will print after the complete test summary.\n"
            ))?;
        }
        let (begun, interval) = (
            Instant::now(),
            Duration::from_millis(self.reporting_interval),
        );
        let (mut total, mut window, mut steady) =
            (ProducerStats::new(begun), ProducerStats::new(begun), None);
        let count = |sent: SentRecord| {
            let now = Instant::now();
            total.add(sent, now);
            window.add(sent, now);
            if warmup > 0 && sent.index >= warmup {
                steady
                    .get_or_insert_with(|| ProducerStats::new(sent.at))
                    .add(sent, now);
            }
            if now - window.begun >= interval {
                // If standard output is closed, printing the summary reports it.
                drop(print_text(&window.progress(now)));
                window = ProducerStats::new(now);
            }
        };
        let rate = Some(self.throughput).filter(|rate| *rate > 0.0);
        let failed = load::send_all(producer, records, rate, count).await?;
        let now = Instant::now();
        print_text(&total.summary("", now))?;
        if let Some(steady) = steady {
            print_text(&steady.summary(" steady state", now))?;
        }
        if failed > 0 {
            return Err(CommandFailure::failed(format!(
                "{failed} of {} records were not written",
                self.num_records
            )));
        }
        Ok(())
    }
}

fn read_payloads(path: &Path, delimiter: &str) -> Result<Vec<Bytes>> {
    let delimiter = Regex::new(delimiter)
        .map_err(|error| CommandFailure::usage(format!("--payload-delimiter: {error}")))?;
    print_text(&format!(
        "Reading payloads from: {}\n",
        std::path::absolute(path)?.display()
    ))?;
    let text = text_file::read(path, NonUnicodePolicy::Refuse).map_err(CommandFailure::failed)?;
    let mut payloads: Vec<_> = delimiter
        .split(&text)
        .map(|payload| Bytes::from(payload.to_owned()))
        .collect();
    while payloads.pop_if(|payload| payload.is_empty()).is_some() {}
    if payloads.is_empty() {
        return Err(CommandFailure::failed(format!(
            "{}: the file has no payloads",
            path.display()
        )));
    }
    print_text(&format!("Number of records read: {}\n", payloads.len()))?;
    Ok(payloads)
}

impl PayloadSource {
    fn value(&self, index: u64, random: &mut StdRng) -> Bytes {
        match self {
            Self::Letters { pool, size } => {
                let start = random.random_range(0..=pool.len() - size);
                pool.slice(start..start + size)
            }
            Self::File(payloads) => payloads[random.random_range(0..payloads.len())].clone(),
            Self::Monotonic => index.to_string().into(),
        }
    }
}

/// The acknowledged records since an instant.
#[derive(Debug)]
struct ProducerStats {
    begun: Instant,
    bytes: u64,
    latency_us: Histogram<u64>,
}

impl ProducerStats {
    fn new(begun: Instant) -> Self {
        const HOUR_US: u64 = 3_600_000_000;
        Self {
            begun,
            bytes: 0,
            latency_us: Histogram::new_with_max(HOUR_US, 3).expect("the bounds are valid"),
        }
    }

    fn add(&mut self, sent: SentRecord, now: Instant) {
        self.bytes += sent.size_bytes;
        self.latency_us
            .saturating_record(u64::try_from((now - sent.at).as_micros()).unwrap_or(u64::MAX));
    }

    /// Records per second, MiB per second, and the mean and the largest latency in milliseconds.
    fn figures(&self, now: Instant) -> [f64; 4] {
        let seconds = (now - self.begun).as_secs_f64().max(1e-9);
        [
            self.latency_us.len() as f64 / seconds,
            self.bytes as f64 / f64::from(1 << 20) / seconds,
            self.latency_us.mean() / 1000.0,
            self.latency_us.max() as f64 / 1000.0,
        ]
    }

    fn progress(&self, now: Instant) -> String {
        let (count, [rate, mib, mean, max]) = (self.latency_us.len(), self.figures(now));
        format!(
            "{count} records sent, {rate:.1} records/sec ({mib:.2} MB/sec), {mean:.1} ms avg latency, {max:.1} ms max latency.\n"
        )
    }

    fn summary(&self, label: &str, now: Instant) -> String {
        let (count, [rate, mib, mean, max]) = (self.latency_us.len(), self.figures(now));
        let [p50, p95, p99, p999] = [0.5, 0.95, 0.99, 0.999]
            .map(|quantile| self.latency_us.value_at_quantile(quantile) / 1000);
        format!(
            "{count}{label} records sent, {rate:.6} records/sec ({mib:.2} MB/sec), {mean:.2} ms avg latency, \
             {max:.2} ms max latency, {p50} ms 50th, {p95} ms 95th, {p99} ms 99th, {p999} ms 99.9th.\n"
        )
    }
}
