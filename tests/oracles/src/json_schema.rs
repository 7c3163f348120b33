//! JSON Schema against `jsonschema`: the same verdict on each record, in drafts 4 to 2020-12.

use fastrand::Rng;
use schemas::{ParsedSchema, SchemaFormat};
use serde_json::{Map, Value, json};

use crate::{Agreements, Outcome, check, pick};

/// The number of each draft, and its `$schema`.
const DRAFTS: [(u16, &str); 5] = [
    (4, "http://json-schema.org/draft-04/schema#"),
    (6, "http://json-schema.org/draft-06/schema#"),
    (7, "http://json-schema.org/draft-07/schema#"),
    (2019, "https://json-schema.org/draft/2019-09/schema"),
    (2020, "https://json-schema.org/draft/2020-12/schema"),
];
const NAMES: [&str; 4] = ["a", "b", "ab", "ñ"];
const TYPES: [&str; 7] = [
    "null", "boolean", "integer", "number", "string", "array", "object",
];
const PATTERNS: [&str; 5] = ["^a", "b$", "^.{2}$", "^[a-z]*$", r"\d"];
const NUMBERS: [&str; 13] = [
    "0",
    "1",
    "2",
    "-1",
    "6",
    "1.5",
    "-0.25",
    "1.0",
    "-0.0",
    "9007199254740992.0",
    "9007199254740993",
    "18446744073709551615",
    "-9223372036854775808",
];

fn random_number(rng: &mut Rng) -> Value {
    serde_json::from_str(pick(rng, &NUMBERS)).expect("a number")
}

fn random_value(rng: &mut Rng, depth: u8) -> Value {
    let count = rng.usize(..4);
    match rng.u8(..if depth == 0 { 5 } else { 11 }) {
        0 => pick(rng, &[&Value::Null, &json!(true), &json!(false)]).clone(),
        1..=2 => random_number(rng),
        3..=4 => json!(pick(rng, &["", "a", "ab", "b1", "ñ😀", "a\"\n"])),
        5..=7 => (0..count).map(|_| random_value(rng, depth - 1)).collect(),
        _ => (0..count)
            .map(|_| (pick(rng, &NAMES), random_value(rng, depth - 1)))
            .collect(),
    }
}

/// Uses only the keywords of the draft, because Raudal applies those of all drafts. `may_refer` is true below a property
/// or an item, where a reference to the root cannot go round in a circle.
fn random_schema(rng: &mut Rng, draft: u16, depth: u8, may_refer: bool) -> Value {
    if draft > 4 && rng.u8(..8) == 0 {
        return json!(rng.bool());
    }
    let mut schema = Map::new();
    for _ in 0..rng.usize(1..4) {
        let keywords = if depth == 0 || rng.u8(..3) == 0 {
            assertion(rng, draft, may_refer)
        } else {
            applicator(rng, draft, depth - 1, may_refer)
        };
        schema.extend(keywords.as_object().expect("an object").clone());
    }
    Value::Object(schema)
}

fn assertion(rng: &mut Rng, draft: u16, may_refer: bool) -> Value {
    let (end, name) = (pick(rng, &["min", "max"]), pick(rng, &NAMES));
    let exclusive = if end == "min" {
        "exclusiveMinimum"
    } else {
        "exclusiveMaximum"
    };
    match rng.u8(..14) {
        0 => json!({ "type": pick(rng, &TYPES) }),
        1 => json!({ "type": [pick(rng, &TYPES[..4]), pick(rng, &TYPES[4..])] }),
        2 => json!({ "enum": [random_value(rng, 1), "z"] }),
        3 if draft > 4 => json!({ "const": random_value(rng, 1) }),
        4 if draft > 4 => json!({ exclusive: random_number(rng) }),
        4 => json!({ format!("{end}imum"): random_number(rng), exclusive: rng.bool() }),
        5 => json!({ format!("{end}imum"): random_number(rng) }),
        6 => json!({ "multipleOf": pick(rng, &[&json!(2), &json!(3), &json!(0.5)]) }),
        7 | 8 => {
            json!({ format!("{end}{}", pick(rng, &["Length", "Items", "Properties"])): rng.u8(..3) })
        }
        9 => json!({ "pattern": pick(rng, &PATTERNS) }),
        10 => json!({ "uniqueItems": true }),
        11 if may_refer => json!({ "$ref": "#" }),
        12 if draft >= 2019 => json!({ "dependentRequired": { name: [pick(rng, &NAMES)] } }),
        12 => json!({ "dependencies": { name: [pick(rng, &NAMES)] } }),
        _ => json!({ "required": [name] }),
    }
}

fn applicator(rng: &mut Rng, draft: u16, depth: u8, may_refer: bool) -> Value {
    let same = |rng: &mut Rng| random_schema(rng, draft, depth, may_refer);
    let part = |rng: &mut Rng| random_schema(rng, draft, depth, true);
    let name = pick(rng, &NAMES);
    match rng.u8(..15) {
        0..=2 => json!({ pick(rng, &["allOf", "anyOf", "oneOf"]): [same(rng), same(rng)] }),
        3 => json!({ "not": same(rng) }),
        4 if draft >= 7 => json!({ "if": same(rng), pick(rng, &["then", "else"]): same(rng) }),
        5 => json!({ "patternProperties": { pick(rng, &PATTERNS): part(rng) } }),
        6 => json!({ "additionalProperties": part(rng) }),
        7 if draft > 4 => json!({ "propertyNames": part(rng) }),
        8 => json!({ "items": part(rng) }),
        9 if draft == 2020 => json!({ "prefixItems": [part(rng)] }),
        9 => json!({ "items": [part(rng)], "additionalItems": part(rng) }),
        10 if draft >= 2019 => {
            json!({ "contains": part(rng), pick(rng, &["minContains", "maxContains"]): rng.u8(..3) })
        }
        10 if draft > 4 => json!({ "contains": part(rng) }),
        11 if draft >= 2019 => json!({ "dependentSchemas": { name: same(rng) } }),
        11 => json!({ "dependencies": { name: same(rng) } }),
        12..=13 if draft >= 2019 => {
            json!({ pick(rng, &["unevaluatedItems", "unevaluatedProperties"]): part(rng) })
        }
        _ => json!({ "properties": { name: part(rng) } }),
    }
}

/// Raudal gives a keyword its latest meaning in all drafts, as docs/schemas.md says: `1.0` is an integer, and the items that
/// match `contains` count as evaluated.
fn is_known_difference(draft: u16, schema: &str, value: &str) -> bool {
    match draft {
        4 => schema.contains("integer") && value.contains(".0"),
        2019 => schema.contains("contains") && schema.contains("unevaluatedItems"),
        _ => false,
    }
}

pub(crate) fn compare_records(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let (draft, address) = pick(rng, &DRAFTS);
    let depth = rng.u8(1..4);
    let schema = json!({ "$schema": address, "allOf": [random_schema(rng, draft, depth, false)] });
    let refused = |error: &dyn std::fmt::Display| format!("{schema} is refused: {error}");
    let ours = ParsedSchema::parse(SchemaFormat::Json, &schema.to_string(), &[])
        .map_err(|error| refused(&error))?;
    let theirs = jsonschema::validator_for(&schema).map_err(|error| refused(&error))?;
    for _ in 0..20 {
        let value = random_value(rng, 2);
        if is_known_difference(draft, &schema.to_string(), &value.to_string()) {
            continue;
        }
        let text = if rng.bool() {
            format!("{value}")
        } else {
            format!("{value:#}")
        };
        let is_valid = check(&ours, text.as_bytes()).is_ok();
        agreements.compare(is_valid, theirs.is_valid(&value), || {
            format!("{value} of {schema}")
        })?;
    }
    Ok(())
}
