//! Names the partitions that cannot be read, and says when they return. The consumers retry them silently.

use std::collections::BTreeMap;
use std::time::Duration;

use client::consumer::{UnavailablePartitions, UnavailableReason};
use tokio::time::Instant;
use types::TopicPartition;

use crate::exit::ExitReason;
use crate::failure::CommandFailure;
use crate::output::note;

/// A failover takes less time than this, and is not reported.
const NOTICE_DELAY: Duration = Duration::from_secs(2);

/// The partitions that are unavailable to one `kcli consume`.
#[derive(Debug)]
pub(super) struct PartitionOutages {
    outages: BTreeMap<TopicPartition, PartitionOutage>,
    notice_delay: Duration,
}

#[derive(Debug)]
struct PartitionOutage {
    reason: UnavailableReason,
    since: Instant,
    /// The time spent in polls since then. While a slow pipe blocks the output, responses only seem overdue.
    waited: Duration,
    is_reported: bool,
}

impl PartitionOutages {
    /// Outages are reported in time for a command with this `--timeout`.
    pub(super) fn new(timeout: Duration) -> Self {
        Self {
            outages: BTreeMap::new(),
            notice_delay: NOTICE_DELAY.min(timeout / 4),
        }
    }

    /// Reports the changes after a poll that took `waited`. Returns whether a reported partition has returned.
    pub(super) fn update(
        &mut self,
        unavailable: UnavailablePartitions,
        waited: Duration,
        is_assigned: impl Fn(&TopicPartition) -> bool,
    ) -> bool {
        let mut former = std::mem::take(&mut self.outages);
        let mut news = Vec::new();
        for (partition, reason) in unavailable {
            let (since, waited, was_reported) = match former.remove(&partition) {
                Some(outage) => (outage.since, outage.waited + waited, outage.is_reported),
                None => (Instant::now(), Duration::ZERO, false),
            };
            let is_due =
                waited >= self.notice_delay || matches!(reason, UnavailableReason::Offline);
            if is_due && !was_reported {
                news.push(partition.clone());
            }
            let outage = PartitionOutage {
                reason,
                since,
                waited,
                is_reported: is_due || was_reported,
            };
            self.outages.insert(partition, outage);
        }
        if !news.is_empty() {
            let names = self.with_reasons(news.iter());
            note(&format!("warning: cannot read {names}; still trying"));
        }
        former.retain(|partition, outage| outage.is_reported && is_assigned(partition));
        if !former.is_empty() {
            let names: Vec<_> = former.keys().map(ToString::to_string).collect();
            note(&format!("available again: {}", names.join(", ")));
        }
        !former.is_empty()
    }

    pub(super) fn is_reported(&self, partition: &TopicPartition) -> bool {
        let outage = self.outages.get(partition);
        outage.is_some_and(|outage| outage.is_reported)
    }

    /// Whether each outage has lasted long enough to be told from a failover.
    pub(super) fn are_all_reported(&self) -> bool {
        self.outages.values().all(|outage| outage.is_reported)
    }

    /// Whether a partition has been unavailable for this long.
    pub(super) fn has_lasted(&self, duration: Duration) -> bool {
        let mut outages = self.outages.values();
        outages.any(|outage| outage.since.elapsed() >= duration)
    }

    /// The failure of a command that stops now; `None` if all partitions are available.
    pub(super) fn failure(&self) -> Option<CommandFailure> {
        if self.outages.is_empty() {
            return None;
        }
        let names = self.with_reasons(self.outages.keys());
        let message = format!("the output is incomplete: cannot read {names}");
        let is_unreachable = self.outages.values().any(|outage| {
            matches!(
                outage.reason,
                UnavailableReason::Failed(client::Error::BrokerUnreachable { .. })
            )
        });
        let listeners =
            "if the broker is healthy, check its advertised.listeners with `kcli debug listeners`";
        let failure = CommandFailure::new(ExitReason::Unreachable, message)
            .hint("`kcli cluster health` shows the brokers and partitions that are down");
        Some(failure.hint_if(is_unreachable.then(|| listeners.to_owned())))
    }

    /// The names of these unavailable partitions, grouped by reason.
    fn with_reasons<'p>(&self, partitions: impl Iterator<Item = &'p TopicPartition>) -> String {
        let mut by_reason: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for partition in partitions {
            let names = by_reason.entry(self.outages[partition].reason.to_string());
            names.or_default().push(partition.to_string());
        }
        let groups = by_reason.into_iter();
        let groups = groups.map(|(reason, names)| format!("{} ({reason})", names.join(", ")));
        groups.collect::<Vec<_>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_leader_is_reported_only_after_polls_have_waited_for_it() {
        let partition = TopicPartition::new("t", 1);
        let silent = || [(partition.clone(), UnavailableReason::Silent(2))].into();
        let mut outages = PartitionOutages::new(Duration::from_secs(30));
        outages.update(silent(), NOTICE_DELAY, |_| true);
        outages.update(silent(), Duration::ZERO, |_| true);
        assert!(!outages.are_all_reported());
        outages.update(silent(), NOTICE_DELAY, |_| true);
        assert!(outages.is_reported(&partition));
        assert_eq!(
            outages.failure().expect("an outage").message,
            "the output is incomplete: cannot read t-1 (broker 2 does not respond)"
        );
        let is_revoked = |_: &TopicPartition| false;
        assert!(!outages.update(UnavailablePartitions::new(), Duration::ZERO, is_revoked));
        assert!(outages.failure().is_none());
    }
}
