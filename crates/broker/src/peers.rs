//! Requests to other brokers about transactions, share groups and schemas, over one stream to each broker.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use config::server::ServerConfig;
use metadata::BrokerRegistration;
use parking_lot::Mutex;
use protocol::{Request, frame};
use rpc::requests::{self, CallOrigin, IncarnationToken, InterBrokerClient, InterBrokerError};
use rpc::transport::NodeDialler;
use rpc::transport::address;
use tracing::debug;
use types::{BrokerEpoch, NodeId};

use crate::metadata_cache::MetadataCache;

/// The streams to other brokers. The lock is held only for a lookup.
#[derive(Debug)]
pub(crate) struct InterBrokerClients {
    config: Arc<ServerConfig>,
    metadata_cache: Arc<MetadataCache>,
    dialler: NodeDialler,
    by_node: Mutex<HashMap<NodeId, Peer>>,
}

#[derive(Debug)]
struct Peer {
    caller: InterBrokerClient,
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

    /// As [`InterBrokerClients::call`], for an encoded body. Returns `None` if the broker has no address.
    pub(crate) fn call_raw(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
        request: requests::InterBrokerRequest,
    ) -> Option<impl Future<Output = Result<Bytes, InterBrokerError>> + Send + use<>> {
        Some(self.caller(own_epoch, node)?.call(request))
    }

    fn caller(&self, own_epoch: BrokerEpoch, node: NodeId) -> Option<InterBrokerClient> {
        let mut peers = self.by_node.lock();
        let image = self.metadata_cache.newest();
        let broker = image.broker(node)?;
        let epochs = (broker.epoch, own_epoch);
        if let Some(peer) = peers.get(&node).filter(|peer| peer.epochs == epochs) {
            return Some(peer.caller.clone());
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
        peers.insert(
            node,
            Peer {
                caller: caller.clone(),
                epochs,
            },
        );
        Some(caller)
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

/// The address of a broker's listener, in the form that a [`NodeDialler`] takes.
pub(crate) fn address_of(broker: &BrokerRegistration, listener_name: &str) -> Option<String> {
    let listener = broker.listener(listener_name)?;
    let host_and_port = if listener.host.contains(':') {
        format!("[{}]:{}", listener.host, listener.port)
    } else {
        format!("{}:{}", listener.host, listener.port)
    };
    Some(address(&host_and_port, listener.security_protocol))
}
