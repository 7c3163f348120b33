//! Failures of commands: what failed, why (with Kafka's error name and code), and what to do.

use std::fmt;

use client::Error;
use client::admin::AskError;
use serde_json::{Value, json};
use types::ErrorCode;

use crate::exit::ExitReason;
use crate::quantity::QuantityUnit;

/// Shorthand for results of commands.
pub(crate) type Result<T = (), E = CommandFailure> = std::result::Result<T, E>;

const NO_MAJORITY: &str = "a majority of the controllers may be down: see `kcli cluster health`";

const NO_COORDINATOR: &str = "the coordinator is down, or waits for a replica or a controller that is down: see \
                              `kcli cluster health`";

const MORE_TIME: &str = "allow more time with --timeout";

const UNACKNOWLEDGED: &str =
    "a replica that must acknowledge the record may be down: see `kcli cluster health`";

/// A failure, with everything that a person or a script needs to act on it.
#[derive(Debug, Clone)]
pub(crate) struct CommandFailure {
    /// The exit code it leads to.
    pub(crate) exit: ExitReason,
    /// What failed and why.
    pub(crate) message: String,
    /// Kafka's error name and code, if a broker returned one.
    pub(crate) kafka: Option<(&'static str, i16)>,
    /// What to do about it, most useful first.
    pub(crate) hints: Vec<String>,
    /// Whether the failure was already printed, and only the exit code is left.
    pub(crate) is_reported: bool,
}

impl CommandFailure {
    /// A failure with this exit code and message.
    pub(crate) fn new(exit: ExitReason, message: impl Into<String>) -> Self {
        Self {
            exit,
            message: message.into(),
            kafka: None,
            hints: Vec::new(),
            is_reported: false,
        }
    }

    /// The operation failed.
    pub(crate) fn failed(message: impl Into<String>) -> Self {
        Self::new(ExitReason::Failed, message)
    }

    /// The command line makes no sense.
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::new(ExitReason::Usage, message)
    }

    /// A failure that was already printed: only its exit code is used.
    pub(crate) fn reported(exit: ExitReason) -> Self {
        Self {
            is_reported: true,
            ..Self::new(exit, "")
        }
    }

    /// Adds a hint.
    #[must_use]
    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Adds the place of the failure in front of the message.
    #[must_use]
    pub(crate) fn at(self, place: &impl fmt::Display) -> Self {
        let message = format!("{place}: {}", self.message);
        Self { message, ..self }
    }

    /// The failure for one of several items. Its message names the item, even if the error concerns a whole broker.
    pub(crate) fn of_item(item: &impl fmt::Display, error: Error) -> Self {
        let failure = Self::from(error);
        if failure.message.contains(&item.to_string()) {
            failure
        } else {
            failure.at(item)
        }
    }

    /// Adds a hint, if there is one.
    #[must_use]
    pub(crate) fn hint_if(self, hint: Option<String>) -> Self {
        match hint {
            Some(hint) => self.hint(hint),
            None => self,
        }
    }

    /// Kafka's error code, if a broker returned one.
    pub(crate) fn code(&self) -> Option<ErrorCode> {
        self.kafka
            .and_then(|(_, number)| ErrorCode::from_wire(number))
    }

    /// The object under `"error"` in JSON output.
    pub(crate) fn to_json(&self) -> Value {
        json!({
            "exitCode": self.exit.code(),
            "message": self.message,
            "kafkaError": self.kafka.map(|(name, _)| name),
            "kafkaErrorCode": self.kafka.map(|(_, number)| number),
            "hints": self.hints,
        })
    }
}

impl fmt::Display for CommandFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for CommandFailure {}

impl From<Error> for CommandFailure {
    fn from(error: Error) -> Self {
        let refusal = error.refusal();
        let mut failure = Self::new(exit_of(&error), message_of(&error));
        failure.kafka = refusal.map(|refusal| (refusal.name(), refusal.code));
        failure.hints = hints_of(&error);
        failure
    }
}

impl From<AskError> for CommandFailure {
    fn from(error: AskError) -> Self {
        match error {
            AskError::Failed(error) => error.into(),
            other => Self::failed(other.to_string()),
        }
    }
}

impl From<mirror::Error> for CommandFailure {
    fn from(error: mirror::Error) -> Self {
        match error {
            // The usual hints are about the options of one cluster.
            mirror::Error::Cluster { alias, error } => Self {
                hints: Vec::new(),
                ..Self::from(*error).at(&alias)
            },
            other => Self::failed(other.to_string()),
        }
    }
}

impl From<std::io::Error> for CommandFailure {
    fn from(error: std::io::Error) -> Self {
        Self::failed(error.to_string())
    }
}

/// The error's message. If a request timed out because each of its tries did, the timeout is mentioned once.
fn message_of(error: &Error) -> String {
    if let Error::BootstrapUnreachable { attempts } = error {
        // These reasons end in advice, to which the elapsed time does not belong.
        let rejected = attempts.iter().filter(|attempt| is_tls_failure(attempt));
        return rejected.fold(error.to_string(), |text, attempt| {
            text.replace(
                &attempt.to_string(),
                &format!("{}: {}", attempt.address, attempt.reason),
            )
        });
    }
    let Error::TimedOut { what, after, last } = error else {
        return error.to_string();
    };
    let mut cause = last.as_deref();
    while let Some(Error::TimedOut { last, .. }) = cause {
        cause = last.as_deref();
    }
    let cause = cause.map(|cause| format!(", last error: {cause}"));
    let cause = cause.unwrap_or_default();
    format!("{what}: timed out after {} ms{cause}", after.as_millis())
}

/// Requests that only the active controller answers. Brokers forward them and wait.
const OF_THE_CONTROLLER: &[&str] = &[
    "AddRaftVoter",
    "AlterClientQuotas",
    "AlterPartitionReassignments",
    "AlterUserScramCredentials",
    "CreateAcls",
    "CreateDelegationToken",
    "CreatePartitions",
    "CreateTopics",
    "DeleteAcls",
    "DeleteTopics",
    "DescribeQuorum",
    "ElectLeaders",
    "ExpireDelegationToken",
    "IncrementalAlterConfigs",
    "ListPartitionReassignments",
    "RemoveRaftVoter",
    "RenewDelegationToken",
    "UnregisterBroker",
    "UpdateFeatures",
    inspect::balancer::REQUEST_NAME,
];

/// Whether a broker was connected but never answered a request that it forwards to the controllers.
fn may_lack_controllers(error: &Error) -> bool {
    match error {
        Error::TimedOut { what, last, .. } => {
            let is_unanswered = |last: &Error| match last {
                Error::TimedOut { last: None, .. } | Error::Disconnected { .. } => true,
                _ => last.code() == Some(ErrorCode::RequestTimedOut),
            };
            let is_forwarded = OF_THE_CONTROLLER.iter().any(|api| what.starts_with(api));
            let last = last.as_deref();
            (is_forwarded && last.is_none_or(is_unanswered))
                || last.is_some_and(may_lack_controllers)
        }
        _ => false,
    }
}

/// Requests that a group or transaction coordinator may hold back until its partition is replicated.
const OF_A_COORDINATOR: &[&str] = &[
    "ConsumerGroupDescribe",
    "DescribeGroups",
    "ShareGroupDescribe",
    "StreamsGroupDescribe",
    "OffsetFetch",
    "DescribeTransactions",
    "ListTransactions",
];

/// Whether an error shows that a part of the cluster is down, so that a longer timeout would not help.
fn is_outage(error: &Error) -> bool {
    match error {
        Error::BrokerUnreachable { .. } => true,
        Error::TimedOut { last, .. } => last.as_deref().is_some_and(is_outage),
        _ => error.code() == Some(ErrorCode::LeaderNotAvailable),
    }
}

fn exit_of(error: &Error) -> ExitReason {
    match error {
        Error::BootstrapUnreachable { .. }
        | Error::BrokerUnreachable { .. }
        | Error::BrokerUntrusted { .. }
        | Error::Disconnected { .. } => ExitReason::Unreachable,
        Error::LoginRefused { .. } => ExitReason::Denied,
        Error::TimedOut { last, .. } => match last.as_deref().map(exit_of) {
            Some(ExitReason::Denied) => ExitReason::Denied,
            _ => ExitReason::Unreachable,
        },
        Error::Refused(refusal) => exit_of_code(refusal.error_code()),
        Error::InvalidConfig { .. } => ExitReason::Usage,
        _ => ExitReason::Failed,
    }
}

fn exit_of_code(code: Option<ErrorCode>) -> ExitReason {
    use ErrorCode as E;
    match code {
        Some(
            E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
            | E::DelegationTokenAuthorizationFailed
            | E::DelegationTokenOwnerMismatch
            | E::DelegationTokenRequestNotAllowed
            | E::SaslAuthenticationFailed
            | E::UnsupportedSaslMechanism
            | E::IllegalSaslState,
        ) => ExitReason::Denied,
        Some(E::RequestTimedOut | E::CoordinatorNotAvailable) => ExitReason::Unreachable,
        _ => ExitReason::Failed,
    }
}

fn hints_of(error: &Error) -> Vec<String> {
    match error {
        Error::Unsupported {
            api: "Metadata", ..
        } => vec!["this may be a controller's port; specify the address of a broker".to_owned()],
        Error::BootstrapUnreachable { attempts } if attempts.iter().any(is_tls_failure) => vec![
            "the server is running; check the security settings in --command-config, the profile or -X".to_owned(),
        ],
        Error::BootstrapUnreachable { attempts } if attempts.iter().any(|attempt| attempt.reason.starts_with("cannot obtain a")) => vec![
            "no broker was contacted; check the KDC or the token endpoint, and raise --timeout if it is slow".to_owned(),
        ],
        Error::BootstrapUnreachable { .. } => vec![
            "is the broker running, and is this its address? Set it with -b HOST:PORT or \
             KCLI_BOOTSTRAP_SERVER"
                .to_owned(),
        ],
        Error::BrokerUnreachable {
            node_id,
            bootstrap,
            attempt,
        } => {
            let trouble = if attempt.is_name_unknown {
                "does not resolve on this machine"
            } else {
                "is unreachable from this machine"
            };
            let mut hints = vec![
                format!(
                    "bootstrap server {bootstrap} responded, but broker {node_id} advertises {}, \
                     which {trouble}",
                    attempt.address
                ),
                "see `kcli debug listeners`, and set advertised.listeners on that broker"
                    .to_owned(),
            ];
            if !attempt.is_name_unknown {
                hints.insert(0, format!("broker {node_id} may be down: see `kcli cluster health`"));
            }
            hints
        }
        Error::TimedOut { what, last, .. } => {
            let mut hints = last.as_deref().map(hints_of).unwrap_or_default();
            if may_lack_controllers(error) && !hints.iter().any(|hint| hint == NO_MAJORITY) {
                hints.insert(0, NO_MAJORITY.to_owned());
            }
            if what.starts_with("produce to ") {
                hints.push(UNACKNOWLEDGED.to_owned());
            }
            hints.retain(|hint| hint != MORE_TIME);
            if hints.is_empty() && OF_A_COORDINATOR.iter().any(|api| what.starts_with(api)) {
                hints.push(NO_COORDINATOR.to_owned());
            }
            let names_outage = |hint: &String| hint == NO_MAJORITY || hint == NO_COORDINATOR;
            if !is_outage(error) && !hints.iter().any(names_outage) {
                hints.push(MORE_TIME.to_owned());
            }
            hints
        }
        Error::UnknownBroker { .. } => vec!["see `kcli broker list`".to_owned()],
        // This error comes from reading a log, so the connection itself is fine.
        Error::Malformed { what, .. } if what.starts_with("batch at offset ") => vec![
            "the record batch is corrupt on the broker's disk: `kcli audit TOPIC` compares the \
             replicas"
                .to_owned(),
            "to skip it, use `--offset N` or `kcli group reset GROUP --to N --topics \
             TOPIC:PARTITION`"
                .to_owned(),
        ],
        Error::Malformed { .. } => vec![
            "check that this is a Kafka listener: a TLS port or another service sends such \
             responses"
                .to_owned(),
        ],
        Error::Refused(refusal) if let Some(hint) = hint_of_units(refusal.message.as_deref()) => vec![hint.to_owned()],
        Error::Refused(refusal) => hint_of_code(refusal.error_code()).into_iter().collect(),
        Error::NothingCommitted { .. } => vec![
            "set the start position with --from-beginning or -X auto.offset.reset=latest"
                .to_owned(),
        ],
        _ => Vec::new(),
    }
}

/// Whether a server responded, but TLS failed. An attempt has its cause only as text.
fn is_tls_failure(attempt: &client::Attempt) -> bool {
    ["certificate", "does not use TLS"]
        .iter()
        .any(|words| attempt.reason.contains(words))
}

/// The units that kcli converts, for a size or time that a broker rejected as not a number.
fn hint_of_units(message: Option<&str>) -> Option<&'static str> {
    let (ending_in_key, _) = message?.split_once(": Not a number")?;
    Some(match QuantityUnit::of(ending_in_key)? {
        QuantityUnit::Time(_) => {
            "kcli accepts a whole number, or the units ms, s, m, h, d and w, as in 365d"
        }
        QuantityUnit::Bytes => "kcli accepts a whole number, or the units KiB, MiB, GiB and TiB",
    })
}

fn hint_of_code(code: Option<ErrorCode>) -> Option<String> {
    use ErrorCode as E;
    let hint = match code? {
        E::UnknownTopicOrPartition => "see `kcli topic list`",
        E::LeaderNotAvailable => "the partition is offline: see `kcli cluster health`",
        E::CoordinatorNotAvailable | E::CoordinatorLoadInProgress => NO_COORDINATOR,
        E::TopicAlreadyExists => "to accept an existing topic, add --if-not-exists",
        E::NotEnoughReplicas | E::NotEnoughReplicasAfterAppend => {
            "fewer replicas are in sync than min.insync.replicas requires: see `kcli topic \
             describe` for the ISR and `kcli broker list` for brokers that are down"
        }
        E::MessageTooLarge => {
            "raise the topic's max.message.bytes (`kcli config set topic/NAME \
             max.message.bytes=…`) or send smaller records"
        }
        E::TopicDeletionDisabled => "the brokers run with delete.topic.enable=false",
        E::UnsupportedVersion => {
            "the broker is too old for this feature, or the feature is disabled: see `kcli \
             cluster features`"
        }
        E::InconsistentGroupProtocol => {
            "the group's members use other assignors or another protocol: see `kcli group \
             describe`, and set -X partition.assignment.strategy or --group-protocol"
        }
        E::SecurityDisabled => {
            "ACLs are disabled: set authorizer.class.name in the brokers' configuration files"
        }
        E::TopicAuthorizationFailed
        | E::GroupAuthorizationFailed
        | E::ClusterAuthorizationFailed
        | E::TransactionalIdAuthorizationFailed => {
            "no ACL allows this user the operation: to see why, run `kcli acl explain` as a user \
             who may describe ACLs"
        }
        E::DelegationTokenAuthDisabled => {
            "delegation tokens are disabled: set delegation.token.secret.key to the same value in \
             the configuration file of every node"
        }
        E::DelegationTokenRequestNotAllowed => {
            "delegation token requests require a user who has authenticated, and not with a \
             delegation token or an OAuth token with groups: specify a SASL or mTLS listener with \
             -b, and the credentials with --command-config"
        }
        E::DelegationTokenAuthorizationFailed => {
            "creating a token for another user requires an ACL: `kcli acl create YOU \
             create-tokens user OWNER`"
        }
        E::DelegationTokenOwnerMismatch => {
            "only the token's owner and its renewers may renew or expire it"
        }
        E::DelegationTokenExpired => "an expired token cannot be renewed: see `kcli token create`",
        E::InvalidSessionTimeout => {
            "the session timeout must be between the brokers' group.min.session.timeout.ms and \
             group.max.session.timeout.ms"
        }
        E::GroupMaxSizeReached => "the brokers' group.max.size allows no more members",
        E::FencedInstanceId => "another member joined with the same --group-instance-id",
        E::UnreleasedInstanceId => {
            "another member has this --group-instance-id until it leaves or its session times out"
        }
        E::InvalidTransactionTimeout => {
            "the transaction timeout exceeds the brokers' transaction.max.timeout.ms: lower \
             --transaction-timeout"
        }
        E::ProducerFenced | E::InvalidProducerEpoch | E::InvalidTxnState => {
            "another producer is using the transactional id, or the transaction was aborted by \
             its timeout or by `kcli txn abort`"
        }
        E::UnsupportedAssignor => "the brokers support uniform and range for group.remote.assignor",
        _ => return None,
    };
    Some(hint.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_error_has_its_exit_code() {
        let cases = [
            (Error::refused(3, None, "x".into()), ExitReason::Failed),
            (Error::refused(29, None, "x".into()), ExitReason::Denied),
            (Error::refused(7, None, "x".into()), ExitReason::Unreachable),
            (
                Error::BootstrapUnreachable { attempts: vec![] },
                ExitReason::Unreachable,
            ),
        ];
        for (error, exit) in cases {
            assert_eq!(CommandFailure::from(error.clone()).exit, exit, "{error}");
        }
    }

    #[test]
    fn a_request_without_an_answer_says_so_once_and_points_at_the_controllers() {
        let timed_out = |what: &str, ms, last: Option<Error>| Error::TimedOut {
            what: what.to_owned(),
            after: std::time::Duration::from_millis(ms),
            last: last.map(std::sync::Arc::new),
        };
        let silent = timed_out("CreateTopics to h:1", 5000, None);
        let failure = CommandFailure::from(timed_out("CreateTopics", 30_000, Some(silent)));
        assert_eq!(failure.message, "CreateTopics: timed out after 30000 ms");
        assert_eq!(failure.hints, [NO_MAJORITY]);
        let produced = CommandFailure::from(timed_out("Produce to h:1", 5000, None));
        assert_eq!(produced.hints, ["allow more time with --timeout"]);
        let refused = Error::refused(41, None, "create topic a".into());
        let failure = CommandFailure::from(timed_out("CreateTopics", 30_000, Some(refused)));
        assert!(failure.message.contains(", last error: create topic a"));
        assert!(!failure.hints.iter().any(|hint| hint == NO_MAJORITY));
    }

    #[test]
    fn a_damaged_event_is_no_matter_of_listeners() {
        let damaged = Error::Malformed {
            what: "batch at offset 7 of t-0".to_owned(),
            reason: "wrong checksum".to_owned(),
        };
        let hints = CommandFailure::from(damaged).hints.join("\n");
        assert!(hints.contains("kcli audit"), "{hints}");
        assert!(!hints.contains("listener"), "{hints}");
    }

    #[test]
    fn the_json_of_a_failure_names_kafkas_error() {
        let failure = CommandFailure::from(Error::refused(36, None, "create topic a".into()));
        let json = failure.to_json();
        assert_eq!(json["kafkaError"], "TOPIC_ALREADY_EXISTS");
        assert_eq!(json["kafkaErrorCode"], 36);
        assert_eq!(json["exitCode"], 1);
    }
}
