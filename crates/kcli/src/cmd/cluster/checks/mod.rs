//! The checks of `cluster doctor`. Each check that applies returns at least one finding, so that `--all` shows what was
//! checked.

mod brokers;
mod finding;
mod levels;
mod quorum;
mod replicas;
mod transactions;

use client::Admin;
use inspect::{Health, Look};

use crate::context::Context;

pub(crate) use finding::{Finding, Verdict};

/// All checks.
pub(crate) async fn all(admin: &Admin, look: &Look, context: &Context) -> Vec<Finding> {
    let now_ms = context.now_ms();
    let mut findings = health(look, now_ms);
    findings.extend(brokers::listeners(admin, look).await);
    findings.extend(brokers::versions(admin, look).await);
    findings.extend(levels::switched(admin).await);
    findings.extend(brokers::racks(look));
    findings.extend(brokers::disks(look));
    findings.extend(brokers::draining(admin, look).await);
    findings.extend(quorum::voters(look, now_ms));
    findings.extend(quorum::configured_voters(look));
    findings.extend(quorum::clock(admin, look, context).await);
    findings.extend(replicas::factors(look));
    findings.extend(replicas::min_isr(look));
    findings.extend(replicas::unclean(admin, look).await);
    findings.extend(replicas::racks(look));
    findings.extend(replicas::leaders(look));
    findings.extend(replicas::spread(look));
    findings.extend(replicas::moves(admin).await);
    findings.extend(transactions::hanging(admin, look, now_ms).await);
    findings
}

/// The reasons that `cluster health` would give.
fn health(look: &Look, now_ms: i64) -> Vec<Finding> {
    const CHECK: &str = "health";
    let reasons = Health::of(look, now_ms).reasons;
    let first = reasons.first().map(|reason| reason.message.clone());
    let finding = match (first, reasons.len()) {
        (None, _) => Finding::ok(CHECK, "all brokers are up, all replicas in sync"),
        (Some(first), 1) => Finding::bad(CHECK, first, "see `kcli cluster health`"),
        (Some(first), count) => {
            let text = format!("{first}, and {} more", count - 1);
            Finding::bad(CHECK, text, "see `kcli cluster health`")
        }
    };
    vec![finding]
}
