//! Followers of a tiered partition. The test commits the pointer; there is no bucket, because replication needs none.

use std::time::Duration;

use metadata::{TieredState, TieringMode};
use protocol::records::Outcome;
use storage::ValidatedBatch;
use types::{LeaderEpoch, Offset};

use super::pair::{Node, Pair, change};
use super::read_committed::{marker, record};
use super::*;

/// Broker 1 is the only replica in sync.
async fn led_alone(skips_uploaded: bool) -> Pair {
    let pair = Pair::new().await;
    let config = v1::Config {
        resource_type: v1::ResourceType::Broker.into(),
        resource_name: String::new(),
        key: "follower.fetch.last.tiered.offset.enable".to_owned(),
        value: Some(skips_uploaded.to_string()),
    };
    pair.apply(&[config.into(), change(1, &[1, 2], &[1], None)])
        .await;
    pair
}

fn pointer(index: i32, end_offset: Offset) -> MetadataRecord {
    let state = TieredState {
        end_offset,
        ..TieredState::empty_after(None, topic_id("t"), TieringMode::Tiered, 0)
    };
    v1::TieredPartition::new(topic_id("t"), index, &state).into()
}

fn trim(node: &Node, offset: Offset) {
    let moved = node.partition().log().lock().increment_log_start(offset);
    assert!(moved.expect("trimmed"));
}

/// The local start offset and the IDs of the producers.
fn start_and_producers(node: &Node) -> (Offset, Vec<i64>) {
    let partition = node.partition();
    let log = partition.log().lock();
    let mut ids = Vec::from_iter(
        log.producers()
            .iter()
            .map(|producer| producer.producer_id.0),
    );
    ids.sort_unstable();
    (log.log_start_offset(), ids)
}

#[tokio::test]
async fn a_new_replica_that_leads_knows_retries_and_aborts_from_below_its_start() {
    for (skips_uploaded, start) in [(true, 4), (false, 3)] {
        let mut pair = led_alone(skips_uploaded).await;
        let retried = sequenced(1, 0, 0, &["a", "b"]);
        pair.leader.produce(&retried);
        let led = pair.leader.partition();
        for sequence in 0..3 {
            led.append_unchecked(&record(7, sequence, START_MS));
        }
        led.append_unchecked(&marker(7, Outcome::Abort));
        pair.apply(&[pointer(0, 4)]).await;
        trim(&pair.leader, 3);
        pair.follower.receive();
        pair.ends_at(6).await;
        assert_eq!(start_and_producers(&pair.follower), (start, vec![1, 7]));

        pair.apply(&[change(2, &[1, 2], &[2], Some(2))]).await;
        let client = Client {
            connection: connect(pair.follower.address).await,
            names: BTreeMap::from([("t".to_owned(), topic_id("t"))]),
        };
        let response = client.produce("t", retried).await;
        assert_eq!((response.error_code, response.base_offset), (0, 0));
        let request = FetchRequest {
            isolation_level: 1,
            ..client.fetch_request("t", 0, 4)
        };
        let response = client.call(&request, 17).await;
        let fetched = &response.responses[0].partitions[0];
        let aborted = fetched.aborted_transactions.iter().flatten();
        let aborted = Vec::from_iter(aborted.map(|entry| (entry.producer_id, entry.first_offset)));
        assert_eq!((fetched.last_stable_offset, aborted), (6, vec![(7, 2)]));
    }
}

/// Both replicas have four records, of which the bucket has three.
async fn uploaded_pair() -> Pair {
    let mut pair = led_alone(false).await;
    pair.follower.receive();
    for sequence in 0..4 {
        pair.leader.produce(&sequenced(1, 0, sequence, &["a"]));
        pair.ends_at(Offset::from(sequence) + 1).await;
        pair.follower
            .partition()
            .log()
            .lock()
            .roll_active()
            .expect("rolled");
    }
    pair.apply(&[pointer(0, 3)]).await;
    pair
}

#[tokio::test]
async fn a_follower_that_keeps_everything_does_not_adopt_its_leaders_local_start() {
    let pair = uploaded_pair().await;
    trim(&pair.leader, 3);
    pair.leader.produce(&sequenced(1, 0, 4, &["a"]));
    pair.ends_at(5).await;
    assert_eq!(start_and_producers(&pair.follower).0, 0);
    let differing = pair.leader.partition().followers_not_starting_at(3);
    assert_eq!(Vec::from_iter(differing.iter().map(|(id, _)| id.0)), [2]);
}

#[tokio::test]
async fn a_follower_trims_itself_only_up_to_the_tiered_end() {
    let pair = uploaded_pair().await;
    pair.leader.produce(&sequenced(1, 0, 4, &["a"]));
    pair.ends_at(5).await;
    let trimmed = pair
        .follower
        .partition()
        .apply_local_retention(tiering::RetentionLimits::ZERO, START_MS);
    trimmed.expect("trimmed");
    assert_eq!(start_and_producers(&pair.follower).0, 3);
}

#[tokio::test]
async fn a_snapshot_of_several_frames_arrives_between_those_of_other_partitions() {
    // Each producer takes 46 bytes, and a frame has 1 MiB.
    const COUNT: i64 = 24_000;
    let mut pair = led_alone(true).await;
    for producer in 0..COUNT {
        pair.leader.produce(&sequenced(producer, 0, 0, &["a"]));
    }
    for index in 1..4 {
        pair.apply(&[partition(topic_id("t"), index, &[1, 2], &[1], 1)])
            .await;
        let other = pair.leader.state.core.partitions.get_by_name("t", index);
        other
            .expect("a replica")
            .append_unchecked(&sequenced(1, 0, 0, &["a"]));
        pair.apply(&[pointer(index, 1)]).await;
    }
    pair.apply(&[pointer(0, COUNT)]).await;
    pair.follower.receive();
    pair.ends_at(COUNT).await;
    assert!(start_and_producers(&pair.follower) == (COUNT, Vec::from_iter(0..COUNT)));
    let others = async {
        for other in pair.follower.state.core.partitions.all() {
            while other.log().lock().producer_count() == 0 {
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        }
    };
    tokio::time::timeout(testkit::TIMEOUT, others)
        .await
        .expect("in time");
}

#[tokio::test]
async fn a_follower_that_diverged_below_the_local_start_loses_its_own_producers() {
    let mut pair = led_alone(true).await;
    for sequence in 0..3 {
        let batch = ValidatedBatch::new(&sequenced(9, 0, sequence, &["x"])).expect("a batch");
        let diverged = pair.follower.partition();
        let appended = diverged
            .log()
            .lock()
            .append_as_leader(&[batch], LeaderEpoch(0));
        appended.expect("appended");
    }
    pair.apply(&[change(2, &[1, 2], &[1], Some(1))]).await;
    for producer in 1..=4 {
        pair.leader.produce(&sequenced(producer, 0, 0, &["a"]));
    }
    pair.apply(&[pointer(0, 2)]).await;
    trim(&pair.leader, 2);
    pair.follower.receive();
    pair.agrees_at(4).await;
    assert_eq!(start_and_producers(&pair.follower), (2, vec![1, 2, 3, 4]));
}

#[tokio::test]
async fn a_follower_above_its_leaders_start_stays_in_sync_over_elections_and_reports_no_loss() {
    let mut pair = led_alone(true).await;
    pair.leader.produce(&sequenced(1, 0, 0, &["a", "b"]));
    pair.apply(&[pointer(0, 2)]).await;
    pair.follower.receive();
    pair.ends_at(2).await;
    // The follower is empty at the first election, and has a record at the second.
    for round in 2..4 {
        pair.apply(&[change(round, &[1, 2], &[1, 2], Some(1))])
            .await;
        pair.leader.produce(&batch(&["c"]));
        pair.ends_at(i64::from(round) + 1).await;
        assert_eq!(start_and_producers(&pair.follower), (2, vec![1]));
    }
    assert_eq!(pair.leader.partition().incomplete_replicas(), []);
    assert_eq!(pair.follower.partition().missing(), []);
    assert!(
        pair.follower
            .state
            .core
            .log_dirs
            .discarded()
            .expect("listed")
            .is_empty()
    );
}
