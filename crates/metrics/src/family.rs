//! What a name stands for.

/// All samples of one name.
#[derive(Debug, PartialEq, Eq)]
pub struct MetricFamily {
    /// Its name: users' dashboards and alerts depend on it.
    pub name: &'static str,
    /// How its samples are to be read.
    pub kind: MetricType,
    /// The names of its labels, in the order in which samples give their values.
    pub labels: &'static [&'static str],
    /// What it measures, in a sentence.
    pub help: &'static str,
}

/// How the samples of a family are to be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricType {
    /// Only grows while the process lives.
    Counter,
    /// Goes up and down.
    Gauge,
    /// Counts by upper limits. They can be added over all brokers.
    Histogram,
    /// Quantiles, as Kafka has them. They cannot be added.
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
