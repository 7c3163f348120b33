//! The memory budget of the queue, and the decision whether the store has room for topic history.

use super::*;
use crate::EventQueryError;

/// Runs `act` while the worker is held up in a query.
async fn while_worker_waits(recorder: &EventRecorder, act: impl FnOnce()) {
    let (release, released) = mpsc::channel::<()>();
    let released = Arc::new(parking_lot::Mutex::new(released));
    let is_waiting = Arc::new(tokio::sync::Notify::new());
    let waits = Arc::clone(&is_waiting);
    let sight = move |event| {
        waits.notify_one();
        released.lock().recv().expect_err("dropped");
        Some(event)
    };
    let acting = async {
        is_waiting.notified().await;
        act();
        drop(release);
    };
    let (found, ()) = tokio::join!(recorder.events("bo", all(), sight), acting);
    found.expect("answered");
}

#[tokio::test(start_paused = true)]
async fn a_query_of_a_stalled_worker_times_out_by_tokios_clock() {
    let machine = Machine::new();
    let recorder = machine.replay(&Log::of_three());
    let (release, released) = mpsc::channel::<()>();
    let released = Arc::new(parking_lot::Mutex::new(released));
    let sight = move |event| {
        released.lock().recv().expect_err("dropped");
        Some(event)
    };
    let later = tokio::time::advance(Duration::from_secs(11));
    let (found, ()) = tokio::join!(recorder.events("bo", all(), sight), later);
    assert_eq!(found.err(), Some(EventQueryError));
    drop(release);
    assert!(!find(&recorder, all()).await.events.is_empty());
}

/// Adds entries that set the retention of the topic `t` to 0, 1, 2 and so on, each with 1,000 digits.
fn change_retention(log: &mut Log, count: usize) {
    for round in 0..count {
        log.decide(
            "",
            vec![config("t", "retention.ms", &format!("{round:01000}"))],
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_event_queue_stays_within_its_budget_and_reports_what_it_drops() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    machine.queue_bytes = 12_000;
    log.decide("", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    change_retention(&mut log, 30);
    machine.clock.set_wall_ms(log.now());
    while_worker_waits(&recorder, || {
        follow(&recorder, &log, 2);
        let (used_bytes, limit_bytes) = recorder.used_and_limit_bytes();
        assert!((10_000..=limit_bytes).contains(&used_bytes), "{used_bytes}");
    })
    .await;

    // The history is current again although no later entry has come.
    let newest = exactly(&recorder, log.now()).await.expect("exists");
    assert_eq!(newest.configs["retention.ms"].parse(), Ok(29));
    let in_gap = topic_at(&recorder, log.now() - 1000).await;
    assert!(matches!(in_gap, TopicHistoryResult::Earlier { .. }));
    let codes = codes(&recorder).await;
    let count = |code: &str| codes.iter().filter(|it| *it == code).count();
    assert_eq!(count("eventsMissed"), 1);
    assert_eq!(count("configChanged") + recorder.dropped_count(), 30);
    assert_eq!(recorder.used_and_limit_bytes(), (0, 12_000));
}

#[tokio::test(start_paused = true)]
async fn the_event_queue_takes_one_entry_of_any_size_and_counts_local_events() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    machine.queue_bytes = 100;
    let recorder = machine.replay(&log);
    log.decide("", topic(1, "t", 50));
    while_worker_waits(&recorder, || {
        follow(&recorder, &log, 1);
        recorder.record(local(EventSubject::Broker(3)));
    })
    .await;
    assert_eq!(codes(&recorder).await, ["topicCreated"]);
    assert_eq!(recorder.dropped_count(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_behind_waiting_entries_is_a_gap_and_no_drop() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    let recorder = machine.replay(&log);
    log.decide("", topic(1, "t", 1));
    while_worker_waits(&recorder, || {
        follow(&recorder, &log, 1);
        log.decide("", vec![remove_topic(1)]);
        machine.clock.set_wall_ms(log.now());
        recorder.on_entry(&log.image, &log.image, &[]);
    })
    .await;
    assert_eq!(codes(&recorder).await, ["topicCreated", "eventsMissed"]);
    assert_eq!(exactly(&recorder, log.now()).await, None);
    assert_eq!(recorder.dropped_count(), 0);
}

/// Creates and deletes 50 topics at a time until the store has been pruned.
async fn churn_until_pruned(machine: &Machine, recorder: &EventRecorder, log: &mut Log) {
    for round in 0.. {
        let (ids, from) = (100..150, log.entries.len());
        let create = |id| topic(id, &format!("test-{round}-{id}"), 1);
        log.decide("", ids.clone().flat_map(create).collect());
        log.decide("", ids.map(remove_topic).collect());
        follow(recorder, log, from);
        topic_at(recorder, log.now()).await;
        if files(&machine.dir.path().join("events/1")).is_empty() {
            return;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_live_topics_can_disable_the_topic_history() {
    for (partition_count, has_history) in [(5000, true), (40_000, false)] {
        let (mut machine, mut log) = (Machine::new(), Log::of_three());
        machine.retention_bytes = 4 << 20;
        log.decide("", topic(1, "t", partition_count));
        let recorder = machine.replay(&log);
        churn_until_pruned(&machine, &recorder, &mut log).await;
        let known = topic_at(&recorder, log.now()).await;
        let is_known = matches!(known, TopicHistoryResult::Exactly { topic: Some(_) });
        assert_eq!(is_known, has_history, "{partition_count} partitions");
        assert!(machine.size_bytes() < machine.retention_bytes / 8 * 5);
    }
}
