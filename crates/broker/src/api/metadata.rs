//! `Metadata` (3): which brokers there are, and who leads which partition.
//!
//! Answered from the image. A topic that does not exist may be created on the way, in the background:
//! the answer says "unknown" and the client asks again. Where the leader's process seems to have died a
//! moment ago, the answer waits for the controller's word (see [`crate::metadata_cache::recently_lost`]).

mod encoded;

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{MetadataImage, TopicImage};
use net::server::{ResponseFrame, ServiceReply};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::{EncodeError, Str};
use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};
use tokio::time::Instant;
use tracing::error;
use types::{ErrorCode, NodeId, TopicId, Uuid, is_internal_topic};

use super::lookup::TopicRef;
use super::view::{ListenerMetadataView, missing, name_problem, numbers, operations};
use super::{RequestContext, ResponseEncoder, auto_create};
use crate::access::ClientIdentity;
use crate::metadata_cache::topic_listings::{ImageTopicListings, TopicListingFormat};
use crate::state::BrokerState;
use encoded::{EncodedMetadataResponse, MetadataTopicEntry};

/// A response with more partitions is made on another thread: each takes up to a microsecond.
const FEW_PARTITIONS_MAX: usize = 2000;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: MetadataRequest) -> ServiceReply {
    let version = ctx.version();
    if asks_wrongly(&request, version) {
        return ctx.respond(&refusal(request.topics.unwrap_or_default()));
    }
    audit_denials(ctx, request.topics.as_deref().unwrap_or_default());
    let asked = Asked {
        request,
        listener: Arc::clone(&ctx.connection.listener),
        version,
        turn: turn(ctx),
        identity: ClientIdentity::of(ctx.connection),
    };
    let (state, responder) = (ctx.state, ctx.responder());
    if asked.creates_topics(state) {
        auto_create::start(ctx, asked.creatable(state));
    }
    let waits = !state.core.recently_lost.may_answer_at_once(ctx.connection)
        && asked.is_about_others(state);
    let is_small = asked.is_small(&state.core.metadata_cache.routing());
    if is_small && !waits {
        let response_frame = asked.answer(state, &responder);
        return response_frame.map_or(
            ServiceReply::Close("response cannot be encoded"),
            ServiceReply::Now,
        );
    }
    let (state, asked_at) = (Arc::clone(state), Instant::now());
    ServiceReply::Later(Box::pin(async move {
        if waits {
            let leaders = |image: &MetadataImage| asked.leaders(image);
            let lost = &state.core.recently_lost;
            lost.wait_for_leaders(
                &state.core.metadata_cache,
                &*state.core.clock,
                asked_at,
                leaders,
            )
            .await;
        }
        if is_small {
            return asked.answer(&state, &responder);
        }
        let own = Arc::clone(&state);
        let listed = state
            .lister
            .run_if_wanted(move |_| asked.answer(&own, &responder));
        listed.ok()?.await.ok()?
    }))
}

/// A question, and who asks.
struct Asked {
    request: MetadataRequest,
    /// The listener's name.
    listener: Arc<str>,
    version: i16,
    turn: usize,
    identity: ClientIdentity,
}

impl Asked {
    fn answer(&self, state: &BrokerState, responder: &ResponseEncoder) -> Option<ResponseFrame> {
        let image = state.core.metadata_cache.routing();
        let view = self.view(state, &image);
        let now = state.core.clock.monotonic();
        let lingers = |broker| state.core.recently_lost.lingers(broker, now);
        let listing = Listing {
            view,
            kept: state.topic_listings.of(&image),
            listener: &self.listener,
            version: self.version,
            includes_operations: self.request.include_topic_authorized_operations,
        };
        let response = listing.response(&self.request, self.turn, &lingers);
        let mut response = response
            .inspect_err(|error| error!(%error, "a topic cannot be encoded"))
            .ok()?;
        if self.creates_topics(state) && !view.authorizer.is_disabled() {
            refuse_creation(view.authorizer, &mut response);
        }
        responder.encode(&response)
    }

    fn view<'a>(
        &'a self,
        state: &'a BrokerState,
        image: &'a MetadataImage,
    ) -> ListenerMetadataView<'a> {
        ListenerMetadataView {
            image,
            listener: &self.listener,
            authorizer: self.identity.guard(&state.core, image),
        }
    }

    fn creatable(&self, state: &BrokerState) -> Vec<Str> {
        let image = state.core.metadata_cache.routing();
        creatable(self.view(state, &image), &self.request)
    }

    fn is_small(&self, image: &MetadataImage) -> bool {
        let count = match self.request.topics.as_deref() {
            None => image.partition_count(),
            Some([]) if self.version == 0 => image.partition_count(),
            Some(_) => self
                .topics(image)
                .iter()
                .map(|it| it.partition_count())
                .sum(),
        };
        count <= FEW_PARTITIONS_MAX
    }

    fn creates_topics(&self, state: &BrokerState) -> bool {
        self.request.allow_auto_topic_creation && state.core.config.topics.auto_create_topics_enable
    }

    /// Whether other brokers lead some of what was asked for by name.
    fn is_about_others(&self, state: &BrokerState) -> bool {
        let image = state.core.metadata_cache.routing();
        let local = state.core.node_id();
        let is_other = |topic: &TopicImage| {
            let mut partitions = topic.partitions();
            partitions.any(|(_, it)| it.leader.is_some_and(|leader| leader != local))
        };
        self.request.topics.is_some() && self.topics(&image).into_iter().any(is_other)
    }

    /// The leaders of what was asked for.
    fn leaders(&self, image: &MetadataImage) -> Vec<NodeId> {
        let partitions = self
            .topics(image)
            .into_iter()
            .flat_map(TopicImage::partitions);
        partitions.filter_map(|(_, it)| it.leader).collect()
    }

    fn topics<'a>(&self, image: &'a MetadataImage) -> Vec<&'a TopicImage> {
        let Some(wanted) = &self.request.topics else {
            return image.topics().collect();
        };
        let find = |topic: &MetadataRequestTopic| match &topic.name {
            Some(name) => image.topic(name),
            None => image.topic_by_id(TopicId(topic.topic_id)),
        };
        wanted.iter().filter_map(find).collect()
    }
}

/// A client that may not describe its topic sends no further request, so this is the only trace of its attempt.
/// Topics that a full listing omits are not denials.
fn audit_denials(ctx: &RequestContext<'_>, requested: &[MetadataRequestTopic]) {
    for topic in requested {
        let topic = match topic.name.as_deref() {
            Some(name) if topic.topic_id.is_zero() => TopicRef::Name(name),
            _ => TopicRef::Id(TopicId(topic.topic_id)),
        };
        // The response is authorized by the image from which it is made, which may be a later one.
        let _audited = ctx.check_topic(Operation::Describe, topic);
    }
}

/// Another broker is named as the controller from connection to connection.
fn turn(ctx: &RequestContext<'_>) -> usize {
    usize::try_from(ctx.connection.id).unwrap_or_default()
}

/// Topics by id came with version 10, but were not understood before 12; only then may the name be
/// missing.
fn asks_wrongly(request: &MetadataRequest, version: i16) -> bool {
    let mut topics = request.topics.iter().flatten();
    version < 12 && topics.any(|topic| topic.name.is_none() || !topic.topic_id.is_zero())
}

fn refusal(topics: Vec<MetadataRequestTopic>) -> MetadataResponse {
    let refused = |topic: MetadataRequestTopic| MetadataResponseTopic {
        error_code: ErrorCode::InvalidRequest.to_wire(),
        name: Some(topic.name.unwrap_or_default()),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    };
    MetadataResponse {
        topics: topics.into_iter().map(refused).collect(),
        ..MetadataResponse::default()
    }
}

/// Lists topics for one version of the API.
struct Listing<'a> {
    view: ListenerMetadataView<'a>,
    kept: ImageTopicListings<'a>,
    listener: &'a Arc<str>,
    version: i16,
    includes_operations: bool,
}

type Entries = Result<Vec<MetadataTopicEntry>, EncodeError>;

impl Listing<'_> {
    fn response(
        &self,
        request: &MetadataRequest,
        turn: usize,
        lingers: &dyn Fn(NodeId) -> bool,
    ) -> Result<EncodedMetadataResponse, EncodeError> {
        let view = self.view;
        let brokers = view
            .brokers_and(lingers)
            .map(|(broker, address)| MetadataResponseBroker {
                node_id: broker.id.0,
                host: address.host,
                port: address.port,
                rack: address.rack.filter(|_| self.version >= 1),
            });
        let cluster_operations = operations::with_cluster(
            request.include_cluster_authorized_operations,
            view.authorizer,
        );
        let cluster = MetadataResponse {
            brokers: brokers.collect(),
            cluster_id: view.image.cluster_id().map(Str::from),
            controller_id: view.some_broker(turn).0,
            cluster_authorized_operations: cluster_operations,
            ..MetadataResponse::default()
        };
        let topics = self.topics(request.topics.as_deref())?;
        Ok(EncodedMetadataResponse { cluster, topics })
    }

    /// An empty list asks for nothing, except in version 0, which could not say "all" otherwise.
    fn topics(&self, wanted: Option<&[MetadataRequestTopic]>) -> Entries {
        match wanted {
            None => self.all(),
            Some([]) if self.version == 0 => self.all(),
            Some(wanted) if has_ids(wanted) => self.by_ids(wanted),
            Some(wanted) => self.by_names(wanted),
        }
    }

    fn all(&self) -> Entries {
        let topics = self.view.image.topics();
        let visible = topics.filter(|topic| self.view.can_describe(topic.name()));
        visible.map(|topic| self.listed(topic)).collect()
    }

    /// As soon as one id is given, names count for nothing.
    fn by_ids(&self, wanted: &[MetadataRequestTopic]) -> Entries {
        let ids: BTreeSet<Uuid> = wanted.iter().map(|topic| topic.topic_id).collect();
        let known = |id: Uuid| match self.view.image.topic_by_id(TopicId(id)) {
            Some(topic) if self.view.can_describe(topic.name()) => self.listed(topic),
            found => Ok(MetadataTopicEntry::Refused(MetadataResponseTopic {
                error_code: match found {
                    Some(_) => ErrorCode::TopicAuthorizationFailed,
                    None => ErrorCode::UnknownTopicId,
                }
                .to_wire(),
                name: None,
                topic_id: id,
                topic_authorized_operations: operations::OMITTED,
                ..MetadataResponseTopic::default()
            })),
        };
        ids.into_iter()
            .filter(|id| !id.is_zero())
            .map(known)
            .collect()
    }

    fn by_names(&self, wanted: &[MetadataRequestTopic]) -> Entries {
        let names: BTreeSet<&str> = wanted
            .iter()
            .filter_map(|topic| topic.name.as_deref())
            .collect();
        let known = |name: &str| {
            let may_see = self.view.can_describe(name);
            if let Some(topic) = self.view.image.topic(name)
                && may_see
            {
                return self.listed(topic);
            }
            let asked = self.includes_operations && may_see;
            Ok(MetadataTopicEntry::Refused(MetadataResponseTopic {
                // Whether a topic exists is not told to those who may not see it.
                error_code: match may_see {
                    true => missing(name),
                    false => ErrorCode::TopicAuthorizationFailed,
                }
                .to_wire(),
                name: Some(name.into()),
                is_internal: self.version >= 1 && is_internal_topic(name),
                topic_authorized_operations: operations::with_topic(
                    asked,
                    self.view.authorizer,
                    name,
                ),
                ..MetadataResponseTopic::default()
            }))
        };
        names.into_iter().map(known).collect()
    }

    fn listed(&self, topic: &TopicImage) -> Result<MetadataTopicEntry, EncodeError> {
        let operations =
            operations::with_topic(self.includes_operations, self.view.authorizer, topic.name());
        let form = TopicListingFormat {
            listener: Arc::clone(self.listener),
            version: self.version,
            operations,
        };
        let make = || encoded::encode(&self.topic(topic, operations), self.version);
        self.kept
            .get(topic, form, make)
            .map(MetadataTopicEntry::Listed)
    }

    fn topic(&self, topic: &TopicImage, operations: i32) -> MetadataResponseTopic {
        let name = topic.name();
        let partitions = topic.partitions().map(|(index, partition)| {
            let (code, leader) = self.view.leadership(partition, self.version >= 6);
            let mut listed = MetadataResponsePartition {
                error_code: code.to_wire(),
                partition_index: index,
                leader_id: leader.0,
                leader_epoch: partition.leader_epoch.0,
                replica_nodes: numbers(&partition.replicas),
                isr_nodes: numbers(&partition.isr),
                offline_replicas: self.view.offline_replicas(partition),
            };
            if self.version == 0 {
                self.leave_out_offline(&mut listed);
            }
            listed
        });
        MetadataResponseTopic {
            error_code: ErrorCode::None.to_wire(),
            name: Some(name.as_ref().into()),
            topic_id: topic.id().0,
            is_internal: self.version >= 1 && is_internal_topic(name),
            partitions: partitions.collect(),
            topic_authorized_operations: operations,
        }
    }

    /// Version 0 knows no offline replicas: it leaves them out and says that some are missing.
    fn leave_out_offline(&self, partition: &mut MetadataResponsePartition) {
        let in_service = |id: &i32| self.view.is_in_service(NodeId(*id));
        let before = partition.replica_nodes.len() + partition.isr_nodes.len();
        partition.replica_nodes.retain(in_service);
        partition.isr_nodes.retain(in_service);
        let after = partition.replica_nodes.len() + partition.isr_nodes.len();
        if after < before && partition.error_code == ErrorCode::None.to_wire() {
            partition.error_code = ErrorCode::ReplicaNotAvailable.to_wire();
        }
    }
}

fn has_ids(wanted: &[MetadataRequestTopic]) -> bool {
    wanted.iter().any(|topic| !topic.topic_id.is_zero())
}

fn authorize_create(authorizer: Authorizer<'_>, name: &str) -> bool {
    authorizer.authorize(Operation::Create, ResourceKind::Cluster, CLUSTER)
        || authorizer.authorize(Operation::Create, ResourceKind::Topic, name)
}

/// Says of topics that do not exist that the client may not create them, where that is so.
fn refuse_creation(authorizer: Authorizer<'_>, response: &mut EncodedMetadataResponse) {
    for entry in &mut response.topics {
        if let MetadataTopicEntry::Refused(topic) = entry
            && topic.error_code == ErrorCode::UnknownTopicOrPartition.to_wire()
            && !authorize_create(authorizer, topic.name.as_deref().unwrap_or_default())
        {
            topic.error_code = ErrorCode::TopicAuthorizationFailed.to_wire();
        }
    }
}

/// The topics that were asked for, do not exist, and could.
fn creatable(view: ListenerMetadataView<'_>, request: &MetadataRequest) -> Vec<Str> {
    let wanted = request.topics.as_deref().filter(|it| !has_ids(it));
    let names = wanted
        .into_iter()
        .flatten()
        .filter_map(|it| it.name.as_ref());
    let is_creatable = |name: &&Str| {
        view.image.topic(name).is_none()
            && !is_internal_topic(name)
            && name_problem(name).is_none()
            && view.can_describe(name)
            && authorize_create(view.authorizer, name)
    };
    let names: BTreeSet<&Str> = names.filter(is_creatable).collect();
    names.into_iter().cloned().collect()
}

#[cfg(test)]
mod tests;
