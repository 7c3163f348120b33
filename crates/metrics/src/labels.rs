//! The labels of a sample, encoded for Prometheus' text format.

use crate::family::MetricFamily;

/// The value of a label.
#[derive(Clone, Copy, Debug)]
pub enum LabelValue<'a> {
    /// Any text.
    Text(&'a str),
    /// An id, or a partition.
    Number(i64),
}

impl<'a> From<&'a str> for LabelValue<'a> {
    fn from(text: &'a str) -> Self {
        Self::Text(text)
    }
}

impl From<i32> for LabelValue<'_> {
    fn from(number: i32) -> Self {
        Self::Number(number.into())
    }
}

/// Labels that are encoded once and reused in many families, because a partition has 15 samples.
#[derive(Clone, Debug)]
pub struct LabelSet {
    pub(crate) names: &'static [&'static str],
    pub(crate) text: String,
}

impl LabelSet {
    /// For this family, and all that have labels of the same names.
    #[must_use]
    pub fn of(family: &'static MetricFamily, values: &[LabelValue<'_>]) -> Self {
        let mut text = String::with_capacity(64);
        write(&mut text, family.labels.iter().copied().zip(values));
        Self {
            names: family.labels,
            text,
        }
    }
}

/// Writes names and values in braces; nothing if there are none.
pub(crate) fn write<'a>(
    out: &mut String,
    labels: impl Iterator<Item = (&'a str, &'a LabelValue<'a>)>,
) {
    let mut before = '{';
    for (name, value) in labels {
        out.push(before);
        before = ',';
        out.push_str(name);
        out.push_str("=\"");
        match *value {
            LabelValue::Text(text) => escape(text, out),
            LabelValue::Number(number) => out.push_str(itoa::Buffer::new().format(number)),
        }
        out.push('"');
    }
    if before == ',' {
        out.push('}');
    }
}

/// Users choose the names of groups and clients: none may end the label, or the line.
fn escape(text: &str, out: &mut String) {
    let mut rest = text;
    while let Some(at) = rest.find(['\\', '"', '\n']) {
        let (plain, special) = rest.split_at(at);
        out.push_str(plain);
        out.push_str(match special.as_bytes().first() {
            Some(b'\n') => "\\n",
            Some(b'"') => "\\\"",
            _ => "\\\\",
        });
        rest = special.get(1..).unwrap_or_default();
    }
    out.push_str(rest);
}
