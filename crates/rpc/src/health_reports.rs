//! The measurements in a heartbeat from which the controller detects a sick broker.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{NodeId, PartitionIndex, TimestampMs, TopicId};

use crate::proto::control::v1 as wire;
use crate::wire_uuid::{uuid_from_wire, uuid_to_wire};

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
    /// The broker's replicas that lack records which another replica may have.
    pub damaged_replicas: BTreeMap<(TopicId, PartitionIndex), ReplicaDamage>,
}

/// How badly a replica is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaDamage {
    /// It can lead and follow while it is repaired.
    MissingRecords,
    /// Its log is corrupt and does not open, so it has to be replicated again.
    Unopenable,
}

impl From<&BrokerHealthReport> for wire::HealthReport {
    fn from(report: &BrokerHealthReport) -> Self {
        let ms = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        let stalls = report.peer_stalls.iter();
        let damaged = report
            .damaged_replicas
            .iter()
            .map(
                |(&(topic_id, partition), damage)| wire::health_report::DamagedReplica {
                    topic_id: uuid_to_wire(topic_id.0),
                    partition,
                    unopenable: *damage == ReplicaDamage::Unopenable,
                },
            );
        Self {
            peer_stalls_ms: stalls.map(|(peer, stall)| (peer.0, ms(*stall))).collect(),
            disk_latency_ms: report.disk_latency.map(ms),
            disk_full: report.is_disk_full,
            wall_ms: report.wall_ms,
            damaged_replicas: damaged.collect(),
        }
    }
}

impl From<&wire::HealthReport> for BrokerHealthReport {
    fn from(report: &wire::HealthReport) -> Self {
        let time = |ms: u32| Duration::from_millis(ms.into());
        let stalls = report.peer_stalls_ms.iter();
        let damaged = report.damaged_replicas.iter().filter_map(|replica| {
            let topic_id = uuid_from_wire(&replica.topic_id).ok()?;
            let damage = if replica.unopenable {
                ReplicaDamage::Unopenable
            } else {
                ReplicaDamage::MissingRecords
            };
            Some(((TopicId(topic_id), replica.partition), damage))
        });
        Self {
            peer_stalls: stalls
                .map(|(peer, ms)| (NodeId(*peer), time(*ms)))
                .collect(),
            disk_latency: report.disk_latency_ms.map(time),
            is_disk_full: report.disk_full,
            wall_ms: report.wall_ms,
            damaged_replicas: damaged.collect(),
        }
    }
}
