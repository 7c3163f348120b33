//! `kcli quorum status`.

use client::admin::QuorumReplica;
use inspect::reasons;

use crate::context::Context;
use crate::failure::Result;
use crate::output::{Cell, Facts, Page, Report, Tone, fact};

/// Shows the quorum.
pub(crate) async fn run(context: &Context) -> Result {
    let quorum = context.admin().await?.describe_quorum().await?;
    let ids = |replicas: &[QuorumReplica]| replicas.iter().map(|r| r.node_id).collect::<Vec<_>>();
    let (voters, observers) = (ids(&quorum.voters), ids(&quorum.observers));
    let (lag, lag_ms) = reasons::slowest(&quorum, context.now_ms());
    let may_fail = reasons::margin(&quorum, context.now_ms());
    let lagging = reasons::lagging(&quorum, context.now_ms());
    let leader = (quorum.leader_id >= 0).then_some(quorum.leader_id);
    let shown_leader = match leader {
        Some(id) => Cell::toned(id.to_string(), Tone::Good),
        None => Cell::toned("none", Tone::Bad),
    };
    let tolerance = tolerance(may_fail, voters.len(), &lagging);
    let (json, facts) = Facts::default()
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
    let page = Page::default().facts(facts);
    context.output.print(&Report::new(&json, page))
}

/// How many voters may fail, and what limits the number.
fn tolerance(may_fail: usize, voter_count: usize, lagging: &[(i32, String)]) -> Cell {
    let of = format!("{may_fail} of {voter_count} voters");
    if !lagging.is_empty() {
        let lagging = lagging.iter().map(|(id, why)| format!("voter {id} {why}"));
        let lagging = lagging.collect::<Vec<_>>().join(", ");
        return Cell::toned(format!("{of} ({lagging})"), Tone::Warn);
    }
    match voter_count.is_multiple_of(2) {
        true => Cell::from(format!(
            "{of} (one voter fewer would tolerate as many failures)"
        )),
        false => Cell::from(of),
    }
}
