//! Files as people, Windows and spreadsheets save them.

use std::path::PathBuf;

use serde_json::json;
use tempfile::TempDir;

use crate::kcli::{Kcli, Outcome, consume, create, kcli, produce, run};
use crate::target::{Cluster, ServerSoftware};

/// A file with this in it, which goes with the folder.
fn file(bytes: impl AsRef<[u8]>) -> (TempDir, String) {
    let dir = tempfile::tempdir().expect("a directory");
    let path: PathBuf = dir.path().join("file.txt");
    std::fs::write(&path, bytes).expect("writes");
    let path = path.display().to_string();
    (dir, path)
}

fn produce_file(cluster: &Cluster, line: &str, bytes: impl AsRef<[u8]>) -> Outcome {
    let (_dir, path) = file(bytes);
    let words = ["produce"].into_iter().chain(line.split_whitespace());
    kcli(cluster, words.chain([path.as_str()]))
}

fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

pub(crate) fn a_file_with_a_mistake_is_refused_before_anything_is_written(cluster: &Cluster) {
    create(cluster, "input-whole", 1);
    for (line, text, told) in [
        (
            "input-whole -K:",
            "a:1\nb:2\nc\n",
            "line 3: no key separator",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1}\nx\n",
            "line 2: invalid JSON",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1}\n{\"id\":1,\"nombre\":\"Ana\"}\n",
            "omit --json-lines",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1}\n{\"value\":2,\"partition\":7}\n",
            "no partition 7: it has 1",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1,\"valueIsCut\":false}\n{\"value\":\"a\",\"valueIsCut\":true}\n",
            "line 2: the value is truncated",
        ),
        (
            "input-whole --json-lines",
            "{\"key\":\"a\",\"keyIsCut\":true,\"value\":null}\n",
            "the key is truncated",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1,\"headers\":[{\"key\":\"h\",\"value\":\"a\",\"valueIsCut\":true}]}\n",
            "headers: the value is truncated",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":1,\"headers\":[],\"headersAreCut\":true}\n",
            "headers are missing",
        ),
        (
            "input-whole --json-lines",
            "{\"value\":\"{}\",\"valueIsDecoded\":true}\n",
            "the value is not the stored bytes",
        ),
        (
            "input-whole -X max.request.size=1000",
            &format!("small\n{}\n", "x".repeat(2000)),
            "line 2: a record of",
        ),
    ] {
        let stderr = produce_file(cluster, line, text).fails(1);
        assert!(stderr.contains(told), "{line}: {stderr}");
        assert!(stderr.contains("nothing was written"), "{line}: {stderr}");
    }
    assert_eq!(consume(cluster, "input-whole"), "");
}

pub(crate) fn a_file_is_the_same_however_it_was_saved(cluster: &Cluster) {
    create(cluster, "input-saved", 1);
    let pairs = "es:Madrid\npe:Ñaña\n";
    let lines = "{\"key\":\"es\",\"value\":\"Madrid\"}\n{\"key\":\"pe\",\"value\":\"Ñaña\"}\n";
    let mut expected = String::new();
    for (line, clean) in [
        ("input-saved -K:", pairs),
        ("input-saved --json-lines", lines),
    ] {
        for bytes in [
            clean.as_bytes().to_vec(),
            format!("\u{feff}{clean}").into_bytes(),
            utf16(&clean.replace('\n', "\r\n")),
            format!("{clean}\n  \n\r\n").into_bytes(),
        ] {
            produce_file(cluster, line, bytes).ok();
            expected.push_str("es=Madrid\npe=Ñaña\n");
        }
    }
    let words = [
        "consume",
        "input-saved",
        "--from-beginning",
        "-e",
        "-f",
        "%k=%v\\n",
    ];
    assert_eq!(kcli(cluster, words).ok(), expected);
}

pub(crate) fn a_pipe_that_breaks_off_says_where_to_go_on(cluster: &Cluster) {
    create(cluster, "input-pipe", 1);
    let call = Kcli::new(cluster).args(["produce", "input-pipe", "-K:"]);
    let stderr = call.input("a:1\nb:2\nc\nd:4\n").run().fails(1);
    let told = "2 records are written, all before standard input, line 3: resume there";
    assert!(stderr.contains(told), "{stderr}");
    assert_eq!(consume(cluster, "input-pipe"), "1\n2\n");
}

pub(crate) fn an_event_that_a_broker_refuses_is_surely_not_written(cluster: &Cluster) {
    let line = "topic create input-refused -p 1 -r 1 -c max.message.bytes=1000";
    run(cluster, line).ok();
    let lines = format!("small\n{}\n", "x".repeat(2000));
    let stderr = produce_file(cluster, "input-refused", lines).fails(1);
    assert!(stderr.contains("MESSAGE_TOO_LARGE"), "{stderr}");
    assert!(
        stderr.contains("1 record is written, all except "),
        "{stderr}"
    );
    assert!(stderr.contains("produce only those again"), "{stderr}");
    assert_eq!(consume(cluster, "input-refused"), "small\n");
}

pub(crate) fn a_dry_run_of_produce_writes_nothing(cluster: &Cluster) {
    create(cluster, "input-dry", 1);
    let outcome = produce_file(cluster, "input-dry --dry-run", "a\nb\n");
    let told = "2 records would be written to input-dry";
    assert!(outcome.stderr.contains(told), "{}", outcome.stderr);
    outcome.ok();
    assert_eq!(consume(cluster, "input-dry"), "");
}

pub(crate) fn offsets_are_as_long_as_kafkas(cluster: &Cluster) {
    create(cluster, "input-offsets", 1);
    produce(cluster, "input-offsets", "a\nb\n");
    let text = "Topic;Partition;Offset\r\ninput-offsets;0;5000000000\r\n;;\r\n";
    for bytes in [text.as_bytes().to_vec(), utf16(text)] {
        let (_dir, path) = file(bytes);
        let to = format!("file:{path}");
        let words = [
            "group",
            "reset",
            "input-g",
            "--to",
            &to,
            "--dry-run",
            "-o",
            "json",
        ];
        let planned = kcli(cluster, words).json();
        assert_eq!(planned[0]["wanted"], json!(5_000_000_000_i64), "{planned}");
    }
    let refused = run(cluster, "topic trim input-offsets --before 5000000000").fails(1);
    assert!(refused.contains("the last offset is 2"), "{refused}");
    let last = run(cluster, "consume input-offsets --offset -5000000000 -n 1");
    assert_eq!(last.ok(), "a\n");
}

pub(crate) fn expired_records_are_rejected_before_they_are_written(cluster: &Cluster) {
    let lines = "{\"value\":\"new\"}\n{\"value\":\"old\",\"timestamp\":1700000000000}\n";
    run(
        cluster,
        "topic create input-expired -r 1 -c retention.ms=1d",
    )
    .ok();
    for options in [
        "--json-lines",
        "--json-lines --transaction",
        "--json-lines --dry-run",
        "--timestamp 2023-01-31",
    ] {
        let said = produce_file(cluster, &format!("input-expired {options}"), lines).fails(1);
        assert!(said.contains("already expired"), "{said}");
        assert!(said.contains("topic/input-expired retention.ms"), "{said}");
    }
    assert_eq!(consume(cluster, "input-expired"), "");

    let pipe = Kcli::new(cluster).args(["produce", "input-expired", "--json-lines"]);
    let said = pipe.input(lines).run().fails(1);
    assert!(said.contains("line 2"), "{said}");
    assert_eq!(consume(cluster, "input-expired"), "new\n");
    for options in ["--timestamp now", "--allow-expired"] {
        produce_file(
            cluster,
            &format!("input-expired --json-lines {options}"),
            lines,
        )
        .ok();
    }

    // Only Raudal's default retention counts from the write.
    create(cluster, "input-restored", 1);
    let restored = produce_file(cluster, "input-restored --json-lines", lines);
    let is_kafka = cluster.kind == ServerSoftware::ApacheKafka;
    assert_eq!(restored.status, i32::from(is_kafka), "{restored:?}");
}
