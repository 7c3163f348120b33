//! What the log tells of a decision besides its records: when it was made, for whom, and why.
//!
//! Brokers derive their events and history from it.

use metadata::{MetadataRecord, v1};
use rpc::ForwardRequest;
use types::TimestampMs;

/// Clients choose their own names, up to 32 KiB, and each decision would carry them into every log.
const NAME_BYTES_MAX: usize = 256;

/// A decision on a client's request. What brokers ask for themselves has no principal.
pub(crate) fn of_request(request: &ForwardRequest) -> v1::Cause {
    of_client(&request.principal, &request.client_host, &request.client_id)
}

/// A decision for this client.
pub(super) fn of_client(principal: &str, host: &str, client_id: &str) -> v1::Cause {
    v1::Cause {
        principal: truncated(principal),
        client_host: truncated(host),
        client_id: truncated(client_id),
        ..v1::Cause::default()
    }
}

/// A name that a peer has chosen, short enough for the log.
pub(super) fn truncated(name: &str) -> String {
    name[..name.floor_char_boundary(NAME_BYTES_MAX)].to_owned()
}

/// A decision that no client asked for.
pub(super) fn of_reason(reason: &str) -> v1::Cause {
    v1::Cause {
        reason: reason.to_owned(),
        ..v1::Cause::default()
    }
}

/// The record that ends a decision.
pub(super) fn record(cause: v1::Cause, at_ms: TimestampMs) -> MetadataRecord {
    v1::Cause { at_ms, ..cause }.into()
}
