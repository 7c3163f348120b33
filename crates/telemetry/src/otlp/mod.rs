//! OTLP's metrics, version 1, as protobuf.

pub(crate) mod messages;
pub(crate) mod read;
mod write;

pub use write::{ExportOrigin, export_requests};
