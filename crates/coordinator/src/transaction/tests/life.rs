//! What leaves when: answers, markers and records.

use super::*;

const FIRST: ProducerIdAndEpoch = producer(1, 0);

#[test]
fn neither_answer_nor_marker_leaves_before_the_outcome_is_committed() {
    let mut scene = Scene::open(2);
    scene.ask(end(FIRST, Commit));
    scene.ask(end(FIRST, Commit));
    assert!(scene.owner.responses.is_empty() && scene.broker().sent.is_empty());
    scene.commit_all();
    assert_eq!(scene.answers(), [is(1, 1), is(1, 1)]);
    let sent = scene.broker().sent.clone().into_iter();
    let sent: Vec<_> = sent
        .map(|it| (it.leader.0, it.marker.producer, it.marker.bumps_epoch))
        .collect();
    assert_eq!(sent, [(0, producer(1, 1), true), (1, producer(1, 1), true)]);
}

#[test]
fn a_partition_is_not_confirmed_before_it_is_committed_that_it_was_added() {
    let mut scene = Scene::new(2);
    scene.call(init(None));
    scene.ask(add(FIRST, &[0]));
    scene.ask(TransactionRequest::Verify {
        producer: FIRST,
        partitions: partitions(&[0, 1]),
    });
    assert!(scene.owner.responses.is_empty());
    scene.commit_all();
    assert_eq!(
        scene.answers(),
        [
            TransactionResponse::Added,
            TransactionResponse::Verified(vec![true, false])
        ]
    );
}

#[test]
fn the_next_transaction_waits_for_the_last_marker_and_shares_one_batch_with_complete() {
    let mut scene = Scene::open(2);
    scene.ask(end(FIRST, Commit));
    scene.commit_all();
    scene.answers();
    scene.ask(add(producer(1, 1), &[0]));
    scene.ask(add(producer(1, 1), &[1]));
    let first = scene.broker().sent.remove(0);
    scene.answer_markers(&first, ErrorCode::None);
    assert_eq!(scene.logged().len(), 3);
    scene.settle();
    assert_eq!(
        scene.answers(),
        [TransactionResponse::Added, TransactionResponse::Added]
    );
    assert_eq!(
        scene.logged()[2..],
        ["PrepareCommit", "CompleteCommit", "Ongoing"]
    );
    assert_eq!(scene.owner.partition.batch_count, 4);
}

#[test]
fn a_request_that_waits_too_long_is_refused_as_in_kafka() {
    let mut scene = Scene::open(2);
    scene.ask(init(None));
    scene.commit_all();
    scene.pass(999);
    assert!(scene.owner.responses.is_empty());
    scene.pass(1);
    assert_eq!(
        scene.answers(),
        [TransactionResponse::Refused(
            ErrorCode::ConcurrentTransactions
        )]
    );
}

#[test]
fn the_next_coordinator_completes_what_was_prepared_once_it_is_committed() {
    let mut scene = Scene::open(2);
    scene.ask(end(FIRST, Commit));
    scene.fail_over();
    scene.ask(TransactionRequest::Describe);
    let codes = [
        ErrorCode::NotCoordinator,
        ErrorCode::CoordinatorLoadInProgress,
    ];
    assert_eq!(scene.answers(), codes.map(TransactionResponse::Refused));
    assert!(scene.broker().sent.is_empty());
    let sent = scene.settle();
    assert_eq!(sent.len(), 2);
    assert_eq!(
        (
            sent[0].marker.end.outcome,
            sent[0].marker.end.coordinator_epoch
        ),
        (Commit, 1)
    );
    assert_eq!(scene.call(end(FIRST, Commit)), is(1, 1));
    scene.pass(100);
    assert_eq!(scene.logged().last(), Some(&"CompleteCommit"));
}

#[test]
fn a_coordinator_that_skips_a_leader_epoch_sends_its_markers_with_the_current_one() {
    let mut scene = Scene::open(2);
    scene.ask(end(FIRST, Commit));
    scene.commit_all();
    // Another broker has written the markers in epoch 1. This one goes from epoch 0 to 2 without resigning.
    scene.owner.partition.epoch = 2;
    let sent = std::mem::take(&mut scene.broker().sent);
    for markers in sent {
        scene.answer_markers(&markers, ErrorCode::TransactionCoordinatorFenced);
    }
    scene.pass(5);
    let resent = scene.settle();
    let epochs = resent.iter().map(|sent| sent.marker.end.coordinator_epoch);
    assert_eq!(Vec::from_iter(epochs), [2, 2]);
    scene.pass(100);
    assert_eq!(scene.logged().last(), Some(&"CompleteCommit"));
}

#[test]
fn markers_follow_their_partition_and_only_the_newest_sending_counts() {
    let mut scene = Scene::open(2);
    scene.ask(end(FIRST, Abort));
    scene.commit_all();
    let [of_0, of_1] = std::mem::take(&mut scene.broker().sent)
        .try_into()
        .expect("two");
    scene.answer_markers(&of_0, ErrorCode::NotEnoughReplicas);
    assert!(scene.broker().sent.is_empty());
    scene.pass(5);
    assert_eq!(scene.settle()[0].partitions, partitions(&[0]));
    scene.change_leaders(&[Some(0), Some(0)]);
    scene.answer_markers(&of_1, ErrorCode::None);
    scene.pass(100);
    assert_eq!(scene.logged().last(), Some(&"PrepareAbort"));
    assert_eq!(scene.settle()[0].leader.0, 0);
    scene.pass(100);
    assert_eq!(scene.logged().last(), Some(&"CompleteAbort"));
}

#[test]
fn a_partition_without_a_leader_is_waited_for_until_it_is_deleted() {
    let mut scene = Scene::open(2);
    scene.image = image(2, &[Some(0), None]).0;
    scene.call(end(FIRST, Commit));
    scene.pass(10_000);
    assert_eq!(scene.logged().last(), Some(&"PrepareCommit"));
    scene.change_leaders(&[Some(0)]);
    scene.pass(100);
    assert_eq!(scene.logged().last(), Some(&"CompleteCommit"));
}

#[test]
fn a_timeout_counts_from_the_first_partition_also_for_the_next_coordinator() {
    let mut scene = Scene::new(2);
    scene.call(init(None));
    scene.pass(5000);
    scene.call(add(FIRST, &[0]));
    scene.pass(TIMEOUT_MS / 2);
    scene.call(add(FIRST, &[1]));
    scene.fail_over();
    scene.pass(TIMEOUT_MS / 2 - 1);
    assert!(scene.broker().timed_out.is_empty());
    scene.pass(1);
    assert_eq!(scene.broker().timed_out, [ID]);
    let marker = scene.settle()[0].marker;
    assert_eq!(
        (marker.producer, marker.end.outcome),
        (producer(1, 1), Abort)
    );
}

#[test]
fn nothing_is_decided_while_nothing_can_be_written_and_all_of_it_afterwards() {
    let mut scene = Scene::open(2);
    scene.owner.partition.writable = Err(ErrorCode::CoordinatorNotAvailable);
    let unavailable = TransactionResponse::Refused(ErrorCode::CoordinatorNotAvailable);
    assert_eq!(scene.call(end(FIRST, Commit)), unavailable);
    scene.pass(TIMEOUT_MS);
    scene.owner.partition.writable = Ok(());
    scene.pass(200);
    scene.settle();
    scene.owner.partition.writable = Err(ErrorCode::CoordinatorNotAvailable);
    scene.pass(1000);
    assert_eq!(scene.logged().last(), Some(&"PrepareAbort"));
    scene.owner.partition.writable = Ok(());
    scene.pass(200);
    assert_eq!(scene.logged().last(), Some(&"CompleteAbort"));
}

#[test]
fn an_epoch_that_could_not_be_written_is_forgotten() {
    let mut scene = Scene::open(2);
    scene.owner.partition.appends_fail = true;
    assert_eq!(
        scene.call(init(None)),
        TransactionResponse::Refused(ErrorCode::NotCoordinator)
    );
    assert_eq!(scene.owner.partition.loads.len(), 1);
    scene.owner.partition.appends_fail = false;
    scene.load();
    assert_eq!(scene.call(end(FIRST, Commit)), is(1, 1));
}

#[test]
fn a_coordinator_that_may_be_deposed_answers_only_through_its_followers() {
    let mut scene = Scene::open(2);
    scene.owner.partition.has_lease = false;
    // An operator who is told that nothing is open would abort what the next coordinator has begun.
    assert_eq!(
        scene.call(TransactionRequest::Describe),
        TransactionResponse::Refused(ErrorCode::CoordinatorNotAvailable)
    );
    scene.ask(add(producer(1, 7), &[0]));
    assert!(scene.owner.responses.is_empty());
    scene.pass(5000);
    assert_eq!(
        scene.answers(),
        [TransactionResponse::Refused(
            ErrorCode::CoordinatorNotAvailable
        )]
    );
    assert_eq!(scene.call(add(FIRST, &[0])), TransactionResponse::Added);
}

#[test]
fn an_id_expires_unless_its_transaction_is_open_and_costs_no_wakeup_before() {
    let mut scene = Scene::open(2);
    assert_eq!(scene.due(), Some(scene.now + Duration::from_mins(1)));
    scene.call(end(FIRST, Commit));
    scene.pass(3_599_999);
    assert!(matches!(
        scene.call(TransactionRequest::Describe),
        TransactionResponse::Described(_)
    ));
    scene.pass(1);
    let unknown = TransactionResponse::Refused(ErrorCode::InvalidProducerIdMapping);
    assert_eq!(scene.call(add(producer(1, 1), &[0])), unknown);
    assert_eq!(
        (scene.logged().last(), scene.due()),
        (Some(&"tombstone"), None)
    );
}

#[test]
fn a_coordinator_with_an_untrusted_clock_counts_deadlines_from_its_load() {
    let mut scene = Scene::open(2);
    scene.pass(50_000);
    scene.owner.partition.is_clock_trusted = false;
    scene.fail_over();
    assert_eq!(scene.due(), Some(scene.now + Duration::from_mins(1)));
}
