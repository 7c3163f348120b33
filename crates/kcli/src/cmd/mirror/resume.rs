//! `kcli mirror resume`.

use mirror::failover::{is_stopped, resume};

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, fact};

/// Withdraws the record of a failover from each flow that has one.
pub(super) async fn run(flows: &MirrorFlowArgs, context: &CommandContext) -> Result {
    let settings = flows.read(context)?;
    let mut results = Vec::new();
    for flow in flows.enabled(&settings)? {
        let (name, source, target) = (flow.name(), &flow.source.alias, &flow.target.alias);
        let result = if !is_stopped(flow).await? {
            "not stopped"
        } else if context.is_dry_run {
            "would resume"
        } else {
            let question = format!(
                "resume {name}, and append the uncopied records of {source} after those written to {target} since the \
                 failover"
            );
            context.confirm(&question).await?;
            resume(flow).await?;
            "resumed"
        };
        results.push((name, result));
    }
    let rows = RowFields::new(|(flow, _): &(String, &str)| flow.clone())
        .text("FLOW", "flow", |(flow, _)| fact(flow))
        .text("RESULT", "result", |(_, result)| fact(*result));
    context.output.print(&rows.report(&results))
}
