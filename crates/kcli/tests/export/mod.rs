//! `kcli debug dump-log --events` on segment files that the tests write.

use std::fs;
use std::path::{Path, PathBuf};

use protocol::records::{BatchBuilder, Compression, EndTxnMarker, Outcome};
use tempfile::TempDir;
use types::{LeaderEpoch, ProducerEpoch, ProducerId};

use self::LogEntry::{Abort, Commit, InTransaction, Plain};
use super::{kcli, stderr};

/// A batch with one record, or a marker. The number is the producer id.
#[derive(Clone, Copy)]
enum LogEntry {
    Plain(&'static str),
    InTransaction(i64, &'static str),
    Commit(i64),
    Abort(i64),
}

fn batch(offset: i64, entry: LogEntry) -> Vec<u8> {
    let marker = |id, outcome| {
        let marker = EndTxnMarker {
            outcome,
            coordinator_epoch: 0,
        };
        marker.to_batch(ProducerId(id), ProducerEpoch(0), 0)
    };
    let records = |id, value: &str| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.set_leader_epoch(LeaderEpoch(0));
        builder.set_producer(ProducerId(id), ProducerEpoch(0), 0);
        builder.set_transactional(id >= 0);
        builder.append(0, None, Some(value.as_bytes()), &[])?;
        builder.build()
    };
    let built = match entry {
        Plain(value) => records(-1, value),
        InTransaction(id, value) => records(id, value),
        Commit(id) => marker(id, Outcome::Commit),
        Abort(id) => marker(id, Outcome::Abort),
    };
    let mut bytes = built.expect("a small batch").bytes.to_vec();
    bytes[..8].copy_from_slice(&offset.to_be_bytes());
    bytes
}

/// Writes the segments into a new folder, and returns their paths.
fn log(root: &TempDir, folder: &str, segments: &[&[LogEntry]]) -> Vec<PathBuf> {
    let folder = root.path().join(folder);
    fs::create_dir(&folder).expect("created");
    let mut offsets = 0..;
    let write = |entries: &&[LogEntry]| {
        let path = folder.join(format!("{:020}.log", offsets.start));
        let batches = entries.iter().zip(&mut offsets);
        let bytes = batches.flat_map(|(entry, offset)| batch(offset, *entry));
        fs::write(&path, Vec::from_iter(bytes)).expect("written");
        path
    };
    segments.iter().map(write).collect()
}

/// The exported records as `partition:value`, and the summary.
fn export(files: &[&PathBuf]) -> (Vec<String>, String) {
    let result = kcli("debug dump-log --events")
        .args(files)
        .assert()
        .success();
    let output = result.get_output();
    let record = |line: &str| {
        let json: serde_json::Value = serde_json::from_str(line).expect("JSON");
        format!(
            "{}:{}",
            json["partition"],
            json["value"].as_str().expect("text")
        )
    };
    let records = String::from_utf8_lossy(&output.stdout)
        .lines()
        .map(record)
        .collect();
    (
        records,
        String::from_utf8_lossy(&output.stderr).into_owned(),
    )
}

#[track_caller]
fn assert_refused(files: &[&PathBuf], reason: &str) {
    let mut command = kcli("debug dump-log --events");
    command.args(files).assert().stdout("");
    let said = stderr(&mut command, 1);
    assert!(said.contains(reason), "{said}");
}

fn append(path: &Path, more: &[u8]) {
    let bytes = fs::read(path).expect("readable");
    fs::write(path, [&bytes, more].concat()).expect("written");
}

const SPANNING: [&[LogEntry]; 3] = [
    &[
        InTransaction(1, "Lima"),
        InTransaction(2, "Atlantis"),
        InTransaction(3, "open"),
        Plain("Quito"),
    ],
    &[
        InTransaction(1, "Cusco"),
        InTransaction(2, "Mu"),
        Abort(2),
        InTransaction(2, "Cali"),
    ],
    &[
        Commit(2),
        Commit(1),
        InTransaction(1, "Avalon"),
        Abort(1),
        Plain("Ica"),
    ],
];
const COMMITTED: [&str; 5] = ["0:Lima", "0:Quito", "0:Cusco", "0:Cali", "0:Ica"];

#[test]
fn only_committed_records_are_exported_however_the_files_are_named() {
    let root = TempDir::new().expect("a folder");
    let files = log(&root, "t-0", &SPANNING);
    let (records, summary) = export(&[&files[2], &files[0], &files[1], &files[0]]);
    assert_eq!(records, COMMITTED);
    let counts = "exported: 5; left out: 3 of aborted transactions, 1 of open transactions";
    assert!(summary.contains(counts), "{summary}");
    let one_at_a_time = files.iter().flat_map(|file| export(&[file]).0);
    assert_eq!(Vec::from_iter(one_at_a_time), COMMITTED);
    assert_eq!(
        export(&[&files[0], &files[2]]).0,
        ["0:Lima", "0:Quito", "0:Ica"]
    );
}

#[test]
fn a_marker_ends_a_transaction_only_in_its_own_partition() {
    let root = TempDir::new().expect("a folder");
    let open = log(
        &root,
        "a.b-1-stray",
        &[&[InTransaction(1, "open"), Plain("one")]],
    );
    let ended = log(
        &root,
        "a.b-2.0123abcd-stray",
        &[&[InTransaction(1, "two"), Commit(1)]],
    );
    assert_eq!(export(&[&open[0], &ended[0]]).0, ["1:one", "2:two"]);
}

#[test]
fn records_below_the_log_start_offset_are_left_out() {
    let root = TempDir::new().expect("a folder");
    let entries = [Plain("a"), Plain("b"), Plain("c")];
    let (in_use, stray) = (
        log(&root, "t-0", &[&entries]),
        log(&root, "t-0-stray", &[&entries]),
    );
    fs::write(
        root.path().join("log-start-offset-checkpoint"),
        "0\n1\nt 0 1\n",
    )
    .expect("written");
    fs::write(
        stray[0].with_file_name("leader-epoch-checkpoint"),
        "0\n1\n0 2\n",
    )
    .expect("written");
    assert_eq!(export(&[&in_use[0]]).0, ["0:b", "0:c"]);
    let (records, summary) = export(&[&stray[0]]);
    assert_eq!(records, ["0:c"]);
    assert!(
        summary.contains("2 below the log start offset"),
        "{summary}"
    );
}

#[test]
fn a_damaged_log_is_refused_before_anything_is_printed() {
    let root = TempDir::new().expect("a folder");
    let files = log(&root, "t-0", &SPANNING);
    let all = Vec::from_iter(&files);
    let whole = fs::read(&files[2]).expect("readable");
    let hint = format!("truncate -s {}", whole.len());
    let next = batch(13, Plain("torn"));

    append(&files[2], &[0; 100]);
    assert_eq!(export(&all).0, COMMITTED, "preallocated space is no damage");
    append(&files[2], &next);
    assert_refused(&all, &hint);
    for torn_bytes in [20, next.len() - 1] {
        fs::write(&files[2], [&whole, &next[..torn_bytes]].concat()).expect("written");
        assert_refused(&all, &hint);
    }
    append(&files[2], &[0xff]);
    assert_refused(&all, "crc");
}

#[test]
fn a_missing_segment_is_refused_and_a_gap_from_compaction_is_not() {
    let root = TempDir::new().expect("a folder");
    let segments: [&[LogEntry]; 3] = [&[InTransaction(1, "Lima")], &[Plain("old")], &[Commit(1)]];
    let files = log(&root, "t-0", &segments);
    fs::remove_file(&files[1]).expect("removed");
    let (rest, missing) = (
        [&files[0], &files[2]],
        "the offsets 1 to 1 before this segment are missing",
    );
    assert_refused(&rest, missing);
    let write = |name, text| fs::write(files[0].with_file_name(name), text).expect("written");
    write(
        "partition.metadata",
        "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg",
    );
    assert_eq!(export(&rest).0, ["0:Lima"]);
    write("known-segments", "0\n3\n0\n1\n2\n");
    assert_refused(&rest, missing);
    write("known-segments", "0\n3\n0\n2\n1 2\n");
    assert_refused(&rest, "records from offset 1 on are missing");
    write("known-segments", "0\n3\n0\n2\n3\n");
    assert_refused(&rest, "records from offset 3 on are missing");
    write("known-segments", "0\n2\n0\n2\n");
    fs::remove_file(&files[0]).expect("removed");
    assert_refused(&[&files[2]], "records from offset 0 on are missing");
}
