//! Requests to other brokers about transactions, share groups, compaction, repairs and schemas, over one stream to each broker.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use config::server::ServerConfig;
use metadata::BrokerRegistration;
use parking_lot::Mutex;
use protocol::{ApiKey, Request, frame};
use rpc::requests::{
    self, CallOrigin, IncarnationToken, InterBrokerClient, InterBrokerError, PrivateRequest,
};
use rpc::transport::NodeDialler;
use rpc::transport::address;
use tracing::debug;
use types::{BrokerEpoch, HostPort, NodeId, TopicId, Uuid};

use crate::gauges::ResponseWatch;
use crate::metadata_cache::MetadataCache;

/// The body of a probe. It spans several packets of any size.
static PROBE_PADDING: [u8; 16 << 10] = [0; 16 << 10];

/// The streams to other brokers. The lock is held only for a lookup.
#[derive(Debug)]
pub(crate) struct InterBrokerClients {
    config: Arc<ServerConfig>,
    metadata_cache: Arc<MetadataCache>,
    dialler: NodeDialler,
    by_node: Mutex<HashMap<NodeId, Peer>>,
}

#[derive(Clone, Debug)]
struct Peer {
    caller: InterBrokerClient,
    responses: Arc<ResponseWatch>,
    /// The broker epochs of the peer and of this broker. A stream is valid only between these two processes.
    epochs: (BrokerEpoch, BrokerEpoch),
}

impl InterBrokerClients {
    pub(crate) fn new(
        config: Arc<ServerConfig>,
        metadata_cache: Arc<MetadataCache>,
        dialler: NodeDialler,
    ) -> Self {
        Self {
            config,
            metadata_cache,
            dialler,
            by_node: Mutex::default(),
        }
    }

    /// Queues the request behind earlier ones to that broker, before returning. The future yields `None` if there is no
    /// response; the request may still have taken effect.
    ///
    /// # Cancel safety
    /// A request that has not left yet is dropped with the future.
    pub(crate) fn call<R: Request>(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
        request: &R,
        version: i16,
    ) -> impl Future<Output = Option<R::Response>> + Send + use<R> {
        let body = frame::encode_body(request, version).ok();
        let call = body.and_then(|body| {
            let api_key = R::KEY.to_wire();
            self.call_raw(
                own_epoch,
                node,
                requests::InterBrokerRequest {
                    api_key,
                    version,
                    body,
                },
            )
        });
        async move {
            let body = call?.await.inspect_err(|failure| {
                debug!(%node, api = %R::KEY, %failure, "a broker is not responding");
            });
            frame::decode_body(body.ok()?, version).ok()
        }
    }

    /// As [`InterBrokerClients::call`], for a call that Kafka does not have.
    pub(crate) fn call_private<R: PrivateRequest>(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
        request: &R,
    ) -> impl Future<Output = Option<R::Response>> + Send + use<R> {
        let call = self.call_raw(own_epoch, node, request.to_wire());
        async move {
            let body = call?.await.inspect_err(|failure| {
                debug!(%node, api = R::API_KEY, %failure, "a broker is not responding");
            });
            R::response_from_wire(body.ok()?)
        }
    }

    /// As [`InterBrokerClients::call`], for an encoded body. Returns `None` if the broker has no address.
    pub(crate) fn call_raw(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
        request: requests::InterBrokerRequest,
    ) -> Option<impl Future<Output = Result<Bytes, InterBrokerError>> + Send + use<>> {
        let Peer {
            caller, responses, ..
        } = self.peer(own_epoch, node)?;
        responses.expect_response();
        let call = caller.call(request);
        Some(async move {
            let result = call.await;
            if is_response(&result) {
                responses.clear();
            }
            result
        })
    }

    /// Sends a request that the broker rejects without any work. The future yields whether it has responded.
    pub(crate) fn probe(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
    ) -> impl Future<Output = bool> + Send + use<> {
        let request = requests::InterBrokerRequest {
            api_key: ApiKey::ApiVersions.to_wire(),
            version: 0,
            body: Bytes::from_static(&PROBE_PADDING),
        };
        let call = self.call_raw(own_epoch, node, request);
        async move {
            match call {
                Some(call) => is_response(&call.await),
                None => false,
            }
        }
    }

    /// See [`ResponseWatch::sample`].
    pub(crate) fn sample_responses(&self, node: NodeId) -> bool {
        let peers = self.by_node.lock();
        peers.get(&node).is_some_and(|peer| peer.responses.sample())
    }

    fn peer(&self, own_epoch: BrokerEpoch, node: NodeId) -> Option<Peer> {
        let mut peers = self.by_node.lock();
        let image = self.metadata_cache.newest();
        let broker = image.broker(node)?;
        let epochs = (broker.epoch, own_epoch);
        if let Some(peer) = peers.get(&node).filter(|peer| peer.epochs == epochs) {
            return Some(peer.clone());
        }
        let address = address_of(broker, &self.config.listeners.inter_broker_name)?;
        let origin = CallOrigin {
            node: self.config.node_id,
            broker_epoch: own_epoch,
        };
        let caller = InterBrokerClient::new(
            self.dialler.to(address),
            origin,
            IncarnationToken::of(broker.incarnation),
        );
        let peer = Peer {
            caller,
            responses: Arc::default(),
            epochs,
        };
        peers.insert(node, peer.clone());
        Some(peer)
    }

    /// Closes the streams to earlier processes of these brokers, so that the calls on them fail at once.
    pub(crate) fn forget<'a>(&self, changed: impl Iterator<Item = &'a NodeId>) {
        let image = self.metadata_cache.newest();
        let mut peers = self.by_node.lock();
        for node in changed {
            let epoch = image.broker(*node).map(|broker| broker.epoch);
            if peers
                .get(node)
                .is_some_and(|peer| Some(peer.epochs.0) != epoch)
            {
                peers.remove(node);
            }
        }
    }
}

const fn is_response(result: &Result<Bytes, InterBrokerError>) -> bool {
    matches!(result, Ok(_) | Err(InterBrokerError::NotServed))
}

pub(crate) fn topic_id_to_wire(id: TopicId) -> Bytes {
    Bytes::copy_from_slice(id.0.as_bytes())
}

pub(crate) fn topic_id_from_wire(bytes: &[u8]) -> Option<TopicId> {
    Some(TopicId(Uuid::from_bytes(bytes.try_into().ok()?)))
}

/// The address of a broker's listener, in the form that a [`NodeDialler`] takes.
pub(crate) fn address_of(broker: &BrokerRegistration, listener_name: &str) -> Option<String> {
    let listener = broker.listener(listener_name)?;
    let host_and_port = HostPort::join(&listener.host, listener.port);
    Some(address(&host_and_port, listener.security_protocol))
}
