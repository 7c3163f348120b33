//! The files that a .proto file may import: its dependencies, and those that clients expect every registry to know.

use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use protox::Error;
use protox::file::{File, FileResolver, GoogleFileResolver};

use crate::Dependency;

/// The name under which the schema itself is compiled.
pub(super) const OWN_NAME: &str = "schema";
/// protox goes into brackets by recursion. protoc has the same limit for messages.
const NESTING_MAX: usize = 32;

/// The files under `google/type/`, without their first lines.
#[rustfmt::skip] // One file, one line.
const GOOGLE_TYPES: [(&str, &str); 16] = [
    ("calendar_period", "enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }"),
    ("color", "import 'google/protobuf/wrappers.proto'; message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }"),
    ("date", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"),
    ("datetime", "import 'google/protobuf/duration.proto'; message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7; oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } } message TimeZone { string id = 1; string version = 2; }"),
    ("dayofweek", "enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }"),
    ("decimal", "message Decimal { string value = 1; }"),
    ("expr", "message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }"),
    ("fraction", "message Fraction { int64 numerator = 1; int64 denominator = 2; }"),
    ("interval", "import 'google/protobuf/timestamp.proto'; message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }"),
    ("latlng", "message LatLng { double latitude = 1; double longitude = 2; }"),
    ("money", "message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"),
    ("month", "enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }"),
    ("phone_number", "message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; } oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }"),
    ("postal_address", "message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3; string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string locality = 7; string sublocality = 8; repeated string address_lines = 9; repeated string recipients = 10; string organization = 11; }"),
    ("quaternion", "message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"),
    ("timeofday", "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"),
];

/// Serves files from memory.
pub(super) struct Imports(HashMap<String, Arc<str>>);

impl Imports {
    pub(super) fn new(text: &str, dependencies: &[Dependency]) -> Self {
        let others = dependencies.iter();
        let others = others.map(|it| (it.name.clone(), Arc::clone(&it.text)));
        Self(others.chain([(OWN_NAME.to_owned(), text.into())]).collect())
    }
}

impl FileResolver for Imports {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        match (self.0.get(name), well_known(name)) {
            (Some(text), _) => read(name, text),
            (None, Some(text)) => File::from_source(name, &text),
            (None, None) => GoogleFileResolver::new().open_file(name),
        }
    }
}

fn read(name: &str, text: &str) -> Result<File, Error> {
    if let Ok(mut descriptor) = STANDARD.decode(text) {
        // The last name counts, and the client's is that of its own file.
        descriptor.push(0x0a);
        prost_reflect::prost::encode_length_delimiter(name.len(), &mut descriptor)
            .map_err(Error::new)?;
        descriptor.extend(name.as_bytes());
        return File::decode_file_descriptor_proto(&descriptor[..]).map_err(Error::new);
    }
    if nesting(text) > NESTING_MAX {
        return Err(Error::new(crate::Error::too_deep()));
    }
    File::from_source(name, text)
}

/// How deep the brackets of a text go, outside its comments and strings.
fn nesting(text: &str) -> usize {
    let (mut depth, mut deepest, mut rest) = (0_usize, 0, text.as_bytes());
    let skip_past = |rest: &mut &[u8], end: &[u8]| {
        let at = rest.windows(end.len()).position(|it| it == end);
        *rest = at.map_or(&[], |at| &rest[at + end.len()..]);
    };
    while let Some(byte) = rest.split_off_first() {
        match (byte, rest.first()) {
            (b'{' | b'[' | b'<', _) => depth += 1,
            (b'}' | b']' | b'>', _) => depth = depth.saturating_sub(1),
            (b'/', Some(b'/')) | (b'#', _) => skip_past(&mut rest, b"\n"),
            (b'/', Some(b'*')) => {
                rest = &rest[1..];
                skip_past(&mut rest, b"*/");
            }
            (quote @ (b'"' | b'\''), _) => {
                while let Some(inner) = rest
                    .split_off_first()
                    .filter(|it| ![*quote, b'\n'].contains(it))
                {
                    if *inner == b'\\' {
                        rest.split_off_first();
                    }
                }
            }
            _ => {}
        }
        deepest = deepest.max(depth);
    }
    deepest
}

/// Serializers send no references for these.
fn well_known(name: &str) -> Option<String> {
    let (package, body) = match name.strip_suffix(".proto")? {
        "confluent/meta" => ("confluent", meta()),
        "confluent/type/decimal" => (
            "confluent.type",
            "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"
                .to_owned(),
        ),
        other => {
            let short = other.strip_prefix("google/type/")?;
            let (_, body) = GOOGLE_TYPES.iter().find(|(known, _)| *known == short)?;
            ("google.type", (*body).to_owned())
        }
    };
    Some(format!("syntax = 'proto3'; package {package}; {body}"))
}

/// The options with which Kafka Connect and data contracts describe fields.
fn meta() -> String {
    let extensions = [
        ("File", "file"),
        ("Message", "message"),
        ("Field", "field"),
        ("Enum", "enum"),
        ("EnumValue", "enum_value"),
    ];
    let extensions = extensions.map(|(of, name)| {
        format!("extend google.protobuf.{of}Options {{ Meta {name}_meta = 1088; }}")
    });
    format!(
        "import 'google/protobuf/descriptor.proto'; \
         message Meta {{ string doc = 1; map<string, string> params = 2; repeated string tags = 3; }} {}",
        extensions.join(" ")
    )
}
