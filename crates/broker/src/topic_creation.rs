//! Has the controller create topics in the background: on first use, and for the broker's own services.

use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::{ApiKey, Str, frame};
use rpc::client::ForwardRequest;
use tracing::{info, warn};
use types::ErrorCode;

use crate::state::BrokerState;

/// Version 7 answers with ids; any would do.
pub(crate) const VERSION: i16 = 7;

/// Sets the creation of those topics going that are not being created yet. `signed` says in whose name.
pub(crate) fn begin(
    state: &Arc<BrokerState>,
    names: Vec<Str>,
    creatable: impl Fn(&Str) -> CreatableTopic,
    signed: impl FnOnce(Bytes) -> ForwardRequest,
) {
    if names.is_empty() {
        return;
    }
    let names = state.auto_create.claim(names);
    if names.is_empty() {
        return;
    }
    let timeout = state.config.sockets.request_timeout.as_millis();
    let request = CreateTopicsRequest {
        topics: names.iter().map(creatable).collect(),
        timeout_ms: i32::try_from(timeout).unwrap_or(i32::MAX),
        validate_only: false,
    };
    let Ok(body) = frame::encode_body(&request, VERSION) else {
        state.auto_create.release(&names);
        return;
    };
    let (request, own) = (signed(body), Arc::clone(state));
    state.auto_create.spawn(async move {
        create(&own, request).await;
        own.auto_create.release(&names);
    });
}

/// A request in the broker's own name.
pub(crate) fn as_broker(body: Bytes) -> ForwardRequest {
    ForwardRequest {
        api_key: ApiKey::CreateTopics.to_wire(),
        api_version: VERSION,
        body,
        principal: String::new(),
        client_host: String::new(),
        listener: String::new(),
        client_id: String::new(),
    }
}

async fn create(state: &BrokerState, request: ForwardRequest) {
    let timeout = state.config.sockets.request_timeout;
    let body = match state.controllers.forward(request, timeout).await {
        Ok(forwarded) => forwarded.body,
        Err(error) => return warn!(%error, "topics cannot be created on first use"),
    };
    match frame::decode_body::<CreateTopicsResponse>(body, VERSION) {
        Ok(response) => tell(&response),
        Err(error) => warn!(%error, "topics cannot be created on first use"),
    }
}

fn tell(response: &CreateTopicsResponse) {
    for topic in &response.topics {
        match ErrorCode::from_wire(topic.error_code) {
            Some(ErrorCode::None) => info!(topic = %topic.name, "topic created on first use"),
            // Another broker or client was faster.
            Some(ErrorCode::TopicAlreadyExists) => {}
            _ => warn!(
                topic = %topic.name,
                error_code = topic.error_code,
                reason = topic.error_message.as_deref().unwrap_or_default(),
                "topic cannot be created on first use"
            ),
        }
    }
}
