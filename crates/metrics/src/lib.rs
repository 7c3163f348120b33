//! Metrics, and their export in Prometheus' text format.
//!
//! ```text
//! GET /metrics ─► MetricsRegistry::write ─► MetricsSource::write ─► MetricsPage
//!                                                  │ reads
//! hot path ─► Counter, DurationHistogram ◄─────────┘   (relaxed atomics)
//! ```
//!
//! The crate reads no clock, file or socket: callers pass in times, and each source collects its
//! own values at a scrape. It uses no library for the format, because those keep an object and a
//! string for each sample, and a broker with 10,000 partitions exports more than 100,000 samples.
//! Here each sample is written directly into the response.

mod counter;
mod family;
mod histogram;
mod labels;
pub mod names;
mod page;
mod registry;
mod sample_window;

pub use counter::{Counter, real};
pub use family::{MetricFamily, MetricType};
pub use histogram::{DurationHistogram, HistogramSnapshot};
pub use labels::{LabelSet, LabelValue};
pub use page::{FamilyWriter, MetricsPage, SampleSubject, SampleValue};
pub use registry::{MetricsRegistry, MetricsSource, ScrapePreparation};
pub use sample_window::SampleWindow;
