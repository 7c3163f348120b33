//! Schemas and records of Avro, JSON Schema, Protobuf and XML Schema.
//!
//! Random bytes are rarely a schema, so the input is an edit of a sample: see [`edited`].

use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde_json::value::RawValue;

const AVRO: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[
{"name":"id","type":"long"},{"name":"note","type":["null","string","double"],"default":null},
{"name":"sizes","type":{"type":"map","values":{"type":"array","items":"float"}},"default":{}},
{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]},"aliases":["s"]},
{"name":"hash","type":{"type":"fixed","name":"Hash","size":2}},{"name":"raw","type":"bytes"},
{"name":"gaps","type":{"type":"array","items":"null"}},{"name":"next","type":["null","Order"]}]}"#;
const AVRO_RECORD: &str = r#"{"id":-65,"note":"ñ","sizes":{"a":[0.1,-0.0]},"state":"PAID","hash":"ÿ\u0000",
"raw":"x","gaps":[null],"next":{"id":1,"state":"NEW","hash":"ab","raw":"","gaps":[],"next":null}}"#;

const JSON: &str = r##"{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"object","required":["id"],
"properties":{"id":{"type":"integer","minimum":1,"multipleOf":2},"note":{"pattern":"^[a-zñ]{1,9}$","maxLength":5},
"tags":{"prefixItems":[{"enum":[1,{"a":[]}]}],"contains":{"type":"string"},"uniqueItems":true,"unevaluatedItems":false},
"next":{"oneOf":[{"type":"null"},{"$ref":"#"}]}},"patternProperties":{"^x":{"not":{"$ref":"#/$defs/n"}}},
"if":{"required":["note"]},"then":{"minProperties":2},"dependentRequired":{"tags":["id"]},
"unevaluatedProperties":false,"$defs":{"n":{"type":"number"}}}"##;
const JSON_RECORD: &str =
    r#"{"id":2.0,"note":"a\u00f1o","tags":[{"a":[]},"b"],"x1":true,"next":{"id":4,"next":null}}"#;

const PROTOBUF: &str = r#"syntax = "proto2"; package shop;
import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
message Order { required sint64 id = 1; optional string note = 2 [default = "a"]; repeated float sizes = 3 [packed = true];
map<int32, State> states = 4; oneof kind { bytes raw = 5; Order next = 6; } repeated group Part = 7 { optional fixed64 n = 1; }
optional google.protobuf.Any any = 8; optional google.protobuf.Value value = 9; optional google.protobuf.Timestamp at = 10;
optional google.protobuf.DoubleValue price = 11; extensions 100 to 199; }
enum State { NEW = 1; PAID = 2; } extend Order { optional bool flag = 100; }"#;
const PROTOBUF_RECORD: &str = r#"{"id":"-65","note":"ñ","sizes":[0.1,"NaN"],"states":{"-1":"PAID"},"next":{"id":1,"raw":"AP8="},
"part":[{"n":"7"}],"any":{"@type":"/shop.Order","id":2},"value":{"a":[1.5,null]},"at":"2020-01-02T03:04:05.5Z","price":-0.0,"[shop.flag]":true}"#;

const XML: &str = r#"<schema xmlns="http://www.w3.org/2001/XMLSchema" xmlns:t="urn:t" targetNamespace="urn:t">
<simpleType name="Code"><restriction base="token"><pattern value="[A-Z]\d+"/><maxLength value="4"/></restriction></simpleType>
<simpleType name="Sizes"><list><simpleType><union memberTypes="decimal date"/></simpleType></list></simpleType>
<complexType name="Base"><all><element name="id" type="int"/><element name="sizes" type="t:Sizes" minOccurs="0"/></all></complexType>
<complexType name="More"><complexContent><extension base="t:Base"><attribute name="code" type="t:Code" use="required"/></extension></complexContent></complexType>
<element name="order"><complexType><sequence><element name="item" type="t:Base" maxOccurs="3" nillable="true"/>
<choice minOccurs="0" maxOccurs="unbounded"><element ref="t:order"/><any namespace="urn:o" processContents="lax"/></choice>
</sequence></complexType></element></schema>"#;
const XML_RECORD: &str = r#""<?xml version='1.0'?><t:order xmlns:t='urn:t' xmlns:i='http://www.w3.org/2001/XMLSchema-instance'><item i:type='t:More' code=' A&#49;'><sizes>1.5 2024-02-29</sizes><id><![CDATA[7]]></id></item><item i:nil='true'/><!-- c --><o xmlns='urn:o'>&lt;</o></t:order>""#;

/// A schema of the format, and one of its records as JSON.
const fn sample(format: SchemaFormat) -> (&'static str, &'static str) {
    match format {
        SchemaFormat::Avro => (AVRO, AVRO_RECORD),
        SchemaFormat::Json => (JSON, JSON_RECORD),
        SchemaFormat::Protobuf => (PROTOBUF, PROTOBUF_RECORD),
        SchemaFormat::Xml => (XML, XML_RECORD),
    }
}

/// The first two bytes choose a position in the sample, and the third how many bytes are removed there; 255 removes the
/// whole sample. The remaining bytes are inserted.
fn edited(sample: &[u8], data: &[u8]) -> Vec<u8> {
    match data {
        [_, _, u8::MAX, inserted @ ..] => inserted.to_vec(),
        [high, low, removed, inserted @ ..] => {
            let start = usize::from(u16::from_be_bytes([*high, *low])) % (sample.len() + 1);
            let end = sample.len().min(start + usize::from(*removed));
            [&sample[..start], inserted, &sample[end..]].concat()
        }
        _ => sample.to_vec(),
    }
}

/// The sample schema, which is parsed once.
fn sample_schema(format: SchemaFormat) -> &'static ParsedSchema {
    static SCHEMAS: std::sync::LazyLock<[ParsedSchema; 4]> = std::sync::LazyLock::new(|| {
        SchemaFormat::ALL.map(|format| {
            ParsedSchema::parse(format, sample(format).0, &[]).expect("a valid sample")
        })
    });
    let found = SCHEMAS.iter().find(|schema| schema.format() == format);
    found.expect("one for each format")
}

fn budget() -> WorkBudget {
    WorkBudget::new(200_000)
}

fn encode(schema: &ParsedSchema, json: &[u8]) -> schemas::Result<Vec<u8>> {
    let json: &RawValue =
        serde_json::from_slice(json).map_err(|error| schemas::Error::Invalid(error.to_string()))?;
    let mut bytes = Vec::new();
    schema
        .encode(json, &mut bytes, &mut budget())
        .map(|()| bytes)
}

/// A schema that is accepted can be stored and parsed again, compared, and used for records.
pub fn run_schema(format: SchemaFormat, data: &[u8]) {
    let (text, record) = sample(format);
    let text = String::from_utf8_lossy(&edited(text.as_bytes(), data)).into_owned();
    let Ok(schema) = ParsedSchema::parse(format, &text, &[]) else {
        return;
    };
    for is_normalised in [false, true] {
        let stored = schema.canonical(is_normalised);
        if let Err(error) = ParsedSchema::parse(format, &stored, &[]) {
            panic!("{text}\nis stored as\n{stored}\nwhich is refused: {error}");
        }
    }
    let original = sample_schema(format);
    let _backward = schema.cannot_read(original, &mut budget());
    let _forward = original.cannot_read(&schema, &mut budget());
    exercise_json(&schema, record.as_bytes());
    exercise_bytes(
        &schema,
        &encode(original, record.as_bytes()).expect("a valid sample"),
    );
}

/// The edit is applied both to the bytes of a record and to its JSON.
pub fn run_record(format: SchemaFormat, data: &[u8]) {
    let (schema, record) = (sample_schema(format), sample(format).1.as_bytes());
    let bytes = encode(schema, record).expect("a valid sample");
    exercise_bytes(schema, &edited(&bytes, data));
    exercise_json(schema, &edited(record, data));
}

/// What is encoded passes validation, so the REST proxy writes nothing that a validating topic would refuse.
fn exercise_json(schema: &ParsedSchema, json: &[u8]) {
    if let Ok(bytes) = encode(schema, json) {
        let checked = schema.check(bytes[..].into(), &mut WorkBudget::for_record(bytes.len()));
        assert_eq!(checked, Ok(()), "{}", String::from_utf8_lossy(json));
        exercise_bytes(schema, &bytes);
    }
}

/// A valid record has the same JSON after it has been encoded from its JSON.
fn exercise_bytes(schema: &ParsedSchema, bytes: &[u8]) {
    let checked = schema.check(bytes.into(), &mut budget());
    let decoded = schema.decode(bytes.into(), &mut budget());
    let (Ok(()), Ok(json)) = (checked, decoded) else {
        return;
    };
    // Message indexes may name any message, and JSON is always encoded as the first.
    if schema.format() == SchemaFormat::Protobuf && bytes.first() != Some(&0) {
        return;
    }
    // Binary formats may be nested more deeply than JSON, and the work is limited.
    if let Ok(again) = encode(schema, json.get().as_bytes())
        && let Ok(decoded) = schema.decode(again[..].into(), &mut budget())
    {
        assert_eq!(decoded.get(), json.get());
    }
}
