//! What a `$ref` to the meta-schema of a draft points at: the value has to be a JSON schema.
//!
//! Only keywords that drafts 4 to 2020-12 have in common are checked, each in the widest form that any of them allows, so
//! no valid schema is rejected.

use std::sync::LazyLock;

use serde_json::{Value, json};

/// Up to draft 7, where `$defs` is not a keyword.
pub(super) static CLASSIC: LazyLock<Value> = LazyLock::new(|| meta_schema("definitions"));
/// Drafts 2019-09 and 2020-12.
pub(super) static RECENT: LazyLock<Value> = LazyLock::new(|| meta_schema("definitions $defs"));

fn meta_schema(definition_keywords: &str) -> Value {
    let schema = json!({ "$ref": "#" });
    let schemas = json!({ "type": "array", "minItems": 1, "items": schema });
    let by_name = json!({ "type": "object", "additionalProperties": schema });
    let names = json!({ "type": "array", "items": { "type": "string" }, "uniqueItems": true });
    let count = json!({ "type": "integer", "minimum": 0 });
    let type_name =
        json!({ "enum": ["array", "boolean", "integer", "null", "number", "object", "string"] });
    let type_names =
        json!({ "type": "array", "minItems": 1, "uniqueItems": true, "items": type_name });
    let dependency = json!({ "anyOf": [schema, names] });
    let mut meta = json!({
        "type": ["object", "boolean"],
        // Schemas in use refer to these parts of the meta-schemas.
        "definitions": {
            "schemaArray": schemas,
            "stringArray": names,
            "simpleTypes": type_name,
            "nonNegativeInteger": count,
            "nonNegativeIntegerDefault0": count,
            "positiveInteger": count,
            "positiveIntegerDefault0": count,
        },
    });
    for (keywords, rule) in [
        (
            "$schema title description pattern",
            json!({ "type": "string" }),
        ),
        ("minimum maximum", json!({ "type": "number" })),
        (
            "exclusiveMinimum exclusiveMaximum",
            json!({ "type": ["number", "boolean"] }),
        ),
        (
            "multipleOf",
            json!({ "type": "number", "exclusiveMinimum": 0 }),
        ),
        (
            "minLength maxLength minItems maxItems minProperties maxProperties",
            count,
        ),
        ("uniqueItems", json!({ "type": "boolean" })),
        ("enum", json!({ "type": "array" })),
        ("type", json!({ "anyOf": [type_name, type_names] })),
        ("items", json!({ "anyOf": [schema, schemas] })),
        (
            "dependencies",
            json!({ "type": "object", "additionalProperties": dependency }),
        ),
        ("required", names),
        ("allOf anyOf oneOf", schemas),
        ("not additionalProperties", schema),
        ("properties patternProperties", by_name.clone()),
        (definition_keywords, by_name),
    ] {
        for keyword in keywords.split(' ') {
            meta["properties"][keyword] = rule.clone();
        }
    }
    meta
}
