//! A recorder with its thread and its files, from one process of a broker to the next.

mod limits;

use std::fs;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use serde_json::json;
use tempfile::TempDir;
use types::{ManualClock, NodeId, TimestampMs};

use crate::testing::{BEGIN, Log, cause, config, fence, remove_topic, topic};
use crate::{
    Event, EventCode, EventPage, EventQuery, EventRecorder, EventStoreConfig, EventSubject,
    LIMIT_MAX, PastTopic, TopicHistoryQuery, TopicHistoryResult,
};

const DAY: Duration = Duration::from_hours(24);

/// A broker's disk and its clock.
struct Machine {
    dir: TempDir,
    clock: Arc<ManualClock>,
    retention_bytes: u64,
    queue_bytes: usize,
    is_expiry_suspended: bool,
    _time_hold: mpsc::Sender<()>,
}

impl Machine {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        fs::write(dir.path().join("meta.properties"), "").expect("written");
        let clock = Arc::new(ManualClock::at(BEGIN));
        Self {
            dir,
            clock,
            retention_bytes: 64 << 20,
            queue_bytes: 8 << 20,
            is_expiry_suspended: false,
            _time_hold: hold_paused_time(),
        }
    }

    /// A process that registers behind the log's last entry, and has not replayed anything yet.
    fn start(&self, log: &Log) -> EventRecorder {
        let settings = EventStoreConfig {
            node_id: NodeId(3),
            cluster_id: "ours".to_owned(),
            registered_at: log.image.offset() + 1,
            log_dir: self.dir.path().to_owned(),
            retention: 8 * DAY,
            retention_bytes: self.retention_bytes,
            queue_bytes: self.queue_bytes,
        };
        let recorder = EventRecorder::default();
        recorder.set_expiry_suspended(self.is_expiry_suspended);
        recorder.start(settings, Arc::clone(&self.clock) as _);
        recorder
    }

    /// A process that has replayed the whole log.
    fn replay(&self, log: &Log) -> EventRecorder {
        let recorder = self.start(log);
        follow(&recorder, log, 0);
        recorder
    }

    /// Ends a process, and copies its files: sled lets go of its lock some time after it is closed.
    async fn stop(&mut self, recorder: EventRecorder) {
        recorder.stop().await;
        let next = tempfile::tempdir().expect("a folder");
        for file in files(self.dir.path()) {
            let copy = next
                .path()
                .join(file.strip_prefix(self.dir.path()).expect("inside"));
            fs::create_dir_all(copy.parent().expect("inside")).expect("made");
            fs::copy(file, copy).expect("copied");
        }
        self.dir = next;
    }

    fn size_bytes(&self) -> u64 {
        let sizes = files(self.dir.path())
            .into_iter()
            .filter_map(|it| it.metadata().ok());
        sizes.map(|it| it.len()).sum()
    }
}

/// Keeps tokio's paused clock from advancing until the sender is dropped, so that no query or stop times out, however
/// slow the worker thread is. tokio does not skip ahead while a blocking task runs.
fn hold_paused_time() -> mpsc::Sender<()> {
    let (hold, released) = mpsc::channel();
    tokio::task::spawn_blocking(move || released.recv());
    hold
}

fn files(dir: &Path) -> Vec<std::path::PathBuf> {
    let paths = fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| it.path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

fn follow(recorder: &EventRecorder, log: &Log, from: usize) {
    for (before, after, records) in &log.entries[from..] {
        recorder.on_entry(before, after, records);
    }
}

fn all() -> EventQuery {
    EventQuery {
        limit: LIMIT_MAX,
        ..EventQuery::default()
    }
}

async fn find(recorder: &EventRecorder, query: EventQuery) -> EventPage {
    recorder.events("ana", query, Some).await.expect("answered")
}

async fn codes(recorder: &EventRecorder) -> Vec<String> {
    let events = find(recorder, all()).await.events.into_iter();
    events
        .map(|it| it.code)
        .filter(|code| code != "brokerRegistered")
        .collect()
}

async fn topic_at(recorder: &EventRecorder, at: TimestampMs) -> TopicHistoryResult {
    let topic = "t".to_owned();
    recorder
        .topic_at(TopicHistoryQuery { topic, at })
        .await
        .expect("answered")
}

async fn exactly(recorder: &EventRecorder, at: TimestampMs) -> Option<PastTopic> {
    match topic_at(recorder, at).await {
        TopicHistoryResult::Exactly { topic } => topic,
        other => panic!("{other:?}"),
    }
}

fn local(about: EventSubject<'_>) -> Event {
    Event::new(EventCode::LogTruncated, about, String::new(), json!({}))
}

#[tokio::test(start_paused = true)]
async fn a_replay_after_a_restart_adds_only_what_is_new() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("User:ana", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    machine.clock.advance(Duration::from_millis(1500));
    recorder.record(local(EventSubject::Partition("t", 0)));
    machine.stop(recorder).await;
    log.decide("User:ana", vec![remove_topic(1)]);
    let recorder = machine.replay(&log);
    assert_eq!(
        codes(&recorder).await,
        ["topicCreated", "logTruncated", "topicDeleted"]
    );
    let newest = find(
        &recorder,
        EventQuery {
            limit: 1,
            until: Some(BEGIN + 1000),
            ..all()
        },
    )
    .await;
    assert_eq!(
        (&*newest.events[0].code, newest.more),
        ("topicCreated", true)
    );
}

#[tokio::test(start_paused = true)]
async fn a_topic_is_known_at_every_moment_also_once_its_name_has_another_one() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("", topic(1, "t", 40));
    log.decide(
        "",
        vec![
            config("t", "retention.ms", "5"),
            config("", "min.insync.replicas", "2"),
        ],
    );
    log.decide("", vec![fence(1, true)]);
    log.decide("", vec![remove_topic(1)]);
    log.decide("", [vec![fence(1, false)], topic(2, "t", 3)].concat());
    let recorder = machine.replay(&log);
    let mut seen = Vec::new();
    for second in 0..=5 {
        let topic = exactly(&recorder, BEGIN + 1000 * second).await;
        seen.push(topic.map(|it| {
            let leaders: i32 = it.partitions.iter().map(|it| it.leader).sum();
            (
                it.partitions.len(),
                leaders,
                it.configs.len(),
                it.min_isr.unwrap_or(0),
            )
        }));
    }
    let expected = [
        None,
        Some((40, 40, 0, 1)),
        Some((40, 40, 1, 2)),
        Some((40, 80, 1, 2)),
        None,
        Some((3, 3, 0, 2)),
    ];
    assert_eq!(seen, expected);
    assert_eq!(
        topic_at(&recorder, BEGIN - 1).await,
        TopicHistoryResult::Nothing { since: Some(BEGIN) }
    );
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_leaves_a_gap_that_is_told_and_the_time_before_it_known() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    machine.stop(recorder).await;
    log.decide("", vec![remove_topic(1)]);
    let recorder = machine.start(&log);
    log.decide("", Vec::new());
    machine.clock.set_wall_ms(log.now());
    recorder.on_entry(&log.image, &log.image, &[]);
    assert_eq!(codes(&recorder).await, ["topicCreated", "eventsMissed"]);
    assert!(exactly(&recorder, BEGIN + 1000).await.is_some());
    let within = topic_at(&recorder, BEGIN + 2500).await;
    assert!(
        matches!(within, TopicHistoryResult::Earlier { topic: Some(_), as_of } if as_of == BEGIN + 1000)
    );
    assert_eq!(exactly(&recorder, log.now()).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_store_that_is_damaged_or_of_another_log_is_begun_anew() {
    let mut long = Log::of_three();
    long.decide("", topic(1, "t", 1));
    for damaged in ["db", "conf", "no file"] {
        let mut machine = Machine::new();
        let recorder = machine.replay(&long);
        machine.stop(recorder).await;
        for file in files(machine.dir.path())
            .iter()
            .filter(|it| it.ends_with(damaged))
        {
            fs::write(file, vec![0x5a; 300_000]).expect("written");
        }
        let (recorder, expected) = match damaged {
            "no file" => (machine.replay(&Log::of_three()), &["historyBegun"][..]),
            _ => (machine.replay(&long), &["historyBegun", "topicCreated"][..]),
        };
        assert_eq!(codes(&recorder).await, expected, "{damaged}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_disk_the_newest_events_are_in_memory() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    fs::remove_file(machine.dir.path().join("meta.properties")).expect("removed");
    let recorder = machine.replay(&log);
    log.decide("", topic(1, "t", 1));
    follow(&recorder, &log, 1);
    assert_eq!(codes(&recorder).await, ["topicCreated"]);
    assert_eq!(
        topic_at(&recorder, log.now()).await,
        TopicHistoryResult::Nothing { since: None }
    );
    assert_eq!(machine.size_bytes(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_question_waits_for_the_next_event_that_it_wants() {
    let machine = Machine::new();
    let recorder = machine.replay(&Log::of_three());
    let after = Some(find(&recorder, all()).await.cursor);
    let about = Some("topic/t".to_owned());
    let waiting = find(
        &recorder,
        EventQuery {
            after,
            about,
            wait_ms: 25_000,
            ..all()
        },
    );
    let telling = async {
        recorder.record(local(EventSubject::Partition("other", 0)));
        find(&recorder, all()).await;
        recorder.record(local(EventSubject::Partition("t", 0)));
    };
    let (found, ()) = tokio::join!(waiting, telling);
    assert_eq!(
        found.events.iter().map(|it| &*it.about).collect::<Vec<_>>(),
        ["partition/t-0"]
    );
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_local_events_is_counted() {
    let machine = Machine::new();
    let recorder = machine.replay(&Log::of_three());
    (0..250).for_each(|index| recorder.record(local(EventSubject::Partition("t", index))));
    find(&recorder, all()).await;
    machine.clock.advance(Duration::from_secs(2));
    let codes = vec!["eventsMissed".to_owned()];
    let found = find(
        &recorder,
        EventQuery {
            codes,
            wait_ms: 25_000,
            ..all()
        },
    )
    .await;
    assert_eq!(found.events[0].details["count"], 150);
}

#[tokio::test(start_paused = true)]
async fn the_oldest_go_when_the_store_is_too_large_or_they_are_too_old() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    machine.retention_bytes = 4 << 20;
    log.decide("", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    // Each change is kept with about 5 KB: 5 MB in all.
    for round in 0..1000 {
        let value = format!("{round:01000}");
        log.decide("", vec![config("t", "retention.ms", &value)]);
        follow(&recorder, &log, log.entries.len() - 1);
        if round % 50 == 0 {
            find(&recorder, EventQuery::default()).await;
            assert!(machine.size_bytes() <= machine.retention_bytes, "{round}");
        }
    }
    let kept = find(&recorder, all()).await.events;
    assert!((20..500).contains(&kept.len()), "{}", kept.len());
    assert_eq!(kept.last().map(|it| it.at), Some(log.now()));
    let oldest = exactly(&recorder, kept[0].at).await.expect("was there");
    assert_eq!(kept[0].details["after"], oldest.configs["retention.ms"]);
    assert!(matches!(
        topic_at(&recorder, BEGIN + 1000).await,
        TopicHistoryResult::Nothing { .. }
    ));

    machine.stop(recorder).await;
    let size_bytes = machine.size_bytes();
    machine.clock.advance(9 * DAY);
    let recorder = machine.replay(&log);
    assert_eq!(find(&recorder, all()).await.events, []);
    assert!(exactly(&recorder, BEGIN + 800_000_000).await.is_some());
    assert!(machine.size_bytes() < size_bytes / 2);
}

#[tokio::test(start_paused = true)]
#[expect(
    clippy::disallowed_methods,
    reason = "the folder only has to be gone for a moment"
)]
async fn a_store_that_has_failed_once_keeps_what_it_had() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    log.decide("", vec![config("t", "retention.ms", "5")]);
    follow(&recorder, &log, 2);
    find(&recorder, all()).await;
    let (folder, away) = (
        machine.dir.path().join("events"),
        machine.dir.path().join("away"),
    );
    fs::rename(&folder, &away).expect("moved");
    recorder.record(local(EventSubject::Partition("t", 0)));
    let is_closed = |known| known == TopicHistoryResult::Nothing { since: None };
    assert!(is_closed(topic_at(&recorder, log.now()).await));
    fs::rename(&away, &folder).expect("moved");
    // sled lets go of its lock some time after it is closed.
    while is_closed(topic_at(&recorder, log.now()).await) {
        machine.clock.advance(Duration::from_secs(30));
    }
    assert!(exactly(&recorder, BEGIN + 1000).await.is_some());
    assert!(!codes(&recorder).await.contains(&"historyBegun".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn one_decision_by_a_wrong_clock_does_not_stop_the_history() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    log.append(vec![cause("", BEGIN + 365 * 86_400_000).into()]);
    log.decide("", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    assert!(exactly(&recorder, BEGIN + 3_600_000).await.is_some());
}

#[tokio::test(start_paused = true)]
async fn a_topic_whose_events_were_summarised_says_so() {
    let (machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("", [topic(1, "large", 100), topic(2, "t", 1)].concat());
    log.decide("", vec![fence(1, true)]);
    let about = Some("topic/t".to_owned());
    let found = find(&machine.replay(&log), EventQuery { about, ..all() }).await;
    assert!(found.events.iter().any(|it| it.code == "eventsSummarised"));
}

#[tokio::test(start_paused = true)]
async fn a_start_with_a_wrong_clock_removes_no_events_while_expiry_is_suspended() {
    let (mut machine, mut log) = (Machine::new(), Log::of_three());
    log.decide("User:ana", topic(1, "t", 1));
    let recorder = machine.replay(&log);
    machine.stop(recorder).await;
    machine.is_expiry_suspended = true;
    machine.clock.advance(30 * DAY);
    let recorder = machine.replay(&log);
    // The worker prunes before it answers its first query.
    find(&recorder, all()).await;
    machine.clock.set_wall_ms(BEGIN);
    assert_eq!(codes(&recorder).await, ["topicCreated"]);
}
