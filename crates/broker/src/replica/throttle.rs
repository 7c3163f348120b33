//! Replication quotas: how fast replicas that are behind may catch up (KIP-73).
//!
//! A topic names the replicas that are throttled, a broker has a rate. The leader's side counts what it
//! reads for them, the follower's side what it takes; records that replicas in sync get as they come are
//! never held back, and neither are those of a replica that writes need, because the ISR is too small or has a sick member.
//!
//! The throttle of the balancer's moves is derived from the reassignment itself, so no config is left behind.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metadata::{ConfigResourceType, MetadataImage};
use parking_lot::Mutex;
use tokio::time::Instant;
use types::{NodeId, TopicPartition};

use super::ReplicationState;
use super::load_reports::balance_settings;

/// The longest pause at once: the rate may change meanwhile.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The leader's or the follower's replication quota on this broker. All streams share it, and no
/// other lock is taken under its own.
#[derive(Debug)]
pub(crate) struct ReplicationQuotaManager {
    rate_key: &'static str,
    replicas_key: &'static str,
    debts: Mutex<BTreeMap<ThrottleKey, Debt>>,
}

/// Each throttle has its own debt. Otherwise, the bytes of a fast move would stall a slow one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ThrottleKey {
    /// Kafka's throttle configs.
    Operator,
    /// The balancer's moves with this configured rate.
    Balancer(u64),
}

/// What was moved and is not paid for yet.
#[derive(Clone, Copy, Debug)]
struct Debt {
    bytes: u64,
    since: Instant,
}

impl Debt {
    fn rest(self, rate: u64, now: Instant) -> u64 {
        let paid = bytes_in(now.saturating_duration_since(self.since), rate);
        self.bytes.saturating_sub(paid)
    }
}

impl ReplicationQuotaManager {
    pub(super) fn of_leader() -> Self {
        Self {
            rate_key: "leader.replication.throttled.rate",
            replicas_key: "leader.replication.throttled.replicas",
            debts: Mutex::default(),
        }
    }

    pub(super) fn of_follower() -> Self {
        Self {
            rate_key: "follower.replication.throttled.rate",
            replicas_key: "follower.replication.throttled.replicas",
            debts: Mutex::default(),
        }
    }

    /// How long the partition's records for `follower` have to wait; `None` if they can be sent now.
    pub(crate) fn pause(
        &self,
        state: &ReplicationState,
        partition: &TopicPartition,
        follower: NodeId,
    ) -> Option<Duration> {
        // Without a debt there is nothing to look up.
        if self.debts.lock().is_empty() {
            return None;
        }
        let pauses = self
            .limits(state, state.core.node_id(), partition, follower)
            .filter_map(|(key, rate)| {
                let debt = *self.debts.lock().get(&key)?;
                time_for(debt.bytes, rate).checked_sub(debt.since.elapsed())
            });
        pauses
            .max()
            .filter(|pause| !pause.is_zero())
            .map(|pause| pause.min(PAUSE_MAX))
    }

    /// Charges bytes that were copied to `follower` to each throttle that applies.
    pub(crate) fn spend(
        &self,
        state: &ReplicationState,
        partition: &TopicPartition,
        follower: NodeId,
        bytes: usize,
    ) {
        for (key, rate) in self.limits(state, state.core.node_id(), partition, follower) {
            let mut debts = self.debts.lock();
            let now = Instant::now();
            let rest = debts.get(&key).map_or(0, |debt| debt.rest(rate, now));
            // Rates that are no longer configured must not accumulate.
            debts.retain(|key, debt| match key {
                ThrottleKey::Operator => true,
                ThrottleKey::Balancer(rate) => debt.rest(*rate, now) > 0,
            });
            debts.insert(
                key,
                Debt {
                    bytes: rest.saturating_add(bytes as u64),
                    since: now,
                },
            );
        }
    }

    /// The throttles that `node` applies to the partition's records for `follower`, with their bytes per second.
    fn limits(
        &self,
        state: &ReplicationState,
        node: NodeId,
        partition: &TopicPartition,
        follower: NodeId,
    ) -> impl Iterator<Item = (ThrottleKey, u64)> {
        let image = state.core.image();
        let inflow = state.move_inflow.load(Ordering::Relaxed);
        let topic = image.topic(&partition.topic);
        let registration = topic.and_then(|topic| topic.partition(partition.partition));
        let is_added = registration.is_some_and(|found| found.adding_replicas.contains(&follower));
        let is_dispensable =
            || registration.is_none_or(|found| image.has_healthy_min_isr(&partition.topic, found));
        let operator = self
            .operator_rate(&image, node, partition)
            .filter(|_| is_added || is_dispensable())
            .map(|rate| (ThrottleKey::Operator, rate));
        let balancer = registration
            .filter(|found| is_added && found.is_moved_by_balancer)
            .map(|found| balance_settings(state, &image).move_rate(&image, found))
            .map(|rate| (ThrottleKey::Balancer(rate), rate.saturating_add(inflow)));
        operator.into_iter().chain(balancer)
    }

    /// The lowest rate among the throttles of `node`, in bytes per second.
    pub(super) fn rate(
        &self,
        state: &ReplicationState,
        node: NodeId,
        partition: &TopicPartition,
        follower: NodeId,
    ) -> Option<u64> {
        self.limits(state, node, partition, follower)
            .map(|(_key, rate)| rate)
            .min()
    }

    fn operator_rate(
        &self,
        image: &MetadataImage,
        node: NodeId,
        partition: &TopicPartition,
    ) -> Option<u64> {
        let replicas = image.config(
            ConfigResourceType::Topic,
            &partition.topic,
            self.replicas_key,
        )?;
        if !names(replicas, partition.partition, node) {
            return None;
        }
        broker_config(image, node, self.rate_key)?.parse().ok()
    }
}

fn broker_config<'a>(image: &'a MetadataImage, node: NodeId, key: &str) -> Option<&'a str> {
    image
        .config(ConfigResourceType::Broker, &node.to_string(), key)
        .or_else(|| image.config(ConfigResourceType::Broker, "", key))
}

/// Whether a list such as `0:1,0:2`, or `*`, names the replica.
fn names(list: &str, index: i32, node: NodeId) -> bool {
    list.split(',').map(str::trim).any(|item| {
        let pair = item.split_once(':');
        item == "*" || pair.is_some_and(|(i, n)| i.parse() == Ok(index) && n.parse() == Ok(node.0))
    })
}

fn time_for(bytes: u64, rate: u64) -> Duration {
    let micros = u128::from(bytes) * 1_000_000 / u128::from(rate.max(1));
    Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
}

fn bytes_in(time: Duration, rate: u64) -> u64 {
    let bytes = time.as_micros().saturating_mul(u128::from(rate)) / 1_000_000;
    u64::try_from(bytes).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_names_replicas_one_by_one_or_all() {
        let is_named = |list| names(list, 3, NodeId(12));
        assert!(is_named("*") && is_named("3:12") && is_named("0:1, 3:12"));
        assert!(!is_named("") && !is_named("12:3") && !is_named("3:1") && !is_named("3:123"));
    }

    #[test]
    fn a_debt_takes_its_time() {
        assert_eq!(time_for(1 << 20, 1 << 20), Duration::from_secs(1));
        assert_eq!(bytes_in(Duration::from_millis(500), 1000), 500);
        assert!(time_for(1, 0) >= Duration::from_secs(1));
        assert_eq!(bytes_in(Duration::MAX, u64::MAX), u64::MAX);
    }
}
