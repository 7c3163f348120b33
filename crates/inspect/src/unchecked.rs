//! Reports of live brokers that were denied, late or failed. Such a report may hide a fault, so it never counts as empty.

use crate::ClusterSnapshot;
use crate::reasons::HealthReason;

/// The code of the health reasons and warnings about such reports.
const HEALTH_CODE: &str = "reportUnavailable";

/// A report that a broker has not delivered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UncheckedReport {
    /// The broker.
    pub broker: i32,
    /// What could not be checked, on which broker and why.
    pub message: String,
    /// Whether the broker's version is the cause.
    pub(crate) needs_upgrade: bool,
}

impl UncheckedReport {
    pub(crate) fn new(broker: i32, contents: &str, why: impl std::fmt::Display) -> Self {
        Self {
            broker,
            message: format!("cannot check broker {broker} for {contents}: {why}"),
            needs_upgrade: false,
        }
    }

    pub(crate) fn reason(&self) -> HealthReason {
        HealthReason::new(HEALTH_CODE, &self.message).blames([self.broker])
    }
}

/// The missing reports of all brokers, except those that have a reason of their own because they do not respond at all.
pub(crate) fn reports(snapshot: &ClusterSnapshot) -> impl Iterator<Item = &UncheckedReport> {
    let silent = snapshot.silent();
    let all = snapshot.data_loss.unchecked_brokers.iter();
    all.chain(&snapshot.unchecked_conditions)
        .filter(move |report| !silent.contains(&report.broker))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{ClusterHealth, QueryFailure, reasons, testing};

    #[test]
    fn a_missing_report_is_unhealthy_and_blocks_restarts_unless_these_are_the_upgrade() {
        let mut snapshot = testing::snapshot(&[], Vec::new());
        let outdated = UncheckedReport {
            needs_upgrade: true,
            ..UncheckedReport::new(1, "lost records", "too old")
        };
        snapshot.data_loss.unchecked_brokers = vec![outdated];
        let health = ClusterHealth::of(&snapshot, 0);
        assert!(!health.is_healthy);
        let message = "cannot check broker 1 for lost records: too old";
        assert_eq!(health.reasons[0].message, message);
        assert_eq!(reasons::all(&snapshot, 0), []);

        snapshot.unchecked_conditions = vec![UncheckedReport::new(2, "disks", "late")];
        assert_eq!(ClusterHealth::of(&snapshot, 0).reasons.len(), 2);
        let blocking = reasons::all(&snapshot, 0);
        assert!(blocking.len() == 1 && blocking[0].is_about(2));
    }

    #[test]
    fn a_broker_that_does_not_respond_has_one_reason() {
        let mut snapshot = testing::snapshot(&[], Vec::new());
        snapshot.unchecked_conditions = vec![UncheckedReport::new(2, "disks", "late")];
        let silence = QueryFailure::within(Duration::ZERO);
        snapshot.log_dirs.insert(2, Err(silence));
        let reasons = ClusterHealth::of(&snapshot, 0).reasons;
        let codes: Vec<_> = reasons.iter().map(|reason| reason.code).collect();
        assert_eq!(codes, ["brokerUnreachable"]);
    }
}
