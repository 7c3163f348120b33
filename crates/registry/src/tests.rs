mod input;

use std::collections::BTreeMap;

use proptest::prelude::*;
use security::acl::Authorizer;
use serde_json::{Value, json};

use crate::{RegistryMerge, RegistryRecord, RegistryRequest, RegistryState, decide};

/// A registry with its log.
#[derive(Default)]
struct Bench {
    state: RegistryState,
    log: Vec<RegistryRecord>,
}

impl Bench {
    /// The body of the reply to `METHOD /path?query`, or the code of the refusal.
    fn ask(&mut self, line: &str, body: Value) -> Value {
        let (method, target) = line.split_once(" /").unwrap();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let path: Vec<_> = path.split('/').filter(|it| !it.is_empty()).collect();
        let pairs = query.split('&').filter_map(|it| it.split_once('='));
        let mut call = pairs.fold(
            RegistryRequest::new(method, &path),
            |call, (name, value)| call.with(name, value),
        );
        call.body = body.to_string();
        let decision = decide(&self.state, &call, Authorizer::OPEN);
        assert!(decision.records.is_empty() || call.may_change(), "{line}");
        decision.records.into_iter().for_each(|it| self.append(it));
        match decision.reply.status {
            ..300 => decision.reply.body,
            _ => decision.reply.body["error_code"].clone(),
        }
    }

    fn get(&mut self, line: &str) -> Value {
        self.ask(line, Value::Null)
    }

    /// The id, or the code of the refusal.
    fn register(&mut self, subject: &str, body: Value) -> Value {
        let reply = self.ask(&format!("POST /subjects/{subject}/versions"), body);
        reply.get("id").unwrap_or(&reply).clone()
    }

    fn append(&mut self, record: RegistryRecord) {
        assert!(
            self.state.replay(
                record.key.as_bytes(),
                record.value.as_deref().map(str::as_bytes)
            ),
            "{record:?}"
        );
        self.log.push(record);
    }

    fn append_json(&mut self, key: &str, value: Value) {
        let (key, value) = (key.to_owned(), Some(value.to_string()));
        self.append(RegistryRecord { key, value });
    }

    /// What a new leader makes of the log after compaction, when the tombstones are gone, too.
    fn compacted(&self) -> Self {
        let last: BTreeMap<_, _> = self
            .log
            .iter()
            .enumerate()
            .map(|(at, it)| (&it.key, at))
            .collect();
        let kept = self
            .log
            .iter()
            .enumerate()
            .filter(|(at, it)| last[&it.key] == *at && it.value.is_some());
        let mut other = Self::default();
        kept.for_each(|(_, it)| other.append(it.clone()));
        other
    }
}

/// A record with these fields; those that end with `?` have a default.
fn avro(fields: &str) -> Value {
    let field = |it: &str| match it.strip_suffix('?') {
        Some(name) => json!({ "name": name, "type": "int", "default": 0 }),
        None => json!({ "name": it, "type": "int" }),
    };
    let fields: Value = fields.split_whitespace().map(field).collect();
    json!({ "schema": format!("{:#}", json!({ "type": "record", "name": "R", "fields": fields })) })
}

fn with(mut body: Value, key: &str, value: Value) -> Value {
    body[key] = value;
    body
}

#[test]
fn each_level_compares_with_its_versions_in_its_directions() {
    // The candidates: fits both; cannot read version 1; version 1 cannot read it; cannot read either; neither can read it.
    let candidates = ["k a? b? c?", "k a? b", "k b?", "k a? b? c", "a? b?"];
    for (level, taken) in [
        ("NONE", "yyyyy"),
        ("BACKWARD", "yyyny"),
        ("BACKWARD_TRANSITIVE", "ynyny"),
        ("FORWARD", "yyyyn"),
        ("FORWARD_TRANSITIVE", "yynyn"),
        ("FULL", "yyynn"),
        ("FULL_TRANSITIVE", "ynnnn"),
    ] {
        for (candidate, taken) in candidates.iter().zip(taken.chars()) {
            let mut bench = Bench::default();
            assert_eq!(
                [
                    bench.register("s", avro("k a")),
                    bench.register("s", avro("k a? b?"))
                ],
                [1, 2]
            );
            let set = bench.ask(
                "PUT /config/s",
                json!({ "compatibility": level.to_lowercase() }),
            );
            assert_eq!(set, json!({ "compatibility": level }));
            let verdict = bench.ask("POST /compatibility/subjects/s/versions", avro(candidate));
            assert_eq!(
                verdict,
                json!({ "is_compatible": taken == 'y' }),
                "{level}: {candidate}"
            );
            assert_eq!(
                bench.register("s", avro(candidate)),
                if taken == 'y' { 3 } else { 409 }
            );
        }
    }
}

#[test]
fn an_equal_schema_has_one_id_and_deletion_takes_two_steps() {
    let mut bench = Bench::default();
    assert_eq!(
        ["s", "s", "t"].map(|it| bench.register(it, avro("a"))),
        [1, 1, 1]
    );
    assert_eq!(bench.register("s", avro("a b?")), 2);
    for (line, expected) in [
        ("GET /schemas/ids/1/subjects", json!(["s", "t"])),
        ("GET /subjects?limit=-1&offset=1", json!(["t"])),
        ("GET /schemas/ids/3", json!(40403)),
        ("GET /subjects/u/versions", json!(40401)),
        ("GET /subjects/s/versions/3", json!(40402)),
        ("GET /subjects/s/versions/0", json!(42202)),
        ("GET /config/s", json!(40408)),
        (
            "GET /config/s?defaultToGlobal=True",
            json!({ "compatibilityLevel": "BACKWARD" }),
        ),
        ("GET /mode/s", json!(40409)),
        ("GET /dek-registry", json!(404)),
        ("DELETE /subjects/s/versions/2?permanent=true", json!(40407)),
        ("DELETE /subjects/s/versions/latest", json!(2)),
        ("DELETE /subjects/s/versions/2", json!(40406)),
        ("GET /subjects/s/versions?deleted=true", json!([1, 2])),
        (
            "GET /schemas/ids/2/versions?deleted=true",
            json!([{ "subject": "s", "version": 2 }]),
        ),
        ("DELETE /subjects/s?permanent=true", json!(40405)),
        ("DELETE /subjects/s", json!([1])),
        ("DELETE /subjects/s", json!(40404)),
        ("GET /subjects", json!(["t"])),
        ("DELETE /subjects/s?permanent=true", json!([1, 2])),
        ("GET /schemas/ids/2", json!(40403)),
    ] {
        assert_eq!(bench.get(line), expected, "{line}");
    }
    assert!(bench.get("GET /schemas/ids/1").get("schemaType").is_none());
    assert_eq!(
        bench.compacted().register("s", avro("c")),
        3,
        "2 is never given again"
    );
}

#[test]
fn records_are_those_of_other_registries_in_both_directions() {
    let mut bench = Bench::default();
    bench.register(":.eu:s", json!({ "schema": "{\"type\": \"string\"}" }));
    bench.ask("PUT /config", json!({ "compatibility": "FULL" }));
    bench.get("DELETE /subjects/:.eu:s");
    let written: Vec<_> = bench
        .log
        .iter()
        .map(|it| format!("{} {}", it.key, it.value.as_ref().unwrap()))
        .collect();
    let expected = [
        r#"{"keytype":"CONTEXT","tenant":"default","context":".eu","magic":0} {"tenant":"default","context":".eu"}"#,
        r#"{"keytype":"SCHEMA","subject":":.eu:s","version":1,"magic":1} {"subject":":.eu:s","version":1,"id":1,"schema":"\"string\"","deleted":false}"#,
        r#"{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}"#,
        r#"{"keytype":"DELETE_SUBJECT","subject":":.eu:s","magic":0} {"subject":":.eu:s","version":1}"#,
    ];
    assert_eq!(written, expected);
    let theirs = "syntax = \"proto3\";\n\nmessage M {\n  N n = 1;\n\n  message N {}\n}\n";
    let value = json!({ "subject": "p", "version": 4, "id": 70, "schemaType": "PROTOBUF", "schema": theirs, "ts": 1, "md5": null });
    bench.append_json(
        r#"{"magic":0,"version":4,"subject":"p","keytype":"SCHEMA"}"#,
        value,
    );
    assert!(
        !bench.state.replay(br#"{"keytype":"KEK"}"#, None) && !bench.state.replay(b"\xff", None)
    );
    let same = json!({ "schemaType": "PROTOBUF", "schema": theirs.replace('\n', " "), "references": null });
    assert_eq!(
        [bench.register("p", same), bench.register("q", avro("a"))],
        [70, 71]
    );
}

#[test]
fn contexts_have_ids_of_their_own_and_a_guid_is_the_same_in_all() {
    let mut bench = Bench::default();
    let ids = [("s", "a"), (":.eu:s", "b"), (":.eu:t", "a")]
        .map(|(name, it)| bench.register(name, avro(it)));
    assert_eq!(ids, [1, 1, 2]);
    assert_eq!(bench.get("GET /contexts"), json!([".", ".eu"]));
    let caller = security::acl::AuthorizationContext {
        acls: &security::acl::AclSet::default(),
        policy: &security::acl::AuthorizerConfig::default(),
        principal: &security::Principal::user("ana"),
        host: [127, 0, 0, 1].into(),
    };
    let hidden = decide(
        &bench.state,
        &RegistryRequest::new("GET", &["contexts"]),
        Authorizer::of(caller),
    )
    .reply
    .body;
    assert_eq!(hidden, json!(["."]));
    assert_eq!(
        bench.get("GET /contexts/.eu/subjects"),
        json!([":.eu:s", ":.eu:t"])
    );
    assert_eq!(bench.get("GET /schemas/ids/2"), 40403);
    let found = bench.get("GET /schemas/ids/2?subject=t");
    let ids = bench.get(&format!(
        "GET /schemas/guids/{}/ids",
        found["guid"].as_str().unwrap()
    ));
    assert_eq!(
        ids,
        json!([{ "context": ".", "id": 1 }, { "context": ".eu", "id": 2 }])
    );
    assert_eq!(bench.get("DELETE /contexts/.eu"), 42211);
}

#[test]
fn what_is_referred_to_stays_and_a_circle_is_refused() {
    let mut bench = Bench::default();
    let referring = |subject: &str| {
        let references = json!([{ "name": subject, "subject": subject, "version": -1 }]);
        json!({ "schemaType": "JSON", "schema": json!({ "$ref": subject }).to_string(), "references": references })
    };
    assert_eq!(bench.register("b", referring("a")), 42201);
    assert_eq!(
        bench.register("a", json!({ "schemaType": "JSON", "schema": "{}" })),
        1
    );
    assert_eq!(bench.register("b", referring("a")), 2);
    assert_eq!(
        bench.get("GET /subjects/a/versions/1/referencedby"),
        json!([2])
    );
    assert_eq!(bench.get("DELETE /subjects/a"), 42206);
    let mut circle = with(with(referring("z"), "subject", json!("z")), "id", json!(9));
    (circle["version"], circle["references"][0]["version"]) = (json!(1), json!(1));
    bench.append_json(
        r#"{"keytype":"SCHEMA","subject":"z","version":1,"magic":1}"#,
        circle,
    );
    assert_eq!(bench.register("c", referring("z")), 42201);
    let chain = (0..60).map(|at| {
        bench.register(
            &format!("b{}", "x".repeat(at + 1)),
            referring(&format!("b{}", "x".repeat(at))),
        )
    });
    assert_eq!(chain.take_while(|it| *it != 42201).count(), 49);
}

#[test]
fn an_import_keeps_ids_and_read_only_takes_nothing_new() {
    let mut bench = Bench::default();
    let numbered = |fields, id| with(with(avro(fields), "id", json!(id)), "version", json!(5));
    assert_eq!(bench.register("s", numbered("a", 40)), 42205);
    bench.ask("PUT /mode", json!({ "mode": "IMPORT" }));
    assert_eq!(
        [
            bench.register("s", numbered("a", 40)),
            bench.register("t", numbered("b", 40))
        ],
        [40, 42205]
    );
    bench.ask("PUT /mode", json!({ "mode": "READONLY" }));
    assert_eq!(
        [
            bench.register("s", avro("a")),
            bench.register("s", avro("a b?"))
        ],
        [40, 42205]
    );
    assert_eq!(bench.ask("PUT /mode", json!({ "mode": "IMPORT" })), 42205);
    bench.get("DELETE /mode");
    assert_eq!(bench.register("s", avro("a b?")), 41);
    assert_eq!(bench.get("GET /subjects/s/versions"), json!([5, 6]));
}

#[test]
fn metadata_is_inherited_and_separates_groups_of_versions() {
    let mut bench = Bench::default();
    let major = |body, number: &str| {
        with(
            body,
            "metadata",
            json!({ "properties": { "major": number } }),
        )
    };
    bench.ask(
        "PUT /config/s",
        json!({ "compatibilityGroup": "major", "normalize": true }),
    );
    assert_eq!(
        [major(avro("a"), "1"), avro("a b?"), avro("a b?"), avro("c")]
            .map(|it| bench.register("s", it)),
        [1, 2, 2, 409]
    );
    assert_eq!(bench.register("s", major(avro("c"), "2")), 3);
    assert_eq!(
        bench.get("GET /subjects/s/metadata?key=major&value=1")["version"],
        2
    );
    let rules = json!({ "domainRules": [{ "name": "r", "type": "CEL", "mode": "UPGRADE" }] });
    assert_eq!(
        bench.register("s", with(avro("c"), "ruleSet", rules)),
        42210
    );
}

#[test]
fn records_of_a_topic_are_validated_by_its_alias() {
    let mut bench = Bench::default();
    bench.register("common", avro("a"));
    bench.ask("PUT /config/t-value", json!({ "alias": "common" }));
    assert_eq!(bench.register("t-value", avro("a")), 1);
    assert_eq!(
        bench.get("GET /v1/bundles/1")["subjects"],
        json!(["common", "t-value"])
    );
}

#[test]
fn a_strong_association_owns_its_subject() {
    let mut bench = Bench::default();
    let parts = json!([{ "associationType": "key", "schema": avro("k") }, { "schema": avro("v") }]);
    let wanted = json!({ "resourceName": "t", "resourceNamespace": "c", "resourceId": "1", "associations": parts });
    assert_eq!(
        bench.ask("POST /associations", wanted.clone()),
        bench.ask("POST /associations", wanted)
    );
    assert_eq!(
        bench.get("GET /associations/resources/-/t?associationType=value")[0]["subject"],
        ":.c:t-value"
    );
    assert_eq!(bench.get("GET /subjects/:.c:t-value/versions/1")["id"], 2);
    assert_eq!(bench.register(":.c:t-value", avro("v w?")), 40908);
    assert_eq!(bench.get("DELETE /subjects/:.c:t-key"), 40904);
    bench.get("DELETE /associations/resources/1?cascadeLifecycle=true");
    assert_eq!(bench.get("GET /subjects?deleted=true"), json!([]));
}

#[test]
fn one_request_does_not_give_a_subject_two_first_versions() {
    let mut bench = Bench::default();
    let part = |kind, field| json!({ "associationType": kind, "subject": "s", "lifecycle": "STRONG", "schema": avro(field) });
    let parts = [part("key", "k"), part("value", "v")];
    let wanted = json!({ "resourceName": "t", "resourceNamespace": "c", "resourceId": "1", "associations": parts });
    assert!(bench.ask("POST /associations", wanted).is_number());
    assert_eq!(bench.log.len(), 0);
}

#[test]
fn a_megabyte_is_refused_and_ten_thousand_subjects_are_listed() {
    let mut bench = Bench::default();
    for size in [1_000_000, 999_900] {
        let schema = json!({ "type": "int", "doc": "x".repeat(size) }).to_string();
        assert_eq!(bench.register("s", json!({ "schema": schema })), 42209);
    }
    for at in 0..10_000 {
        assert_eq!(
            bench.register(&format!("s{at}"), json!({ "schema": "\"int\"" })),
            1
        );
    }
    assert_eq!(bench.get("GET /subjects").as_array().unwrap().len(), 10_000);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn compaction_changes_no_answer_and_no_id_gets_a_second_schema(steps in prop::collection::vec((0..7, 0..2_usize, 1..4), 0..40)) {
        let (mut bench, mut given) = (Bench::default(), BTreeMap::new());
        for (step, subject, number) in steps {
            let subject = ["s", "t"][subject];
            match step {
                0 | 1 => {
                    let id = bench.register(subject, avro(&format!("f{number}?"))).to_string();
                    prop_assert_eq!(*given.entry(id).or_insert(number), number);
                }
                2 | 3 => drop(bench.get(&format!("DELETE /subjects/{subject}/versions/{number}?permanent={}", step == 3))),
                4 | 5 => drop(bench.get(&format!("DELETE /subjects/{subject}?permanent={}", step == 5))),
                _ => {
                    let (mut other, all) = (bench.compacted(), "GET /schemas?deleted=true");
                    prop_assert_eq!(other.get(all), bench.get(all));
                    bench = other;
                }
            }
        }
    }
}

/// Appends what the target lacks, and checks that a second merge finds nothing to write.
fn merge(source: &Bench, target: &mut Bench) -> RegistryMerge {
    let merge = RegistryMerge::new(&source.state, &target.state);
    for record in &merge.records {
        target.append(record.clone());
    }
    assert_eq!(RegistryMerge::new(&source.state, &target.state).records, []);
    merge
}

#[test]
fn a_merge_keeps_ids_versions_and_contexts_and_works_in_both_directions() {
    let (mut source, mut target) = (Bench::default(), Bench::default());
    source.register("t-value", avro("a"));
    source.register("t-value", avro("a b?"));
    source.register("u-value", avro("a"));
    source.register(":.sales:t-value", avro("c"));
    source.get("DELETE /subjects/t-value/versions/1");
    source.ask("PUT /config/t-value", json!({ "compatibility": "NONE" }));
    source.ask("PUT /config", json!({ "compatibility": "FULL" }));
    assert_eq!(merge(&source, &mut target).missing_count, 4);
    for line in [
        "GET /schemas?subjectPrefix=:*:&deleted=true",
        "GET /schemas/ids/1/versions",
        "GET /subjects/t-value/versions",
        "GET /contexts",
        "GET /config/t-value",
    ] {
        assert_eq!(target.compacted().get(line), source.get(line), "{line}");
    }
    assert_eq!(target.get("GET /config")["compatibilityLevel"], "BACKWARD");

    // After a failover the target continues the IDs, and the failback brings only the new schema.
    assert_eq!(target.register("t-value", avro("d")), 3);
    assert_eq!(merge(&target, &mut source).records.len(), 1);
    assert_eq!(source.register("t-value", avro("d")), 3);
    assert_eq!(merge(&source, &mut target).missing_count, 0);
}

#[test]
fn a_merge_leaves_out_conflicting_subjects_and_those_that_reference_them() {
    let (mut source, mut target) = (Bench::default(), Bench::default());
    let referencing = |name: &str, subject: &str, referred: &str| {
        let fields = [json!({ "name": "f", "type": referred })];
        json!({
            "schema": json!({ "type": "record", "name": name, "fields": fields }).to_string(),
            "references": [{ "name": referred, "subject": subject, "version": 1 }],
        })
    };
    source.register("same-id", avro("a"));
    source.register("same-id", avro("a b?"));
    source.register("same-version", avro("c"));
    source.register("direct", referencing("D", "same-id", "R"));
    source.register("chained", referencing("C", "direct", "D"));
    assert_eq!(source.register("free", avro("e")), 6);
    target.register("same-version", avro("own"));
    let own = target.get("GET /subjects/same-version/versions/1");

    let merged = merge(&source, &mut target);
    let conflicts = json!({
        "chained": "version 1 references direct",
        "direct": "version 1 references same-id",
        "same-id": "ID 1 is a different schema in the target (version 1 of same-version)",
        "same-version": "version 1 has ID 3 in the source and ID 1 in the target",
    });
    assert_eq!(json!(merged.conflicts), conflicts);
    let mut target = target.compacted();
    assert_eq!(target.get("GET /subjects"), json!(["free", "same-version"]));
    assert_eq!(target.get("GET /subjects/same-version/versions/1"), own);
}

#[test]
fn a_merge_copies_the_configs_of_subjects_without_versions_unless_they_mean_something_else() {
    let (mut source, mut target) = (Bench::default(), Bench::default());
    source.register("colliding", avro("a"));
    source.register("orders", avro("b"));
    target.register("taken", avro("own"));
    for (name, alias) in [
        ("sales", "orders"),
        ("taken", "orders"),
        ("misled", "colliding"),
    ] {
        source.ask(&format!("PUT /config/{name}"), json!({ "alias": alias }));
    }
    source.ask("PUT /config/planned", json!({ "compatibility": "FULL" }));
    let own = target.get("GET /subjects/taken/versions/1");

    let conflicts = merge(&source, &mut target).conflicts;
    let names = Vec::from_iter(conflicts.into_keys());
    assert_eq!(names, ["colliding", "misled", "taken"]);
    for line in ["GET /subjects/sales/versions/1", "GET /config/planned"] {
        assert_eq!(target.get(line), source.get(line), "{line}");
    }
    assert_eq!(target.get("GET /subjects/taken/versions/1"), own);
}

#[test]
fn patterns_that_cannot_be_checked_are_rejected_or_reported() {
    let json_schema = |pattern: &str| json!({ "schemaType": "JSON", "schema": json!({ "pattern": pattern }).to_string() });
    let xml_schema = |pattern: &str| {
        let schema = format!(
            "<schema xmlns='http://www.w3.org/2001/XMLSchema'><simpleType name='t'><restriction base='string'>\
             <pattern value='{pattern}'/></restriction></simpleType></schema>"
        );
        json!({ "schemaType": "XML", "schema": schema })
    };
    let formats: [&dyn Fn(&str) -> Value; 2] = [&json_schema, &xml_schema];
    for schema in formats {
        let mut bench = Bench::default();
        assert_eq!(bench.register("s", schema("(")), 42201);
        assert_eq!(
            bench.ask("POST /compatibility/subjects/s/versions", schema("(")),
            42201
        );
        for path in ["compatibility/subjects/s/versions", "subjects/s/versions"] {
            let reply = bench.ask(&format!("POST /{path}?warnings=true"), schema("(?=a)"));
            let warning =
                "records are not checked against the pattern `(?=a)`: look-around is not supported";
            assert_eq!(reply["warnings"], json!([warning]));
            let reply = bench.ask(&format!("POST /{path}"), schema("(?=a)"));
            assert_eq!(reply.get("warnings"), None);
        }

        // A version that is stored already is served, found again and followed by others.
        let mut imported = schema("(");
        imported["id"] = json!(7);
        bench.ask("PUT /mode/old", json!({ "mode": "IMPORT" }));
        assert_eq!(bench.register("old", imported), 7);
        bench.ask("PUT /mode/old", json!({ "mode": "READWRITE" }));
        let mut bench = bench.compacted();
        assert_eq!(bench.register("old", schema("(")), 7);
        let verdict = bench.ask("POST /compatibility/subjects/old/versions", schema("("));
        assert_eq!(verdict["is_compatible"], true);
        let verdict = bench.ask("POST /compatibility/subjects/old/versions", schema("a"));
        assert!(verdict["is_compatible"].is_boolean(), "{verdict}");
    }
}
