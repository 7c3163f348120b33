//! `kcli group inflight`.

use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::AskError;
use inspect::groups::{InFlightRange, InFlightRecords};
use inspect::quantity;

use super::names;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{FieldValue, RowFields, TableCell, fact, note};
use crate::partial::{self, MissingBrokerData};

const EXAMPLES: &str = "\
Examples:
  kcli group inflight workers            show who holds which records, for how long, and in which delivery
  kcli group inflight workers -o wide    also show the member IDs

Each row is a range of records that were delivered at least once and are not finished. An acquired range is \
locked by a member, an available one waits for its next delivery, and an archiving one waits until its dead letters \
are written. REMAINING is the time until the lock expires or the back-off ends.

The command requires Describe on the group and its topics. Apache Kafka does not support it.";

/// Show the records that a share group has in flight, and the members that hold them.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupInflightArgs {
    /// The ID of the share group
    #[arg(value_name = "GROUP", add = ArgValueCompleter::new(complete::groups))]
    group: String,
}

/// Queries all brokers, and prints the ranges.
pub(crate) async fn run(command: GroupInflightArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    names::require_share_group(&admin, &command.group).await?;
    let found = match InFlightRecords::of_group(&admin, &command.group).await {
        Err(AskError::NotRaudal { .. }) => {
            return Err(CommandFailure::failed(
                "only Raudal brokers report the records in flight",
            ));
        }
        found => found?,
    };
    let missing = MissingBrokerData::unheard("the partitions", &found.unheard);
    context.output.print(&rows().report(&found.ranges))?;
    if found.is_truncated {
        note("warning: the list is incomplete, because a broker has too many ranges in flight");
    }
    partial::finish(missing)
}

fn rows<'a>() -> RowFields<'a, InFlightRange> {
    RowFields::new(|range: &InFlightRange| format!("{}-{}", range.topic, range.partition))
        .text("TOPIC", "topic", |range| fact(&range.topic))
        .number("PARTITION", "partition", |range| fact(range.partition))
        .number("FIRST", "firstOffset", |range| fact(range.first_offset))
        .number("LAST", "lastOffset", |range| fact(range.last_offset))
        .text("STATE", "state", |range| fact(&range.state))
        .number("DELIVERIES", "deliveryCount", |range| {
            fact(range.delivery_count)
        })
        .text("CLIENT ID", "clientId", |range| fact(&range.client_id))
        .text("HOST", "host", |range| fact(&range.client_host))
        .number("HELD", "heldMs", |range| duration(range.held_ms))
        .number("REMAINING", "remainingMs", |range| {
            duration(range.remaining_ms)
        })
        .wide("MEMBER", "memberId", |range| fact(&range.member_id))
}

fn duration(ms: Option<u64>) -> FieldValue {
    let shown = ms.map(|ms| quantity::duration(Duration::from_millis(ms)));
    fact(ms).shown(TableCell::optional(shown))
}
