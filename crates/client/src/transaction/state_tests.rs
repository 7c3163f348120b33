//! Transactions of both protocols, answer by answer.

use std::time::Duration;

use ErrorCode as E;
use Outcome::{Abort, Commit};
use TransactionError as T;
use TransactionProtocol::{V1, V2};

use super::*;

const FIRST: ProducerIdAndEpoch = ProducerIdAndEpoch::new(7, 0);
const NEXT: ProducerIdAndEpoch = ProducerIdAndEpoch::new(7, 1);

fn begun(protocol: TransactionProtocol) -> TransactionManager {
    let mut transaction = TransactionManager::new(Str::from("id"), FIRST, protocol);
    transaction.begin().unwrap();
    transaction
}

fn with_record(protocol: TransactionProtocol) -> TransactionManager {
    let mut transaction = begun(protocol);
    transaction.on_queued();
    transaction
}

fn refused(code: ErrorCode) -> Error {
    Error::refused(code.to_wire(), None, "test".to_owned())
}

fn silence() -> Error {
    Error::TimedOut {
        what: "test".to_owned(),
        after: Duration::ZERO,
        last: None,
    }
}

/// Sends `EndTxn` once, with this result.
fn end(
    transaction: &mut TransactionManager,
    outcome: Outcome,
    result: Result<Option<ProducerIdAndEpoch>>,
) -> Result<EndTxnStep, TransactionError> {
    assert_eq!(transaction.end(outcome).unwrap(), EndTxnStep::End);
    transaction.on_end_try(EndTxnAttempt::Sent);
    transaction.on_ended(result, transaction.protocol())
}

#[test]
fn the_second_protocol_adds_nothing_and_takes_its_next_epoch_from_the_commit() {
    let mut it = with_record(V2);
    assert!(!it.must_add(|| TopicPartition::new("t", 0)));
    assert!(!it.on_sending_offsets("g"));
    it.on_offsets_answered(Ok(())).unwrap();
    assert_eq!(
        end(&mut it, Commit, Ok(Some(NEXT))).unwrap(),
        EndTxnStep::Done
    );
    assert_eq!(it.identity(), NEXT);
    it.begin().unwrap();
}

#[test]
fn the_first_protocol_adds_each_partition_and_group_once_in_each_transaction() {
    let mut it = with_record(V1);
    let partition = || TopicPartition::new("t", 0);
    assert!(it.must_add(partition));
    it.on_adding();
    it.on_added(Ok((vec![partition()], AttemptCount::One)));
    assert!(!it.must_add(partition) && !it.is_adding());
    for is_first in [true, false] {
        assert_eq!(it.on_sending_offsets("g"), is_first);
        it.on_offsets_answered(Ok(())).unwrap();
    }
    assert_eq!(end(&mut it, Commit, Ok(None)).unwrap(), EndTxnStep::Done);
    assert_eq!(it.identity(), FIRST);
    it.begin().unwrap();
    assert!(it.must_add(partition) && it.on_sending_offsets("g"));
}

#[test]
fn an_empty_transaction_ends_without_a_request() {
    for (protocol, outcome) in [(V1, Commit), (V1, Abort), (V2, Commit), (V2, Abort)] {
        assert_eq!(begun(protocol).end(outcome).unwrap(), EndTxnStep::Done);
    }
}

#[test]
fn a_failed_record_forbids_the_commit_and_its_error_is_reported() {
    let mut it = with_record(V2);
    it.on_failure(refused(E::MessageTooLarge));
    it.on_failure(refused(E::OutOfOrderSequenceNumber));
    let error = it.end(Commit).unwrap_err();
    assert!(matches!(&error, T::MustAbort(cause) if cause.code() == Some(E::MessageTooLarge)));
    assert!(it.reason_to_drop().is_some());
    assert_eq!(
        end(&mut it, Abort, Ok(Some(NEXT))).unwrap(),
        EndTxnStep::Done
    );
    it.begin().unwrap();
}

#[test]
fn a_record_that_was_never_queued_forbids_the_commit_too() {
    let mut it = with_record(V2);
    assert!(matches!(it.on_unsent(Error::Closed), T::MustAbort(_)));
    assert!(matches!(it.end(Commit), Err(T::MustAbort(_))));
}

#[test]
fn the_first_protocol_bumps_its_epoch_after_a_failure() {
    for aborted in [Ok(None), Err(refused(E::InvalidTxnState))] {
        let mut it = with_record(V1);
        it.on_failure(silence());
        assert_eq!(end(&mut it, Abort, aborted).unwrap(), EndTxnStep::BumpEpoch);
        assert!(matches!(it.on_bumped(Err(silence())), Err(T::MustAbort(_))));
        assert!(matches!(it.begin(), Err(T::MustAbort(_))));
        assert!(matches!(it.end(Commit), Err(T::MustAbort(_))));
        assert_eq!(it.end(Abort).unwrap(), EndTxnStep::BumpEpoch);
        assert_eq!(it.on_bumped(Ok(NEXT)).unwrap(), EndTxnStep::Done);
        assert_eq!(it.identity(), NEXT);
    }
}

#[test]
fn a_commit_without_an_answer_can_only_be_repeated() {
    for error in [silence(), refused(E::UnknownServerError)] {
        let mut it = with_record(V2);
        let unknown = end(&mut it, Commit, Err(error));
        assert!(matches!(unknown, Err(T::CommitUnknown(_))));
        it.give_up();
        assert!(matches!(it.end(Abort), Err(T::CommitUnknown(_))));
        assert!(matches!(it.begin(), Err(T::CommitUnknown(_))));
        assert_eq!(
            end(&mut it, Commit, Ok(Some(NEXT))).unwrap(),
            EndTxnStep::Done
        );
    }
}

#[test]
fn a_repeated_commit_of_the_first_protocol_succeeds_even_if_the_bump_after_it_fails() {
    let mut it = with_record(V1);
    end(&mut it, Commit, Err(silence())).unwrap_err();
    assert_eq!(
        end(&mut it, Commit, Ok(None)).unwrap(),
        EndTxnStep::BumpEpoch
    );
    let bumped = it.on_bumped(Err(refused(E::ProducerFenced)));
    assert_eq!(bumped.unwrap(), EndTxnStep::Done);
    assert!(matches!(it.begin(), Err(T::Fenced(_))));
}

#[test]
fn the_first_protocol_bumps_its_epoch_after_a_request_that_succeeded_at_its_second_try() {
    let mut it = with_record(V1);
    it.on_succeeded(AttemptCount::Several);
    assert_eq!(
        end(&mut it, Commit, Ok(None)).unwrap(),
        EndTxnStep::BumpEpoch
    );
}

#[test]
fn a_commit_that_was_cancelled_during_its_bump_cannot_pass_for_an_abort() {
    let mut it = with_record(V1);
    it.on_succeeded(AttemptCount::Several);
    end(&mut it, Commit, Ok(None)).unwrap();
    it.give_up();
    assert!(matches!(it.end(Abort), Err(T::CommitUnknown(_))));
    assert!(matches!(it.begin(), Err(T::CommitUnknown(_))));
    assert_eq!(it.end(Commit).unwrap(), EndTxnStep::BumpEpoch);
    assert_eq!(it.on_bumped(Err(silence())).unwrap(), EndTxnStep::Done);
    assert_eq!(it.end(Abort).unwrap(), EndTxnStep::BumpEpoch);
}

#[test]
fn fenced_means_not_committed_only_if_no_earlier_try_can_have_arrived() {
    let fenced = || Err(refused(E::ProducerFenced));
    let mut it = with_record(V2);
    it.on_end_try(EndTxnAttempt::Sent);
    it.on_end_try(EndTxnAttempt::PutOff);
    assert!(matches!(end(&mut it, Commit, fenced()), Err(T::Fenced(_))));
    assert!(matches!(it.end(Abort), Err(T::Fenced(_))));

    let mut it = with_record(V2);
    end(&mut it, Commit, Err(silence())).unwrap_err();
    let lost = end(&mut it, Commit, fenced());
    assert!(matches!(lost, Err(T::OutcomeLost(_))));
}

#[test]
fn the_second_protocol_goes_on_after_a_timeout() {
    let mut it = with_record(V2);
    let late = end(&mut it, Commit, Err(refused(E::InvalidTxnState)));
    assert!(matches!(late, Err(T::MustAbort(_))));
    assert_eq!(
        end(&mut it, Abort, Ok(Some(NEXT))).unwrap(),
        EndTxnStep::Done
    );

    let mut it = with_record(V2);
    it.on_failure(refused(E::InvalidProducerEpoch));
    assert_eq!(
        end(&mut it, Abort, Ok(Some(NEXT))).unwrap(),
        EndTxnStep::Done
    );
}

#[test]
fn offsets_whose_call_was_cancelled_forbid_the_commit() {
    let mut it = begun(V2);
    it.on_sending_offsets("g");
    assert!(matches!(it.end(Commit), Err(T::MustAbort(_))));
    assert_eq!(it.end(Abort).unwrap(), EndTxnStep::End);
}

#[test]
fn the_protocol_changes_between_transactions_with_a_new_epoch() {
    let mut it = with_record(V1);
    assert_eq!(it.end(Commit).unwrap(), EndTxnStep::End);
    it.on_end_try(EndTxnAttempt::Sent);
    assert_eq!(it.on_ended(Ok(None), V2).unwrap(), EndTxnStep::BumpEpoch);
    assert_eq!(it.on_bumped(Ok(NEXT)).unwrap(), EndTxnStep::Done);
    assert_eq!((it.protocol(), it.identity()), (V2, NEXT));
}

#[test]
fn calls_out_of_order_change_nothing() {
    let mut it = TransactionManager::new(Str::from("id"), FIRST, V2);
    assert!(matches!(it.on_unsent(Error::Closed), T::WrongState { .. }));
    assert!(matches!(it.end(Commit), Err(T::WrongState { .. })));
    it.begin().unwrap();
    assert!(matches!(it.begin(), Err(T::WrongState { .. })));
    assert!(it.is_open());
}
