//! The messages of `PermitShutdown`, with which a node asks whether it is safe to stop.

use std::time::Duration;

use types::{BrokerEpoch, NodeId};

use crate::proto::control::v1 as wire;

/// The time limit of one attempt. It bounds the age of a permit on arrival, and the delay that a hanging controller
/// causes.
pub const SHUTDOWN_TRY_TIMEOUT: Duration = Duration::from_secs(2);

/// A node that wants to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShutdownRequest {
    /// The node.
    pub node_id: NodeId,
    /// The epoch of its registration, or `None` for a dedicated controller.
    pub broker_epoch: Option<BrokerEpoch>,
}

/// The active controller's response to a [`ShutdownRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShutdownVerdict {
    /// The cluster stays available without the node.
    Granted,
    /// The node may stop because all brokers are stopping.
    ClusterStopping,
    /// The node should keep serving for this reason, and retry.
    Denied(String),
}

impl From<ShutdownRequest> for wire::PermitShutdownRequest {
    fn from(request: ShutdownRequest) -> Self {
        Self {
            node_id: request.node_id.0,
            broker_epoch: request.broker_epoch.map(|epoch| epoch.0),
        }
    }
}

impl From<wire::PermitShutdownRequest> for ShutdownRequest {
    fn from(request: wire::PermitShutdownRequest) -> Self {
        Self {
            node_id: NodeId(request.node_id),
            broker_epoch: request.broker_epoch.map(BrokerEpoch),
        }
    }
}

impl From<ShutdownVerdict> for wire::PermitShutdownResponse {
    fn from(verdict: ShutdownVerdict) -> Self {
        let (granted, cluster_stopping, reason) = match verdict {
            ShutdownVerdict::Granted => (true, false, String::new()),
            ShutdownVerdict::ClusterStopping => (true, true, String::new()),
            ShutdownVerdict::Denied(reason) => (false, false, reason),
        };
        Self {
            granted,
            cluster_stopping,
            reason,
        }
    }
}

impl From<wire::PermitShutdownResponse> for ShutdownVerdict {
    fn from(response: wire::PermitShutdownResponse) -> Self {
        if !response.granted {
            Self::Denied(response.reason)
        } else if response.cluster_stopping {
            Self::ClusterStopping
        } else {
            Self::Granted
        }
    }
}
