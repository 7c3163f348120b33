//! `FindCoordinator` (10): who coordinates a group or a transaction.
//!
//! A group's coordinator is the leader of its partition of `__consumer_offsets`, a transactional id's that of its
//! partition of `__transaction_state`. Each topic is created when it is first needed. In a cluster that has no
//! transactions yet, the broker that is asked names itself, and then refuses the id (see [`super::transaction`]).
//!
//! A client asks most urgently when its coordinator has just died, and before the controller has
//! decided: the answer then waits for the controller's word (see [`crate::metadata_cache::recently_lost`]).

use std::sync::Arc;

use coordinator::transaction::{self, TRANSACTIONS_TOPIC};
use metadata::MetadataImage;
use metadata::feature::RaudalVersion;
use net::server::Reply;
use protocol::Str;
use protocol::messages::find_coordinator::{
    Coordinator, FindCoordinatorRequest, FindCoordinatorResponse,
};
use security::acl::{Operation, ResourceKind};
use tokio::time::Instant;
use types::{ErrorCode, NodeId};

use super::transaction::are_served;
use super::view::{Address, View};
use super::{Ctx, auto_create};
use crate::access::ClientIdentity;
use crate::coordinators::group::{OFFSETS_TOPIC, partition_of};
use crate::state::BrokerState;

/// Since which version an answer names many coordinators.
const FIRST_VERSION_WITH_BATCHES: i16 = 4;

/// Types of keys.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

pub(crate) fn handle(ctx: &Ctx<'_>, request: FindCoordinatorRequest) -> Reply {
    let asked = Asked {
        request,
        listener: Arc::clone(&ctx.connection.listener),
        version: ctx.version(),
        identity: ClientIdentity::of(ctx.connection),
    };
    create_topic_if_needed(ctx, &asked);
    if ctx.state.recently_lost.may_answer_at_once(ctx.connection)
        || !asked.is_about_others(ctx.state)
    {
        return ctx.respond(&asked.answer(ctx.state));
    }
    let state = Arc::clone(ctx.state);
    let asked_at = Instant::now();
    ctx.respond_later(async move {
        let leaders = |image: &MetadataImage| asked.leaders(image);
        state
            .recently_lost
            .wait_for_leaders(&state.metadata_cache, &*state.clock, asked_at, leaders)
            .await;
        asked.answer(&state)
    })
}

fn create_topic_if_needed(ctx: &Ctx<'_>, asked: &Asked) {
    let is_needed = |topic, kind| {
        let may_see = |key: &Str| ctx.may(Operation::Describe, kind, key);
        ctx.image().topic(topic).is_none() && asked.keys().iter().any(may_see)
    };
    match asked.request.key_type {
        GROUP if is_needed(OFFSETS_TOPIC, ResourceKind::Group) => {
            auto_create::start_offsets_topic(ctx);
        }
        TRANSACTION
            if are_served(ctx) && is_needed(TRANSACTIONS_TOPIC, ResourceKind::TransactionalId) =>
        {
            auto_create::start_transactions_topic(ctx);
        }
        _ => {}
    }
}

/// The leader of the partition that keeps the key.
fn leader_of(image: &MetadataImage, key_type: i8, key: &str) -> Option<NodeId> {
    match key_type {
        GROUP => partition_of(image, key)?.1.leader,
        TRANSACTION => transaction::registration_of(image, key)?.leader,
        _ => None,
    }
}

/// A question, and who asks.
struct Asked {
    request: FindCoordinatorRequest,
    /// The listener's name.
    listener: Arc<str>,
    version: i16,
    identity: ClientIdentity,
}

/// What is answered for one key.
type Found = Result<(NodeId, Address), ErrorCode>;

impl Asked {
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
        keys.filter_map(|key| leader_of(image, self.request.key_type, key))
            .collect()
    }

    fn is_about_others(&self, state: &BrokerState) -> bool {
        let local = state.node_id();
        self.leaders(&state.image())
            .iter()
            .any(|leader| *leader != local)
    }

    fn answer(&self, state: &BrokerState) -> FindCoordinatorResponse {
        let image = state.image();
        let view = View {
            image: &image,
            listener: &self.listener,
            guard: self.identity.guard(state, &image),
        };
        response(view, &self.request, self.version, state.node_id())
    }
}

fn response(
    view: View<'_>,
    request: &FindCoordinatorRequest,
    version: i16,
    local: NodeId,
) -> FindCoordinatorResponse {
    let may_see = |kind, key: &str| view.guard.may(Operation::Describe, kind, key);
    let found = |key: &str| match request.key_type {
        GROUP if !may_see(ResourceKind::Group, key) => Err(ErrorCode::GroupAuthorizationFailed),
        TRANSACTION if !may_see(ResourceKind::TransactionalId, key) => {
            Err(ErrorCode::TransactionalIdAuthorizationFailed)
        }
        TRANSACTION if !RaudalVersion::of(view.image).has_transactions() => reachable(view, local),
        GROUP | TRANSACTION => {
            let leader = leader_of(view.image, request.key_type, key);
            reachable(view, leader.ok_or(ErrorCode::CoordinatorNotAvailable)?)
        }
        // Those of share groups too, which there are not: the code is one that clients do not retry.
        _ => Err(ErrorCode::InvalidRequest),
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
fn reachable(view: View<'_>, node: NodeId) -> Found {
    let broker = view.image.broker(node).filter(|broker| !broker.fenced);
    let address = broker.and_then(|broker| view.address(broker));
    Ok((node, address.ok_or(ErrorCode::CoordinatorNotAvailable)?))
}

fn single(found: &Found, version: i16) -> FindCoordinatorResponse {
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

fn entry(key: Str, found: Found) -> Coordinator {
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

fn parts(found: &Found) -> (i32, Str, i32, ErrorCode) {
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
        _ => "This version does not support the coordinator key type.",
    })
}

#[cfg(test)]
mod tests {
    use metadata::{MetadataRecord, v1};
    use types::Uuid;

    use super::*;
    use crate::api::testing;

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
        let view = View {
            image,
            listener: "PLAINTEXT",
            guard: security::acl::Guard::OPEN,
        };
        let response = response(view, &request, version, NodeId(1));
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
        assert_eq!(codes(TRANSACTION, 6), [0, 0, 0, 0]);
        for unknown in [2, 9] {
            assert_eq!(codes(unknown, 6), [42, 42, 42, 42]);
        }
    }
}
