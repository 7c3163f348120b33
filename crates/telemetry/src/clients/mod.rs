//! The metrics that clients push to one broker (KIP-714).
//!
//! ```text
//! GetTelemetrySubscriptions ─► subscribe ─► MergedSubscription: which metrics, how often
//! PushTelemetry ─► admit (interval, subscription id, size) ─► keep (decompress, read) ─► /metrics
//! ```
//!
//! A broker keeps the last push of each client until the client terminates or is silent for three
//! intervals. There is no timer: requests and scrapes evict silent clients.

mod instance;
mod instance_cache;
mod page;
mod series;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::client_metrics::MetricsSubscription;
use parking_lot::Mutex;
use protocol::records::compression::decompress;
use protocol::records::{BatchError, Compression};
use types::{Clock, Uuid};

pub use instance::MergedSubscription;
use instance::{ClientInstanceMetadata, ClientMetricsInstance, ClientSoftware};
use instance_cache::ClientInstanceCache;
pub use page::TelemetryTopics;
use series::SeriesValues;

/// The newest connections whose library is remembered. That of an older one is "unknown".
const CONNECTIONS_MAX: usize = 32_768;
/// A `client.id` is cut to this length, and a library's name and version to a quarter of it.
const NAME_BYTES_MAX: usize = 256;
/// Requests look for silent clients at most this often.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Why a `GetTelemetrySubscriptions` or `PushTelemetry` request is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TelemetryError {
    /// The push interval has not elapsed.
    #[error("the request arrived before the next push interval")]
    TooEarly,
    /// The broker has reached its limit of client instances.
    #[error("the broker has reached its limit of clients that push metrics")]
    Crowded,
    /// The client instance id is one that Kafka reserves.
    #[error("the client instance id is reserved")]
    ReservedId,
    /// The client has already sent a terminating push.
    #[error("the client has already sent a terminating push")]
    Terminated,
    /// The client's subscription has changed.
    #[error("the subscription id is not the current one")]
    UnknownSubscription,
    /// The compression type is unknown.
    #[error("the compression type is unknown")]
    UnknownCompression,
    /// The push exceeds `telemetry.max.bytes`.
    #[error("the metrics are larger than telemetry.max.bytes")]
    TooLarge,
    /// The metrics cannot be decompressed, or are not valid OTLP.
    #[error("the metrics cannot be read")]
    Malformed,
}

/// The configured limits on client metrics.
#[derive(Clone, Copy, Debug)]
pub struct TelemetryLimits {
    /// The largest push, both before and after decompression: `telemetry.max.bytes`.
    pub push_bytes: usize,
    /// The maximum number of series of all clients together.
    pub series_count: usize,
}

/// The client that sent a telemetry request.
#[derive(Clone, Copy, Debug)]
pub struct TelemetryCaller<'a> {
    /// The id of the connection.
    pub connection: u64,
    /// The client's address.
    pub peer: SocketAddr,
    /// The principal. Instance ids are public, so the same id under another user is another client.
    pub user: &'a str,
    /// `client.id`.
    pub client_id: &'a str,
    /// The client instance id.
    pub id: Uuid,
}

/// A `PushTelemetry` request.
#[derive(Clone, Debug)]
pub struct TelemetryPush {
    /// [`MergedSubscription::subscription_id`].
    pub subscription_id: i32,
    /// Whether this is the client's terminating push.
    pub is_last: bool,
    /// `None` for an unknown codec.
    pub compression: Option<Compression>,
    /// OTLP's `MetricsData`.
    pub metrics: Bytes,
}

/// A push that has passed the checks, and that [`ClientMetricsManager::keep`] has yet to decode.
#[derive(Debug)]
pub struct AdmittedPush {
    who: Arc<ClientInstanceMetadata>,
    subscription: Arc<MergedSubscription>,
    before: Arc<SeriesValues>,
    compression: Compression,
    metrics: Bytes,
}

/// Manages the client metrics of one broker. All connections share it. Its lock is never held while
/// a push is decoded or a page is written.
#[derive(Debug)]
pub struct ClientMetricsManager {
    limits: TelemetryLimits,
    clock: Arc<dyn Clock>,
    topics: Arc<dyn TelemetryTopics>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    subscriptions: Vec<MetricsSubscription>,
    /// Grows with each change of `subscriptions`.
    version: u64,
    /// By the id of the connection, which only grows.
    software: BTreeMap<u64, Arc<ClientSoftware>>,
    instances: ClientInstanceCache,
    swept: Duration,
    counts: Counts,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    pushes: usize,
    refused: usize,
    dropped: usize,
}

impl ClientMetricsManager {
    /// Without subscriptions.
    #[must_use]
    pub fn new(
        limits: TelemetryLimits,
        clock: Arc<dyn Clock>,
        topics: Arc<dyn TelemetryTopics>,
    ) -> Self {
        Self {
            limits,
            clock,
            topics,
            state: Mutex::default(),
        }
    }

    /// Replaces all subscriptions. Clients learn of it with their next request.
    pub fn set_subscriptions(&self, subscriptions: Vec<MetricsSubscription>) {
        let mut state = self.state.lock();
        state.subscriptions = subscriptions;
        state.version += 1;
    }

    /// Remembers the library that has named itself on a connection.
    pub fn on_software(&self, connection: u64, name: &str, version: &str) {
        let software = Arc::new(ClientSoftware {
            name: cut(name, NAME_BYTES_MAX / 4),
            version: cut(version, NAME_BYTES_MAX / 4),
        });
        let mut state = self.state.lock();
        state.software.insert(connection, software);
        if state.software.len() > CONNECTIONS_MAX {
            state.software.pop_first();
        }
    }

    /// Tells a client what to push.
    ///
    /// # Errors
    /// [`TelemetryError::TooEarly`], [`TelemetryError::Crowded`].
    pub fn subscribe(
        &self,
        caller: &TelemetryCaller<'_>,
    ) -> Result<Arc<MergedSubscription>, TelemetryError> {
        let now = self.clock.monotonic();
        let mut state = self.state.lock();
        let subscription = state.with_instance(caller, now, |instance| {
            instance.on_subscribe(now)?;
            Ok(Arc::clone(&instance.subscription))
        });
        state.count(subscription)
    }

    /// Checks a push without reading it. `None` if there is nothing to read: it is the last one, or the client was asked
    /// for no metrics.
    ///
    /// # Errors
    /// Any [`TelemetryError`] but `Malformed`, in the order of Kafka's checks.
    pub fn admit(
        &self,
        caller: &TelemetryCaller<'_>,
        push: TelemetryPush,
    ) -> Result<Option<AdmittedPush>, TelemetryError> {
        let mut state = self.state.lock();
        let admitted = state.admit(caller, push, self.limits, self.clock.monotonic());
        state.count(admitted)
    }

    /// Reads a push and keeps its values in the place of the client's former ones. Decompresses up to
    /// [`TelemetryLimits::push_bytes`]: not for a thread that serves connections.
    ///
    /// # Errors
    /// [`TelemetryError::TooLarge`], [`TelemetryError::Malformed`]. The former values stay.
    pub fn keep(&self, push: &AdmittedPush) -> Result<(), TelemetryError> {
        let read = push.read(self.limits.push_bytes);
        let mut state = self.state.lock();
        let (values, dropped_count) = state.count(read)?;
        state.counts.pushes += 1;
        state.counts.dropped += dropped_count;
        state.store(push, values, self.limits.series_count);
        Ok(())
    }
}

impl AdmittedPush {
    fn read(&self, bytes_max: usize) -> Result<(SeriesValues, usize), TelemetryError> {
        if self.metrics.is_empty() {
            return Ok((SeriesValues::new(), 0));
        }
        let data = decompress(self.compression, &self.metrics, bytes_max);
        let data = data.map_err(|error| match error {
            BatchError::DecompressedTooLarge { .. } => TelemetryError::TooLarge,
            _ => TelemetryError::Malformed,
        })?;
        series::read(&data, &self.subscription, &self.before)
            .map_err(|_malformed| TelemetryError::Malformed)
    }
}

impl State {
    fn admit(
        &mut self,
        caller: &TelemetryCaller<'_>,
        push: TelemetryPush,
        limits: TelemetryLimits,
        now: Duration,
    ) -> Result<Option<AdmittedPush>, TelemetryError> {
        if [Uuid::ZERO, Uuid::ONE].contains(&caller.id) {
            return Err(TelemetryError::ReservedId);
        }
        self.with_instance(caller, now, |instance| {
            instance.on_push(push.is_last, now)?;
            let compression = match push.compression {
                _ if push.subscription_id != instance.subscription.subscription_id => {
                    Err(TelemetryError::UnknownSubscription)
                }
                known => known.ok_or(TelemetryError::UnknownCompression),
            };
            let compression = compression.inspect_err(|_| instance.expect_subscribe())?;
            if push.metrics.len() > limits.push_bytes {
                return Err(TelemetryError::TooLarge);
            }
            let is_wanted = !push.is_last && instance.subscription.asks_for_any();
            Ok(is_wanted.then(|| AdmittedPush {
                who: Arc::clone(&instance.who),
                subscription: Arc::clone(&instance.subscription),
                before: Arc::clone(&instance.values),
                compression,
                metrics: push.metrics,
            }))
        })
    }

    /// Acts on the client, with current terms. It may have subscribed at another broker.
    fn with_instance<T>(
        &mut self,
        caller: &TelemetryCaller<'_>,
        now: Duration,
        act: impl FnOnce(&mut ClientMetricsInstance) -> Result<T, TelemetryError>,
    ) -> Result<T, TelemetryError> {
        if now.saturating_sub(self.swept) >= SWEEP_INTERVAL {
            self.sweep(now);
        }
        if self.instances.get(caller.user, caller.id).is_none() {
            self.instances.maybe_add(caller.user, || {
                let who = who_is(caller, self.software.get(&caller.connection).cloned());
                ClientMetricsInstance::new(who, &self.subscriptions, self.version, now)
            });
        }
        let outcome = self.instances.change(caller.user, caller.id, |instance| {
            instance.follow(&self.subscriptions, self.version);
            act(instance)
        });
        outcome.unwrap_or(Err(TelemetryError::Crowded))
    }

    fn store(&mut self, push: &AdmittedPush, values: SeriesValues, series_max: usize) {
        // The client may have ended, or got other terms, while its push was read.
        let is_current = |it: &ClientMetricsInstance| {
            !it.is_terminated()
                && it.subscription.subscription_id == push.subscription.subscription_id
        };
        let instance = self.instances.get(&push.who.user, push.who.id);
        if instance.is_some_and(is_current) {
            self.counts.dropped += self.instances.store(&push.who, values, series_max);
        }
    }

    /// Forgets silent clients, and values that no subscription asks for any more. Without room for another client, also
    /// those without values: their next request brings them back.
    fn sweep(&mut self, now: Duration) {
        self.swept = now;
        let is_crowded = self.instances.is_full();
        self.instances.retain(|instance| {
            if instance.is_gone(now) {
                return false;
            }
            if !instance.values.is_empty() {
                instance.follow(&self.subscriptions, self.version);
            }
            !(is_crowded && instance.values.is_empty())
        });
    }

    fn count<T>(&mut self, outcome: Result<T, TelemetryError>) -> Result<T, TelemetryError> {
        self.counts.refused += usize::from(outcome.is_err());
        outcome
    }
}

fn who_is(
    caller: &TelemetryCaller<'_>,
    software: Option<Arc<ClientSoftware>>,
) -> ClientInstanceMetadata {
    let unknown = || ClientSoftware {
        name: "unknown".to_owned(),
        version: "unknown".to_owned(),
    };
    ClientInstanceMetadata {
        id: caller.id,
        user: caller.user.to_owned(),
        client_id: cut(caller.client_id, NAME_BYTES_MAX),
        software: software.unwrap_or_else(|| Arc::new(unknown())),
        peer: caller.peer,
    }
}

fn cut(text: &str, bytes_max: usize) -> String {
    let kept = text.get(..text.floor_char_boundary(bytes_max));
    kept.unwrap_or_default().to_owned()
}
