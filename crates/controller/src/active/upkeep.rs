//! Schedules the upkeep of the active controller: decisions that no request asks for.

use std::time::Duration;

use config::server::Elections;
use metadata::{MetadataImage, MetadataOffset};

use crate::decide::{self, OfflinePartitions};

/// The delay between a change of the cluster and the upkeep that follows it, so that many changes cause only one.
const FOLLOW_UP: Duration = Duration::from_secs(1);

/// Upkeep looks at each partition without a leader, for half a microsecond. A delay of this much for each keeps that at
/// 5 % of the controller's time while a whole cluster returns.
const FOLLOW_UP_PER_OFFLINE: Duration = Duration::from_micros(10);

/// The upkeep that is due.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct DueUpkeep {
    /// Check whether partitions need another leader after a change.
    pub(super) follow_up: bool,
    /// Check whether leaderships can go back to preferred replicas.
    pub(super) balance: bool,
}

/// The schedule of one term. Pure; owned by the deciding task.
#[derive(Debug)]
pub(super) struct UpkeepSchedule {
    balance_interval: Option<Duration>,
    unclean_interval: Duration,
    next_balance: Duration,
    /// When to check the partitions even if nothing has changed.
    next_check: Duration,
    /// When to check the partitions because of a change.
    follow_up_at: Option<Duration>,
    looked_at: MetadataOffset,
    offline: OfflinePartitions,
}

impl UpkeepSchedule {
    /// Starts a term: with a check of the partitions, and with balancing after a whole interval.
    pub(super) fn begin(elections: &Elections, now: Duration) -> Self {
        let seconds = u64::try_from(elections.leader_imbalance_check_interval_seconds);
        let interval = Duration::from_secs(seconds.unwrap_or(1).max(1));
        Self {
            balance_interval: elections.auto_leader_rebalance_enable.then_some(interval),
            unclean_interval: elections.unclean_leader_election_interval.max(FOLLOW_UP),
            next_balance: now.saturating_add(interval),
            next_check: now.saturating_add(FOLLOW_UP),
            follow_up_at: None,
            looked_at: -1,
            offline: OfflinePartitions::default(),
        }
    }

    /// Notes the metadata offset, and schedules a check if it has changed.
    pub(super) fn on_offset(&mut self, offset: MetadataOffset, now: Duration) {
        if offset != self.looked_at && self.follow_up_at.is_none() {
            let offline = self.offline.waiting_count + self.offline.lost_count;
            let more = FOLLOW_UP_PER_OFFLINE.saturating_mul(offline.try_into().unwrap_or(u32::MAX));
            self.follow_up_at = Some(now.saturating_add(FOLLOW_UP.max(more)));
        }
    }

    /// The monotonic time at which upkeep is due next.
    pub(super) fn next(&self) -> Duration {
        let look = self
            .follow_up_at
            .map_or(self.next_check, |at| at.min(self.next_check));
        match self.balance_interval {
            Some(_) => look.min(self.next_balance),
            None => look,
        }
    }

    /// Returns the upkeep that is due, and schedules the next one.
    pub(super) fn take_due(&mut self, offset: MetadataOffset, now: Duration) -> DueUpkeep {
        let follow_up = now >= self.next_check || self.follow_up_at.is_some_and(|at| now >= at);
        if follow_up {
            self.next_check = now.saturating_add(self.unclean_interval);
            self.follow_up_at = None;
            self.looked_at = offset;
        }
        let interval = self.balance_interval.filter(|_| now >= self.next_balance);
        if let Some(interval) = interval {
            self.next_balance = now.saturating_add(interval);
        }
        let balance = interval.is_some();
        DueUpkeep { follow_up, balance }
    }

    /// Schedules a check although the metadata may not change.
    pub(super) fn follow_up_soon(&mut self, now: Duration) {
        self.next_check = now.saturating_add(FOLLOW_UP);
    }

    /// Schedules balancing soon, because one round did not finish it.
    pub(super) fn balance_soon(&mut self, now: Duration) {
        self.next_balance = now.saturating_add(FOLLOW_UP);
    }

    /// Logs the partitions without a leader if they have changed since the last check.
    pub(super) fn report_offline(&mut self, image: &MetadataImage) {
        let offline = decide::offline(image);
        if offline == self.offline {
            return;
        }
        let OfflinePartitions {
            waiting_count,
            lost_count,
            examples,
        } = &offline;
        if *lost_count > 0 {
            tracing::error!(
                lost_count,
                waiting_count,
                ?examples,
                "partitions are offline because no replica is known to hold all of their \
                 records; restart their last leader with its disk intact, or accept data loss \
                 with an unclean leader election"
            );
        } else if *waiting_count > 0 {
            tracing::warn!(
                waiting_count,
                ?examples,
                "partitions are offline until a broker that holds all of their records is back"
            );
        } else {
            tracing::info!("every partition has a leader again");
        }
        self.offline = offline;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secs(s: u64) -> Duration {
        Duration::from_secs(s)
    }

    fn upkeep(auto: bool) -> UpkeepSchedule {
        let mut elections = decide::testing::elections();
        elections.auto_leader_rebalance_enable = auto;
        UpkeepSchedule::begin(&elections, secs(1000))
    }

    #[test]
    fn changes_are_followed_up_once_however_many_there_are() {
        let mut upkeep = upkeep(false);
        assert!(upkeep.take_due(5, secs(1001)).follow_up);
        assert_eq!(upkeep.next(), secs(1301));
        upkeep.on_offset(5, secs(1002));
        assert_eq!(upkeep.next(), secs(1301), "nothing changed");
        upkeep.on_offset(6, secs(1002));
        upkeep.on_offset(7, secs(1002));
        assert_eq!(upkeep.next(), secs(1003));
        assert_eq!(upkeep.take_due(7, secs(1002)), DueUpkeep::default());
        assert!(upkeep.take_due(7, secs(1003)).follow_up);
        assert_eq!(upkeep.next(), secs(1303));
    }

    #[test]
    fn a_million_offline_partitions_are_looked_at_every_ten_seconds() {
        let mut upkeep = upkeep(false);
        upkeep.take_due(5, secs(1001));
        upkeep.offline.waiting_count = 1_000_000;
        upkeep.on_offset(6, secs(1002));
        assert_eq!(upkeep.next(), secs(1012));
    }

    #[test]
    fn leaders_are_balanced_at_their_interval_if_at_all() {
        let mut upkeep_on = upkeep(true);
        assert!(!upkeep_on.take_due(1, secs(1299)).balance);
        assert!(upkeep_on.take_due(1, secs(1300)).balance);
        assert!(!upkeep_on.take_due(1, secs(1599)).balance);
        upkeep_on.balance_soon(secs(1599));
        assert!(upkeep_on.take_due(1, secs(1600)).balance);
        assert!(!upkeep(false).take_due(1, secs(9999)).balance);
    }
}
