//! Writes Prometheus' text format, version 0.0.4.

use std::fmt::{self, Write as _};

use crate::family::MetricFamily;
use crate::histogram::HistogramSnapshot;
use crate::labels::{self, LabelSet, LabelValue};

/// The resource that a sample describes. ACLs may hide it from the reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SampleSubject<'a> {
    /// A topic's name.
    Topic(&'a str),
    /// A group's id.
    Group(&'a str),
}

/// The response to a scrape, while it is being written.
pub struct MetricsPage<'a> {
    out: &'a mut String,
    may_see: &'a dyn Fn(SampleSubject<'_>) -> bool,
}

impl fmt::Debug for MetricsPage<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.out.len();
        f.debug_struct("MetricsPage")
            .field("bytes", &bytes)
            .finish()
    }
}

impl<'a> MetricsPage<'a> {
    pub(crate) fn new(out: &'a mut String, may_see: &'a dyn Fn(SampleSubject<'_>) -> bool) -> Self {
        Self { out, may_see }
    }

    /// Whether the reader may know of it. Ask once for each topic and group, not for each sample.
    #[must_use]
    pub fn may_see(&self, subject: SampleSubject<'_>) -> bool {
        (self.may_see)(subject)
    }

    /// Begins a family. All its samples have to follow before the next one.
    pub fn family(&mut self, family: &'static MetricFamily) -> FamilyWriter<'_> {
        FamilyWriter {
            out: self.out,
            family,
            has_header: false,
        }
    }

    /// Writes a family that has one sample, without labels.
    pub fn one(&mut self, family: &'static MetricFamily, value: impl Into<SampleValue>) {
        self.family(family).add(&[], value);
    }
}

/// Writes the samples of one family. A family without samples gets no header.
#[derive(Debug)]
pub struct FamilyWriter<'a> {
    out: &'a mut String,
    family: &'static MetricFamily,
    has_header: bool,
}

impl FamilyWriter<'_> {
    /// Writes a sample. The values of the labels are in the order of [`MetricFamily::labels`]; the last ones may be missing.
    pub fn add(&mut self, labels: &[LabelValue<'_>], value: impl Into<SampleValue>) {
        self.line("", labels, None, value.into());
    }

    /// Writes a sample whose labels are written already.
    pub fn add_with(&mut self, labels: &LabelSet, value: impl Into<SampleValue>) {
        debug_assert_eq!(labels.names, self.family.labels);
        self.begin();
        self.out.push_str(&labels.text);
        self.end(value.into());
    }

    /// Writes the buckets, the sum and the count of a histogram, in seconds.
    pub fn add_durations(&mut self, labels: &[LabelValue<'_>], durations: &HistogramSnapshot) {
        for (limit_s, count) in durations.shown() {
            self.line("_bucket", labels, Some(&limit_s.to_string()), count.into());
        }
        let (count, sum) = (durations.count(), durations.sum());
        self.line("_bucket", labels, Some("+Inf"), count.into());
        self.line("_sum", labels, None, sum.as_secs_f64().into());
        self.line("_count", labels, None, count.into());
    }

    fn line(
        &mut self,
        suffix: &str,
        values: &[LabelValue<'_>],
        limit: Option<&str>,
        value: SampleValue,
    ) {
        self.begin();
        self.out.push_str(suffix);
        let limit = limit.map(LabelValue::Text);
        let named = self.family.labels.iter().copied().zip(values);
        labels::write(self.out, named.chain(limit.iter().map(|it| ("le", it))));
        self.end(value);
    }

    fn begin(&mut self) {
        if !self.has_header {
            self.has_header = true;
            self.header();
        }
        self.out.push_str(self.family.name);
    }

    fn end(&mut self, value: SampleValue) {
        self.out.push(' ');
        value.write(self.out);
        self.out.push('\n');
    }

    fn header(&mut self) {
        let MetricFamily {
            name, kind, help, ..
        } = self.family;
        for part in ["# HELP ", name, " ", help, "\n# TYPE ", name, " "] {
            self.out.push_str(part);
        }
        self.out.push_str(kind.name());
        self.out.push('\n');
    }
}

/// The value of a sample.
#[derive(Clone, Copy, Debug)]
pub enum SampleValue {
    /// A count, a size or an offset.
    Integer(i64),
    /// Seconds, or a ratio.
    Real(f64),
}

impl SampleValue {
    fn write(self, out: &mut String) {
        match self {
            Self::Integer(number) => out.push_str(itoa::Buffer::new().format(number)),
            Self::Real(f64::INFINITY) => out.push_str("+Inf"),
            // Writing into a string does not fail.
            Self::Real(number) => write!(out, "{number}").unwrap_or_default(),
        }
    }
}

impl From<i64> for SampleValue {
    fn from(number: i64) -> Self {
        Self::Integer(number)
    }
}

impl From<u64> for SampleValue {
    fn from(number: u64) -> Self {
        Self::Integer(i64::try_from(number).unwrap_or(i64::MAX))
    }
}

impl From<usize> for SampleValue {
    fn from(number: usize) -> Self {
        Self::Integer(i64::try_from(number).unwrap_or(i64::MAX))
    }
}

impl From<i32> for SampleValue {
    fn from(number: i32) -> Self {
        Self::Integer(number.into())
    }
}

impl From<bool> for SampleValue {
    fn from(is: bool) -> Self {
        Self::Integer(is.into())
    }
}

impl From<f64> for SampleValue {
    fn from(number: f64) -> Self {
        Self::Real(number)
    }
}
