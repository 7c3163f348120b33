//! What a handler sees of its request's surroundings, and how it answers.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::Guard;
use bytes::Bytes;
use metadata::MetadataImage;
use net::server::{Answer, ConnectionContext, Reply};
use protocol::frame::{self, RequestHeader};
use protocol::wire::Segments;
use protocol::{ApiKey, Message};
use security::Principal;
use security::acl::{self, CLUSTER, Operation, ResourceKind};
use security::quota::Kind;
use tracing::{error, warn};
use types::ErrorCode;

use super::lookup::TopicRef;
use crate::access;
use crate::broker_metrics::requests::Timed;
use crate::quota::RequestQuota;
use crate::state::BrokerState;

/// One request's surroundings.
#[derive(Debug)]
pub(crate) struct Ctx<'a> {
    /// The broker. Clone the `Arc` into futures.
    pub(crate) state: &'a Arc<BrokerState>,
    /// Who asks, through which listener.
    pub(crate) connection: &'a ConnectionContext,
    /// The request's header; its version is one that the API has.
    pub(crate) header: &'a RequestHeader,
    /// Counts what the request uses of the client's quotas, if there are any.
    pub(crate) metered: Option<&'a Arc<RequestQuota>>,
    /// Counts the request's time and its error.
    pub(crate) timed: Timed,
}

impl Ctx<'_> {
    /// The version of the request and its response.
    pub(crate) fn version(&self) -> i16 {
        self.header.api_version
    }

    /// What the cluster has decided. Take it once per request.
    pub(crate) fn image(&self) -> Guard<Arc<MetadataImage>> {
        self.state.image()
    }

    /// Who asks.
    pub(crate) fn principal(&self) -> &Principal {
        access::principal(self.connection)
    }

    /// What the client may do at that image.
    pub(crate) fn guard<'a>(&'a self, image: &'a MetadataImage) -> acl::Guard<'a> {
        access::guard_of(self.state, image, self.connection)
    }

    /// Whether the client may do what it asked for. If not, that is written down.
    pub(crate) fn may(&self, operation: Operation, resource: ResourceKind, name: &str) -> bool {
        if self.state.config.access.is_none() {
            return true;
        }
        let may = self.guard(&self.image()).may(operation, resource, name);
        if !may {
            let identity = (self.principal(), self.connection.peer.ip());
            let (state, wanted) = (self.state, (operation, resource, name));
            let now = state.clock.monotonic();
            state
                .audit
                .denied(now, identity, self.header.api_key, wanted);
        }
        may
    }

    /// Writes an audit line about these resources, now or when the outcome is known.
    pub(crate) fn auditor(
        &self,
        message: &'static str,
    ) -> impl FnOnce(&dyn std::fmt::Debug) + Send + use<> {
        let (state, identity, api) = (
            Arc::clone(self.state),
            access::ClientIdentity::of(self.connection),
            self.header.api_key,
        );
        move |resources| {
            state.audit.changed(
                state.clock.monotonic(),
                identity.named(),
                api,
                resources,
                message,
            );
        }
    }

    /// Whether the client may do this with the topic of that name.
    pub(crate) fn may_with_topic(&self, operation: Operation, name: &str) -> bool {
        self.may(operation, ResourceKind::Topic, name)
    }

    /// Checks whether the client may do this with a topic.
    ///
    /// # Errors
    /// The code to answer instead. A topic that this broker has not heard of yet has no name by which the client could be
    /// allowed anything.
    pub(crate) fn check_topic(
        &self,
        operation: Operation,
        topic: TopicRef<'_>,
    ) -> Result<(), ErrorCode> {
        if self.state.config.access.is_none() {
            return Ok(());
        }
        let may = match topic {
            TopicRef::Name(name) => self.may_with_topic(operation, name),
            TopicRef::Id(id) => match self.image().topic_by_id(id) {
                Some(topic) => self.may_with_topic(operation, topic.name()),
                None => return Err(ErrorCode::UnknownTopicId),
            },
        };
        may.then_some(()).ok_or(ErrorCode::TopicAuthorizationFailed)
    }

    /// Whether the client may do this with the cluster.
    pub(crate) fn may_with_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceKind::Cluster, CLUSTER)
    }

    /// What the client calls itself, empty if it does not say.
    pub(crate) fn client_id(&self) -> &str {
        self.header.client_id.as_deref().unwrap_or_default()
    }

    /// What an answer needs of the request, to be taken into a future.
    pub(crate) fn responder(&self) -> Responder {
        Responder {
            correlation_id: self.header.correlation_id,
            api_key: self.header.api_key,
            version: self.header.api_version,
            metered: self.metered.cloned(),
            timed: self.timed.clone(),
        }
    }

    /// Answers a request that has no response.
    pub(crate) fn respond_nothing(&self) -> Reply {
        // As in Kafka, only its bytes count.
        let pause = self.metered.map_or(Duration::ZERO, |it| it.pause());
        self.timed.finish(Some(ErrorCode::None.to_wire()), pause);
        match pause {
            Duration::ZERO => Reply::None,
            pause => Reply::Now(Answer {
                frame: Segments::default(),
                pause,
            }),
        }
    }

    /// Answers at once.
    pub(crate) fn respond<M: Message>(&self, response: &M) -> Reply {
        match self.responder().encode(response) {
            Some(answer) => Reply::Now(answer),
            None => Reply::Close("response cannot be encoded"),
        }
    }

    /// Answers when the future is done. It is polled only once all earlier requests of the connection
    /// are answered, so what it waits for must be under way.
    pub(crate) fn respond_later<M: Message>(
        &self,
        response: impl Future<Output = M> + Send + 'static,
    ) -> Reply {
        let responder = self.responder();
        Reply::Later(Box::pin(async move { responder.encode(&response.await) }))
    }

    /// Goes on with the request when the future is done. The connection's later requests wait until then.
    pub(crate) fn defer<T>(
        &self,
        awaited: impl Future<Output = T> + Send + 'static,
        resume: impl FnOnce(&Ctx<'_>, T) -> Reply + Send + 'static,
    ) -> Reply {
        let (state, connection) = (Arc::clone(self.state), self.connection.clone());
        let (header, metered, timed) = (
            self.header.clone(),
            self.metered.cloned(),
            self.timed.clone(),
        );
        Reply::Deferred(Box::pin(async move {
            let outcome = awaited.await;
            let ctx = Ctx {
                state: &state,
                connection: &connection,
                header: &header,
                metered: metered.as_ref(),
                timed,
            };
            resume(&ctx, outcome)
        }))
    }
}

/// Encodes the response to one request.
#[derive(Clone, Debug)]
pub(crate) struct Responder {
    correlation_id: i32,
    api_key: ApiKey,
    /// The version of the request and its response.
    pub(crate) version: i16,
    metered: Option<Arc<RequestQuota>>,
    pub(crate) timed: Timed,
}

impl Responder {
    /// The whole frame. `None` if the response has a field that this version cannot say, which is a
    /// mistake of ours: it is logged, and the connection ends.
    pub(crate) fn encode<M: Message>(&self, response: &M) -> Option<Answer> {
        let pause = self.pause().max(response.pause());
        let frame = if pause.is_zero() {
            self.encode_as_it_is(response)
        } else {
            let mut response = response.clone();
            response.set_pause(pause);
            self.encode_as_it_is(&response)
        };
        let first_error_code = frame.as_ref().map(Segments::first_error_code);
        self.timed.finish(first_error_code, pause);
        frame.map(|frame| Answer { frame, pause })
    }

    /// How long the client has to pause.
    fn pause(&self) -> Duration {
        let metered = self.metered.as_ref();
        metered.map_or(Duration::ZERO, |it| it.finish())
    }

    /// Counts the bytes of records that are sent.
    pub(crate) fn count_fetched(&self, bytes: usize) {
        if let Some(metered) = &self.metered {
            metered.count(Kind::Fetch, bytes);
        }
    }

    fn encode_as_it_is<M: Message>(&self, response: &M) -> Option<Segments> {
        let (key, version) = (self.api_key, self.version);
        match frame::encode_response(self.correlation_id, key, version, response) {
            Ok(segments) => {
                if segments.left_out() > 0 {
                    let left_out = segments.left_out();
                    warn!(api = %key, left_out, "a response is longer than clients read");
                }
                Some(segments)
            }
            Err(error) => {
                error!(api = %key, version, %error, "response cannot be encoded");
                None
            }
        }
    }

    /// The whole frame around a body that was encoded elsewhere.
    pub(crate) fn encode_body(&self, body: Bytes) -> Option<Answer> {
        let (key, version) = (self.api_key, self.version);
        let (body, pause) = with_pause(key, version, body, self.pause());
        self.timed.finish(None, pause);
        match frame::encode_response_with_body(self.correlation_id, key, version, &body) {
            Ok(frame) => Some(Answer { frame, pause }),
            Err(error) => {
                error!(api = %key, version, %error, "response cannot be encoded");
                None
            }
        }
    }
}

/// Adds a pause to the one that the controller has written into a body. Returns the longer one.
fn with_pause(key: ApiKey, version: i16, body: Bytes, own: Duration) -> (Bytes, Duration) {
    // It is the first field, but in the answers about tokens the last one, before the tags that there are since version 2.
    let at = match key {
        ApiKey::CreateDelegationToken
        | ApiKey::RenewDelegationToken
        | ApiKey::ExpireDelegationToken => {
            let end = body.len().saturating_sub(usize::from(version >= 2));
            end.saturating_sub(4)
        }
        _ => 0,
    };
    let Some(told) = body.get(at..).and_then(<[u8]>::first_chunk) else {
        return (body, own);
    };
    let told_ms = u64::try_from(i32::from_be_bytes(*told)).unwrap_or(0);
    let told = Duration::from_millis(told_ms);
    if own <= told {
        return (body, told);
    }
    let own_ms = i32::try_from(own.as_millis()).unwrap_or(i32::MAX);
    let mut changed = body.to_vec();
    changed.splice(at..at + 4, own_ms.to_be_bytes());
    (changed.into(), own)
}

#[cfg(test)]
mod tests {
    use protocol::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
    use protocol::messages::renew_delegation_token::{
        RenewDelegationTokenRequest, RenewDelegationTokenResponse,
    };
    use protocol::{Request, frame};

    use super::*;

    /// What the client is told, and how long it is ignored.
    fn told<R: Request>(version: i16, response: &R::Response, own_ms: u64) -> (i32, u128) {
        let body = frame::encode_response_body(response, version).expect("encoded");
        let own = Duration::from_millis(own_ms);
        let (body, pause) = with_pause(R::KEY, version, body.to_bytes(), own);
        let response = frame::decode_body::<R::Response>(body, version).expect("intact");
        (response.throttle_time_ms(), pause.as_millis())
    }

    #[test]
    fn the_longer_pause_counts_and_is_told() {
        let topics = CreateTopicsResponse {
            throttle_time_ms: 5,
            ..CreateTopicsResponse::default()
        };
        assert_eq!(told::<CreateTopicsRequest>(7, &topics, 0), (5, 5));
        assert_eq!(told::<CreateTopicsRequest>(7, &topics, 9), (9, 9));
        let token = RenewDelegationTokenResponse {
            expiry_timestamp_ms: 77,
            ..RenewDelegationTokenResponse::default()
        };
        for version in [1, 2] {
            assert_eq!(
                told::<RenewDelegationTokenRequest>(version, &token, 9),
                (9, 9)
            );
        }
    }
}
