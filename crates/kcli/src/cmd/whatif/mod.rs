//! `kcli whatif`: forecasts of failures and capacity changes, which the active controller computes.

pub(super) mod advice;
mod report;

use balance::whatif::{FailureTarget, WhatIfQuery};
use clap::{Subcommand, ValueEnum};
use client::admin::AskError;
use types::ErrorCode;

use crate::context::CommandContext;
use crate::controllers;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::notation::{SEPARATORS, node_id};
use crate::output::CommandReport;

const LOSE_EXAMPLES: &str = "\
Examples:
  kcli whatif lose broker:2               broker 2 crashes, and keeps its data
  kcli whatif lose rack:b --for good      all brokers of rack b are gone, with their data
  kcli whatif lose broker:2 disk:3/0      broker 3 also loses its first log directory

Nothing is changed. The exit code is 10 if a partition would go offline, reject acks=all or lose
records, or if the metadata quorum would lose its majority.";

/// The changes that can be forecast.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Forecast the simultaneous failure of brokers, racks and disks
    #[command(after_help = LOSE_EXAMPLES)]
    Lose {
        /// broker:ID, rack:NAME or disk:BROKER/DIRECTORY, where the directory is a path or a position from 0
        #[arg(required = true, value_name = "TARGET", value_parser = target)]
        targets: Vec<FailureTarget>,
        /// How long the brokers are gone
        #[arg(
            long = "for",
            value_enum,
            value_name = "DURATION",
            default_value = "now"
        )]
        duration: OutageDuration,
    },
    /// Forecast the controlled shutdown of brokers or racks
    Stop {
        /// broker:ID or rack:NAME
        #[arg(required = true, value_name = "TARGET", value_parser = target)]
        targets: Vec<FailureTarget>,
    },
    /// Forecast the moves that would give new brokers their share
    Add {
        /// The number of new brokers
        count: usize,
        /// The rack of the new brokers [default: the racks with the fewest brokers]
        #[arg(long, value_name = "NAME")]
        rack: Option<String>,
    },
    /// Forecast whether brokers can be decommissioned, and what that would copy
    Remove {
        /// The IDs of the brokers
        #[arg(required = true, value_name = "BROKER", value_parser = node_id)]
        brokers: Vec<i32>,
    },
    /// Forecast the disk usage and traffic if all partitions grow
    Grow {
        /// The factor, such as 2x or 1.5x
        #[arg(value_name = "FACTOR", value_parser = growth_percent)]
        percent: u32,
    },
    /// Find single points of failure among all brokers, disks and racks
    Any,
}

/// The values of `--for`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum OutageDuration {
    /// The brokers return with their data
    Now,
    /// Their data is gone
    Good,
}

/// Prints a forecast.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    let query = match command {
        Command::Lose { targets, duration } => WhatIfQuery::Lose {
            targets,
            is_permanent: duration == OutageDuration::Good,
        },
        Command::Stop { targets } => WhatIfQuery::Stop { targets },
        Command::Add { count, rack } => WhatIfQuery::Add { count, rack },
        Command::Remove { brokers } => WhatIfQuery::Remove { brokers },
        Command::Grow { percent } => WhatIfQuery::Grow { percent },
        Command::Any => WhatIfQuery::Any,
    };
    let admin = context.admin().await?;
    super::balance::require(&admin).await?;
    let response =
        controllers::wait_for(&admin, Box::pin(inspect::balancer::what_if(&admin, &query))).await;
    let response = response.map_err(|error| match error {
        AskError::Failed(client::Error::Refused(refusal))
            if refusal.error_code() == Some(ErrorCode::InvalidRequest) =>
        {
            CommandFailure::usage(refusal.message.unwrap_or(refusal.what))
        }
        other => other.into(),
    })?;
    context.output.print(&CommandReport::new(
        &response,
        report::page(&query, &response),
    ))?;
    if response.is_harmful() {
        return Err(CommandFailure::reported(ExitReason::Unhealthy));
    }
    Ok(())
}

fn target(text: &str) -> Result<FailureTarget, <FailureTarget as std::str::FromStr>::Err> {
    node_id(text)
        .map(FailureTarget::Broker)
        .or_else(|_| text.replacen(SEPARATORS, ":", 1).parse())
}

fn growth_percent(text: &str) -> Result<u32, &'static str> {
    let factor = text.strip_suffix('x').unwrap_or(text);
    let (whole, fraction) = factor.split_once('.').unwrap_or((factor, ""));
    let percent = format!("{whole}{fraction:0<2}").parse().ok();
    percent
        .filter(|percent| *percent > 0 && fraction.len() <= 2)
        .ok_or("expected a factor with at most two decimals, such as 2x or 1.5x")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_percent_accepts_positive_factors_with_up_to_two_decimals() {
        assert_eq!(
            ["2x", "1.5x", "0.25"].map(growth_percent),
            [Ok(200), Ok(150), Ok(25)]
        );
        for text in ["x", "0x", "-2x", "1.234x", "50%", "1e3"] {
            assert!(growth_percent(text).is_err(), "{text}");
        }
    }
}
