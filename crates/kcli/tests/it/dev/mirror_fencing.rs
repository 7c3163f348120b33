//! What a mirror does with the late batches of its predecessors.

use std::path::Path;

use client::producer::SealedBatch;
use client::{Address, Client, Config};
use protocol::records::{BatchBuilder, Compression};
use tokio::runtime::Runtime;
use types::{ErrorCode, Offset, ProducerIdAndEpoch};

use super::background::BackgroundKcli;
use super::migrate::{await_values, write};
use super::mirror::{start, wait_for, write_file};
use crate::cluster::Cluster;

/// The time of all records, so that a record which a test writes to both clusters is the same in both.
const TIME: &str = "2100-01-01T00:00:00Z";
const TIME_MS: i64 = 4_102_444_800_000;

/// Appends a batch with one record to `A.t-0`, as this producer with this sequence.
fn append(
    cluster: &Cluster,
    producer: ProducerIdAndEpoch,
    sequence: i32,
    value: &str,
) -> client::Result<Offset> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(producer.id, producer.epoch, sequence);
    builder
        .append(TIME_MS, None, Some(value.as_bytes()), &[])
        .expect("fits");
    let config = Config::new(vec![Address::new("127.0.0.1", cluster.base_port())]);
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::connect(config).await?;
        let batch = SealedBatch {
            topic: client.topic("A.t").await?,
            partition: 0,
            records: builder.build().expect("a batch").bytes.into(),
        };
        client
            .appender(1)
            .await?
            .append(vec![batch])
            .await
            .remove(0)
    })
}

fn start_clusters(binary: &Path) -> (Cluster, Cluster) {
    let (source, target) = (Cluster::new(1), Cluster::new(1));
    let options = format!("-c log.message.timestamp.after.max.ms={}", i64::MAX);
    start(&source, binary, &options);
    start(&target, binary, &options);
    write_file(&source, &target, "emit.heartbeats.enabled = false\n");
    (source, target)
}

/// Starts a mirror, and waits until it has stored a position at this offset of the source.
fn mirror_up_to(target: &Cluster, end: Offset) -> BackgroundKcli {
    let mirror = BackgroundKcli::start(target, "mirror run mm2");
    wait_for(&format!("the position {end}"), || {
        let status = target.kcli("mirror status mm2 -o json").json();
        status[0]["partitions"][0]["copiedEnd"] == end
    });
    mirror
}

pub(crate) fn a_mirror_fences_late_batches_after_the_source_has_deleted_their_records(
    binary: &Path,
) {
    let (source, target) = start_clusters(binary);
    let produce = |values| write(&source, &format!("t --timestamp {TIME}"), values);
    let trim = || source.kcli("topic trim t --before end --yes").ok();
    source.kcli("topic create t -p 1").ok();
    produce("a");
    mirror_up_to(&target, 1).interrupt();
    let producers = target.kcli("txn producers A.t -o json").ok().json();
    let id = producers[0]["producerId"].as_i64().expect("a producer ID");
    let append_late = |epoch, sequence, value: &str| {
        append(&target, ProducerIdAndEpoch::new(id, epoch), sequence, value)
    };

    // `b` and `c` are in flight with the sequences 1 and 2. Only the position tells the third mirror of the deletion.
    produce("b c");
    trim();
    mirror_up_to(&target, 3).interrupt();
    produce("d");
    mirror_up_to(&target, 4).interrupt();
    let rejected = append_late(0, 2, "c").expect_err("`c` must not follow `d`");
    assert_eq!(rejected.code(), Some(ErrorCode::InvalidProducerEpoch));

    // A deposed mirror copies further records before there is one for the fence.
    produce("e");
    trim();
    let _mirror = mirror_up_to(&target, 5);
    for (sequence, value) in [(1, "e"), (2, "f"), (3, "g")] {
        append_late(1, sequence, value).expect("not fenced yet");
    }
    produce("f g h");
    await_values(&target, "A.t", "a d e f g h");
    let rejected = append_late(1, 4, "h").expect_err("`h` is copied");
    assert_eq!(rejected.code(), Some(ErrorCode::InvalidProducerEpoch));
}
