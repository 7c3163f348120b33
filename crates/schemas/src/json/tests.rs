use proptest::prelude::*;
use serde_json::{Value, json};

use crate::SchemaFormat::Json;
use crate::testing::{check, dependency, error, evolutions, parse, verdict};
use crate::{Error, ParsedSchema};

#[test]
fn a_version_may_follow_if_it_allows_more() {
    let table = r##"
        "type":"integer" | "type":"number" | ok | TYPE_NARROWED
        "type":"string" | "type":"integer" | TYPE_CHANGED | TYPE_CHANGED
        "type":"string" | "oneOf":[{"type":"null"},{"type":"string"}] | ok | TYPE_CHANGED
        "type":["string","null"] | "anyOf":[{"type":"null"},{"type":"string"}] | ok | ok
        "enum":[1] | "enum":[1.0,2] | ok | ENUM_ARRAY_NARROWED
        "enum":["a"] | "type":"string" | ok | ENUM_ARRAY_NARROWED
        "maxLength":3 | "maxLength":4 | ok | MAX_LENGTH_DECREASED
        "exclusiveMinimum":0 | "minimum":0 | ok | MINIMUM_INCREASED
        "multipleOf":4 | "multipleOf":2 | ok | MULTIPLE_OF_CHANGED
        "pattern":"a" | "title":"no pattern" | ok | PATTERN_CHANGED
        "properties":{} | "properties":{"a":{"type":"string"}} | PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL | ok
        "additionalProperties":false | "additionalProperties":false,"properties":{"a":{"type":"string"}} | ok | PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL
        "additionalProperties":false | "properties":{} | ok | ADDITIONAL_PROPERTIES_REMOVED
        "unevaluatedProperties":false,"type":"object" | "additionalProperties":false,"type":"object" | ok | ok
        "properties":{"a":{}} | "properties":{"a":{}},"required":["a"] | REQUIRED_ATTRIBUTE_ADDED | ok
        "properties":{"a":{}} | "properties":{"a":{"default":1}},"required":["a"] | ok | ok
        "patternProperties":{"^x":{"type":"integer"}} | "properties":{"x1":{"type":"number"}} | ok | TYPE_NARROWED
        "items":{"type":"integer"},"uniqueItems":true | "items":{"type":"integer"} | ok | UNIQUE_ITEMS_ADDED
        "items":[{"type":"integer"}],"additionalItems":false | "prefixItems":[{"type":"integer"},{}],"items":false | ok | TYPE_CHANGED
        "not":{"type":"number"} | "not":{"type":"integer"} | ok | NOT_TYPE_EXTENDED
        "allOf":[{"minimum":1},{"maximum":2}] | "maximum":2 | ok | MINIMUM_INCREASED
        "if":{"minimum":1},"then":{"maximum":2} | "if":{"minimum":1},"then":{"maximum":3} | ok | MAXIMUM_DECREASED
        "dependencies":{"a":["b","c"]} | "dependentRequired":{"a":["b"]} | ok | REQUIRED_ATTRIBUTE_ADDED
        "properties":{"a":{"$ref":"#"},"b":{"type":"integer"}} | "properties":{"a":{"$ref":"#"},"b":{"type":"number"}} | ok | TYPE_NARROWED"##;
    evolutions(Json, |keywords| format!("{{{keywords}}}"), table);
}

#[test]
fn a_record_is_refused_with_the_place_of_its_mistake() {
    let others = [dependency(
        "price.json",
        r#"{"$defs":{"p":{"type":"number","multipleOf":0.01}}}"#,
    )];
    let text = r#"{"$id":"https://shop.example/order","required":["lines"],"additionalProperties":false,
        "properties":{"lines":{"items":{"properties":{"price":{"$ref":"price.json#/$defs/p"}}}}}}"#;
    let schema = ParsedSchema::parse(Json, text, &others).unwrap();
    assert_eq!(check(&schema, r#"{"lines":[{"price":19.99}]}"#), Ok(()));
    for (record, reason) in [
        (
            r#"{"lines":[{},{"price":"1"}]}"#,
            "lines: 1: price: it has the wrong type",
        ),
        ("{}", "lines: it is missing"),
        (r#"{"lines":[],"x":1}"#, "x: it is not allowed"),
    ] {
        assert_eq!(check(&schema, record), Err(Error::invalid(reason)));
    }
}

#[test]
fn no_schema_reaches_outside_or_goes_round() {
    assert!(error(Json, r#"{"$ref":"file:///schema.json"}"#).contains("neither in the schema nor"));
    assert!(error(Json, r##"{"anyOf":[{"$ref":"#"}]}"##).contains("leads back to itself"));
    let twice = r##"{"allOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}"##;
    let nested = format!("{}{}", "[".repeat(60), "]".repeat(60));
    assert_eq!(check(&parse(Json, twice), nested), Err(Error::TooCostly));
    let chain = (0..5000).map(|at| {
        (
            at.to_string(),
            json!({ "$ref": format!("#/$defs/{}", at + 1) }),
        )
    });
    let chain: Value = chain.chain([("5000".to_owned(), json!({}))]).collect();
    let long = parse(
        Json,
        &json!({ "$ref": "#/$defs/0", "$defs": chain }).to_string(),
    );
    assert_eq!(check(&long, "1"), Err(Error::too_deep()));
}

/// Without `oneOf` and `default`, which pass although they may refuse a value.
fn any_schema() -> impl Strategy<Value = Value> {
    let leaves = [
        "true",
        "false",
        r#"{"type":"integer"}"#,
        r#"{"type":["number","null"]}"#,
        r#"{"type":"object"}"#,
        r#"{"minimum":1}"#,
        r#"{"enum":[1,"a",{}]}"#,
        r#"{"required":["a"]}"#,
        r#"{"maxLength":1}"#,
        r#"{"maxItems":1}"#,
    ];
    let leaf =
        prop::sample::select(leaves.to_vec()).prop_map(|it| serde_json::from_str(it).unwrap());
    leaf.prop_recursive(2, 6, 2, |inner| {
        (0..9_u8, inner.clone(), inner).prop_map(|(shape, one, other): (u8, Value, Value)| {
            match shape {
                0 => json!({ "allOf": [one, other] }),
                1 => json!({ "anyOf": [one, other] }),
                2 => json!({ "not": one }),
                3 => json!({ "properties": { "a": one }, "additionalProperties": other }),
                4 => json!({ "patternProperties": { "^a": one }, "additionalProperties": other }),
                5 => json!({ "prefixItems": [one], "items": other }),
                6 => json!({ "if": one, "then": other }),
                7 => json!({ "contains": one }),
                _ => json!({ "dependencies": { "a": one } }),
            }
        })
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_compatible_reader_allows_every_value_of_the_writer(reader in any_schema(), writer in any_schema()) {
        let [reader, writer] = [reader, writer].map(|it| parse(Json, &it.to_string()));
        prop_assert_eq!(verdict(&writer, &writer), "ok");
        if verdict(&reader, &writer) == "ok" {
            for plain in ["null", "0", "1", "1.5", r#""a""#, r#""ab""#, "{}", "[]"] {
                for shape in ["_", "[_]", "[1,_]", r#"{"a":_}"#, r#"{"ab":_}"#, r#"{"b":_}"#] {
                    let value = shape.replace('_', plain);
                    prop_assert!(check(&writer, &value).is_err() || check(&reader, &value).is_ok(), "{}", value);
                }
            }
        }
    }
}
