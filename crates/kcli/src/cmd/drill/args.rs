//! Flags that drills share.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Acks;

use crate::cmd::produce::{acks, rate};
use crate::complete;
use crate::failure::{CommandFailure, Result};
use crate::quantity::size_argument;
use crate::time_spec;

/// The load of a drill.
#[derive(Debug, Clone, Args)]
pub(super) struct LoadArgs {
    /// The topic to produce to; the drill's records remain in it [default: a temporary topic, deleted after the drill]
    #[arg(long, value_name = "TOPIC", add = ArgValueCompleter::new(complete::topics))]
    pub(super) topic: Option<String>,
    /// The number of records to produce per second
    #[arg(long, value_name = "N[/s]", default_value = "500", value_parser = rate)]
    pub(super) rate: f64,
    /// The size of each record, such as 100 or 10KiB
    #[arg(long, value_name = "SIZE", default_value_t = 100, value_parser = size_argument)]
    pub(super) size: usize,
    /// The producer's acks: all in-sync replicas (all), the leader (1) or none (0)
    #[arg(long, value_name = "all|1|0", default_value = "all", value_parser = acks)]
    pub(super) acks: Acks,
    /// Write a report: a .json file for programs and `drill verify`, or an .html file for reading
    #[arg(long = "report", value_name = "FILE")]
    pub(super) reports: Vec<PathBuf>,
}

impl LoadArgs {
    /// Checks what can be checked before the drill begins.
    pub(super) fn check(&self) -> Result {
        for path in &self.reports {
            let end = path.extension().and_then(|end| end.to_str());
            if !matches!(end, Some("json" | "html")) {
                let message = format!(
                    "--report {}: the file name must end in .json or .html",
                    path.display()
                );
                return Err(CommandFailure::usage(message));
            }
            let parent = path
                .parent()
                .filter(|parent| !parent.as_os_str().is_empty());
            if parent.is_some_and(|parent| !parent.is_dir()) {
                let message = format!("--report {}: the directory does not exist", path.display());
                return Err(CommandFailure::usage(message));
            }
        }
        Ok(())
    }

    /// The value of `acks`, as Kafka writes it.
    pub(super) fn acks_name(&self) -> &'static str {
        match self.acks {
            Acks::All => "all",
            Acks::Leader => "1",
            Acks::None => "0",
        }
    }
}

/// Parses a time such as `--duration`.
pub(super) fn duration(text: &str) -> Result<Duration, String> {
    time_spec::duration(text)
}
