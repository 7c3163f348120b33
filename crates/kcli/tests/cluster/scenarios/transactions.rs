//! `kcli produce --transaction`, `consume --isolation-level read_committed` and `kcli txn`.

use std::io::Write as _;
use std::process::{Child, Command, Stdio};

use client::{Admin, ProducerConfig, TransactionConfig, TransactionalProducer};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::records::{BatchBuilder, Compression};
use protocol::{RecordSet, Str};

use super::exactly_once::connect;
use crate::kcli::{Kcli, Outcome, consume, create, ended, produce, run, until};
use crate::target::{Cluster, RUNTIME, ServerSoftware};

const COMMITTED: &str = "--isolation-level read_committed";

/// What `read_committed` reads, once all markers are written.
#[track_caller]
pub(super) fn committed(cluster: &Cluster, topic: &str) -> String {
    until("the transactions end", || {
        let open = run(cluster, &format!("txn producers {topic} --open -o name"));
        let read = run(
            cluster,
            &format!("consume {topic} {COMMITTED} --offset end -e"),
        );
        open.ok().is_empty() && !read.stderr.contains("open transaction")
    });
    consume(cluster, &format!("{topic} {COMMITTED}"))
}

fn write(cluster: &Cluster, line: &str, input: &str) -> Outcome {
    let words = ["produce"].into_iter().chain(line.split_whitespace());
    Kcli::new(cluster).args(words).input(input).run()
}

/// A producer that has written `open` to the topic, and waits for more input.
fn writing(cluster: &Cluster, topic: &str, options: &str) -> Child {
    let words = ["produce", topic]
        .into_iter()
        .chain(options.split_whitespace());
    let mut command = Kcli::new(cluster).args(words).into_command();
    let mut child = command.stdin(Stdio::piped()).spawn().expect("starts");
    let stdin = child.stdin.as_mut().expect("piped");
    stdin.write_all(b"open\n").expect("it reads");
    until("the event is written", || {
        consume(cluster, topic).contains("open")
    });
    child
}

pub(crate) fn a_transaction_shows_all_its_events_or_none(cluster: &Cluster) {
    create(cluster, "txn-all", 1);
    let summary = write(cluster, "txn-all --transaction -o json", "a\nb\n").json();
    assert_eq!(
        (&summary["result"], &summary["events"]),
        (&"committed".into(), &2.into())
    );
    let aborted = write(cluster, "txn-all --abort", "c\n");
    assert!(
        aborted
            .stderr
            .contains("1 record written to txn-all and aborted"),
        "{aborted:?}"
    );
    let said = write(cluster, "txn-all --transaction -K:", "k:d\nno key\n").fails(1);
    assert!(
        said.contains("line 2") && said.contains("is aborted; nothing is committed"),
        "{said}"
    );
    write(cluster, "txn-all --transaction", "e\n").ok();
    // The last offset is a marker, and reading ends all the same.
    assert_eq!(committed(cluster, "txn-all"), "a\nb\ne\n");
    assert!(consume(cluster, "txn-all").starts_with("a\nb\nc\n"));
    let as_group = consume(cluster, &format!("txn-all {COMMITTED} -g txn-all"));
    assert_eq!(as_group, "a\nb\ne\n");
    let lag = run(cluster, "group lag txn-all -o json").json();
    assert_eq!(lag[0]["totalLag"], 0, "{lag}");
    write(cluster, "txn-all --transaction --acks 1", "f\n").fails(2);
}

pub(crate) fn an_export_says_what_it_does_with_aborted_and_open_transactions(cluster: &Cluster) {
    create(cluster, "txn-export", 1);
    let line = "consume txn-export --from-beginning --exit-at-end -o jsonl";
    write(cluster, "txn-export --transaction", "Lima\n").ok();
    assert_eq!(committed(cluster, "txn-export"), "Lima\n");
    assert!(!run(cluster, line).stderr.contains("transactions"));
    write(cluster, "txn-export --abort", "Atlantis\nMu\n").ok();
    assert_eq!(committed(cluster, "txn-export"), "Lima\n");
    let all = run(cluster, line);
    assert!(all.stderr.contains(&format!("add {COMMITTED}")), "{all:?}");
    assert_eq!(all.ok().lines().count(), 3);

    let child = writing(cluster, "txn-export", "--transaction");
    let export = run(cluster, &format!("{line} {COMMITTED}"));
    let counts = "left out: 2 of aborted transactions, and up to 1 in or after open";
    assert!(export.stderr.contains(counts), "{export:?}");
    assert_eq!(export.ok().lines().count(), 1);
    assert_eq!(ended(child).0, Some(0));
}

pub(crate) fn an_import_commits_no_record_of_an_aborted_or_open_transaction(cluster: &Cluster) {
    for topic in ["txn-source", "txn-copy"] {
        create(cluster, topic, 1);
    }
    write(cluster, "txn-source --transaction", "Lima\n").ok();
    write(cluster, "txn-source --abort", "Atlantis\nMu\n").ok();
    write(cluster, "txn-source", "Quito\n").ok();
    assert_eq!(committed(cluster, "txn-source"), "Lima\nQuito\n");
    let export = consume(cluster, "txn-source -o jsonl");
    for options in ["", "--transaction"] {
        let import = write(
            cluster,
            &format!("txn-copy --json-lines {options}"),
            &export,
        );
        assert!(
            import.stderr.contains("left out: 2 of aborted"),
            "{import:?}"
        );
        import.ok();
    }
    assert_eq!(committed(cluster, "txn-copy"), "Lima\nQuito\n".repeat(2));

    let child = writing(cluster, "txn-source", "--transaction");
    let mut readers = vec!["--from-beginning", "--from-beginning -g txn-source"];
    // With Kafka's defaults, one broker cannot create the topic that share groups need.
    if cluster.kind != ServerSoftware::ApacheKafka {
        let config = "config set group/txn-queue share.auto.offset.reset=earliest";
        run(cluster, config).ok();
        readers.push("--share-group txn-queue");
    }
    for options in readers {
        let line = format!("consume txn-source -n 5 --timeout 60s -o json {options}");
        let records = run(cluster, &line).json();
        let outcomes = [0, 1, 2, 3, 4].map(|i| records[i]["transactionOutcome"].as_str());
        let aborted = Some("aborted");
        let expected = [None, aborted, aborted, None, Some("unknown")];
        assert_eq!(outcomes, expected, "{options}");
    }
    let export = consume(cluster, "txn-source -o jsonl");
    let said = write(cluster, "txn-copy --json-lines", &export).fails(1);
    assert!(
        said.contains("line 5") && said.contains(COMMITTED),
        "{said}"
    );
    assert!(!consume(cluster, "txn-copy").contains("open"));
    assert_eq!(ended(child).0, Some(0));
}

pub(crate) fn a_long_input_is_committed_in_parts(cluster: &Cluster) {
    create(cluster, "txn-parts", 1);
    let input = "k:1\nk:2\nk:3\nk:4\nk:5\nno key\n";
    let said = write(cluster, "txn-parts -K: --commit-every 2", input).fails(1);
    assert!(
        said.contains("4 records committed, all before standard input, line 5"),
        "{said}"
    );
    assert_eq!(committed(cluster, "txn-parts"), "1\n2\n3\n4\n");

    let slow = writing(cluster, "txn-parts", "--commit-every 100ms");
    assert_eq!(committed(cluster, "txn-parts"), "1\n2\n3\n4\nopen\n");
    assert_eq!(ended(slow).0, Some(0));
}

pub(crate) fn ctrl_c_and_the_timeout_abort(cluster: &Cluster) {
    create(cluster, "txn-stop", 1);
    let child = writing(cluster, "txn-stop", "--transaction");
    let killed = Command::new("kill")
        .args(["-INT", &child.id().to_string()])
        .status();
    assert!(killed.expect("kill runs").success());
    // This closes its input, as Ctrl-C does in a pipeline.
    let (status, said) = ended(child);
    assert_eq!(status, Some(130), "{said}");
    assert!(said.contains("the transaction is aborted"), "{said}");
    assert_eq!(committed(cluster, "txn-stop"), "");

    let late = write(
        cluster,
        "txn-stop --transaction-timeout 300ms --rate 2",
        "a\nb\nc\n",
    );
    let said = late.fails(1);
    assert!(
        said.contains("timeout") && said.contains("nothing is committed"),
        "{said}"
    );
    assert_eq!(committed(cluster, "txn-stop"), "");
}

pub(crate) fn an_open_transaction_is_shown_and_aborted_by_its_id(cluster: &Cluster) {
    create(cluster, "txn-open", 1);
    let child = writing(cluster, "txn-open", "--transactional-id txn-open");
    produce(cluster, "txn-open", "behind\n");
    for group in ["", "-g txn-open"] {
        let line = format!("consume txn-open {COMMITTED} {group} --from-beginning -e");
        let read = run(cluster, &line);
        assert!(
            read.stderr.contains("hides txn-open-0 from offset 0"),
            "{read:?}"
        );
        assert_eq!(read.ok(), "");
    }
    let listed = run(cluster, "txn list --state ongoing --regex txn-op.* -o name");
    assert_eq!(listed.ok(), "txn-open\n");
    let described = run(cluster, "txn describe txn-open -o json").json();
    assert_eq!(described[0]["partitions"][0]["topic"], "txn-open");
    let open = run(cluster, "txn producers txn-open --open -o json").json();
    assert_eq!(open[0]["transaction"], "open");
    assert_eq!(open[0]["transactionalId"], "txn-open");
    run(cluster, "txn producers txn-open --hanging").ok();

    let said = run(cluster, "txn abort -p txn-open/0 --start-offset 0 -y").fails(1);
    assert!(said.contains("kcli txn abort txn-open"), "{said}");
    run(cluster, "txn abort txn-open").fails(5);
    run(cluster, "txn abort txn-unknown -y").fails(1);
    run(cluster, "txn abort txn-open -y").ok();
    assert_eq!(committed(cluster, "txn-open"), "behind\n");
    let (status, said) = ended(child);
    assert_eq!(status, Some(1), "{said}");
    assert!(
        said.contains("fenced") && said.contains("nothing is committed"),
        "{said}"
    );
}

pub(crate) fn a_hanging_transaction_is_found_and_aborted(cluster: &Cluster) {
    create(cluster, "txn-hang", 1);
    RUNTIME.block_on(write_unannounced(cluster, "txn-hang"));
    produce(cluster, "txn-hang", "behind\n");
    let found = run(cluster, "txn producers txn-hang --hanging -o name");
    assert_eq!((found.status, &*found.stdout), (10, "txn-hang/0\n"));
    // The check covers the partitions of all scenarios, and gives up after five seconds or if one of them is deleted.
    until("`cluster doctor` reports the hanging transaction", || {
        let doctor = run(cluster, "cluster doctor").stdout;
        doctor.contains("hanging transaction in txn-hang-0")
    });
    let tool = format!(
        "compat run kafka-transactions --bootstrap-server {}",
        cluster.bootstrap
    );
    let line = format!("{tool} find-hanging --topic txn-hang --max-transaction-timeout 0");
    let table = run(cluster, &line).ok();
    assert!(table.contains("\ntxn-hang\t0 "), "{table}");

    run(cluster, "txn abort --hanging -p txn-hang --dry-run").ok();
    run(cluster, "txn producers txn-hang --hanging").fails(10);
    run(cluster, "txn abort --hanging -p txn-hang -y").ok();
    assert_eq!(committed(cluster, "txn-hang"), "behind\n");
}

/// Writes a transactional batch without telling the coordinator, as a request does that arrives after its transaction.
async fn write_unannounced(cluster: &Cluster, topic: &str) {
    let client = connect(cluster).await;
    let (plain, config) = (ProducerConfig::default(), TransactionConfig::new(topic));
    let producer = TransactionalProducer::init(client.clone(), plain, config).await;
    let identity = producer.expect("starts").identity();
    let mut batch = BatchBuilder::new(Compression::None);
    batch
        .set_producer(identity.id, identity.epoch, 0)
        .set_transactional(true);
    let now_ms = types::Clock::wall_ms(&types::SystemClock::new());
    batch
        .append(now_ms, None, Some(b"late"), &[])
        .expect("fits");
    let partition = PartitionProduceData {
        index: 0,
        records: Some(RecordSet::from(batch.build().expect("builds").bytes)),
    };
    let request = ProduceRequest {
        transactional_id: Some(Str::from(topic)),
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: Str::from(topic),
            partition_data: vec![partition],
            ..TopicProduceData::default()
        }],
    };
    // The leader must have the partition, and version 12 would add it to the transaction.
    let (admin, key) = (Admin::new(client), types::TopicPartition::new(topic, 0));
    admin.describe_producers(&[key]).await.expect("it leads");
    admin
        .raw_bytes(Some(1), &request, 11)
        .await
        .expect("answered");
}
