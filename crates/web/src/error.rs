//! Errors of the API: a status, and one object for people and programs.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use client::Error;
use client::admin::AskError;
use inspect::controllers::{LOSS, REMEDY};
use serde::Serialize;
use tokio::task::JoinError;
use types::ErrorCode;
use utoipa::ToSchema;

use crate::NodeReadiness;

/// The result type of routes.
pub type Result<T, E = ApiError> = std::result::Result<T, E>;

/// Why a request was not carried out.
#[derive(Clone, Debug)]
pub struct ApiError {
    /// The status of the answer.
    pub status: StatusCode,
    /// What the answer says.
    pub detail: ErrorDetail,
}

/// The body of an error response.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ErrorBody {
    /// What went wrong.
    pub error: ErrorDetail,
}

/// What went wrong, and what to do about it.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErrorDetail {
    /// A human-readable description.
    pub message: String,
    /// The name of the Kafka error code, if a broker returned one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kafka_error: Option<String>,
    /// Suggested remedies, the most useful first.
    pub hints: Vec<String>,
}

impl ApiError {
    /// An error with this status and message.
    pub fn new(status: StatusCode, message: impl Into<String>) -> Self {
        let detail = ErrorDetail {
            message: message.into(),
            kafka_error: None,
            hints: Vec::new(),
        };
        Self { status, detail }
    }

    /// 400: the request makes no sense.
    pub fn bad_input(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    /// 403: this is not allowed.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    /// 404: there is no such thing.
    pub fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    /// 409: the state of things forbids it.
    pub fn conflict(message: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    /// 401: this cluster wants a login.
    #[must_use]
    pub fn log_in() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "log in first")
    }

    /// 503: the node starts or stops.
    pub(crate) fn starting(readiness: NodeReadiness) -> Self {
        let message = match readiness {
            NodeReadiness::Ready => "this node is still starting".to_owned(),
            NodeReadiness::Not { reason, .. } => format!("this node is not ready: {reason}"),
        };
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }

    /// 503: there is no active controller.
    pub(crate) fn no_quorum() -> Self {
        let message = format!("the controllers are not responding; until they do, {LOSS}");
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message).hint(REMEDY)
    }

    /// Adds what can be done about it.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.detail.hints.push(hint.into());
        self
    }
}

impl From<Error> for ApiError {
    fn from(error: Error) -> Self {
        let refusal = error.refusal();
        let status = match refusal {
            Some(refusal) => status_of(refusal.error_code()),
            None => match &error {
                Error::LoginRefused { .. } => StatusCode::UNAUTHORIZED,
                Error::NoSuchPartition { .. } | Error::UnknownBroker { .. } => {
                    StatusCode::NOT_FOUND
                }
                Error::InvalidRecord { .. }
                | Error::RecordTooLarge { .. }
                | Error::InvalidConfig { .. } => StatusCode::BAD_REQUEST,
                _ => StatusCode::BAD_GATEWAY,
            },
        };
        let mut own = Self::new(status, error.to_string());
        own.detail.kafka_error = refusal.map(|refusal| refusal.name().to_owned());
        own
    }
}

impl From<AskError> for ApiError {
    fn from(error: AskError) -> Self {
        match error {
            AskError::Failed(error) => error.into(),
            other => Self::new(StatusCode::BAD_GATEWAY, other.to_string()),
        }
    }
}

impl From<JoinError> for ApiError {
    fn from(error: JoinError) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
    }
}

fn status_of(code: Option<ErrorCode>) -> StatusCode {
    use ErrorCode as E;
    match code {
        Some(
            E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
            | E::DelegationTokenAuthorizationFailed
            | E::DelegationTokenOwnerMismatch
            | E::DelegationTokenRequestNotAllowed,
        ) => StatusCode::FORBIDDEN,
        Some(E::SaslAuthenticationFailed | E::IllegalSaslState | E::UnsupportedSaslMechanism) => {
            StatusCode::UNAUTHORIZED
        }
        Some(
            E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::GroupIdNotFound
            | E::ResourceNotFound
            | E::TransactionalIdNotFound
            | E::DelegationTokenNotFound
            | E::NoReassignmentInProgress,
        ) => StatusCode::NOT_FOUND,
        Some(
            E::TopicAlreadyExists
            | E::NonEmptyGroup
            | E::GroupSubscribedToTopic
            | E::DuplicateResource
            | E::ReassignmentInProgress
            | E::TopicDeletionDisabled
            | E::RebalanceInProgress,
        ) => StatusCode::CONFLICT,
        Some(
            E::OffsetOutOfRange
            | E::MessageTooLarge
            | E::InvalidTopicException
            | E::InvalidGroupId
            | E::InvalidTimestamp
            | E::InvalidPartitions
            | E::InvalidReplicationFactor
            | E::InvalidReplicaAssignment
            | E::InvalidConfig
            | E::InvalidRequest
            | E::PolicyViolation
            | E::InvalidRecord
            | E::UnsupportedVersion
            | E::SecurityDisabled
            | E::UnacceptableCredential,
        ) => StatusCode::BAD_REQUEST,
        _ => StatusCode::BAD_GATEWAY,
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let body = ErrorBody { error: self.detail };
        (self.status, Json(body)).into_response()
    }
}
