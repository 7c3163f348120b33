//! Builds the responses of `ShareFetch` and `ShareAcknowledge`.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use delivery::{AcknowledgeError, SessionPartition};
use net::server::ResponseFrame;
use protocol::Str;
use protocol::messages::{share_acknowledge, share_fetch};
use types::ErrorCode;

use super::poll::FetchedPartition;
use crate::api::leader_hints::{CurrentLeaderHint, ResponseLeaderHints};
use crate::api::lookup::TopicRef;
use crate::api::{RequestContext, ResponseEncoder};
use crate::shares::ShareSession;
use crate::state::BrokerState;

/// The first version of `ShareAcknowledge` whose response has the lock duration.
const FIRST_VERSION_WITH_LOCK_DURATION: i16 = 2;

/// The addresses of the leaders that were named, in the equal structs of either response.
macro_rules! endpoints {
    ($api:ident, $hints:expr) => {
        ($hints.endpoints())
            .map(|(node, address)| $api::NodeEndpoint {
                node_id: node.0,
                host: address.host,
                port: address.port,
                rack: address.rack,
            })
            .collect()
    };
}

/// What a response needs of its request.
pub(super) struct ShareResponder {
    pub(super) encoder: ResponseEncoder,
    state: Arc<BrokerState>,
    session: Arc<ShareSession>,
    listener: Arc<str>,
    address: IpAddr,
}

impl ShareResponder {
    pub(super) fn new(ctx: &RequestContext<'_>, session: Arc<ShareSession>) -> Self {
        Self {
            encoder: ctx.responder(),
            state: Arc::clone(ctx.state),
            session,
            listener: Arc::clone(&ctx.connection.listener),
            address: ctx.connection.peer.ip(),
        }
    }

    pub(super) fn fetch(
        &self,
        mut fetched: Vec<FetchedPartition>,
        acknowledged: Vec<(SessionPartition, AcknowledgeError)>,
    ) -> Option<ResponseFrame> {
        (self.state.shares.sessions).retain_changed(&self.session.key, &mut fetched, |partition| {
            (
                partition.id,
                !partition.acquired.ranges.is_empty(),
                partition.error.is_some(),
            )
        });
        let mut partitions = BTreeMap::<SessionPartition, share_fetch::PartitionData>::new();
        let mut record_bytes = 0;
        for partition in fetched {
            let data = partitions.entry(partition.id).or_default();
            data.error_code = partition.error.unwrap_or(ErrorCode::None).to_wire();
            if partition.error == Some(ErrorCode::TopicAuthorizationFailed) {
                data.error_message = message(
                    "A member needs Read on the topic, and must not be denied Write on the group's dead-letter topic.",
                );
            } else if partition.error == Some(ErrorCode::InvalidTopicException) {
                data.error_message = message(
                    "The topic is a read-only mirror, because it has raudal.mirror.source. Share \
                     groups can consume it after: kcli mirror promote",
                );
            }
            for slice in partition.acquired.slices {
                record_bytes += slice.len();
                data.records
                    .push(self.state.response_budget.charge(slice).to_bytes());
            }
            let ranges = partition.acquired.ranges.iter();
            data.acquired_records
                .extend(ranges.map(|range| share_fetch::AcquiredRecords {
                    first_offset: range.first_offset,
                    last_offset: range.last_offset,
                    delivery_count: range.delivery_count,
                }));
        }
        for (id, outcome) in acknowledged {
            let data = partitions.entry(id).or_default();
            // A request may name a partition twice.
            if data.acknowledge_error_code == 0 {
                data.acknowledge_error_code = outcome.code.to_wire();
                data.acknowledge_error_message = message(outcome.message);
            }
        }

        let image = self.state.core.image();
        let mut hints =
            ResponseLeaderHints::new(&self.state.core.metadata_cache, &image, &self.listener);
        let mut responses: Vec<share_fetch::ShareFetchableTopicResponse> = Vec::new();
        for (id, mut data) in partitions {
            data.partition_index = id.1;
            if let Some(hint) = hint_for(&mut hints, id, data.error_code) {
                data.current_leader.leader_id = hint.leader.0;
                data.current_leader.leader_epoch = hint.leader_epoch.0;
            }
            match responses.last_mut() {
                Some(topic) if topic.topic_id == id.0.0 => topic.partitions.push(data),
                _ => responses.push(share_fetch::ShareFetchableTopicResponse {
                    topic_id: id.0.0,
                    partitions: vec![data],
                }),
            }
        }
        self.encoder.count_fetched(record_bytes);
        let zone = self.state.core.zones.relation_to_client(self.address);
        self.state.core.zones.traffic.fetch.add(zone, record_bytes);
        self.encoder.encode(&share_fetch::ShareFetchResponse {
            acquisition_lock_timeout_ms: self.lock_duration_ms(),
            responses,
            node_endpoints: endpoints!(share_fetch, hints),
            ..share_fetch::ShareFetchResponse::default()
        })
    }

    pub(super) fn acknowledge(
        &self,
        acknowledged: Vec<(SessionPartition, AcknowledgeError)>,
    ) -> Option<ResponseFrame> {
        let image = self.state.core.image();
        let mut hints =
            ResponseLeaderHints::new(&self.state.core.metadata_cache, &image, &self.listener);
        let mut response = share_acknowledge::ShareAcknowledgeResponse::default();
        for (id, outcome) in acknowledged {
            let mut data = share_acknowledge::PartitionData {
                partition_index: id.1,
                error_code: outcome.code.to_wire(),
                error_message: message(outcome.message),
                ..share_acknowledge::PartitionData::default()
            };
            if let Some(hint) = hint_for(&mut hints, id, data.error_code) {
                data.current_leader.leader_id = hint.leader.0;
                data.current_leader.leader_epoch = hint.leader_epoch.0;
            }
            match response.responses.last_mut() {
                Some(topic) if topic.topic_id == id.0.0 => topic.partitions.push(data),
                _ => response
                    .responses
                    .push(share_acknowledge::ShareAcknowledgeTopicResponse {
                        topic_id: id.0.0,
                        partitions: vec![data],
                    }),
            }
        }
        if self.encoder.version >= FIRST_VERSION_WITH_LOCK_DURATION {
            response.acquisition_lock_timeout_ms = self.lock_duration_ms();
        }
        response.node_endpoints = endpoints!(share_acknowledge, hints);
        self.encoder.encode(&response)
    }

    fn lock_duration_ms(&self) -> i32 {
        i32::try_from(self.session.lock_duration(&self.state.shares).as_millis())
            .unwrap_or(i32::MAX)
    }
}

fn hint_for(
    hints: &mut ResponseLeaderHints<'_>,
    id: SessionPartition,
    error_code: i16,
) -> Option<CurrentLeaderHint> {
    (error_code == ErrorCode::NotLeaderOrFollower.to_wire())
        .then(|| hints.leader_of(TopicRef::Id(id.0), id.1))?
}

/// An error message for the wire, where none is null.
pub(super) fn message(text: &'static str) -> Option<Str> {
    (!text.is_empty()).then(|| Str::from_static(text))
}
