//! `kcli mirror run`.

use std::sync::Arc;

use futures_util::future::join_all;
use mirror::{FlowNotice, FlowNoticeListener};
use types::{Clock as _, SystemClock};

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::note;
use crate::time_spec;

/// Runs the flows until Ctrl-C or SIGTERM. A cluster that is down is waited for.
pub(super) async fn run(flows: &MirrorFlowArgs, context: &CommandContext) -> Result {
    if context.is_dry_run {
        return super::plan::run(flows, context).await;
    }
    let settings = flows.read(context)?;
    flows.enabled(&settings)?;
    for note in &settings.notes {
        context.remark(&format!("note: {note}"));
    }
    let chosen = settings.flows.into_iter().filter(|flow| flows.has(flow));
    let running = chosen.map(|flow| {
        let listener = to_terminal(format!("{} ", flow.name()), context);
        mirror::flow::run(flow, listener, context.interrupt.clone())
    });
    join_all(running).await;
    context.remark("stopped");
    Ok(())
}

/// Prints notes to standard error, each after the time and a label. `--quiet` leaves only the warnings.
pub(in crate::cmd) fn to_terminal(label: String, context: &CommandContext) -> FlowNoticeListener {
    let (is_quiet, clock) = (context.is_quiet, SystemClock::new());
    Arc::new(move |told| {
        let time = time_spec::strftime(clock.wall_ms(), "%H:%M:%S");
        match told {
            FlowNotice::News(_) if is_quiet => {}
            FlowNotice::News(text) => note(&format!("{time} {label}{text}")),
            FlowNotice::Warning(text) => note(&format!("{time} {label}warning: {text}")),
        }
    })
}
