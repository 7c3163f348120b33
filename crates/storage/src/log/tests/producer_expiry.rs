//! Expired producers stay out of every state that is copied or rebuilt, and live ones stay in it.

use std::time::Duration;

use super::*;

const YEAR_AGO_MS: i64 = NOW_MS - 365 * 24 * HOUR_MS;

fn bench() -> Bench {
    let mut bench = Bench::new();
    bench.config.producer_id_expiration_ms = HOUR_MS;
    bench.config.segment_bytes = 1 << 20;
    bench
}

/// A batch as a mirror writes it, with a timestamp that has long expired.
fn old_batch(id: i64, sequence: i32) -> ValidatedBatch {
    let mut builder = builder(1, YEAR_AGO_MS);
    builder.set_producer(ProducerId(id), ProducerEpoch(0), sequence);
    ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap()
}

fn write(log: &mut Log, id: i64, sequence: i32) -> AppendInfo {
    (log.append_as_leader(&[old_batch(id, sequence)], EPOCH)).unwrap()
}

fn ids(log: &Log) -> Vec<i64> {
    let mut ids: Vec<_> = log.producers().iter().map(|it| it.producer_id.0).collect();
    ids.sort_unstable();
    assert_eq!(log.dir_state.producer_limit().count(), ids.len());
    ids
}

/// Producer 1 has an open transaction, 2 keeps writing, and 100 to 199 wrote two hours ago. Nothing has expired yet.
fn with_silent_producers(bench: &Bench) -> Log {
    let mut log = bench.create();
    let mut builder = builder(1, NOW_MS);
    builder.set_producer(ProducerId(1), ProducerEpoch(0), 0);
    builder.set_transactional(true);
    let open = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
    let origin = crate::AppendOrigin::Producer(crate::TxnVerification::Unchecked);
    (log.append_as_leader(&[open.with_origin(origin)], EPOCH)).unwrap();
    write(&mut log, 2, 0);
    (100..200).for_each(|id| assert!(write(&mut log, id, 0).is_new_producer));
    bench.clock.advance(Duration::from_hours(2));
    for _ in 0..10 {
        append(&mut log, 1);
    }
    (1..4).for_each(|sequence| assert!(!write(&mut log, 2, sequence).is_new_producer));
    log
}

fn with_expired_producers(bench: &Bench) -> Log {
    let mut log = with_silent_producers(bench);
    assert!(log.expire_producers(NOW_MS + 2 * HOUR_MS, log.log_end_offset()));
    log
}

fn check_live_producers(log: &mut Log) {
    assert_eq!(ids(log), [1, 2]);
    assert_eq!(log.first_open_transaction(), Some(0));
    assert!(write(log, 2, 1).duplicate);
}

fn copy(leader: &Log, follower: &mut Log) {
    while follower.log_end_offset() < leader.log_end_offset() {
        let (reader, offset) = (leader.reader(), follower.log_end_offset());
        let read = reader.read(offset, 1 << 20, Offset::MAX, true).unwrap();
        follower.append_as_follower(read.bytes).unwrap();
    }
}

/// Opens the log as a broker does whose clock is confirmed.
fn open_at(bench: &Bench, now_ms: i64, shutdown: LastShutdown) -> Log {
    let deps = LogDeps {
        disk: Arc::new(bench.disk.clone()),
        clock: Arc::clone(&bench.clock) as _,
    };
    let (manifest, _) =
        crate::manifest::Manifest::open(&deps.disk, "/data/t-0.manifest".into()).unwrap();
    let dir_state = DirState::new(Path::new("/data"), None, manifest, Arc::default());
    dir_state.producer_limit().set_expiry_ms(now_ms);
    let opened = Log::open_in(bench.options(0, shutdown), deps, dir_state);
    opened.unwrap().0
}

#[test]
fn a_follower_forgets_the_producers_below_the_expiry_offset_whenever_it_arrives() {
    let leader = with_expired_producers(&bench());
    for is_known_before in [true, false] {
        let mut follower = bench().create();
        if !is_known_before {
            copy(&leader, &mut follower);
        }
        follower.raise_producer_expiry_offset(leader.producer_expiry_offset());
        if is_known_before {
            copy(&leader, &mut follower);
        }
        check_live_producers(&mut follower);
    }
}

#[test]
fn a_follower_that_leads_before_it_has_reached_the_expiry_offset_recognizes_retries() {
    let mut log = bench().create();
    log.raise_producer_expiry_offset(100);
    write(&mut log, 7, 0);
    assert!(write(&mut log, 7, 0).duplicate);
}

#[test]
fn expired_producers_return_neither_with_a_start_nor_with_a_truncation() {
    let rebuilds: [fn(&Bench, Log) -> Log; 3] = [
        Bench::reopen,
        |bench, mut log| {
            log.store_producer_expiry();
            bench.kill(log)
        },
        |_, mut log| {
            log.truncate_to(log.log_end_offset() - 1).unwrap();
            log
        },
    ];
    for rebuild in rebuilds {
        let bench = bench();
        let mut log = rebuild(&bench, with_expired_producers(&bench));
        log.expire_producers(NOW_MS + 2 * HOUR_MS + 1, 0);
        check_live_producers(&mut log);
    }
}

#[test]
fn a_snapshot_job_leaves_out_expired_producers() {
    let log = with_expired_producers(&bench());
    let end = log.log_end_offset();
    let snapshot = log.producer_snapshot_job(end).run().unwrap();
    let producers = crate::producers::describe_snapshot(&snapshot, end).unwrap();
    assert_eq!(producers.len(), 2);
}

#[test]
fn a_start_skips_the_producers_that_have_expired_since_the_shutdown() {
    let bench = bench();
    with_silent_producers(&bench).close().unwrap();
    check_live_producers(&mut open_at(
        &bench,
        NOW_MS + 2 * HOUR_MS,
        LastShutdown::Clean,
    ));
    bench.disk.remove(&bench.path("producer-expiry")).unwrap();
    let by_segment = |now_ms| ids(&open_at(&bench, now_ms, LastShutdown::Unclean)).len();
    assert_eq!(by_segment(NOW_MS + 3 * HOUR_MS - 1), 102);
    assert_eq!(by_segment(NOW_MS + 3 * HOUR_MS), 1);
}

#[test]
fn a_stored_expiry_offset_does_not_apply_to_records_that_have_replaced_truncated_ones() {
    let bench = bench();
    let mut log = with_expired_producers(&bench);
    log.store_producer_expiry();
    log.truncate_to(50).unwrap();
    let retry = |log: &mut Log| log.append_as_leader(&[old_batch(7, 0)], LeaderEpoch(1));
    retry(&mut log).unwrap();
    drop(log);
    let mut log = open_at(&bench, NOW_MS + 2 * HOUR_MS, LastShutdown::Unclean);
    assert_eq!(ids(&log), [1, 7]);
    assert!(retry(&mut log).unwrap().duplicate);
}

#[test]
fn a_log_that_is_restored_from_the_bucket_keeps_only_the_producers_of_its_snapshot() {
    let leader = with_expired_producers(&bench());
    let snapshot = leader.producer_snapshot_job(leader.log_end_offset()).run();
    let mut restored = bench().create();
    copy(&leader, &mut restored);
    restored.on_segment_restored(&snapshot.unwrap());
    restored.expire_producers(NOW_MS + 599_999, 0);
    check_live_producers(&mut restored);
    restored.expire_producers(NOW_MS + 600_000, 0);
    assert_eq!(ids(&restored), [1]);
}

#[test]
fn the_producer_limit_rejects_only_the_first_batches_of_new_producers_on_the_leader() {
    let mut log = bench().create();
    let limit = Arc::clone(log.dir_state.producer_limit());
    limit.set_count_max(Some(4));
    (10..14).for_each(|id| assert!(write(&mut log, id, 0).is_new_producer));
    let try_write =
        |log: &mut Log, id, sequence| log.append_as_leader(&[old_batch(id, sequence)], EPOCH);
    let is_rejected =
        |result| matches!(result, Err(AppendError::TooManyProducers { count_max: 4 }));
    assert!(is_rejected(try_write(&mut log, 14, 0)));
    write(&mut log, 10, 1);
    append(&mut log, 1);
    // An older producer moves here from another partition, as long as the reserve lasts.
    write(&mut log, 3, 5);
    assert!(is_rejected(try_write(&mut log, 4, 5)));
    assert_eq!(limit.rejected_count(), 2);

    let mut follower = bench().create();
    follower.dir_state.producer_limit().set_count_max(Some(1));
    copy(&log, &mut follower);
    assert_eq!(ids(&follower), ids(&log));

    limit.set_count_max(None);
    let overtaking = try_write(&mut log, 14, 1);
    assert!(matches!(
        overtaking,
        Err(AppendError::OutOfOrderSequence { .. })
    ));
    write(&mut log, 14, 0);
    drop(log);
    assert_eq!(limit.count(), 0);
}

#[test]
fn the_unused_ids_of_another_broker_cannot_use_the_reserve_of_existing_producers() {
    let mut log = bench().create();
    log.dir_state.producer_limit().set_count_max(Some(8));
    for id in [0, 1, 2, 3, 5, 2000, 2001, 3000] {
        write(&mut log, id, 0);
    }
    for id in [6, 2002, 3001, 4000] {
        let result = log.append_as_leader(&[old_batch(id, 0)], EPOCH);
        let is_rejected = matches!(result, Err(AppendError::TooManyProducers { .. }));
        assert!(is_rejected, "{id}");
    }
    write(&mut log, 4, 0);
    // This producer has written only to other brokers so far.
    write(&mut log, 1000, 0);
}
