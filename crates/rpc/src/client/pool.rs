//! The known controllers, and which of them is believed to be active.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::RwLock;
use tokio::sync::watch;
use tonic::Status;
use tonic::service::interceptor::InterceptedService;
use types::{NodeId, Offset};

use super::config::{ClientConfig, ControllerEndpoint};
use crate::cluster::{ClusterIdInterceptor, TargetCluster};
use crate::proto::control::v1::control_client::ControlClient;
use crate::proto::quorum::v1::quorum_client::QuorumClient;
use crate::proto::quorum::v1::{IntroduceRequest, IntroduceResponse};
use crate::status::LeaderHint;
use crate::transport::{PeerChannel, PeerConnector};

pub(super) type ControllerStub =
    ControlClient<InterceptedService<PeerChannel, ClusterIdInterceptor>>;

/// The largest number of controllers. Hints may add some, and each has a bit in a 64-bit word.
const PEERS_MAX: usize = 64;

/// The kind of a call. Each kind has its own connection, so that a large request or a snapshot
/// never delays a heartbeat.
#[derive(Debug, Clone, Copy)]
pub(super) enum ControllerCallKind {
    Session,
    Requests,
    Tail,
}

/// Shared by all clones of a client. The lock protects a short list, and is never held while waiting.
#[derive(Debug)]
pub(super) struct ControllerPool {
    config: ClientConfig,
    peers: RwLock<Vec<Arc<ControllerPeer>>>,
    /// Index into `peers`. Relaxed, because an outdated value costs only one refused request.
    active: AtomicUsize,
    /// The client's cluster, once it is known.
    cluster: OnceLock<TargetCluster>,
    proof: watch::Sender<CommitProof>,
}

/// What the response to a heartbeat has last confirmed.
#[derive(Debug, Clone, Copy)]
pub(super) struct CommitProof {
    /// The last committed metadata offset (inclusive), -1 before the first response.
    pub(super) offset: Offset,
    /// The active controller that responded.
    pub(super) peer_index: usize,
}

#[derive(Debug)]
pub(super) struct ControllerPeer {
    index: usize,
    node_id: Option<NodeId>,
    connector: PeerConnector,
    lanes: [OnceLock<PeerChannel>; 3],
}

impl ControllerPool {
    pub(super) fn new(endpoints: Vec<ControllerEndpoint>, config: ClientConfig) -> Self {
        let peers = endpoints.into_iter().enumerate();
        let peers =
            peers.map(|(index, e)| Arc::new(ControllerPeer::new(index, e.node_id, e.connector)));
        Self {
            config,
            peers: RwLock::new(peers.collect()),
            active: AtomicUsize::new(0),
            cluster: OnceLock::new(),
            proof: watch::Sender::new(CommitProof {
                offset: -1,
                peer_index: 0,
            }),
        }
    }

    pub(super) const fn config(&self) -> &ClientConfig {
        &self.config
    }

    /// Names the cluster in all further calls. Only the first call has an effect.
    pub(super) fn name_cluster(&self, cluster_id: &str) {
        self.cluster.get_or_init(|| TargetCluster::new(cluster_id));
    }

    pub(super) fn on_proof(&self, proof: CommitProof) {
        self.proof.send_replace(proof);
    }

    pub(super) fn proofs(&self) -> watch::Receiver<CommitProof> {
        self.proof.subscribe()
    }

    /// The controller believed to be active.
    pub(super) fn active(&self) -> Arc<ControllerPeer> {
        let peers = self.peers.read();
        let index = self.active.load(Ordering::Relaxed) % peers.len();
        Arc::clone(&peers[index])
    }

    pub(super) fn addresses(&self) -> Vec<String> {
        let peers = self.peers.read();
        let addresses = peers.iter().filter_map(|peer| peer.connector.address());
        addresses.map(str::to_owned).collect()
    }

    pub(super) fn count(&self) -> usize {
        self.peers.read().len()
    }

    /// Called when `failed` is not the active controller, or did not answer. Continues with the next one, unless
    /// another task has already done so.
    pub(super) fn leave(&self, failed: &ControllerPeer) {
        let next = (failed.index + 1) % self.count();
        self.move_from(failed, next);
    }

    /// Called when `refused` has named another controller. Returns whether that is a different one.
    pub(super) fn follow(&self, refused: &ControllerPeer, hint: &LeaderHint) -> bool {
        let Some(index) = self.find_or_add(hint) else {
            return false;
        };
        if index == refused.index {
            // Either the controller is not active yet, or its address has led to a standby.
            refused
                .lanes
                .iter()
                .filter_map(OnceLock::get)
                .for_each(PeerChannel::reconnect);
            return false;
        }
        self.move_from(refused, index);
        true
    }

    fn move_from(&self, from: &ControllerPeer, to: usize) {
        // If the exchange fails, another task has already changed it, which is just as good.
        let _moved =
            self.active
                .compare_exchange(from.index, to, Ordering::Relaxed, Ordering::Relaxed);
    }

    fn find_or_add(&self, hint: &LeaderHint) -> Option<usize> {
        let mut peers = self.peers.write();
        let known = peers.iter().position(|p| p.is(hint));
        if known.is_some() || hint.address.is_empty() || peers.len() >= PEERS_MAX {
            return known;
        }
        let index = peers.len();
        let connector = self.config.dialler.to(hint.address.clone());
        peers.push(Arc::new(ControllerPeer::new(
            index,
            Some(hint.node_id),
            connector,
        )));
        Some(index)
    }
}

impl ControllerPeer {
    fn new(index: usize, node_id: Option<NodeId>, connector: PeerConnector) -> Self {
        Self {
            index,
            node_id,
            connector,
            lanes: Default::default(),
        }
    }

    /// The controller's number, below [`PEERS_MAX`].
    pub(super) const fn index(&self) -> usize {
        self.index % PEERS_MAX
    }

    fn is(&self, hint: &LeaderHint) -> bool {
        self.node_id == Some(hint.node_id)
            || self.connector.address().is_some_and(|a| a == hint.address)
    }

    /// A stub for calls to the controller, which was checked to belong to the client's cluster.
    ///
    /// # Errors
    /// The controller belongs to another cluster, or does not know its cluster yet.
    pub(super) async fn stub(
        &self,
        call_kind: ControllerCallKind,
        pool: &ControllerPool,
    ) -> Result<ControllerStub, Status> {
        let (config, channel) = (&pool.config.transport, self.channel(call_kind, pool));
        let cluster = pool.cluster.get();
        if let Some(cluster) = cluster.filter(|cluster| !cluster.is_named()) {
            let introduction = self.introduce(call_kind, pool).await?;
            cluster
                .check(&introduction.cluster_id)
                .inspect_err(|_| channel.reconnect())?;
        }
        let name_cluster = ClusterIdInterceptor(cluster.cloned());
        Ok(
            ControlClient::with_interceptor(channel.clone(), name_cluster)
                .max_decoding_message_size(config.message_bytes_max)
                .max_encoding_message_size(config.message_bytes_max),
        )
    }

    /// Asks the controller who it is, without naming the caller.
    pub(super) async fn introduce(
        &self,
        call_kind: ControllerCallKind,
        pool: &ControllerPool,
    ) -> Result<IntroduceResponse, Status> {
        let mut client = QuorumClient::new(self.channel(call_kind, pool).clone());
        Ok(client
            .introduce(IntroduceRequest::default())
            .await?
            .into_inner())
    }

    fn channel(&self, call_kind: ControllerCallKind, pool: &ControllerPool) -> &PeerChannel {
        self.lanes[call_kind as usize]
            .get_or_init(|| PeerChannel::new(&self.connector, &pool.config.transport))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(ids: &[i32]) -> ControllerPool {
        let endpoints = ids.iter().map(|id| ControllerEndpoint {
            node_id: Some(NodeId(*id)),
            connector: PeerConnector::tcp(format!("c{id}:9093")),
        });
        ControllerPool::new(endpoints.collect(), ClientConfig::default())
    }

    fn hint(id: i32, address: &str) -> LeaderHint {
        LeaderHint {
            node_id: NodeId(id),
            address: address.to_owned(),
        }
    }

    #[test]
    fn after_a_failure_the_next_known_controller_is_used() {
        let pool = pool(&[1, 2]);
        let first = pool.active();
        pool.leave(&first);
        assert_eq!(pool.active().node_id, Some(NodeId(2)));
        // A second caller that failed on the first controller does not skip the next one.
        pool.leave(&first);
        assert_eq!(pool.active().node_id, Some(NodeId(2)));
        pool.leave(&pool.active());
        assert_eq!(pool.active().node_id, Some(NodeId(1)));
    }

    #[test]
    fn a_hint_leads_to_known_and_unknown_controllers() {
        let pool = pool(&[1, 2, 3]);
        assert!(pool.follow(&pool.active(), &hint(3, "")));
        assert_eq!(pool.active().node_id, Some(NodeId(3)));
        assert!(pool.follow(&pool.active(), &hint(9, "c9:9093")));
        assert_eq!(pool.active().connector.address(), Some("c9:9093"));
        assert_eq!(pool.count(), 4);
    }

    #[test]
    fn a_hint_without_a_new_address_is_ignored() {
        let pool = pool(&[1]);
        assert!(!pool.follow(&pool.active(), &hint(1, "c1:9093")));
        assert!(!pool.follow(&pool.active(), &hint(7, "")));
    }
}
