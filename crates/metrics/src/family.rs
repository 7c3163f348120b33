//! The definition of a metric: its name, type, labels and help text.

/// The definition that all samples of one metric name share.
#[derive(Debug, PartialEq, Eq)]
pub struct MetricFamily {
    /// The metric's name. Users' dashboards and alerts depend on it.
    pub name: &'static str,
    /// The metric's type.
    pub kind: MetricType,
    /// The names of its labels, in the order in which samples give their values.
    pub labels: &'static [&'static str],
    /// What it measures, in a sentence.
    pub help: &'static str,
}

/// The Prometheus type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricType {
    /// A value that only grows during the life of the process.
    Counter,
    /// A value that can rise and fall.
    Gauge,
    /// Counts in buckets with upper bounds. They can be aggregated across brokers.
    Histogram,
    /// Quantiles, as Kafka reports them. They cannot be aggregated.
    Summary,
}

impl MetricType {
    /// Its name in the text format.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
            Self::Summary => "summary",
        }
    }
}
