//! A coordinator whose wall clock disagrees with the cluster's.

use super::*;
use crate::tests::expiry::MONTH_MS;

#[tokio::test]
async fn a_coordinator_with_a_wrong_clock_uses_the_cluster_time() {
    let broker = TestBroker::with_groups().await;
    broker.state.core.cluster_clock.on_heartbeat(Some(START_MS));
    let client = broker.client().await;
    for error_ms in [-MONTH_MS, MONTH_MS] {
        broker.clock.set_wall_ms(START_MS + error_ms);
        let offset = broker.log_end();
        assert_code(client.commit(offset).await, ErrorCode::None);
        let fetched = client.fetch(OFFSETS_TOPIC, offset).await;
        let mut batches = split_batches(fetched.records.unwrap_or_default().to_bytes());
        let commit = batches.next().expect("a batch").expect("sound");
        assert_eq!(commit.header.max_timestamp, START_MS);
    }
}
