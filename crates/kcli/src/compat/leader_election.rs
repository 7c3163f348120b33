//! `kafka-leader-election`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Parser};
use client::admin::Election;
use types::{ErrorCode, TopicPartition};

use super::cluster::CompatConnectionArgs;
use super::{message, options, partition_file};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// Run a preferred or an unclean leader election.
#[derive(Debug, Parser)]
#[command(name = "kafka-leader-election")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    /// The same as --command-config
    #[arg(
        long = "admin.config",
        value_name = "FILE",
        conflicts_with = "command_config"
    )]
    admin_config: Option<PathBuf>,
    /// preferred: elect the preferred replica; unclean: elect an out-of-sync replica, which can
    /// lose records
    #[arg(long, value_name = "TYPE")]
    election_type: String,
    #[command(flatten)]
    whose: Whose,
    /// With --topic, the partition number
    #[arg(long, value_name = "N", requires = "topic")]
    partition: Option<i32>,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Whose {
    /// Run the election for all eligible partitions
    #[arg(long)]
    all_topic_partitions: bool,
    /// Run the election for one partition of this topic
    #[arg(long, requires = "partition")]
    topic: Option<String>,
    /// Run the election for the partitions in a JSON file: {"partitions": [{"topic": "cities",
    /// "partition": 0}]}
    #[arg(long, value_name = "FILE")]
    path_to_json_file: Option<PathBuf>,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let mut options: Options = options::parse(words)?;
    options.cluster.command_config = options.cluster.command_config.or(options.admin_config);
    let (name, election) = match options.election_type.to_uppercase().as_str() {
        "PREFERRED" => ("PREFERRED", Election::Preferred),
        "UNCLEAN" => ("UNCLEAN", Election::Unclean),
        _ => {
            return Err(CommandFailure::usage(format!(
                "{}: expected preferred or unclean",
                options.election_type
            )));
        }
    };
    let partitions = match &options.whose {
        Whose {
            topic: Some(topic), ..
        } => Some(vec![TopicPartition::new(
            topic.as_str(),
            options.partition.unwrap_or_default(),
        )]),
        Whose {
            path_to_json_file: Some(path),
            ..
        } => Some(
            partition_file::read(path)?
                .into_iter()
                .map(|(partition, _)| partition)
                .collect(),
        ),
        _ => None,
    };
    options.cluster.work(async |admin| {
        let (mut elected, mut valid, mut failed) = (Vec::new(), Vec::new(), Vec::new());
        for (partition, result) in admin.elect_leaders(election, partitions.as_deref()).await? {
            match result {
                Ok(()) => elected.push(partition.to_string()),
                Err(error) if error.code() == Some(ErrorCode::ElectionNotNeeded) => {
                    valid.push(partition.to_string());
                }
                Err(error) => failed.push((partition, error)),
            }
        }
        let mut text = String::new();
        if !elected.is_empty() {
            let elected = elected.join(", ");
            text += &format!(
                "Successfully completed leader election ({name}) for partitions {elected}\n"
            );
        }
        if !valid.is_empty() {
            text += &format!(
                "Valid replica already elected for partitions {}\n",
                valid.join(", ")
            );
        }
        for (partition, error) in &failed {
            let why = message::with_class(error);
            text += &format!(
                "Error completing leader election ({name}) for partition: {partition}: {why}\n"
            );
        }
        print_text(&text)?;
        match failed.len() {
            0 => Ok(()),
            count => Err(CommandFailure::failed(format!(
                "{count} replica(s) could not be elected"
            ))),
        }
    })
}
