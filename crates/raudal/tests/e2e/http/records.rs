//! Records are found, paged, followed, downloaded and written.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use client::admin::TieredOffsetSpec;
use client::producer::{Compression, Record, RecordHeader};
use client::{Address, Client, Config, Producer, ProducerConfig};
use serde_json::{Value, json};
use testkit::{eventually_async, ok_if};

use super::support::lone;
use crate::support::{Server, TIMEOUT};

const BEGIN_MS: i64 = 1_700_000_000_000;

pub(super) async fn client(server: &Server) -> Client {
    let config = Config::new(vec![Address::new("localhost", server.port())]);
    Client::connect(config).await.expect("connected")
}

/// Writes `v0`, `v1`, … a millisecond apart, unevenly over three partitions, in small compressed batches.
async fn fill(server: &Server, topic: &str, count: i64) {
    let config = ProducerConfig {
        compression: Compression::Lz4,
        batch_bytes: 400,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client(server).await, config).expect("valid");
    let mut deliveries = Vec::new();
    for n in 0..count {
        let record = Record {
            topic: topic.into(),
            partition: Some((n % 7 % 3).try_into().expect("small")),
            key: Some(format!("k{}", n % 10).into()),
            value: Some(format!("v{n}").into()),
            headers: vec![RecordHeader::new(
                "hundred",
                Some(format!("h{}", n / 100).into()),
            )],
            timestamp_ms: Some(BEGIN_MS + n),
        };
        deliveries.push(producer.send(&record).await.expect("queued"));
    }
    for delivery in deliveries {
        delivery.wait().await.expect("written");
    }
}

fn values(numbers: impl IntoIterator<Item = i64>) -> Vec<String> {
    numbers.into_iter().map(|n| format!("v{n}")).collect()
}

#[tokio::test]
async fn pages_go_both_ways_by_time_and_find_what_is_asked_for() {
    let (_dir, server, http) = lone("");
    http.topic("t", 4, json!({ "retention.ms": "-1" })).await;
    let empty = http.search("t", "").await;
    assert_eq!(
        empty.end,
        json!({ "reason": "end", "next": null, "previous": null })
    );
    fill(&server, "t", 600).await;

    let first = http.search("t", "").await;
    assert_eq!(first.values(), values((550..600).rev()));
    assert_eq!(
        (&first.end["reason"], first.token("previous")),
        (&json!("limit"), None)
    );
    let second = http
        .search("t", &format!("from={}", first.token("next").expect("more")))
        .await;
    assert_eq!(second.values(), values((500..550).rev()));
    let back = format!("from={}", second.token("previous").expect("newer ones"));
    assert_eq!(http.search("t", &back).await.values(), values(550..600));
    assert_eq!(
        http.all_pages("t", "earliest", "limit=97").await,
        values(0..600)
    );
    assert_eq!(
        http.all_pages("t", "newest", "limit=97").await,
        values((0..600).rev())
    );

    let (at, until) = (BEGIN_MS + 300, BEGIN_MS + 304);
    for (query, wanted) in [
        (format!("from=@{at}&until={until}"), values(300..305)),
        (format!("until={until}&limit=2"), values([304, 303])),
        (
            "from=offset:2&partition=1,3&limit=3".to_owned(),
            values([8, 11, 15]),
        ),
        ("from=offset:9999".to_owned(), values([])),
        ("text=V59&limit=3".to_owned(), values([599, 598, 597])),
        (
            "key=k7&header=hundred%3Dh1&header=hundred&limit=2".to_owned(),
            values([197, 187]),
        ),
    ] {
        assert_eq!(http.search("t", &query).await.values(), wanted, "{query}");
    }

    let stopped = http.search("t", "text=nothing&scan=100").await;
    assert_eq!(stopped.end["reason"], "scanLimit");
    let count = |name: &str| stopped.progress[name].as_i64().expect("a number");
    assert!(count("scanned") >= 100 && count("scanned") + count("remaining") == 600);
    let mut found = http.all_pages("t", "newest", "key=k3&scan=100").await;
    found.sort_by_key(|text| (text.len(), text.clone()));
    assert_eq!(found, values((3..600).step_by(10)));

    http.topic("other", 4, json!({})).await;
    for (status, query) in [
        (400, format!("other/records?{back}")),
        (400, "t/records?from=yesterday".to_owned()),
        (400, "t/records?limit=1001".to_owned()),
        (400, "t/records?txet=a".to_owned()),
        (404, "t/records?partition=4".to_owned()),
        (404, "none/records".to_owned()),
    ] {
        http.expect(status, &format!("GET /topics/{query}"), Value::Null)
            .await;
    }
}

#[tokio::test]
async fn a_compacted_log_is_read_across_its_gaps() {
    let (_dir, _server, http) = lone("log.cleaner.backoff.ms=50");
    let configs = json!({
        "cleanup.policy": "compact", "segment.ms": "1", "flush.messages": "1", "min.cleanable.dirty.ratio": "0",
    });
    http.topic("t", 1, configs).await;
    for (key, repeat) in [("a", 1), ("b", 3000), ("c", 1), ("d", 3000)] {
        http.produce("t", json!({ "key": key, "value": key, "repeat": repeat }))
            .await;
    }
    let compacted = async {
        // Each of these records closes the segment before it.
        while http.get("/api/v1/topics/t/records/0/6000").await.status != 404 {
            http.produce("t", json!({ "key": "z", "value": "z" })).await;
        }
    };
    tokio::time::timeout(TIMEOUT, compacted)
        .await
        .expect("compacted");
    for limit in ["limit=1", "limit=50"] {
        let mut forward = http.all_pages("t", "earliest", limit).await;
        let mut backward = http.all_pages("t", "newest", limit).await;
        forward.retain(|it| it != "z");
        backward.retain(|it| it != "z");
        assert_eq!(
            (forward.concat(), backward.concat()),
            ("abcd".into(), "dcba".into())
        );
    }
    let in_gap = http.search("t", "from=offset:5&limit=1").await;
    assert_eq!(in_gap.records[0]["offset"], 3000);
}

#[tokio::test]
async fn a_value_of_ten_megabytes_is_cut_in_lists_and_whole_on_its_own() {
    let (_dir, _server, http) = lone("");
    http.topic("t", 2, json!({ "max.message.bytes": "12000000" }))
        .await;
    let large = format!("{}needle", "x".repeat(10_000_000));
    let key = [0xff, 0, 1];
    let headers = json!([{ "name": "n" }, { "name": "e", "value": "" }]);
    let record = json!({ "key": { "base64": STANDARD.encode(key) }, "value": large, "headers": headers, "partition": 1 });
    http.produce("t", json!({ "partition": 0, "value": "small" }))
        .await;
    http.produce("t", record).await;
    let last = http
        .produce("t", json!({ "partition": 1, "repeat": 2 }))
        .await;
    assert_eq!((&last["offset"], &last["count"]), (&json!(2), &json!(2)));

    let page = http.search("t", "").await;
    assert_eq!(page.records.len(), 4);
    let cut = &page.records[2];
    assert_eq!(
        (&cut["key"]["kind"], &cut["key"]["text"]),
        (&json!("binary"), &json!("ff0001"))
    );
    assert_eq!(
        (&cut["value"]["isCut"], &cut["value"]["sizeBytes"]),
        (&json!(true), &json!(large.len()))
    );
    assert_eq!(page.values()[2].len(), 4096);
    assert_eq!(
        (
            &cut["headers"][0]["value"],
            &cut["headers"][1]["value"]["text"]
        ),
        (&Value::Null, &json!(""))
    );

    let whole = http
        .expect(200, "GET /topics/t/records/1/0", Value::Null)
        .await;
    assert!(whole["value"]["text"] == *large && whole["value"]["isCut"] == false);
    let raw = http.get("/api/v1/topics/t/records/1/0/raw").await;
    assert!(raw.body == large.as_bytes());
    assert_eq!(raw.header("content-type"), "application/octet-stream");
    assert_eq!(
        raw.header("content-disposition"),
        "attachment; filename=\"t-1-0.value\""
    );
    assert_eq!(
        *http
            .get("/api/v1/topics/t/records/1/0/raw?part=key")
            .await
            .body,
        key
    );
    for missing in ["1/1/raw", "1/3", "1/99", "1/-1", "2/0"] {
        http.expect(
            404,
            &format!("GET /topics/t/records/{missing}"),
            Value::Null,
        )
        .await;
    }

    http.topic("small", 1, json!({ "max.message.bytes": "100" }))
        .await;
    let too_large = json!({ "value": "x".repeat(200) });
    let refused = http
        .expect(400, "POST /topics/small/records", too_large)
        .await;
    assert_eq!(refused["error"]["kafkaError"], "MESSAGE_TOO_LARGE");
}

#[tokio::test]
async fn live_views_follow_the_end_are_bounded_and_end_with_their_pages() {
    let (_dir, _server, http) = lone("");
    http.topic("t", 1, json!({})).await;
    http.produce("t", json!({ "value": "old Lima" })).await;
    let mut live = http.stream("t", "from=live&text=lima").await;
    for city in ["Quito", "Lima"] {
        http.produce("t", json!({ "value": city })).await;
    }
    assert_eq!(live.next_of("record").await["value"]["text"], "Lima");
    http.expect(204, "POST /topics/t/partitions", json!({ "to": 2 }))
        .await;
    http.produce(
        "t",
        json!({ "value": "Lima", "partition": 1, "repeat": 1000 }),
    )
    .await;
    while live.next_of("record").await["offset"] != 999 {}

    let mut others = Vec::new();
    for _ in 1..16 {
        others.push(http.stream("t", "from=live").await);
    }
    http.expect(429, "GET /topics/t/records?from=live", Value::Null)
        .await;
    assert_eq!(http.search("t", "limit=1").await.values(), ["Lima"]);
    others.clear();
    let path = "/api/v1/topics/t/records?from=live";
    let admitted = async { while http.open("GET", path, None).await.status() != 200 {} };
    tokio::time::timeout(TIMEOUT, admitted)
        .await
        .expect("a free seat");

    http.expect(204, "DELETE /topics/t", Value::Null).await;
    assert_eq!(
        live.next_of("failure").await["kafkaError"],
        "UNKNOWN_TOPIC_OR_PARTITION"
    );
    assert_eq!(live.next().await, None);
}

#[tokio::test]
async fn a_page_includes_partitions_that_are_still_being_downloaded() {
    let bucket = tempfile::TempDir::new().expect("a folder");
    let (_dir, server, http) = lone(&format!(
        "raudal.remote.url=file://{}\nraudal.remote.roll.ms=100\nremote.log.manager.task.interval.ms=50\n\
         remote.fetch.max.wait.ms=2500",
        bucket.path().display()
    ));
    let configs =
        json!({ "retention.ms": "-1", "remote.storage.enable": "true", "local.retention.ms": "1" });
    http.topic("t", 3, configs).await;
    fill(&server, "t", 70).await;
    let admin = client::Admin::new(client(&server).await);
    let partitions = [0, 1, 2].map(|index| types::TopicPartition::new("t", index));
    eventually_async(TIMEOUT, async || {
        let starts = admin
            .list_tiered_offsets(&partitions, TieredOffsetSpec::EarliestLocal)
            .await;
        let starts = starts.expect("listed").expect("supported").into_iter();
        let trimmed: i64 = starts
            .filter_map(|(_, start)| Some(start.ok()?.offset))
            .sum();
        ok_if(trimmed == 70, trimmed)
    })
    .await;
    // Only this partition is cached when the search begins.
    assert_eq!(http.get("/api/v1/topics/t/records/1/0").await.status, 200);
    assert_eq!(
        http.all_pages("t", "earliest", "limit=30").await,
        values(0..70)
    );
    assert_eq!(
        http.all_pages("t", "newest", "limit=30").await,
        values((0..70).rev())
    );
}
