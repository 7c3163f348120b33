//! `kafka-delete-records`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Parser;

use super::cluster::CompatConnectionArgs;
use super::{message, options, partition_file};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// Delete the records of partitions before an offset.
#[derive(Debug, Parser)]
#[command(name = "kafka-delete-records")]
struct Options {
    #[command(flatten)]
    cluster: CompatConnectionArgs,
    /// A JSON file: {"partitions": [{"topic": "cities", "partition": 0, "offset": 10}], "version":
    /// 1}; offset -1 deletes all records
    #[arg(long, value_name = "FILE")]
    offset_json_file: PathBuf,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse(words)?;
    let below = partition_file::read(&options.offset_json_file)?.into_iter();
    let below = below.map(|(partition, offset)| {
        let missing = || {
            CommandFailure::failed(format!(
                "{}: no offset for {partition}",
                options.offset_json_file.display()
            ))
        };
        offset
            .ok_or_else(missing)
            .map(|offset| (partition.clone(), offset))
    });
    let below = below.collect::<Result<Vec<_>>>()?;
    options.cluster.work(async |admin| {
        print_text("Executing records delete operation\n")?;
        let results = admin.delete_records(&below).await?;
        let lines = results.into_iter().map(|(partition, result)| match result {
            Ok(start) => format!("partition: {partition}\tlow_watermark: {start}\n"),
            Err(error) => format!(
                "partition: {partition}\terror: {}\n",
                message::with_class(&error)
            ),
        });
        let lines: String = lines.collect();
        print_text(&format!("Records delete operation completed:\n{lines}"))
    })
}
