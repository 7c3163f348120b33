//! `FindCoordinator` (10): the broker that coordinates a group, a transactional id or a share partition.
//!
//! That is the leader of the key's partition in the coordinator's topic, which is created when it is first needed. If the
//! cluster's feature level does not allow transactions yet, the broker names itself and later rejects the id (see
//! [`super::transaction`]).
//!
//! A client asks most urgently when its coordinator has just died, and before the controller has
//! decided: the answer then waits for the controller's word (see [`crate::metadata_cache::recently_lost`]).

use std::sync::Arc;

use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::find_coordinator::{
    Coordinator, FindCoordinatorRequest, FindCoordinatorResponse,
};
use security::acl::{CLUSTER, Operation, ResourceKind};
use tokio::time::Instant;
use types::{ErrorCode, NodeId};

use super::RequestContext;
use super::view::{AdvertisedAddress, ListenerMetadataView};
use crate::access::ClientIdentity;
use crate::coordinators::runtime::CoordinatorTopic;
use crate::coordinators::share_state;
use crate::state::BrokerState;

/// Since which version an answer names many coordinators.
const FIRST_VERSION_WITH_BATCHES: i16 = 4;
const FIRST_VERSION_WITH_SHARE_KEYS: i16 = 6;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: FindCoordinatorRequest) -> ServiceReply {
    let mut topics = ctx
        .state
        .coordinator_runtimes
        .iter()
        .map(|coordinator| *coordinator.topic());
    let lookup = CoordinatorLookup {
        topic: topics.find(|topic| topic.key_type == request.key_type && is_served(ctx, topic)),
        request,
        listener: Arc::clone(&ctx.connection.listener),
        version: ctx.version(),
        identity: ClientIdentity::of(ctx.connection),
    };
    if let Some(topic) = &lookup.topic
        && authorize_any(ctx, topic.resource_kind, lookup.keys())
    {
        create_topic_if_needed(ctx, topic);
    }
    if ctx
        .state
        .core
        .recently_lost
        .may_answer_at_once(ctx.connection)
        || !lookup.is_about_others(ctx.state)
    {
        return ctx.respond(&lookup.respond(ctx.state));
    }
    let state = Arc::clone(ctx.state);
    let asked_at = Instant::now();
    ctx.respond_later(async move {
        let leaders = |image: &MetadataImage| lookup.leaders(image);
        state
            .core
            .recently_lost
            .wait_for_leaders(
                &state.core.metadata_cache,
                &*state.core.clock,
                asked_at,
                leaders,
            )
            .await;
        lookup.respond(&state)
    })
}

/// Share partitions are an unknown key type in older versions.
fn is_served(ctx: &RequestContext<'_>, topic: &CoordinatorTopic) -> bool {
    topic.key_type != share_state::KEY_TYPE || ctx.version() >= FIRST_VERSION_WITH_SHARE_KEYS
}

/// The operation that a client needs for a key, and the name of the resource.
const fn required_access(kind: ResourceKind, key: &str) -> (Operation, &str) {
    match kind {
        ResourceKind::Cluster => (Operation::ClusterAction, CLUSTER),
        _ => (Operation::Describe, key),
    }
}

/// Whether the client may look up one of the keys. Checks all of them, so that each denial is in the audit log.
fn authorize_any(ctx: &RequestContext<'_>, kind: ResourceKind, keys: &[Str]) -> bool {
    let mut is_authorized = false;
    for key in keys {
        let (operation, name) = required_access(kind, key);
        is_authorized |= ctx.authorize(operation, kind, name);
    }
    is_authorized
}

fn create_topic_if_needed(ctx: &RequestContext<'_>, topic: &CoordinatorTopic) {
    if ctx.image().topic(topic.name).is_none() {
        topic.start_creation(&ctx.state.auto_create);
    }
}

/// A request with what is needed to respond to it later.
struct CoordinatorLookup {
    /// `None` for an unknown key type.
    topic: Option<CoordinatorTopic>,
    request: FindCoordinatorRequest,
    /// The listener's name.
    listener: Arc<str>,
    version: i16,
    identity: ClientIdentity,
}

/// The result for one key.
type FoundCoordinator = Result<(NodeId, AdvertisedAddress), ErrorCode>;

impl CoordinatorLookup {
    fn keys(&self) -> &[Str] {
        if self.version < FIRST_VERSION_WITH_BATCHES {
            std::slice::from_ref(&self.request.key)
        } else {
            &self.request.coordinator_keys
        }
    }

    /// The leaders of the keys' partitions, where there are any.
    fn leaders(&self, image: &MetadataImage) -> Vec<NodeId> {
        let keys = self.keys().iter();
        keys.filter_map(|key| self.topic?.leader_for(image, key))
            .collect()
    }

    fn is_about_others(&self, state: &BrokerState) -> bool {
        let local = state.core.node_id();
        self.leaders(&state.core.metadata_cache.routing())
            .iter()
            .any(|leader| *leader != local)
    }

    fn respond(&self, state: &BrokerState) -> FindCoordinatorResponse {
        let image = state.core.metadata_cache.routing();
        let view = ListenerMetadataView {
            image: &image,
            listener: &self.listener,
            authorizer: self.identity.guard(&state.core, &image),
        };
        response(view, self.topic, &self.request, self.version)
    }
}

fn response(
    view: ListenerMetadataView<'_>,
    topic: Option<CoordinatorTopic>,
    request: &FindCoordinatorRequest,
    version: i16,
) -> FindCoordinatorResponse {
    let may_see = |kind, key: &str| {
        let (operation, name) = required_access(kind, key);
        view.authorizer.authorize(operation, kind, name)
    };
    let found = |key: &str| {
        // Clients do not retry this code.
        let topic = topic.ok_or(ErrorCode::InvalidRequest)?;
        if !may_see(topic.resource_kind, key) {
            return Err(match topic.resource_kind {
                ResourceKind::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
                ResourceKind::Cluster => ErrorCode::ClusterAuthorizationFailed,
                _ => ErrorCode::GroupAuthorizationFailed,
            });
        }
        if topic.key_type == share_state::KEY_TYPE && !share_state::is_valid_key(key) {
            return Err(ErrorCode::InvalidRequest);
        }
        let leader = topic.leader_for(view.image, key);
        reachable(view, leader.ok_or(ErrorCode::CoordinatorNotAvailable)?)
    };
    if version < FIRST_VERSION_WITH_BATCHES {
        return single(&found(&request.key), version);
    }
    let keys = request.coordinator_keys.iter();
    FindCoordinatorResponse {
        coordinators: keys.map(|key| entry(key.clone(), found(key))).collect(),
        ..FindCoordinatorResponse::default()
    }
}

/// The broker, if it is in service and the client can reach it.
fn reachable(view: ListenerMetadataView<'_>, node: NodeId) -> FoundCoordinator {
    let broker = view.image.broker(node).filter(|broker| !broker.fenced);
    let address = broker.and_then(|broker| view.address(broker));
    Ok((node, address.ok_or(ErrorCode::CoordinatorNotAvailable)?))
}

fn single(found: &FoundCoordinator, version: i16) -> FindCoordinatorResponse {
    let (node_id, host, port, code) = parts(found);
    FindCoordinatorResponse {
        error_code: code.to_wire(),
        error_message: (version >= 1).then(|| message(code)),
        node_id,
        host,
        port,
        ..FindCoordinatorResponse::default()
    }
}

fn entry(key: Str, found: FoundCoordinator) -> Coordinator {
    let (node_id, host, port, code) = parts(&found);
    Coordinator {
        key,
        node_id,
        host,
        port,
        error_code: code.to_wire(),
        error_message: Some(match code {
            ErrorCode::None => Str::new(),
            _ => message(code),
        }),
    }
}

fn parts(found: &FoundCoordinator) -> (i32, Str, i32, ErrorCode) {
    match found {
        Ok((node, address)) => (node.0, address.host.clone(), address.port, ErrorCode::None),
        Err(code) => (NodeId::NONE.0, Str::new(), -1, *code),
    }
}

fn message(code: ErrorCode) -> Str {
    Str::from_static(match code {
        ErrorCode::None => "NONE",
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        ErrorCode::GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode::TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed.",
        _ => "The coordinator key is malformed, or this version does not support its type.",
    })
}

#[cfg(test)]
mod tests {
    use metadata::{MetadataRecord, v1};
    use types::Uuid;

    use super::*;
    use crate::api::testing;
    use crate::coordinators::group::{self, KEY_TYPE as GROUP, OFFSETS_TOPIC};
    use crate::coordinators::transaction::{self, KEY_TYPE as TRANSACTION};

    /// Two partitions, one led by broker 1, one without a leader. "hello" belongs to the first one, "a" to the other.
    fn with_groups() -> MetadataImage {
        let id = Uuid::from_bytes([5; 16]).as_bytes().to_vec();
        let topic = v1::Topic {
            name: OFFSETS_TOPIC.to_owned(),
            topic_id: id.clone().into(),
            ..v1::Topic::default()
        };
        let partition = |index, leader| -> MetadataRecord {
            v1::Partition {
                topic_id: id.clone().into(),
                index,
                replicas: vec![1],
                isr: vec![1],
                leader,
                ..v1::Partition::default()
            }
            .into()
        };
        testing::image_with(vec![
            topic.into(),
            partition(0, Some(1)),
            partition(1, None),
        ])
    }

    fn ask_in(image: &MetadataImage, key_type: i8, version: i16) -> FindCoordinatorResponse {
        let keys = ["hello", "", "a", "g1:J7s9e8PPTKOO47PxzI39VA:0"].map(Str::from_static);
        let request = FindCoordinatorRequest {
            key: keys[0].clone(),
            key_type,
            coordinator_keys: keys.to_vec(),
        };
        let view = ListenerMetadataView {
            image,
            listener: "PLAINTEXT",
            authorizer: security::acl::Authorizer::OPEN,
        };
        let config = crate::tests::server_config(&[]);
        let mut topics = [group::topic(&config), transaction::topic(&config)].into_iter();
        let topic = topics.find(|topic| topic.key_type == key_type);
        let response = response(view, topic, &request, version);
        testing::encode(&response, version);
        response
    }

    fn ask(key_type: i8, version: i16) -> FindCoordinatorResponse {
        ask_in(&testing::image(), key_type, version)
    }

    #[test]
    fn without_the_topic_nobody_coordinates() {
        for version in 0..=3 {
            let response = ask(GROUP, version);
            assert_eq!(
                (response.error_code, response.node_id, response.port),
                (15, -1, -1)
            );
        }
        assert_eq!(ask(2, 3).error_code, 42);
    }

    #[test]
    fn a_group_is_coordinated_by_the_leader_of_its_partition() {
        let image = with_groups();
        for version in 0..=3 {
            let response = ask_in(&image, GROUP, version);
            assert_eq!((response.error_code, response.node_id), (0, 1));
            assert_eq!((&*response.host, response.port), ("a", 9092));
        }
        let coordinators = ask_in(&image, GROUP, 4).coordinators;
        let found: Vec<_> = coordinators
            .iter()
            .map(|it| (&*it.key, it.error_code, it.node_id, &*it.host))
            .collect();
        assert_eq!(found[0], ("hello", 0, 1, "a"));
        assert_eq!(found[1], ("", 0, 1, "a"), "an empty id has a place as well");
        assert_eq!(found[2], ("a", 15, -1, ""), "nobody leads");
    }

    #[test]
    fn new_versions_answer_for_each_key() {
        let codes = |key_type, version| -> Vec<i16> {
            let coordinators = ask(key_type, version).coordinators;
            coordinators.iter().map(|it| it.error_code).collect()
        };
        assert_eq!(codes(GROUP, 4), [15, 15, 15, 15]);
        assert_eq!(codes(TRANSACTION, 6), [15, 15, 15, 15]);
        for unknown in [2, 9] {
            assert_eq!(codes(unknown, 6), [42, 42, 42, 42]);
        }
    }
}
