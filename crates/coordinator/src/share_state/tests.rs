//! A share state shard on an in-memory partition.

mod model;

use std::cell::Cell;
use std::rc::Rc;

use bytes::Bytes;
use metadata::{MetadataImage, replay, v1};
use protocol::messages::write_share_group_state::StateBatch;
use types::{SharePartitionKey, TopicId, Uuid};

use super::ShareStateRequest::{Delete, ReadSummary};
use super::ranges::{ACKNOWLEDGED, ARCHIVED, ARCHIVING, AVAILABLE};
use super::*;
use crate::runtime::testing::{TestEvent, TestRuntime, context, millis};
use crate::runtime::{CoordinatorShard as _, ReplayEntry};
use crate::testing::{partition_record, topic_record};

const INTERVAL: Duration = Duration::from_mins(5);
const SETTINGS: ShareStateSettings = ShareStateSettings {
    updates_per_snapshot: 5,
    cold_snapshot_interval: INTERVAL,
    prune_interval: INTERVAL,
    commit_timeout: Duration::from_secs(5),
};
const TOPIC_ID: [u8; 16] = [1; 16];
const STATE_EPOCH: i32 = 3;

/// First offset, last offset, delivery state and delivery count.
type Range = (Offset, Offset, i8, i16);

struct Scene {
    owner: TestRuntime<ShareStateShard>,
    log_start: Rc<Cell<Offset>>,
    image: MetadataImage,
    now: Duration,
}

fn image() -> MetadataImage {
    let records = [
        topic_record("t", &TOPIC_ID),
        partition_record(&TOPIC_ID, 0, Some(0)),
    ];
    replay(&MetadataImage::empty(), 0, &records)
        .expect("valid")
        .0
}

fn key(group: &str) -> SharePartitionKey {
    SharePartitionKey {
        group: group.into(),
        topic_id: TopicId(Uuid::from_bytes(TOPIC_ID)),
        partition: 0,
    }
}

const fn initialize(state_epoch: i32, start_offset: Offset) -> ShareStateRequest {
    ShareStateRequest::Initialize {
        state_epoch,
        start_offset,
    }
}

const fn read(leader_epoch: i32) -> ShareStateRequest {
    ShareStateRequest::Read { leader_epoch }
}

fn write(leader_epoch: i32, start_offset: Offset, ranges: &[Range]) -> ShareStateRequest {
    let batch = |range: &Range| StateBatch {
        first_offset: range.0,
        last_offset: range.1,
        delivery_state: range.2,
        delivery_count: range.3,
    };
    ShareStateRequest::Write(PartitionData {
        state_epoch: STATE_EPOCH,
        leader_epoch,
        start_offset,
        state_batches: ranges.iter().map(batch).collect(),
        ..PartitionData::default()
    })
}

fn truncate(previous: i32, leader_epoch: i32, end_offset: Offset) -> ShareStateRequest {
    truncate_with(previous, leader_epoch, end_offset, &[])
}

fn truncate_with(
    previous: i32,
    leader_epoch: i32,
    end_offset: Offset,
    epochs: &[(i32, Offset)],
) -> ShareStateRequest {
    let epochs = epochs
        .iter()
        .map(|(epoch, at)| (types::LeaderEpoch(*epoch), *at));
    ShareStateRequest::Truncate(ShareStateTruncation {
        state_epoch: STATE_EPOCH,
        previous_leader_epoch: previous,
        leader_epoch,
        end_offset,
        history: LeaderEpochHistory::new(&epochs.collect::<Vec<_>>()),
    })
}

impl Scene {
    /// Group "g" starts at offset 0, and its leader of epoch 1 has read the state.
    fn new() -> Self {
        let mut scene = Self {
            owner: TestRuntime::new(),
            log_start: Rc::default(),
            image: image(),
            now: Duration::from_secs(1),
        };
        let log_start = Rc::clone(&scene.log_start);
        scene.owner.partition.perform = Box::new(move |ShareStateAction::Prune(offset)| {
            log_start.set(offset);
        });
        scene.fail_over();
        scene.apply(&initialize(STATE_EPOCH, 0));
        scene.apply(&read(1));
        scene
    }

    fn run<T>(&mut self, event: impl TestEvent<ShareStateShard, T>) -> T {
        let cx = context(self.now, millis(self.now), &self.image, &SETTINGS);
        self.owner.run(&cx, event)
    }

    fn commit(&mut self) {
        self.owner.partition.high_watermark = self.owner.partition.end();
        self.run(|_, _, _| ());
    }

    /// Replays the log from its start offset into a new shard.
    fn fail_over(&mut self) {
        self.owner.elect_another_leader();
        let mut shard = ShareStateShard::new(0, &self.image);
        let start = usize::try_from(self.log_start.get()).expect("an offset");
        for (key, value) in &self.owner.partition.log[start..] {
            (shard.replay(ReplayEntry::Record(key, value.as_ref()))).expect("decodable");
        }
        let end = self.owner.partition.end();
        self.run(|runtime, writer, cx| runtime.on_loaded(writer, cx, shard, end));
        self.commit();
    }

    fn send(&mut self, group: &str, request: &ShareStateRequest) -> Result<(), ErrorCode> {
        self.run(|runtime, writer, cx| runtime.handle(writer, cx, (&key(group), request), 0))
    }

    fn call(&mut self, group: &str, request: &ShareStateRequest) -> ShareStateResponse {
        self.send(group, request)?;
        self.commit();
        let (_, response) = self.owner.responses.pop().expect("a response");
        response.expect("still the coordinator")
    }

    #[track_caller]
    fn apply(&mut self, request: &ShareStateRequest) {
        self.call("g", request).expect("accepted");
    }

    fn error(&mut self, request: &ShareStateRequest) -> Option<ErrorCode> {
        self.call("g", request).err()
    }

    fn stored(&mut self) -> (Offset, Vec<Range>) {
        let state = self.call("g", &read(UNSET)).expect("initialized");
        let batches = state.state_batches.iter();
        let ranges = batches.map(|b| {
            (
                b.first_offset,
                b.last_offset,
                b.delivery_state,
                b.delivery_count,
            )
        });
        (state.start_offset, ranges.collect())
    }

    /// Lets one interval pass, and runs the timers that are due.
    fn wait(&mut self) {
        self.now += INTERVAL;
        while (self.owner.runtime.next_deadline()).is_some_and(|due| due <= self.now) {
            self.run(|runtime, writer, cx| runtime.on_timer(writer, cx));
        }
    }

    /// The record types in the log: 0 for a snapshot or a tombstone, 1 for an update.
    fn record_types(&self) -> Vec<u8> {
        self.owner
            .partition
            .log
            .iter()
            .map(|(key, _)| key[1])
            .collect()
    }
}

#[test]
fn records_have_kafkas_layout() {
    let mut scene = Scene::new();
    scene.apply(&write(1, 4, &[(5, 6, ACKNOWLEDGED, 1)]));
    let (key, value) = scene.owner.partition.log.last().expect("written");
    assert_eq!(
        key[..],
        [&[0, 1, 0, 1, b'g'][..], &TOPIC_ID, &[0; 4]].concat()
    );
    let expected = [
        &[0, 0][..],
        &0_i32.to_be_bytes(),
        &1_i32.to_be_bytes(),
        &4_i64.to_be_bytes(),
        &[2],
        &5_i64.to_be_bytes(),
        &6_i64.to_be_bytes(),
        &[2, 0, 1, 0],
        // One tagged field: `DeliveryCompleteCount`.
        &[1, 0, 4, 0, 0, 0, 2],
    ];
    assert_eq!(value.as_deref(), Some(&expected.concat()[..]));
}

#[test]
fn a_write_and_its_repeat_and_a_read_wait_for_the_commit() {
    let mut scene = Scene::new();
    for request in [write(1, 5, &[]), write(1, 5, &[]), ReadSummary] {
        scene.send("g", &request).expect("accepted");
    }
    assert!(scene.owner.responses.is_empty());
    scene.commit();
    assert_eq!(scene.owner.responses.len(), 3);
    assert_eq!(
        scene.record_types(),
        [0, 1, 1, 1],
        "the repeat has a record"
    );
}

#[test]
fn a_read_fences_the_previous_leader_across_a_failover() {
    let mut scene = Scene::new();
    scene.apply(&read(2));
    scene.fail_over();
    for request in [write(1, 5, &[]), read(1), truncate(0, 1, 0)] {
        assert_eq!(scene.error(&request), Some(ErrorCode::FencedLeaderEpoch));
    }
    assert_eq!(scene.stored(), (0, vec![]));
}

#[test]
fn only_a_higher_state_epoch_resets_the_state() {
    let mut scene = Scene::new();
    scene.apply(&write(1, 5, &[(7, 8, ARCHIVING, 2)]));
    scene.apply(&initialize(STATE_EPOCH, 0));
    let fenced = Some(ErrorCode::FencedStateEpoch);
    assert_eq!(scene.error(&initialize(STATE_EPOCH - 1, 0)), fenced);
    assert_eq!(scene.stored(), (5, vec![(7, 8, ARCHIVING, 2)]));
    scene.apply(&initialize(STATE_EPOCH + 1, 2));
    scene.apply(&read(1));
    assert_eq!(scene.error(&write(1, 9, &[])), fenced);
    assert_eq!(scene.stored(), (2, vec![]));
}

#[test]
fn the_leader_of_a_deleted_group_cannot_write_to_its_successor() {
    let mut scene = Scene::new();
    scene.apply(&Delete);
    scene.fail_over();
    let late = write(1, 9, &[]);
    assert_eq!(scene.error(&late), Some(ErrorCode::InvalidRequest));
    scene.apply(&Delete);
    scene.apply(&initialize(STATE_EPOCH, -1));
    assert_eq!(scene.error(&late), Some(ErrorCode::FencedStateEpoch));
}

#[test]
fn a_truncation_applies_once_and_only_to_the_state_that_the_leader_has_seen() {
    let mut scene = Scene::new();
    scene.apply(&write(1, 10, &[(12, 20, ACKNOWLEDGED, 1)]));
    scene.apply(&truncate(1, 2, 15));
    assert_eq!(scene.stored(), (10, vec![(12, 14, ACKNOWLEDGED, 1)]));
    let outdated = truncate(1, 3, 5);
    assert_eq!(scene.error(&outdated), Some(ErrorCode::FencedStateEpoch));
    scene.apply(&truncate(2, 3, 5));
    scene.fail_over();
    assert_eq!(scene.stored(), (5, vec![]));
    scene.apply(&write(3, 8, &[]));
    scene.apply(&truncate(2, 3, 5));
    assert_eq!(scene.stored(), (8, vec![]));
}

#[test]
fn the_leader_epoch_of_adopted_state_is_trusted_from_its_first_truncation_on() {
    let mut scene = Scene::new();
    let is_kafkas = |scene: &mut Scene| {
        let summary = scene.call("g", &ReadSummary).expect("served");
        may_be_kafkas(&scene.image, &summary)
    };
    scene.apply(&write(1, 10, &[(12, 20, ACKNOWLEDGED, 1)]));
    assert!(!is_kafkas(&mut scene));
    let adopted = replay(&scene.image, MetadataImage::ADOPTED_OFFSET, &[]);
    scene.image = adopted.expect("valid").0;
    assert!(is_kafkas(&mut scene));
    for _attempt in 0..2 {
        scene.apply(&truncate(1, 5, 30));
        scene.fail_over();
        assert!(!is_kafkas(&mut scene));
        assert_eq!(scene.stored(), (10, vec![(12, 20, ACKNOWLEDGED, 1)]));
    }
}

#[test]
fn malformed_batches_are_rejected() {
    let mut scene = Scene::new();
    for range in [
        (5, 4, 0, 1),
        (-1, 4, 0, 1),
        (0, Offset::MAX, 0, 1),
        (0, 4, 1, 1),
        (0, 4, 0, -1),
    ] {
        let request = write(1, 3, &[(3, 3, ARCHIVED, 1), range]);
        assert_eq!(scene.error(&request), Some(ErrorCode::InvalidRequest));
    }
    assert_eq!(scene.stored(), (0, vec![]));
}

#[test]
fn without_a_lease_a_read_waits_for_a_record_of_its_own() {
    let mut scene = Scene::new();
    scene.owner.partition.has_lease = false;
    scene.send("g", &read(1)).expect("accepted");
    scene.send("unknown", &Delete).expect("accepted");
    assert!(scene.owner.responses.is_empty());
}

#[test]
fn the_epoch_history_survives_pruning_and_a_failover() {
    let mut scene = Scene::new();
    scene.apply(&truncate_with(1, 2, 5, &[(1, 0), (2, 5)]));
    scene.apply(&write(2, 8, &[]));
    (0..3).for_each(|_| {
        scene.wait();
        scene.commit();
    });
    assert!(scene.log_start.get() > 0);
    scene.fail_over();
    scene.apply(&truncate_with(2, 3, 9, &[(1, 0), (3, 9)]));
    assert_eq!(scene.stored(), (5, vec![]));
}

#[test]
fn a_snapshot_follows_the_configured_number_of_updates() {
    let mut scene = Scene::new();
    for start_offset in 1..=6 {
        scene.apply(&write(1, start_offset, &[]));
    }
    assert_eq!(scene.record_types(), [0, 1, 1, 1, 1, 1, 0, 1]);
}

#[test]
fn the_log_is_pruned_after_the_cold_snapshots_are_committed_and_then_has_no_timer() {
    let mut scene = Scene::new();
    let groups: Vec<_> = (0..300).map(|index| index.to_string()).collect();
    for group in &groups {
        for request in [initialize(STATE_EPOCH, 0), read(1), write(1, 7, &[])] {
            scene.call(group, &request).expect("accepted");
        }
    }
    let end = scene.owner.partition.end();
    scene.wait();
    scene.wait();
    assert_eq!(scene.log_start.get(), 0);
    scene.commit();
    scene.wait();
    assert_eq!(scene.log_start.get(), end);
    assert_eq!(scene.owner.runtime.next_deadline(), None);
    scene.fail_over();
    for group in &groups {
        let state = scene.call(group, &ReadSummary).expect("accepted");
        assert_eq!((state.start_offset, state.state_epoch), (7, STATE_EPOCH));
    }
}

#[test]
fn the_state_of_a_deleted_topic_is_deleted_even_if_no_shard_saw_the_deletion() {
    for is_seen in [true, false] {
        let mut scene = Scene::new();
        let topic_id = Bytes::from_static(&TOPIC_ID);
        let removal = [v1::RemoveTopic { topic_id }.into()];
        let (image, delta) = replay(&scene.image, 1, &removal).expect("valid");
        scene.image = image;
        if is_seen {
            scene.run(|runtime, writer, cx| runtime.on_metadata(writer, cx, &delta));
        } else {
            scene.fail_over();
            scene.wait();
        }
        let shard = scene.owner.replayed(0, &scene.image);
        assert_eq!(shard.state(&key("g")), None);
        let unknown = Some(ErrorCode::UnknownTopicOrPartition);
        assert_eq!(scene.error(&initialize(9, 0)), unknown);
    }
}

#[test]
fn the_limit_on_batches_applies_to_the_merged_state() {
    let mut scene = Scene::new();
    let max = Offset::try_from(rules::BATCHES_MAX).expect("small");
    let odd = |count| -> Vec<Range> {
        (0..count)
            .map(|i| (2 * i + 1, 2 * i + 1, ACKNOWLEDGED, 2))
            .collect()
    };
    scene.apply(&write(1, 0, &[(0, 2 * max, AVAILABLE, 1)]));
    assert_eq!(
        scene.error(&write(1, 0, &odd(max / 2))),
        Some(ErrorCode::InvalidRequest)
    );
    assert_eq!(scene.stored(), (0, vec![(0, 2 * max, AVAILABLE, 1)]));
    scene.apply(&write(1, 0, &odd(max / 2 - 1)));
    // The stored and the written batches exceed the limit only if they are counted apart.
    scene.apply(&write(1, 2, &odd(10)));
    assert_eq!(scene.stored().1.len(), rules::BATCHES_MAX - 3);
}
