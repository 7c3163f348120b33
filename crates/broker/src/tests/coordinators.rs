//! What all coordinators share, shown on a toy coordinator, and what the schema registry shares with them.

use std::collections::HashMap;
use std::convert::Infallible;
use std::time::Duration;

use coordinator::CoordinatorRecordError;
use coordinator::runtime::{AppendFailed, CoordinatorShard, ReplayEntry, RequestId, ShardStep};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use registry::{RegistryRequest, RegistryResponse, TOPIC as SCHEMAS};
use security::acl::ResourceKind;
use serde_json::json;
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::{sleep, timeout};
use types::PartitionIndex;

use super::replicas::elect;
use super::*;
use crate::coordinators::runtime::{
    CoordinatorHooks, CoordinatorRuntime, CoordinatorTopic, batch_of,
};
use crate::partition::VerificationGuard;
use crate::schema_registry;

const KEY_TYPE: i8 = 77;
/// The record for this key cannot be encoded, so its append fails.
const UNWRITABLE: &str = "unwritable";

/// Counts the requests for each key, with one record for each request.
#[derive(Debug)]
struct CounterShard(HashMap<Bytes, u32>);

impl CoordinatorShard for CounterShard {
    const TOPIC: &'static str = "counters";

    type Request<'a> = &'a str;
    type Response = Result<u32, ErrorCode>;
    type Action<'a> = Infallible;
    type Settings = ();

    fn commit_timeout((): &()) -> Duration {
        Duration::from_secs(5)
    }

    fn fail_response(_response: Self::Response, code: ErrorCode) -> Self::Response {
        Err(code)
    }

    fn new(_partition: PartitionIndex, _image: &MetadataImage) -> Self {
        Self(HashMap::new())
    }

    fn replay(&mut self, entry: ReplayEntry<'_>) -> Result<(), CoordinatorRecordError> {
        if let ReplayEntry::Record(key, _) = entry {
            *self.0.entry(key.clone()).or_default() += 1;
        }
        Ok(())
    }

    fn handle(
        &mut self,
        step: &mut ShardStep<'_, Self>,
        id: RequestId,
        key: &str,
    ) -> Result<(), AppendFailed> {
        let bytes = Bytes::copy_from_slice(key.as_bytes());
        let count = self.0.entry(bytes.clone()).or_default();
        *count += 1;
        let record = match key {
            UNWRITABLE => Err(CoordinatorRecordError::NoType { length: 0 }),
            _ => Ok((bytes, None)),
        };
        step.append([&key.into()], [record].into_iter())?;
        step.respond(key, id, Ok(*count));
        Ok(())
    }
}

type Counters = Arc<CoordinatorRuntime<CounterShard>>;

async fn with_counters() -> (TestBroker, Counters) {
    let mut counters = None;
    let broker = TestBroker::start_changed(&[], |state| {
        let topic =
            CoordinatorTopic::of::<CounterShard>(&state.core.config, KEY_TYPE, ResourceKind::Group);
        let runtime = CoordinatorRuntime::new(&state.core, topic, (), CoordinatorHooks::default());
        state
            .coordinator_runtimes
            .push(Arc::clone(counters.insert(runtime)) as _);
    });
    (broker.await, counters.expect("added"))
}

async fn count(counters: &Counters, key: &str) -> Result<u32, ErrorCode> {
    let response = counters.handle(key, key, VerificationGuard::UNASKED)?;
    response.await.unwrap_or(Err(ErrorCode::NotCoordinator))
}

fn is_active(counters: &Counters) -> bool {
    let is_active = (counters.shard(0))
        .and_then(|shard| shard.inspect(counters, |runtime| runtime.active_shard().is_ok()));
    is_active == Some(true)
}

async fn until(holds: impl Fn() -> bool) {
    let waiting = async {
        while !holds() {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(testkit::TIMEOUT, waiting).await.expect("in time");
}

#[tokio::test]
async fn a_new_coordinator_is_found_loaded_and_unloaded_like_the_others() {
    let (broker, counters) = with_counters().await;
    let client = broker.client().await;
    let find = FindCoordinatorRequest {
        key: "a".into(),
        key_type: KEY_TYPE,
        ..FindCoordinatorRequest::default()
    };
    let found = client.call(&find, 3).await;
    assert_code(found.error_code, ErrorCode::CoordinatorNotAvailable);
    assert!(broker.state.auto_create.is_under_way(CounterShard::TOPIC));

    let id = broker.create_replicated(CounterShard::TOPIC, &[1, 2]).await;
    assert_eq!(client.call(&find, 3).await.node_id, 1);
    until(|| is_active(&counters)).await;
    let handle = || counters.handle("a", "a", VerificationGuard::UNASKED);
    let (mut first, second) = (handle().expect("active"), handle().expect("active"));
    assert!(first.try_recv().is_err(), "the record is not committed");
    let partition = counters.shard(0).expect("led here").partition.clone();
    let acked = partition.on_follower_ack(NodeId(2), types::LeaderEpoch(0), 1);
    acked.expect("a follower");
    assert_eq!(first.await, Ok(Ok(1)));

    broker.apply(vec![elect(id, 2, 1)]).await;
    assert!(second.await.is_err(), "NOT_COORDINATOR");
    assert_eq!(count(&counters, "a").await, Err(ErrorCode::NotCoordinator));
}

#[tokio::test]
async fn a_shard_is_reloaded_at_once_after_a_failed_append_and_with_a_backoff_after_another() {
    let (broker, counters) = with_counters().await;
    broker.create_topic(CounterShard::TOPIC, 1).await;
    until(|| is_active(&counters)).await;
    assert_eq!(count(&counters, "a").await, Ok(1));
    let not_coordinator = Err(ErrorCode::NotCoordinator);
    assert_eq!(count(&counters, UNWRITABLE).await, not_coordinator);
    until(|| is_active(&counters)).await;
    assert_eq!(count(&counters, UNWRITABLE).await, not_coordinator);
    sleep(Duration::from_millis(30)).await;
    assert_eq!(
        count(&counters, "a").await,
        Err(ErrorCode::CoordinatorLoadInProgress)
    );
    broker.clock.advance(Duration::from_secs(5));
    counters.wake_timers();
    until(|| is_active(&counters)).await;
    assert_eq!(count(&counters, "a").await, Ok(2));
}

/// The status with which the leader of `_schemas` responds to a lookup of an unknown schema, if it does.
async fn look_up_schema(broker: &TestBroker) -> Option<u16> {
    let request =
        json!({"user": null, "call": RegistryRequest::new("GET", &["schemas", "ids", "7"])});
    let body = serde_json::to_vec(&(request, false)).expect("JSON");
    let reply = schema_registry::for_broker(Arc::clone(&broker.state), body.into()).await;
    let reply = reply.filter(|reply| !reply.is_empty())?;
    Some(
        serde_json::from_slice::<RegistryResponse>(&reply)
            .expect("JSON")
            .status,
    )
}

#[tokio::test]
async fn a_registry_leader_that_has_asked_to_be_replaced_does_not_report_a_schema_as_missing() {
    let broker = TestBroker::start().await;
    broker.create_replicated(SCHEMAS, &[1, 2]).await;
    assert_eq!(look_up_schema(&broker).await, Some(404));
    let partition = broker
        .state
        .core
        .partitions
        .get_by_name(SCHEMAS, 0)
        .expect("created");
    broker
        .disk
        .plan(Some(DiskOperation::Write), 0, 1, DiskFault::Errno(24));
    let batch = batch_of([Ok((Bytes::new(), None))].into_iter(), None, 0).expect("small");
    assert!(partition.append_own(batch, types::LeaderEpoch(0)).is_err());
    assert!(partition.suspend_leadership() && broker.is_valid());
    assert_eq!(look_up_schema(&broker).await, None);
    partition.resume();
    assert_eq!(look_up_schema(&broker).await, Some(404));
}

#[tokio::test]
async fn the_registry_is_unloaded_when_its_leader_resigns() {
    let broker = TestBroker::start().await;
    let id = broker.create_replicated(SCHEMAS, &[1, 2]).await;
    look_up_schema(&broker).await;
    assert!(broker.state.schema_registry.is_loaded());
    broker.apply(vec![elect(id, 2, 1)]).await;
    until(|| !broker.state.schema_registry.is_loaded()).await;
}
