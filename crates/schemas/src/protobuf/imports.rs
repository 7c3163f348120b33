//! The files that a .proto file may import: its dependencies, and those that clients expect every registry to know.

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost_types::FileDescriptorProto;
use protox::Error;
use protox::file::{File, FileResolver, GoogleFileResolver};

use super::limits;
use crate::Dependency;

/// The name under which the schema itself is compiled.
pub(super) const OWN_NAME: &str = "schema";
/// In all files together. The compiler follows every way through them.
const PUBLIC_IMPORTS_MAX: usize = 24;
/// A larger file gets errors without their lines: for each error the compiler searches all places of the file.
const LOCATED_BYTES_MAX: usize = 16 << 10;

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
pub(super) struct Imports {
    texts: HashMap<String, Arc<str>>,
    public_count: Cell<usize>,
}

impl Imports {
    pub(super) fn new(text: &str, dependencies: &[Dependency]) -> Self {
        let others = dependencies.iter();
        let others = others.map(|it| (it.name.clone(), Arc::clone(&it.text)));
        Self {
            texts: others.chain([(OWN_NAME.to_owned(), text.into())]).collect(),
            public_count: Cell::new(0),
        }
    }

    fn read(&self, name: &str, text: &str) -> Result<File, Error> {
        let descriptor = STANDARD.decode(text).ok();
        let is_compiled = descriptor.is_some();
        let file = match descriptor {
            Some(descriptor) => decode(name, descriptor)?,
            None => parse(name, text)?,
        };
        limits::check_descriptor(file.file_descriptor_proto(), is_compiled).map_err(Error::new)?;
        let public_count =
            self.public_count.get() + file.file_descriptor_proto().public_dependency.len();
        self.public_count.set(public_count);
        match public_count > PUBLIC_IMPORTS_MAX {
            true => Err(Error::new("it has too many public imports")),
            false => Ok(file),
        }
    }
}

impl FileResolver for Imports {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        match (self.texts.get(name), well_known(name)) {
            (Some(text), _) => self.read(name, text),
            (None, Some(text)) => File::from_source(name, &text),
            (None, None) => GoogleFileResolver::new().open_file(name),
        }
    }
}

fn decode(name: &str, mut descriptor: Vec<u8>) -> Result<File, Error> {
    // Field 1 is the name. The last one counts, and the client's is that of its own file.
    prost_reflect::prost::encoding::string::encode(1, &name.to_owned(), &mut descriptor);
    File::decode_file_descriptor_proto(&descriptor[..]).map_err(Error::new)
}

fn parse(name: &str, text: &str) -> Result<File, Error> {
    limits::check_text(text).map_err(Error::new)?;
    let file = File::from_source(name, text)?;
    if text.len() <= LOCATED_BYTES_MAX {
        return Ok(file);
    }
    Ok(File::from(FileDescriptorProto {
        source_code_info: None,
        ..file.into()
    }))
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
