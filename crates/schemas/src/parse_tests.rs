//! What the parsers take beyond the strict grammars, and what they keep of a text.

use serde_json::value::RawValue;

use crate::SchemaFormat::{Avro, Json, Protobuf};
use crate::json_text::rounded_as_by_0_2;
use crate::testing::{check, dependency, error, evolutions, parse};
use crate::{ParsedSchema, WorkBudget, protobuf_element_count};

/// The canonical text, which has to be its own canonical text.
fn stored(format: crate::SchemaFormat, text: &str, is_normalised: bool) -> String {
    let stored = parse(format, text).canonical(is_normalised);
    assert_eq!(parse(format, &stored).canonical(is_normalised), stored);
    stored
}

fn encoded(schema: &ParsedSchema, json: &str) -> Vec<u8> {
    let (value, mut bytes) = (RawValue::from_string(json.to_owned()).unwrap(), Vec::new());
    schema
        .encode(&value, &mut bytes, &mut WorkBudget::for_records(0))
        .unwrap();
    bytes
}

#[test]
fn avro_may_have_comments_and_json_schema_may_not() {
    let text = "/* \"A */ {\"type\":\"fixed\", // it's */\n\"name\":\"F\",\"doc\":\"a//b/*c*/\",\"size\":/**/4} // end";
    assert_eq!(
        stored(Avro, text, false),
        r#"{"type":"fixed","name":"F","doc":"a//b/*c*/","size":4}"#
    );
    assert!(error(Avro, "/*\n*/ [1 2]").contains("line 2 column 7"));
    assert!(error(Avro, "\"int\" /* open").contains("trailing"));
    assert!(error(Json, "// A comment.\n{}").contains("$comment"));
}

#[test]
fn an_avro_definition_moves_to_the_first_use_of_its_name() {
    let text = r#"{"type":"record","name":"a.R","fields":[{"name":"x","type":"b.E"},{"name":"y","type":
        {"type":"record","name":"S","namespace":"b","fields":[{"name":"z","type":{"type":"enum","name":"E","symbols":["A"]}}]}}]}"#;
    let expected = r#"{"type":"record","name":"R","namespace":"a","fields":[{"name":"x","type":{"type":"enum","name":"E","namespace":"b","symbols":["A"]}},{"name":"y","type":{"type":"record","name":"S","namespace":"b","fields":[{"name":"z","type":"E"}]}}]}"#;
    assert_eq!(stored(Avro, text, false), expected);
    let fixed = r#"{"type":"fixed","name":"F","size":1}"#;
    let twice =
        format!(r#"[{{"type":"array","items":"F"}},{fixed},{{"type":"map","values":{fixed}}}]"#);
    assert!(error(Avro, &twice).contains("defined twice"));
    let chain = |length: usize| {
        let link = |at| {
            format!(
                r#"{{"type":"record","name":"R{at}","fields":[{{"name":"f","type":"R{}"}}]}}"#,
                (at + 1) % length
            )
        };
        format!("[{}]", (0..length).map(link).collect::<Vec<_>>().join(","))
    };
    stored(Avro, &chain(42), false);
    for length in [43, 2000] {
        assert!(error(Avro, &chain(length)).contains("nested too deeply"));
    }
}

#[test]
fn numbers_are_rounded_as_0_2_0_stored_them() {
    let written = "[449.49106478873813,25000000000000000001,19.90,-0,1E3,0e999,7,-7,\"1.0\"]";
    let expected = "[449.4910647887382,2.5e+19,19.9,-0.0,1000.0,0.0,7,-7,\"1.0\"]";
    assert_eq!(rounded_as_by_0_2(written), expected);
}

#[test]
fn an_id_beside_a_ref_does_not_change_its_base_up_to_draft_7() {
    let text = r#"{"$id":"http://a.example/base/","definitions":{
        "other":{"$id":"http://a.example/t.json","type":"string"},"own":{"$id":"t.json","type":"number"}},
        "allOf":[{"$id":"http://a.example/","$ref":"t.json"}]}"#;
    let recent = text.replacen(
        '{',
        r#"{"$schema":"https://json-schema.org/draft/2020-12/schema","#,
        1,
    );
    let takes = |text: &str| ["1", "\"a\""].map(|value| check(&parse(Json, text), value).is_ok());
    assert_eq!(
        [takes(text), takes(&recent)],
        [[true, false], [false, true]]
    );
}

#[test]
fn schemas_that_0_2_0_accepted_are_still_parsed() {
    // A bundled document whose root refers to a definition with the document's own name.
    let bundled = r##"{"$ref":"#/definitions/a","definitions":{"a":
        {"$id":"a.json","$ref":"#/definitions/a","definitions":{"a":{"type":"string"}}}}}"##;
    let takes = ["1", "\"a\""].map(|value| check(&parse(Json, bundled), value).is_ok());
    assert_eq!(takes, [false, true]);
    for text in [
        "package confluent; import 'confluent/meta.proto'; message Rule {}",
        "message M { extensions 3, 5 to 7 [verification = UNVERIFIED]; }",
    ] {
        stored(Protobuf, text, false);
    }
}

#[test]
fn a_ref_to_a_meta_schema_requires_a_schema() {
    for (target, valid, invalid) in [
        (
            "draft-04/schema#",
            r#"{"exclusiveMinimum":true,"$defs":1}"#,
            r#"{"minLength":-1}"#,
        ),
        (
            "draft-07/schema",
            r#"{"items":[{}]}"#,
            r#"{"definitions":{"a":{"type":1}}}"#,
        ),
        (
            "draft-07/schema#/definitions/stringArray",
            r#"["a"]"#,
            "[1]",
        ),
        ("draft/2020-12/schema", "true", r#"{"$defs":{"a":3}}"#),
    ] {
        let schema = parse(
            Json,
            &format!(r#"{{"$ref":"http://json-schema.org/{target}"}}"#),
        );
        assert_eq!(check(&schema, valid), Ok(()), "{target}");
        assert!(check(&schema, invalid).is_err(), "{target}");
    }
}

#[test]
fn undeclared_options_and_imports_stay_in_the_text() {
    let text = r#"syntax = "proto2";
import "validate/validate.proto";
import public "confluent/type/variant.proto";
import "confluent/meta.proto";
option java_package = "a";
option (origin) = 'till' "s";
option made_up = -inf;

message M {
  option (a.b).c = { d: [1, 2.50], e { f: "}" } [g.h]: 25000000000000000001 };
  extensions 10 to 20 [(r) = 1];
  optional .confluent.type.Variant v = 1 [deprecated = true, (.confluent.field_meta) = { tags: "PII", rules: { name: "r" } }, (list) = [A, B]];
  oneof o {
    option (validate.required) = true;
    double d = 2 [default = 19.90];
  }
}

enum E {
  option (e) = a.B;
  A = 0 [(v) = 1];
}
service S {
  option (s) = 1;
  rpc R(.M) returns (.M) {
    option (google.api.http) = { get: "/v1/*" };
  }
}
"#;
    assert_eq!(stored(Protobuf, text, false), text);
    let without_import = text.replace("import \"confluent/meta.proto\";", "/* /* */");
    assert_eq!(stored(Protobuf, &without_import, false), text);
    let sorted = "option java_package = \"a\";\noption made_up = -inf;\noption (origin)";
    assert!(stored(Protobuf, text, true).contains(sorted));
    let serialized = parse(Protobuf, &parse(Protobuf, text).serialized().unwrap()).canonical(false);
    assert!(
        serialized.contains("PII")
            && serialized.contains("import public")
            && !serialized.contains("validate")
    );
}

#[test]
fn options_count_once_for_each_extension_range() {
    let count = |ranges: &str| {
        let options = ["a = { b: [1]; }"; 100].join(",");
        protobuf_element_count(&format!("message M {{ extensions {ranges} [{options}]; }}"))
    };
    assert!(count("1 to 9") < 500);
    assert!(count("1, 3, 5, 7 to 9") >= 4 * count("1 to 9"));
}

#[test]
fn malformed_options_are_refused_in_plain_words() {
    for (text, reason) in [
        (
            "option (a) = 1\nmessage M {} option (b) = 2;",
            "schema:2:1: expected ';'",
        ),
        ("option (a = 1;", "expected"),
        ("option java package = 'a';", "expected"),
        ("option (a) = { b: 1 ];", "expected"),
        ("option java_package = 1;", "schema:1:"),
        ("edition = '2022';", "edition 2022 is not supported"),
        (
            "edition = '2023';\nmessage M { optional int32 a = 1; }",
            "line 2: editions have no labels",
        ),
        (
            "edition = '2023'; option features.field_presence = NEVER;",
            "NEVER",
        ),
        (
            "edition = '2023'; option features.presence = IMPLICIT;",
            "features.presence",
        ),
        (&"message M {".repeat(40), "it is nested too deeply: "),
    ] {
        let refusal = error(Protobuf, text);
        assert!(
            refusal.contains(reason) && !refusal.contains("Invalid("),
            "{text}: {refusal}"
        );
    }
}

#[test]
fn an_edition_keeps_its_syntax_in_the_text_and_in_the_descriptor() {
    let text = r#"edition = "2024";
package p;
import option "custom.proto";
option features.field_presence = IMPLICIT;
option features.enforce_naming_style = STYLE_LEGACY;

export message M {
  reserved old;
  extensions 9;
  string s = 1 [default = "x", features.field_presence = EXPLICIT, features.utf8_validation = NONE];
  map<string, .p.M> m = 2;
  oneof o {
    .p.M inner = 3 [features.message_encoding = DELIMITED];
  }
  local enum E {
    option features.enum_type = CLOSED;
    A = 1;
  }
}
extend .p.M {
  int32 more = 9;
}
"#;
    assert_eq!(stored(Protobuf, text, false), text);
    let lost = [
        "import option \"custom.proto\";\n",
        "option features.enforce_naming_style = STYLE_LEGACY;\n",
        "export ",
        "local ",
    ];
    let expected = lost
        .iter()
        .fold(text.to_owned(), |text, part| text.replace(part, ""));
    let serialized = parse(Protobuf, text).serialized().unwrap();
    assert_eq!(stored(Protobuf, &serialized, false), expected);
}

#[test]
fn features_decide_presence_and_the_wire_format() {
    let message =
        "message M { int32 n = 1; repeated int32 list = 2; M inner = 3; map<bool, M> m = 4; }";
    let with = |option: &str| format!("edition = '2023'; {option}; {message}");
    let record = r#"{"n":0,"list":[7],"inner":{}}"#;
    for (option, bytes) in [
        ("", &b"\0\x08\0\x12\x01\x07\x1a\0"[..]),
        (
            "option features.field_presence = IMPLICIT",
            b"\0\x12\x01\x07\x1a\0",
        ),
        (
            "option features = { repeated_field_encoding: EXPANDED }",
            b"\0\x08\0\x10\x07\x1a\0",
        ),
        (
            "option features.message_encoding = DELIMITED",
            b"\0\x08\0\x12\x01\x07\x1b\x1c",
        ),
    ] {
        let schema = parse(Protobuf, &with(option));
        assert_eq!(encoded(&schema, record), bytes, "{option}");
        assert_eq!(check(&schema, bytes), Ok(()), "{option}");
        assert_eq!(
            check(&schema, b"\0\x1b\x1c").is_ok(),
            option.contains("DELIMITED")
        );
        assert_eq!(check(&schema, b"\0\x22\x02\x12\0"), Ok(()), "{option}");
    }
    let required =
        "edition = '2023'; message R { int32 n = 1 [features.field_presence = LEGACY_REQUIRED]; }";
    let importer = "syntax = 'proto3'; import 'r.proto'; message M { R r = 1; }";
    let schema =
        ParsedSchema::parse(Protobuf, importer, &[dependency("r.proto", required)]).unwrap();
    assert_eq!(check(&schema, b"\0\x0a\x02\x08\0"), Ok(()));
    assert!(check(&schema, b"\0\x0a\0").is_err());
    let table = "
        syntax = 'proto3'; message M { int32 a = 1; } | edition = '2023'; message M { int32 a = 1; } | ok | ok
        message M { optional group G = 1 {} } | edition = '2024'; message M { message G {} G g = 1 [features.message_encoding = DELIMITED]; } | ok | ok
        edition = '2023'; message M { M a = 1; } | edition = '2023'; message M { M a = 1 [features.message_encoding = DELIMITED]; } | FIELD_KIND_CHANGED | FIELD_KIND_CHANGED
        edition = '2023'; message M {} | edition = '2023'; message M { int32 a = 1 [features.field_presence = LEGACY_REQUIRED]; } | REQUIRED_FIELD_ADDED | REQUIRED_FIELD_REMOVED";
    evolutions(Protobuf, str::to_owned, table);
}
