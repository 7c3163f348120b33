//! The measurements in a heartbeat from which the controller detects a sick broker.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{NodeId, TimestampMs};

use crate::proto::control::v1 as wire;

/// What a broker has measured of its peers, its disks and its clock.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerHealthReport {
    /// For how long each peer has recently failed to respond. Peers without a stall are left out.
    pub peer_stalls: BTreeMap<NodeId, Duration>,
    /// How long a synced write takes in the slowest log directory; `None` if it was not measured.
    pub disk_latency: Option<Duration>,
    /// Whether the broker rejects records for lack of space.
    pub is_disk_full: bool,
    /// The broker's wall clock.
    pub wall_ms: TimestampMs,
}

impl From<&BrokerHealthReport> for wire::HealthReport {
    fn from(report: &BrokerHealthReport) -> Self {
        let ms = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        let stalls = report.peer_stalls.iter();
        Self {
            peer_stalls_ms: stalls.map(|(peer, stall)| (peer.0, ms(*stall))).collect(),
            disk_latency_ms: report.disk_latency.map(ms),
            disk_full: report.is_disk_full,
            wall_ms: report.wall_ms,
        }
    }
}

impl From<&wire::HealthReport> for BrokerHealthReport {
    fn from(report: &wire::HealthReport) -> Self {
        let time = |ms: u32| Duration::from_millis(ms.into());
        let stalls = report.peer_stalls_ms.iter();
        Self {
            peer_stalls: stalls
                .map(|(peer, ms)| (NodeId(*peer), time(*ms)))
                .collect(),
            disk_latency: report.disk_latency_ms.map(time),
            is_disk_full: report.disk_full,
            wall_ms: report.wall_ms,
        }
    }
}
