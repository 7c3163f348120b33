//! The parameters and results of calls to the controller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::ManifestCounts;
use metadata::v1::Restart;
use metadata::{RegisteredListener, SupportedLevels};
use types::{BrokerEpoch, DirectoryId, NodeId, Offset, ProducerId, TimestampMs, Uuid};

/// A broker's registration after a start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegistrationParams {
    /// `node.id`.
    pub broker_id: NodeId,
    /// A random id that is new at each start of the process.
    pub incarnation_id: Uuid,
    /// The broker's cluster; `None` if it does not know it yet.
    pub cluster_id: Option<String>,
    /// Advertised listeners.
    pub listeners: Vec<RegisteredListener>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// Feature levels that this process supports.
    pub features: BTreeMap<Arc<str>, SupportedLevels>,
    /// Log directories that are online.
    pub log_dirs: Vec<DirectoryId>,
    /// Whether another log directory is configured, and could not be opened.
    pub has_offline_log_dir: bool,
    /// The entries in the manifest of each log directory.
    pub manifest_counts: ManifestCounts,
    /// The broker epoch of the last run if that ended cleanly, else [`BrokerEpoch::NONE`].
    pub previous_broker_epoch: BrokerEpoch,
    /// Whether data that was not synced may have been lost since the last run.
    pub restart: Restart,
}

/// The controller's response to a broker registration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegistrationResult {
    /// The epoch of this registration. It is also the metadata offset of its record.
    pub broker_epoch: BrokerEpoch,
    /// The id of the cluster.
    pub cluster_id: String,
    /// The log directories that are known to have had a higher count, with that count.
    pub outdated_dirs: ManifestCounts,
}

/// What a broker reports in a heartbeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeartbeatState {
    /// Last applied metadata offset (inclusive), -1 for none.
    pub metadata_offset: Offset,
    /// The broker asks to be fenced, or to stay so.
    pub want_fence: bool,
    /// The broker asks for a controlled shutdown.
    pub want_shutdown: bool,
    /// Log directories that failed since the registration.
    pub offline_log_dirs: Vec<DirectoryId>,
    /// Log directories that take no new replicas.
    pub cordoned_log_dirs: Vec<DirectoryId>,
    /// A hash of its metadata image; sent from time to time.
    pub image_hash: Option<ImageHash>,
    /// The broker's health, if it has measured it.
    pub health: Option<crate::BrokerHealthReport>,
}

/// A hash of the metadata image at an offset. If it is not the same on every node, something is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImageHash {
    /// Last metadata offset (inclusive) of the image.
    pub offset: Offset,
    /// The hash of the image's contents.
    pub hash: u64,
}

/// The controller's response to a broker heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeartbeatResult {
    /// The broker is fenced, and must not serve clients.
    pub fenced: bool,
    /// The broker leads no partition any more, and may stop.
    pub should_shutdown: bool,
    /// The broker has applied the record of its registration.
    pub caught_up: bool,
    /// The last metadata offset (inclusive) that the controller knew, if it was certainly the active one when it
    /// answered. `None` if it could not be certain at once.
    pub proven_offset: Option<Offset>,
    /// How long a broker may send no heartbeat before the controller fences it, if the controller reports it.
    pub session_timeout: Option<Duration>,
    /// The lower median of the nodes' wall clocks, if the controller knows enough of them.
    pub cluster_time_ms: Option<TimestampMs>,
}

/// A Kafka request that is forwarded for a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForwardRequest {
    /// Kafka's API key.
    pub api_key: i16,
    /// The version of the request and the response.
    pub api_version: i16,
    /// The request body without its header.
    pub body: Bytes,
    /// Type and name: `User:alice`.
    pub principal: String,
    /// The address of the client.
    pub client_host: String,
    /// The listener through which the client is connected.
    pub listener: String,
    /// `client.id`.
    pub client_id: String,
}

/// The controller's response to a forwarded request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForwardResult {
    /// The response body without its header.
    pub body: Bytes,
    /// The last metadata offset (inclusive) on which the answer is based. A broker that answers the client only after
    /// it has applied this offset lets clients read their own writes.
    pub metadata_offset: Offset,
}

/// The producer ids `first .. first + count`, which are given out only once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerIdBlock {
    /// The first id.
    pub first: ProducerId,
    /// The number of ids.
    pub count: i32,
}

/// The state of the quorum, as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumStatus {
    /// The active controller.
    pub leader_id: NodeId,
    /// The leader epoch of the quorum.
    pub leader_epoch: i32,
    /// The last committed metadata offset plus one.
    pub high_watermark: Offset,
    /// The voters.
    pub voters: Vec<ReplicaProgress>,
    /// Nodes that read the log without voting.
    pub observers: Vec<ReplicaProgress>,
}

/// The offsets of a node of the quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaProgress {
    /// `node.id`.
    pub node_id: NodeId,
    /// The directory with its log.
    pub directory_id: DirectoryId,
    /// Its log end offset, exclusive; -1 if unknown.
    pub log_end_offset: Offset,
    /// When the leader last heard from it, -1 if unknown.
    pub last_fetch_timestamp_ms: TimestampMs,
    /// When it last had the whole log, -1 if unknown.
    pub last_caught_up_timestamp_ms: TimestampMs,
    /// `host:port` of its controller listener, empty if unknown.
    pub address: String,
}
