//! What is measured, and how it is told.
//!
//! ```text
//! hot path ─► Counter, Durations (relaxed atomics) ◄── Source::write ◄── Registry::write ◄── GET /metrics
//!                                                          │
//!                                                          └─► Page: names from `names`, Prometheus' text format
//! ```
//!
//! Nothing here reads a clock, a file or a socket: who measures passes the time, and who is asked gathers what it knows.
//! The format has no library: those that write it keep an object and a string for each sample, and a broker with 10,000
//! partitions tells more than 100,000 of them. Here a sample is written into the answer right away.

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
