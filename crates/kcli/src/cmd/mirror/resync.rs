//! `kcli mirror resync`.

use clap::Args;
use mirror::same_offsets::resync;

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, fact};

/// The arguments of `kcli mirror resync`.
#[derive(Debug, Args)]
pub(crate) struct MirrorResyncArgs {
    #[command(flatten)]
    flows: MirrorFlowArgs,
    /// The topic; may be repeated
    #[arg(
        short,
        long,
        alias = "topics",
        value_name = "TOPIC",
        value_delimiter = ',',
        required = true
    )]
    topic: Vec<String>,
}

/// Replaces the copies with empty ones, which the mirror then fills again.
pub(super) async fn run(arguments: &MirrorResyncArgs, context: &CommandContext) -> Result {
    let settings = arguments.flows.read(context)?;
    let (flow, topics) = (arguments.flows.single(&settings)?, &arguments.topic);
    Box::pin(resync(flow, topics, true)).await?;
    let mut result = "would be copied again";
    if !context.is_dry_run {
        let (names, source, target) = (topics.join(", "), &flow.source.alias, &flow.target.alias);
        let question =
            format!("delete {names} in {target}, with the records that {source} no longer has");
        context.confirm(&question).await?;
        Box::pin(resync(flow, topics, false)).await?;
        result = "is copied again";
    }
    let rows = RowFields::new(String::clone)
        .text("TOPIC", "topic", |name| fact(name))
        .text("RESULT", "result", |_| fact(result));
    context.output.print(&rows.report(topics))
}
