//! `kcli group redrive` with records that cannot or must not be produced again.

use std::path::Path;

use client::admin::NewOffset;
use client::producer::Record;
use client::{Admin, ProducerConfig, TransactionConfig, TransactionalProducer};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use types::TopicPartition;

use super::group_types::{connect, fields, produce, records, wait_for_value};
use crate::cluster::Cluster;

const AUTHORIZER: &str = "-c allow.everyone.if.no.acl.found=true \
                          -c authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(super) fn queue(binary: &Path) -> Cluster {
    let cluster = Cluster::new(1);
    let start = format!("{} {AUTHORIZER}", cluster.start_line(binary));
    for line in [
        start.as_str(),
        "topic create jobs -p 1",
        "topic create dlq.jobs -p 1 -c errors.deadletterqueue.group.enable=true",
        "group reset workers --share --topics jobs --to start --yes",
        "config set group/workers errors.deadletterqueue.topic.name=dlq.jobs errors.deadletterqueue.copy.record.enable=true",
    ] {
        cluster.kcli(line).ok();
    }
    cluster
}

pub(super) fn reject(cluster: &Cluster, count: usize) {
    let letter_count = || records(cluster, "dlq.jobs").as_array().map_or(0, Vec::len);
    let total = letter_count() + count;
    cluster
        .kcli(&format!(
            "consume jobs --share-group workers -n {count} --acknowledge reject"
        ))
        .ok();
    wait_for_value(&json!(total), || json!(letter_count()));
}

/// The number of produced records, and the kept and the aborted offsets; then the Kafka error of an error document.
#[track_caller]
fn redrive(cluster: &Cluster, arguments: &str, status: i32) -> Value {
    let outcome = cluster.kcli(&format!("group redrive {arguments} --yes -o json"));
    let stdout = outcome.exits(status).stdout;
    let mut summary = Vec::new();
    for document in serde_json::Deserializer::from_str(&stdout).into_iter::<Value>() {
        let document = document.expect("JSON");
        if let Some(row) = document.get(0) {
            summary
                .extend(["records", "keptOffsets", "abortedOffsets"].map(|key| row[key].clone()));
        }
        summary.extend(document.pointer("/error/kafkaError").cloned());
    }
    json!(summary)
}

pub(crate) fn a_redrive_keeps_only_the_records_that_fail(binary: &Path) {
    let cluster = queue(binary);
    let jobs = [
        json!({ "key": "a", "value": "job" }),
        json!({ "value": "without a key" }),
        json!({ "key": "changed", "value": "old" }),
        json!({ "key": "large", "value": "x".repeat(20_000) }),
        json!({ "key": "b", "value": "job" }),
    ];
    produce(&cluster, "jobs", &jobs);
    reject(&cluster, 5);
    produce(
        &cluster,
        "jobs",
        &[json!({ "key": "changed", "value": "new" })],
    );
    cluster
        .kcli("config set topic/jobs cleanup.policy=compact max.message.bytes=5000 --yes")
        .ok();
    assert_eq!(
        redrive(&cluster, "workers", 1),
        json!([3, [1, 2], [], "INVALID_RECORD"])
    );
    assert_eq!(redrive(&cluster, "workers", 1), json!(["INVALID_RECORD"]));
    let keys = fields(&records(&cluster, "jobs"), &["key"]);
    assert_eq!(
        json!(keys.as_array().expect("a list")[6..]),
        json!([["a"], ["large"], ["b"]])
    );

    cluster.kcli("topic delete jobs --yes").ok();
    assert_eq!(redrive(&cluster, "workers", 1), json!([0, [1, 2], []]));
    cluster
        .kcli("topic create jobs -p 1 -c cleanup.policy=compact")
        .ok();
    assert_eq!(
        redrive(&cluster, "workers --overwrite-keys", 1),
        json!([1, [1], [], "INVALID_RECORD"])
    );
    assert_eq!(
        redrive(&cluster, "workers --skip-rejected", 0),
        json!([0, [], []])
    );
    assert_eq!(redrive(&cluster, "workers", 0), json!([]));
    assert_eq!(
        fields(&records(&cluster, "jobs"), &["value"]),
        json!([["old"]])
    );

    // A batch that can never be written must not stay pending.
    let headers = [
        ("topic", "__consumer_offsets"),
        ("partition", "0"),
        ("offset", "0"),
        ("group", "workers"),
    ];
    let headers =
        headers.map(|(key, value)| json!({ "key": format!("__dlq.errors.{key}"), "value": value }));
    produce(
        &cluster,
        "dlq.jobs",
        &[json!({ "value": "job", "headers": headers })],
    );
    assert_eq!(
        redrive(&cluster, "workers --assume-committed --skip-rejected", 0),
        json!([0, [], []])
    );
}

pub(crate) fn a_redrive_never_revives_an_aborted_record(binary: &Path) {
    let cluster = queue(binary);
    let runtime = Runtime::new().expect("a runtime");
    let producer = TransactionalProducer::init(
        connect(&cluster, &runtime),
        ProducerConfig::default(),
        TransactionConfig::new("payments"),
    );
    let mut producer = runtime.block_on(producer).expect("initialized");
    let send = |producer: &mut TransactionalProducer| {
        let record = Record {
            topic: "jobs".into(),
            value: Some("job".into()),
            ..Record::default()
        };
        producer.begin().expect("begun");
        runtime.block_on(producer.send(&record)).expect("sent");
        runtime.block_on(producer.flush()).expect("flushed");
    };
    // Offset 0 is aborted, 2 is committed, and 4 is open.
    send(&mut producer);
    runtime.block_on(producer.abort()).expect("aborted");
    send(&mut producer);
    runtime.block_on(producer.commit()).expect("committed");
    send(&mut producer);
    reject(&cluster, 3);
    assert_eq!(
        redrive(&cluster, "workers --skip-rejected --dry-run", 1),
        json!([1, [4], [0]])
    );
    runtime.block_on(producer.abort()).expect("aborted");
    // The next transaction begins only after the marker is written.
    send(&mut producer);
    assert_eq!(
        redrive(&cluster, "workers --dry-run", 0),
        json!([1, [], [0, 4]])
    );

    // The same dead letters with only the headers of Apache Kafka.
    let letters = records(&cluster, "dlq.jobs");
    let letters = [0, 1, 2].map(|index| {
        let headers = letters[index]["headers"].as_array().expect("a list");
        json!({ "value": "job", "headers": headers[1..7] })
    });
    cluster.kcli("topic create dlq.old -p 1").ok();
    produce(&cluster, "dlq.old", &letters);
    assert_eq!(
        redrive(&cluster, "workers --from dlq.old", 0),
        json!([1, [], [0, 4]])
    );

    cluster.kcli("topic trim jobs --before 6 --yes").ok();
    cluster.kcli("topic create dlq.older -p 1").ok();
    produce(&cluster, "dlq.older", &letters);
    assert_eq!(
        redrive(&cluster, "workers --from dlq.older", 1),
        json!([0, [0, 2, 4], []])
    );
    assert_eq!(redrive(&cluster, "workers", 1), json!([1, [4], [0]]));
    assert_eq!(
        redrive(&cluster, "workers --assume-committed", 0),
        json!([1, [], []])
    );
}

pub(crate) fn a_redrive_reports_a_record_that_was_lost_before_its_dead_letter(binary: &Path) {
    let cluster = queue(binary);
    let wait_for_event = |text: &str| {
        wait_for_value(&json!(true), || {
            json!(cluster.kcli("events -o json").ok().stdout.contains(text))
        });
    };
    cluster
        .kcli("config set topic/dlq.jobs cleanup.policy=compact --yes")
        .ok();
    produce(
        &cluster,
        "jobs",
        &["lost", "copied"].map(|value| json!({ "value": value })),
    );
    cluster
        .kcli("consume jobs --share-group workers -n 2 --acknowledge reject")
        .ok();
    cluster.kcli("topic trim jobs --before 1 --yes").ok();
    wait_for_event("a dead letter has no key");
    cluster
        .kcli("config set topic/dlq.jobs cleanup.policy=delete --yes")
        .ok();
    wait_for_event("shareRecordsLost");
    wait_for_value(&json!(["deleted", "complete"]), || {
        let letters = records(&cluster, "dlq.jobs");
        json!([0, 1].map(|index| letters[index]["headers"].as_array()?.last()?.get("value")))
    });
    assert_eq!(redrive(&cluster, "workers", 1), json!([1, [], []]));
}

pub(crate) fn a_redrive_recognizes_dead_letters_of_another_cluster(binary: &Path) {
    let cluster = queue(binary);
    produce(&cluster, "jobs", &[json!({ "value": "local" })]);
    reject(&cluster, 1);
    let letters = records(&cluster, "dlq.jobs");
    let kafka_headers = &letters[0]["headers"].as_array().expect("a list")[1..7];
    for topic in ["dlq.migrated", "A.dlq.jobs", "A.jobs"] {
        cluster.kcli(&format!("topic create {topic} -p 1")).ok();
    }
    produce(
        &cluster,
        "dlq.migrated",
        &[json!({ "value": null, "headers": kafka_headers })],
    );
    let migrated = "workers --from dlq.migrated";
    assert_eq!(redrive(&cluster, migrated, 1), json!([0, [0], []]));
    let assumed = format!("{migrated} --assume-same-offsets");
    assert_eq!(redrive(&cluster, &assumed, 0), json!([1, [], []]));

    produce(
        &cluster,
        "A.dlq.jobs",
        &[json!({ "value": "remote", "headers": kafka_headers })],
    );
    redrive(&cluster, "workers --from A.dlq.jobs", 0);
    let values = |topic| fields(&records(&cluster, topic), &["value"]);
    assert_eq!(values("A.jobs"), json!([["remote"]]));
    assert_eq!(values("jobs"), json!([["local"], ["local"]]));
}

pub(crate) fn a_redrive_explains_keys_that_it_cannot_check(binary: &Path) {
    let cluster = queue(binary);
    cluster
        .kcli("config set topic/jobs cleanup.policy=compact,delete --yes")
        .ok();
    produce(
        &cluster,
        "jobs",
        &["a", "b"].map(|key| json!({ "key": key, "value": "job" })),
    );
    reject(&cluster, 2);
    cluster.kcli("topic trim jobs --before 1 --yes").ok();
    let preview = || cluster.kcli("group redrive workers --dry-run");
    let reason = preview().exits(1).stderr;
    assert!(reason.contains("retention or a tombstone"), "{reason}");

    cluster
        .kcli("acl create ANONYMOUS write,describe-configs topic jobs --yes")
        .ok();
    wait_for_value(&json!(true), || {
        json!(preview().stderr.contains("may replace newer values"))
    });

    // Anybody may write to the dead-letter topic, because it has no ACL.
    cluster
        .kcli("acl create intern write topic jobs --deny --yes")
        .ok();
    assert_eq!(redrive(&cluster, "workers", 1), json!([0, [0, 1], []]));
    assert_eq!(
        redrive(&cluster, "workers --assume-genuine --dry-run", 0),
        json!([2, [], []])
    );
    cluster
        .kcli("acl create ANONYMOUS all topic dlq.jobs --yes")
        .ok();
    assert_eq!(redrive(&cluster, "workers", 0), json!([2, [], []]));
}

pub(crate) fn a_redrive_settles_the_batch_of_a_killed_run(binary: &Path) {
    let cluster = queue(binary);
    produce(&cluster, "jobs", &vec![json!({ "value": "job" }); 2]);
    reject(&cluster, 2);
    let runtime = Runtime::new().expect("a runtime");
    let admin = Admin::new(connect(&cluster, &runtime));
    let resume = || {
        let mut pending = NewOffset::from(0);
        pending.metadata = "redrive1 0 0;777777 5 2 0 1".to_owned();
        let offsets = [(TopicPartition::new("dlq.jobs", 0), pending)];
        runtime
            .block_on(admin.alter_offsets("workers.redrive", &offsets))
            .expect("committed");
        cluster.kcli("group redrive workers --yes -o json").ok()
    };
    // The run was killed before it sent the batch, and then after.
    assert_eq!(resume().json()[0]["records"], 2);
    assert_eq!(resume().json()[0]["duplicates"], 2);

    // This user can neither look for the batch nor use transactions.
    cluster
        .kcli("acl create other write transactional-id workers.redrive --yes")
        .ok();
    cluster
        .kcli("acl create ANONYMOUS write topic jobs --yes")
        .ok();
    wait_for_value(&json!([true, true]), || {
        let warnings = resume().stderr;
        json!(["you may not read jobs", "a second redrive"].map(|text| warnings.contains(text)))
    });
    cluster
        .kcli("acl create ANONYMOUS read topic jobs --yes")
        .ok();
    assert_eq!(records(&cluster, "jobs").as_array().map(Vec::len), Some(4));
    assert_eq!(redrive(&cluster, "workers", 0), json!([]));

    cluster
        .kcli("acl create ANONYMOUS delete topic jobs --yes")
        .ok();
    wait_for_value(&json!(0), || {
        json!(cluster.kcli("topic trim jobs --before 4 --yes").status)
    });
    let warnings = resume().stderr;
    assert!(warnings.contains("since been deleted"), "{warnings}");
}

pub(crate) fn concurrent_redrives_produce_each_record_once(binary: &Path) {
    let cluster = queue(binary);
    let jobs = Vec::from_iter((0..1000).map(|index| json!({ "value": format!("job {index}") })));
    produce(&cluster, "jobs", &jobs);
    reject(&cluster, jobs.len());
    std::thread::scope(|threads| {
        for _ in 0..3 {
            threads.spawn(|| cluster.kcli("group redrive workers --yes"));
        }
    });
    redrive(&cluster, "workers", 0);
    let values = fields(&records(&cluster, "jobs"), &["value"]);
    let (originals, redriven) = values.as_array().expect("a list").split_at(jobs.len());
    assert_eq!(originals, redriven);
}

pub(crate) fn a_redrive_counts_foreign_records_and_rejects_an_unknown_group(binary: &Path) {
    let cluster = queue(binary);
    produce(&cluster, "jobs", &vec![json!({ "value": "job" }); 3]);
    reject(&cluster, 3);
    let spring = json!({ "value": "job", "headers": [{ "key": "kafka_dlt-original-topic", "value": "jobs" }] });
    produce(&cluster, "dlq.jobs", &vec![spring; 2]);
    cluster
        .kcli("group reset billing --topics jobs --to end --yes")
        .ok();
    cluster
        .kcli("group reset idle --share --topics jobs --to end --yes")
        .ok();
    let run = |group: &str, status| {
        let line = format!("group redrive {group} --from dlq.jobs --yes");
        cluster.kcli(&line).exits(status).stderr
    };
    for (group, status, reason) in [
        ("wrokers", 1, "did you mean workers?"),
        ("billing", 1, "not a share group"),
        ("idle", 0, "no new dead letters"),
    ] {
        let stderr = run(group, status);
        for text in [
            reason,
            "3 dead letters of other groups, including workers",
            "2 records without",
        ] {
            assert!(stderr.contains(text), "{text}: {stderr}");
        }
    }
    let groups = cluster.kcli("group list -o name").ok().stdout;
    assert_eq!(
        Vec::from_iter(groups.lines()),
        ["billing", "idle", "idle.redrive", "workers"]
    );

    // A deleted group is known by its dead letters, and afterwards by its progress.
    wait_for_value(&json!(0), || {
        json!(cluster.kcli("group delete workers --yes").status)
    });
    assert!(run("wrokers", 1).contains("did you mean workers?"));
    assert_eq!(
        redrive(&cluster, "workers --from dlq.jobs", 0),
        json!([3, [], []])
    );
    for group in ["workers", "idle"] {
        let stderr = run(group, 0);
        assert!(!stderr.contains("skipped"), "{stderr}");
    }
}
