//! Who is fenced, who may ask again, and what happens when the epochs are used up.

use super::*;

const FIRST: ProducerIdAndEpoch = producer(1, 0);
const FENCED: TransactionResponse = TransactionResponse::Refused(ErrorCode::ProducerFenced);
const INVALID: TransactionResponse = TransactionResponse::Refused(ErrorCode::InvalidTxnState);
const LAST: i16 = i16::MAX - 1;

/// Producer 1 has an open transaction in its last epoch.
fn in_last_epoch(level: i32) -> Scene {
    let mut scene = Scene::open(level);
    scene.set_epoch(LAST);
    scene
}

#[test]
fn a_new_producer_aborts_what_is_open_and_fences_the_former_one() {
    for level in 0..=2 {
        let mut scene = Scene::open(level);
        scene.ask(init(None));
        let marker = scene.settle()[0].marker;
        assert_eq!(
            (marker.producer, marker.end.outcome),
            (producer(1, 1), Abort)
        );
        assert_eq!(scene.answers(), [is(1, 2)]);
        for request in [
            add(FIRST, &[0]),
            end(FIRST, Commit),
            end(FIRST, Abort),
            init(Some(FIRST)),
        ] {
            assert_eq!(scene.call(request), FENCED);
        }
    }
}

#[test]
fn a_fenced_producer_does_not_abort_the_transaction_of_its_successor() {
    let mut scene = Scene::open(2);
    scene.call(init(None));
    scene.call(add(producer(1, 2), &[0]));
    assert_eq!(scene.call(init(Some(FIRST))), FENCED);
    assert_eq!(scene.call(end(producer(1, 2), Commit)), is(1, 3));
}

#[test]
fn a_fenced_producer_does_not_take_the_commit_of_its_successor_for_its_own() {
    let mut scene = Scene::new(2);
    scene.call(init(None));
    let successor = producer(1, 1);
    assert_eq!(scene.call(init(None)), is(1, 1));
    scene.call(add(successor, &[0]));
    scene.call(TransactionRequest::End {
        producer: successor,
        outcome: Commit,
        protocol: TransactionVersion::V1,
    });
    assert_eq!(scene.call(end(FIRST, Commit)), FENCED);
}

#[test]
fn a_producer_may_repeat_its_init_also_to_the_next_coordinator() {
    for level in 0..=2 {
        let mut scene = Scene::new(level);
        scene.call(init(None));
        assert_eq!(scene.call(init(Some(FIRST))), is(1, 1));
        scene.fail_over();
        assert_eq!(scene.call(init(Some(FIRST))), is(1, 1));
    }
}

#[test]
fn end_of_the_second_protocol_follows_its_table() {
    for (earlier, other) in [(Commit, Abort), (Abort, Commit)] {
        let mut scene = Scene::open(2);
        assert_eq!(scene.call(end(FIRST, earlier)), is(1, 1));
        assert_eq!(scene.call(end(FIRST, earlier)), is(1, 1));
        assert_eq!(scene.call(end(FIRST, other)), INVALID);
        assert_eq!(scene.call(end(producer(1, 1), Commit)), INVALID);
        assert_eq!(scene.call(end(producer(1, 1), Abort)), is(1, 2));
        assert_eq!(scene.call(end(FIRST, earlier)), FENCED);
    }
}

#[test]
fn end_of_the_first_protocol_keeps_the_epoch() {
    let end = |outcome| TransactionRequest::End {
        producer: FIRST,
        outcome,
        protocol: TransactionVersion::V1,
    };
    let mut scene = Scene::new(0);
    scene.call(init(None));
    assert_eq!(scene.call(end(Abort)), INVALID);
    scene.call(add(FIRST, &[0]));
    scene.ask(end(Commit));
    let marker = scene.settle()[0].marker;
    assert_eq!((marker.producer, marker.bumps_epoch), (FIRST, false));
    scene.answers();
    assert_eq!(scene.call(end(Commit)), is(1, 0));
    assert_eq!(scene.call(end(Abort)), INVALID);
}

#[test]
fn after_a_timeout_only_the_second_protocol_lets_the_producer_go_on() {
    for (level, answer) in [(1, FENCED), (2, is(1, 1))] {
        let mut scene = Scene::open(level);
        scene.pass(TIMEOUT_MS);
        scene.settle();
        assert!(matches!(
            scene.call(end(FIRST, Commit)),
            TransactionResponse::Refused(_)
        ));
        assert_eq!(scene.call(init(Some(FIRST))), answer);
    }
}

#[test]
fn the_last_epoch_ends_with_a_new_id_which_the_next_coordinator_knows() {
    let mut scene = in_last_epoch(2);
    scene.broker().lacks_ids = true;
    scene.ask(end(producer(1, LAST), Commit));
    scene.broker().lacks_ids = false;
    scene.pass(10);
    scene.commit_all();
    assert_eq!(scene.answers(), [is(2, 0)]);
    scene.fail_over();
    assert_eq!(scene.settle()[0].marker.producer, producer(1, i16::MAX));
    assert_eq!(scene.call(end(producer(1, LAST), Commit)), is(2, 0));
    assert_eq!(
        scene.call(add(producer(2, 0), &[0])),
        TransactionResponse::Added
    );
}

#[test]
fn the_epoch_of_the_last_markers_is_never_a_producers() {
    let mut scene = in_last_epoch(0);
    assert_eq!(scene.call(init(None)), is(2, 0));

    let mut scene = in_last_epoch(2);
    scene.broker().lacks_ids = true;
    scene.pass(TIMEOUT_MS);
    scene.settle();
    assert_eq!(scene.call(end(producer(1, LAST), Abort)), FENCED);
    assert_eq!(scene.call(add(producer(1, i16::MAX), &[0])), FENCED);
    scene.broker().lacks_ids = false;
    assert_eq!(scene.call(init(Some(producer(1, LAST)))), is(2, 0));
    scene.fail_over();
    assert_eq!(scene.call(init(Some(producer(1, LAST)))), is(2, 0));
}

#[test]
fn a_timeout_out_of_range_is_refused() {
    let mut scene = Scene::new(2);
    for timeout_ms in [-1, 0, 900_001] {
        let answer = scene.call(TransactionRequest::Init {
            timeout_ms,
            current: None,
        });
        assert_eq!(
            answer,
            TransactionResponse::Refused(ErrorCode::InvalidTransactionTimeout)
        );
    }
}

#[test]
fn init_reports_only_the_abort_of_another_producers_transaction() {
    let after_abort = |response| TransactionResponse::AfterAbort(Box::new(response));
    let concurrent = TransactionResponse::Refused(ErrorCode::ConcurrentTransactions);
    for (current, are_markers_late, expected) in [
        (None, false, after_abort(is(1, 2))),
        (None, true, after_abort(concurrent)),
        (Some(producer(1, 0)), false, is(1, 1)),
    ] {
        let mut scene = Scene::open(2);
        scene.ask(init(current));
        if are_markers_late {
            scene.commit_all();
            scene.pass(1000);
        }
        scene.settle();
        assert_eq!(
            std::mem::take(&mut scene.owner.responses),
            [(0, Some(expected))]
        );
        scene.ask(init(None));
        scene.settle();
        assert!(matches!(
            scene.owner.responses[..],
            [(0, Some(TransactionResponse::Producer(_)))]
        ));
    }
}

#[test]
fn init_does_not_report_an_abort_that_is_not_committed() {
    let mut scene = Scene::open(2);
    scene.ask(init(None));
    scene.pass(1000);
    let concurrent = TransactionResponse::Refused(ErrorCode::ConcurrentTransactions);
    assert_eq!(scene.owner.responses, [(0, Some(concurrent))]);
}
