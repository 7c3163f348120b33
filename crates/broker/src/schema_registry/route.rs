//! Routes a call to the leader of `_schemas`, and retries while there is none.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use registry::{RegistryRequest, TOPIC};
use rpc::requests::{InterBrokerError, InterBrokerRequest};
use tokio::time::{Instant, sleep, timeout_at};
use types::NodeId;

use super::request::{ForwardedRegistryRequest, RegistryCallError, refusal};
use super::{lead, topic};
use crate::access::ClientIdentity;
use crate::state::BrokerState;

/// Between brokers. It is in no table of Kafka's keys.
pub(crate) const API_KEY: i16 = 32_001;
/// Longer than it takes to replace a leader that hangs, and shorter than clients of registries wait.
const USER_WAITS: Duration = Duration::from_secs(14);
/// After this a leader that is not sure of its state tells what it has.
const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_AFTER: Duration = Duration::from_millis(50);

/// The reply to a user, in JSON. The first call creates the topic.
pub(crate) async fn for_user(
    state: &Arc<BrokerState>,
    identity: ClientIdentity,
    call: RegistryRequest,
) -> Bytes {
    let (principal, host) = identity.named();
    let user = Some((principal.to_string(), host));
    let groups = principal.groups().cloned().collect();
    let reply = ask(
        state,
        ForwardedRegistryRequest {
            user,
            groups,
            is_public: principal.is_public(),
            call,
        },
        USER_WAITS,
    )
    .await;
    let late = format_args!("{TOPIC} has no leader that responds; a change may still take effect");
    reply.unwrap_or_else(|| refusal(50002, late))
}

/// The reply to a broker that validates records; `None` if there is none in time.
pub(crate) async fn for_validation(
    state: &Arc<BrokerState>,
    call: RegistryRequest,
    within: Duration,
) -> Option<Bytes> {
    if state.core.image().topic(TOPIC).is_none() {
        return Some(refusal(40403, "There is no schema registry"));
    }
    let request = ForwardedRegistryRequest {
        user: None,
        groups: Vec::new(),
        is_public: false,
        call,
    };
    ask(state, request, within).await
}

/// The answer to a broker that has handed a call on: a reply, nothing if it may try again, or `None`.
pub(crate) async fn for_broker(state: Arc<BrokerState>, body: Bytes) -> Option<Bytes> {
    let (question, is_patient) = serde_json::from_slice(&body).ok()?;
    let answering = lead::answer(&state, question, is_patient);
    match timeout_at(Instant::now() + USER_WAITS, answering)
        .await
        .ok()?
    {
        Ok(reply) => Some(reply),
        Err(RegistryCallError::NotNow) => Some(Bytes::new()),
        Err(RegistryCallError::InDoubt) => None,
    }
}

async fn ask(
    state: &Arc<BrokerState>,
    question: ForwardedRegistryRequest,
    within: Duration,
) -> Option<Bytes> {
    let (question, start) = (Arc::new(question), Instant::now());
    let asking = async {
        loop {
            let is_patient = start.elapsed() < TIMEOUT;
            let answer = match leader(state) {
                Some(node) if node == state.core.node_id() => {
                    lead::answer(state, Arc::clone(&question), is_patient).await
                }
                Some(node) => forward(state, node, &question, is_patient).await,
                None => {
                    topic::create(state);
                    Err(RegistryCallError::NotNow)
                }
            };
            match answer {
                Ok(reply) => return Some(reply),
                // Done twice, it would delete another version than the first time, if it names the latest one.
                Err(RegistryCallError::InDoubt) if question.call.method == "DELETE" => return None,
                Err(_) => sleep(RETRY_AFTER).await,
            }
        }
    };
    timeout_at(start + within, asking).await.ok()?
}

fn leader(state: &BrokerState) -> Option<NodeId> {
    let image = state.core.image();
    image.partition(image.topic(TOPIC)?.id(), 0)?.leader
}

async fn forward(
    state: &BrokerState,
    node: NodeId,
    question: &ForwardedRegistryRequest,
    is_patient: bool,
) -> Result<Bytes, RegistryCallError> {
    let body =
        serde_json::to_vec(&(question, is_patient)).map_err(|_never| RegistryCallError::NotNow)?;
    let request = InterBrokerRequest {
        api_key: API_KEY,
        version: 0,
        body: body.into(),
    };
    let call = state
        .core
        .peers
        .call_raw(state.core.broker_epoch(), node, request);
    // A broker that hangs does not close its connections.
    let replaced = async {
        let mut metadata_cache = state.core.metadata_cache.offsets();
        while leader(state) == Some(node) && metadata_cache.changed().await.is_ok() {}
    };
    tokio::select! {
        biased;
        answer = call.ok_or(RegistryCallError::NotNow)? => match answer {
            Ok(reply) if !reply.is_empty() => Ok(reply),
            Err(InterBrokerError::Broke(_) | InterBrokerError::NotServed) => Err(RegistryCallError::InDoubt),
            Ok(_) | Err(_) => Err(RegistryCallError::NotNow),
        },
        () = replaced => Err(RegistryCallError::InDoubt),
    }
}
