//! What Kafka's tools say of an error: the broker's own words, without a number or a name in front.

use client::Error;
use types::ErrorCode;

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{note_hints, print_text};

/// The errors that tools show with the class of Java's exception, since brokers send no words for them: code, class and
/// the words that Kafka's client has.
const EXCEPTIONS: &[(ErrorCode, &str, &str)] = &[
    (
        ErrorCode::OffsetOutOfRange,
        "OffsetOutOfRangeException",
        "The requested offset is not within the range of offsets maintained by the server.",
    ),
    (
        ErrorCode::UnknownTopicOrPartition,
        "UnknownTopicOrPartitionException",
        "This server does not host this topic-partition.",
    ),
    (
        ErrorCode::GroupIdNotFound,
        "GroupIdNotFoundException",
        "The group id does not exist.",
    ),
    (
        ErrorCode::NonEmptyGroup,
        "GroupNotEmptyException",
        "The group is not empty.",
    ),
    (
        ErrorCode::GroupSubscribedToTopic,
        "GroupSubscribedToTopicException",
        "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.",
    ),
    (
        ErrorCode::TopicAuthorizationFailed,
        "TopicAuthorizationException",
        "Topic authorization failed.",
    ),
    (
        ErrorCode::GroupAuthorizationFailed,
        "GroupAuthorizationException",
        "Group authorization failed.",
    ),
    (
        ErrorCode::ClusterAuthorizationFailed,
        "ClusterAuthorizationException",
        "Cluster authorization failed.",
    ),
    (
        ErrorCode::PreferredLeaderNotAvailable,
        "PreferredLeaderNotAvailableException",
        "The preferred leader was not available.",
    ),
    (
        ErrorCode::EligibleLeadersNotAvailable,
        "EligibleLeadersNotAvailableException",
        "Eligible topic partition leaders are not available.",
    ),
    (
        ErrorCode::PolicyViolation,
        "PolicyViolationException",
        "Request parameters do not satisfy the configured policy.",
    ),
    (
        ErrorCode::SecurityDisabled,
        "SecurityDisabledException",
        "Security features are disabled.",
    ),
];

/// The broker's words if it refused, otherwise what kcli says.
pub(super) fn of(error: &Error) -> String {
    let Error::Refused(refusal) = error else {
        return error.to_string();
    };
    match &refusal.message {
        Some(message) if !message.is_empty() => message.clone(),
        _ => error
            .code()
            .and_then(of_code)
            .unwrap_or(refusal.name())
            .to_owned(),
    }
}

/// The same with the class of Java's exception in front, where Kafka's tools print it.
pub(super) fn with_class(error: &Error) -> String {
    let words = of(error);
    match error.code().and_then(known) {
        Some((_, class, _)) => format!("org.apache.kafka.common.errors.{class}: {words}"),
        None => words,
    }
}

/// The failure in the words of [`of`].
pub(super) fn refused(error: Error) -> CommandFailure {
    let message = of(&error);
    CommandFailure {
        message,
        ..CommandFailure::from(error)
    }
}

/// The failure in the words of [`with_class`].
pub(super) fn refused_with_class(error: Error) -> CommandFailure {
    let message = with_class(&error);
    CommandFailure {
        message,
        ..CommandFailure::from(error)
    }
}

/// The words of Kafka's client for a code, if tools show them.
pub(super) fn of_code(code: ErrorCode) -> Option<&'static str> {
    known(code).map(|(_, _, words)| *words)
}

fn known(code: ErrorCode) -> Option<&'static (ErrorCode, &'static str, &'static str)> {
    EXCEPTIONS.iter().find(|(known, ..)| *known == code)
}

/// Tells a failure on standard output, where some of Kafka's tools do. `command` is what they call themselves there.
pub(super) fn report_on_stdout(command: &str, failure: &CommandFailure) -> Result<CommandFailure> {
    print_text(&format!("Error while executing {command} {failure}\n"))?;
    note_hints(failure);
    Ok(CommandFailure::reported(ExitReason::Failed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_are_the_brokers_or_those_of_kafkas_client() {
        let refused = |message: Option<&str>| {
            Error::refused(
                ErrorCode::GroupIdNotFound.to_wire(),
                message,
                "describe group g".to_owned(),
            )
        };
        assert_eq!(
            of(&refused(Some("Group g not found."))),
            "Group g not found."
        );
        assert_eq!(
            with_class(&refused(None)),
            "org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist."
        );
    }
}
