//! The move as a model: two partitions that exchange groups, their leaders, who hear of the new level at different times and
//! die at any moment, and clients that commit offsets meanwhile.
//!
//! What must hold: an offset that was acknowledged is what the group's coordinator answers, or one that was sent later.

use std::time::Duration;

use metadata::{MetadataImage, MetadataRecord, replay, v1};
use proptest::prelude::*;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::OffsetFetchRequestGroup;
use protocol::records::{BatchBuilder, Compression};
use types::{Offset, PartitionIndex};

use super::*;
use crate::runtime::testing::{TestEvent, TestPartition, TestRuntime, context};
use crate::runtime::{CoordinatorShard, ShardRuntime};
use crate::testing::{caller, partition_record, topic_record};
use crate::{GroupCoordinatorConfig, GroupRequest, GroupResponse, GroupShard, OFFSETS_TOPIC};

const PARTITIONS: i32 = 5;
const BATCH_BYTES: usize = 400;

/// A mistake that the model makes on purpose, to show that its checks find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mistake {
    /// Groups that are being copied to a partition are served before all of their records are there.
    ServeIncompleteGroups,
    /// A partition gives away groups that its leader still writes.
    GiveWhileWriting,
    /// The copy begins with the record that says that it is complete.
    CompleteFirst,
}

/// Some of them move, and some stay.
fn groups() -> Vec<String> {
    (0..12).map(|n| format!("{n}-groups")).collect()
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The group commits the next offset at whichever leader takes it.
    Commit(usize),
    /// What was written to the partition is committed.
    Replicate(PartitionIndex),
    /// The partition's leader dies; the next one has what was committed, and perhaps more.
    FailOver(PartitionIndex, bool),
    /// The partition's leader learns of the new level, if it is decided.
    Hear(PartitionIndex),
    /// The controller decides the new level.
    Upgrade,
    /// The partition's leader asks for the groups that it lacks, or appends the next batch of them.
    Copy(PartitionIndex),
    /// The partition's log is compacted.
    Compact(PartitionIndex),
}

fn step() -> impl Strategy<Value = Step> {
    let partition = || 0..PARTITIONS;
    prop_oneof![
        8 => (0_usize..12).prop_map(Step::Commit),
        8 => partition().prop_map(Step::Replicate),
        2 => (partition(), any::<bool>()).prop_map(|(index, keeps)| Step::FailOver(index, keeps)),
        4 => partition().prop_map(Step::Hear),
        1 => Just(Step::Upgrade),
        12 => partition().prop_map(Step::Copy),
        1 => partition().prop_map(Step::Compact),
    ]
}

struct Partition {
    owner: TestRuntime<GroupShard>,
    /// What its leader knows of the cluster.
    image: MetadataImage,
    /// Batches still to be appended, since the leader asked for them.
    copies: Vec<Vec<EncodedKeyValue>>,
    /// Questions for offsets, whose tokens count down. Those of commits count up.
    fetches: u64,
    mistake: Option<Mistake>,
}

struct World {
    newest: MetadataImage,
    partitions: Vec<Partition>,
    /// The last offset that each group sent, and the last that was acknowledged.
    sent: Vec<Offset>,
    acknowledged: Vec<Offset>,
    /// Group and offset of each commit.
    commits: Vec<(usize, Offset)>,
}

fn image_of_level(level: i32) -> MetadataImage {
    let mut records = vec![
        feature(2),
        topic_record("t", &[2; 16]),
        topic_record(OFFSETS_TOPIC, &[1; 16]),
    ];
    records.extend((0..PARTITIONS).map(|index| partition_record(&[1; 16], index, None)));
    if level > 2 {
        records.push(feature(level));
    }
    let (image, _delta) = replay(&MetadataImage::empty(), 1, &records).expect("records that fit");
    image
}

fn feature(level: i32) -> MetadataRecord {
    v1::FeatureLevel {
        name: "raudal.version".to_owned(),
        level,
    }
    .into()
}

fn partitioner(image: &MetadataImage) -> GroupPartitioner {
    GroupPartitioner::of(image).expect("the topic is there")
}

impl Partition {
    /// Its leader reads the log.
    fn load(&mut self, index: PartitionIndex) {
        self.owner.elect_another_leader();
        self.copies.clear();
        let shard = self.owner.replayed(index, &self.image);
        let end = self.owner.partition.end();
        self.run(|runtime, log, cx| runtime.on_loaded(log, cx, shard, end));
    }

    fn committed(&self) -> usize {
        usize::try_from(self.owner.partition.high_watermark).expect("short")
    }

    fn active(&self) -> Option<&GroupShard> {
        self.owner.runtime.active_shard().ok()
    }

    fn run<T>(&mut self, event: impl TestEvent<GroupShard, T>) -> T {
        let settings = GroupCoordinatorConfig::default();
        let at = context(Duration::ZERO, 0, &self.image, &settings);
        self.owner.run(&at, event)
    }

    /// The leader decides and appends. The answer may leave later.
    fn ask(&mut self, token: u64, request: &GroupRequest) {
        let caller = caller("c", "/h", 8, 0);
        let hides_awaited = self.makes(Mistake::ServeIncompleteGroups);
        self.run(|runtime, log, cx| {
            let mut awaited = None;
            let mut swap = |runtime: &mut ShardRuntime<GroupShard, u64>,
                            log: &mut TestPartition<GroupShard>| {
                runtime.execute(log, cx, |shard, _| {
                    if hides_awaited {
                        std::mem::swap(&mut shard.awaited, &mut awaited);
                    }
                    Ok(())
                });
            };
            swap(runtime, log);
            let handled = runtime.handle(log, cx, (&caller, request), token);
            handled.expect("the leader serves the group");
            swap(runtime, log);
        });
    }

    /// The offset of the group; `None` if the answer has to wait.
    fn fetch(&mut self, group: &str) -> Option<Offset> {
        let request = GroupRequest::OffsetFetch {
            group: OffsetFetchRequestGroup {
                group_id: group.into(),
                topics: None,
                ..OffsetFetchRequestGroup::default()
            },
            require_stable: false,
            is_metadata_current: true,
        };
        self.fetches += 1;
        let token = u64::MAX - self.fetches;
        self.ask(token, &request);
        let answer = self.owner.responses.pop_if(|(last, _)| *last == token)?.1?;
        let GroupResponse::OffsetFetch(answer) = answer else {
            panic!("not an answer to a fetch: {answer:?}");
        };
        let topic = answer.topics.first();
        Some(topic.map_or(0, |topic| topic.partitions[0].committed_offset))
    }

    /// Whether its leader answers for the group.
    fn serves(&self, index: PartitionIndex, group: &str) -> bool {
        let partitioner = partitioner(&self.image);
        partitioner.partition_of(group) == index
            && self.active().is_some_and(|shard| {
                !shard.needs_reload(&self.image)
                    && (!shard.awaits(group) || self.makes(Mistake::ServeIncompleteGroups))
            })
    }

    /// Whether the groups that moved away may be copied from its log.
    fn may_give(&self) -> bool {
        self.active().is_some_and(|shard| {
            shard.has_released_moved_groups() || self.makes(Mistake::GiveWhileWriting)
        })
    }

    fn makes(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

impl World {
    fn new(mistake: Option<Mistake>) -> Self {
        let image = image_of_level(2);
        let partitions = (0..PARTITIONS).map(|index| {
            let mut partition = Partition {
                owner: TestRuntime::new(),
                image: image.clone(),
                copies: Vec::new(),
                fetches: 0,
                mistake,
            };
            partition.load(index);
            partition
        });
        Self {
            partitions: partitions.collect(),
            newest: image,
            sent: vec![0; 12],
            acknowledged: vec![0; 12],
            commits: Vec::new(),
        }
    }

    fn partition(&mut self, index: PartitionIndex) -> &mut Partition {
        &mut self.partitions[usize::try_from(index).expect("small")]
    }

    fn run(&mut self, step: Step) {
        match step {
            Step::Commit(group) => self.commit(group),
            Step::Replicate(index) => {
                let partition = self.partition(index);
                partition.run(|_, log, _| log.high_watermark = log.end());
                self.take_answers(index);
            }
            Step::FailOver(index, keeps_everything) => {
                let newest = self.newest.clone();
                let partition = self.partition(index);
                if !keeps_everything {
                    let committed = partition.committed();
                    partition.owner.partition.log.truncate(committed);
                }
                // Its election is newer than what decided the level, or older: both happen.
                if keeps_everything {
                    partition.image = newest;
                }
                partition.load(index);
            }
            Step::Hear(index) => self.hear(index),
            Step::Upgrade => self.newest = image_of_level(3),
            Step::Copy(index) => self.copy(index),
            Step::Compact(index) => {
                let partition = self.partition(index);
                let committed = partition.committed();
                let tail = partition.owner.partition.log.split_off(committed);
                let mut kept: Vec<EncodedKeyValue> = Vec::new();
                for (key, value) in partition.owner.partition.log.drain(..).rev() {
                    if !kept.iter().any(|(other, _)| *other == key) {
                        kept.push((key, value));
                    }
                }
                kept.reverse();
                // Offsets stay; what is gone is as a record without meaning.
                let gap = committed - kept.len();
                let filler = (Bytes::from_static(&[0x7f, 0xff]), None);
                partition.owner.partition.log =
                    std::iter::repeat_n(filler, gap).chain(kept).collect();
                partition.owner.partition.log.extend(tail);
            }
        }
        self.check();
    }

    /// A client tries all brokers until one takes the commit.
    fn commit(&mut self, group: usize) {
        let id = &groups()[group];
        self.sent[group] += 1;
        let offset = self.sent[group];
        let Some(index) = (0..PARTITIONS).find(|index| self.partition(*index).serves(*index, id))
        else {
            return;
        };
        let request = GroupRequest::OffsetCommit(OffsetCommitRequest {
            group_id: id.as_str().into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "t".into(),
                partitions: vec![OffsetCommitRequestPartition {
                    committed_offset: offset,
                    ..OffsetCommitRequestPartition::default()
                }],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        });
        let token = u64::try_from(self.commits.len()).expect("few");
        self.commits.push((group, offset));
        self.partition(index).ask(token, &request);
        self.take_answers(index);
    }

    fn take_answers(&mut self, index: PartitionIndex) {
        let partition = self.partition(index);
        for (token, response) in std::mem::take(&mut partition.owner.responses) {
            let Some(GroupResponse::OffsetCommit(answer)) = response else {
                continue;
            };
            assert_eq!(answer.topics[0].partitions[0].error_code, 0);
            let (group, offset) = self.commits[usize::try_from(token).expect("few")];
            self.acknowledged[group] = offset.max(self.acknowledged[group]);
        }
    }

    fn hear(&mut self, index: PartitionIndex) {
        let newest = self.newest.clone();
        let partition = self.partition(index);
        partition.image = newest;
        let shard = partition.owner.runtime.loaded_shard().expect("loaded");
        if shard.needs_reload(&partition.image) {
            partition.load(index);
        }
    }

    fn copy(&mut self, index: PartitionIndex) {
        let partition = self.partition(index);
        let Some(former) = partition.active().and_then(GroupShard::awaited) else {
            return;
        };
        if partition.copies.is_empty() {
            let partitioner = partitioner(&partition.image);
            let giving = self.partition(former);
            if !giving.may_give() {
                return;
            }
            let mut moved = MovedGroupsCollector::new(partitioner, index);
            for (key, value) in &giving.owner.partition.log {
                moved.read(ReplayEntry::Record(key, value.as_ref()));
            }
            let mut batches = batches(moved.into_records(), former, BATCH_BYTES);
            if giving.makes(Mistake::CompleteFirst) {
                batches.insert(0, vec![HandoverCompleteRecord { former }.encode()]);
            }
            self.partition(index).copies = batches;
            return;
        }
        let batch = partition.copies.remove(0);
        partition.owner.partition.log.extend(batch);
        if partition.copies.is_empty() {
            partition.load(index);
        }
    }

    /// Each group is answered by one leader at most, which knows what was acknowledged.
    fn check(&mut self) {
        for (group, id) in groups().iter().enumerate() {
            let serving = (0..PARTITIONS).filter(|index| self.partition(*index).serves(*index, id));
            let serving: Vec<_> = serving.collect();
            assert!(serving.len() <= 1, "{id} has two coordinators");
            let Some(known) = serving
                .first()
                .and_then(|index| self.partition(*index).fetch(id))
            else {
                continue;
            };
            let acknowledged = self.acknowledged[group];
            assert!(
                known >= acknowledged,
                "{id} is at {known}, {acknowledged} was acknowledged"
            );
        }
    }

    /// Without further accidents every group is served in the end.
    fn settle(&mut self) {
        self.run(Step::Upgrade);
        for _ in 0..30 {
            for index in 0..PARTITIONS {
                self.run(Step::Hear(index));
                self.run(Step::Replicate(index));
                self.run(Step::Copy(index));
            }
        }
        for id in groups() {
            let served = (0..).zip(&self.partitions).any(|(i, it)| it.serves(i, &id));
            assert!(served, "{id} is not served");
        }
    }
}

fn run(steps: &[Step], mistake: Option<Mistake>) {
    let mut world = World::new(mistake);
    steps.iter().for_each(|step| world.run(*step));
    world.settle();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn no_acknowledged_offset_is_lost_while_groups_move(steps in prop::collection::vec(step(), 0..120)) {
        run(&steps, None);
    }
}

#[test]
fn no_batch_is_larger_than_asked_unless_one_record_is() {
    let record = |bytes: usize| (Bytes::from(vec![1; 10]), Some(Bytes::from(vec![2; bytes])));
    let records: Vec<_> = [100, 700, 5_000, 1, 1, 990, 20].map(record).into();
    let all = batches(records.clone(), 3, 1_000);
    for batch in &all {
        let mut builder = BatchBuilder::new(Compression::None);
        for (key, value) in batch {
            let appended = builder.append(1 << 40, Some(key), value.as_deref(), &[]);
            appended.expect("short");
        }
        let size = builder.build().expect("short").header.size_in_bytes();
        assert!(size <= 1_000 || batch.len() == 1, "{size} bytes");
    }
    let mut together = all.concat();
    assert_eq!(
        together.pop(),
        Some(HandoverCompleteRecord { former: 3 }.encode())
    );
    assert_eq!(together, records);
}

/// Steps in which each mistake loses an offset: the group commits 1, the level goes up while one side does not know it
/// yet, and the group goes on.
fn is_caught(mistake: Option<Mistake>) -> bool {
    let (before, after) = (
        partitioner(&image_of_level(2)),
        partitioner(&image_of_level(3)),
    );
    let ids = groups();
    let group = ids
        .iter()
        .position(|id| after.has_moved(id))
        .expect("half of them");
    let (from, to) = (
        before.partition_of(&ids[group]),
        after.partition_of(&ids[group]),
    );
    let commit = [Step::Commit(group), Step::Replicate(from)];
    let ask = [Step::Upgrade, Step::Hear(to), Step::Copy(to)];
    let append = [
        Step::Hear(from),
        Step::Copy(to),
        Step::Copy(to),
        Step::FailOver(to, true),
    ];
    let end = [Step::Replicate(to); 2];
    let steps = [&commit[..], &ask, &commit, &append, &end].concat();
    std::panic::catch_unwind(|| run(&steps, mistake)).is_err()
}

#[test]
fn every_mistake_is_caught() {
    assert!(!is_caught(None));
    for mistake in [
        Mistake::ServeIncompleteGroups,
        Mistake::GiveWhileWriting,
        Mistake::CompleteFirst,
    ] {
        assert!(is_caught(Some(mistake)), "{mistake:?}");
    }
}
