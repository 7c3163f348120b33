//! The state of one client instance: its subscription, when its next request is due, and its last
//! push.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use config::client_metrics::{ClientMatchSelector, MetricsSubscription};
use protocol::records::crc32c;
use types::{Uuid, java_host_address};

use super::TelemetryError;
use super::series::SeriesValues;

/// How often a client asks again that no subscription matches, and the longest interval. Kafka's.
const INTERVAL_MAX: Duration = Duration::from_mins(5);
/// A client is forgotten after three intervals of silence, but not before this. Kafka's.
const SILENCE_MIN: Duration = Duration::from_mins(1);
/// The entry of `metrics` that asks for all.
const ALL: &str = "*";

/// The combination of all subscriptions that match one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedSubscription {
    /// Derived from the other fields. Every broker computes the same id, so a client may push to
    /// any of them.
    pub subscription_id: i32,
    /// `metrics` of each subscription that matches. Shared: a list may have 32 KiB, and there are 16,384 clients.
    lists: Vec<Arc<[String]>>,
    /// The push interval.
    pub interval: Duration,
}

impl MergedSubscription {
    fn of(who: &ClientInstanceMetadata, subscriptions: &[MetricsSubscription]) -> Self {
        let (mut lists, mut interval) = (Vec::new(), INTERVAL_MAX);
        for subscription in subscriptions {
            if subscription.matches(|selector| who.value(selector)) {
                lists.push(Arc::clone(&subscription.metrics));
                interval = interval.min(subscription.interval);
            }
        }
        let metrics = joined(&lists).join(",");
        let text = format!("{} {} {metrics}", who.id, interval.as_millis());
        Self {
            subscription_id: crc32c(text.as_bytes()).cast_signed(),
            lists,
            interval,
        }
    }

    /// Beginnings of names, sorted, or only `*`.
    #[must_use]
    pub fn metrics(&self) -> Vec<&str> {
        joined(&self.lists)
    }

    pub(super) fn asks_for(&self, name: &str) -> bool {
        names(&self.lists).any(|start| start == ALL || name.starts_with(start))
    }

    pub(super) fn asks_for_any(&self) -> bool {
        names(&self.lists).next().is_some()
    }
}

fn names(lists: &[Arc<[String]>]) -> impl Iterator<Item = &str> {
    lists.iter().flat_map(|it| it.iter()).map(String::as_str)
}

fn joined(lists: &[Arc<[String]>]) -> Vec<&str> {
    if names(lists).any(|it| it == ALL) {
        return vec![ALL];
    }
    let sorted: BTreeSet<&str> = names(lists).collect();
    sorted.into_iter().collect()
}

/// The identity of a client instance, taken from its first request.
#[derive(Debug)]
pub(super) struct ClientInstanceMetadata {
    pub(super) id: Uuid,
    pub(super) user: String,
    pub(super) client_id: String,
    pub(super) software: Arc<ClientSoftware>,
    pub(super) peer: SocketAddr,
}

/// A client library, as it names itself in `ApiVersions`.
#[derive(Debug)]
pub(super) struct ClientSoftware {
    pub(super) name: String,
    pub(super) version: String,
}

impl ClientInstanceMetadata {
    fn value(&self, selector: ClientMatchSelector) -> String {
        match selector {
            ClientMatchSelector::InstanceId => self.id.to_string(),
            ClientMatchSelector::ClientId => self.client_id.clone(),
            ClientMatchSelector::SoftwareName => self.software.name.clone(),
            ClientMatchSelector::SoftwareVersion => self.software.version.clone(),
            ClientMatchSelector::SourceAddress => java_host_address(self.peer.ip()),
            ClientMatchSelector::SourcePort => self.peer.port().to_string(),
        }
    }
}

/// Which request a client may send before its interval is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    /// Any: it is new here, or its terms are.
    Any,
    /// The first push after a subscription comes after half an interval to one and a half.
    Push,
    /// It was told to ask for its subscription again.
    Subscription,
    Nothing,
}

#[derive(Debug)]
pub(super) struct ClientMetricsInstance {
    pub(super) who: Arc<ClientInstanceMetadata>,
    pub(super) subscription: Arc<MergedSubscription>,
    pub(super) values: Arc<SeriesValues>,
    /// The version of the subscriptions from which `terms` was computed.
    version: u64,
    due: Due,
    /// The time of the last request that was not too early.
    served: Duration,
    is_terminated: bool,
}

impl ClientMetricsInstance {
    pub(super) fn new(
        who: ClientInstanceMetadata,
        subscriptions: &[MetricsSubscription],
        version: u64,
        now: Duration,
    ) -> Self {
        Self {
            subscription: Arc::new(MergedSubscription::of(&who, subscriptions)),
            who: Arc::new(who),
            values: Arc::default(),
            version,
            due: Due::Any,
            served: now,
            is_terminated: false,
        }
    }

    /// Works out the terms again if the subscriptions have changed. Values end with the terms that asked for them.
    pub(super) fn follow(&mut self, subscriptions: &[MetricsSubscription], version: u64) {
        if std::mem::replace(&mut self.version, version) == version {
            return;
        }
        let subscription = MergedSubscription::of(&self.who, subscriptions);
        let has_changed = subscription.subscription_id != self.subscription.subscription_id;
        self.subscription = Arc::new(subscription);
        if has_changed {
            (self.values, self.due) = (Arc::default(), Due::Any);
        }
    }

    pub(super) fn on_subscribe(&mut self, now: Duration) -> Result<(), TelemetryError> {
        self.take_turn(Due::Subscription, now)?;
        self.due = Due::Push;
        Ok(())
    }

    /// The last push may come at any time, and ends the series.
    pub(super) fn on_push(&mut self, is_last: bool, now: Duration) -> Result<(), TelemetryError> {
        if self.is_terminated {
            return Err(TelemetryError::Terminated);
        }
        self.is_terminated = is_last;
        if is_last {
            self.values = Arc::default();
        } else {
            self.take_turn(Due::Push, now)?;
        }
        self.due = Due::Nothing;
        Ok(())
    }

    /// The client has got an error after which it asks for its subscription at once.
    pub(super) const fn expect_subscribe(&mut self) {
        self.due = Due::Subscription;
    }

    pub(super) const fn is_terminated(&self) -> bool {
        self.is_terminated
    }

    pub(super) fn is_gone(&self, now: Duration) -> bool {
        now.saturating_sub(self.served) >= SILENCE_MIN.max(3 * self.subscription.interval)
    }

    fn take_turn(&mut self, request: Due, now: Duration) -> Result<(), TelemetryError> {
        let is_due = self.due == Due::Any || self.due == request;
        if !is_due && now.saturating_sub(self.served) < self.subscription.interval {
            return Err(TelemetryError::TooEarly);
        }
        self.served = now;
        Ok(())
    }
}
