//! Describes and changes the metadata quorum.

use protocol::Str;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse, Listener};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, ReplicaState, RequestPartitionData,
    RequestTopicData,
};
use protocol::messages::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use types::{ErrorCode, Uuid};

use super::Admin;
use crate::request::RequestTarget;
use crate::{Address, Error, Result};

const METADATA_TOPIC: &str = "__cluster_metadata";

/// The quorum as its leader describes it.
#[derive(Debug, Clone)]
pub struct QuorumDescription {
    /// Node id of the active controller, -1 if there is none.
    pub leader_id: i32,
    /// The leader's epoch.
    pub leader_epoch: i32,
    /// Exclusive end of the committed records.
    pub high_watermark: i64,
    /// The controllers that vote.
    pub voters: Vec<QuorumReplica>,
    /// The nodes that only replicate the log: brokers, and controllers that do not vote.
    pub observers: Vec<QuorumReplica>,
    /// The addresses for the quorum's own connections; empty if the cluster does not tell.
    pub listeners: Vec<QuorumListener>,
}

/// A listener of one voter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumListener {
    /// The node.
    pub node_id: i32,
    /// The listener's name.
    pub name: String,
    /// Its address.
    pub address: Address,
}

/// One replica of the metadata log.
#[derive(Debug, Clone)]
pub struct QuorumReplica {
    /// The replica's node id.
    pub node_id: i32,
    /// The replica's directory id; zeros if unknown.
    pub directory_id: Uuid,
    /// Exclusive end of the replica's log.
    pub log_end_offset: i64,
    /// When the replica last fetched, -1 if unknown.
    pub last_fetch_ms: i64,
    /// When the replica last had all records, -1 if unknown.
    pub last_caught_up_ms: i64,
}

impl Admin {
    /// The quorum's leader, voters and observers.
    ///
    /// # Errors
    /// No quorum answers within `default.api.timeout.ms`.
    pub async fn describe_quorum(&self) -> Result<QuorumDescription> {
        self.describe_quorum_through(None).await
    }

    /// As [`Admin::describe_quorum`], through one broker, or through any if none is named.
    ///
    /// # Errors
    /// As [`Admin::describe_quorum`]. A broker that is cut off from the quorum does not answer either.
    pub async fn describe_quorum_through(&self, node_id: Option<i32>) -> Result<QuorumDescription> {
        let request = DescribeQuorumRequest {
            topics: vec![RequestTopicData {
                topic_name: Str::from_static(METADATA_TOPIC),
                partitions: vec![RequestPartitionData { partition_index: 0 }],
            }],
        };
        let make = |_version| request.clone();
        let check = |response: &DescribeQuorumResponse| description(response).map(drop);
        let target = RequestTarget::node_or_any(node_id);
        let (_version, response) = self.client.request(target, make, check).await?;
        description(&response)
    }

    /// Makes a running controller a voter. The directory id is required, so that a controller with the same node id
    /// but another disk cannot take its place.
    ///
    /// # Errors
    /// The quorum refused, or the request failed. After a timeout the change may still take effect.
    pub async fn add_voter(
        &self,
        node_id: i32,
        directory_id: Uuid,
        listeners: &[(String, Address)],
    ) -> Result<()> {
        let request = AddRaftVoterRequest {
            cluster_id: self.cluster_id(),
            timeout_ms: self.timeout_ms(),
            voter_id: node_id,
            voter_directory_id: directory_id,
            listeners: listeners
                .iter()
                .map(|(name, address)| Listener {
                    name: Str::from(name.as_str()),
                    host: Str::from(address.host.as_str()),
                    port: address.port,
                })
                .collect(),
            ack_when_committed: true,
        };
        let check = |response: &AddRaftVoterResponse| {
            let message = response.error_message.as_deref();
            let what = || format!("add node {node_id} as a voter");
            Error::check(response.error_code, message, what)
        };
        let make = |_version| request.clone();
        let (_version, response) = self.client.request(RequestTarget::Any, make, check).await?;
        check(&response)
    }

    /// Removes a controller from the voters.
    ///
    /// # Errors
    /// The quorum refused, or the request failed. After a timeout the change may still take effect.
    pub async fn remove_voter(&self, node_id: i32, directory_id: Uuid) -> Result<()> {
        let request = RemoveRaftVoterRequest {
            cluster_id: self.cluster_id(),
            voter_id: node_id,
            voter_directory_id: directory_id,
        };
        let check = |response: &RemoveRaftVoterResponse| {
            let message = response.error_message.as_deref();
            let what = || format!("remove voter {node_id}");
            Error::check(response.error_code, message, what)
        };
        let make = |_version| request.clone();
        let (_version, response) = self.client.request(RequestTarget::Any, make, check).await?;
        check(&response)
    }

    fn cluster_id(&self) -> Option<Str> {
        let cluster = self.client.cluster();
        cluster.cluster_id.as_deref().map(Str::from)
    }
}

fn description(response: &DescribeQuorumResponse) -> Result<QuorumDescription> {
    let what = || "describe the quorum".to_owned();
    Error::check(response.error_code, response.error_message.as_deref(), what)?;
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let Some(partition) = partition else {
        return Err(Error::refused(
            ErrorCode::UnknownServerError.to_wire(),
            None,
            what(),
        ));
    };
    Error::check(
        partition.error_code,
        partition.error_message.as_deref(),
        what,
    )?;
    Ok(QuorumDescription {
        leader_id: partition.leader_id,
        leader_epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters: partition.current_voters.iter().map(replica).collect(),
        observers: partition.observers.iter().map(replica).collect(),
        listeners: listeners(response),
    })
}

fn replica(state: &ReplicaState) -> QuorumReplica {
    QuorumReplica {
        node_id: state.replica_id,
        directory_id: state.replica_directory_id,
        log_end_offset: state.log_end_offset,
        last_fetch_ms: state.last_fetch_timestamp,
        last_caught_up_ms: state.last_caught_up_timestamp,
    }
}

fn listeners(response: &DescribeQuorumResponse) -> Vec<QuorumListener> {
    let all = response.nodes.iter().flat_map(|node| {
        let listeners = node.listeners.iter();
        listeners.map(|listener| QuorumListener {
            node_id: node.node_id,
            name: listener.name.to_string(),
            address: Address::new(&*listener.host, listener.port),
        })
    });
    all.collect()
}
