//! `raudal format --restore` with a bucket.

mod clients;
mod damage;
mod deleted_topics;
mod ownership;
mod records;
mod sources;

use std::fs;
use std::path::Path;
use std::process::Command;

use metadata::backup::decode;
use tempfile::TempDir;

use super::{OVERRIDES, TieredServer};
use crate::share_delivery::member::eventually;
use crate::support::{Client, Server, raudal, run, write};

const SETTINGS: [&str; 3] = [
    "log.retention.check.interval.ms=100",
    "raudal.remote.backup.interval.ms=50",
    "schema.registry.listeners=http://localhost:0",
];
/// Keeps a topic's further records out of the bucket.
const STOP_UPLOADS: [(&str, &str); 2] = [
    ("remote.log.copy.disable", "true"),
    ("local.retention.ms", "-2"),
];

fn url(bucket: &TempDir) -> String {
    format!("file://{}", bucket.path().display())
}

fn write_config(dir: &Path, bucket: &TempDir) -> &'static str {
    let url = format!("raudal.remote.url={}", url(bucket));
    let lines = [&OVERRIDES[..], &SETTINGS, &[&url, "log.dirs=data"]];
    write(dir, &lines.concat().join("\n"))
}

fn format_command(dir: &TempDir, bucket: &TempDir, args: &[&str]) -> Command {
    let file = write_config(dir.path(), bucket);
    raudal(
        dir.path(),
        &[&["format", "-c", file, "--restore"], args].concat(),
    )
}

/// The warnings and the report with single spaces, or the error.
fn restore(dir: &TempDir, bucket: &TempDir, args: &[&str]) -> Result<String, String> {
    let output = format_command(dir, bucket, args).output().expect("it runs");
    let text = String::from_utf8([output.stderr, output.stdout].concat()).expect("UTF-8");
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if output.status.success() {
        Ok(text)
    } else {
        Err(text)
    }
}

fn new_dir() -> TempDir {
    TempDir::new().expect("a folder")
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in: {text}");
}

impl TieredServer {
    /// Starts with the configuration file that [`restore`] has written.
    fn start_restored(dir: TempDir, bucket: TempDir, args: &[&str]) -> Self {
        let server = Server::start(dir.path(), &[&["server.properties"], args].concat());
        let client = Client::connect(server.port());
        Self {
            server,
            client,
            dir,
            bucket,
        }
    }

    /// Writes the current metadata to a file in the server's folder.
    fn back_up(&self, name: &str) -> metadata::MetadataImage {
        let dir = self.dir.path();
        let output = run(
            dir,
            &["backup", "-c", write_config(dir, &self.bucket), name],
        );
        assert!(output.status.success(), "{output:?}");
        let bytes = fs::read(dir.join(name)).expect("written");
        decode(&bytes.into()).expect("a backup").image
    }

    /// Waits until the bucket has the current metadata and all records of `topics`. Returns the generation.
    fn await_bucket(&self, topics: &[&str]) -> String {
        eventually(|| {
            let image = self.back_up("current");
            fs::remove_file(self.dir.path().join("current")).expect("written");
            for topic in topics {
                let state = image.tiered_state(image.topic(topic)?.id(), 0)?;
                (state.end_offset == self.list_offset(topic, -1).offset).then_some(())?;
            }
            let newest = fs::read(self.objects("backup").pop()?).ok()?;
            let newest = decode(&newest.into()).expect("a backup").image;
            let generation = image.remote_generation()?.current.to_string();
            (!metadata::backup::is_outdated(&newest, &image)).then_some(generation)
        })
    }

    /// Replaces the server and its disk by a restore from the bucket. Also returns the report.
    fn lose_and_restore(self, args: &[&str]) -> (Self, String) {
        self.server.kill();
        let (dir, url) = (new_dir(), url(&self.bucket));
        let report = restore(&dir, &self.bucket, &[&[&*url], args].concat()).expect("restored");
        (Self::start_restored(dir, self.bucket, &[]), report)
    }

    /// All values of a topic, once it is online.
    #[track_caller]
    fn restored_values(&self, topic: &str) -> Vec<String> {
        eventually(|| (self.list_offset(topic, -1).error_code == 0).then_some(()));
        self.consume(topic, self.list_offset(topic, super::EARLIEST).offset)
    }
}
