//! Metrics in OpenTelemetry's format, OTLP.
//!
//! ```text
//! client ── PushTelemetry ──► ClientMetricsManager ──► metrics::Registry ──► page of /metrics
//!                                                       collector ◄── export_requests ◄──┘
//! ```
//!
//! This crate uses neither sockets nor the metadata log. The broker passes in subscriptions and
//! requests, and the node posts what [`export_requests`] returns.

mod clients;
mod otlp;

pub use clients::{
    AdmittedPush, ClientMetricsManager, MergedSubscription, TelemetryCaller, TelemetryError,
    TelemetryLimits, TelemetryPush, TelemetryTopics,
};
pub use otlp::{ExportOrigin, export_requests};
