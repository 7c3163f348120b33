use std::io::{ErrorKind, IoSlice};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchBuilder, Compression, CompressionLevels};
use types::{LeaderEpoch, ManualClock, Offset, TopicPartition};

use super::*;
use crate::Error;
use crate::disk::fault::DiskFault;
use crate::disk::{Disk, FaultDisk, write_all_at};

const LOG: &str = "/data/t-0";
const ACTIVE: &str = "/data/t-0/00000000000000000011.log";

/// Messages as Kafka has written them.
fn old(name: &str) -> Vec<u8> {
    let sets = include_str!("../../../protocol/tests/kafka_batches/messages.txt");
    let start = format!("set {name} x");
    let hex = sets.lines().find_map(|it| it.strip_prefix(&start)).unwrap();
    let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    (0..hex.len()).step_by(2).map(byte).collect()
}

fn batch(offset: Offset) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(offset);
    builder.set_leader_epoch(LeaderEpoch(3));
    builder.append(1, None, Some(b"new"), &[]).unwrap();
    builder.build().unwrap().bytes.into()
}

fn write(disk: &FaultDisk, path: &str, bytes: &[u8]) {
    let file = disk.create(Path::new(path)).unwrap();
    file.set_len(0).unwrap();
    write_all_at(&*file, &mut [IoSlice::new(bytes)], 0).unwrap();
    file.sync().unwrap();
    for dir in Path::new(path).ancestors().skip(1) {
        disk.sync_dir(dir).unwrap();
    }
}

/// Offsets 0 to 3 and 7 to 10 in old formats, 11 and 12 in v2, and then `tail`.
fn kafkas(tail: &[u8]) -> FaultDisk {
    let disk = FaultDisk::new(Arc::new(ManualClock::at(5)));
    disk.create_dir(Path::new(LOG)).unwrap();
    let first = [old("v0-none-first"), old("v1-gzip-append-time")].concat();
    write(&disk, "/data/t-0/00000000000000000000.log", &first);
    write(&disk, "/data/t-0/00000000000000000000.index", &[1; 8]);
    write(&disk, ACTIVE, &[&batch(11), &batch(12), tail].concat());
    disk
}

/// The directory, its log, and the batches of that.
fn survey(
    disk: &FaultDisk,
    crash: KafkaShutdown,
) -> Result<(KafkaDir, LogSurvey, Vec<Bytes>), Error> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let dir = KafkaDir::read(&disk, Path::new("/data"), crash)?;
    let durable = dir.recovery_points.values().next().copied().unwrap_or(0);
    let mut batches = Vec::new();
    let mut keep = |found: &FoundBatch| batches.push(found.batch.bytes.clone());
    let levels = CompressionLevels::DEFAULT;
    let log = survey_log(
        &disk,
        Path::new(LOG),
        dir.ending,
        durable,
        levels,
        &mut keep,
    )?;
    Ok((dir, log, batches))
}

/// With segments so small that the old one becomes three.
fn prepare(disk: &FaultDisk) -> Result<(), Error> {
    let (dir, log, _) = survey(disk, KafkaShutdown::Killed)?;
    dir.prepare_with(&[(TopicPartition::new("t", 0), log)], 7, 170, &|_| {})
}

#[test]
fn compressed_messages_are_converted_at_the_given_level() {
    let disk = kafkas(&[]);
    let (dir, _, at_default_level) = survey(&disk, KafkaShutdown::Killed).unwrap();
    let levels = CompressionLevels {
        gzip: 1,
        ..CompressionLevels::DEFAULT
    };
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let log = survey_log(&shared, Path::new(LOG), dir.ending, 0, levels, &mut |_| {}).unwrap();
    dir.prepare(&[(TopicPartition::new("t", 0), log)], 7, &|_| {})
        .unwrap();
    let (_, _, converted) = survey(&disk, KafkaShutdown::Killed).unwrap();
    assert_eq!(converted.len(), at_default_level.len());
    assert_ne!(converted, at_default_level);
}

#[test]
fn a_failure_or_a_power_cut_at_any_step_loses_nothing_and_the_next_try_finishes() {
    let torn = &batch(13)[..40];
    let (_, log, expected) = survey(&kafkas(torn), KafkaShutdown::Killed).unwrap();
    assert_eq!(
        (log.record_count, log.end_offset, log.torn_bytes),
        (10, 13, 40)
    );
    for fault in [DiskFault::Killed, DiskFault::Error(ErrorKind::StorageFull)] {
        for step in 0.. {
            let disk = kafkas(torn);
            disk.plan(None, step, u64::MAX, fault);
            let is_done = prepare(&disk).is_ok();
            disk.crash(Some(step));
            assert_eq!(
                survey(&disk, KafkaShutdown::Killed).unwrap().2,
                expected,
                "{step}"
            );
            prepare(&disk).unwrap();
            disk.crash(None);
            let (dir, log, batches) = survey(&disk, KafkaShutdown::Killed).unwrap();
            assert_eq!(batches, expected, "{step}");
            assert_eq!((log.old_segments().count(), log.torn_bytes), (0, 0));
            assert_eq!(log.segments.len(), 4);
            assert_eq!(dir.recovery_points.into_values().next(), Some(13));
            let files = disk.list(Path::new(LOG)).unwrap();
            assert_eq!(files.len(), 4, "{step}: {files:?}");
            if is_done {
                assert!(step > 30);
                break;
            }
        }
    }
}

#[test]
fn only_what_the_ending_explains_is_a_torn_tail() {
    let mut flipped = batch(13);
    flipped[30] ^= 1;
    let clean = KafkaShutdown::Clean { broker_epoch: None };
    for (tail, ending, is_torn) in [
        (&flipped[..40], clean, false),
        (&flipped[..40], KafkaShutdown::Killed, true),
        (&[0; 100][..], KafkaShutdown::Killed, true),
        (&flipped[..], KafkaShutdown::Killed, false),
        (&flipped[..], KafkaShutdown::MachineDown, true),
        (&batch(12)[..], KafkaShutdown::MachineDown, false),
    ] {
        match survey(&kafkas(tail), ending) {
            Ok((_, log, _)) => assert!(is_torn && log.torn_bytes == tail.len() as u64),
            Err(error) => assert!(
                !is_torn && matches!(error, Error::Corrupt { .. }),
                "{error}"
            ),
        }
    }
}

#[test]
fn durable_records_are_never_taken_for_a_torn_tail() {
    for tail in [&batch(13)[..40], &[]] {
        let disk = kafkas(tail);
        let checkpoint = b"0\n1\nt 0 14\n";
        write(&disk, "/data/recovery-point-offset-checkpoint", checkpoint);
        let error = survey(&disk, KafkaShutdown::MachineDown).unwrap_err();
        assert!(
            matches!(error, Error::Corrupt { offset: 13, .. }),
            "{error}"
        );
    }
}

#[test]
fn a_clean_shutdown_without_an_epoch_gets_one() {
    let disk = kafkas(&[]);
    write(&disk, "/data/.kafka_cleanshutdown", b"");
    prepare(&disk).unwrap();
    let broker_epoch = Some(7);
    let ending = survey(&disk, KafkaShutdown::Killed).unwrap().0.ending;
    assert_eq!(ending, KafkaShutdown::Clean { broker_epoch });
}
