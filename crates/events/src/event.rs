//! A cluster event. Its JSON is the same in the store, on the wire, in `kcli` and in the HTTP API.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use types::{PartitionIndex, TimestampMs};
use utoipa::ToSchema;

use crate::EventCode;

/// Clients choose names of up to 32 KiB, which would quickly fill the store.
const NAME_BYTES_MAX: usize = 256;
/// The last character of a name that [`bounded_name`] has truncated.
pub(crate) const ELLIPSIS: char = '…';

/// A name as a local event stores it: truncated to 256 bytes and an ellipsis if it is longer.
#[must_use]
pub fn bounded_name(name: &str) -> String {
    let (kept, rest) = name.split_at(name.floor_char_boundary(NAME_BYTES_MAX));
    if rest.is_empty() {
        kept.to_owned()
    } else {
        format!("{kept}{ELLIPSIS}")
    }
}

/// A cluster event, such as a leader election or a config change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = ClusterEvent)]
pub struct Event {
    /// The event ID, which is the same on all brokers and across restarts.
    pub id: String,
    /// The event code, such as `leaderElected`. Later versions may add codes.
    pub code: String,
    /// The time of the event, in milliseconds since the Unix epoch.
    #[schema(value_type = i64)]
    pub at: TimestampMs,
    /// The broker that reports the event.
    pub node: i32,
    /// Whether the event needs an operator's attention.
    pub severity: Severity,
    /// The subject of the event as a kind and a name, such as `topic/cities`, `partition/cities-0` or `broker/2`.
    pub about: String,
    /// A human-readable description.
    pub message: String,
    /// Machine-readable details. The fields depend on the code.
    #[schema(value_type = Object)]
    pub details: Map<String, Value>,
    /// The client whose request caused the event; null if the cluster acted on its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<Author>,
}

/// Whether the event needs an operator's attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = EventSeverity)]
pub enum Severity {
    /// The ordinary life of a cluster.
    Info,
    /// Degraded, and expected to heal.
    Warning,
    /// Something is out of service or lost.
    Error,
}

/// The client whose request made a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Author {
    /// The principal, such as `User:alice`.
    pub principal: String,
    /// The client's address. Only for users with the Describe permission on the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The client ID. Only for users with the Describe permission on the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
}

impl Event {
    /// An event without id, time and node yet: the recorder adds them. `details` is an object.
    #[must_use]
    pub fn new(code: EventCode, about: EventSubject<'_>, message: String, details: Value) -> Self {
        Self {
            id: String::new(),
            code: code.name().to_owned(),
            at: 0,
            node: -1,
            severity: code.severity(),
            about: about.to_string(),
            message,
            details: match details {
                Value::Object(details) => details,
                _ => Map::new(),
            },
            by: None,
        }
    }

    /// With another severity than its code has.
    #[must_use]
    pub const fn with_severity(mut self, severity: Severity) -> Self {
        self.severity = severity;
        self
    }

    /// What it is about.
    #[must_use]
    pub fn subject(&self) -> EventSubject<'_> {
        EventSubject::parse(&self.about)
    }

    /// Sorts by time, and within a millisecond by metadata offset: of two ids the longer one has the higher offset.
    #[must_use]
    pub fn order(&self) -> (TimestampMs, usize, &str) {
        (self.at, self.id.len(), &self.id)
    }
}

/// What an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventSubject<'a> {
    /// `broker/2`
    Broker(i32),
    /// `topic/cities`
    Topic(&'a str),
    /// `partition/cities-0`
    Partition(&'a str, PartitionIndex),
    /// Any other kind with a name, as in `user/alice`. The name is empty for `cluster`.
    Other(&'a str, &'a str),
}

impl<'a> EventSubject<'a> {
    /// Reads what [`EventSubject`] prints. Names may hold further slashes.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        let (kind, name) = text.split_once('/').unwrap_or((text, ""));
        let known = match kind {
            "broker" => name.parse().ok().map(Self::Broker),
            "topic" if !name.is_empty() => Some(Self::Topic(name)),
            "partition" => name
                .rsplit_once('-')
                .and_then(|(topic, index)| Some(Self::Partition(topic, index.parse().ok()?))),
            _ => None,
        };
        known.unwrap_or(Self::Other(kind, name))
    }

    /// Whether an event about `other` is one about this: a topic includes its partitions, and a kind without a name all
    /// of that kind.
    #[must_use]
    pub fn includes(self, other: EventSubject<'_>) -> bool {
        match (self, other) {
            (Self::Topic(name), EventSubject::Partition(topic, _)) => name == topic,
            (Self::Other(kind, ""), _) => kind == other.kind(),
            _ => self == other,
        }
    }

    const fn kind(self) -> &'a str {
        match self {
            Self::Broker(_) => "broker",
            Self::Topic(_) => "topic",
            Self::Partition(..) => "partition",
            Self::Other(kind, _) => kind,
        }
    }
}

impl fmt::Display for EventSubject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind())?;
        match self {
            Self::Broker(id) => write!(f, "/{id}"),
            Self::Partition(topic, index) => write!(f, "/{topic}-{index}"),
            Self::Other(_, "") => Ok(()),
            Self::Topic(name) | Self::Other(_, name) => write!(f, "/{name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounded_name_truncates_between_characters() {
        let longest = "x".repeat(NAME_BYTES_MAX);
        assert_eq!(bounded_name(&longest), longest);
        assert_eq!(bounded_name(&"€".repeat(100)), "€".repeat(85) + "…");
    }

    #[test]
    fn a_topic_includes_its_own_partitions_and_no_others() {
        let includes = |a, b| EventSubject::parse(a).includes(EventSubject::parse(b));
        assert!(includes("topic/a-1", "partition/a-1-0"));
        assert!(!includes("topic/a", "partition/a-1-0"));
        assert!(!includes("topic/a", "topic/a-1"));
        assert!(includes("broker", "broker/default") && includes("broker", "broker/2"));
        assert!(includes("group/a/b", "group/a/b") && !includes("group/a", "group/a/b"));
    }
}
