//! Log lines about clients that are refused. The clients themselves see only a closed connection.

use std::net::IpAddr;

use protocol::ApiKey;
use tracing::warn;

use super::ConnectionContext;
use crate::frames::FrameError;

/// Bytes of a request that are kept while it is dispatched: enough for the header with the beginning of a long client
/// id.
const HEAD_BYTES: usize = 80;
/// Bytes of the API key, the version and the correlation id.
const FIXED_BYTES: usize = 8;

/// The first bytes of a request.
pub(super) struct RequestPrefix {
    bytes: [u8; HEAD_BYTES],
    len: usize,
}

/// The fields of a request's header, as far as they could be read.
#[derive(Debug, Default, PartialEq, Eq)]
struct Header {
    api: String,
    version: i16,
    client_id: String,
    /// Why the server does not support this API or version.
    unsupported: Option<String>,
}

impl RequestPrefix {
    pub(super) fn of(frame: &[u8]) -> Self {
        let len = frame.len().min(HEAD_BYTES);
        let mut bytes = [0; HEAD_BYTES];
        bytes[..len].copy_from_slice(&frame[..len]);
        Self { bytes, len }
    }

    /// Logs the client whose request makes the server close the connection.
    pub(super) fn log_refused(&self, connection: &ConnectionContext, reason: &str) {
        let header = self.header();
        warn!(
            listener = %connection.listener,
            address = %address(connection),
            client_id = header.client_id,
            api = header.api,
            version = header.version,
            reason = header.unsupported.as_deref().unwrap_or(reason),
            "rejected a client"
        );
    }

    fn header(&self) -> Header {
        let bytes = self.bytes.get(..self.len).unwrap_or_default();
        let Some((&[key_high, key_low, high, low, ..], rest)) =
            bytes.split_first_chunk::<FIXED_BYTES>()
        else {
            return Header::default();
        };
        let key = i16::from_be_bytes([key_high, key_low]);
        let version = i16::from_be_bytes([high, low]);
        let (api, unsupported) = match ApiKey::from_wire(key) {
            None => (key.to_string(), Some("the API key is unknown".to_owned())),
            Some(api) => {
                let served = api.versions();
                let unsupported = (!served.contains(&version)).then(|| {
                    let (first, last) = (served.start(), served.end());
                    format!("only versions {first} to {last} are supported")
                });
                (api.name().to_owned(), unsupported)
            }
        };
        Header {
            api,
            version,
            client_id: client_id(rest),
            unsupported,
        }
    }
}

/// The client id, cut if it is long, empty if there is none.
fn client_id(bytes: &[u8]) -> String {
    let Some((length, rest)) = bytes.split_first_chunk() else {
        return String::new();
    };
    let length = usize::try_from(i16::from_be_bytes(*length)).unwrap_or(0);
    let text = rest.get(..length).unwrap_or(rest);
    String::from_utf8_lossy(text).into_owned()
}

/// Logs a client whose login failed, without anything that it sent.
pub(super) fn log_refused_login(connection: &ConnectionContext, reason: &str) {
    warn!(
        listener = %connection.listener,
        address = %address(connection),
        reason,
        "rejected a client"
    );
}

/// Logs another node, or a gRPC client, that did not log in.
pub(super) fn log_refused_node(connection: &ConnectionContext) {
    warn!(
        listener = %connection.listener,
        address = %address(connection),
        "rejected an unauthenticated inter-broker (HTTP/2) connection; give all brokers the same \
         inter.broker.listener.name and sasl.mechanism.inter.broker.protocol"
    );
}

/// Logs a client that sent a frame with an invalid length.
pub(super) fn log_refused_frame(connection: &ConnectionContext, error: FrameError) {
    let protocol = match error {
        FrameError::TooLarge {
            announced_bytes, ..
        } => u32::try_from(announced_bytes).ok().and_then(protocol),
        FrameError::Negative(_) => None,
    };
    warn!(
        listener = %connection.listener,
        address = %address(connection),
        reason = %error,
        spoken = protocol,
        "rejected a client: it does not use the Kafka protocol"
    );
}

/// Logs a client of a TLS listener that does not speak TLS. `bytes` are the first that it sent.
pub(super) fn log_refused_plain(connection: &ConnectionContext, bytes: &[u8]) {
    let (length, request) = bytes.split_first_chunk().unwrap_or((&[0; 4], &[]));
    let spoken = protocol(u32::from_be_bytes(*length)).unwrap_or("not TLS");
    let header = RequestPrefix::of(request).header();
    // Of another protocol it would be a part of the request, perhaps a password.
    let is_kafka = header.unsupported.is_none();
    let client_id = is_kafka.then_some(header.client_id);
    warn!(
        listener = %connection.listener,
        address = %address(connection),
        client_id,
        spoken,
        "rejected a client: this listener uses TLS, so its clients need security.protocol=SSL, or \
         SASL_SSL with SASL"
    );
}

/// Logs a client that speaks TLS, but with which there is no TLS connection.
pub(super) fn log_refused_handshake(connection: &ConnectionContext, reason: &str) {
    warn!(
        listener = %connection.listener,
        address = %address(connection),
        reason,
        "rejected a client: the TLS handshake failed"
    );
}

/// The client's address without the port, which changes with each attempt.
fn address(connection: &ConnectionContext) -> IpAddr {
    connection.peer.ip()
}

/// The protocol of clients that connected to the wrong port, recognised by the four bytes where a Kafka frame has its
/// length.
fn protocol(length: u32) -> Option<&'static str> {
    match &length.to_be_bytes() {
        [0x16, 3, ..] => Some(
            "TLS, which this listener does not use: set security.protocol=PLAINTEXT in the \
             client, or connect to an SSL listener",
        ),
        b"GET " | b"HEAD" | b"POST" | b"PUT " | b"PRI " => Some("HTTP"),
        b"SSH-" => Some("SSH"),
        _ => None,
    }
}

/// The audit log has this line, because all later lines of the connection name only `user`.
pub(super) fn log_impersonation(context: &ConnectionContext, user: &security::Principal) {
    let principal = context
        .principal
        .as_deref()
        .map(security::Principal::as_str)
        .unwrap_or_default();
    tracing::info!(target: "audit", ?principal, host = %context.peer.ip(), user = ?user.as_str(), "acts as another user");
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(frame: &[u8]) -> Header {
        RequestPrefix::of(frame).header()
    }

    #[test]
    fn the_log_names_the_request_and_the_client_that_are_refused() {
        let old = header(b"\0\0\0\0\0\0\0\x01\0\x05beats and its body");
        assert_eq!((&*old.api, old.version), ("Produce", 0));
        assert_eq!(old.client_id, "beats");
        let reason = old.unsupported.expect("too old");
        assert!(reason.starts_with("only versions 3 to "), "{reason}");
        let unknown = header(b"\x7f\xff\0\x02\0\0\0\x01\xff\xff");
        assert_eq!((&*unknown.api, &*unknown.client_id), ("32767", ""));
        assert!(unknown.unsupported.is_some());
        let served = header(b"\0\x12\0\x03\0\0\0\x01\0\x01c");
        assert_eq!((&*served.api, served.unsupported), ("ApiVersions", None));
    }

    #[test]
    fn requests_of_any_length_are_logged_and_long_client_ids_are_cut() {
        let mut frame = b"\0\x12\0\x03\0\0\0\x01\x7f\xff".to_vec();
        frame.extend([b'x'; 40_000]);
        for len in 0..200 {
            let header = header(&frame[..len]);
            assert!(header.client_id.len() <= HEAD_BYTES - 10);
        }
        assert_eq!(header(&frame).client_id, "x".repeat(HEAD_BYTES - 10));
        assert_eq!(header(b""), Header::default());
    }

    #[test]
    fn other_protocols_are_recognised() {
        let of = |bytes: &[u8; 4]| protocol(u32::from_be_bytes(*bytes));
        assert!(of(b"\x16\x03\x01\x02").is_some_and(|it| it.starts_with("TLS")));
        assert_eq!(of(b"GET "), Some("HTTP"));
        assert_eq!(of(b"\x7fabc"), None);
    }
}
