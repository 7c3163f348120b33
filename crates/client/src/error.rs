//! The errors of this crate, with a variant for each case that callers handle differently.
//!
//! Errors are `Clone`, because one failed batch fails many records. A broker's error keeps Kafka's number even if
//! this version does not know it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use types::ErrorCode;

use crate::Address;

/// The result type of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// One attempt to connect to an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    /// The address.
    pub address: Address,
    /// Why the attempt failed.
    pub reason: String,
    /// Whether the host name did not resolve. Otherwise it resolved, but no broker answered.
    pub is_name_unknown: bool,
    /// How long the attempt took.
    pub elapsed: Duration,
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = self.elapsed.as_millis();
        write!(f, "{}: {} after {ms} ms", self.address, self.reason)
    }
}

/// An error that a broker returned: its code and sometimes a message.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "ApiError")]
pub struct Refusal {
    /// Kafka's number.
    pub code: i16,
    /// What the client requested, for example `create topic cities` or `fetch cities-0`.
    pub what: String,
    /// The broker's explanation, if it gave one.
    pub message: Option<String>,
}

impl Refusal {
    /// The code, if this version knows it.
    #[must_use]
    pub fn error_code(&self) -> Option<ErrorCode> {
        ErrorCode::from_wire(self.code)
    }

    /// Kafka's name of the code.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.error_code()
            .map_or("UNKNOWN_ERROR_CODE", ErrorCode::name)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ({})", self.what, self.name(), self.code)?;
        match self.message.as_deref() {
            Some(message) if !message.is_empty() => write!(f, ": {message}"),
            _ => Ok(()),
        }
    }
}

/// All errors that this client returns.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No bootstrap address answered like a Kafka broker.
    #[error("no broker responded at {}", list(.attempts))]
    BootstrapUnreachable {
        /// The attempts at all addresses.
        attempts: Vec<Attempt>,
    },
    /// The cluster answered, but one of its brokers cannot be reached at the address that it advertises.
    #[error("broker {node_id} is unreachable at the address it advertises, {attempt}")]
    BrokerUnreachable {
        /// The broker's id.
        node_id: i32,
        /// The bootstrap address that answered.
        bootstrap: Address,
        /// The attempt at the advertised address.
        attempt: Attempt,
    },
    /// A broker answers at the address that it advertises, but its certificate is refused.
    #[error("broker {node_id} is not trusted at the address it advertises, {attempt}")]
    BrokerUntrusted {
        /// The broker's id.
        node_id: i32,
        /// The attempt at the advertised address.
        attempt: Attempt,
    },
    /// A broker answers, and does not let this client in: the password is wrong, or the kind of login.
    #[error("authentication failed at {}: {}", .attempt.address, .attempt.reason)]
    LoginRefused {
        /// The attempt, with the reason.
        attempt: Attempt,
    },
    /// The metadata has no broker with this id: it is down, fenced or never existed.
    #[error("broker {node_id} is not among the live brokers")]
    UnknownBroker {
        /// The broker asked for.
        node_id: i32,
    },
    /// The connection broke before the response arrived. The request may have been carried out.
    #[error("the connection to {address} was lost: {reason}")]
    Disconnected {
        /// The broker's address.
        address: Address,
        /// The error of the socket or of the frame.
        reason: String,
    },
    /// The call did not succeed in time.
    #[error("{what}: timed out after {} ms{}", .after.as_millis(), because(.last))]
    TimedOut {
        /// What the client tried to do.
        what: String,
        /// The time allowed.
        after: Duration,
        /// The last error before the timeout.
        last: Option<Arc<Self>>,
    },
    /// The broker returned an error.
    #[error("{0}")]
    Refused(Refusal),
    /// Broker and client have no version of this request in common.
    #[error(
        "{address} does not support {api} in a version that this client supports (client: {ours}; \
         broker: {theirs})"
    )]
    Unsupported {
        /// Kafka's name of the request.
        api: &'static str,
        /// The broker.
        address: Address,
        /// The client's range.
        ours: String,
        /// The broker's range, or "nothing".
        theirs: String,
    },
    /// The metadata does not have this partition.
    #[error("topic {topic} has no partition {partition}: it has {count}")]
    NoSuchPartition {
        /// The topic.
        topic: String,
        /// The partition asked for.
        partition: i32,
        /// The topic's number of partitions.
        count: usize,
    },
    /// The broker sent bytes that do not follow the protocol.
    #[error("{what}: malformed data from the broker: {reason}")]
    Malformed {
        /// What the client was reading.
        what: String,
        /// What was wrong with the bytes.
        reason: String,
    },
    /// The request needs a field that the broker's version lacks.
    #[error("{what}: the broker is too old for this ({reason})")]
    InvalidRequest {
        /// Kafka's name of the request.
        what: &'static str,
        /// The field.
        reason: String,
    },
    /// A single record is larger than a request may be.
    #[error("a record of {size_bytes} bytes is larger than max.request.size={limit_bytes}")]
    RecordTooLarge {
        /// The record's size, including the batch around it.
        size_bytes: usize,
        /// `max.request.size`.
        limit_bytes: usize,
    },
    /// The record is invalid.
    #[error("{reason}")]
    InvalidRecord {
        /// Why, with the name of the setting concerned.
        reason: String,
    },
    /// An unclean election has truncated the log: records that were read from this offset on are no longer in it.
    #[error(
        "log truncation: records of {partition} that were already read, from offset {end} on, are \
         no longer in the log"
    )]
    CutOff {
        /// The partition.
        partition: types::TopicPartition,
        /// The offset from which on the log differs from what was read.
        end: types::Offset,
    },
    /// The group has not committed an offset for these partitions, and `auto.offset.reset` is `none`.
    #[error(
        "group {group} has no committed offset for {}, and auto.offset.reset is none",
        names(.partitions)
    )]
    NothingCommitted {
        /// The group.
        group: String,
        /// The partitions.
        partitions: Vec<types::TopicPartition>,
    },
    /// Settings that are invalid, alone or together.
    #[error("{reason}")]
    InvalidConfig {
        /// Why, with the name of the setting concerned.
        reason: String,
    },
    /// The producer, consumer or client has been closed.
    #[error("closed")]
    Closed,
}

fn list(attempts: &[Attempt]) -> String {
    let all: Vec<_> = attempts.iter().map(ToString::to_string).collect();
    all.join("; ")
}

fn names(partitions: &[types::TopicPartition]) -> String {
    let all: Vec<_> = partitions.iter().map(ToString::to_string).collect();
    all.join(", ")
}

fn because(last: &Option<Arc<Error>>) -> String {
    last.as_ref()
        .map(|error| format!(", last error: {error}"))
        .unwrap_or_default()
}

impl Error {
    /// An error, unless the code is zero.
    ///
    /// # Errors
    /// [`Error::Refused`] for every code but `NONE`.
    pub fn check(code: i16, message: Option<&str>, what: impl FnOnce() -> String) -> Result<()> {
        if code == 0 {
            return Ok(());
        }
        Err(Self::refused(code, message, what()))
    }

    /// An error for a code that is not zero.
    #[must_use]
    pub fn refused(code: i16, message: Option<&str>, what: String) -> Self {
        Self::Refused(Refusal {
            code,
            what,
            message: message.map(ToOwned::to_owned),
        })
    }

    /// The broker's error code behind this error, also if it is the last error before a timeout.
    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        self.refusal().and_then(Refusal::error_code)
    }

    /// The broker's error behind this error, also if it is the last error before a timeout.
    #[must_use]
    pub fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Refused(error) => Some(error),
            Self::TimedOut { last, .. } => last.as_deref().and_then(Self::refusal),
            _ => None,
        }
    }

    /// Whether a broker, a leader or a coordinator was unavailable, as opposed to a rejection of the request.
    #[must_use]
    pub fn is_unavailable(&self) -> bool {
        let is_unknown_topic = self.code() == Some(ErrorCode::UnknownTopicOrPartition);
        (self.is_retriable() || matches!(self, Self::TimedOut { .. })) && !is_unknown_topic
    }

    /// Whether the same request may succeed if it is repeated after a refresh of the metadata.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Disconnected { .. }
            | Self::BootstrapUnreachable { .. }
            | Self::UnknownBroker { .. }
            | Self::TimedOut { last: None, .. } => true,
            // A host name that does not resolve will not resolve a second later.
            Self::BrokerUnreachable { attempt, .. } => !attempt.is_name_unknown,
            Self::Refused(error) => error.error_code().is_some_and(ErrorCode::is_retriable),
            _ => false,
        }
    }
}

/// A setting that is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    /// The key is unknown.
    #[error("unknown client setting {0:?}")]
    UnknownKey(String),
    /// The value has the wrong type or is out of range.
    #[error("{key}={value:?}: expected {expected}")]
    BadValue {
        /// The key.
        key: String,
        /// The value given.
        value: String,
        /// A description of valid values.
        expected: &'static str,
    },
    /// A valid setting of Kafka that this version does not support.
    #[error("{key}={value}: expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")]
    NotYet {
        /// The key.
        key: String,
        /// The value given.
        value: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_printed_with_name_and_number() {
        let error = Error::refused(
            36,
            Some("Topic 'a' already exists."),
            "create topic a".into(),
        );
        assert_eq!(
            error.to_string(),
            "create topic a: TOPIC_ALREADY_EXISTS (36): Topic 'a' already exists."
        );
        assert_eq!(error.code(), Some(ErrorCode::TopicAlreadyExists));
        assert!(!error.is_retriable());
    }

    #[test]
    fn an_unknown_code_keeps_its_number() {
        let error = Error::refused(9999, None, "x".into());
        assert_eq!(error.to_string(), "x: UNKNOWN_ERROR_CODE (9999)");
        assert_eq!(error.code(), None);
    }

    #[test]
    fn a_timeout_shows_what_it_last_met() {
        let last = Error::refused(6, None, "fetch a-0".into());
        let error = Error::TimedOut {
            what: "fetch a-0".into(),
            after: Duration::from_secs(1),
            last: Some(Arc::new(last)),
        };
        assert_eq!(error.code(), Some(ErrorCode::NotLeaderOrFollower));
        assert!(
            error
                .to_string()
                .ends_with("last error: fetch a-0: NOT_LEADER_OR_FOLLOWER (6)")
        );
    }
}
