//! `CreateTopics` (19), `DeleteTopics` (20) and `CreatePartitions` (37): handed on, without the topics with which the
//! client may not do that.

use bytes::Bytes;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::decode_body;
use protocol::messages::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
    CreatePartitionsTopicResult,
};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::messages::delete_topics::{
    DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse,
};
use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};
use types::{ErrorCode, TopicId};

use super::lookup::TopicRef;
use super::partial_forward::{PartialForward, forward_rest};
use super::{RequestContext, forward};

const DENIED: i16 = ErrorCode::TopicAuthorizationFailed.to_wire();
const WHY: Str = Str::from_static("Authorization failed.");
/// The first version of `CreateTopics` whose response describes the topic.
const DESCRIBES_FROM: i16 = 5;

pub(crate) fn create(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    judged(ctx, body, |ctx, request: &mut CreateTopicsRequest| {
        let image = ctx.image();
        if ctx
            .guard(&image)
            .authorize(Operation::Create, ResourceKind::Cluster, CLUSTER)
        {
            return Vec::new();
        }
        let is_denied =
            |topic: &mut CreatableTopic| !ctx.authorize_topic(Operation::Create, &topic.name);
        let denied = request.topics.extract_if(.., is_denied);
        let refused = denied.map(|topic| CreatableTopicResult {
            name: topic.name,
            error_code: DENIED,
            error_message: Some(WHY),
            configs: (ctx.version() >= DESCRIBES_FROM).then(Vec::new),
            ..CreatableTopicResult::default()
        });
        refused.collect()
    })
}

pub(crate) fn create_partitions(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    judged(ctx, body, |ctx, request: &mut CreatePartitionsRequest| {
        let is_denied =
            |topic: &mut CreatePartitionsTopic| !ctx.authorize_topic(Operation::Alter, &topic.name);
        let denied = request.topics.extract_if(.., is_denied);
        let refused = denied.map(|topic| CreatePartitionsTopicResult {
            name: topic.name,
            error_code: DENIED,
            error_message: Some(WHY),
        });
        refused.collect()
    })
}

pub(crate) fn delete(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    judged(ctx, body, |ctx, request: &mut DeleteTopicsRequest| {
        let image = ctx.state.core.metadata_cache.routing();
        let authorizer = ctx.guard(&image);
        if authorizer.authorize(Operation::Delete, ResourceKind::Cluster, CLUSTER) {
            return Vec::new();
        }
        let check = |topic: TopicRef<'_>| ctx.check_topic(Operation::Delete, topic);
        // Those who may not see a topic are told neither its name nor whether it exists.
        let may_see =
            |name: &str| authorizer.authorize(Operation::Describe, ResourceKind::Topic, name);
        let name_of = |id: TopicId| {
            let name = image.topic_by_id(id)?.name();
            may_see(name).then(|| Str::from(&**name))
        };
        let check_name = |name: &str| {
            if !ctx.authorize_topic(Operation::Describe, name) {
                return Err(ErrorCode::TopicAuthorizationFailed);
            }
            let is_missing = image.topic(name).is_none();
            check(TopicRef::Name(name)).map_err(|denied| match is_missing {
                true => ErrorCode::UnknownTopicOrPartition,
                false => denied,
            })
        };
        let refused = |name, topic_id, code: ErrorCode| DeletableTopicResult {
            name,
            topic_id,
            error_code: code.to_wire(),
            error_message: None,
        };
        let mut results = Vec::new();
        request.topic_names.retain(|name| {
            let checked = check_name(name);
            let result = |code| refused(Some(name.clone()), TopicId::ZERO.0, code);
            results.extend(checked.err().map(result));
            checked.is_ok()
        });
        request.topics.retain(|topic| {
            let checked = match &topic.name {
                Some(name) => check_name(name),
                None => check(TopicRef::Id(TopicId(topic.topic_id))),
            };
            let name = || {
                topic
                    .name
                    .clone()
                    .or_else(|| name_of(TopicId(topic.topic_id)))
            };
            let result = |code| refused(name(), topic.topic_id, code);
            results.extend(checked.err().map(result));
            checked.is_ok()
        });
        results
    })
}

/// Hands the request on, without what `judge` takes out of it. Without an authorizer it goes on as it came.
fn judged<R: PartialForward>(
    ctx: &RequestContext<'_>,
    body: Bytes,
    judge: impl FnOnce(&RequestContext<'_>, &mut R) -> Vec<R::Result>,
) -> ServiceReply
where
    R::Response: Send,
{
    if ctx.state.core.config.access.is_none() {
        return forward::handle(ctx, body);
    }
    let Ok(mut request) = decode_body::<R>(body, ctx.version()) else {
        return ServiceReply::Close("malformed request");
    };
    let refused = judge(ctx, &mut request);
    forward_rest(ctx, &request, refused)
}

impl PartialForward for CreateTopicsRequest {
    type Result = CreatableTopicResult;

    fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    fn add(response: &mut CreateTopicsResponse, results: Vec<CreatableTopicResult>) {
        response.topics.extend(results);
    }

    /// How a new topic is configured is told only to those who may see that.
    fn hide(response: &mut CreateTopicsResponse, authorizer: Authorizer<'_>) {
        let may_see = |name: &str| {
            authorizer.authorize(Operation::DescribeConfigs, ResourceKind::Topic, name)
        };
        let hidden = response
            .topics
            .iter_mut()
            .filter(|topic| !may_see(&topic.name));
        for topic in hidden.filter(|topic| topic.error_code == ErrorCode::None.to_wire()) {
            topic.topic_config_error_code = DENIED;
            topic.num_partitions = -1;
            topic.replication_factor = -1;
            topic.configs = topic.configs.take().map(|_configs| Vec::new());
        }
    }
}

impl PartialForward for CreatePartitionsRequest {
    type Result = CreatePartitionsTopicResult;

    fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    fn add(response: &mut CreatePartitionsResponse, results: Vec<CreatePartitionsTopicResult>) {
        response.results.extend(results);
    }
}

impl PartialForward for DeleteTopicsRequest {
    type Result = DeletableTopicResult;

    fn is_empty(&self) -> bool {
        self.topics.is_empty() && self.topic_names.is_empty()
    }

    fn add(response: &mut DeleteTopicsResponse, results: Vec<DeletableTopicResult>) {
        response.responses.extend(results);
    }
}
