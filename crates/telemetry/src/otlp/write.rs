//! Turns a page of `/metrics` into requests of OTLP, so that both have the same names, labels and limits.

use std::io;

use bytes::Bytes;
use prost::Message as _;
use protocol::records::Compression;
use protocol::records::compression::compress;

use super::messages::{
    CUMULATIVE, HistogramDataPoint, KeyValue, MetricsData, NumberDataPoint, OtlpMetric,
    SummaryDataPoint, ValueAtQuantile,
};

/// Points of one request. With about 100 bytes each, that is far below the 4 MiB that collectors accept.
const POINTS_MAX: usize = 5000;

/// Where and when the metrics were measured.
#[derive(Clone, Debug)]
pub struct ExportOrigin {
    /// The attributes of the resource, such as `service.name`.
    pub attributes: Vec<(&'static str, String)>,
    /// The start time of the counters, in nanoseconds since the epoch.
    pub start_ns: u64,
    /// When the page was written, in nanoseconds since the epoch.
    pub now_ns: u64,
}

/// The bodies of the `ExportMetricsServiceRequest`s for a page that [`metrics::MetricsRegistry::write`] has written: protobuf,
/// compressed with gzip. Takes as long as writing the page, and more.
///
/// # Errors
/// The compression has failed.
pub fn export_requests(page: &str, origin: &ExportOrigin) -> io::Result<Vec<Bytes>> {
    let mut requests = Requests {
        origin,
        bodies: Vec::new(),
        metrics: Vec::new(),
        point_count: 0,
    };
    let mut family = Family::default();
    let mut parts = Parts::default();
    for line in page.split_terminator('\n') {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            (family.name, family.help) = rest.split_once(' ').unwrap_or((rest, ""));
        } else if let Some(rest) = line.strip_prefix("# TYPE ") {
            (family.name, family.kind) = rest.split_once(' ').unwrap_or((rest, ""));
        } else if let Some(sample) = Sample::parse(line) {
            requests.add(&family, sample, &mut parts)?;
        }
    }
    requests.finish()?;
    Ok(requests.bodies)
}

#[derive(Default)]
struct Family<'a> {
    name: &'a str,
    help: &'a str,
    kind: &'a str,
}

/// The samples of a histogram or summary that come before its `_count`.
#[derive(Default)]
struct Parts {
    /// Upper limits or quantiles, with their values.
    steps: Vec<(f64, f64)>,
    sum: f64,
}

struct Requests<'a> {
    origin: &'a ExportOrigin,
    bodies: Vec<Bytes>,
    /// Of the request that is being filled.
    metrics: Vec<OtlpMetric>,
    point_count: usize,
}

impl Requests<'_> {
    fn add(
        &mut self,
        family: &Family<'_>,
        mut sample: Sample<'_>,
        parts: &mut Parts,
    ) -> io::Result<()> {
        match (family.kind, sample.name.strip_prefix(family.name)) {
            ("histogram" | "summary", Some("_count")) => {
                self.add_distribution(family, sample, &std::mem::take(parts));
            }
            ("histogram" | "summary", Some("_sum")) => parts.sum = sample.value,
            ("histogram" | "summary", _) => {
                let step = sample
                    .labels
                    .pop()
                    .and_then(|it| it.value?.string_value?.parse().ok());
                parts.steps.extend(step.map(|step| (step, sample.value)));
            }
            _ => self.add_number(family, sample),
        }
        if self.point_count >= POINTS_MAX {
            self.finish()?;
        }
        Ok(())
    }

    fn add_number(&mut self, family: &Family<'_>, sample: Sample<'_>) {
        let is_counter = family.kind == "counter";
        let point = NumberDataPoint {
            start_time_unix_nano: if is_counter { self.origin.start_ns } else { 0 },
            time_unix_nano: self.origin.now_ns,
            as_double: Some(sample.value),
            as_int: None,
            attributes: sample.labels,
        };
        let metric = self.metric_for_point(family);
        if is_counter {
            let sum = metric.sum.get_or_insert_default();
            (sum.aggregation_temporality, sum.is_monotonic) = (CUMULATIVE, true);
            sum.data_points.push(point);
        } else {
            metric.gauge.get_or_insert_default().data_points.push(point);
        }
    }

    fn add_distribution(&mut self, family: &Family<'_>, count: Sample<'_>, parts: &Parts) {
        let (start_time_unix_nano, time_unix_nano) = (self.origin.start_ns, self.origin.now_ns);
        let metric = self.metric_for_point(family);
        let steps = parts.steps.iter().copied();
        if family.kind == "summary" {
            let values = steps.map(|(quantile, value)| ValueAtQuantile { quantile, value });
            let summary = metric.summary.get_or_insert_default();
            return summary.data_points.push(SummaryDataPoint {
                start_time_unix_nano,
                time_unix_nano,
                count: whole(count.value),
                sum: parts.sum,
                quantile_values: values.collect(),
                attributes: count.labels,
            });
        }
        let bounds = steps.clone().map(|(bound, _)| bound);
        let counts = steps.scan(0.0, |below, (_, up_to)| {
            Some(whole(up_to - std::mem::replace(below, up_to)))
        });
        let histogram = metric.histogram.get_or_insert_default();
        histogram.aggregation_temporality = CUMULATIVE;
        histogram.data_points.push(HistogramDataPoint {
            start_time_unix_nano,
            time_unix_nano,
            count: whole(count.value),
            sum: Some(parts.sum),
            bucket_counts: counts.collect(),
            explicit_bounds: bounds.filter(|bound| bound.is_finite()).collect(),
            attributes: count.labels,
        });
    }

    /// Counts a point, and returns the metric that it belongs to.
    fn metric_for_point(&mut self, family: &Family<'_>) -> &mut OtlpMetric {
        self.point_count += 1;
        if self.metrics.last().is_none_or(|it| it.name != family.name) {
            self.metrics.push(OtlpMetric {
                name: family.name.to_owned(),
                description: family.help.to_owned(),
                ..OtlpMetric::default()
            });
        }
        self.metrics.last_mut().expect("one was pushed")
    }

    /// Ends the request that is being filled.
    fn finish(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.point_count) == 0 {
            return Ok(());
        }
        let attributes = self.origin.attributes.iter();
        let attributes = attributes.map(|(key, value)| KeyValue::text(key, value));
        let request = MetricsData::new(attributes.collect(), std::mem::take(&mut self.metrics));
        let body = compress(Compression::Gzip, &request.encode_to_vec())?;
        self.bodies.push(body.into());
        Ok(())
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "it was written as a count"
)]
const fn whole(count: f64) -> u64 {
    count as u64
}

/// One line of the page.
struct Sample<'a> {
    name: &'a str,
    /// Without the empty ones, which Prometheus takes for absent.
    labels: Vec<KeyValue>,
    value: f64,
}

impl<'a> Sample<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (series, value) = line.rsplit_once(' ')?;
        let (name, mut rest) = series.split_once('{').unwrap_or((series, ""));
        let mut labels = Vec::new();
        while let Some((key, quoted)) = rest.split_once("=\"") {
            let (text, after) = unquote(quoted)?;
            if !text.is_empty() {
                labels.push(KeyValue::text(key, text));
            }
            rest = after.trim_start_matches(',');
        }
        Some(Self {
            name,
            labels,
            value: value.parse().ok()?,
        })
    }
}

/// The text up to the closing quote, and what follows it.
fn unquote(quoted: &str) -> Option<(String, &str)> {
    let (mut text, mut rest) = (String::new(), quoted.chars());
    loop {
        text.push(match rest.next()? {
            '"' => return Some((text, rest.as_str())),
            '\\' => rest.next().map(|it| if it == 'n' { '\n' } else { it })?,
            plain => plain,
        });
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use protocol::records::compression::decompress;

    use super::*;

    /// The metrics of each request.
    fn exported(page: &str) -> Vec<Vec<OtlpMetric>> {
        let origin = ExportOrigin {
            attributes: vec![("service.name", "raudal".to_owned())],
            start_ns: 1,
            now_ns: 2,
        };
        let bodies = export_requests(page, &origin).expect("compressed");
        let metrics = |body| {
            let body = decompress(Compression::Gzip, body, 4 << 20).expect("gzip");
            let mut request = MetricsData::decode(body).expect("protobuf");
            let mut resource = request.resource_metrics.remove(0);
            resource.scope_metrics.remove(0).metrics
        };
        bodies.iter().map(metrics).collect()
    }

    #[test]
    fn labels_arrive_as_users_wrote_them() {
        let page = "# HELP n_total Count.\n# TYPE n_total counter\n\
                    n_total{group=\"a\\\"} 1\\nb=\\\"\\\\\",topic=\"\",partition=\"3\"} 0\n";
        let metric = &exported(page)[0][0];
        assert_eq!((&*metric.name, &*metric.description), ("n_total", "Count."));
        let sum = metric.sum.as_ref().expect("a sum");
        assert!(sum.is_monotonic && sum.aggregation_temporality == CUMULATIVE);
        let expected = NumberDataPoint {
            start_time_unix_nano: 1,
            time_unix_nano: 2,
            as_double: Some(0.0),
            as_int: None,
            attributes: vec![
                KeyValue::text("group", "a\"} 1\nb=\"\\"),
                KeyValue::text("partition", "3"),
            ],
        };
        assert_eq!(sum.data_points, [expected]);
    }

    #[test]
    fn buckets_count_only_what_the_one_before_does_not() {
        let page = "# HELP d D.\n# TYPE d histogram\nd_bucket{api=\"a\",le=\"0.5\"} 2\n\
                    d_bucket{api=\"a\",le=\"1\"} 2\nd_bucket{api=\"a\",le=\"+Inf\"} 5\n\
                    d_sum{api=\"a\"} 9.5\nd_count{api=\"a\"} 5\n\
                    # HELP s S.\n# TYPE s summary\ns{quantile=\"0.5\"} 3\ns_sum 4\ns_count 1\n";
        let metrics = &exported(page)[0];
        let point = &metrics[0].histogram.as_ref().expect("one").data_points[0];
        assert_eq!(point.explicit_bounds, [0.5, 1.0]);
        assert_eq!(point.bucket_counts, [2, 0, 3]);
        assert_eq!((point.count, point.sum), (5, Some(9.5)));
        assert_eq!(point.attributes, [KeyValue::text("api", "a")]);
        let point = &metrics[1].summary.as_ref().expect("one").data_points[0];
        let median = ValueAtQuantile {
            quantile: 0.5,
            value: 3.0,
        };
        assert_eq!(
            (point.count, &point.quantile_values[..]),
            (1, &[median][..])
        );
    }

    #[test]
    fn a_long_family_goes_on_in_the_next_request() {
        let mut page = "# HELP g G.\n# TYPE g gauge\n".to_owned();
        for partition in 0..=POINTS_MAX {
            writeln!(page, "g{{partition=\"{partition}\"}} 1").expect("a string");
        }
        let count =
            |metrics: &Vec<OtlpMetric>| metrics[0].gauge.as_ref().map(|it| it.data_points.len());
        let counts: Vec<_> = exported(&page).iter().map(count).collect();
        assert_eq!(counts, [Some(POINTS_MAX), Some(1)]);
    }
}
