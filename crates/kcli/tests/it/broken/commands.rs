//! The reading commands of kcli in an outage.

use super::{BrokenCluster, LOST_GROUP, SPREAD, concurrently};

pub(super) fn check(broken: &BrokenCluster) {
    let lost = broken.lost_partitions()[0];
    let mut lines = vec![format!("partition list {SPREAD}/{lost}")];
    if !broken.has_lost_coordinator() {
        lines.push(format!("group lag {LOST_GROUP}"));
    }
    concurrently(&lines, |line| {
        let outcome = broken.cluster.kcli(line);
        if outcome.status == 0 {
            Ok(())
        } else {
            Err(format!("{line}: {outcome:?}"))
        }
    });
}
