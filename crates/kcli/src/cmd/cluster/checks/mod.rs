//! The checks of `cluster doctor`. Each check that applies returns at least one finding, so that `--all` shows what was
//! checked.

mod brokers;
mod finding;
mod group_acls;
mod levels;
mod quorum;
mod replicas;
mod security;
mod sessions;
mod storage;
mod topic_policy;
mod transactions;

use client::Admin;
use futures_util::FutureExt as _;
use futures_util::future::{LocalBoxFuture, join_all, ready};
use inspect::groups::BlockedShareGroup;
use inspect::{ClusterHealth, ClusterSnapshot};

use crate::context::CommandContext;

pub(crate) use finding::{DoctorFinding, DoctorSeverity};

/// All checks.
pub(crate) async fn all(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    context: &CommandContext,
) -> Vec<DoctorFinding> {
    let now_ms = context.now_ms();
    // All at once, so that a broker or a quorum that does not respond is waited for only once.
    let checks = [
        boxed(ready(health(snapshot, now_ms))),
        boxed(brokers::listeners(admin, snapshot)),
        boxed(brokers::versions(admin, snapshot)),
        boxed(security::differences(admin, snapshot)),
        boxed(levels::switched(admin)),
        boxed(ready(brokers::racks(snapshot))),
        boxed(ready(brokers::disks(snapshot))),
        boxed(ready(storage::stray_logs(snapshot))),
        boxed(ready(storage::producer_ids(snapshot))),
        boxed(ready(brokers::tls_files(snapshot, now_ms))),
        boxed(brokers::draining(admin, snapshot)),
        boxed(sessions::timeouts(admin, snapshot, now_ms)),
        boxed(ready(quorum::voters(snapshot, now_ms))),
        boxed(ready(quorum::configured_voters(snapshot))),
        boxed(quorum::clock(admin, snapshot, context)),
        boxed(quorum::broker_clocks(admin, snapshot, context)),
        boxed(ready(replicas::factors(snapshot))),
        boxed(ready(replicas::min_isr(snapshot))),
        boxed(replicas::unclean(admin, snapshot)),
        boxed(replicas::durability(admin, snapshot)),
        boxed(ready(replicas::racks(snapshot))),
        boxed(ready(replicas::leaders(snapshot))),
        boxed(ready(replicas::spread(snapshot))),
        boxed(replicas::moves(admin, snapshot)),
        boxed(topic_policy::violations(admin, snapshot)),
        boxed(group_acls::ignored(admin)),
        boxed(transactions::hanging(admin, snapshot, now_ms)),
        boxed(ready(share_groups(snapshot, now_ms))),
    ];
    join_all(checks).await.into_iter().flatten().collect()
}

fn boxed<'a>(
    check: impl Future<Output = impl IntoIterator<Item = DoctorFinding> + 'a> + 'a,
) -> LocalBoxFuture<'a, Vec<DoctorFinding>> {
    check.map(Vec::from_iter).boxed_local()
}

/// The reasons that `cluster health` would give.
fn health(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<DoctorFinding> {
    const CHECK: &str = "health";
    let reasons = ClusterHealth::of(snapshot, now_ms).reasons;
    let first = reasons.first().map(|reason| reason.message.clone());
    let finding = match (first, reasons.len()) {
        (None, _) => DoctorFinding::ok(CHECK, "all brokers are up, all replicas in sync"),
        (Some(first), 1) => DoctorFinding::bad(CHECK, first, "see `kcli cluster health`"),
        (Some(first), count) => {
            let text = format!("{first}, and {} more", count - 1);
            DoctorFinding::bad(CHECK, text, "see `kcli cluster health`")
        }
    };
    vec![finding]
}

/// The blocked share groups. The check does not apply to Apache Kafka, whose brokers report no conditions.
fn share_groups(snapshot: &ClusterSnapshot, now_ms: i64) -> Vec<DoctorFinding> {
    const CHECK: &str = "share groups";
    let mut blocked = ClusterHealth::of(snapshot, now_ms).warnings;
    blocked.retain(|warning| warning.code == BlockedShareGroup::HEALTH_CODE);
    if blocked.is_empty() && !snapshot.conditions.is_empty() {
        return vec![DoctorFinding::ok(
            CHECK,
            "no broker reports a blocked share group",
        )];
    }
    blocked
        .into_iter()
        .map(|reason| DoctorFinding::warn(CHECK, reason.message, BlockedShareGroup::REMEDY))
        .collect()
}
