//! Metrics in OpenTelemetry's format, OTLP.
//!
//! ```text
//! client ── PushTelemetry ──► Clients ──► metrics::Registry ──► page of /metrics ──► export_requests ──► collector
//! ```
//!
//! Knows no sockets and no metadata log: the broker hands in subscriptions and requests, and the node posts what
//! [`export_requests`] returns.

mod clients;
mod otlp;

pub use clients::{
    AdmittedPush, ClientMetricsManager, MergedSubscription, TelemetryCaller, TelemetryError,
    TelemetryLimits, TelemetryPush, TelemetryTopics,
};
pub use otlp::{ExportOrigin, export_requests};
