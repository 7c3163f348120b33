//! Replication throttles for moves: set before, removed afterwards. Kafka stores the rate as a config of brokers and
//! the throttled replicas as a config of topics, so an interrupted move leaves them behind.
//!
//! Operators and other moves may have throttles, too. So former values are restored, and throttles that another move
//! still needs stay.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource};
pub(crate) use inspect::reassignments::throttle::{FOLLOWERS, LEADERS, RATES};
use inspect::reassignments::throttle::{
    ThrottledReplicas, change_lists, clear_topic, concerned, missing, topic_lists,
};
use tokio::time::Instant;
use types::TopicPartition;

use super::plan::PlannedReassignment;
use crate::failure::{CommandFailure, Result};
use crate::quantity;

/// How long a broker may take to show its new rate.
const SHOWN_WITHIN: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The rates of a broker, in the order of [`RATES`]; `None` if a rate is not set.
type Rates = [Option<String>; 2];

/// The throttles for one set of moves.
#[derive(Debug)]
pub(crate) struct ReassignmentThrottle {
    rate: u64,
    /// Throttled brokers with their former rates.
    brokers: BTreeMap<i32, Rates>,
    /// The replicas that were added to the lists of topics.
    topics: BTreeMap<String, ThrottledReplicas>,
    /// Whether a move was cancelled, which deletes the rates without restoring the former ones.
    pub(super) was_cancelled: bool,
}

impl ReassignmentThrottle {
    /// Limits the bytes per second that each broker sends and receives for these moves. Brokers that are down copy
    /// nothing and are left out.
    ///
    /// # Errors
    /// A throttle could not be set. The others are removed again.
    pub(crate) async fn set(
        admin: &Admin,
        changes: &[&PlannedReassignment],
        rate: u64,
    ) -> Result<Self> {
        let (mut concerned, wanted) = concerned(changes);
        let up = up(admin).await?;
        concerned.retain(|id| up.contains(id));
        let busy = throttled_by_moves(admin).await?;
        let mut throttle = Self {
            rate,
            brokers: BTreeMap::new(),
            topics: BTreeMap::new(),
            was_cancelled: false,
        };
        for id in concerned {
            let configs = admin.describe_configs(&Resource::broker(id), false).await?;
            // A rate that belongs to another move ends with that move, so it must not be restored.
            let before = match busy.contains(&id) {
                true => Rates::default(),
                false => rates(&configs),
            };
            throttle.brokers.insert(id, before);
        }
        let names: Vec<String> = wanted.keys().cloned().collect();
        let known = topic_lists(admin, &names).await?;
        for (topic, wanted) in wanted {
            let known = known.get(&topic).cloned().unwrap_or_default();
            let [leaders, followers] = wanted;
            let new = [missing(leaders, &known[0]), missing(followers, &known[1])];
            throttle.topics.insert(topic, new);
        }
        match throttle.order(admin).await {
            Ok(()) => Ok(throttle),
            Err(failure) => {
                let left = throttle.clear(admin).await;
                Err(match left.is_empty() {
                    true => failure,
                    false => failure.hint(
                        "some replication throttles are still set: see `kcli partition unthrottle`",
                    ),
                })
            }
        }
    }

    async fn order(&self, admin: &Admin) -> Result {
        let rates = RATES.map(|key| (key.to_owned(), AlterOp::Set(self.rate.to_string())));
        for id in self.brokers.keys() {
            admin
                .alter_configs(&Resource::broker(*id), &rates, false)
                .await?;
        }
        for id in self.brokers.keys() {
            self.wait_until_shown(admin, *id).await?;
        }
        for (topic, replicas) in &self.topics {
            change_lists(admin, topic, replicas, AlterOp::Append).await?;
        }
        Ok(())
    }

    /// Waits until a broker shows the rate. If the rate is missing later, it was changed by another program, and the
    /// broker is not just late.
    async fn wait_until_shown(&self, admin: &Admin, id: i32) -> Result {
        let ours = self.rate.to_string();
        let until = Instant::now() + SHOWN_WITHIN;
        loop {
            let now = rates(&admin.describe_configs(&Resource::broker(id), false).await?);
            let is_shown = now.iter().all(|rate| rate.as_deref() == Some(&ours));
            if is_shown || Instant::now() >= until {
                return Ok(());
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// The commands that restore the former rates, for moves that outlast kcli.
    pub(super) fn to_be_restored(&self) -> Vec<String> {
        let brokers = self.brokers.iter().flat_map(|(id, before)| {
            let rates = RATES.iter().zip(before);
            rates.filter_map(move |(key, rate)| Some((id, key, rate.as_ref()?)))
        });
        brokers
            .map(|(id, key, rate)| format!("kcli config set broker/{id} {key}={rate}"))
            .collect()
    }

    /// Removes the throttles, and restores former ones. Returns those that could not be restored, and why.
    pub(super) async fn clear(&self, admin: &Admin) -> Vec<(String, CommandFailure)> {
        // The command that has cancelled the move deletes the rates, so the former ones are restored after that.
        if self.was_cancelled && self.brokers.values().flatten().any(Option::is_some) {
            tokio::time::sleep(SHOWN_WITHIN).await;
        }
        let mut left = Vec::new();
        for (topic, replicas) in &self.topics {
            if let Err(error) = clear_topic(admin, topic, replicas).await {
                left.push((format!("topic/{topic}"), error.into()));
            }
        }
        // If the moves under way are unknown, all brokers keep their rates.
        let still =
            async { Ok::<_, CommandFailure>((up(admin).await?, throttled_by_moves(admin).await?)) };
        let (up, busy) = match still.await {
            Ok(still) => still,
            Err(failure) => {
                let all = self.brokers.keys();
                left.extend(all.map(|id| (format!("broker/{id}"), failure.clone())));
                return left;
            }
        };
        for (id, before) in &self.brokers {
            if busy.contains(id) {
                continue;
            }
            let cleared = match up.contains(id) {
                true => self.clear_broker(admin, *id, before).await,
                false => Err(CommandFailure::failed(format!(
                    "broker {id} is down, so its throttle cannot be removed"
                ))),
            };
            if let Err(failure) = cleared {
                left.push((format!("broker/{id}"), failure));
            }
        }
        left
    }

    async fn clear_broker(&self, admin: &Admin, id: i32, before: &Rates) -> Result {
        let now = rates(&admin.describe_configs(&Resource::broker(id), false).await?);
        let ours = self.rate.to_string();
        let changes = RATES.iter().zip(before).zip(&now);
        let changes = changes.filter_map(|((key, before), now)| {
            let now = now.as_deref().or(self.was_cancelled.then_some(&*ours));
            let op = back(&ours, before.as_deref(), now)?;
            Some(((*key).to_owned(), op))
        });
        let changes: Vec<_> = changes.collect();
        if !changes.is_empty() {
            admin
                .alter_configs(&Resource::broker(id), &changes, false)
                .await?;
        }
        Ok(())
    }
}

/// The value that restores a rate; `None` if the rate was changed or deleted since kcli set it.
fn back(ours: &str, before: Option<&str>, now: Option<&str>) -> Option<AlterOp> {
    if now != Some(ours) {
        return None;
    }
    Some(match before {
        Some(before) => AlterOp::Set(before.to_owned()),
        None => AlterOp::Delete,
    })
}

fn rates(configs: &[ConfigEntry]) -> Rates {
    RATES.map(|key| {
        let mut own = configs.iter().filter(|config| config.name == key);
        let own = own.find(|config| config.source == ConfigSource::DynamicBroker);
        own.and_then(|config| config.value.clone())
    })
}

/// The ids of the brokers that are not fenced.
pub(crate) async fn up(admin: &Admin) -> Result<BTreeSet<i32>> {
    let cluster = admin.describe_cluster().await?;
    let up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    Ok(up.map(|broker| broker.broker.id).collect())
}

/// Brokers that take part in throttled moves under way.
async fn throttled_by_moves(admin: &Admin) -> Result<BTreeSet<i32>> {
    let moving = admin.list_reassignments(None).await?;
    let mut names: Vec<String> = moving
        .iter()
        .map(|m| m.partition.topic.to_string())
        .collect();
    names.dedup();
    let lists = topic_lists(admin, &names).await?;
    let is_throttled = |partition: &TopicPartition| {
        let of_topic = lists.get(&*partition.topic);
        let mut all = of_topic.into_iter().flatten().flatten();
        let own = format!("{}:", partition.partition);
        all.any(|name| name == "*" || name.starts_with(&own))
    };
    let throttled = moving.iter().filter(|m| is_throttled(&m.partition));
    Ok(throttled.flat_map(|m| m.replicas.iter().copied()).collect())
}

/// Reads a rate: `10MB/s`, `512k`, `1048576`.
pub(crate) fn rate(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?}: expected bytes per second, such as 10MB/s");
    match quantity::bytes(text.trim().trim_end_matches("/s")).ok_or_else(wrong)? {
        0 => Err(format!("{text:?}: the throttle must be greater than 0")),
        rate if i64::try_from(rate).is_ok() => Ok(rate),
        _ => Err(format!("{text:?}: the throttle is too large")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_bytes_a_second() {
        for (text, bytes) in [
            ("1000", 1000),
            ("10MB/s", 10 << 20),
            ("512k", 512 << 10),
            ("1GiB/s", 1 << 30),
        ] {
            assert_eq!(rate(text), Ok(bytes), "{text}");
        }
        for wrong in ["", "0", "fast", "10 parsecs"] {
            assert!(rate(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn old_replicas_are_throttled_as_leaders_and_new_ones_as_followers() {
        let change = PlannedReassignment {
            partition: TopicPartition::new("t", 3),
            from: vec![1, 2],
            to: vec![4, 2],
        };
        let (brokers, topics) = concerned(&[&change]);
        assert_eq!(brokers, BTreeSet::from([1, 2, 4]));
        let lists = topics["t"].clone().map(|names| names.join(","));
        assert_eq!(lists, ["3:1,3:2", "3:4"]);
    }

    #[test]
    fn a_rate_that_was_there_before_comes_back() {
        let set = |rate: &str| Some(AlterOp::Set(rate.to_owned()));
        assert_eq!(back("50", None, Some("50")), Some(AlterOp::Delete));
        assert_eq!(back("50", Some("10"), Some("50")), set("10"));
        // The rate was changed or deleted by another program.
        assert_eq!(back("50", Some("10"), Some("20")), None);
        assert_eq!(back("50", None, Some("20")), None);
        assert_eq!(back("50", Some("10"), None), None);
        assert_eq!(back("50", None, None), None);
    }

    #[test]
    fn replicas_that_were_throttled_before_are_not_added_and_so_not_taken_away() {
        let wanted = || vec!["3:1".to_owned(), "3:2".to_owned()];
        assert_eq!(missing(wanted(), &["3:2".to_owned()]), ["3:1"]);
        assert!(missing(wanted(), &["*".to_owned()]).is_empty());
        assert_eq!(missing(wanted(), &[]), wanted());
    }
}
