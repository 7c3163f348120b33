use FollowerRejection::{Behind, Diverged, HasCommittedRecords, HasLongerLog};
use TruncationVerdict::{Obey, Refuse};

use super::*;

const EPOCH: LeaderEpoch = LeaderEpoch(3);

/// Epoch 1 ends at offset 6, and epoch 3 at offset 10.
struct History;

impl EpochHistory for History {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        match epoch.0 {
            ..3 => (LeaderEpoch(1), 6),
            3 => (EPOCH, 10),
            _ => (LeaderEpoch::NONE, -1),
        }
    }
}

struct Case {
    follower: FollowerLog,
    leader: LeaderLog,
    has_leader_log: bool,
    cut: LogCut,
    is_tiered: bool,
}

type Row = (&'static str, fn(&mut Case), TruncationVerdict);

const fn truncate(epoch: i32, end_offset: Offset) -> LogCut {
    LogCut::Truncate {
        leader_epoch: LeaderEpoch(epoch),
        end_offset,
    }
}

const fn stray(from: Offset, is_accepted: bool) -> TruncationVerdict {
    TruncationVerdict::KeepStray { from, is_accepted }
}

/// Each row changes a case in which the follower's log ends at 10, and the leader's at 6.
fn check(high_watermark: Offset, yields_from: Option<Offset>, rows: &[Row]) {
    for (name, change, expected) in rows {
        let mut case = Case {
            follower: FollowerLog {
                extent: LogExtent {
                    log_start_offset: 0,
                    log_end_offset: 10,
                    last_epoch: EPOCH,
                },
                high_watermark,
                accepted_loss_epoch: Some(LeaderEpoch(1)),
                is_complete: true,
                durable_offset: None,
            },
            leader: LeaderLog {
                log_end_offset: 6,
                high_watermark: 6,
                accepted_loss_epoch: Some(LeaderEpoch(1)),
                yields_from,
                ..LeaderLog::default()
            },
            has_leader_log: true,
            cut: truncate(3, 6),
            is_tiered: false,
        };
        change(&mut case);
        let leader = case.has_leader_log.then_some(&case.leader);
        let verdict = (case.follower).judge((case.cut, case.is_tiered), &History, leader);
        assert_eq!(verdict, *expected, "{name}");
    }
}

#[test]
fn committed_records_are_given_up_only_for_a_reason_and_kept_as_a_stray() {
    #[rustfmt::skip]
    let rows: [Row; _] = [
        ("no reason", |_| {}, Refuse(HasCommittedRecords)),
        ("not committed", |it| it.follower.high_watermark = 6, Obey),
        ("accepted", |it| it.leader.accepted_loss_epoch = Some(LeaderEpoch(4)), stray(6, true)),
        ("replaced", |it| it.leader.high_watermark = 7, stray(6, false)),
        ("level 14", |it| it.has_leader_log = false, stray(6, false)),
        ("unknown epoch", |it| it.cut = truncate(4, 6), Refuse(Diverged)),
        ("skip", |it| it.cut = LogCut::Skip { end_offset: 12 }, Obey),
        ("start above", |it| it.cut = LogCut::StartAt { offset: 12 }, Obey),
        ("start below", |it| it.cut = LogCut::StartAt { offset: 6 }, Refuse(HasCommittedRecords)),
        ("short tiered leader", |it| (it.cut, it.is_tiered) = (LogCut::StartAt { offset: 2 }, true), Refuse(HasCommittedRecords)),
        ("copied again", |it| (it.cut, it.is_tiered, it.leader.log_end_offset) = (LogCut::StartAt { offset: 2 }, true, 8), Obey),
    ];
    check(8, None, &rows);
}

#[test]
fn only_a_complete_log_that_continues_that_of_the_leader_succeeds_it() {
    #[rustfmt::skip]
    let rows: [Row; _] = [
        ("longer", |_| {}, Refuse(HasLongerLog)),
        ("synced", |it| it.follower.durable_offset = Some(6), Refuse(HasLongerLog)),
        ("not synced", |it| it.follower.durable_offset = Some(5), Refuse(Behind)),
        ("no offer", |it| it.leader.yields_from = None, Obey),
        ("diverges earlier", |it| it.cut = truncate(3, 5), Obey),
        ("lacks the leader's epoch", |it| it.cut = truncate(2, 6), Obey),
        ("not longer", |it| it.follower.extent.log_end_offset = 6, Obey),
        ("has deleted records", |it| it.leader.log_start_offset = 1, Obey),
        ("damaged", |it| it.follower.is_complete = false, Obey),
    ];
    check(4, Some(6), &rows);
}
