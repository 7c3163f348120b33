//! Comparisons on the fields of keys and values, such as `value.total > 100`.

use std::cmp::Ordering;
use std::str::FromStr;

use client::consumer::ConsumerRecord;
use serde_json::value::RawValue;

use super::raw_json::{first_value, parts};
use super::side::RecordSide;

const TEXT_BYTES_MAX: usize = 1000;
/// Each step of a path reads its part of the record again.
const STEP_COUNT_MAX: usize = 16;
const OPERATOR_CHARACTERS: [char; 5] = ['=', '!', '<', '>', '~'];

/// Each operator comes before those with which it begins.
const OPERATORS: [(&str, Operator); 8] = [
    ("==", Operator::Equal),
    ("!=", Operator::NotEqual),
    ("<=", Operator::AtMost),
    (">=", Operator::AtLeast),
    ("=", Operator::Equal),
    ("<", Operator::Less),
    (">", Operator::Greater),
    ("~", Operator::Contains),
];

/// A comparison of one field with a constant: `PATH OPERATOR CONSTANT`.
///
/// The path is `key` or `value`, followed by `.name`, `."any name"` or `[index]`. An array without an index matches if one
/// of its items does. A missing field never matches.
#[derive(Clone, Debug)]
pub struct FieldCondition {
    side: RecordSide,
    path: Vec<PathStep>,
    operator: Operator,
    constant: Scalar,
}

#[derive(Clone, Debug)]
enum PathStep {
    Name(String),
    Index(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Equal,
    NotEqual,
    Less,
    AtMost,
    Greater,
    AtLeast,
    Contains,
}

#[derive(Clone, Debug)]
enum Scalar {
    Null,
    /// `true` or `false`.
    Boolean(String),
    /// A number keeps its text, so that 64-bit integers are compared exactly.
    Number(String),
    Text(String),
}

impl FromStr for FieldCondition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(format!(
                "a condition can have at most {TEXT_BYTES_MAX} bytes"
            ));
        }
        let text = text.trim();
        let (side, rest) = match (text.strip_prefix("key"), text.strip_prefix("value")) {
            (Some(rest), _) => (RecordSide::Key, rest),
            (_, Some(rest)) => (RecordSide::Value, rest),
            _ => {
                let reason = "a condition begins with key or value, as in value.total > 100";
                return Err(reason.to_owned());
            }
        };
        let (path, rest) = parse_path(rest)?;
        let mut operators = OPERATORS.into_iter();
        let (operator, rest) = operators
            .find_map(|(sign, operator)| Some((operator, rest.trim_start().strip_prefix(sign)?)))
            .ok_or("expected one of the operators = != < <= > >= ~ after the field")?;
        let constant = match (operator, parse_constant(rest.trim())?) {
            (Operator::Contains, constant) => Scalar::Text(constant.text().to_lowercase()),
            (Operator::Equal | Operator::NotEqual, constant)
            | (_, constant @ (Scalar::Number(_) | Scalar::Text(_))) => constant,
            _ => return Err("null, true and false can only be compared with = and !=".to_owned()),
        };
        Ok(Self {
            side,
            path,
            operator,
            constant,
        })
    }
}

/// Returns the steps, and the text that follows them.
fn parse_path(mut rest: &str) -> Result<(Vec<PathStep>, &str), String> {
    let mut path = Vec::new();
    while path.len() <= STEP_COUNT_MAX {
        let (step, after) = if let Some(after) = rest.strip_prefix('.') {
            parse_name(after).ok_or("expected a field name after the dot")?
        } else if let Some(after) = rest.strip_prefix('[') {
            parse_index(after).ok_or("expected an array index such as [0]")?
        } else {
            return Ok((path, rest));
        };
        path.push(step);
        rest = after;
    }
    Err(format!("a path can have at most {STEP_COUNT_MAX} steps"))
}

fn parse_name(text: &str) -> Option<(PathStep, &str)> {
    if text.starts_with('"') {
        let quoted = first_value(text)?.get();
        let name = serde_json::from_str(quoted).ok()?;
        return Some((PathStep::Name(name), &text[quoted.len()..]));
    }
    let is_end = |next: char| {
        next.is_whitespace() || matches!(next, '.' | '[') || OPERATOR_CHARACTERS.contains(&next)
    };
    let (name, rest) = text.split_at(text.find(is_end).unwrap_or(text.len()));
    (!name.is_empty()).then(|| (PathStep::Name(name.to_owned()), rest))
}

fn parse_index(text: &str) -> Option<(PathStep, &str)> {
    let (index, rest) = text.split_once(']')?;
    Some((PathStep::Index(index.parse().ok()?), rest))
}

fn parse_constant(text: &str) -> Result<Scalar, &'static str> {
    if text.is_empty() || text.starts_with(OPERATOR_CHARACTERS) {
        return Err("expected a number, a text, true, false or null after the operator");
    }
    if let Some(scalar) = serde_json::from_str(text).ok().and_then(Scalar::of) {
        return Ok(scalar);
    }
    // Otherwise `100 and value.paid = true`, or a text in single quotes, would be a text that no record has.
    if text.contains(char::is_whitespace) || text.starts_with(['"', '\'']) {
        return Err("expected one constant after the operator; put a text in double quotes");
    }
    Ok(Scalar::Text(text.to_owned()))
}

impl FieldCondition {
    /// Whether the record meets the condition. A record with a schema must have been decoded. A key or value that is not
    /// JSON is compared as one text.
    #[must_use]
    pub fn matches(&self, record: &ConsumerRecord) -> bool {
        let Some(bytes) = self.side.bytes(record) else {
            return self.path.is_empty() && self.accepts(Some(&Scalar::Null));
        };
        // A JSON Schema record is readable after its schema ID, even if the schema is not available.
        let payload = match bytes {
            [0, _, _, _, _, payload @ ..] if payload.starts_with(b"{") => payload,
            _ => bytes,
        };
        if let Ok(json) = serde_json::from_slice(payload) {
            return self.matches_at(json, &self.path);
        }
        let is_accepted = |text: &str| self.accepts(Some(&Scalar::Text(text.to_owned())));
        self.path.is_empty() && str::from_utf8(bytes).is_ok_and(is_accepted)
    }

    fn matches_at(&self, json: &RawValue, path: &[PathStep]) -> bool {
        match (parts(json, '['), path) {
            (Some(mut items), [PathStep::Index(index), rest @ ..]) => items
                .nth(*index)
                .is_some_and(|item| self.matches_at(item, rest)),
            // Arrays within arrays need an index, so that the path bounds the recursion.
            (Some(mut items), _) => items.any(|item| self.matches_item(item, path)),
            (None, _) => self.matches_item(json, path),
        }
    }

    fn matches_item(&self, json: &RawValue, path: &[PathStep]) -> bool {
        match path {
            [] => self.accepts(Scalar::of(json).as_ref()),
            [PathStep::Name(name), rest @ ..] => {
                member(json, name).is_some_and(|value| self.matches_at(value, rest))
            }
            [PathStep::Index(_), ..] => false,
        }
    }

    /// `field` is `None` for an object or array, which differs from every constant.
    fn accepts(&self, field: Option<&Scalar>) -> bool {
        let order = || field?.compare(&self.constant);
        match self.operator {
            Operator::Equal => order().is_some_and(Ordering::is_eq),
            Operator::NotEqual => order().is_none_or(Ordering::is_ne),
            Operator::Less => order().is_some_and(Ordering::is_lt),
            Operator::AtMost => order().is_some_and(Ordering::is_le),
            Operator::Greater => order().is_some_and(Ordering::is_gt),
            Operator::AtLeast => order().is_some_and(Ordering::is_ge),
            Operator::Contains => match field {
                None | Some(Scalar::Null) => false,
                Some(field) => field.text().to_lowercase().contains(self.constant.text()),
            },
        }
    }
}

fn member<'j>(json: &'j RawValue, name: &str) -> Option<&'j RawValue> {
    let mut members = parts(json, '{')?;
    loop {
        let (key, value) = (members.next()?, members.next()?);
        if serde_json::from_str::<String>(key.get()).is_ok_and(|key| key == name) {
            return Some(value);
        }
    }
}

impl Scalar {
    fn of(json: &RawValue) -> Option<Self> {
        let text = json.get();
        match text.as_bytes().first()? {
            b'{' | b'[' => None,
            b'n' => Some(Self::Null),
            b't' | b'f' => Some(Self::Boolean(text.to_owned())),
            b'"' => serde_json::from_str(text).ok().map(Self::Text),
            _ => Some(Self::Number(text.to_owned())),
        }
    }

    fn text(&self) -> &str {
        match self {
            Self::Null => "null",
            Self::Boolean(text) | Self::Number(text) | Self::Text(text) => text,
        }
    }

    /// `None` if the types differ. A text is compared with a number numerically, because Protobuf's JSON mapping writes
    /// 64-bit integers as strings.
    fn compare(&self, constant: &Self) -> Option<Ordering> {
        match (self, constant) {
            (Self::Null, Self::Null) => Some(Ordering::Equal),
            (Self::Boolean(own), Self::Boolean(other)) | (Self::Text(own), Self::Text(other)) => {
                Some(own.cmp(other))
            }
            (Self::Number(own) | Self::Text(own), Self::Number(other) | Self::Text(other)) => {
                match (own.parse::<i128>(), other.parse::<i128>()) {
                    (Ok(own), Ok(other)) => Some(own.cmp(&other)),
                    _ => own.parse::<f64>().ok()?.partial_cmp(&other.parse().ok()?),
                }
            }
            _ => None,
        }
    }
}
