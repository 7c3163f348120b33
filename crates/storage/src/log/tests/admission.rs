//! Who may write to a transaction, and who may end it.

use protocol::records::{EndTxnMarker, Outcome};
use types::ProducerIdAndEpoch;

use super::*;
use crate::{AppendOrigin, ProducerStatus, TxnVerification};

const fn producer(epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch::new(7, epoch)
}

const fn verified(asked_at: Offset, bumps_epoch: bool) -> AppendOrigin {
    AppendOrigin::Producer(TxnVerification::Verified {
        asked_at,
        bumps_epoch,
    })
}

const UNASKED: AppendOrigin = AppendOrigin::Producer(TxnVerification::Unasked);

fn write(log: &mut Log, epoch: i16, sequence: i32, origin: AppendOrigin) -> &'static str {
    let mut builder = builder(1, NOW_MS);
    builder
        .set_producer(ProducerId(7), ProducerEpoch(epoch), sequence)
        .set_transactional(true);
    let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
    outcome(log, batch.with_origin(origin))
}

fn end(log: &mut Log, epoch: i16, coordinator_epoch: i32, bumps_epoch: bool) -> &'static str {
    let marker = EndTxnMarker {
        outcome: Outcome::Commit,
        coordinator_epoch,
    };
    let batch = marker.to_batch(ProducerId(7), ProducerEpoch(epoch), NOW_MS);
    let batch = ValidatedBatch::new(&batch.unwrap().bytes).unwrap();
    outcome(log, batch.with_origin(AppendOrigin::Marker { bumps_epoch }))
}

fn outcome(log: &mut Log, batch: ValidatedBatch) -> &'static str {
    match log.append_as_leader(&[batch], EPOCH) {
        Ok(info) if info.duplicate => "retry",
        Ok(_) => "appended",
        Err(AppendError::OutsideTransaction { .. }) => "outside",
        Err(AppendError::InsideTransaction { .. }) => "inside",
        Err(AppendError::InvalidProducerEpoch { .. }) => "fenced",
        Err(AppendError::CoordinatorFenced { .. }) => "old coordinator",
        Err(AppendError::OutOfOrderSequence { .. }) => "out of order",
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn only_the_first_batch_of_a_transaction_needs_the_coordinator() {
    let log = &mut Bench::new().create();
    assert_eq!(write(log, 0, 0, UNASKED), "outside");
    assert_eq!(write(log, 0, 0, verified(0, false)), "appended");
    assert_eq!(log.producer_status(producer(0)), ProducerStatus::Open);
    assert_eq!(write(log, 0, 1, UNASKED), "appended");
    assert_eq!(write(log, 1, 0, UNASKED), "outside");
    assert_eq!(outcome(log, producer_batch(7, 0, 2, 1)), "inside");
    assert_eq!(end(log, 0, 3, false), "appended");
    let coordinator_epoch = 3;
    assert_eq!(
        log.producer_status(producer(0)),
        ProducerStatus::Outside { coordinator_epoch }
    );
    assert_eq!(write(log, 0, 1, UNASKED), "retry");
    assert_eq!(write(log, 0, 2, UNASKED), "outside");
    assert_eq!(
        write(
            log,
            0,
            2,
            AppendOrigin::Producer(TxnVerification::Unchecked)
        ),
        "appended"
    );
}

#[test]
fn a_marker_that_overtakes_the_coordinators_answer_voids_it_for_good() {
    let bench = Bench::new();
    let mut log = bench.create();
    assert_eq!(end(&mut log, 0, 0, false), "appended");
    assert_eq!(write(&mut log, 0, 0, verified(0, false)), "outside");
    let log = &mut bench.reopen(log);
    assert_eq!(write(log, 0, 0, verified(0, false)), "outside");
    log.expire_producers(i64::MAX, 1);
    assert_eq!(write(log, 0, 0, verified(0, false)), "outside");
    assert_eq!(write(log, 0, 0, verified(0, true)), "outside");
    assert_eq!(write(log, 0, 0, verified(1, false)), "appended");
}

#[test]
fn where_epochs_are_bumped_the_marker_before_voids_nothing_and_a_late_one_ends_nothing() {
    let log = &mut Bench::new().create();
    assert_eq!(write(log, 0, 5, verified(0, true)), "out of order");
    assert_eq!(write(log, 0, 0, verified(0, true)), "appended");
    assert_eq!(end(log, 1, 0, true), "appended");
    assert_eq!(end(log, 1, 0, true), "appended");
    assert_eq!(log.producer_status(producer(0)), ProducerStatus::Fenced);
    assert_eq!(write(log, 0, 1, verified(0, true)), "fenced");
    assert_eq!(write(log, 1, 0, verified(1, true)), "appended");
    assert_eq!(end(log, 1, 0, true), "fenced");
    assert_eq!(log.producer_status(producer(1)), ProducerStatus::Open);
}

#[test]
fn markers_of_old_producers_and_old_coordinators_are_refused() {
    let log = &mut Bench::new().create();
    assert_eq!(end(log, 2, 5, false), "appended");
    assert_eq!(end(log, 1, 5, false), "fenced");
    assert_eq!(end(log, 3, 4, false), "old coordinator");
    assert_eq!(end(log, 2, 6, false), "appended");
}

#[test]
fn offsets_of_a_transaction_have_no_sequence() {
    let log = &mut Bench::new().create();
    let unasked = AppendOrigin::Groups(TxnVerification::Unasked);
    assert_eq!(write(log, 1, 0, unasked), "outside");
    assert_eq!(
        write(log, 1, 0, AppendOrigin::Groups(TxnVerification::Unchecked)),
        "appended"
    );
    assert_eq!(write(log, 1, 0, unasked), "appended");
    assert_eq!(write(log, 0, 0, unasked), "fenced");
}

#[test]
fn a_batch_that_could_not_be_verified_is_not_overtaken() {
    let log = &mut Bench::new().create();
    log.on_unverified(producer(0), 4);
    log.on_unverified(producer(0), 5);
    assert_eq!(write(log, 0, 5, verified(0, false)), "out of order");
    assert_eq!(write(log, 0, 4, verified(0, false)), "appended");
    assert_eq!(write(log, 0, 5, UNASKED), "appended");

    let log = &mut Bench::new().create();
    log.on_unverified(producer(0), 4);
    log.expire_producers(i64::MAX, 0);
    assert_eq!(write(log, 0, 5, verified(0, false)), "appended");
}
