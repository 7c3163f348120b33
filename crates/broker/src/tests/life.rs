//! What ends a broker, and what makes it ask others to do its work.

use std::io;
use std::time::Duration;

use rpc::HeartbeatResult;
use tokio::time::timeout;

use super::*;
use crate::broker::Broker;
use crate::error::BrokerError;
use crate::lifecycle::heartbeat::renew_lease;

#[tokio::test]
async fn a_panic_of_a_task_ends_the_broker_at_once() {
    let test = TestBroker::start().await;
    let mut broker = Broker::new(Arc::clone(&test.state));
    broker.spawn("healthy", async { Ok(()) });
    broker.spawn("sick", async { panic!("told to") });
    let failed = timeout(testkit::TIMEOUT, broker.failed());
    let error = failed.await.expect("noticed");
    assert!(matches!(error, BrokerError::Panicked("sick")), "{error}");
}

/// A write of the broker fails because its disk is full.
fn run_out_of_room(broker: &TestBroker) {
    let full = io::Error::from(io::ErrorKind::StorageFull);
    let error = storage::Error::Io {
        path: PathBuf::from("/data"),
        source: Arc::new(full),
    };
    broker.state.disk_space.on_failed_write(&error);
}

#[tokio::test]
async fn a_broker_without_room_asks_for_relief_unless_it_is_the_last() {
    let broker = TestBroker::start().await;
    broker.create_replicated("t", &[1, 2]).await;
    assert!(!broker.wants_fencing());
    run_out_of_room(&broker);
    assert!(broker.wants_fencing());
    // No other broker can serve this one.
    broker.create_replicated("alone", &[1]).await;
    assert!(!broker.wants_fencing());
}

#[tokio::test]
async fn a_broker_without_room_comes_back_for_a_partition_that_only_it_could_lead() {
    let broker = TestBroker::start().await;
    let id = topic_id("t");
    let led_by = |leader: Option<i32>, elr: &[i32]| v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        replicas: vec![1, 2, 3],
        isr: leader.into_iter().collect(),
        leader,
        elr: elr.to_vec(),
        ..v1::Partition::default()
    };
    broker
        .apply(vec![topic("t", id), led_by(Some(3), &[1]).into()])
        .await;
    run_out_of_room(&broker);
    assert!(broker.wants_fencing());
    let id = topic_id("offline");
    let nobody = |elr| v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        ..led_by(None, elr)
    };
    broker
        .apply(vec![topic("offline", id), nobody(&[2]).into()])
        .await;
    assert!(broker.wants_fencing(), "it has not all records");
    let id = topic_id("waiting");
    let waiting = v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        ..led_by(None, &[1, 2])
    };
    broker
        .apply(vec![topic("waiting", id), waiting.into()])
        .await;
    assert!(!broker.wants_fencing());
}

#[tokio::test]
async fn a_process_that_is_not_registered_any_more_stops_without_waiting_for_a_handover() {
    let test = TestBroker::start().await;
    let epoch = |image: &MetadataImage| image.broker(NodeId(1)).expect("registered").epoch;
    let image = test.image.lock().clone();
    test.state.core.set_broker_epoch(epoch(&image));
    assert!(test.state.check_registration(&image).is_ok());
    let v1_again = v1::RegisterBroker {
        broker_id: 1,
        incarnation: vec![9; 16].into(),
        ..v1::RegisterBroker::default()
    };
    let (image, _) = replay(&image, image.offset() + 1, &[v1_again.into()]).expect("replays");
    let replaced = test.state.check_registration(&image);
    let replaced = replaced.expect_err("another process has its id");

    let mut broker = Broker::new(Arc::clone(&test.state));
    broker.spawn("observer", async { Err(replaced) });
    let error = broker.failed().await;
    assert!(matches!(error, BrokerError::Register(_)), "{error}");
    let stopped = timeout(Duration::from_secs(3), broker.shutdown()).await;
    stopped.expect("nobody would answer it");
}

#[tokio::test]
async fn metadata_of_another_cluster_are_not_acted_on() {
    let broker = TestBroker::start().await;
    let image_of = |id: &str| {
        let id = id.to_owned();
        let records = [v1::ClusterId { id }.into()];
        replay(&MetadataImage::empty(), 0, &records)
            .expect("replays")
            .0
    };
    assert!(broker.state.check_cluster(&image_of("cluster")).is_ok());
    let refused = broker.state.check_cluster(&image_of("another"));
    assert!(matches!(refused, Err(BrokerError::Metadata(_))));
}

#[tokio::test]
async fn a_broker_trusts_what_it_knows_for_no_longer_than_the_controller_waits_for_it() {
    let broker = TestBroker::start().await;
    let heard = |session_timeout| HeartbeatResult {
        fenced: false,
        should_shutdown: false,
        caught_up: true,
        proven_offset: Some(0),
        session_timeout,
        cluster_time_ms: None,
    };
    for (theirs, holds) in [(Some(Duration::from_secs(1)), false), (None, true)] {
        let sent = broker.state.core.clock.uptime();
        renew_lease(&broker.state, sent, &heard(theirs));
        assert!(broker.is_valid());
        broker.clock.advance(Duration::from_secs(2));
        assert_eq!(broker.is_valid(), holds, "{theirs:?}");
    }
}

#[tokio::test]
async fn a_broker_that_was_suspended_for_longer_than_its_session_trusts_nothing_that_it_knows() {
    let broker = TestBroker::start().await;
    let session = Duration::from_secs(9);
    broker.is_heard(session);
    broker.clock.suspend(session - Duration::from_millis(1));
    assert!(broker.is_valid());
    broker.clock.suspend(Duration::from_millis(1));
    assert!(!broker.is_valid());
    broker.is_heard(session);
    assert!(
        broker.is_valid(),
        "the time before the heartbeat does not count"
    );
}
