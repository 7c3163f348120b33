//! `kcli debug api-versions`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use protocol::ApiKey;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, fact};

/// List the APIs and versions that a broker supports.
#[derive(Debug, Args)]
pub(crate) struct DebugApiVersionsArgs {
    /// The broker to query [default: any broker]
    #[arg(long, value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    broker: Option<i32>,
}

/// Shows them.
pub(crate) async fn run(command: &DebugApiVersionsArgs, context: &CommandContext) -> Result {
    let versions = context.admin().await?.api_versions(command.broker).await?;
    let ranges: Vec<_> = versions.ranges.iter().collect();
    let rows = RowFields::new(|(key, _): &(&i16, &(i16, i16))| name(**key).to_owned())
        .number("KEY", "key", |(key, _)| fact(key))
        .text("API", "api", |(key, _)| fact(name(**key)))
        .number("MIN", "min", |(_, (min, _))| fact(min))
        .number("MAX", "max", |(_, (_, max))| fact(max))
        .number("USED", "used", |(key, range)| fact(used(**key, **range)));
    context.output.print(&rows.report(&ranges))
}

fn name(key: i16) -> &'static str {
    ApiKey::from_wire(key).map_or("?", ApiKey::name)
}

/// The highest version that both the broker and kcli support.
fn used(key: i16, (min, max): (i16, i16)) -> Option<i16> {
    let ours = ApiKey::from_wire(key)?.versions();
    let used = max.min(*ours.end());
    (used >= min.max(*ours.start())).then_some(used)
}
