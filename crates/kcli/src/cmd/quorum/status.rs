//! `kcli quorum status`.

use client::admin::QuorumReplica;
use inspect::reasons;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{ColorTone, CommandReport, ObjectFields, ReportPage, TableCell, fact};

/// Shows the quorum.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let quorum = super::describe(context).await?;
    let ids = |replicas: &[QuorumReplica]| replicas.iter().map(|r| r.node_id).collect::<Vec<_>>();
    let (voters, observers) = (ids(&quorum.voters), ids(&quorum.observers));
    let (lag, lag_ms) = reasons::slowest(&quorum, context.now_ms());
    let may_fail = reasons::margin(&quorum, context.now_ms());
    let lagging = reasons::lagging(&quorum, context.now_ms());
    let leader = (quorum.leader_id >= 0).then_some(quorum.leader_id);
    let shown_leader = match leader {
        Some(id) => TableCell::toned(id.to_string(), ColorTone::Good),
        None => TableCell::toned("none", ColorTone::Bad),
    };
    let tolerance = tolerance(may_fail, voters.len(), &lagging);
    let (json, facts) = ObjectFields::default()
        .with("leader", "leader", fact(leader).shown(shown_leader))
        .with("epoch", "leaderEpoch", fact(quorum.leader_epoch))
        .with(
            "high watermark",
            "highWatermark",
            fact(quorum.high_watermark),
        )
        .with(
            "slowest replica",
            "maxFollowerLag",
            fact(lag).shown(format!("{lag} records behind")),
        )
        .json_only("maxFollowerLagMs", fact(lag_ms))
        .with("voters", "voters", fact(voters))
        .with("observers", "observers", fact(observers))
        .with("may fail", "mayFail", fact(may_fail).shown(tolerance))
        .into_parts();
    let page = ReportPage::default().facts(facts);
    context.output.print(&CommandReport::new(&json, page))
}

/// How many voters may fail, and what limits the number.
fn tolerance(may_fail: usize, voter_count: usize, lagging: &[(i32, String)]) -> TableCell {
    let of = format!("{may_fail} of {voter_count} voters");
    if !lagging.is_empty() {
        let lagging = lagging.iter().map(|(id, why)| format!("voter {id} {why}"));
        let lagging = lagging.collect::<Vec<_>>().join(", ");
        return TableCell::toned(format!("{of} ({lagging})"), ColorTone::Warn);
    }
    match voter_count.is_multiple_of(2) {
        true => TableCell::from(format!(
            "{of} (one voter fewer would tolerate as many failures)"
        )),
        false => TableCell::from(of),
    }
}
