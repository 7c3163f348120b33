//! Scripts of one partition's queue.

use protocol::records::Compression;
use types::{ProducerEpoch, ProducerId};

use super::*;

const BACKOFF: Duration = Duration::from_millis(100);
const NODE: i32 = 1;

struct Script {
    queue: PartitionQueue,
    config: ProducerConfig,
    now: Instant,
    made: u64,
}

fn identity(id: i64) -> IdempotentIdentity {
    IdempotentIdentity {
        producer_id: ProducerId(id),
        epoch: ProducerEpoch(0),
    }
}

fn refused(code: ErrorCode) -> Error {
    Error::refused(code.to_wire(), None, "produce".into())
}

fn written() -> Result<BatchOutcome, Error> {
    Ok(BatchOutcome::Written(WrittenBatch {
        base_offset: 0,
        append_time_ms: -1,
        at: Instant::now(),
    }))
}

impl Script {
    /// A queue with `batches` batches of two records each. The log knows the producer.
    fn with(batches: u64) -> Self {
        let mut script = Self::new(batches);
        script.queue.logged_identity = Some(identity(1));
        script
    }

    /// The same for a producer that the log does not know yet.
    fn new(batches: u64) -> Self {
        let mut script = Self {
            queue: PartitionQueue::default(),
            config: ProducerConfig::default(),
            now: Instant::now(),
            made: 0,
        };
        (0..batches).for_each(|_| script.add());
        script
    }

    fn add(&mut self) {
        let deadline = self.now + Duration::from_secs(120);
        let mut batch = ProducerBatch::new(self.made, Compression::None, self.now, deadline);
        self.made += 1;
        for _ in 0..2 {
            batch.append(0, None, Some(b"v"), &[]).expect("open");
        }
        batch.charged_bytes = 10;
        self.queue.push(batch);
    }

    fn take(&mut self, current: i64) -> Option<ProducerBatch> {
        let mut batch = self
            .is_ready(true)
            .then(|| self.queue.take(Some(identity(current)), NODE))??;
        batch.seal().expect("seals");
        Some(batch)
    }

    fn is_ready(&self, is_flushing: bool) -> bool {
        let at = self.queue.ready_at(&self.config, is_flushing);
        at.is_some_and(|at| at <= self.now)
    }

    fn answer(
        &mut self,
        batch: ProducerBatch,
        result: Result<BatchOutcome, Error>,
    ) -> BatchSettlement {
        self.queue.on_result(batch, result, self.now, BACKOFF)
    }

    fn pass(&mut self, time: Duration) {
        self.now += time;
    }
}

fn sequence(batch: &ProducerBatch) -> (i64, i32) {
    let stamp = batch.stamp().expect("stamped");
    (stamp.identity.producer_id.0, stamp.base_sequence)
}

#[test]
fn at_most_five_batches_are_in_flight_and_sequences_have_no_gap() {
    let mut script = Script::with(7);
    let sent: Vec<_> = (0..5).filter_map(|_| script.take(1)).collect();
    let sequences: Vec<_> = sent.iter().map(|batch| sequence(batch).1).collect();
    assert_eq!(sequences, [0, 2, 4, 6, 8]);
    assert!(script.take(1).is_none());
    let settled = script.answer(sent.into_iter().next().expect("five"), written());
    assert_eq!((settled.ended_count, settled.freed_bytes), (1, 10));
    assert!(script.take(1).is_some());
}

#[test]
fn a_batch_waits_for_more_records_until_linger_is_over() {
    let mut script = Script::with(1);
    assert!(!script.is_ready(false));
    assert!(script.is_ready(true));
    script.pass(script.config.linger);
    assert!(script.is_ready(false));
}

#[test]
fn after_a_retriable_failure_batches_go_again_in_order_under_the_same_numbers() {
    let mut script = Script::with(3);
    let (first, second) = (script.take(1).expect("1"), script.take(1).expect("2"));
    script.answer(first, Err(refused(ErrorCode::NotLeaderOrFollower)));
    assert!(script.take(1).is_none(), "the second is still in flight");
    script.answer(second, Err(refused(ErrorCode::OutOfOrderSequenceNumber)));
    assert!(script.take(1).is_none(), "the pause is not over");
    script.pass(BACKOFF);
    let first = script.take(1).expect("1");
    assert!(
        script.take(1).is_none(),
        "the first may be in the log already"
    );
    assert_eq!(sequence(&first), (1, 0));
    script.answer(first, written());
    let rest = [script.take(1).expect("2"), script.take(1).expect("3")];
    assert_eq!(rest.each_ref().map(sequence), [(1, 2), (1, 4)]);
}

#[test]
fn numbers_of_a_refused_batch_are_used_again_when_nothing_went_after_it() {
    let mut script = Script::with(1);
    let batch = script.take(1).expect("1");
    let settled = script.answer(batch, Err(refused(ErrorCode::InvalidRecord)));
    assert_eq!(settled.ended_count, 1);
    script.add();
    assert_eq!(sequence(&script.take(1).expect("2")), (1, 0));
}

#[test]
fn numbers_of_a_batch_that_may_be_in_the_log_are_never_used_for_other_records() {
    let unsure = [
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::RequestTimedOut,
        ErrorCode::KafkaStorageError,
        ErrorCode::NotEnoughReplicasAfterAppend,
    ];
    for last in unsure.into_iter().chain([ErrorCode::InvalidRecord]) {
        let mut script = Script::with(1);
        let batch = script.take(1).expect("1");
        script.answer(batch, Err(refused(ErrorCode::RequestTimedOut)));
        script.pass(BACKOFF);
        let again = script.take(1).expect("1");
        script.pass(Duration::from_secs(121));
        let settled = script.answer(again, Err(refused(last)));
        assert_eq!(settled.ended_count, 1, "{last:?}");
        script.add();
        assert!(script.queue.needs_other_than(Some(identity(1))), "{last:?}");
        assert_eq!(sequence(&script.take(2).expect("2")), (2, 0), "{last:?}");
    }
}

#[test]
fn nothing_is_sent_to_a_new_leader_before_the_old_one_has_answered() {
    let mut script = Script::with(3);
    let (first, second) = (script.take(1).expect("1"), script.take(1).expect("2"));
    assert!(script.queue.may_go_to(NODE) && !script.queue.may_go_to(2));
    script.answer(second, Err(refused(ErrorCode::NotLeaderOrFollower)));
    script.queue.on_new_leader();
    assert!(!script.queue.may_go_to(2), "the first is still there");
    assert!(script.take(1).is_none());
    script.answer(first, Err(refused(ErrorCode::NotLeaderOrFollower)));
    assert!(script.queue.may_go_to(2));
    script.queue.on_new_leader();
    assert_eq!(sequence(&script.take(1).expect("1")), (1, 0));
}

#[test]
fn a_batch_that_may_be_in_the_log_is_never_sent_under_another_producer_id() {
    for lost in [
        ErrorCode::OutOfOrderSequenceNumber,
        ErrorCode::UnknownProducerId,
        ErrorCode::InvalidProducerEpoch,
    ] {
        let mut script = Script::with(3);
        let sent = [script.take(1).expect("1"), script.take(1).expect("2")];
        for batch in sent {
            script.answer(batch, Err(refused(ErrorCode::NotLeaderOrFollower)));
        }
        script.pass(BACKOFF);
        let first = script.take(1).expect("1");
        let settled = script.answer(first, Err(refused(lost)));
        assert_eq!(
            settled.ended_count, 1,
            "{lost:?}: the log does not know the first batch"
        );
        // The second batch may be in the log, too, so it keeps its numbers.
        let second = script.take(1).expect("2");
        assert_eq!(sequence(&second), (1, 2), "{lost:?}");
        assert!(
            script.take(2).is_none(),
            "{lost:?}: not beside another identity"
        );
        script.answer(second, Err(refused(lost)));
        // The third batch was never sent, so it gets the new identity.
        assert_eq!(sequence(&script.take(2).expect("3")), (2, 0), "{lost:?}");
    }
}

#[test]
fn another_leader_ends_the_pause() {
    let mut script = Script::with(1);
    let batch = script.take(1).expect("1");
    script.answer(batch, Err(refused(ErrorCode::NotLeaderOrFollower)));
    assert!(script.take(1).is_none(), "the pause is not over");
    script.queue.on_new_leader();
    assert!(script.take(1).is_some());
}

#[test]
fn a_gap_in_the_sequence_is_left_under_a_new_producer_id() {
    let mut script = Script::with(2);
    let (first, second) = (script.take(1).expect("1"), script.take(1).expect("2"));
    script.answer(first, Err(refused(ErrorCode::InvalidRecord)));
    script.answer(second, Err(refused(ErrorCode::OutOfOrderSequenceNumber)));
    script.pass(BACKOFF);
    assert!(script.queue.needs_other_than(Some(identity(1))));
    assert!(!script.queue.needs_other_than(Some(identity(2))));
    assert_eq!(sequence(&script.take(2).expect("2")), (2, 0));
}

#[test]
fn a_batch_the_broker_has_already_counts_as_written() {
    let mut script = Script::with(1);
    let batch = script.take(1).expect("1");
    let settled = script.answer(batch, Err(refused(ErrorCode::DuplicateSequenceNumber)));
    assert_eq!(settled.ended_count, 1);
}

#[test]
fn a_batch_too_large_goes_on_as_two() {
    let mut script = Script::with(1);
    let batch = script.take(1).expect("1");
    let settled = script.answer(batch, Err(refused(ErrorCode::MessageTooLarge)));
    assert_eq!((settled.ended_count, settled.added_count), (0, 1));
    let (first, second) = (script.take(1).expect("1a"), script.take(1).expect("1b"));
    assert_eq!((sequence(&first), sequence(&second)), ((1, 0), (1, 1)));
    let settled = script.answer(first, Err(refused(ErrorCode::MessageTooLarge)));
    assert_eq!(settled.ended_count, 1, "one record cannot be divided");
}

#[test]
fn a_batch_that_may_be_in_the_log_is_never_sent_under_other_numbers_before_it_is_given_up() {
    let mut script = Script::with(2);
    let batch = script.take(1).expect("1");
    let gone = Error::Disconnected {
        address: crate::Address::new("a", 1),
        reason: String::new(),
    };
    script.answer(batch, Err(gone.clone()));
    script.pass(BACKOFF);
    let again = script.take(1).expect("1");
    assert_eq!(sequence(&again), (1, 0));
    script.answer(again, Err(gone));
    script.pass(Duration::from_secs(121));
    let settled = script
        .queue
        .expire(script.now, "produce", Duration::from_secs(120));
    assert_eq!(settled.ended_count, 2);
    assert!(script.queue.needs_other_than(Some(identity(1))));
}

#[test]
fn nothing_is_added_to_half_of_a_batch_that_was_too_large() {
    for is_idempotent in [true, false] {
        let mut script = Script::with(1);
        let current = is_idempotent.then(|| identity(1));
        let mut batch = script.queue.take(current, NODE).expect("1");
        batch.seal().expect("seals");
        script.answer(batch, Err(refused(ErrorCode::MessageTooLarge)));
        assert!(script.queue.open_batch().is_none());
        assert!(script.is_ready(false), "it has waited for company before");
    }
}

#[test]
fn the_first_batch_of_an_identity_goes_alone_until_it_is_in_the_log() {
    let mut script = Script::new(2);
    let first = script.take(1).expect("1");
    assert!(script.take(1).is_none(), "it could be overtaken");
    script.answer(first, Err(refused(ErrorCode::NotLeaderOrFollower)));
    script.pass(BACKOFF);
    let again = script.take(1).expect("1");
    assert!(script.take(1).is_none());
    script.answer(again, written());
    script.add();
    let rest = [script.take(1).expect("2"), script.take(1).expect("3")];
    assert_eq!(rest.each_ref().map(sequence), [(1, 2), (1, 4)]);
}
