//! The server side of SASL authentication, and the requests that are allowed before it completes.
//!
//! ```text
//! ApiVersions ─► SaslHandshake ─► SaslAuthenticate … ─► every other request, or HTTP/2
//! ```
//!
//! An authenticated client may re-authenticate as the same user (KIP-368), because its session can
//! expire: after `connections.max.reauth.ms`, or together with its token.

use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use protocol::frame::{self, RequestHeader};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::wire::{Reader, Segments};
use protocol::{ApiKey, Message, Request, Str};
use security::Principal;
use security::sasl::scram::StoredScramCredential;
use security::sasl::{
    self, CredentialProvider, Hash, SaslError, SaslMechanism, SaslServer, SaslServerStep,
};
use tokio::sync::Semaphore;
use tokio::time::Instant;
use types::{Clock as _, ErrorCode, SystemClock};

use super::sasl_sessions::RevocableSession;
use crate::kerberos::run_with_permit;

/// The steps of GSSAPI that run at once in this process. The others wait, until their connections time out.
const KERBEROS_STEPS_MAX: usize = 4;
static KERBEROS_PERMITS: LazyLock<Arc<Semaphore>> =
    LazyLock::new(|| Arc::new(Semaphore::new(KERBEROS_STEPS_MAX)));

/// Longer requests are refused before the login.
pub(super) const FRAME_BYTES_MAX: usize = 64 * 1024;

/// The SASL settings of a listener.
pub struct SaslAuthenticator {
    /// The enabled mechanisms: `sasl.enabled.mechanisms`.
    pub mechanisms: Vec<SaslMechanism>,
    /// Looks up the credentials of users.
    pub accounts: Arc<dyn CredentialProvider>,
    /// The delay before the response to a failure, and again before the close: `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
    /// The time after which a client must re-authenticate: `connections.max.reauth.ms`. `None`
    /// means never, because no mechanism has tokens that expire. [`Duration::MAX`] means only when
    /// the client's token expires.
    pub session_max: Option<Duration>,
}

/// The authentication state of one connection.
#[derive(Debug, Default)]
pub(super) struct SaslState {
    login: Option<Attempt>,
    /// When the session expires.
    until: Option<Instant>,
    /// When the session expires, if the client authenticated with a token.
    pub(super) token_until: Option<Instant>,
    /// Set if the client's credential can be revoked.
    pub(super) session: Option<RevocableSession>,
    /// Whether the client's latest request is of an API that can delete users.
    pub(super) may_be_deleting_user: bool,
}

impl SaslState {
    /// The state of a new connection, or of one that was parked during this session.
    pub(super) fn new(session: Option<RevocableSession>) -> Self {
        Self {
            session,
            ..Self::default()
        }
    }

    /// Whether the next frame is a message of the mechanism, without the header of a request.
    pub(super) fn is_bare(&self) -> bool {
        self.login.as_ref().is_some_and(|attempt| attempt.is_bare)
    }

    /// Whether a login is under way. A connection that rests would forget how far it has come.
    pub(super) const fn is_logging_in(&self) -> bool {
        self.login.is_some()
    }

    /// Whether its session is over.
    pub(super) fn is_over(&self) -> bool {
        self.until.is_some_and(|until| until <= Instant::now())
    }
}

/// A login under way.
#[derive(Debug)]
struct Attempt {
    login: SaslServer,
    mechanism: SaslMechanism,
    /// Old clients send the messages of the mechanism without the header of a request (`SaslHandshake` version 0).
    is_bare: bool,
    /// Its reason to fail is in the log.
    has_failed: bool,
}

/// What a mechanism has made of a client's message.
pub(super) struct EvaluatedSaslMessage {
    step: Result<SaslServerStep, SaslError>,
    mechanism: SaslMechanism,
    has_failed: bool,
    header: Option<RequestHeader>,
}

/// An evaluation on another thread. `None` if that thread cannot be started.
pub(super) type SaslEvaluation = Pin<Box<dyn Future<Output = Option<EvaluatedSaslMessage>> + Send>>;

/// How a frame is handled on a connection with SASL.
pub(super) enum SaslFrameOutcome {
    /// No further frame is handled until [`SaslAuthenticator::on_evaluated`] has got the result.
    Evaluating(SaslEvaluation),
    /// The frame is passed to the service.
    Pass(Bytes),
    /// This response is sent, and the authentication continues.
    Answer(Segments),
    /// Like `Answer`, but the authentication has failed for this reason. The client is expected to
    /// acknowledge the failure, but might not.
    Failing(Segments, String),
    /// The client has authenticated as this user.
    In(Segments, sasl::AuthenticatedUser),
    /// The connection is closed, after the response if there is one. The reason is empty if it was
    /// already reported.
    Refused(Option<Segments>, String),
}

/// For a gate whose only mechanism needs no accounts.
struct NoAccounts;

impl CredentialProvider for NoAccounts {
    fn has_password(&self, _user: &str, _password: &str) -> bool {
        false
    }

    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        StoredScramCredential::decoy(hash, user, &rand::random::<[u8; 32]>())
    }
}

impl SaslAuthenticator {
    /// Lets a client that a certificate has authenticated act as another user. It does not have to.
    pub(super) fn for_impersonation() -> Self {
        Self {
            mechanisms: vec![SaslMechanism::External],
            accounts: Arc::new(NoAccounts),
            failure_delay: Duration::ZERO,
            session_max: None,
        }
    }

    pub(super) fn is_for_impersonation(&self) -> bool {
        self.mechanisms == [SaslMechanism::External]
    }

    /// Takes a frame of a client that is this principal, or `None` as long as it is outside.
    pub(super) fn on_frame(
        &self,
        sasl_state: &mut SaslState,
        principal: Option<&Principal>,
        frame: Bytes,
    ) -> SaslFrameOutcome {
        if sasl_state.is_bare() {
            return self.on_message(sasl_state, principal, frame, None);
        }
        let key = frame
            .first_chunk()
            .and_then(|key| ApiKey::from_wire(i16::from_be_bytes(*key)));
        sasl_state.may_be_deleting_user = matches!(
            key,
            Some(
                ApiKey::AlterUserScramCredentials
                    | ApiKey::AlterConfigs
                    | ApiKey::IncrementalAlterConfigs
            )
        );
        match key {
            Some(ApiKey::SaslHandshake) => match read::<SaslHandshakeRequest>(frame.clone()) {
                // The service responds as on any listener without SASL.
                Ok((_, request))
                    if self.is_for_impersonation() && self.offered(&request).is_none() =>
                {
                    SaslFrameOutcome::Pass(frame)
                }
                Ok((header, request)) => self.on_handshake(sasl_state, &header, &request),
                Err(reason) => SaslFrameOutcome::Refused(None, reason),
            },
            Some(ApiKey::SaslAuthenticate)
                if self.is_for_impersonation() && !sasl_state.is_logging_in() =>
            {
                SaslFrameOutcome::Pass(frame)
            }
            Some(ApiKey::SaslAuthenticate) => match read::<SaslAuthenticateRequest>(frame) {
                Ok((header, request)) => {
                    self.on_message(sasl_state, principal, request.auth_bytes, Some(header))
                }
                Err(reason) => SaslFrameOutcome::Refused(None, reason),
            },
            Some(ApiKey::ApiVersions) if sasl_state.is_logging_in() => {
                let response = ApiVersionsResponse {
                    error_code: ErrorCode::IllegalSaslState.to_wire(),
                    ..ApiVersionsResponse::default()
                };
                let request = read::<ApiVersionsRequest>(frame).ok();
                let response = request.and_then(|(header, _)| encode(&header, &response));
                SaslFrameOutcome::Refused(
                    response,
                    "it sent ApiVersions during the SASL authentication".to_owned(),
                )
            }
            Some(ApiKey::ApiVersions) => SaslFrameOutcome::Pass(frame),
            _ if principal.is_none() => SaslFrameOutcome::Refused(None, self.hint()),
            _ if sasl_state.is_over() => {
                let reason = "its session expired (connections.max.reauth.ms, or its token), and \
                     it did not re-authenticate";
                SaslFrameOutcome::Refused(None, reason.to_owned())
            }
            _ => SaslFrameOutcome::Pass(frame),
        }
    }

    /// What a client has to do that does not log in.
    pub(super) fn hint(&self) -> String {
        format!(
            "it must authenticate: set security.protocol to SASL_PLAINTEXT, or SASL_SSL if the \
             listener uses TLS, and sasl.mechanism to one of {}",
            self.names()
        )
    }

    fn offered(&self, request: &SaslHandshakeRequest) -> Option<SaslMechanism> {
        let mut offered = self.mechanisms.iter().copied();
        offered.find(|mechanism| mechanism.name() == &*request.mechanism)
    }

    fn names(&self) -> String {
        let names: Vec<&str> = self.mechanisms.iter().map(|it| it.name()).collect();
        names.join(", ")
    }

    fn on_handshake(
        &self,
        sasl_state: &mut SaslState,
        header: &RequestHeader,
        request: &SaslHandshakeRequest,
    ) -> SaslFrameOutcome {
        // Each login costs the server some work, and a failed one has to end the connection.
        if sasl_state.login.is_some() {
            let reason = "it started a second SASL exchange before the first was complete";
            return SaslFrameOutcome::Refused(None, reason.to_owned());
        }
        let offered = self.mechanisms.iter().map(|it| Str::from_static(it.name()));
        let mut response = SaslHandshakeResponse {
            error_code: ErrorCode::None.to_wire(),
            mechanisms: offered.collect(),
        };
        let Some(mechanism) = self.offered(request) else {
            response.error_code = ErrorCode::UnsupportedSaslMechanism.to_wire();
            let asked: String = request.mechanism.chars().take(40).collect();
            let names = self.names();
            let reason = format!(
                "it requested the SASL mechanism {asked:?}, but this listener enables {names}"
            );
            return SaslFrameOutcome::Refused(encode(header, &response), reason);
        };
        sasl_state.login = Some(Attempt {
            login: SaslServer::new(mechanism, nonce()),
            mechanism,
            is_bare: header.api_version == 0,
            has_failed: false,
        });
        answer(encode(header, &response))
    }

    /// Takes a message of the mechanism. Without a header, so is the answer.
    fn on_message(
        &self,
        sasl_state: &mut SaslState,
        principal: Option<&Principal>,
        message: Bytes,
        header: Option<RequestHeader>,
    ) -> SaslFrameOutcome {
        let Some(attempt) = sasl_state.login.take() else {
            let (code, reason) = (
                ErrorCode::IllegalSaslState,
                "SaslAuthenticate came before SaslHandshake".to_owned(),
            );
            let answer = reply(header.as_ref(), code, Some(reason.clone()), Vec::new(), 0);
            return SaslFrameOutcome::Refused(answer, reason);
        };
        let (accounts, mechanism) = (Arc::clone(&self.accounts), attempt.mechanism);
        let evaluate = move || EvaluatedSaslMessage {
            step: attempt.login.on_message(&message, &*accounts),
            mechanism,
            has_failed: attempt.has_failed,
            header,
        };
        if mechanism == SaslMechanism::Gssapi {
            return SaslFrameOutcome::Evaluating(Box::pin(run_with_permit(
                &KERBEROS_PERMITS,
                evaluate,
            )));
        }
        self.on_evaluated(sasl_state, principal, Some(evaluate()))
    }

    pub(super) fn on_evaluated(
        &self,
        sasl_state: &mut SaslState,
        principal: Option<&Principal>,
        evaluated: Option<EvaluatedSaslMessage>,
    ) -> SaslFrameOutcome {
        let Some(EvaluatedSaslMessage {
            step,
            mechanism,
            has_failed,
            header,
        }) = evaluated
        else {
            return SaslFrameOutcome::Refused(
                None,
                "no thread can be started for GSSAPI".to_owned(),
            );
        };
        let reply = |error, text, message, lifetime_ms| {
            reply(header.as_ref(), error, text, message, lifetime_ms)
        };
        let failure = |reason: &str| {
            let text = format!("Authentication failed: {reason}");
            reply(
                ErrorCode::SaslAuthenticationFailed,
                Some(text),
                Vec::new(),
                0,
            )
        };
        let refused = |reason: String| SaslFrameOutcome::Refused(failure(&reason), reason);
        match step {
            Ok(SaslServerStep::Next(login, message)) => {
                let failure = login.failure().map(ToString::to_string);
                sasl_state.login = Some(Attempt {
                    login,
                    has_failed: failure.is_some(),
                    mechanism,
                    is_bare: header.is_none(),
                });
                match (answer(reply(ErrorCode::None, None, message, 0)), failure) {
                    (SaslFrameOutcome::Answer(answer), Some(reason)) => {
                        SaslFrameOutcome::Failing(answer, reason)
                    }
                    (entry, _) => entry,
                }
            }
            Ok(SaslServerStep::Done {
                visitor: user,
                answer,
            }) => {
                if !self.is_for_impersonation()
                    && principal.is_some_and(|known| *known != user.principal)
                {
                    return refused(
                        "the principal cannot change during re-authentication".to_owned(),
                    );
                }
                let lifetime = self.lifetime(user.expires_ms);
                sasl_state.until = lifetime.map(|lifetime| Instant::now() + lifetime);
                sasl_state.token_until = sasl_state.until.filter(|_| user.expires_ms.is_some());
                let lifetime = lifetime.unwrap_or_default().as_millis();
                let lifetime_ms = i64::try_from(lifetime).unwrap_or(i64::MAX);
                match reply(ErrorCode::None, None, answer, lifetime_ms) {
                    // Kafka does not respond to the last message of GSSAPI unless that has a header.
                    _ if header.is_none() && mechanism == SaslMechanism::Gssapi => {
                        SaslFrameOutcome::In(Segments::default(), user)
                    }
                    Some(answer) => SaslFrameOutcome::In(answer, user),
                    None => {
                        SaslFrameOutcome::Refused(None, "the response cannot be encoded".to_owned())
                    }
                }
            }
            Err(SaslError::Malformed(reason)) => refused(reason.to_owned()),
            Err(error @ (SaslError::Invalid | SaslError::Impostor)) => {
                refused(format!("{error} ({mechanism})"))
            }
            // Only the log says why.
            Err(error @ SaslError::Token(_)) => {
                let reason = if has_failed {
                    String::new()
                } else {
                    error.to_string()
                };
                SaslFrameOutcome::Refused(failure("the token was rejected"), reason)
            }
            Err(ref error @ SaslError::Kerberos { ref for_client, .. }) => {
                SaslFrameOutcome::Refused(
                    for_client.as_deref().and_then(failure),
                    error.to_string(),
                )
            }
            // An answer would be final for most clients. They come back if there is none.
            Err(SaslError::NotYet(reason)) => SaslFrameOutcome::Refused(None, reason.to_owned()),
        }
    }

    /// How long a session may last whose token expires then.
    fn lifetime(&self, expires_ms: Option<i64>) -> Option<Duration> {
        let left = expires_ms.map(|at| at.saturating_sub(SystemClock::new().wall_ms()));
        let left = left.map(|ms| Duration::from_millis(u64::try_from(ms).unwrap_or(0)));
        let max = self.session_max.filter(|max| *max != Duration::MAX);
        // A century is enough, and can be added to any time.
        let lifetime = left.into_iter().chain(max).min();
        lifetime.map(|lifetime| lifetime.min(Duration::from_hours(24 * 365 * 100)))
    }
}

/// The response to a message of the mechanism. Without a header, an error has none.
fn reply(
    header: Option<&RequestHeader>,
    error: ErrorCode,
    text: Option<String>,
    message: Vec<u8>,
    lifetime_ms: i64,
) -> Option<Segments> {
    let Some(header) = header else {
        return (error == ErrorCode::None).then(|| bare(message));
    };
    let response = SaslAuthenticateResponse {
        error_code: error.to_wire(),
        error_message: text.map(Into::into),
        auth_bytes: message.into(),
        session_lifetime_ms: lifetime_ms,
    };
    encode(header, &response)
}

/// The request of a frame.
fn read<R: Request>(frame: Bytes) -> Result<(RequestHeader, R), String> {
    let mut reader = Reader::new(frame);
    let header = frame::decode_request_header(&mut reader);
    let header = header.map_err(|error| error.to_string())?;
    let request = frame::decode_request(&mut reader, header.api_version);
    let request = request.map_err(|error| error.to_string())?;
    Ok((header, request))
}

fn encode<M: Message>(header: &RequestHeader, response: &M) -> Option<Segments> {
    let (id, key, version) = (header.correlation_id, header.api_key, header.api_version);
    frame::encode_response(id, key, version, response).ok()
}

fn answer(segments: Option<Segments>) -> SaslFrameOutcome {
    match segments {
        Some(segments) => SaslFrameOutcome::Answer(segments),
        None => SaslFrameOutcome::Refused(None, "the response cannot be encoded".to_owned()),
    }
}

/// A message with its length in front.
fn bare(message: Vec<u8>) -> Segments {
    let length = u32::try_from(message.len()).unwrap_or(0);
    let mut segments = Segments::from(Bytes::copy_from_slice(&length.to_be_bytes()));
    segments.push(message.into());
    segments
}

/// 144 random bits, in letters that may stand in any message.
fn nonce() -> String {
    let bytes: [u8; 18] = rand::random();
    bytes
        .iter()
        .fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

impl fmt::Debug for SaslAuthenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslAuthenticator")
            .field("mechanisms", &self.mechanisms)
            .finish_non_exhaustive()
    }
}
