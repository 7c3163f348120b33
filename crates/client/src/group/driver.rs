//! The task that talks to the coordinator for a member, so that heartbeats continue while the application processes
//! records. It ends when the member has left, has failed for good, or was dropped.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep_until};
use types::Uuid;

use super::config::{GroupConfig, GroupProtocol};
use super::exchange::exchange;
use super::lookup::{self, TopicLookupResult};
use super::member::{Identity, Interest, Member, Moment, Request, Response, Step, Topics, View};
use super::selection::Selection;
use crate::client::ConnectionPurpose;
use crate::{Client, Error, Result};

/// Extra time for the response to a join, which may take as long as the slowest member's `max.poll.interval.ms`.
const JOIN_SLACK: Duration = Duration::from_secs(5);
/// How often topics that are not known yet are looked up again.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// How often the driver checks whether a missing topic has been created.
const LOOK_FOR_MISSING: Duration = Duration::from_secs(1);
/// Far enough in the future to mean "nothing planned".
const FAR: Duration = Duration::from_secs(3600);

/// The consumer's input to the heartbeat task. All of it is state, so only the newest value counts.
#[derive(Debug, Clone, Default)]
pub(super) struct HeartbeatTaskInput {
    /// The revision of the last view that the consumer has applied.
    pub(super) applied: u64,
    /// The identity with which a commit was refused.
    pub(super) disowned: Option<Identity>,
    /// Grows with each hint that topics have changed.
    pub(super) refresh_count: u64,
    /// If set, the member must leave the group, for this reason.
    pub(super) leaves: Option<String>,
}

/// The state that the consumer and the heartbeat task share.
#[derive(Debug)]
pub(super) struct HeartbeatTaskState {
    /// When the application last called `poll`.
    pub(super) last_poll: Mutex<Instant>,
    /// The last error of the coordinator, if no request has succeeded since, and when the errors began.
    pub(super) trouble: Mutex<Option<(Instant, Error)>>,
}

/// The background task that drives a member's state machine.
pub(super) struct HeartbeatTask {
    pub(super) client: Client,
    pub(super) config: GroupConfig,
    pub(super) selection: Selection,
    pub(super) member: Member,
    /// The start of the member's clock.
    pub(super) begun: Instant,
    pub(super) view: watch::Sender<View>,
    pub(super) orders: watch::Receiver<HeartbeatTaskInput>,
    pub(super) shared: Arc<HeartbeatTaskState>,
    pub(super) known: Topics,
    pub(super) refresh_count: u64,
    pub(super) is_leaving: bool,
}

impl HeartbeatTask {
    pub(super) async fn run(mut self) {
        let mut in_flight: Option<BoxFuture<'static, Result<Response>>> = None;
        let mut looking: Option<BoxFuture<'static, Result<TopicLookupResult>>> = None;
        let mut look_at = Instant::now();
        let mut is_retrying = false;
        self.subscribe_to_names(Instant::now());
        while !self.member.is_over() {
            let now = Instant::now();
            let poll_until = self.check_poll(now);
            let mut wake_at = poll_until;
            match self.member.step(self.moment(now)) {
                Step::Send(request) => {
                    let is_busy = in_flight.is_some();
                    in_flight = Some(self.send(*request, is_busy));
                }
                Step::Wait(Some(until)) => wake_at = wake_at.min(self.begun + until),
                Step::Wait(None) => {}
            }
            self.publish();
            if self.member.is_over() {
                // `close` waits for the final state.
                return;
            }
            if looking.is_none() {
                let is_due = look_at <= now;
                match is_due || (self.lacks_topics() && !is_retrying) {
                    true => looking = Some(self.look_up()),
                    false => wake_at = wake_at.min(look_at),
                }
            }
            tokio::select! {
                answer = pending(&mut in_flight) => {
                    in_flight = None;
                    self.on_answer(Instant::now(), answer);
                }
                found = pending(&mut looking) => {
                    looking = None;
                    look_at = self.on_found(Instant::now(), found);
                    is_retrying = self.lacks_topics();
                    if is_retrying || self.misses_topics() {
                        self.client.rotate_metadata_source();
                    }
                }
                changed = self.orders.changed() => match changed {
                    Ok(()) => if self.on_orders(Instant::now()) {
                        look_at = Instant::now();
                    },
                    Err(_gone) => return,
                },
                () = sleep_until(wake_at) => {}
            }
        }
        self.publish();
    }

    fn moment(&self, at: Instant) -> Moment {
        at.duration_since(self.begun)
    }

    /// Checks `max.poll.interval.ms`. Returns when to check again.
    fn check_poll(&mut self, now: Instant) -> Instant {
        let until = *self.shared.last_poll.lock() + self.config.poll_interval_max;
        if !self.member.is_active() {
            return now + FAR;
        }
        if until <= now {
            tracing::warn!(
                group = self.config.group_id,
                "max.poll.interval.ms exceeded; leaving the group until the next poll"
            );
            self.member.on_poll_expired(self.moment(now));
            return now + FAR;
        }
        until
    }

    fn send(&self, request: Request, is_busy: bool) -> BoxFuture<'static, Result<Response>> {
        let (client, group) = (self.client.clone(), self.config.group_id.clone());
        let usual = client.config().request_timeout;
        let timeout = match request {
            Request::Join(_) | Request::Sync(_) => {
                usual.max(self.config.poll_interval_max.saturating_add(JOIN_SLACK))
            }
            _ => usual,
        };
        // A join may still wait for the other members on the usual connection.
        let purpose = if is_busy {
            ConnectionPurpose::Data
        } else {
            ConnectionPurpose::Group
        };
        Box::pin(async move {
            let answer = exchange(&client, &group, purpose, timeout, request).await;
            if let Err(error) = &answer
                && error.code() != Some(types::ErrorCode::CoordinatorLoadInProgress)
            {
                client.forget_coordinator(&group);
                // The coordinator may be gone. The request is retried whether the refresh succeeds or not.
                drop(client.refresh(&[], false).await);
            }
            answer
        })
    }

    fn on_answer(&mut self, now: Instant, answer: Result<Response>) {
        match answer {
            Ok(response) => {
                *self.shared.trouble.lock() = None;
                self.member.on_response(self.moment(now), response);
                self.notice_topics(now);
            }
            Err(error)
                if self.client.is_retriable_for_consumer(&error)
                    || self.client.awaits_new_token(&error) =>
            {
                tracing::debug!(
                    group = self.config.group_id,
                    %error,
                    "group request failed; retrying"
                );
                let mut trouble = self.shared.trouble.lock();
                let since = trouble.take().map_or(now, |(since, _)| since);
                *trouble = Some((since, error));
                drop(trouble);
                self.member.on_trouble(self.moment(now));
            }
            Err(error) => self.member.on_failure(error),
        }
    }

    /// Returns `true` if topics shall be looked up at once.
    fn on_orders(&mut self, now: Instant) -> bool {
        let orders = self.orders.borrow_and_update().clone();
        self.member.on_applied(self.moment(now), orders.applied);
        if let Some(identity) = &orders.disowned {
            self.member.on_disowned(self.moment(now), identity);
        }
        if let Some(reason) = orders.leaves.filter(|_| !self.is_leaving) {
            self.is_leaving = true;
            self.member.leave(&reason);
        }
        let has_news = orders.refresh_count != self.refresh_count;
        self.refresh_count = orders.refresh_count;
        has_news
    }

    fn subscribe_to_names(&mut self, now: Instant) {
        match (&self.selection, self.config.protocol) {
            (Selection::Topics(names), _) => {
                let interest = Interest::Names(names.clone());
                self.member.on_interest(self.moment(now), interest);
            }
            (Selection::Pattern { text, .. }, GroupProtocol::Consumer) => {
                let interest = Interest::Pattern(text.clone());
                self.member.on_interest(self.moment(now), interest);
            }
            // `on_found` passes the matching topics on.
            (Selection::Pattern { .. }, GroupProtocol::Classic) => {}
        }
    }

    fn lacks_topics(&self) -> bool {
        let (names, ids) = self.member.wanted();
        !ids.is_empty() || names.iter().any(|name| !self.known.contains_key(name))
    }

    /// Whether a subscribed topic does not exist.
    fn misses_topics(&self) -> bool {
        let (names, _) = self.member.wanted();
        let mut known = names.iter().filter_map(|name| self.known.get(name));
        known.any(|facts| facts.partition_count == 0)
    }

    fn look_up(&self) -> BoxFuture<'static, Result<TopicLookupResult>> {
        let (names, ids): (BTreeSet<Arc<str>>, Vec<Uuid>) = self.member.wanted();
        let (client, selection) = (self.client.clone(), self.selection.clone());
        let has_pattern = self.config.protocol == GroupProtocol::Classic;
        Box::pin(async move {
            let pattern = has_pattern.then_some(&selection);
            lookup::find(&client, pattern, &names, &ids).await
        })
    }

    /// Passes the topics found on to the member. Returns when to look again.
    fn on_found(&mut self, now: Instant, found: Result<TopicLookupResult>) -> Instant {
        match found {
            Ok(found) => {
                self.known.extend(found.topics);
                if let Some(matching) = found.matching {
                    self.member
                        .on_interest(self.moment(now), Interest::Names(matching));
                }
                self.member.on_topics(self.moment(now), &self.known);
            }
            Err(error) => {
                tracing::debug!(
                    group = self.config.group_id,
                    %error,
                    "topic metadata lookup failed; retrying"
                );
                return now + LOOK_AGAIN;
            }
        }
        let max_age = self.client.config().metadata_max_age;
        match self.lacks_topics() {
            true => now + LOOK_AGAIN,
            false if self.misses_topics() => now + LOOK_FOR_MISSING.min(max_age),
            false => now + max_age,
        }
    }

    /// Takes over what other parts of this client have learned about the member's topics.
    fn notice_topics(&mut self, now: Instant) {
        let cluster = self.client.cluster();
        let mut has_news = false;
        for (name, facts) in &mut self.known {
            let Some(topic) = cluster.topics.get(name) else {
                continue;
            };
            let seen = lookup::facts(topic);
            has_news |= *facts != seen;
            *facts = seen;
        }
        if has_news {
            self.member.on_topics(self.moment(now), &self.known);
        }
    }

    /// Publishes the member's view to the consumer, if it has changed.
    fn publish(&self) {
        let now = self.member.view();
        self.view.send_if_modified(|shown| {
            let is_same = shown.revision == now.revision
                && shown.identity == now.identity
                && shown.is_stable == now.is_stable
                && shown.failure.is_some() == now.failure.is_some();
            if !is_same {
                *shown = now.clone();
            }
            !is_same
        });
    }
}

/// Waits for the future, or for ever if there is none.
async fn pending<T>(slot: &mut Option<BoxFuture<'static, T>>) -> T {
    match slot {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}
