//! Reads the numbers that a client has pushed.
//!
//! The bytes are parsed in place. prost would build an `OtlpMetric` of 170 bytes for each empty
//! metric of two bytes, and decoding may take at most 16 times its input. The field numbers are
//! those in [`messages`](super::messages).

use std::borrow::Cow;

use super::messages::DELTA;

/// Attributes of one point. Kafka's clients have up to three.
const ATTRIBUTES_MAX: usize = 16;

/// The bytes are not valid protobuf, or a string is not UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OtlpDecodeError;

/// How the value of a data point is interpreted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PointKind {
    /// A value that goes up and down.
    Gauge,
    /// A cumulative, monotonic sum.
    Total,
    /// The delta of a monotonic sum.
    Growth,
}

/// One data point of a metric.
#[derive(Debug, PartialEq)]
pub(crate) struct MetricPoint<'a> {
    pub(crate) name: &'a str,
    /// The resource's `group_id`, or empty.
    pub(crate) group: &'a str,
    /// Sorted by name.
    pub(crate) attributes: Vec<(&'a str, Cow<'a, str>)>,
    pub(crate) reading: PointKind,
    pub(crate) value: f64,
}

/// Hands each number of a `MetricsData` to `take`, and `None` for what cannot be told as one: a histogram, a summary, a
/// point without a value or with too many attributes.
pub(crate) fn points<'a>(
    data: &'a [u8],
    mut take: impl FnMut(Option<MetricPoint<'a>>),
) -> Result<(), OtlpDecodeError> {
    each(data, 1, |resource_metrics| {
        let mut group = "";
        each(resource_metrics, 1, |resource| {
            each(resource, 1, |pair| {
                if let ("group_id", Cow::Borrowed(id)) = attribute(pair)? {
                    group = id;
                }
                Ok(())
            })
        })?;
        each(resource_metrics, 2, |scope| {
            each(scope, 2, |it| metric(it, group, &mut take))
        })
    })
}

fn metric<'a>(
    metric: &'a [u8],
    group: &'a str,
    take: &mut impl FnMut(Option<MetricPoint<'a>>),
) -> Result<(), OtlpDecodeError> {
    let (mut name, mut numbers) = ("", None);
    walk(metric, |number, field| {
        match (number, field) {
            (1, Field::Bytes(bytes)) => name = text(bytes)?,
            (5, Field::Bytes(gauge)) => numbers = Some((gauge, PointKind::Gauge)),
            (7, Field::Bytes(sum)) => numbers = Some((sum, reading_of(sum)?)),
            _ => {}
        }
        Ok(())
    })?;
    let Some((numbers, reading)) = numbers else {
        take(None);
        return Ok(());
    };
    each(numbers, 1, |point| {
        let (mut value, mut attributes) = (None, Vec::new());
        walk(point, |number, field| {
            match (number, field) {
                (4, Field::Fixed(bytes)) => value = Some(f64::from_le_bytes(bytes)),
                (6, Field::Fixed(bytes)) => value = Some(i64::from_le_bytes(bytes) as f64),
                (7, Field::Bytes(pair)) if attributes.len() <= ATTRIBUTES_MAX => {
                    attributes.push(attribute(pair)?);
                }
                _ => {}
            }
            Ok(())
        })?;
        attributes.sort_unstable();
        let value = value.filter(|_| attributes.len() <= ATTRIBUTES_MAX);
        take(value.map(|value| MetricPoint {
            name,
            group,
            attributes,
            reading,
            value,
        }));
        Ok(())
    })
}

fn reading_of(sum: &[u8]) -> Result<PointKind, OtlpDecodeError> {
    let (mut is_delta, mut is_monotonic) = (false, false);
    walk(sum, |number, field| {
        match (number, field) {
            (2, Field::Varint(it)) => is_delta = it == i64::from(DELTA),
            (3, Field::Varint(it)) => is_monotonic = it != 0,
            _ => {}
        }
        Ok(())
    })?;
    Ok(match (is_monotonic, is_delta) {
        (false, _) => PointKind::Gauge,
        (true, false) => PointKind::Total,
        (true, true) => PointKind::Growth,
    })
}

/// A `KeyValue`. The value is empty unless it is a text, a boolean or an integer.
fn attribute(pair: &[u8]) -> Result<(&str, Cow<'_, str>), OtlpDecodeError> {
    let (mut key, mut value) = ("", Cow::Borrowed(""));
    each(pair, 1, |bytes| text(bytes).map(|it| key = it))?;
    each(pair, 2, |any| {
        walk(any, |number, field| {
            match (number, field) {
                (1, Field::Bytes(bytes)) => value = text(bytes)?.into(),
                (2, Field::Varint(it)) => value = (it != 0).to_string().into(),
                (3, Field::Varint(it)) => value = it.to_string().into(),
                _ => {}
            }
            Ok(())
        })
    })?;
    Ok((key, value))
}

fn text(bytes: &[u8]) -> Result<&str, OtlpDecodeError> {
    str::from_utf8(bytes).map_err(|_not_utf8| OtlpDecodeError)
}

/// A field of protobuf, by its wire type. None that is read here has 32 bits.
enum Field<'a> {
    Varint(i64),
    Fixed([u8; 8]),
    Bytes(&'a [u8]),
}

/// Visits the nested messages or texts with that field number.
fn each<'a>(
    message: &'a [u8],
    wanted: usize,
    mut visit: impl FnMut(&'a [u8]) -> Result<(), OtlpDecodeError>,
) -> Result<(), OtlpDecodeError> {
    walk(message, |number, field| match field {
        Field::Bytes(bytes) if number == wanted => visit(bytes),
        _ => Ok(()),
    })
}

fn walk<'a>(
    mut rest: &'a [u8],
    mut visit: impl FnMut(usize, Field<'a>) -> Result<(), OtlpDecodeError>,
) -> Result<(), OtlpDecodeError> {
    let varint =
        |rest: &mut &[u8]| prost::decode_length_delimiter(rest).map_err(|_cut| OtlpDecodeError);
    while !rest.is_empty() {
        let key = varint(&mut rest)?;
        let field = match key & 7 {
            0 => Field::Varint(varint(&mut rest)?.cast_signed() as i64),
            1 => {
                let bytes = rest.split_off(..8).and_then(<[u8]>::first_chunk);
                Field::Fixed(*bytes.ok_or(OtlpDecodeError)?)
            }
            2 => {
                let length = varint(&mut rest)?;
                Field::Bytes(rest.split_off(..length).ok_or(OtlpDecodeError)?)
            }
            5 => {
                rest = rest.get(4..).ok_or(OtlpDecodeError)?;
                continue;
            }
            _ => return Err(OtlpDecodeError),
        };
        visit(key >> 3, field)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use prost::Message as _;

    use super::super::messages::{
        AnyValue, KeyValue, MetricsData, NumberDataPoint, OtlpHistogram, OtlpMetric, OtlpNumbers,
    };
    use super::*;

    fn pushed() -> Vec<u8> {
        let node = KeyValue {
            key: "node.id".to_owned(),
            value: Some(AnyValue {
                string_value: None,
                int_value: Some(-1),
            }),
        };
        let point = |attributes| NumberDataPoint {
            as_int: Some(7),
            attributes,
            ..NumberDataPoint::default()
        };
        let sum = OtlpMetric {
            name: "sent".to_owned(),
            sum: Some(OtlpNumbers {
                data_points: vec![
                    point(vec![KeyValue::text("topic", "t"), node.clone()]),
                    point(vec![node; ATTRIBUTES_MAX + 1]),
                ],
                aggregation_temporality: DELTA,
                is_monotonic: true,
            }),
            ..OtlpMetric::default()
        };
        let histogram = OtlpMetric {
            histogram: Some(OtlpHistogram::default()),
            ..OtlpMetric::default()
        };
        MetricsData::new(vec![KeyValue::text("group_id", "g")], vec![sum, histogram])
            .encode_to_vec()
    }

    #[test]
    fn numbers_are_read_with_their_group_and_attributes() {
        let (bytes, mut all) = (pushed(), Vec::new());
        points(&bytes, |point| all.push(point)).expect("well formed");
        let sent = MetricPoint {
            name: "sent",
            group: "g",
            attributes: vec![("node.id", "-1".into()), ("topic", "t".into())],
            reading: PointKind::Growth,
            value: 7.0,
        };
        assert_eq!(all, [Some(sent), None, None]);
    }

    #[test]
    fn a_push_that_is_cut_is_malformed() {
        let bytes = pushed();
        for length in 1..bytes.len() {
            assert_eq!(
                points(&bytes[..length], drop),
                Err(OtlpDecodeError),
                "{length}"
            );
        }
    }

    proptest! {
        #[test]
        fn no_changed_byte_panics(changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4)) {
            let mut bytes = pushed();
            for (at, byte) in changes {
                *at.get_mut(&mut bytes) = byte;
            }
            let _either = points(&bytes, drop);
        }
    }
}
