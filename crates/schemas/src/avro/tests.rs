use proptest::prelude::*;
use serde_json::json;

use crate::SchemaFormat::Avro;
use crate::testing::{check, decode, dependency, encode, error, evolutions, parse};
use crate::{Error, ParsedSchema};

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[
    {"name":"id","type":"long"}, {"name":"note","type":["null","string"],"default":null},
    {"name":"tags","type":{"type":"map","values":{"type":"array","items":"float"}}},
    {"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}},
    {"name":"next","type":["null","Order"],"default":null}]}"#;

#[test]
fn versions_follow_the_rules_of_schema_resolution() {
    let record = |fields: &str| format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#);
    let table = r#"
        {"name":"a","type":"int"} | {"name":"a","type":"long"} | ok | TYPE_MISMATCH
        {"name":"a","type":"long"} | {"name":"a","type":"float"} | ok | TYPE_MISMATCH
        {"name":"a","type":"string"} | {"name":"a","type":"bytes"} | ok | ok
        {"name":"a","type":"int"} | {"name":"a","type":{"type":"int","logicalType":"date"}} | ok | ok
        {"name":"a","type":"int"} | {"name":"a","type":"int"},{"name":"b","type":"int"} | READER_FIELD_MISSING_DEFAULT_VALUE | ok
        {"name":"a","type":"int"} | {"name":"b","type":["null","int"],"default":null} | ok | READER_FIELD_MISSING_DEFAULT_VALUE
        {"name":"a","type":"int"} | {"name":"b","type":"int","aliases":["a"]} | ok | READER_FIELD_MISSING_DEFAULT_VALUE
        {"name":"a","type":"int"} | {"name":"a","type":["null","long"]} | ok | TYPE_MISMATCH
        {"name":"a","type":["int"]} | {"name":"a","type":["int","string"]} | ok | MISSING_UNION_BRANCH
        {"name":"a","type":{"type":"array","items":"int"}} | {"name":"a","type":{"type":"map","values":"int"}} | TYPE_MISMATCH | TYPE_MISMATCH
        {"name":"a","type":{"type":"enum","name":"E","symbols":["A"]}} | {"name":"a","type":{"type":"enum","name":"E","symbols":["B","A"]}} | ok | MISSING_ENUM_SYMBOLS
        {"name":"a","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}} | {"name":"a","type":{"type":"enum","name":"x.E","symbols":["A","B"]}} | ok | ok
        {"name":"a","type":{"type":"fixed","name":"F","size":1}} | {"name":"a","type":{"type":"fixed","name":"F","size":2}} | FIXED_SIZE_MISMATCH | FIXED_SIZE_MISMATCH
        {"name":"a","type":{"type":"fixed","name":"F","size":1}} | {"name":"a","type":{"type":"fixed","name":"G","size":1,"aliases":["F"]}} | ok | NAME_MISMATCH
        {"name":"a","type":["null","R"]},{"name":"b","type":"int"} | {"name":"a","type":["null","R"]},{"name":"b","type":"long"} | ok | TYPE_MISMATCH"#;
    evolutions(Avro, record, table);
}

#[test]
fn the_canonical_text_is_that_of_javas_library() {
    let given = r#"{ "z": 1, "fields": [ {"doc": "d", "type": {"type": "string"}, "name": "año"},
        {"name": "b", "type": "shop.R", "order": "ascending"} ], "a": 2, "name": "shop.R", "type": "record" }"#;
    let head = r#"{"type":"record","name":"R","namespace":"shop","fields":[{"name":"año","type":"string","doc":"d"},{"name":"b","type":"R"}],"#;
    let schema = parse(Avro, &format!("\u{feff}{given}\r\n"));
    assert_eq!(schema.canonical(false), format!(r#"{head}"z":1,"a":2}}"#));
    assert_eq!(schema.canonical(true), format!(r#"{head}"a":2,"z":1}}"#));
}

#[test]
fn mistakes_are_named_with_their_place() {
    for (text, words) in [
        (
            r#"{"type":"record","name":"R","fields":[{"name":"a","type":"strng"}]}"#,
            "R: a: strng is not a defined type",
        ),
        (
            r#"{"type":"record","name":"1R","fields":[]}"#,
            "1R: a name must consist of letters",
        ),
        (r#"["int","int"]"#, "int twice"),
        (
            r#"{"type":"enum","name":"E","symbols":["A"],"default":"B"}"#,
            "not one of the symbols",
        ),
        (
            &("[".repeat(100_000) + &"]".repeat(100_000)),
            "recursion limit",
        ),
    ] {
        assert!(error(Avro, text).contains(words), "{}", error(Avro, text));
    }
}

#[test]
fn a_type_of_a_dependency_stays_a_name() {
    let others = [dependency(
        "geo.Id",
        r#"{"type":"fixed","name":"geo.Id","size":2}"#,
    )];
    let schema =
        ParsedSchema::parse(Avro, r#"{"type":"array","items":"geo.Id"}"#, &others).unwrap();
    assert_eq!(
        schema.canonical(false),
        r#"{"type":"array","items":"geo.Id"}"#
    );
    assert_eq!(check(&schema, b"\x02ab\0"), Ok(()));
}

#[test]
fn json_becomes_the_bytes_of_the_specification_and_comes_back() {
    let schema = parse(Avro, ORDER);
    let given = json!({"id": -65, "note": "ñ", "tags": {"a": [0.1]}, "state": "PAID"});
    let bytes = encode(&schema, &given.to_string()).unwrap();
    assert_eq!(
        bytes,
        b"\x81\x01\x02\x04\xc3\xb1\x02\x02a\x02\xcd\xcc\xcc\x3d\0\0\x02\0"
    );
    let read = decode(&schema, &bytes).unwrap();
    assert_eq!(
        read,
        json!({"id": -65, "note": {"string": "ñ"}, "tags": {"a": [0.1]}, "state": "PAID", "next": null}).to_string()
    );
    assert!((0..bytes.len()).all(|end| check(&schema, &bytes[..end]).is_err()));
    assert!(check(&schema, [&bytes[..], &[0]].concat()).is_err());
    let typo = json!({"id": 1, "tags": {}, "state": "NEW", "nota": "x"});
    let refused = encode(&schema, &typo.to_string());
    assert_eq!(
        refused,
        Err(Error::invalid("nota: the schema has no such field"))
    );
}

#[test]
fn few_bytes_cannot_cause_endless_work() {
    let nulls = parse(Avro, r#"{"type":"array","items":"null"}"#);
    assert_eq!(
        check(&nulls, b"\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"),
        Err(Error::invalid("it has more than 2147483647 items"))
    );
    let endless = parse(
        Avro,
        r#"{"type":"record","name":"R","fields":[{"name":"a","type":"R"}]}"#,
    );
    assert!(
        check(&endless, b"")
            .unwrap_err()
            .to_string()
            .ends_with("nested too deeply")
    );
}

proptest! {
    #[test]
    fn what_passes_the_check_is_decoded_and_nothing_else(bytes in prop::collection::vec(0_u8..4, 0..12)) {
        let schema = parse(Avro, ORDER);
        let decoded = decode(&schema, &bytes);
        prop_assert_eq!(check(&schema, &bytes).is_ok(), decoded.is_ok());
    }
}
