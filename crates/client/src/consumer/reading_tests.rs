//! Which records are returned from fetched responses, and which responses count.

use bytes::Bytes;
use protocol::records::{BatchBuilder, Compression};
use types::{Offset, Uuid};

use super::*;

fn batch(base_offset: Offset, count: i32) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(base_offset);
    for _ in 0..count {
        let appended = builder.append(1_000, None, Some(b"v"), &[]);
        appended.expect("appends");
    }
    builder.build().expect("builds").bytes.to_vec()
}

fn damaged(mut batch: Vec<u8>) -> Vec<u8> {
    let last = batch.len() - 1;
    batch[last] ^= 1;
    batch
}

fn answer(batches: &[Vec<u8>]) -> PartitionFetchResult {
    PartitionFetchResult {
        log_start_offset: 0,
        topic_id: Uuid::ZERO,
        error_code: 0,
        high_watermark: 100,
        last_stable_offset: 100,
        preferred_read_replica: -1,
        records: Bytes::from(batches.concat()),
        aborted: Vec::new(),
    }
}

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

/// Partitions 0 and 1, from offset 0 on.
fn reading() -> SubscriptionState {
    let mut reading = SubscriptionState::default();
    for index in [0, 1] {
        reading.assign(partition(index), FetchPosition::from(0));
    }
    reading
}

fn take(reading: &mut SubscriptionState) -> Result<Vec<(i32, Offset)>> {
    let taken = reading.take(&ConsumerConfig::default())?;
    let taken = taken.into_iter();
    Ok(taken.map(|r| (r.partition, r.offset)).collect())
}

#[test]
fn a_damaged_batch_costs_no_records_of_others_and_is_fetched_again() {
    let mut reading = reading();
    let sound = answer(&[batch(0, 2)]);
    reading.add(partition(0), sound).expect("a batch");
    let torn = || answer(&[batch(0, 1), damaged(batch(1, 2))]);
    reading.add(partition(1), torn()).expect("batches");
    let read = take(&mut reading).expect("what is sound comes first");
    assert_eq!(read, [(0, 0), (0, 1), (1, 0)]);
    assert!(matches!(take(&mut reading), Err(Error::Malformed { .. })));
    let position = &reading.positions[&partition(1)];
    assert_eq!((position.next_offset, position.fetch_offset), (1, 1));
    assert!(position.has_capacity());
    // The batch is fetched again and is still damaged: the error and the position stay.
    reading.add(partition(1), torn()).expect("batches");
    assert!(matches!(take(&mut reading), Err(Error::Malformed { .. })));
    let whole = answer(&[batch(0, 1), batch(1, 2)]);
    reading.add(partition(1), whole).expect("batches");
    assert_eq!(take(&mut reading).expect("mended"), [(1, 1), (1, 2)]);
}

#[test]
fn an_error_is_forgotten_with_the_assignment_it_was_met_in() {
    let mut reading = reading();
    let torn = answer(&[batch(0, 1), damaged(batch(1, 2))]);
    reading.add(partition(1), torn).expect("batches");
    assert_eq!(take(&mut reading).expect("sound"), [(1, 0)]);
    reading.assign(partition(1), FetchPosition::from(3));
    assert_eq!(take(&mut reading).expect("elsewhere"), []);
}

#[test]
fn only_the_newest_question_of_the_same_assignment_is_answered() {
    let mut reading = reading();
    let ask = |reading: &mut SubscriptionState| {
        let request_id = reading.next_request_id();
        let position = reading.positions.get_mut(&partition(0));
        position.expect("assigned").on_asked(request_id);
        request_id
    };
    let before = ask(&mut reading);
    reading.unassign(&partition(0));
    assert!(reading.answered(&partition(0), before).is_none());
    reading.assign(partition(0), FetchPosition::from(0));
    assert!(reading.answered(&partition(0), before).is_none());
    let (old_leader, new_leader) = (ask(&mut reading), ask(&mut reading));
    assert!(reading.answered(&partition(0), before).is_none());
    assert!(reading.answered(&partition(0), old_leader).is_none());
    assert!(reading.answered(&partition(0), new_leader).is_some());
    assert!(reading.answered(&partition(0), new_leader).is_none());
}
