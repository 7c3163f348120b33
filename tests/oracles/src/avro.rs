//! Avro against `apache-avro`: which schemas and records are valid, their values, and which schema reads which.

use std::collections::HashMap;

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::schema_compatibility::{Compatibility, SchemaCompatibility};
use apache_avro::types::Value as Datum;
use apache_avro::writer::datum::GenericDatumWriter;
use fastrand::Rng;
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde_json::{Value, json};

use crate::{
    Agreements, Outcome, check, damaged, decode, encode, is_refused_for, pick, random_long,
    random_text,
};

const PRIMITIVES: [&str; 8] = [
    "null", "boolean", "int", "long", "float", "double", "bytes", "string",
];

/// `path` makes the names of types unique.
fn random_schema(rng: &mut Rng, path: &str) -> Value {
    let inner = |rng: &mut Rng, index: usize| random_schema(rng, &format!("{path}{index}"));
    match rng.u8(..if path.len() > 3 { 4 } else { 10 }) {
        0..=1 => json!(pick(rng, &PRIMITIVES)),
        2 => {
            json!({ "type": "enum", "name": path, "symbols": &["A", "B", "C"][..rng.usize(1..=3)] })
        }
        3 => json!({ "type": "fixed", "name": path, "size": rng.usize(..3) }),
        4 => json!({ "type": "array", "items": inner(rng, 0) }),
        5 => json!({ "type": "map", "values": inner(rng, 0) }),
        6..=7 => {
            let mut branches: Vec<Value> = Vec::new();
            while branches.is_empty() || (branches.len() < 4 && rng.bool()) {
                let branch = inner(rng, branches.len());
                if !branch.is_array() && branches.iter().all(|other| name(other) != name(&branch)) {
                    branches.push(branch);
                }
            }
            json!(branches)
        }
        _ => {
            let count = rng.usize(..4);
            let field = |index| json!({ "name": format!("f{index}"), "type": inner(rng, index) });
            json!({ "type": "record", "name": path, "fields": (0..count).map(field).collect::<Vec<_>>() })
        }
    }
}

fn kind(schema: &Value) -> &str {
    schema
        .as_str()
        .or(schema["type"].as_str())
        .unwrap_or("union")
}

/// The name of a union's branch.
fn name(schema: &Value) -> &str {
    schema["name"].as_str().unwrap_or(kind(schema))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("an array")
}

fn random_datum(rng: &mut Rng, schema: &Value) -> Datum {
    let count = rng.usize(..3);
    match kind(schema) {
        "null" => Datum::Null,
        "boolean" => Datum::Boolean(rng.bool()),
        "int" => Datum::Int(random_long(rng) as i32),
        "long" => Datum::Long(random_long(rng)),
        "float" => Datum::Float(f32::from_bits(rng.u32(..) << rng.u8(..32))),
        "double" => Datum::Double(f64::from_bits(rng.u64(..) << rng.u8(..64))),
        "bytes" => Datum::Bytes((0..count).map(|_| rng.u8(..)).collect()),
        "string" => Datum::String(random_text(rng)),
        "enum" => {
            let index = rng.usize(..list(&schema["symbols"]).len());
            Datum::Enum(index as u32, kind(&schema["symbols"][index]).to_owned())
        }
        "fixed" => {
            let size = schema["size"].as_u64().expect("a size") as usize;
            Datum::Fixed(size, (0..size).map(|_| rng.u8(..)).collect())
        }
        "array" => Datum::Array(
            (0..count)
                .map(|_| random_datum(rng, &schema["items"]))
                .collect(),
        ),
        // With one entry at most, the order of a `HashMap` cannot change what a seed generates.
        "map" => {
            let entry =
                (count > 0).then(|| (random_text(rng), random_datum(rng, &schema["values"])));
            Datum::Map(HashMap::from_iter(entry))
        }
        "record" => {
            let field = |field: &Value| (name(field).to_owned(), random_datum(rng, &field["type"]));
            Datum::Record(list(&schema["fields"]).iter().map(field).collect())
        }
        _ => {
            let index = rng.usize(..list(schema).len());
            Datum::Union(index as u32, Box::new(random_datum(rng, &schema[index])))
        }
    }
}

/// Avro's JSON encoding, which `apache-avro` does not have.
fn as_json(datum: &Datum, schema: &Value) -> Value {
    let floating = |text: String| match text.parse::<f64>() {
        Ok(number) if number.is_finite() => json!(number),
        _ => json!(text.replace("inf", "Infinity")),
    };
    match datum {
        Datum::Null => Value::Null,
        Datum::Boolean(value) => json!(value),
        Datum::Int(number) => json!(number),
        Datum::Long(number) => json!(number),
        Datum::Float(number) if number.is_finite() => {
            floating(serde_json::to_string(number).expect("JSON"))
        }
        Datum::Float(number) => floating(number.to_string()),
        Datum::Double(number) => floating(number.to_string()),
        Datum::Bytes(bytes) | Datum::Fixed(_, bytes) => {
            json!(String::from_iter(bytes.iter().copied().map(char::from)))
        }
        Datum::String(text) | Datum::Enum(_, text) => json!(text),
        Datum::Array(items) => items
            .iter()
            .map(|item| as_json(item, &schema["items"]))
            .collect(),
        Datum::Map(entries) => (entries.iter())
            .map(|(key, value)| (key, as_json(value, &schema["values"])))
            .collect(),
        Datum::Record(fields) => (fields.iter().zip(list(&schema["fields"])))
            .map(|((name, value), field)| (name, as_json(value, &field["type"])))
            .collect(),
        Datum::Union(index, value) => match &schema[*index as usize] {
            branch if branch == "null" => Value::Null,
            branch => json!({ name(branch): as_json(value, branch) }),
        },
        other => panic!("no logical type is generated: {other:?}"),
    }
}

/// Replaces or removes a random part of a schema, or adds a field, which may make the schema invalid.
fn change(rng: &mut Rng, schema: &mut Value) {
    let key = ["items", "values", "fields", "symbols"]
        .into_iter()
        .find(|key| schema.get(key).is_some());
    match (schema, key, rng.u8(..6)) {
        (Value::Array(parts), _, 0) if parts.len() > 1 => {
            drop(parts.remove(rng.usize(..parts.len())))
        }
        (Value::Array(parts), _, 1..=4) if !parts.is_empty() => {
            let index = rng.usize(..parts.len());
            change(rng, &mut parts[index]);
        }
        (record, Some("fields"), 0..=4) => {
            let fields = record["fields"].as_array_mut().expect("fields");
            match (rng.usize(..=fields.len()), rng.u8(..4)) {
                (index, 0) if index < fields.len() => drop(fields.remove(index)),
                (index, _) if index < fields.len() => change(rng, &mut fields[index]["type"]),
                (_, 0) => {
                    fields.push(json!({ "name": pick(rng, &["g", "f0", "0"]), "type": "int" }))
                }
                _ => fields.push(json!({ "name": "g", "type": "int", "default": 1 })),
            }
        }
        (enumeration, Some("symbols"), 0..=1) => {
            enumeration["default"] = json!(pick(rng, &["A", "C"]))
        }
        (enumeration, Some("symbols"), 2..=4) => {
            enumeration["symbols"] = json!(["A", pick(rng, &["A", "B", "D", "-"])])
        }
        (container, Some(key), 0..=4) => change(rng, &mut container[key]),
        (whole, _, 0) => *whole = json!(["null", whole]),
        (whole, _, 1) => *whole = random_schema(rng, "U"),
        (whole, _, _) => *whole = json!(pick(rng, &PRIMITIVES)),
    }
}

fn parse_both(schema: &Value) -> (Option<ParsedSchema>, Option<apache_avro::Schema>) {
    let ours = ParsedSchema::parse(SchemaFormat::Avro, &schema.to_string(), &[]);
    (ours.ok(), apache_avro::Schema::parse(schema.clone()).ok())
}

pub(crate) fn compare_schemas(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let mut schema = random_schema(rng, "T");
    change(rng, &mut schema);
    let (ours, theirs) = parse_both(&schema);
    agreements.compare(ours.is_some(), theirs.is_some(), || schema.to_string())
}

pub(crate) fn compare_records(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let schema = random_schema(rng, "T");
    let (Some(ours), Some(theirs)) = parse_both(&schema) else {
        return Err(format!("{schema} is refused"));
    };
    let writer = GenericDatumWriter::builder(&theirs)
        .build()
        .expect("a writer");
    let reader = GenericDatumReader::builder(&theirs)
        .build()
        .expect("a reader");
    let read = |mut bytes: &[u8]| {
        let datum = reader
            .read_value(&mut bytes)
            .ok()
            .filter(|_| bytes.is_empty());
        datum.map(|datum| as_json(&datum, &schema))
    };
    let valid = writer
        .write_value_to_vec(random_datum(rng, &schema))
        .expect("a valid datum");
    for bytes in [damaged(rng, &valid), damaged(rng, &valid), valid] {
        let (checked, expected) = (check(&ours, &bytes), read(&bytes));
        // apache-avro drops the bits of a varint beyond the 64th.
        if is_refused_for(&checked, "more than 64 bits") {
            continue;
        }
        agreements.compare(checked.is_ok(), expected.is_some(), || {
            format!("{bytes:?} of {schema}: {checked:?}")
        })?;
        let Some(expected) = expected else {
            continue;
        };
        let json = decode(&ours, &bytes)?;
        let again = read(&encode(&ours, &json)?);
        if serde_json::from_str(&json).ok().as_ref() != Some(&expected)
            || again.as_ref() != Some(&expected)
        {
            return Err(format!(
                "{expected} of {schema} is decoded as {json} and encoded as {again:?}"
            ));
        }
    }
    Ok(())
}

pub(crate) fn compare_compatibility(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let old = random_schema(rng, "T");
    let mut new = old.clone();
    change(rng, &mut new);
    for (reader, writer) in [(&new, &old), (&old, &new)] {
        let ((Some(our_reader), Some(their_reader)), (Some(our_writer), Some(their_writer))) =
            (parse_both(reader), parse_both(writer))
        else {
            continue;
        };
        let reasons = our_reader.cannot_read(&our_writer, &mut WorkBudget::new(1_000_000));
        let ours = reasons.is_ok_and(|reasons| reasons.is_empty());
        let theirs =
            SchemaCompatibility::can_read(&their_writer, &their_reader) == Ok(Compatibility::Full);
        agreements.compare(ours, theirs, || format!("{reader} as a reader of {writer}"))?;
    }
    Ok(())
}
