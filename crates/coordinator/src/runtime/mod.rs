//! The lifecycle that all coordinators share, like Kafka's `CoordinatorRuntime` but without threads, locks or I/O.
//!
//! A coordinator keeps its state in an internal topic, with one [`CoordinatorShard`] for each partition. A
//! [`ShardRuntime`] drives one shard for as long as a broker leads that partition, and reaches the broker through a
//! [`PartitionWriter`]. The broker implements that trait, and so do the tests.
//!
//! ```text
//!  elected ─► Loading ── log replayed ──► Loaded ── high watermark reaches the replayed end ──► active
//!                ▲                           │
//!                └──── an append failed ─────┤   waiting clients get NOT_COORDINATOR
//!  resigned ─► Unloaded ◄────────────────────┘
//!
//!  request ─► shard.handle ─► step.append ─► step.respond ─► deferred to the high watermark ─► take_responses
//! ```
//!
//! A shard may change its state before the append has succeeded. Nothing is rolled back: after a failed append the
//! shard is discarded and the log is replayed again.

mod deferred;
mod replay;
mod shard;
#[cfg(test)]
pub(crate) mod testing;

use std::collections::HashMap;
use std::time::Duration;

use metadata::MetadataDelta;
use types::{ErrorCode, LeaderEpoch, Offset};

use self::deferred::DeferredResponses;
pub use self::replay::{ReplayEntry, read_entries};
pub use self::shard::{
    AppendFailed, CoordinatorShard, CoordinatorTime, EncodedKeyValue, EncodedRecords,
    PartitionWriter, RequestId, ShardContext, ShardStep,
};
pub(crate) use self::shard::{java_hash, kafka_partition};

/// Disconnected clients are not purged while fewer clients than this are waiting.
const PURGE_MIN: usize = 1024;

/// Drives one shard, and holds the clients `C` that wait for its responses. Its owner locks it.
///
/// After every event the owner calls [`ShardRuntime::on_high_watermark`], then [`ShardRuntime::take_responses`] and
/// [`ShardRuntime::next_deadline`].
#[derive(Debug)]
pub struct ShardRuntime<S: CoordinatorShard, C> {
    elected_epoch: LeaderEpoch,
    state: ShardState<S>,
    reload_count: u64,
    reload_backoff: Duration,
    /// The monotonic time of the last failed append.
    failed_at: Option<Duration>,
    deferred: DeferredResponses<(RequestId, S::Response)>,
    waiting: HashMap<RequestId, C>,
    next_request_id: u64,
    /// The size of `waiting` at which disconnected clients are purged.
    purge_at: usize,
    is_disconnected: fn(&C) -> bool,
    /// Clients that were waiting when the shard was discarded.
    not_coordinator: Vec<C>,
}

#[derive(Debug)]
enum ShardState<S> {
    /// The log is being replayed, or is queued for that.
    Loading,
    Loaded {
        shard: Box<S>,
        /// The end of the replayed log, until the high watermark has reached it and the shard is active.
        uncommitted_to: Option<Offset>,
    },
    /// The broker has resigned. This state is final.
    Unloaded,
}

impl<S: CoordinatorShard, C> ShardRuntime<S, C> {
    /// Creates the runtime for a broker that became the leader in `elected_epoch`. The owner starts the first load.
    /// `reload_backoff` delays the reload when appends fail repeatedly.
    #[must_use]
    pub fn new(
        elected_epoch: LeaderEpoch,
        reload_backoff: Duration,
        is_disconnected: fn(&C) -> bool,
    ) -> Self {
        Self {
            elected_epoch,
            state: ShardState::Loading,
            reload_count: 0,
            reload_backoff,
            failed_at: None,
            deferred: DeferredResponses::default(),
            waiting: HashMap::new(),
            next_request_id: 0,
            purge_at: PURGE_MIN,
            is_disconnected,
            not_coordinator: Vec::new(),
        }
    }

    /// Installs a shard that has replayed the log up to `end_offset` (exclusive). Ignored unless a load is expected.
    pub fn on_loaded(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
        shard: S,
        end_offset: Offset,
    ) {
        if !matches!(self.state, ShardState::Loading) {
            return;
        }
        if shard.needs_reload(cx.image) {
            return self.reload(writer);
        }
        self.state = ShardState::Loaded {
            shard: Box::new(shard),
            uncommitted_to: Some(end_offset),
        };
    }

    /// Passes a request to the shard. The client comes back from [`ShardRuntime::take_responses`], now or later.
    ///
    /// # Errors
    /// The request failed validation, or the shard is not active. The client is dropped.
    pub fn handle(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
        request: S::Request<'_>,
        client: C,
    ) -> Result<(), ErrorCode> {
        S::validate(self.active_shard().ok(), writer, cx, &request)?;
        self.active_shard()?;
        if self.waiting.len() >= self.purge_at {
            (self.waiting).retain(|_, client| !(self.is_disconnected)(client));
            self.purge_at = PURGE_MIN.max(self.waiting.len() * 2);
        }
        let id = RequestId(self.next_request_id);
        self.next_request_id += 1;
        self.waiting.insert(id, client);
        self.execute(writer, cx, |shard, step| shard.handle(step, id, request));
        Ok(())
    }

    /// Topics or feature levels have changed.
    pub fn on_metadata(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
        delta: &MetadataDelta,
    ) {
        if (self.loaded_shard()).is_some_and(|shard| shard.needs_reload(cx.image)) {
            return self.reload(writer);
        }
        self.execute(writer, cx, |shard, step| shard.on_metadata(step, delta));
    }

    /// [`ShardRuntime::next_deadline`] has passed.
    pub fn on_timer(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
    ) {
        let code = ErrorCode::CoordinatorNotAvailable;
        let fail = |(id, response)| (id, S::fail_response(response, code));
        self.deferred.expire(cx.now.monotonic, fail);
        self.execute(writer, cx, S::on_timer);
    }

    /// Releases the responses that the high watermark covers, and activates a loaded shard. The shard may append.
    pub fn on_high_watermark(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
        high_watermark: Offset,
    ) {
        let ShardState::Loaded { uncommitted_to, .. } = &mut self.state else {
            return;
        };
        let activates = uncommitted_to.take_if(|end| high_watermark >= *end);
        self.deferred.on_high_watermark(high_watermark);
        self.execute(writer, cx, |shard, step| {
            if activates.is_some() {
                shard.on_active(step);
            }
            shard.on_committed(step, high_watermark)
        });
    }

    /// Runs one event on the shard, if it is loaded. Events that only one kind of coordinator has, such as a
    /// transaction marker, enter here.
    pub fn execute(
        &mut self,
        writer: &mut dyn PartitionWriter<S>,
        cx: &ShardContext<'_, S::Settings>,
        event: impl FnOnce(&mut S, &mut ShardStep<'_, S>) -> Result<(), AppendFailed>,
    ) {
        let ShardState::Loaded {
            shard,
            uncommitted_to,
        } = &mut self.state
        else {
            return;
        };
        let (waiting, is_disconnected) = (&self.waiting, self.is_disconnected);
        let mut step = ShardStep {
            now: cx.now,
            image: cx.image,
            settings: cx.settings,
            is_active: uncommitted_to.is_none(),
            elected_epoch: self.elected_epoch,
            reload_count: self.reload_count,
            writer: &mut *writer,
            deferred: &mut self.deferred,
            is_abandoned: &|id| waiting.get(&id).is_none_or(is_disconnected),
        };
        if event(shard, &mut step).is_ok() {
            return;
        }
        // What the shard tried to write may be due again right after the reload, so a repeated failure backs off.
        let (now, backoff) = (cx.now.monotonic, self.reload_backoff);
        let previous = self.failed_at.replace(now);
        let is_repeated = previous.is_some_and(|previous| now < previous + 2 * backoff);
        self.discard();
        writer.load(if is_repeated { backoff } else { Duration::ZERO });
    }

    /// The clients whose requests are complete. One without a response must get `NOT_COORDINATOR`.
    pub fn take_responses(&mut self) -> impl Iterator<Item = (C, Option<S::Response>)> {
        let failed = self.not_coordinator.drain(..).map(|client| (client, None));
        let ready = self.deferred.drain_ready();
        failed.chain(
            ready.filter_map(|(id, response)| Some((self.waiting.remove(&id)?, Some(response)))),
        )
    }

    /// The monotonic time at which [`ShardRuntime::on_timer`] has work, or an earlier one.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Duration> {
        let shard = self.loaded_shard()?;
        let deferred = self.deferred.next_deadline().filter(|_| !shard.is_paused());
        shard.next_deadline().into_iter().chain(deferred).min()
    }

    /// Discards the shard and replays the log again at once.
    pub fn reload(&mut self, writer: &mut dyn PartitionWriter<S>) {
        self.discard();
        writer.load(Duration::ZERO);
    }

    /// Discards the shard and fails the waiting clients. The owner starts the next load.
    pub fn discard(&mut self) {
        if self.loaded_shard().is_some() {
            self.state = ShardState::Loading;
            self.reload_count += 1;
            self.fail_not_coordinator();
        }
    }

    /// The broker has resigned. Drops the shard for good and fails the waiting clients.
    pub fn unload(&mut self) {
        self.state = ShardState::Unloaded;
        self.fail_not_coordinator();
    }

    fn fail_not_coordinator(&mut self) {
        self.deferred = DeferredResponses::default();
        self.reject_waiting();
    }

    /// Fails the waiting clients with `NOT_COORDINATOR`. Their requests may still take effect, as after a disconnect.
    pub fn reject_waiting(&mut self) {
        let mut clients = Vec::from_iter(std::mem::take(&mut self.waiting));
        // Seeded tests need an order that does not depend on hashing.
        clients.sort_unstable_by_key(|(id, _)| *id);
        let clients = clients.into_iter().map(|(_, client)| client);
        self.not_coordinator.extend(clients);
    }

    /// The shard, if it serves requests.
    ///
    /// # Errors
    /// `COORDINATOR_LOAD_IN_PROGRESS`, or `NOT_COORDINATOR` after [`ShardRuntime::unload`].
    pub fn active_shard(&self) -> Result<&S, ErrorCode> {
        match &self.state {
            ShardState::Loaded {
                shard,
                uncommitted_to: None,
            } => Ok(shard),
            ShardState::Unloaded => Err(ErrorCode::NotCoordinator),
            _ => Err(ErrorCode::CoordinatorLoadInProgress),
        }
    }

    /// The shard, even if the log that it has replayed is not committed yet.
    #[must_use]
    pub fn loaded_shard(&self) -> Option<&S> {
        match &self.state {
            ShardState::Loaded { shard, .. } => Some(shard),
            ShardState::Loading | ShardState::Unloaded => None,
        }
    }
}
