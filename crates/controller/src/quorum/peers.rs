//! The connections to the other nodes of the quorum.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use rpc::proto::quorum::v1 as wire;
use rpc::proto::quorum::v1::quorum_client::QuorumClient;
use rpc::transport::{NodeDialler, PeerChannel, PeerConnector, TransportConfig};
use tonic::transport::Channel;
use types::{DirectoryId, NodeId, Uuid};

use super::addresses::MemberAddresses;
use super::config::QuorumConfig;
use super::published_metadata::KnownClusterId;
use super::raft_types::{Membership, VoterNode, node_id, raft_id};
use crate::decide::new_uuid;

/// Ways remembered at most. More only means dialling anew.
const ROUTES_MAX: usize = 64;

/// A kind of traffic between two nodes. Each has its own connection, so that a snapshot never
/// delays an entry, and an entry never delays a heartbeat.
#[derive(Debug, Clone, Copy)]
pub(crate) enum QuorumChannelKind {
    /// Votes and entries.
    Log,
    /// Heartbeats, and requests that need no disk access.
    Liveness,
    /// Snapshots.
    Snapshots,
}

/// The connections to all peers. Cheap to clone; clones share the connections. The lock is never
/// held across an await.
#[derive(Debug, Clone)]
pub(crate) struct QuorumPeers(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    own_id: NodeId,
    own_directory_id: DirectoryId,
    incarnation_id: Uuid,
    cluster_id: KnownClusterId,
    addresses: Mutex<MemberAddresses>,
    /// The voters that tests connect without an address.
    in_process: BTreeMap<NodeId, PeerConnector>,
    dialler: NodeDialler,
    transport: TransportConfig,
    routes: Mutex<BTreeMap<u64, PeerRoute>>,
}

#[derive(Debug)]
struct PeerRoute {
    address: String,
    channels: [PeerChannel; 3],
}

impl QuorumPeers {
    /// `stored` are the memberships in this node's store.
    pub(crate) fn new<'a>(
        config: &QuorumConfig,
        cluster_id: KnownClusterId,
        stored: impl Iterator<Item = &'a Membership>,
    ) -> Self {
        let named = || config.voters.iter().filter(|_| config.names_voters);
        let in_process = named().filter(|voter| voter.connector.address().is_none());
        let in_process = in_process.map(|voter| (voter.node_id, voter.connector.clone()));
        let configured = named().map(|voter| (raft_id(voter.node_id), voter.node.address.clone()));
        let bootstrap = config.observed.iter().filter_map(PeerConnector::address);
        let others = bootstrap.chain(config.other_own_addresses.iter().map(String::as_str));
        let addresses = MemberAddresses::new(
            (raft_id(config.identity.node_id), &config.own_address),
            configured.collect(),
            &others.collect::<Vec<_>>(),
            stored,
        );
        Self(Arc::new(Inner {
            own_id: config.identity.node_id,
            own_directory_id: config.identity.directory_id,
            incarnation_id: new_uuid(&mut rand::rng()),
            cluster_id,
            addresses: Mutex::new(addresses),
            in_process: in_process.collect(),
            dialler: config.dialler.clone(),
            transport: config.transport.clone(),
            routes: Mutex::default(),
        }))
    }

    /// The client of one node. Dials when it is first used, and again after each break.
    pub(crate) fn client(
        &self,
        id: u64,
        recorded: &str,
        channel_kind: QuorumChannelKind,
    ) -> QuorumClient<PeerChannel> {
        let size = self.0.transport.message_bytes_max;
        QuorumClient::new(self.channel(id, recorded, channel_kind))
            .max_decoding_message_size(size)
            .max_encoding_message_size(size)
    }

    /// A client of the node at the address.
    pub(crate) fn client_at(&self, connector: &PeerConnector) -> QuorumClient<Channel> {
        QuorumClient::new(connector.channel(&self.0.transport))
    }

    /// The random number that distinguishes this process from others with the same node id and directory id.
    pub(crate) fn incarnation(&self) -> u64 {
        incarnation_of(self.0.incarnation_id)
    }

    /// The id from which the [incarnation](Self::incarnation) is derived. The broker of this process registers with it.
    pub(crate) fn incarnation_id(&self) -> Uuid {
        self.0.incarnation_id
    }

    /// Locks the addresses of the members.
    pub(super) fn addresses(&self) -> MutexGuard<'_, MemberAddresses> {
        self.0.addresses.lock()
    }

    /// The address at which this node calls a member, and to which it refers others. Empty if it is unknown.
    pub(crate) fn address(&self, id: u64, recorded: &str) -> String {
        self.addresses().of(id, recorded).to_owned()
    }

    /// The connector for the member whose recorded address is `recorded`.
    pub(crate) fn connector(&self, id: u64, recorded: &str) -> PeerConnector {
        self.connector_to_announced(id, &self.address(id, recorded))
    }

    /// The connector for a member at exactly this address.
    pub(crate) fn connector_to_announced(&self, id: u64, address: &str) -> PeerConnector {
        let in_process = self.0.in_process.get(&node_id(id));
        in_process.cloned().unwrap_or_else(|| self.to(address))
    }

    /// The way to an address that another node has told.
    pub(crate) fn to(&self, address: impl Into<String>) -> PeerConnector {
        self.0.dialler.to(address)
    }

    /// Who speaks to whom.
    pub(crate) fn envelope(&self, to: u64, directory_id: DirectoryId) -> wire::Envelope {
        wire::Envelope {
            cluster_id: self.0.cluster_id.get().unwrap_or_default(),
            from_node_id: self.0.own_id.0,
            from_directory_id: directory_id_to_wire(self.0.own_directory_id),
            from_incarnation: self.incarnation(),
            to_node_id: node_id(to).0,
            to_directory_id: directory_id_to_wire(directory_id),
        }
    }

    /// As [`QuorumPeers::envelope`], to a member.
    pub(crate) fn envelope_for(&self, to: u64, node: &VoterNode) -> wire::Envelope {
        self.envelope(to, node.directory_id)
    }

    fn channel(&self, id: u64, recorded: &str, channel_kind: QuorumChannelKind) -> PeerChannel {
        let address = self.address(id, recorded);
        let mut routes = self.0.routes.lock();
        if routes.get(&id).is_none_or(|route| route.address != address) {
            if routes.len() >= ROUTES_MAX {
                routes.clear();
            }
            let connector = self.connector_to_announced(id, &address);
            let channel = || PeerChannel::new(&connector, &self.0.transport);
            let route = PeerRoute {
                address,
                channels: [channel(), channel(), channel()],
            };
            routes.insert(id, route);
        }
        let lanes = &routes.get(&id).expect("it is there now").channels;
        match channel_kind {
            QuorumChannelKind::Log => lanes[0].clone(),
            QuorumChannelKind::Liveness => lanes[1].clone(),
            QuorumChannelKind::Snapshots => lanes[2].clone(),
        }
    }
}

/// Empty for "unknown".
pub(crate) fn directory_id_to_wire(directory_id: DirectoryId) -> Bytes {
    match directory_id == DirectoryId::ZERO {
        true => Bytes::new(),
        false => Bytes::copy_from_slice(directory_id.0.as_bytes()),
    }
}

/// The first half of the id. That has the UUID's version, so it is never 0, which anonymous calls have.
pub(super) fn incarnation_of(id: Uuid) -> u64 {
    (u128::from_be_bytes(*id.as_bytes()) >> 64) as u64
}
