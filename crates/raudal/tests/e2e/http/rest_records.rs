//! What the REST proxy does with the bodies of requests and with the records in them.

use std::collections::HashMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::support::{Answer, Http, SERVICES, lone};

const AVRO: &str = r#"{"type": "record", "name": "R", "fields": [{"name": "l", "type": "long"},
    {"name": "d", "type": "double"}, {"name": "f", "type": "float"}, {"name": "s", "type": "string"}]}"#;
const PROTOBUF: &str =
    r#"syntax = "proto3"; message R { int64 l = 1; double d = 2; float f = 3; string s = 4; }"#;

type RawObject = HashMap<String, Box<RawValue>>;

fn media_type(format: &str) -> String {
    format!("application/vnd.kafka.{format}.v2+json")
}

async fn produce(http: &Http, format: &str, topic: &str, body: String) -> Answer {
    let http = http.with("content-type", &media_type(format));
    http.send_text("POST", &format!("/topics/{topic}"), Some(body))
        .await
}

/// The text of the first `count` values of a topic.
async fn consume(http: &Http, format: &str, topic: &str, count: usize) -> Vec<String> {
    let (http, mut values) = (http.with("accept", &media_type(format)), Vec::new());
    while values.len() < count {
        let path = format!(
            "/topics/{topic}/partitions/0/records?offset={}",
            values.len()
        );
        let answer = http.until(&path, |answer| answer.text() != "[]").await;
        let records: Vec<RawObject> =
            serde_json::from_slice(&answer.body).unwrap_or_else(|_| panic!("{}", answer.text()));
        values.extend(
            records
                .iter()
                .map(|record| record["value"].get().to_owned()),
        );
    }
    values
}

async fn v3_topics(http: &Http) -> String {
    let clusters = http.get("/v3/clusters").await.json();
    format!(
        "/v3/clusters/{}/topics",
        clusters["data"][0]["cluster_id"].as_str().expect("an id")
    )
}

/// Random values from the whole range of each type.
struct RandomScalars {
    long: i64,
    double: f64,
    float: f32,
    text: String,
    /// More digits than any binary type has, and a trailing zero.
    decimal: String,
}

impl RandomScalars {
    fn new(random: &mut StdRng) -> Self {
        let character = |_| {
            let limit = [0x30, 0x100, 0x11_0000][random.random_range(0..3)];
            char::from_u32(random.random_range(0..limit)).unwrap_or('\\')
        };
        Self {
            text: (0..12).map(character).collect(),
            long: random.random(),
            // Without one bit of the exponent, a number is finite.
            double: f64::from_bits(random.random::<u64>() & !(1 << 53)),
            float: f32::from_bits(random.random::<u32>() & !(1 << 24)),
            decimal: format!("{}.{}0", random.random::<i128>(), random.random::<u64>()),
        }
    }

    fn json(&self, format: &str) -> String {
        let Self {
            long,
            double,
            float,
            text,
            decimal,
        } = self;
        let fields = format!(
            r#""l":{long},"d":{double:e},"f":{float:e},"s":{}"#,
            json!(text)
        );
        match format {
            "binary" => json!(STANDARD.encode(text)).to_string(),
            "string" => json!(text).to_string(),
            "json" | "jsonschema" => format!(r#"{{{fields},"n":{decimal}}}"#),
            _ => format!("{{{fields}}}"),
        }
    }

    fn check(&self, format: &str, stored: &[u8], consumed: &str) {
        let sent = self.json(format);
        match format {
            "binary" | "string" => assert_eq!((stored, consumed), (self.text.as_bytes(), &*sent)),
            "json" => assert_eq!((stored, consumed), (sent.as_bytes(), &*sent)),
            "jsonschema" => assert_eq!((&stored[5..], consumed), (sent.as_bytes(), &*sent)),
            _ => {
                let (double, float) = (self.double.to_le_bytes(), self.float.to_le_bytes());
                for bytes in [&double[..], &float[..], self.text.as_bytes()] {
                    assert!(
                        stored.windows(bytes.len()).any(|part| part == bytes),
                        "{format}: {sent}"
                    );
                }
                let [sent, mut consumed] = [&*sent, consumed]
                    .map(|text| serde_json::from_str::<Value>(text).expect("JSON"));
                // Protobuf's JSON quotes integers of 64 bits.
                if let Some(long) = consumed["l"].as_str() {
                    consumed["l"] = long.parse::<i64>().expect("a long").into();
                }
                // A float halfway between two shortest texts may be printed as either.
                let digits = |json: &Value| format!("{:e}", json["f"].as_f64().expect("a number"));
                assert_eq!(digits(&consumed).parse(), Ok(self.float), "{format}");
                assert_eq!(digits(&consumed).len(), digits(&sent).len(), "{format}");
                consumed["f"] = sent["f"].clone();
                assert_eq!(consumed, sent, "{format}");
            }
        }
    }
}

#[tokio::test]
async fn every_number_and_string_is_stored_and_consumed_as_it_was_sent() {
    let (_dir, server, _console) = lone(SERVICES);
    let http = Http::named(&server, "rest_proxy");
    let topics = v3_topics(&http).await;
    let mut random = StdRng::seed_from_u64(1);
    let samples: Vec<_> = (0..300).map(|_| RandomScalars::new(&mut random)).collect();
    for (format, schema) in [
        ("binary", None),
        ("string", None),
        ("json", None),
        ("avro", Some(AVRO)),
        ("jsonschema", Some(r#"{"type": "object"}"#)),
        ("protobuf", Some(PROTOBUF)),
    ] {
        // A third each goes through version 2, a stream and a batch.
        let values: Vec<_> = samples.iter().map(|sample| sample.json(format)).collect();
        let third = |index: usize| values[index * 100..][..100].iter();
        let schema = json!(schema);
        let records: Vec<_> = third(0)
            .map(|value| format!(r#"{{"value":{value}}}"#))
            .collect();
        let body = format!(
            r#"{{"value_schema":{schema},"records":[{}]}}"#,
            records.join(",")
        );
        let answer = produce(&http, format, format, body).await;
        assert_eq!(
            answer.json()["offsets"][99]["offset"],
            99,
            "{}",
            answer.text()
        );

        let field =
            |value| format!(r#""value":{{"type":"{format}","schema":{schema},"data":{value}}}"#);
        let body: Vec<_> = third(1)
            .map(|value| format!("{{{}}}", field(value)))
            .collect();
        let path = format!("{topics}/{format}/records");
        let answer = http
            .send_text("POST", &path, Some(body.join("\n")))
            .await
            .text();
        assert_eq!(
            answer.matches(r#""error_code":200"#).count(),
            100,
            "{answer}"
        );

        let entry = |(id, value)| format!(r#"{{"id":"{id}",{}}}"#, field(value));
        let entries: Vec<_> = third(2).enumerate().map(entry).collect();
        let body = format!(r#"{{"entries":[{}]}}"#, entries.join(","));
        let answer = http
            .send_text("POST", &format!("{path}:batch"), Some(body))
            .await;
        assert_eq!(
            (answer.status, &answer.json()["failures"]),
            (207, &json!([]))
        );

        let stored = consume(&http, "binary", format, samples.len()).await;
        let consumed = consume(&http, format, format, samples.len()).await;
        for ((sample, stored), consumed) in samples.iter().zip(stored).zip(consumed) {
            let stored = STANDARD.decode(stored.trim_matches('"')).expect("Base64");
            sample.check(format, &stored, &consumed);
        }
    }
}

#[tokio::test]
async fn an_invalid_request_writes_nothing() {
    let (_dir, server, _console) = lone(SERVICES);
    let http = Http::named(&server, "rest_proxy");
    let records = format!("{}/t/records", v3_topics(&http).await);
    let avro =
        async |topic, body: Value| produce(&http, "avro", topic, body.to_string()).await.json();
    let first = avro(
        "t",
        json!({ "value_schema": "\"int\"", "records": [{ "value": 1 }] }),
    )
    .await;
    let other = avro(
        "u",
        json!({ "value_schema": "\"long\"", "records": [{ "value": 1 }] }),
    )
    .await;
    let (own_id, other_id) = (&first["value_schema_id"], &other["value_schema_id"]);

    let body = json!({ "value_schema_id": other_id, "records": [{ "value": 1 }] });
    assert_eq!(avro("t", body).await["error_code"], 42205);
    let body = json!({ "value": { "schema_id": other_id, "data": 1 } });
    assert_eq!(
        http.send("POST", &records, Some(body)).await.json()["error_code"],
        42205
    );
    let body =
        json!({ "value_schema_id": own_id, "records": [{ "value": 1 }, { "value": 1_i64 << 31 }] });
    assert_eq!(avro("t", body).await["error_code"], 42203);
    let body = json!({ "key_schema": "\"int\"", "records": [{ "key": 1 }, { "Key": 1 }] });
    assert_eq!(avro("t", body).await["error_code"], 422);
    let subjects = Http::named(&server, "schema_registry")
        .get("/subjects")
        .await;
    assert_eq!(subjects.json(), json!(["t-value", "u-value"]));
    let batch = json!({ "entries": [{ "id": "a" }, { "id": "b", "value": { "age": 25 } }] });
    for (path, body, field) in [
        (
            records.clone(),
            json!({ "records": [{ "value": 1 }] }),
            "`records`",
        ),
        (format!("{records}:batch"), batch, "`entries[1].value.age`"),
    ] {
        let answer = http.send("POST", &path, Some(body)).await;
        assert_eq!(answer.status, 422);
        assert!(answer.text().contains(field), "{}", answer.text());
    }

    let value = |data: Value| json!({ "schema_id": own_id.to_string(), "data": data });
    let batch = json!({ "entries": [{ "id": "a", "value": value("x".into()) }, { "id": "b", "value": value(2.into()) }] });
    let answer = http
        .send("POST", &format!("{records}:batch"), Some(batch))
        .await
        .json();
    assert_eq!(answer["failures"][0]["id"], "a", "{answer}");
    assert_eq!(answer["successes"][0]["offset"], 1, "{answer}");
    assert_eq!(answer["successes"][0]["value"]["schema_version"], 1);
    // The response for so many records is sent in chunks.
    let body = json!({ "records": vec![json!({ "partition": "0" }); 2500] });
    assert_eq!(avro("t", body).await["offsets"][2499]["offset"], 2501);
}

#[tokio::test]
async fn consumers_take_the_bodies_of_confluents_proxy() {
    let (_dir, server, _console) = lone(&format!("{SERVICES}\noffsets.topic.num.partitions=1"));
    let http = Http::named(&server, "rest_proxy");
    let topics = v3_topics(&http).await;
    for seconds in [4_000_000_000_u32, 4_000_000_010] {
        let settings = json!([{ "name": "message.timestamp.after.max.ms", "value": i64::MAX }]);
        http.send(
            "POST",
            &topics,
            Some(json!({ "topic_name": "t", "configs": settings })),
        )
        .await;
        let record = json!({ "timestamp": seconds, "value": { "type": "JSON", "data": seconds } });
        let answer = http
            .send("POST", &format!("{topics}/t/records"), Some(record))
            .await;
        assert_eq!(answer.json()["error_code"], 200, "{}", answer.text());
    }
    let post = async |path: &str, body| {
        http.send("POST", &format!("/consumers/g{path}"), Some(body))
            .await
    };
    let unknown = post("/instances/c/subscription", json!({ "topic_pattern": "(" })).await;
    assert_eq!(unknown.json()["error_code"], 40403);
    for (body, code) in [
        (json!({ "fetch.min.bytes": -10 }), 42204),
        (json!({ "formats": "json" }), 422),
    ] {
        assert_eq!(post("", body).await.json()["error_code"], code);
    }
    let settings = json!({ "id": "c", "name": 7, "format": "json", "auto.commit.enable": false, "responseMinBytes": "-1" });
    assert_eq!(post("", settings).await.json()["instance_id"], "c");
    let costly = post(
        "/instances/c/subscription",
        json!({ "topic_pattern": r"\w".repeat(50_000) }),
    )
    .await;
    assert_eq!(costly.status, 422);
    let partitions = json!({ "partitions": [{ "topic": "t", "partition": "0" }] });
    assert_eq!(
        post("/instances/c/assignments", partitions).await.status,
        204
    );
    for (body, offset) in [
        (
            json!({ "timestamps": [{ "topic": "t", "partition": 0, "timestamp": 4_000_000_005_u32 }] }),
            1,
        ),
        (
            json!({ "offsets": [{ "topic": "t", "partition": "0", "offset": "0" }] }),
            0,
        ),
    ] {
        assert_eq!(post("/instances/c/positions", body).await.status, 204);
        let answer = http
            .until("/consumers/g/instances/c/records", |answer| {
                answer.text() != "[]"
            })
            .await;
        assert_eq!(answer.json()[0]["offset"], offset);
    }
}
