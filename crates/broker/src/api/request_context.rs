//! The context of a request: authorization, and the ways to respond at once or later.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::Guard;
use bytes::Bytes;
use metadata::MetadataImage;
use net::server::{ConnectionContext, ResponseFrame, ServiceReply};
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
use crate::broker_metrics::requests::RequestTimer;
use crate::quota::RequestQuota;
use crate::state::BrokerState;

/// The context of one request. Kafka: `RequestContext`.
#[derive(Debug)]
pub(crate) struct RequestContext<'a> {
    /// The broker. Clone the `Arc` into futures.
    pub(crate) state: &'a Arc<BrokerState>,
    /// The client's principal, address and listener.
    pub(crate) connection: &'a ConnectionContext,
    /// The request's header; its version is one that the API has.
    pub(crate) header: &'a RequestHeader,
    /// Counts what the request uses of the client's quotas, if there are any.
    pub(crate) quota: Option<&'a Arc<RequestQuota>>,
    /// Counts the request's time and its error.
    pub(crate) timed: RequestTimer,
}

impl RequestContext<'_> {
    /// The version of the request and its response.
    pub(crate) fn version(&self) -> i16 {
        self.header.api_version
    }

    /// The current metadata image. Take it once per request.
    pub(crate) fn image(&self) -> Guard<Arc<MetadataImage>> {
        self.state.core.image()
    }

    /// The client's principal.
    pub(crate) fn principal(&self) -> &Principal {
        access::principal(self.connection)
    }

    /// The authorizer for this client, with the ACLs of `image`.
    pub(crate) fn guard<'a>(&'a self, image: &'a MetadataImage) -> acl::Authorizer<'a> {
        access::guard_of(&self.state.core, image, self.connection)
    }

    /// Authorizes an operation, and writes a denial to the audit log.
    pub(crate) fn authorize(
        &self,
        operation: Operation,
        resource: ResourceKind,
        name: &str,
    ) -> bool {
        if self.state.core.config.access.is_none() {
            return true;
        }
        let may = self
            .guard(&self.image())
            .authorize(operation, resource, name);
        if !may {
            let client = (self.principal(), self.connection.peer.ip());
            let (state, wanted) = (self.state, (operation, resource, name));
            let now = state.core.clock.monotonic();
            state.audit.denied(now, client, self.header.api_key, wanted);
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
                state.core.clock.monotonic(),
                identity.named(),
                api,
                resources,
                message,
            );
        }
    }

    /// Whether the client may do this with the topic of that name.
    pub(crate) fn authorize_topic(&self, operation: Operation, name: &str) -> bool {
        self.authorize(operation, ResourceKind::Topic, name)
    }

    /// Checks whether the client may do this with a topic.
    ///
    /// # Errors
    /// The error code for the topic. An unknown topic id has no name that an ACL could match.
    pub(crate) fn check_topic(
        &self,
        operation: Operation,
        topic: TopicRef<'_>,
    ) -> Result<(), ErrorCode> {
        if self.state.core.config.access.is_none() {
            return Ok(());
        }
        let may = match topic {
            TopicRef::Name(name) => self.authorize_topic(operation, name),
            TopicRef::Id(id) => match self.state.core.metadata_cache.routing().topic_by_id(id) {
                Some(topic) => self.authorize_topic(operation, topic.name()),
                None => return Err(ErrorCode::UnknownTopicId),
            },
        };
        may.then_some(()).ok_or(ErrorCode::TopicAuthorizationFailed)
    }

    /// Whether the client may do this with the cluster.
    pub(crate) fn authorize_cluster(&self, operation: Operation) -> bool {
        self.authorize(operation, ResourceKind::Cluster, CLUSTER)
    }

    /// The client id, or an empty string if the request has none.
    pub(crate) fn client_id(&self) -> &str {
        self.header.client_id.as_deref().unwrap_or_default()
    }

    /// An encoder for the response that can be moved into a future.
    pub(crate) fn responder(&self) -> ResponseEncoder {
        ResponseEncoder {
            correlation_id: self.header.correlation_id,
            api_key: self.header.api_key,
            version: self.header.api_version,
            quota: self.quota.cloned(),
            timed: self.timed.clone(),
        }
    }

    /// Completes a request that has no response.
    pub(crate) fn respond_nothing(&self) -> ServiceReply {
        // As in Kafka, only its bytes count.
        let throttle_time = self
            .quota
            .map_or(Duration::ZERO, |quota| quota.throttle_time());
        self.timed
            .finish(Some(ErrorCode::None.to_wire()), throttle_time);
        match throttle_time {
            Duration::ZERO => ServiceReply::None,
            throttle_time => ServiceReply::Now(ResponseFrame {
                frame: Segments::default(),
                pause: throttle_time,
            }),
        }
    }

    /// Responds at once.
    pub(crate) fn respond<M: Message>(&self, response: &M) -> ServiceReply {
        match self.responder().encode(response) {
            Some(response_frame) => ServiceReply::Now(response_frame),
            None => ServiceReply::Close("response cannot be encoded"),
        }
    }

    /// Answers when the future is done. It is polled only once all earlier requests of the connection
    /// are answered, so what it waits for must be under way.
    pub(crate) fn respond_later<M: Message>(
        &self,
        response: impl Future<Output = M> + Send + 'static,
    ) -> ServiceReply {
        let responder = self.responder();
        ServiceReply::Later(Box::pin(async move { responder.encode(&response.await) }))
    }

    /// Resumes the request when the future is done. The connection's later requests wait until then (backpressure).
    pub(crate) fn defer<T>(
        &self,
        awaited: impl Future<Output = T> + Send + 'static,
        resume: impl FnOnce(&RequestContext<'_>, T) -> ServiceReply + Send + 'static,
    ) -> ServiceReply {
        let (state, connection) = (Arc::clone(self.state), self.connection.clone());
        let (header, quota, timed) = (self.header.clone(), self.quota.cloned(), self.timed.clone());
        ServiceReply::Deferred(Box::pin(async move {
            let outcome = tokio::select! {
                biased;
                outcome = awaited => outcome,
                reply = state.redirection.interruption() => return reply,
            };
            let ctx = RequestContext {
                state: &state,
                connection: &connection,
                header: &header,
                quota: quota.as_ref(),
                timed,
            };
            resume(&ctx, outcome)
        }))
    }
}

/// Encodes the response to one request.
#[derive(Clone, Debug)]
pub(crate) struct ResponseEncoder {
    correlation_id: i32,
    api_key: ApiKey,
    /// The version of the request and its response.
    pub(crate) version: i16,
    quota: Option<Arc<RequestQuota>>,
    pub(crate) timed: RequestTimer,
}

impl ResponseEncoder {
    /// The whole frame. `None` if the response has a field that this version cannot say, which is a
    /// mistake of ours: it is logged, and the connection ends.
    pub(crate) fn encode<M: Message>(&self, response: &M) -> Option<ResponseFrame> {
        let throttle_time = self.throttle_time().max(response.pause());
        let frame = if throttle_time.is_zero() {
            self.encode_as_it_is(response)
        } else {
            let mut response = response.clone();
            response.set_pause(throttle_time);
            self.encode_as_it_is(&response)
        };
        let first_error_code = frame.as_ref().map(Segments::first_error_code);
        self.timed.finish(first_error_code, throttle_time);
        frame.map(|frame| ResponseFrame {
            frame,
            pause: throttle_time,
        })
    }

    /// Finishes the quota accounting and returns the throttle time.
    fn throttle_time(&self) -> Duration {
        let quota = self.quota.as_ref();
        quota.map_or(Duration::ZERO, |quota| quota.finish())
    }

    /// Counts the bytes of records that are sent.
    pub(crate) fn count_fetched(&self, bytes: usize) {
        if let Some(quota) = &self.quota {
            quota.count(Kind::Fetch, bytes);
        }
    }

    fn encode_as_it_is<M: Message>(&self, response: &M) -> Option<Segments> {
        let (key, version) = (self.api_key, self.version);
        match frame::encode_response(self.correlation_id, key, version, response) {
            Ok(segments) => {
                if segments.left_out() > 0 {
                    let left_out = segments.left_out();
                    warn!(api = %key, left_out, "response exceeds the size that clients can read");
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
    pub(crate) fn encode_body(&self, body: Bytes) -> Option<ResponseFrame> {
        let (key, version) = (self.api_key, self.version);
        let (body, throttle_time) = with_throttle_time(key, version, body, self.throttle_time());
        self.timed.finish(None, throttle_time);
        match frame::encode_response_with_body(self.correlation_id, key, version, &body) {
            Ok(frame) => Some(ResponseFrame {
                frame,
                pause: throttle_time,
            }),
            Err(error) => {
                error!(api = %key, version, %error, "response cannot be encoded");
                None
            }
        }
    }
}

/// Raises the throttle time in a body that the controller has encoded to at least `own`, and returns it.
fn with_throttle_time(key: ApiKey, version: i16, body: Bytes, own: Duration) -> (Bytes, Duration) {
    // The throttle time is the first field, except in delegation token responses. There it is the last one, followed by
    // the tagged fields since version 2.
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

    /// The throttle time in the response, and that applied to the connection.
    fn told<R: Request>(version: i16, response: &R::Response, own_ms: u64) -> (i32, u128) {
        let body = frame::encode_response_body(response, version).expect("encoded");
        let own = Duration::from_millis(own_ms);
        let (body, throttle_time) = with_throttle_time(R::KEY, version, body.to_bytes(), own);
        let response = frame::decode_body::<R::Response>(body, version).expect("intact");
        (response.throttle_time_ms(), throttle_time.as_millis())
    }

    #[test]
    fn the_response_has_the_longer_throttle_time() {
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
