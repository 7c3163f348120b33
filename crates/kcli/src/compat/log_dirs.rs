//! `kafka-log-dirs`.

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::Parser;
use client::admin::LogDir;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::cluster::CompatConnectionArgs;
use super::options;
use crate::cmd::partition::throttle;
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;
use crate::partial::{self, MissingBrokerData};

/// The class that Kafka's tool prints for an offline directory.
const STORAGE_EXCEPTION: &str = "org.apache.kafka.common.errors.KafkaStorageException";

/// Show the log directories of brokers and the size of each replica, as JSON.
#[derive(Debug, Parser)]
#[command(name = "kafka-log-dirs")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    /// Describe the log directories
    #[arg(long, required = true)]
    describe: bool,
    /// Only these topics, separated by commas
    #[arg(long, value_name = "TOPICS", default_value = "")]
    topic_list: String,
    /// Only the brokers with these ids, separated by commas
    #[arg(long, value_name = "IDS", default_value = "")]
    broker_list: String,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let topics: BTreeSet<_> = items(&options.topic_list).collect();
    let named = items(&options.broker_list).map(options::broker_id);
    let named = named.collect::<Result<BTreeSet<_>, _>>();
    let named = named.map_err(|error| CommandFailure::usage(format!("--broker-list: {error}")))?;
    options.cluster.work(async |admin| {
        let live = throttle::up(admin).await?;
        if !named.is_subset(&live) {
            return Err(CommandFailure::failed(format!(
                "The given brokers do not exist from --broker-list: {}. Current existent brokers: {}",
                listed(&(&named - &live)),
                listed(&live)
            )));
        }
        let ids = if named.is_empty() { &live } else { &named };
        print_text("Querying brokers for log directories information\n")?;
        let reader = partial::reader(admin);
        let responses = join_all(ids.iter().map(|id| reader.describe_log_dirs(*id))).await;
        let (mut brokers, mut received, mut missing) = (Vec::new(), BTreeSet::new(), Vec::new());
        for (&id, response) in ids.iter().zip(responses) {
            match response {
                Ok(dirs) => {
                    let dirs: Vec<_> = dirs.iter().map(|dir| dir_json(dir, &topics)).collect();
                    brokers.push(json!({ "broker": id, "logDirs": dirs }));
                    received.insert(id);
                }
                Err(error @ client::Error::Refused(_)) => return Err(error.into()),
                Err(error) => missing.push(MissingBrokerData::new("log directories", id, &error)),
            }
        }
        print_text(&format!(
            "Received log directory information from brokers {}\n{}\n",
            listed(&received),
            json!({ "brokers": brokers, "version": 1 })
        ))?;
        partial::finish(missing)
    })
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
}

fn listed(ids: &BTreeSet<i32>) -> String {
    ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

/// The fields are in the order of Kafka's tool, since scripts also read them with `grep`.
fn dir_json(dir: &LogDir, topics: &BTreeSet<&str>) -> Value {
    let replicas = dir.replicas.iter();
    let replicas =
        replicas.filter(|replica| topics.is_empty() || topics.contains(&*replica.partition.topic));
    let replicas = replicas.map(|replica| {
        json!({
            "partition": replica.partition.to_string(),
            "size": replica.size_bytes,
            "offsetLag": replica.offset_lag,
            "isFuture": replica.is_future,
        })
    });
    json!({
        "partitions": replicas.collect::<Vec<_>>(),
        "error": dir.error.as_ref().map(|_| STORAGE_EXCEPTION),
        "logDir": dir.path,
    })
}
