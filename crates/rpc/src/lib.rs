//! gRPC between nodes: the compiled services, conversions and channels.
//!
//! ```text
//!   broker ── ControllerClient ──┐                   ┌─ control service ── controller
//!                                ├──── transport ───►┤
//!   voter ─── QuorumClient ──────┤ (TCP, in-process) ├─ quorum service ─── openraft
//!   leader ── replication::dial ─┤                   └─ replication::listen ─┬─ follower
//!   broker ── InterBrokerClient ─┘                                           └─ InterBrokerHandler
//! ```
//!
//! Replication and the requests of transactions are on the path of records. Each of their streams has a connection of its
//! own, on which this crate speaks HTTP/2 itself (`docs/adr/0014`). All other calls are made with tonic.
//!
//! This crate owns tonic and the services generated from protobuf; it decides nothing. A node that is both broker and
//! controller reaches its own controller through a pipe within the process. The services are the same, so a single node
//! runs the same code as a cluster.

pub mod alter_partitions;
pub mod assign_directories;
pub mod audit;
pub mod batch;
pub mod client;
mod cluster;
mod controller_view;
mod error;
pub mod groups;
mod health_reports;
mod heartbeat_listener;
mod http2;
pub mod lag;
pub mod load_reports;
pub mod log_reports;
pub mod proto;
pub mod remote_storage;
pub mod replication;
pub mod requests;
pub mod server;
mod shutdown_permits;
pub mod status;
mod token;
pub mod transport;
mod wire_uuid;

pub use alter_partitions::{
    AlterPartitionError, AlterPartitionOutcome, IsrMember, PartitionState, PartitionUpdate,
};
pub use assign_directories::{AssignDirectoryError, AssignDirectoryOutcome, DirectoryAssignment};
pub use client::{
    BrokerSession, ClientConfig, ControllerClient, ControllerEndpoint, ForwardRequest,
    ForwardResult, HeartbeatResult, HeartbeatState, ImageHash, MetadataTail, ProducerIdBlock,
    QuorumStatus, RegistrationParams, RegistrationResult, ReplicaProgress, TailEvent,
};
pub use cluster::refuse_other_clusters;
pub use controller_view::ControllerView;
pub use error::Error;
pub use health_reports::{BrokerHealthReport, ReplicaDamage};
pub use heartbeat_listener::receives_heartbeat;
pub use remote_storage::{
    RemoteStorageChange, RemoteStorageRequest, RemoteStorageResponse, TieredStateError,
    TieredStateProposal, TopicRestoration,
};
pub use shutdown_permits::{SHUTDOWN_TRY_TIMEOUT, ShutdownRequest, ShutdownVerdict};
pub use status::LeaderHint;
