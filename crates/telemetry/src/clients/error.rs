//! The errors of KIP-714.

/// Why a request is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TelemetryError {
    /// The interval is not over.
    #[error("the request arrived before the next push interval")]
    TooEarly,
    /// The broker knows as many clients as it can.
    #[error("the broker has reached its limit of clients that push metrics")]
    Crowded,
    /// The id is one that Kafka reserves.
    #[error("the client instance id is reserved")]
    ReservedId,
    /// The client has said that it ends.
    #[error("the client has already sent a terminating push")]
    Terminated,
    /// The terms have changed.
    #[error("the subscription id is not the current one")]
    UnknownSubscription,
    /// The codec is none of Kafka's.
    #[error("the compression type is unknown")]
    UnknownCompression,
    /// Above `telemetry.max.bytes`.
    #[error("the metrics are larger than telemetry.max.bytes")]
    TooLarge,
    /// The bytes cannot be decompressed, or are no OTLP.
    #[error("the metrics cannot be read")]
    Malformed,
}
