//! Kafka's requests to other brokers, over one stream to each.

use std::collections::HashMap;
use std::sync::Arc;

use config::server::ServerConfig;
use parking_lot::Mutex;
use protocol::{Request, frame};
use rpc::requests::{self, Caller, Origin, Token};
use rpc::transport::Dialler;
use tracing::debug;
use types::{BrokerEpoch, NodeId};

use crate::images::Images;
use crate::peer_address::address_of;

/// The streams to other brokers. Shared; locked for a lookup.
#[derive(Debug)]
pub(super) struct Peers {
    config: Arc<ServerConfig>,
    images: Arc<Images>,
    dialler: Dialler,
    by_node: Mutex<HashMap<NodeId, Peer>>,
}

#[derive(Debug)]
struct Peer {
    caller: Caller,
    /// The registrations of the other broker and of this one. A stream is between two processes.
    epochs: (BrokerEpoch, BrokerEpoch),
}

impl Peers {
    pub(super) fn new(config: Arc<ServerConfig>, images: Arc<Images>, dialler: Dialler) -> Self {
        Self {
            config,
            images,
            dialler,
            by_node: Mutex::default(),
        }
    }

    /// Sends the request behind the earlier ones to that broker, before this returns. `None`: there is no answer, and the
    /// request may have taken effect or not.
    ///
    /// # Cancel safety
    /// A request that has not left yet is dropped with the future.
    pub(super) fn call<R: Request>(
        &self,
        own_epoch: BrokerEpoch,
        node: NodeId,
        request: &R,
        version: i16,
    ) -> impl Future<Output = Option<R::Response>> + Send + use<R> {
        let api_key = R::KEY.to_wire();
        let call = frame::encode_body(request, version).ok().and_then(|body| {
            let caller = self.caller(own_epoch, node)?;
            Some(caller.call(requests::Request {
                api_key,
                version,
                body,
            }))
        });
        async move {
            let body = call?.await.inspect_err(|failure| {
                debug!(%node, api = %R::KEY, %failure, "a broker does not answer");
            });
            frame::decode_body(body.ok()?, version).ok()
        }
    }

    fn caller(&self, own_epoch: BrokerEpoch, node: NodeId) -> Option<Caller> {
        let mut peers = self.by_node.lock();
        let image = self.images.newest();
        let broker = image.broker(node)?;
        let epochs = (broker.epoch, own_epoch);
        if let Some(peer) = peers.get(&node).filter(|peer| peer.epochs == epochs) {
            return Some(peer.caller.clone());
        }
        let address = address_of(broker, &self.config.listeners.inter_broker_name)?;
        let origin = Origin {
            node: self.config.node_id,
            broker_epoch: own_epoch,
        };
        let caller = Caller::new(
            self.dialler.to(address),
            origin,
            Token::of(broker.incarnation),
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

    /// These brokers have changed: the streams to former processes end, and the calls on them fail at once.
    pub(super) fn forget<'a>(&self, changed: impl Iterator<Item = &'a NodeId>) {
        let image = self.images.newest();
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
