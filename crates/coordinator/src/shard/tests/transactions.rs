//! Offsets in transactions, live and after the log was read once more.

use protocol::messages::offset_fetch::OffsetFetchRequestTopics;
use protocol::records::Outcome::{Abort, Commit};
use protocol::records::{EndTxnMarker, Outcome};

use super::*;

pub(super) const UNSTABLE: (i64, i16) = (-1, 88);
pub(super) const NONE: (i64, i16) = (-1, 0);

/// A commit of that offset, in the producer's transaction if there is one.
pub(super) fn commit_of(producer: Option<i64>, offset: i64) -> GroupRequest {
    let GroupRequest::OffsetCommit(mut commit) = commit() else {
        unreachable!()
    };
    commit.topics[0].partitions[0].committed_offset = offset;
    match producer.map(|id| ProducerIdAndEpoch::new(id, 0)) {
        Some(producer) => GroupRequest::TxnOffsetCommit { producer, commit },
        None => GroupRequest::OffsetCommit(commit),
    }
}

pub(super) fn fetch_of(require_stable: bool) -> GroupRequest {
    let topic = OffsetFetchRequestTopics {
        name: "t".into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let group = OffsetFetchRequestGroup {
        group_id: "g".into(),
        topics: Some(vec![topic]),
        ..OffsetFetchRequestGroup::default()
    };
    GroupRequest::OffsetFetch {
        group,
        require_stable,
        is_metadata_current: true,
    }
}

impl Scene {
    fn answer_to(&mut self, request: &GroupRequest) -> GroupResponse {
        self.ask(0, request).expect("decided");
        self.commit_all();
        self.owner
            .responses
            .pop()
            .and_then(|it| it.1)
            .expect("answered")
    }

    fn write(&mut self, producer: Option<i64>, offset: i64) -> i16 {
        let request = commit_of(producer, offset);
        let GroupResponse::OffsetCommit(answer) = self.answer_to(&request) else {
            unreachable!()
        };
        answer.topics[0].partitions[0].error_code
    }

    pub(super) fn end(&mut self, producer: i64, outcome: Outcome) -> Result<(), ErrorCode> {
        let marker = TxnMarkerEntry {
            producer: ProducerIdAndEpoch::new(producer, 0),
            end: EndTxnMarker {
                outcome,
                coordinator_epoch: 0,
            },
            bumps_epoch: false,
        };
        let mut written = Err(ErrorCode::NotLeaderOrFollower);
        let end_offset = self.owner.partition.end() + 1;
        self.run(|runtime, log, cx| {
            runtime.execute(log, cx, |shard, step| {
                shard.on_marker(step, marker, end_offset);
                written = Ok(());
                Ok(())
            });
            if written.is_ok() {
                (log.markers).push((log.log.len(), marker.producer.id, outcome));
            }
        });
        written
    }

    fn read(&mut self, require_stable: bool) -> (i64, i16) {
        let request = fetch_of(require_stable);
        let GroupResponse::OffsetFetch(answer) = self.answer_to(&request) else {
            unreachable!()
        };
        let partition = &answer.topics[0].partitions[0];
        (partition.committed_offset, partition.error_code)
    }

    /// What is shown without and with `require_stable`. The next coordinator shows the same.
    fn shown(&mut self) -> [(i64, i16); 2] {
        let live = [self.read(false), self.read(true)];
        self.owner.runtime.discard();
        self.load();
        assert_eq!([self.read(false), self.read(true)], live);
        live
    }
}

#[test]
fn an_offset_is_unstable_until_its_marker_and_counts_only_if_that_commits() {
    let mut scene = Scene::serving();
    assert_eq!(scene.write(Some(1), 5), 0);
    assert_eq!(scene.shown(), [NONE, UNSTABLE]);
    scene.end(1, Commit).expect("written");
    assert_eq!(scene.shown(), [(5, 0); 2]);
    scene.write(Some(1), 6);
    assert_eq!(scene.shown(), [(5, 0), UNSTABLE]);
    scene.end(1, Abort).expect("written");
    assert_eq!(scene.shown(), [(5, 0); 2]);
}

#[test]
fn the_later_offset_in_the_log_wins_whichever_transaction_ends_first() {
    for (later, shown) in [(Commit, 2), (Abort, 1)] {
        let mut scene = Scene::serving();
        scene.write(Some(1), 1);
        scene.write(Some(2), 2);
        scene.end(2, later).expect("written");
        assert_eq!(scene.shown()[1], UNSTABLE);
        scene.end(1, Commit).expect("written");
        assert_eq!(scene.shown(), [(shown, 0); 2]);
    }
    let mut scene = Scene::serving();
    scene.write(Some(1), 1);
    scene.write(None, 2);
    scene.end(1, Commit).expect("written");
    assert_eq!(scene.shown(), [(2, 0); 2]);
}

#[test]
fn a_deleted_group_does_not_come_back_with_a_transaction_that_was_open() {
    let mut scene = Scene::serving();
    scene.write(Some(1), 1);
    let deleted = scene.answer_to(&GroupRequest::Delete("g".into()));
    assert_eq!(deleted, GroupResponse::Delete(ErrorCode::None));
    scene.end(1, Commit).expect("written");
    assert_eq!(scene.shown(), [NONE; 2]);
}

#[test]
fn a_producer_that_the_log_refuses_is_told_so_and_the_groups_go_on() {
    let mut scene = Scene::serving();
    scene.owner.partition.appends_fail = true;
    assert_eq!(scene.write(Some(1), 1), 47);
    assert_eq!(
        (scene.owner.partition.loads.len(), scene.read(true)),
        (0, NONE)
    );
}

#[test]
fn no_marker_is_written_behind_a_log_that_is_being_read() {
    let mut scene = Scene::new();
    assert_eq!(scene.end(1, Commit), Err(ErrorCode::NotLeaderOrFollower));
    assert!(scene.owner.partition.markers.is_empty());
}
