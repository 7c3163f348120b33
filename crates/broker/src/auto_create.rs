//! Has the controller create topics in the background: on a client's first use, and for the broker's own services.
//! Kafka: `AutoTopicCreationManager`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::MIRROR_SOURCE_CONFIG;
use metadata::{ConfigResourceType, MetadataImage};
use parking_lot::Mutex;
use protocol::messages::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::{ApiKey, Str, frame};
use rpc::client::ForwardRequest;
use tokio::task::JoinSet;
use tracing::{info, warn};
use types::ErrorCode;

use crate::broker_core::BrokerCore;

/// The most topics being created at once. Further names are skipped, and their clients retry.
const TOPICS_MAX: usize = 1_000;

/// How long the reason for a refused creation is remembered.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(10);

/// How long the name of a deleted mirror topic is kept for its next copy. The topic's consumers would otherwise create a
/// writable topic, to which no mirror writes.
const RESERVATION_LIFETIME: Duration = Duration::from_mins(1);

/// The topics whose creation is in flight. Dropping this stops waiting for the controller, but cancels no creation.
#[derive(Debug)]
pub(crate) struct AutoTopicCreationManager {
    pub(crate) core: Arc<BrokerCore>,
    under_way: Mutex<UnderWay>,
    /// By topic: the reason for a recent refusal, and the monotonic time at which it is forgotten.
    refusals: Mutex<BTreeMap<Str, (Str, Duration)>>,
    /// The names of deleted mirror topics, with the monotonic time until which they are not auto-created.
    reservations: Mutex<BTreeMap<Arc<str>, Duration>>,
}

#[derive(Debug, Default)]
struct UnderWay {
    names: BTreeSet<Str>,
    tasks: JoinSet<()>,
}

impl AutoTopicCreationManager {
    pub(crate) fn new(core: &Arc<BrokerCore>) -> Self {
        Self {
            core: Arc::clone(core),
            under_way: Mutex::default(),
            refusals: Mutex::default(),
            reservations: Mutex::default(),
        }
    }

    /// Reserves the names of the mirror topics among these. Called before the image without them is published.
    pub(crate) fn on_deleted<'a>(&self, names: impl Iterator<Item = &'a Arc<str>>) {
        let (image, now) = (self.core.image(), self.core.clock.monotonic());
        let names = names.filter(|name| is_mirror_topic(&image, name));
        let mut reservations = self.reservations.lock();
        reservations.retain(|_, until| now < *until);
        reservations.extend(names.map(|name| (Arc::clone(name), now + RESERVATION_LIFETIME)));
    }

    /// Clients can learn of a deletion while the published image still has the topic.
    fn is_reserved(&self, name: &str) -> bool {
        is_mirror_topic(&self.core.image(), name)
            || (self.reservations.lock().get(name))
                .is_some_and(|until| self.core.clock.monotonic() < *until)
    }

    /// Marks the names as in flight, and returns those that were not in flight before.
    pub(crate) fn claim(&self, names: Vec<Str>) -> Vec<Str> {
        let mut under_way = self.under_way.lock();
        let mut claimed = Vec::new();
        for name in names {
            if under_way.names.len() < TOPICS_MAX && under_way.names.insert(name.clone()) {
                claimed.push(name);
            }
        }
        claimed
    }

    /// Whether it is being created.
    #[cfg(test)]
    pub(crate) fn is_under_way(&self, name: &str) -> bool {
        self.under_way.lock().names.contains(name)
    }

    /// Why the controller has recently refused to create the topic, if it has.
    pub(crate) fn refusal(&self, name: &str, now: Duration) -> Option<Str> {
        let refusals = self.refusals.lock();
        let (reason, until) = refusals.get(name)?;
        (now < *until).then(|| reason.clone())
    }

    fn remember_refusals(&self, response: &CreateTopicsResponse, now: Duration) {
        let mut refusals = self.refusals.lock();
        refusals.retain(|_, (_, until)| now < *until);
        for topic in &response.topics {
            let code = ErrorCode::from_wire(topic.error_code);
            let exists = matches!(code, Some(ErrorCode::None | ErrorCode::TopicAlreadyExists));
            if !exists && refusals.len() < TOPICS_MAX {
                let reason = topic.error_message.clone();
                let reason = reason.unwrap_or_else(|| format!("error {}", topic.error_code).into());
                refusals.insert(topic.name.clone(), (reason, now + REFUSAL_LIFETIME));
            }
        }
    }

    pub(crate) fn release(&self, names: &[Str]) {
        let mut under_way = self.under_way.lock();
        for name in names {
            under_way.names.remove(name);
        }
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut under_way = self.under_way.lock();
        while under_way.tasks.try_join_next().is_some() {}
        under_way.tasks.spawn(task);
    }
}

fn is_mirror_topic(image: &MetadataImage, name: &str) -> bool {
    let link = image.config(ConfigResourceType::Topic, name, MIRROR_SOURCE_CONFIG);
    link.is_some()
}

/// The version of the `CreateTopics` requests.
pub(crate) const VERSION: i16 = 7;

/// Starts creating those topics that are neither reserved nor in flight. `signed` adds the principal to the request.
pub(crate) fn begin(
    state: &Arc<AutoTopicCreationManager>,
    mut names: Vec<Str>,
    creatable: impl Fn(&Str) -> CreatableTopic,
    signed: impl FnOnce(Bytes) -> ForwardRequest,
) {
    names.retain(|name| !state.is_reserved(name));
    if names.is_empty() {
        return;
    }
    let names = state.claim(names);
    if names.is_empty() {
        return;
    }
    let timeout = state.core.config.sockets.request_timeout.as_millis();
    let request = CreateTopicsRequest {
        topics: names.iter().map(creatable).collect(),
        timeout_ms: i32::try_from(timeout).unwrap_or(i32::MAX),
        validate_only: false,
    };
    let Ok(body) = frame::encode_body(&request, VERSION) else {
        state.release(&names);
        return;
    };
    let (request, own) = (signed(body), Arc::clone(state));
    state.spawn(async move {
        create(&own, request).await;
        own.release(&names);
    });
}

/// Wraps a request with the broker itself as its principal.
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

async fn create(state: &AutoTopicCreationManager, request: ForwardRequest) {
    let timeout = state.core.config.sockets.request_timeout;
    let body = match state.core.controllers.forward(request, timeout).await {
        Ok(forwarded) => forwarded.body,
        Err(error) => return warn!(%error, "cannot auto-create topics"),
    };
    match frame::decode_body::<CreateTopicsResponse>(body, VERSION) {
        Ok(response) => {
            log_results(&response);
            let now = state.core.clock.monotonic();
            state.remember_refusals(&response, now);
        }
        Err(error) => warn!(%error, "cannot auto-create topics"),
    }
}

fn log_results(response: &CreateTopicsResponse) {
    for topic in &response.topics {
        match ErrorCode::from_wire(topic.error_code) {
            Some(ErrorCode::None) => info!(topic = %topic.name, "auto-created topic"),
            // Another broker or client was faster.
            Some(ErrorCode::TopicAlreadyExists) => {}
            _ => warn!(
                topic = %topic.name,
                error_code = topic.error_code,
                reason = topic.error_message.as_deref().unwrap_or_default(),
                "cannot auto-create topic"
            ),
        }
    }
}
