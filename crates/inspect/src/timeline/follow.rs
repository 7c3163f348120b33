//! Follows events live, by long polling each broker on a separate connection.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};
use std::fmt;
use std::time::Duration;

use client::admin::AskError;
use client::metadata::Broker;
use client::{Admin, Config};
use events::{EVENTS, Event, EventPage, EventQuery, LIMIT_MAX};
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until, timeout};
use types::TimestampMs;

use super::{ANSWER_MAX, UnheardBroker, brokers, within};

/// How long a broker without news holds a question back.
const WAIT: Duration = Duration::from_secs(10);
/// How often the list of brokers is fetched, and how often while one of them is missing.
const LIST_EVERY: Duration = Duration::from_secs(30);
const RETRY_EVERY: Duration = Duration::from_secs(2);
/// Ids that are kept to drop the copies of other brokers: several of the longest answers.
const SEEN_MAX: usize = 5 * LIMIT_MAX;

/// The result of polling one broker for events.
#[derive(Clone, Debug, Default)]
pub struct EventUpdate {
    /// The events not returned before, oldest first. Often empty.
    pub events: Vec<Event>,
    /// Whether the broker had more events than fit in one response.
    pub is_cut: bool,
    /// The brokers whose events cannot be fetched at present.
    pub unheard: Vec<UnheardBroker>,
}

/// Follows the events of all brokers. Dropping it closes its connections.
pub struct EventFollower {
    admin: Admin,
    query: EventQuery,
    asking: FuturesUnordered<BoxFuture<'static, (Source, Result<EventPage, AskError>)>>,
    /// The brokers in `asking`.
    asked: BTreeSet<i32>,
    /// For each broker, the time from which to fetch events if its cursor is no longer valid.
    since: BTreeMap<i32, TimestampMs>,
    unheard: BTreeMap<i32, String>,
    list_at: Instant,
    seen: HashSet<String>,
    seen_in_order: VecDeque<String>,
}

/// One broker, and the connection on which it is asked.
struct Source {
    broker: Broker,
    own: Option<Admin>,
    cursor: Option<u64>,
}

impl EventFollower {
    /// An event may reach a broker this much later than its time, so a follower that goes on after a break begins this
    /// much earlier.
    pub const OVERLAP_MS: TimestampMs = 5000;

    /// Follows the events that the question wants, from its `since` on.
    #[must_use]
    pub fn new(admin: Admin, query: EventQuery) -> Self {
        Self {
            admin,
            query,
            asking: FuturesUnordered::new(),
            asked: BTreeSet::new(),
            since: BTreeMap::new(),
            unheard: BTreeMap::new(),
            list_at: Instant::now(),
            seen: HashSet::new(),
            seen_in_order: VecDeque::new(),
        }
    }

    /// Notes that the caller has this event. Returns whether it is new.
    pub fn see(&mut self, event: &Event) -> bool {
        if !self.seen.insert(event.id.clone()) {
            return false;
        }
        self.seen_in_order.push_back(event.id.clone());
        if self.seen_in_order.len() > SEEN_MAX
            && let Some(oldest) = self.seen_in_order.pop_front()
        {
            self.seen.remove(&oldest);
        }
        true
    }

    /// Waits for a broker's answer, ten seconds at most while one is reached. Brokers that fail are asked again later.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn next(&mut self) -> EventUpdate {
        let mut news = EventUpdate::default();
        tokio::select! {
            Some((source, answer)) = self.asking.next() => self.on_answer(source, answer, &mut news),
            () = sleep_until(self.list_at) => self.list().await,
        }
        let unheard = self.unheard.iter();
        news.unheard = unheard
            .map(|(node, why)| UnheardBroker {
                node: *node,
                why: why.clone(),
            })
            .collect();
        news
    }

    fn on_answer(
        &mut self,
        mut source: Source,
        answer: Result<EventPage, AskError>,
        news: &mut EventUpdate,
    ) {
        let id = source.broker.id;
        match answer {
            Ok(mut found) => {
                self.unheard.remove(&id);
                self.since.insert(id, found.now - Self::OVERLAP_MS);
                source.cursor = Some(found.cursor);
                self.ask(source);
                found.events.retain(|event| self.see(event));
                (news.events, news.is_cut) = (found.events, found.more);
            }
            Err(error) => {
                self.asked.remove(&id);
                if matches!(error, AskError::Failed(_)) {
                    self.list_at = self.list_at.min(Instant::now() + RETRY_EVERY);
                }
                self.unheard.insert(id, error.to_string());
            }
        }
    }

    /// Begins to ask the brokers that are not being asked.
    async fn list(&mut self) {
        let listed = timeout(ANSWER_MAX, brokers(&self.admin)).await;
        self.list_at = Instant::now() + RETRY_EVERY;
        let Ok(Ok((live, fenced))) = listed else {
            return;
        };
        if fenced.is_empty() {
            self.list_at = Instant::now() + LIST_EVERY;
        }
        self.unheard
            .retain(|id, _| live.iter().any(|it| it.id == *id));
        self.unheard
            .extend(fenced.into_iter().map(|it| (it.node, it.why)));
        for broker in live {
            if self.asked.insert(broker.id) {
                self.ask(Source {
                    broker,
                    own: None,
                    cursor: None,
                });
            }
        }
    }

    fn ask(&mut self, mut source: Source) {
        let wait = WAIT.min(self.admin.client().config().request_timeout / 2);
        let query = EventQuery {
            since: self
                .since
                .get(&source.broker.id)
                .copied()
                .max(self.query.since),
            until: None,
            limit: LIMIT_MAX,
            after: source.cursor,
            // The first answer comes at once, and shows that the broker is heard.
            wait_ms: source
                .cursor
                .map_or(0, |_| u64::try_from(wait.as_millis()).unwrap_or(0)),
            ..self.query.clone()
        };
        let admin = self.admin.clone();
        self.asking.push(Box::pin(async move {
            let id = source.broker.id;
            let answer = within(wait + ANSWER_MAX, id, source.ask(&admin, &query)).await;
            (source, answer)
        }));
    }
}

impl Source {
    async fn ask(&mut self, admin: &Admin, query: &EventQuery) -> Result<EventPage, AskError> {
        let own = match &self.own {
            Some(own) => own,
            None => {
                let config = Config {
                    bootstrap: vec![self.broker.address.clone()],
                    ..admin.client().config().clone()
                };
                let client = admin.client().connect_again_with(config).await?;
                self.own.insert(Admin::new(client))
            }
        };
        own.ask(self.broker.id, EVENTS, query).await
    }
}

impl fmt::Debug for EventFollower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EventFollower")
            .field("asked", &self.asked)
            .finish_non_exhaustive()
    }
}
