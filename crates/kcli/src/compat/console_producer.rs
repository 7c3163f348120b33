//! `kafka-console-producer`: `kcli produce` with Kafka's options.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Parser;

use super::{client_settings, cluster, options};
use crate::cmd::produce::{self, ProduceArgs, READER_KEYS};
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::note;
use crate::session::{until_interrupted, with_context};

/// The default reader, and its name in Kafka 2 and 3.
const LINE_READERS: [&str; 2] = [
    "org.apache.kafka.tools.LineMessageReader",
    "kafka.tools.ConsoleProducer$LineMessageReader",
];

/// Produce records from standard input, one per line.
#[derive(Debug, Parser)]
#[command(name = "kafka-console-producer")]
struct Options {
    /// The bootstrap servers, separated by commas
    #[arg(long, value_name = "HOST:PORT", required = true)]
    bootstrap_server: String,
    /// The topic to produce to; it is created automatically if the brokers allow that
    #[arg(long, required = true)]
    topic: String,
    /// A properties file with producer configs
    #[arg(long, visible_alias = "producer.config", value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// A producer config; may be repeated
    #[arg(long, visible_alias = "producer-property", value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    /// A reader property: parse.key=true, key.separator=:, parse.headers=true, null.marker=NULL
    #[arg(long, visible_alias = "property", value_name = "KEY=VALUE")]
    reader_property: Vec<String>,
    /// A file with reader properties
    #[arg(long, value_name = "FILE")]
    reader_config: Option<PathBuf>,
    /// The reader class; only Kafka's default line reader is supported
    #[arg(long, value_name = "CLASS")]
    line_reader: Option<String>,
    /// The compression codec: none, gzip, snappy, lz4 or zstd; gzip if no value is given
    #[arg(long, value_name = "CODEC", num_args = 0..=1, default_missing_value = "gzip")]
    compression_codec: Option<String>,
    /// The required acknowledgements (acks): all, 1 or 0
    #[arg(long, value_name = "ACKS")]
    request_required_acks: Option<String>,
    /// The batch size in bytes (batch.size)
    #[arg(
        long,
        visible_alias = "max-partition-memory-bytes",
        value_name = "BYTES"
    )]
    batch_size: Option<String>,
    /// The size of the producer's buffer in bytes (buffer.memory)
    #[arg(long, value_name = "BYTES")]
    max_memory_bytes: Option<String>,
    /// How long to wait for buffer space and topic metadata (max.block.ms)
    #[arg(long, value_name = "MS")]
    max_block_ms: Option<String>,
    /// The request timeout (request.timeout.ms)
    #[arg(long, value_name = "MS")]
    request_timeout_ms: Option<String>,
    /// How long to wait before a retry (retry.backoff.ms)
    #[arg(long, value_name = "MS")]
    retry_backoff_ms: Option<String>,
    /// How often to refresh the metadata (metadata.max.age.ms)
    #[arg(long, value_name = "MS")]
    metadata_expiry_ms: Option<String>,
    /// How long to wait for more records before sending a batch (linger.ms)
    #[arg(long, value_name = "MS")]
    timeout: Option<String>,
    /// Accepted and ignored: records are retried until delivery.timeout.ms expires
    #[arg(long, value_name = "N")]
    message_send_max_retries: Option<String>,
    /// Accepted and ignored
    #[arg(long, value_name = "BYTES")]
    socket_buffer_size: Option<String>,
    /// Send records synchronously, one at a time
    #[arg(long)]
    sync: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let (global, produce) = options.into_args()?;
    with_context(&global, async |context| {
        cluster::admin(context, context.settings.producer.block_max).await?;
        let run = async || produce::run(produce, context).await;
        until_interrupted(run, true, context).await
    })
}

impl Options {
    /// The arguments of `kcli produce` that do the same.
    fn into_args(self) -> Result<(GlobalArgs, ProduceArgs)> {
        if let Some(class) = self
            .line_reader
            .filter(|class| !LINE_READERS.contains(&class.as_str()))
        {
            let failure = CommandFailure::usage(format!(
                "--line-reader {class}: kcli cannot run Java classes"
            ));
            return Err(failure.hint("`kcli produce --json-lines` takes whole records as JSON"));
        }
        if self.message_send_max_retries.is_some() {
            note("note: --message-send-max-retries is ignored: see delivery.timeout.ms");
        }
        let max_in_flight = self.sync.then(|| "1".to_owned());
        let settings = [
            ("allow.auto.create.topics", Some("true".to_owned())),
            ("acks", self.request_required_acks),
            ("compression.type", self.compression_codec),
            ("batch.size", self.batch_size),
            ("buffer.memory", self.max_memory_bytes),
            ("max.block.ms", self.max_block_ms),
            ("request.timeout.ms", self.request_timeout_ms),
            ("retry.backoff.ms", self.retry_backoff_ms),
            ("metadata.max.age.ms", self.metadata_expiry_ms),
            ("linger.ms", self.timeout),
            ("max.in.flight.requests.per.connection", max_in_flight),
        ];
        let mut global = client_settings::global_args(
            Some(self.bootstrap_server),
            self.command_config,
            &self.command_property,
            &settings,
        )?;
        global.quiet = true;
        let mut produce = ProduceArgs::default();
        produce.topic = self.topic;
        produce.properties = client_settings::line_properties(
            "reader-property",
            self.reader_config.as_deref(),
            &self.reader_property,
            READER_KEYS,
        )?;
        Ok((global, produce))
    }
}
