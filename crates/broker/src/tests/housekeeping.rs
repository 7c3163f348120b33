//! The thread that looks after the logs.

use std::time::Duration;

use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::sync::oneshot;
use tokio::time::timeout;
use types::{Clock, LeaderEpoch, TimestampMs};

use super::replicas::elect;
use super::*;
use crate::BrokerError;
use crate::background::housekeeping::HousekeepingThreads;
use crate::executor::threads::ThreadFailureHandler;
use crate::lifecycle::heartbeat::BrokerLifecycleState;

/// Tells everybody the time but the thread under test.
#[derive(Debug)]
struct Trap(Arc<ManualClock>);

impl Clock for Trap {
    fn wall_ms(&self) -> TimestampMs {
        assert_ne!(
            std::thread::current().name(),
            Some("housekeeping-0"),
            "trap"
        );
        self.0.wall_ms()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }
}

#[tokio::test]
async fn a_panic_of_the_housekeeping_ends_the_broker() {
    let clock = Arc::new(ManualClock::at(START_MS));
    let mut options = options(&[], &FaultDisk::new(clock.clone()), &clock);
    options.clock = Arc::new(Trap(clock));
    let (sender, failed) = oneshot::channel();
    let on_failure = move |error| sender.send(error).expect("awaited");
    let thread = HousekeepingThreads::start(
        &BrokerState::new(options, None),
        &Arc::new(BrokerLifecycleState::new()),
        &ThreadFailureHandler::new(on_failure),
    );
    let failed = timeout(testkit::TIMEOUT, failed).await;
    let error = failed.expect("noticed").expect("reported");
    assert!(matches!(error, BrokerError::Panicked(_)), "{error}");
    thread.expect("started").stop();
}

/// Descriptors are missing for a moment, when clients of a dead broker have come here.
const NO_DESCRIPTORS: DiskFault = DiskFault::Errno(24);

#[tokio::test]
async fn a_broker_that_could_not_begin_to_lead_does_so_once_it_can() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated("t", &[1, 2]).await;
    let client = broker.client().await;
    client.produce_at(13, "t", 1, batch(&["a"])).await;
    broker.disk.plan(None, 0, 1, NO_DESCRIPTORS);
    broker.apply(vec![elect(id, 1, 1)]).await;
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    assert!(partition.is_waiting_to_lead() && !broker.state.disk_space.is_full());
    let lifecycle_state = Arc::new(BrokerLifecycleState::new());
    let thread = HousekeepingThreads::start(
        &broker.state,
        &lifecycle_state,
        &ThreadFailureHandler::new(drop),
    );
    let leads = async {
        while partition.elected_epoch() != Some(LeaderEpoch(1)) {
            tokio::task::yield_now().await;
        }
    };
    let leads = timeout(testkit::TIMEOUT, leads).await;
    leads.expect("with the next round");
    tokio::task::spawn_blocking(|| thread.expect("started").stop())
        .await
        .expect("stopped");
}

#[tokio::test]
async fn only_the_last_in_sync_replica_leads_without_space_for_its_epoch() {
    for (isr, leads) in [(&[1][..], true), (&[1, 2][..], false)] {
        let broker = TestBroker::start().await;
        let id = topic_id("t");
        let created = vec![topic("t", id), partition(id, 0, &[1, 2], isr, 1)];
        broker.apply(created).await;
        let client = broker.client().await;
        client.produce_at(13, "t", 1, batch(&["a"])).await;
        let no_space = DiskFault::Error(std::io::ErrorKind::StorageFull);
        broker.disk.plan(None, 0, 100, no_space);
        broker.apply(vec![elect(id, 1, 1)]).await;
        let replica = broker.state.core.partitions.get(id, 0).expect("a replica");
        assert!(broker.state.disk_space.is_full());
        assert_eq!(replica.elected_epoch().is_some(), leads, "{isr:?}");
        assert_eq!(replica.is_waiting_to_lead(), !leads, "{isr:?}");
        broker.disk.heal();
    }
}

#[tokio::test]
async fn a_second_try_to_lead_rests_on_the_newest_decision() {
    let broker = TestBroker::start().await;
    let id = topic_id("t");
    let lead = |index| partition(id, index, &[1, 2], &[1, 2], 1);
    broker.apply(vec![topic("t", id), lead(0), lead(1)]).await;
    let client = broker.client().await;
    for index in [0, 1] {
        let request = client.produce_request("t", index, 1, Some(batch(&["a"])));
        client.call(&request, 13).await;
    }
    let change = |index, epoch, isr: &[i32], leader| -> MetadataRecord {
        v1::PartitionChange {
            topic_id: id.0.as_bytes().to_vec().into(),
            index,
            partition_epoch: epoch,
            isr: Some(v1::NodeList {
                nodes: isr.to_vec(),
            }),
            leader,
            ..v1::PartitionChange::default()
        }
        .into()
    };
    broker.disk.plan(None, 0, 100, NO_DESCRIPTORS);
    let elected = [0, 1].map(|index| change(index, 1, &[1, 2], Some(1)));
    broker.apply(elected.to_vec()).await;
    // There are descriptors again in the middle of the next decision, between its two partitions.
    broker.disk.heal();
    broker.disk.plan(None, 0, 1, NO_DESCRIPTORS);
    let (state, tried) = (Arc::clone(&broker.state), Arc::new(Mutex::new(None)));
    let (disk, trying) = (broker.disk.clone(), Arc::clone(&tried));
    let first = state.core.partitions.get(id, 0).expect("a replica");
    let try_now = move || {
        *trying.lock() = Some(std::thread::spawn(move || state.retry_failed_partitions()));
        // Without the lock it would lead the first partition now.
        for _ in 0..50_000 {
            if first.elected_epoch().is_some() {
                break;
            }
            std::thread::yield_now();
        }
    };
    broker.disk.meanwhile(DiskOperation::Names, move || {
        disk.meanwhile(DiskOperation::Names, try_now);
    });
    let shrunk = [0, 1].map(|index| change(index, 2, &[1], None));
    broker.apply(shrunk.to_vec()).await;
    let thread = tried.lock().take().expect("tried");
    tokio::task::spawn_blocking(|| thread.join())
        .await
        .expect("waited for")
        .expect("no panic");
    for index in [0, 1] {
        let partition = broker
            .state
            .core
            .partitions
            .get(id, index)
            .expect("a replica");
        let appended = partition.append(None, &batch(&["b"]), false, true, START_MS);
        let appended = appended.expect("leads");
        assert!(
            appended.is_committed,
            "{index}: nobody else is in sync any more"
        );
    }
}
