//! The worker thread, which derives events, stores them and answers queries, one item at a time.
//!
//! ```text
//! work ─► in memory and in sled's buffer at once ─► a second later: flushed, bounds checked ─► sleeps until more comes
//! ```
//!
//! A killed process loses its local events of the last second. Those of the metadata come again with the replay.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use metadata::{MetadataImage, MetadataOffset};
use serde_json::json;
use tracing::{info, warn};
use types::{Clock, TimestampMs};

use crate::backlog::{BacklogRest, QueuedEntry};
use crate::collector::EventCollector;
use crate::derive::ReplayedEntry;
use crate::recent_events::RecentEvents;
use crate::store::{self, EventStore};
use crate::work::{EventQueueState, EventRedactor, EventWorkItem};
use crate::{
    Event, EventCode, EventPage, EventQuery, EventStoreConfig, EventSubject, Severity,
    TopicHistoryQuery, TopicHistoryResult,
};

/// A flush syncs the disk. It waits until the failover that caused the events is over, and takes all of them.
const FLUSH_AFTER: Duration = Duration::from_secs(1);
/// A store that has failed is opened again with the first work after this time.
const REOPEN_AFTER: Duration = Duration::from_secs(30);
/// The history's time never goes back, so a controller whose clock is further ahead must not set it.
const AHEAD_MAX_MS: TimestampMs = 3_600_000;
/// The thread gives way to the others. When a broker with 100,000 partitions returns, their history takes a third of the
/// processor time, and their ISRs should not wait for it. On Linux the value belongs to the thread.
const NICENESS: i32 = 10;
/// Lines in the log between two flushes.
const LINES_MAX: usize = 20;

pub(crate) struct EventWorker {
    settings: EventStoreConfig,
    clock: Arc<dyn Clock>,
    shared: Arc<EventQueueState>,
    recent: RecentEvents,
    store: Option<EventStore>,
    /// The offset of the last entry received, whether or not it was stored.
    offset: MetadataOffset,
    /// The image after that entry, while further entries wait.
    image: Option<MetadataImage>,
    /// The dropped events and entries that have been reported.
    reported_drop_count: usize,
    /// Whether recent events are missing from the store, because the disk was full or no store was
    /// open.
    has_unstored: bool,
    /// The monotonic time at which the store last failed.
    failed_at: Option<Duration>,
    /// The monotonic time of the next flush, if there was work since the last one.
    flush_at: Option<Duration>,
    /// Events for the log since the last flush.
    line_count: usize,
}

impl EventWorker {
    pub(crate) fn new(
        settings: EventStoreConfig,
        clock: Arc<dyn Clock>,
        shared: Arc<EventQueueState>,
    ) -> Self {
        Self {
            recent: RecentEvents::new(clock.wall_ms()),
            settings,
            clock,
            shared,
            store: None,
            offset: -1,
            image: None,
            reported_drop_count: 0,
            has_unstored: false,
            failed_at: None,
            flush_at: None,
            line_count: 0,
        }
    }

    pub(crate) fn run(mut self, works: &Receiver<EventWorkItem>) {
        let _is_lowered = rustix::process::nice(NICENESS);
        self.open();
        loop {
            let work = match self.pause() {
                Some(Duration::ZERO) => Err(RecvTimeoutError::Timeout),
                Some(pause) => match works.recv_timeout(pause) {
                    // The `Clock` decides when a flush is due, not the length of this wait.
                    Err(RecvTimeoutError::Timeout) if self.flush_at.is_some() => continue,
                    work => work,
                },
                None => works.recv().map_err(RecvTimeoutError::from),
            };
            match work {
                Ok(EventWorkItem::Stop(reply)) => {
                    self.with_store(EventStore::flush);
                    self.close();
                    let _is_awaited = reply.send(());
                    return;
                }
                Ok(work) => self.on_work(work),
                Err(RecvTimeoutError::Timeout) => self.flush(),
                Err(RecvTimeoutError::Disconnected) => return self.close(),
            }
        }
    }

    /// How long there is nothing to do without work: at rest, until old events are to be removed.
    fn pause(&self) -> Option<Duration> {
        match self.flush_at {
            Some(at) => Some(at.saturating_sub(self.clock.monotonic())),
            None => Some(self.store.as_ref()?.until_pruning(self.pruning_time())),
        }
    }

    /// The time by which events expire. It does not advance while expiry is suspended.
    fn pruning_time(&self) -> TimestampMs {
        let is_suspended = self.shared.is_expiry_suspended.load(Ordering::Relaxed);
        match &self.store {
            Some(store) if is_suspended => store.pruned_at(),
            _ => self.clock.wall_ms(),
        }
    }

    fn on_work(&mut self, work: EventWorkItem) {
        let now = self.clock.monotonic();
        if self.failed_at.is_some_and(|at| now >= at + REOPEN_AFTER) {
            self.open();
        }
        self.store_recent();
        match work {
            EventWorkItem::Entry(entry) => self.on_queued_entry(*entry),
            EventWorkItem::Local(event) => {
                self.shared.backlog.lock().on_event_taken(&event);
                self.on_local(*event);
            }
            EventWorkItem::Events(work) => {
                let (query, sight, reply) = *work;
                self.shared.questions.subtract(1);
                if !reply.is_closed() {
                    let _is_awaited = reply.send(self.find(&query, &sight));
                }
            }
            EventWorkItem::Topic(work) => {
                let (question, reply) = *work;
                self.shared.questions.subtract(1);
                if !reply.is_closed() {
                    let _is_awaited = reply.send(self.topic_at(&question));
                }
            }
            EventWorkItem::Stop(_) => {}
        }
    }

    fn on_queued_entry(&mut self, queued: QueuedEntry) {
        let rest = self.shared.backlog.lock().on_entry_taken(&queued);
        let replayed_at = queued.replayed_at;
        let entry = queued.replay(self.image.take());
        match &entry {
            Some(entry) => self.on_entry(entry, replayed_at),
            None => self.shared.dropped.add_one(),
        }
        match rest {
            BacklogRest::Entries => self.image = entry.map(|entry| entry.after),
            BacklogRest::Gap(gap) => {
                let (image, at) = *gap;
                let snapshot = ReplayedEntry {
                    before: image.clone(),
                    after: image,
                    records: Vec::new(),
                };
                self.on_entry(&snapshot, at);
            }
            BacklogRest::Nothing => {}
        }
        self.flush_soon();
    }

    fn on_entry(&mut self, entry: &ReplayedEntry, replayed_at: TimestampMs) {
        self.offset = entry.after.offset();
        let is_replay = entry.after.offset() < self.settings.registered_at;
        let is_known = match &self.store {
            Some(store) => entry.after.offset() <= store.offset(),
            None => is_replay,
        };
        // The time of an old entry without a cause is unknown. The next entry with a time tells of the gap.
        let is_undated = is_replay && entry.decided_at().is_none();
        if is_known || is_undated {
            if !is_known && entry.records.is_empty() {
                self.with_store(|store| {
                    store.skip(entry);
                    Ok(())
                });
            }
            return;
        }
        let at = entry.decided_at().unwrap_or(replayed_at);
        let at = at.min(replayed_at.saturating_add(AHEAD_MAX_MS));
        let is_next = self.bridge_gap(&entry.before, at);
        let (events, delta) = entry.events(self.settings.node_id, replayed_at);
        if is_next {
            self.with_store(|store| store.add_entry(entry, &delta, &events, at));
        }
        if !is_replay {
            events.iter().for_each(|event| self.log(event));
        }
        self.remember(&events);
        if self.store.as_ref().is_some_and(EventStore::has_grown) {
            self.flush();
        }
    }

    /// Takes up the image if the store lacks entries before it, and tells of that. Returns whether the store has reached it.
    fn bridge_gap(&mut self, image: &MetadataImage, at: TimestampMs) -> bool {
        let Some(store) = self
            .store
            .as_ref()
            .filter(|it| it.offset() < image.offset())
        else {
            return true;
        };
        let (id, from) = (self.settings.node_id, store.last_at());
        if self.with_store(|store| store.jump_to(image, at)).is_none() {
            return false;
        }
        let mut event = match from {
            Some(from) => {
                let message = format!(
                    "broker {id} missed earlier metadata changes; other brokers may have their \
                     events"
                );
                self.own(EventCode::EventsMissed, message, json!({ "since": from }))
            }
            None => {
                let message = format!("broker {id} has no events from before this point");
                self.own(EventCode::HistoryBegun, message, json!({}))
            }
        };
        event.at = at;
        self.log(&event);
        self.on_local(event);
        true
    }

    fn own(&self, code: EventCode, message: String, details: serde_json::Value) -> Event {
        let about = EventSubject::Broker(self.settings.node_id.0);
        let mut event = Event::new(code, about, message, details);
        event.at = self.clock.wall_ms();
        event
    }

    fn on_local(&mut self, mut event: Event) {
        event.node = self.settings.node_id.0;
        event.id = format!("b{}-{}", event.node, self.recent.cursor());
        self.with_store(|store| store.add_events([&event]));
        self.remember(&[event]);
        self.flush_soon();
    }

    fn remember(&mut self, events: &[Event]) {
        if !events.is_empty() {
            for event in events {
                self.recent.push(event);
            }
            self.shared.cursor.send_replace(self.recent.cursor());
        }
    }

    /// All at the level `info`: the node that decides or suffers has its own warning.
    fn log(&mut self, event: &Event) {
        self.line_count += 1;
        if self.line_count <= LINES_MAX {
            let by = event
                .by
                .as_ref()
                .map(|by| tracing::field::debug(&by.principal));
            // Names and values are users' text, and are quoted so that none makes a line of its own.
            info!(target: "events", event = %event.code, id = %event.id, about = ?event.about, what = ?event.message, by);
        }
    }

    fn flush_soon(&mut self) {
        let at = self.clock.monotonic() + FLUSH_AFTER;
        self.flush_at.get_or_insert(at);
    }

    fn flush(&mut self) {
        if let count @ 1.. = std::mem::take(&mut self.line_count).saturating_sub(LINES_MAX) {
            info!(
                target: "events",
                count,
                "further events were not logged; run kcli events to see them"
            );
        }
        self.shared.of_partitions.take();
        if let count @ 1.. = self.shared.dropped.get() - self.reported_drop_count {
            self.reported_drop_count += count;
            warn!(
                event = %EventCode::EventsMissed,
                count,
                "events arrived faster than they could be stored"
            );
            let message = format!(
                "{count} events or metadata changes were dropped because they arrived faster \
                 than they could be stored"
            );
            self.on_local(self.own(EventCode::EventsMissed, message, json!({ "count": count })));
        }
        let now = self.pruning_time();
        self.with_store(|store| {
            store.flush()?;
            store.prune(now)
        });
        self.flush_at = None;
    }

    /// The newest events that are wanted.
    fn find(&mut self, query: &EventQuery, sight: &EventRedactor) -> EventPage {
        let now = self.clock.wall_ms();
        let mut newest = EventCollector::new(query, sight);
        let news = query.after.and_then(|cursor| self.recent.after(cursor));
        if let Some(news) = news {
            news.for_each(|event| _ = newest.offer(event));
            return newest.found(self.recent.cursor(), now);
        }
        drop(news);
        let since = query.since.unwrap_or(0).max(self.settings.horizon(now));
        let until = query.until.unwrap_or(TimestampMs::MAX);
        self.with_store(|store| store.events(since, until, |event| newest.offer(event)));
        if self.has_unstored {
            let recent = self
                .recent
                .all()
                .filter(|it| since < it.at && it.at <= until);
            recent.for_each(|event| _ = newest.offer(event));
        }
        newest.found(self.recent.cursor(), now)
    }

    fn topic_at(&mut self, question: &TopicHistoryQuery) -> TopicHistoryResult {
        let now = self.clock.wall_ms();
        let known = self.with_store(|store| store.topic_at(question, now));
        let store = self.store.as_ref();
        let behind = store.filter(|it| it.offset() < self.offset);
        match (known, behind.and_then(EventStore::last_at)) {
            (Some(TopicHistoryResult::Exactly { topic }), Some(as_of)) if as_of < question.at => {
                TopicHistoryResult::Earlier { topic, as_of }
            }
            (known, _) => known.unwrap_or(TopicHistoryResult::Nothing { since: None }),
        }
    }

    fn open(&mut self) {
        self.failed_at = None;
        // A store that is opened again has what this process has written.
        let settings = EventStoreConfig {
            registered_at: self.settings.registered_at.max(self.offset + 1),
            ..self.settings.clone()
        };
        match store::guarded(|| EventStore::open(&settings, self.clock.wall_ms())) {
            Ok((store, discarded)) => {
                self.store = Some(store);
                if let Some(reason) = discarded {
                    warn!(event = %EventCode::HistoryBegun, %reason, "recreating the event store");
                    let message = "the event store was unusable and has been recreated".to_owned();
                    let event = self.own(EventCode::HistoryBegun, message, json!({}));
                    self.on_local(event.with_severity(Severity::Warning));
                }
            }
            Err(error) => self.on_failure(&error),
        }
    }

    /// Stores what happened while that was not possible.
    fn store_recent(&mut self) {
        if self.has_unstored && self.store.as_ref().is_some_and(EventStore::has_free_space) {
            self.has_unstored = false;
            let recent: Vec<_> = self.recent.all().collect();
            self.with_store(|store| store.add_events(&recent));
            self.flush_soon();
        }
    }

    /// `None` if there is no store, or it has failed now.
    fn with_store<T>(
        &mut self,
        work: impl FnOnce(&mut EventStore) -> Result<T, store::Error>,
    ) -> Option<T> {
        let store = self.store.as_mut()?;
        let done = store::guarded(|| work(store));
        done.inspect_err(|error| self.on_failure(error)).ok()
    }

    fn on_failure(&mut self, error: &store::Error) {
        if !std::mem::replace(&mut self.has_unstored, true) {
            warn!(%error, "cannot store events at the moment; the newest are kept in memory");
        }
        if self.store.is_some() && matches!(error, store::Error::DiskFull(_)) {
            return;
        }
        if let Some(store) = self.store.as_ref().filter(|_| error.is_damage()) {
            store.condemn();
        }
        self.close();
        self.failed_at = Some(self.clock.monotonic());
    }

    fn close(&mut self) {
        // sled writes when it is dropped, and panics if that fails.
        let _closed = store::guarded(|| {
            self.store = None;
            Ok(())
        });
    }
}
