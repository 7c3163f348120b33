//! What clients ask a broker, and what it answers. Fields may be added; both ends ignore those that they do not know.

use serde::{Deserialize, Serialize};
use types::TimestampMs;

use crate::{Event, EventCode, EventSubject, PastTopic};

/// The subject of a [`EventQuery`], which is answered with [`EventPage`].
pub const EVENTS: &str = "events";
/// The subject of a [`TopicHistoryQuery`], which is answered with [`TopicHistoryResult`].
pub const HISTORY: &str = "history";

/// No answer has more events.
pub const LIMIT_MAX: usize = 10_000;

/// Which events are wanted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct EventQuery {
    /// Exclusive.
    pub since: Option<TimestampMs>,
    /// Inclusive.
    pub until: Option<TimestampMs>,
    /// Only those that this includes: see [`EventSubject::includes`].
    pub about: Option<String>,
    /// Only those with one of these codes; all if empty.
    pub codes: Vec<String>,
    /// Only so many, the newest.
    pub limit: usize,
    /// The cursor of this broker's last answer: only what it has learned since, whatever the events' times. If it cannot
    /// tell any more, as after a restart, `since` counts.
    pub after: Option<u64>,
    /// How long the broker may wait for an event if it has none.
    pub wait_ms: u64,
}

impl EventQuery {
    /// Whether the event is wanted, whatever its time.
    pub(crate) fn wants(&self, event: &Event) -> bool {
        let about = self.about.as_deref().map(EventSubject::parse);
        // It may stand for events about any topic.
        let is_summary = event.code == EventCode::EventsSummarised.name();
        let is_of_topic =
            |about| matches!(about, EventSubject::Topic(_) | EventSubject::Partition(..));
        about.is_none_or(|about| {
            about.includes(event.subject()) || (is_summary && is_of_topic(about))
        }) && (self.codes.is_empty() || self.codes.contains(&event.code))
    }
}

/// One broker's events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EventPage {
    /// Oldest first.
    pub events: Vec<Event>,
    /// Whether older ones were left out.
    pub more: bool,
    /// For [`EventQuery::after`].
    pub cursor: u64,
    /// The broker's time.
    pub now: TimestampMs,
}

/// What a topic looked like.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicHistoryQuery {
    /// The topic's name.
    pub topic: String,
    /// The moment, with what was decided in it.
    pub at: TimestampMs,
}

/// What one broker knows of a topic at a moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "knows", rename_all = "camelCase")]
pub enum TopicHistoryResult {
    /// The broker's history covers the moment.
    Exactly {
        /// `None`: there was no topic of that name.
        topic: Option<PastTopic>,
    },
    /// The broker has missed the decisions around that moment.
    Earlier {
        /// The topic at `as_of`.
        topic: Option<PastTopic>,
        /// The last decision that it knows before the moment.
        #[serde(rename = "asOf")]
        as_of: TimestampMs,
    },
    /// The broker's history begins later.
    Nothing {
        /// When it begins; `None` if the broker has none.
        since: Option<TimestampMs>,
    },
}
