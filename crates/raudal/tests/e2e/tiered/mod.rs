//! Tiered storage on a single node, with a folder as its bucket.

mod fetch;
mod offsets;
mod restore;
mod share_groups;

use std::path::{Path, PathBuf};

use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::records::{BatchBuilder, Compression, split_batches};
use tempfile::TempDir;
use types::{Clock as _, SystemClock};

use crate::share_delivery::member::{TOPIC, append, configure, eventually};
use crate::support::{Client, Server};

const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;

/// Records are uploaded within a fraction of a second.
const OVERRIDES: [&str; 9] = [
    "listeners=PLAINTEXT://localhost:0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.share.assignment.interval.ms=0",
    "remote.log.storage.system.enable=true",
    "remote.log.manager.task.interval.ms=50",
    "raudal.remote.roll.ms=100",
    "raudal.remote.delete.delay.ms=100",
];

/// A topic whose records leave the disk as soon as they are uploaded.
const TIERED: [(&str, &str); 2] = [
    ("remote.storage.enable", "true"),
    ("local.retention.ms", "1"),
];

/// A server and its bucket. The methods act on partition 0.
struct TieredServer {
    server: Server,
    client: Client,
    dir: TempDir,
    bucket: TempDir,
}

impl TieredServer {
    fn start(overrides: &[&str]) -> Self {
        let folder = || TempDir::new().expect("a folder");
        Self::start_in(folder(), folder(), overrides)
    }

    fn start_in(dir: TempDir, bucket: TempDir, overrides: &[&str]) -> Self {
        let url = format!("raudal.remote.url=file://{}", bucket.path().display());
        let settings = [&OVERRIDES[..], &[&url], overrides].concat();
        let args = settings.into_iter().flat_map(|text| ["--override", text]);
        let server = Server::start(dir.path(), &args.collect::<Vec<_>>());
        Self {
            client: Client::connect(server.port()),
            server,
            dir,
            bucket,
        }
    }

    /// Kills the server, and starts it with these overrides instead of the former ones.
    fn restart(self, overrides: &[&str]) -> Self {
        self.server.kill();
        Self::start_in(self.dir, self.bucket, overrides)
    }

    fn create_topic(&self, topic: &str, configs: &[(&str, &str)]) {
        let configs = configs.iter().map(|(name, value)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        });
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: topic.into(),
                num_partitions: 1,
                replication_factor: 1,
                configs: configs.collect(),
                ..CreatableTopic::default()
            }],
            timeout_ms: 30_000,
            validate_only: false,
        };
        let response = self.client.ask(&request, 7);
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
        self.await_offset(topic, EARLIEST, 0);
    }

    fn configure(&self, topic: &str, configs: &[(&str, &str)]) {
        configure(&self.client, TOPIC, topic, configs);
    }

    /// Appends a batch to a topic with [`TIERED`], and waits until it is only in the bucket.
    #[track_caller]
    fn fill(&self, topic: &'static str, values: &[&str]) {
        let base_offset = eventually(|| self.client.produce(topic, values).ok());
        let count = i64::try_from(values.len()).expect("a small batch");
        self.await_offset(topic, EARLIEST_LOCAL, base_offset + count);
    }

    /// Waits until the segments of `jobs` below `offset` have left the disk. `EARLIEST_LOCAL` rises up to a second
    /// earlier, and a crash in between brings them back.
    #[track_caller]
    fn await_trimmed(&self, offset: i64) {
        let first = format!("{offset:020}.log");
        eventually(|| {
            self.local_segments()
                .min()
                .filter(|lowest| lowest.ends_with(&first))
        });
    }

    /// The segment files of `jobs` on the disk.
    fn local_segments(&self) -> impl Iterator<Item = PathBuf> {
        let files = files_below(&self.dir.path().join("data/jobs-0")).into_iter();
        files.filter(|file| file.extension().is_some_and(|kind| kind == "log"))
    }

    /// Stops the uploads, so that further records stay on the disk.
    fn keep_on_disk(&self, topic: &str) {
        self.configure(
            topic,
            &[
                ("remote.log.copy.disable", "true"),
                ("local.retention.ms", "-2"),
            ],
        );
    }

    /// Appends a batch with these timestamps to the topic `jobs`.
    fn append_at(&self, timestamps: &[i64]) {
        let mut batch = BatchBuilder::new(Compression::Lz4);
        for timestamp in timestamps {
            batch.append(*timestamp, None, None, &[]).expect("appended");
        }
        assert_eq!(append(&self.client, batch, None), 0);
    }

    fn list_offset(&self, topic: &str, timestamp: i64) -> ListOffsetsPartitionResponse {
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: topic.into(),
                partitions: vec![ListOffsetsPartition {
                    timestamp,
                    ..ListOffsetsPartition::default()
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let mut response = self.client.ask(&request, 11);
        response.topics.remove(0).partitions.remove(0)
    }

    #[track_caller]
    fn await_offset(&self, topic: &str, timestamp: i64, expected: i64) {
        eventually(|| {
            let found = self.list_offset(topic, timestamp);
            (found.error_code == 0 && found.offset == expected).then_some(())
        });
    }

    fn fetch(&self, topic: &str, offset: i64) -> PartitionData {
        let mut response = self.client.ask(&fetch_request(&[(topic, offset)]), 12);
        response.responses.remove(0).partitions.remove(0)
    }

    /// The values from `offset` to the high watermark. Fails at any error code.
    #[track_caller]
    fn consume(&self, topic: &str, mut offset: i64) -> Vec<String> {
        let mut values = Vec::new();
        eventually(|| {
            let partition = self.fetch(topic, offset);
            assert_eq!(partition.error_code, 0, "at offset {offset}");
            for batch in split_batches(partition.records?.to_bytes()) {
                let batch = batch.expect("a whole batch");
                for record in batch.records(1 << 24).expect("records") {
                    let (record, header) = (record.expect("a record"), &batch.header);
                    if header.offset_at(record.offset_delta) >= offset && !header.is_control() {
                        let value = record.value.unwrap_or_default();
                        values.push(String::from_utf8_lossy(&value).into_owned());
                    }
                }
                offset = batch.header.next_offset();
            }
            (offset >= partition.high_watermark).then_some(())
        });
        values
    }

    /// The bucket's objects with this extension, ordered by their file names.
    fn objects(&self, extension: &str) -> Vec<PathBuf> {
        let mut files = files_below(self.bucket.path());
        files.retain(|file| file.extension().is_some_and(|found| found == extension));
        files.sort_by(|a, b| a.file_name().cmp(&b.file_name()));
        files
    }
}

fn now_ms() -> i64 {
    SystemClock::new().wall_ms()
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(path) else {
        return vec![path.to_owned()];
    };
    let paths = entries.flatten().map(|entry| entry.path());
    paths.flat_map(|path| files_below(&path)).collect()
}

/// A `read_committed` fetch of partition 0 of each topic, which hardly waits for new records.
fn fetch_request(positions: &[(&str, i64)]) -> FetchRequest {
    let topics = positions.iter().map(|(topic, offset)| FetchTopic {
        topic: (*topic).into(),
        partitions: vec![FetchPartition {
            fetch_offset: *offset,
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        }],
        ..FetchTopic::default()
    });
    FetchRequest {
        max_wait_ms: 1,
        min_bytes: 1,
        max_bytes: 50 << 20,
        isolation_level: 1,
        session_epoch: -1,
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}
