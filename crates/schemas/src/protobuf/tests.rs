use crate::ParsedSchema;
use crate::SchemaFormat::Protobuf;
use crate::testing::{check, decode, dependency, encode, error, evolutions, parse};

#[test]
fn versions_follow_the_rules_for_updating_a_message() {
    let table = "
        int32 a = 1; | int32 b = 1; string c = 2; | ok | ok
        int32 a = 1; | bool a = 1; | ok | ok
        int32 a = 1; | enum E { Z = 0; } E a = 1; | ok | ok
        int32 a = 1; | sint32 a = 1; | FIELD_SCALAR_KIND_CHANGED | FIELD_SCALAR_KIND_CHANGED
        string a = 1; | repeated bytes a = 1; | ok | ok
        int32 a = 1; | repeated int32 a = 1; | FIELD_NUMERIC_LABEL_CHANGED | FIELD_NUMERIC_LABEL_CHANGED
        int32 a = 1; | optional int32 a = 1; | ok | ok
        bytes a = 1; | M a = 1; | FIELD_KIND_CHANGED | FIELD_KIND_CHANGED
        map<string, int32> a = 1; | map<string, float> a = 1; | FIELD_SCALAR_KIND_CHANGED | FIELD_SCALAR_KIND_CHANGED
        message N {} M a = 1; | message N {} N a = 1; | FIELD_NAMED_TYPE_CHANGED | FIELD_NAMED_TYPE_CHANGED
        int32 a = 1; | int32 a = 1; message N {} | ok | MESSAGE_REMOVED
        int32 a = 1; | oneof o { int32 a = 1; } | ok | ok
        int32 a = 1; int32 b = 2; | oneof o { int32 a = 1; int32 b = 2; } | MULTIPLE_FIELDS_MOVED_TO_ONEOF | ok
        oneof o { int32 a = 1; } | oneof o { int32 a = 1; int32 b = 2; } | ok | ONEOF_FIELD_REMOVED";
    evolutions(
        Protobuf,
        |body| format!("syntax = 'proto3'; message M {{ {body} }}"),
        table,
    );
    let table = "
        package a; message M {} | package b; message M {} | PACKAGE_CHANGED | PACKAGE_CHANGED
        message M {} | message M { required int32 a = 1; } | REQUIRED_FIELD_ADDED | REQUIRED_FIELD_REMOVED";
    evolutions(Protobuf, str::to_owned, table);
}

#[test]
fn the_canonical_text_keeps_all_but_comments_and_is_that_of_the_descriptor() {
    let text = r#"syntax = "proto2";
package shop;
import "confluent/meta.proto";
import "google/type/money.proto";
option java_package = "org.shop";

message Order {
  reserved 20 to 30;
  reserved "old";
  extensions 100 to 199;
  required string id = 1 [default = "a\"ñ", json_name = "ID", (.confluent.field_meta) = { doc: "d", params: { key: "a", value: "1" }, params: { key: "b", value: "2" } }];
  message First {
  }
  map<string, .google.type.Money> prices = 2;
  optional group Extra = 3 {
    repeated double sizes = 4 [packed = true];
  }
  oneof kind {
    .shop.State state = 6 [default = PAID];
    bytes raw = 5;
  }
  message Last {
  }
}

enum State {
  PAID = 2;
  NEW = 1 [deprecated = true];
}
extend .shop.Order {
  optional int32 rank = 100;
}
service Shop {
  rpc Buy(stream .shop.Order) returns (.shop.Order) {
  }
}
"#;
    let schema = parse(
        Protobuf,
        &format!("// A comment with {{.\n{}", text.replace(" .shop.", " ")),
    );
    assert_eq!(schema.canonical(false), text);
    assert_eq!(
        parse(Protobuf, &schema.serialized().unwrap()).canonical(false),
        text
    );
}

#[test]
fn a_map_is_taken_as_javas_serializer_writes_it() {
    let text = "syntax = 'proto3'; message M { repeated .M.TagsEntry tags = 1;
        message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }";
    assert!(
        parse(Protobuf, text)
            .canonical(false)
            .contains("map<string, int32> tags = 1;")
    );
}

#[test]
fn indexes_choose_the_message() {
    let others = [dependency(
        "id.proto",
        "syntax = 'proto3'; message Id { int32 n = 1; }",
    )];
    let text = "syntax = 'proto3'; import 'id.proto'; message A { Id id = 1; } message B { message C { string s = 1; } }";
    let schema = ParsedSchema::parse(Protobuf, text, &others).unwrap();
    let bytes = encode(&schema, r#"{"id": {"n": 7}}"#).unwrap();
    assert_eq!(bytes, b"\0\x0a\x02\x08\x07");
    let inner = &b"\x04\x02\0\x0a\x01x"[..];
    assert_eq!(decode(&schema, inner).as_deref(), Ok(r#"{"s":"x"}"#));
    assert_eq!(schema.record_name(inner.into()).as_deref(), Some("B.C"));
    for wrong in [&b"\0\x08\x07"[..], b"\x02\x04", b"\0\x0a\x02\x08", b""] {
        assert!(check(&schema, wrong).is_err(), "{wrong:?}");
    }
}

#[test]
fn mistakes_have_their_line_and_no_file_is_read() {
    assert!(error(Protobuf, "syntax = 'proto3';\nmessage M { strng a = 1; }").contains(":2:13"));
    assert!(
        error(Protobuf, &format!("option (r){} = 1;", ".r".repeat(50_000)))
            .contains("nested too deeply")
    );
    // A descriptor with the syntax "editions" and no edition.
    assert!(error(Protobuf, "YghlZGl0aW9ucw==").contains("is not supported"));
    let unresolved = error(
        Protobuf,
        "import 'Cargo.toml'; message M { optional N n = 1; }",
    );
    assert!(
        unresolved.contains("the import Cargo.toml has no reference"),
        "{unresolved}"
    );
    assert!(error(Protobuf, &"message M { /* } */".repeat(10_000)).contains("nested too deeply"));
}

#[test]
fn an_any_within_itself_is_not_decoded_for_ever() {
    let schema = parse(
        Protobuf,
        "syntax = 'proto3'; import 'google/protobuf/any.proto'; message M { google.protobuf.Any a = 2; }",
    );
    let wrap = |inner: Vec<u8>, _| {
        let mut outer = b"\x0a\x14/google.protobuf.Any".to_vec();
        prost_reflect::prost::encoding::bytes::encode(2, &inner, &mut outer);
        outer
    };
    let record = [vec![0], (0..2000).fold(Vec::new(), wrap)].concat();
    assert_eq!(check(&schema, &record), Ok(()));
    let decoded = decode(&schema, &record);
    assert!(
        decoded
            .unwrap_err()
            .to_string()
            .ends_with("nested too deeply")
    );
}
