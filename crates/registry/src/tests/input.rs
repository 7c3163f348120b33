//! What bodies may contain, what comes out of the registry again, and what one caller may cost.

use proptest::prelude::*;
use security::Principal;
use security::acl::{
    Acl, AclSet, AuthorizationContext, Authorizer, AuthorizerConfig, Host, Operation, PatternKind,
    Permission, ResourceKind,
};
use serde_json::{Value, json};

use super::{Bench, avro, with};
use crate::{RegistryRequest, decide};

const FORMATS: [&str; 4] = ["AVRO", "JSON", "PROTOBUF", "XML"];

/// A schema with a number and a string, which needs no escapes. The string must not be `fieldD`, the default
/// `json_name`, which is not printed.
fn schema(format: &str, number: &str, string: &str) -> Value {
    let text = match format {
        "AVRO" => format!(
            r#"{{"type":"record","name":"R","fields":[{{"z":[{number}],"name":"f","type":"double","default":{number},"doc":"{string}"}}]}}"#
        ),
        "JSON" => format!(r#"{{"title":"{string}","maximum":{number},"enum":[{number}]}}"#),
        "PROTOBUF" => format!(
            r#"import "google/protobuf/descriptor.proto"; extend google.protobuf.FieldOptions {{ optional float f = 5000; }}
            message M {{ optional double field_d = 1 [default = {number}, (f) = {number}, json_name = "{string}"]; }}"#
        ),
        _ => format!(
            r#"<schema xmlns="http://www.w3.org/2001/XMLSchema" version="{string}" id="n{number}">
            <element name="e" type="double" default="{number}"/></schema>"#
        ),
    };
    json!({ "schemaType": format, "schema": text })
}

/// The status of a call by a user who has all permissions on the topics that begin with the user's name.
fn status_for(bench: &mut Bench, user: &str, method: &str, path: &str, body: &str) -> u16 {
    let (mut acls, principal) = (AclSet::default(), Principal::user(user));
    if user != "guest" {
        acls.insert(Acl {
            resource: ResourceKind::Topic,
            pattern: PatternKind::Prefixed,
            name: user.into(),
            principal: principal.clone(),
            host: Host::any(),
            operation: Operation::All,
            permission: Permission::Allow,
        });
    }
    let policy = AuthorizerConfig::default();
    let authorizer = Authorizer::of(AuthorizationContext {
        acls: &acls,
        policy: &policy,
        principal: &principal,
        host: [127, 0, 0, 1].into(),
    });
    let mut call = RegistryRequest::new(method, &path.split('/').collect::<Vec<_>>());
    call.body = body.to_owned();
    let decision = decide(&bench.state, &call, authorizer);
    decision
        .records
        .into_iter()
        .for_each(|record| bench.append(record));
    decision.reply.status
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    fn numbers_and_strings_come_out_as_they_went_in(
        number in r"449\.49106478873813|25000000000000000001|19\.90|-?(0|[1-9][0-9]{0,24})(\.[0-9]{1,24})?([eE][+-]?[0-9]{1,2})?",
        string in "[a-z0-9 ./*#ñ😀]{1,12}",
        is_normalised: bool,
    ) {
        for format in FORMATS {
            // A `default` of Protobuf has no integers beyond 64 bits.
            let is_large = !number.contains(['.', 'e', 'E']) && number.parse::<i64>().is_err();
            let number = if format == "PROTOBUF" && is_large { format!("{number}.0") } else { number.clone() };
            let (mut bench, body) = (Bench::default(), schema(format, &number, &string));
            let registered = bench.ask(&format!("POST /subjects/s/versions?normalize={is_normalised}"), body.clone());
            prop_assert_eq!(&registered["id"], 1, "{}: {}", body, registered);
            let mut bench = bench.compacted();
            let text = bench.get("GET /schemas/ids/1/schema");
            let words = text.as_str().unwrap().split([':', ',', '[', ']', '}', ' ', '"', 'n']);
            prop_assert!(words.filter(|word| *word == number).count() >= 2, "{}", text);
            prop_assert!(text.as_str().unwrap().contains(&format!("\"{string}\"")), "{}", text);
            prop_assert_eq!(&bench.ask(&format!("POST /subjects/s?normalize={is_normalised}"), body)["id"], 1);
        }
    }
}

#[test]
fn a_schema_that_0_2_0_has_rounded_is_found_by_its_file() {
    let stored_by_0_2 = |format, text: &str| {
        let mut bench = Bench::default();
        let value =
            json!({ "subject": "s", "version": 3, "id": 7, "schemaType": format, "schema": text });
        bench.append_json(r#"{"keytype":"SCHEMA","subject":"s","version":3}"#, value);
        bench
    };
    for (written, stored) in [
        ("19.90", "19.9"),
        ("449.49106478873813", "449.4910647887382"),
        ("25000000000000000001", "2.5e+19"),
    ] {
        for format in ["AVRO", "JSON"] {
            let text = schema(format, stored, "a");
            let mut bench = stored_by_0_2(format, text["schema"].as_str().unwrap());
            let file = schema(format, written, "a");
            assert_eq!(
                bench.ask("POST /subjects/s", file.clone())["version"],
                3,
                "{file}"
            );
            assert_eq!(bench.register("s", file), 7);
            assert_eq!(
                bench.ask("POST /subjects/s", schema(format, "19.91", "a")),
                40403
            );
        }
    }
    let normalised = "syntax = \"proto2\";\noption java_package = \"a\";\noption go_package = \"b\";\n\nmessage M {\n  optional double d = 1 [default = 19.9];\n}\n";
    let file = json!({ "schemaType": "PROTOBUF", "schema": normalised.replace("19.9", "19.90") });
    let found =
        stored_by_0_2("PROTOBUF", normalised).ask("POST /subjects/s/versions?normalize=true", file);
    assert_eq!(found["id"], 7);
}

#[test]
fn a_changed_number_is_a_new_version_unless_a_serializer_has_respelled_it() {
    for (format, first, second, id) in [
        ("JSON", "19.9", "19.90", 2),
        ("JSON", "449.4910647887382", "449.49106478873813", 2),
        ("AVRO", "449.4910647887382", "449.49106478873813", 2),
        ("AVRO", "25000000000000000001", "25000000000000000002", 2),
        ("AVRO", "19.90", "19.9", 1),
        ("PROTOBUF", "19.90", "19.9", 1),
    ] {
        let mut bench = Bench::default();
        bench.ask("PUT /config", json!({ "compatibility": "NONE" }));
        bench.register("s", schema(format, first, "a"));
        assert_eq!(
            bench.compacted().register("s", schema(format, second, "a")),
            id,
            "{format} {second}"
        );
    }
}

#[test]
fn scalars_are_taken_with_and_without_quotes() {
    let mut bench = Bench::default();
    assert_eq!(
        bench.ask("PUT /config/s", json!({ "normalize": "True" })),
        json!({ "normalize": true })
    );
    assert_eq!(
        bench.ask("PUT /config/s", json!({ "normalize": "yes" })),
        422
    );
    bench.ask("PUT /mode/s", json!({ "mode": "IMPORT" }));
    assert_eq!(
        bench.register(
            "s",
            with(with(avro("a"), "id", json!("5")), "version", json!("2"))
        ),
        5
    );
    let body = json!({
        "schema": "\"R\"",
        "id": "",
        "references": [{ "name": "R", "subject": "s", "version": "2" }],
        "metadata": { "properties": { "major": 1.5, "public": true } },
        "ruleSet": { "domainRules": [{ "name": "r", "type": "CEL", "disabled": "true" }] },
    });
    let version = bench.ask("POST /subjects/t/versions", body);
    assert_eq!(version["references"][0]["version"], 2);
    assert_eq!(
        version["metadata"]["properties"],
        json!({ "major": "1.5", "public": "true" })
    );
    assert_eq!(version["ruleSet"]["domainRules"][0]["disabled"], true);
    let part = json!({ "schema": avro("b"), "frozen": "false", "normalize": "true" });
    let body = json!({ "resourceName": "u", "resourceNamespace": "n", "resourceId": 1, "associations": [part] });
    assert_eq!(
        bench.ask("POST /associations", body)["associations"][0]["frozen"],
        false
    );
}

#[test]
fn rights_and_limits_are_checked_before_a_tree_is_built() {
    let mut bench = Bench::default();
    bench.register("s", avro("a"));
    for line in [
        "POST subjects/s",
        "POST subjects/s/versions",
        "POST compatibility/subjects/s/versions",
        "POST associations",
        "PUT associations/resources/1",
        "PUT config/s",
        "PUT mode/s",
    ] {
        let (method, path) = line.split_once(' ').unwrap();
        assert_eq!(
            status_for(&mut bench, "guest", method, path, "{"),
            403,
            "{line}"
        );
    }
    let zeros = json!(vec![0; 20_000]);
    assert_eq!(
        bench.register("s", with(avro("a"), "more", zeros.clone())),
        422
    );
    let dense = json!({ "schemaType": "JSON", "schema": json!({ "default": zeros }).to_string() });
    assert_eq!(bench.register("t", dense), 42201);
    // The second is a descriptor with 42,000 empty messages.
    for text in [";".repeat(41_000), "IgAiACIA".repeat(14_000)] {
        let body = json!({ "schemaType": "PROTOBUF", "schema": text });
        let reply = bench.ask("POST /compatibility/subjects/t/versions?verbose=true", body);
        assert!(
            reply["messages"][0]
                .as_str()
                .unwrap()
                .contains("declarations and options")
        );
    }
}

#[test]
fn a_stored_schema_above_the_limits_is_found_but_gets_no_successor_like_it() {
    let dense = |count: usize| json!({ "schemaType": "JSON", "schema": json!({ "default": vec![0; count] }).to_string() });
    let mut bench = Bench::default();
    let mut value = dense(20_000);
    (value["subject"], value["version"], value["id"]) = (json!("s"), json!(1), json!(7));
    bench.append_json(r#"{"keytype":"SCHEMA","subject":"s","version":1}"#, value);
    assert_eq!(bench.ask("POST /subjects/s", dense(20_000))["id"], 7);
    assert_eq!(bench.register("s", dense(20_000)), 7);
    let check = "POST /compatibility/subjects/s/versions";
    assert_eq!(bench.ask(check, dense(20_000))["is_compatible"], true);
    assert_eq!(bench.ask(check, dense(20_001)), 42201);
    assert_eq!(bench.register("s", dense(20_001)), 42201);
    assert_eq!(bench.register("t", dense(20_000)), 42201);
    // A lookup does not parse a schema that is much larger than the stored ones.
    assert_eq!(bench.ask("POST /subjects/s", dense(30_000)), 42201);
}

#[test]
fn a_principal_fills_only_its_own_quota() {
    let (mut bench, small) = (Bench::default(), avro("a").to_string());
    assert_eq!(
        status_for(&mut bench, "ana", "POST", "subjects/ana/versions", &small),
        200
    );
    let used = bench.state.usage.bytes_of("User:ana");
    assert!(used > 0 && used == bench.compacted().state.usage.bytes_of("User:ana"));
    // Parsing 64 MiB would make the test slow.
    let (key, value) = (b"large", br#"{"principal":"User:ana"}"#);
    bench.state.usage.replay(key, Some(value), 0, 64 << 20);
    for (user, method, path, body, status) in [
        ("ana", "POST", "subjects/ana/versions", &*small, 200),
        ("ana", "POST", "subjects/:.other:ana2/versions", &small, 422),
        ("ana", "PUT", "config/ana", r#"{"alias":"a"}"#, 422),
        ("bo", "POST", "subjects/bo/versions", &small, 200),
        ("ana", "DELETE", "subjects/ana/versions/1", "", 200),
    ] {
        assert_eq!(
            status_for(&mut bench, user, method, path, body),
            status,
            "{method} {path}"
        );
    }
    assert_eq!(bench.state.usage.bytes_of("User:ana"), used + (64 << 20));
    bench.state.usage.replay(key, None, 64 << 20, 0);
    bench.get("DELETE /subjects/ana?permanent=true");
    assert_eq!(bench.state.usage.bytes_of("User:ana"), 0);
}
