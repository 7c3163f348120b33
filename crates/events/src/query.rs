//! Queries for events and topic history, and their responses. Fields may be added; both ends ignore
//! unknown fields.

use serde::{Deserialize, Serialize};
use types::TimestampMs;

use crate::{Event, EventCode, EventSubject, PastTopic};

/// The subject of a [`EventQuery`], which is answered with [`EventPage`].
pub const EVENTS: &str = "events";
/// The subject of a [`TopicHistoryQuery`], which is answered with [`TopicHistoryResult`].
pub const HISTORY: &str = "history";

/// No answer has more events.
pub const LIMIT_MAX: usize = 10_000;

/// A query for a broker's events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct EventQuery {
    /// The start of the time range, exclusive.
    pub since: Option<TimestampMs>,
    /// The end of the time range, inclusive.
    pub until: Option<TimestampMs>,
    /// Selects events by subject: see [`EventSubject::includes`].
    pub about: Option<String>,
    /// Selects events by code; empty selects all.
    pub codes: Vec<String>,
    /// The maximum number of events. The newest are returned.
    pub limit: usize,
    /// The cursor of this broker's last response. Selects the events that it has recorded since,
    /// regardless of their times. If the cursor is no longer known, as after a restart, `since`
    /// applies.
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

/// One broker's response to an [`EventQuery`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EventPage {
    /// The events, oldest first.
    pub events: Vec<Event>,
    /// Whether older events were omitted.
    pub more: bool,
    /// The value of [`EventQuery::after`] for the next query.
    pub cursor: u64,
    /// The broker's time.
    pub now: TimestampMs,
}

/// A query for the state of a topic at a past time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicHistoryQuery {
    /// The topic's name.
    pub topic: String,
    /// The time, inclusive: decisions made at this time are reflected.
    pub at: TimestampMs,
}

/// One broker's response to a [`TopicHistoryQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "knows", rename_all = "camelCase")]
pub enum TopicHistoryResult {
    /// The broker's history covers the moment.
    Exactly {
        /// The topic; `None` if it did not exist.
        topic: Option<PastTopic>,
    },
    /// The broker has missed the decisions around that moment.
    Earlier {
        /// The topic at `as_of`.
        topic: Option<PastTopic>,
        /// The time of the last known decision before the requested time.
        #[serde(rename = "asOf")]
        as_of: TimestampMs,
    },
    /// The broker's history begins later.
    Nothing {
        /// The start of the history; `None` if the broker has no history.
        since: Option<TimestampMs>,
    },
}
