//! One connection to one broker, with negotiated API versions.
//!
//! Errors of the crate `net` are converted here and get the broker's address.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::client::{ClientConnection, ClientConnectionOptions, ResponseFuture};
use net::tls::{ReloadingTlsConnector, why_closed};
use protocol::broker_query::{BrokerQuery, BrokerQueryResponse};
use protocol::frame::{self, RequestHeader};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::mirror_append::{MirrorAppendPartition, MirrorAppendRequest, MirrorAppendResponse};
use protocol::wire::Reader;
use protocol::{ApiKey, Request, Str};
use tokio::time::Instant;
use types::ErrorCode;

use crate::broker_choice::{BrokerSuspicion, SuspectBrokers};
use crate::login::LoginCredential;
use crate::security::ConnectionSecurity;
use crate::versions::BrokerVersions;
use crate::{Address, Attempt, Config, Error, Result};

/// The highest id, which the connection's own counter does not reach.
const NEGOTIATION_CORRELATION_ID: i32 = i32::MAX;

/// A connection to a broker. Cheap to share; the last holder closes it.
#[derive(Debug)]
pub(crate) struct BrokerConnection {
    pub(crate) address: Address,
    pub(crate) versions: BrokerVersions,
    connection: ClientConnection,
    /// When the login is too old to send further requests. The broker would close the connection soon after.
    expires: Option<Instant>,
    /// The client's suspects. A disconnect adds this broker.
    suspects: Arc<SuspectBrokers>,
}

/// The broker that the metadata lists at an address. Another one may have that address by now (KIP-1242).
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExpectedBroker<'a> {
    pub(crate) cluster_id: &'a str,
    pub(crate) node_id: i32,
}

/// A failed attempt to connect.
#[derive(Debug)]
pub(crate) struct ConnectFailure {
    /// The attempt, for an error message that lists all of them.
    pub(crate) attempt: Attempt,
    pub(crate) obstacle: ConnectFailureKind,
}

/// The cause of a failure to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectFailureKind {
    /// The broker's certificate is refused. Another attempt would end in the same way.
    Certificate,
    /// The broker refuses the login. Another attempt would end in the same way.
    Login,
    /// Any other cause, which may be transient.
    Other,
}

impl ConnectFailureKind {
    fn of(error: &net::client::Error) -> Self {
        use net::client::Error as Net;
        match error {
            Net::Tls {
                is_untrusted: true, ..
            } => Self::Certificate,
            Net::Login(error) if error.is_refusal() => Self::Login,
            _ => Self::Other,
        }
    }
}

impl From<Attempt> for ConnectFailure {
    fn from(attempt: Attempt) -> Self {
        Self {
            attempt,
            obstacle: ConnectFailureKind::Other,
        }
    }
}

impl BrokerConnection {
    /// Connects, logs in if there is an account, and negotiates versions.
    ///
    /// # Errors
    /// The failed attempt.
    pub(crate) async fn open(
        address: &Address,
        expected: Option<ExpectedBroker<'_>>,
        config: &Config,
        access: &ConnectionSecurity,
        suspects: &Arc<SuspectBrokers>,
    ) -> Result<Self, ConnectFailure> {
        let start = Instant::now();
        let reroute = access.reroute.as_ref();
        let reroute = reroute.filter(|(advertised, _)| advertised == address);
        let options = ClientConnectionOptions {
            client_id: Some(Str::from(config.client_id.as_str())),
            dial_instead: reroute.map(|(_, local)| (local.host.clone(), local.port)),
            connect_timeout: config.connect_timeout,
            request_timeout: config.request_timeout,
            max_response_bytes: config.response_bytes_max,
            ..ClientConnectionOptions::default()
        };
        let attempt = |error: &net::client::Error| Attempt {
            address: address.clone(),
            is_name_unknown: matches!(error, net::client::Error::Resolve { .. }),
            reason: reason(error),
            elapsed: start.elapsed(),
        };
        let (host, port) = (&address.host, address.port);
        let tls = access.tls.as_ref();
        let connected = match (&access.proof, tls) {
            (Some(proof), tls) => log_in(address, tls, proof, options, config.api_timeout).await,
            (None, None) => ClientConnection::connect(host, port, options)
                .await
                .map(forever),
            (None, Some(tls)) => ClientConnection::connect_encrypted(host, port, tls, options)
                .await
                .map(forever),
        };
        let since = Instant::now();
        let (connection, lifetime) = connected.map_err(|error| ConnectFailure {
            attempt: attempt(&error),
            obstacle: ConnectFailureKind::of(&error),
        })?;
        let negotiated =
            tokio::time::timeout(config.connect_timeout, negotiate(&connection, expected)).await;
        let failure = |reason: &str| {
            ConnectFailure::from(Attempt {
                address: address.clone(),
                reason: reason.to_owned(),
                is_name_unknown: false,
                elapsed: start.elapsed(),
            })
        };
        let response = match negotiated {
            Ok(Ok(response)) if response.error_code == ErrorCode::RebootstrapRequired.to_wire() => {
                return Err(failure(
                    "the broker there has another node ID or cluster ID",
                ));
            }
            Ok(Ok(response)) => response,
            // Whichever of the two timeouts is shorter: the address does not answer as a broker.
            Ok(Err(net::client::Error::Timeout { .. })) | Err(_) => {
                return Err(failure("connected, but received no response"));
            }
            Ok(Err(net::client::Error::Io(error))) if why_closed(&error).is_some() => {
                return Err(ConnectFailure::from(attempt(&net::client::Error::Io(
                    error,
                ))));
            }
            Ok(Err(error)) => {
                let who = other_protocol(&error);
                let reason =
                    format!("connected, but it does not speak the Kafka protocol: {who} ({error})");
                return Err(failure(&reason));
            }
        };
        Ok(Self {
            address: address.clone(),
            versions: BrokerVersions::from_response(&response),
            connection,
            // Early enough for requests that are on their way.
            expires: lifetime.map(|lifetime| since + lifetime.mul_f32(0.85)),
            suspects: Arc::clone(suspects),
        })
    }

    /// Whether requests may still be sent.
    pub(crate) fn is_open(&self) -> bool {
        let is_valid = self.expires.is_none_or(|at| Instant::now() < at);
        is_valid && !self.is_closed()
    }

    /// Whether requests that were sent have no answer any more.
    pub(crate) fn is_closed(&self) -> bool {
        self.connection.closed().is_some()
    }

    /// Whether a request is in flight.
    pub(crate) fn owes_response(&self) -> bool {
        self.connection.in_flight_count() > 0
    }

    /// Closes the connection. Requests that wait for a response fail.
    pub(crate) fn close(&self) {
        self.connection.close();
    }

    /// The highest common version of a request.
    pub(crate) fn version(&self, key: ApiKey) -> Result<i16> {
        self.versions.choose(key, &self.address)
    }

    /// Queues a request behind those sent before. The returned future waits for the response, for `patience` at most.
    pub(crate) fn send_within<R: Request>(
        &self,
        request: &R,
        version: i16,
        timeout: Duration,
    ) -> Result<ResponseFuture<R>> {
        let sent = self.connection.send_within(request, version, timeout);
        sent.map_err(|error| self.error(R::KEY, &error))
    }

    /// Queues a request without a response.
    pub(crate) fn send_unanswered<R: Request>(&self, request: &R, version: i16) -> Result<()> {
        let sent = self.connection.send_unanswered(request, version);
        sent.map_err(|error| self.error(R::KEY, &error))
    }

    /// Waits until all queued requests have been written to the socket.
    pub(crate) async fn flush(&self) -> Result<()> {
        let flushed = self.connection.flush().await;
        flushed.map_err(|error| self.error(ApiKey::Produce, &error))
    }

    /// Sends a request in the highest common version and waits for the response.
    pub(crate) async fn request<R: Request>(&self, request: &R) -> Result<R::Response> {
        let version = self.version(R::KEY)?;
        self.request_version(request, version).await
    }

    /// Sends a request in that version and waits for the response.
    pub(crate) async fn request_version<R: Request>(
        &self,
        request: &R,
        version: i16,
    ) -> Result<R::Response> {
        let answer = self.connection.request(request, version).await;
        answer.map_err(|error| self.error(R::KEY, &error))
    }

    /// Sends a request in that version and returns the response's bytes.
    pub(crate) async fn request_bytes<R: Request>(
        &self,
        request: &R,
        version: i16,
    ) -> Result<Bytes> {
        let header = RequestHeader {
            api_key: R::KEY,
            api_version: version,
            correlation_id: NEGOTIATION_CORRELATION_ID,
            client_id: None,
        };
        let sent = async {
            let message = frame::encode_request(&header, request)?;
            self.connection.ready().await?;
            self.connection
                .send_raw(message, NEGOTIATION_CORRELATION_ID)?
                .await
        };
        sent.await.map_err(|error| self.error(R::KEY, &error))
    }

    /// Sends Raudal's own request, and waits for the answer. Any other broker closes the connection.
    pub(crate) async fn ask(
        &self,
        client_id: Str,
        subject: Str,
        body: Bytes,
    ) -> Result<BrokerQueryResponse> {
        let query = BrokerQuery {
            correlation_id: NEGOTIATION_CORRELATION_ID,
            client_id: Some(client_id),
            subject,
            body,
        };
        let asked = async {
            let message = query.encode()?;
            self.connection.ready().await?;
            let sent = self.connection.send_raw(message, query.correlation_id)?;
            Ok(BrokerQueryResponse::decode(sent.await?)?)
        };
        let response = asked.await;
        response.map_err(|error| self.error_of("a Raudal request", &error))
    }

    /// Sends `MirrorAppend`, and waits for the response. A broker that does not know it closes the connection.
    pub(crate) async fn mirror_append(
        &self,
        client_id: Str,
        timeout_ms: i32,
        partitions: Vec<MirrorAppendPartition>,
    ) -> Result<MirrorAppendResponse> {
        let request = MirrorAppendRequest {
            correlation_id: NEGOTIATION_CORRELATION_ID,
            client_id: Some(client_id),
            timeout_ms,
            partitions,
        };
        let sent = async {
            let message = request.encode()?;
            self.connection.ready().await?;
            let response = self.connection.send_raw(message, request.correlation_id)?;
            Ok(MirrorAppendResponse::decode(response.await?)?)
        };
        let response = sent.await;
        response.map_err(|error| self.error_of("MirrorAppend", &error))
    }

    /// Converts an error of the crate `net`. After a disconnect, other brokers are preferred as the source of metadata.
    pub(crate) fn error(&self, key: ApiKey, error: &net::client::Error) -> Error {
        let error = self.error_of(key.name(), error);
        if matches!(error, Error::Disconnected { .. }) {
            self.suspects
                .add(&self.address, BrokerSuspicion::Disconnected, Instant::now());
        }
        error
    }

    fn error_of(&self, request: &'static str, error: &net::client::Error) -> Error {
        use net::client::Error as Net;
        match error {
            Net::Timeout { waited } => Error::TimedOut {
                what: format!("{request} to {}", self.address),
                after: *waited,
                last: None,
            },
            Net::Decode(_) | Net::OutOfOrder { .. } | Net::Unasked | Net::Frame(_) => {
                Error::Malformed {
                    what: format!("response to {request} from {}", self.address),
                    reason: error.to_string(),
                }
            }
            Net::Encode(_) => Error::InvalidRequest {
                what: request,
                reason: error.to_string(),
            },
            _ => Error::Disconnected {
                address: self.address.clone(),
                reason: reason(error),
            },
        }
    }
}

/// A connection, and how long its login lasts.
async fn log_in(
    address: &Address,
    tls: Option<&ReloadingTlsConnector>,
    proof: &LoginCredential,
    options: ClientConnectionOptions,
    api_timeout: Duration,
) -> Result<(ClientConnection, Option<Duration>), net::client::Error> {
    let credential = proof.for_login(&address.host, api_timeout).await?;
    let (host, port) = (&address.host, address.port);
    let connected = ClientConnection::connect_as(host, port, tls, credential, options).await;
    if let Err(net::client::Error::Login(error)) = &connected
        && error.is_refusal()
    {
        proof.is_refused();
    }
    let (connection, session) = connected?;
    Ok((connection, session.lifetime))
}

/// A connection that needs no login.
fn forever(connection: ClientConnection) -> (ClientConnection, Option<Duration>) {
    (connection, None)
}

/// The protocol that answered instead of Kafka's. Its first four bytes, read as a frame length, identify it.
fn other_protocol(error: &net::client::Error) -> &'static str {
    const TLS_ALERT: usize = 0x1503;
    const HTTP: usize = 0x4854_5450;
    let announced = match error {
        net::client::Error::Frame(net::FrameError::TooLarge {
            announced_bytes, ..
        }) => *announced_bytes,
        net::client::Error::Closed => {
            return "it closed the connection, as TLS ports do: for TLS, set security.protocol=SSL";
        }
        _ => return "it sent unrecognized data",
    };
    match announced {
        tls if tls >> 16 == TLS_ALERT => "this is a TLS port: set security.protocol=SSL",
        HTTP => "this is an HTTP server",
        _ => "it sent unrecognized data",
    }
}

/// The innermost cause. The outer messages repeat the address, which callers add themselves.
fn reason(error: &net::client::Error) -> String {
    use net::client::Error as Net;
    match error {
        Net::Resolve { source, .. } => format!("the host name does not resolve ({source})"),
        Net::Tls { reason, .. } => reason.clone(),
        Net::Login(net::login::Error::Io(source)) if let Some(why) = why_closed(source) => why,
        Net::Io(source) if let Some(why) = why_closed(source) => why,
        Net::Connect { source, .. } | Net::Io(source) => match source.kind() {
            std::io::ErrorKind::ConnectionRefused => "connection refused".to_owned(),
            _ => source.to_string(),
        },
        Net::ConnectTimeout { .. } => "connection timed out".to_owned(),
        Net::Closed => "the peer closed the connection".to_owned(),
        other => other.to_string(),
    }
}

/// Sends `ApiVersions` in our highest version. A broker that lacks this version answers in version 0 with error 35 and
/// its own range.
async fn negotiate(
    connection: &ClientConnection,
    expected: Option<ExpectedBroker<'_>>,
) -> Result<ApiVersionsResponse, net::client::Error> {
    let highest = *ApiKey::ApiVersions.versions().end();
    let first = request_versions(connection, highest, expected).await?;
    if first.error_code != ErrorCode::UnsupportedVersion.to_wire() {
        return Ok(first);
    }
    let own_key = ApiKey::ApiVersions.to_wire();
    let offered = first.api_keys.iter().find(|api| api.api_key == own_key);
    let version = offered.map_or(0, |api| api.max_version.clamp(0, highest));
    request_versions(connection, version, expected).await
}

async fn request_versions(
    connection: &ClientConnection,
    version: i16,
    expected: Option<ExpectedBroker<'_>>,
) -> Result<ApiVersionsResponse, net::client::Error> {
    let mut request = ApiVersionsRequest {
        client_software_name: Str::from_static("raudal-client"),
        client_software_version: Str::from_static(env!("CARGO_PKG_VERSION")),
        ..ApiVersionsRequest::default()
    };
    if let Some(expected) = expected.filter(|_| version >= 5) {
        request.cluster_id = Some(Str::from(expected.cluster_id));
        request.node_id = expected.node_id;
    }
    let header = RequestHeader {
        api_key: ApiKey::ApiVersions,
        api_version: version,
        correlation_id: NEGOTIATION_CORRELATION_ID,
        client_id: Some(Str::from_static("raudal-client")),
    };
    let message = frame::encode_request(&header, &request)?;
    let answer = connection
        .send_raw(message, NEGOTIATION_CORRELATION_ID)?
        .await?;
    let version = match error_code(&answer) {
        Some(code) if code == ErrorCode::UnsupportedVersion.to_wire() => 0,
        _ => version,
    };
    Ok(frame::decode_response::<ApiVersionsRequest>(answer, version)?.1)
}

/// The error code, which follows the correlation id in every version.
fn error_code(answer: &Bytes) -> Option<i16> {
    let mut r = Reader::new(answer.clone());
    r.i32().ok()?;
    r.i16().ok()
}
