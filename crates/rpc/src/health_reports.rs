//! The measurements in a heartbeat from which the controller detects a sick broker.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::ManifestCounts;
use types::{NodeId, PartitionIndex, TimestampMs, TopicId};

use crate::proto::control::v1 as wire;
use crate::proto::control::v1::health_report::Damage;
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
    /// The synced entries in the manifests of the broker's online log directories.
    pub manifest_counts: ManifestCounts,
}

/// How badly a replica is damaged, from the least to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplicaDamage {
    /// Its log is complete, but the broker keeps other records of the partition as a stray.
    DiscardedRecords,
    /// It can lead and follow while it is repaired.
    MissingRecords,
    /// It cannot lead until it is repaired, because its producer state lacks records too.
    ProducersUnknown,
    /// It cannot lead until it has caught up, because its log may have been longer.
    EndUnknown,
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
                    damage: i32::from(match damage {
                        ReplicaDamage::DiscardedRecords => Damage::DiscardedRecords,
                        ReplicaDamage::MissingRecords | ReplicaDamage::Unopenable => {
                            Damage::MissingRecords
                        }
                        ReplicaDamage::ProducersUnknown => Damage::ProducersUnknown,
                        ReplicaDamage::EndUnknown => Damage::EndUnknown,
                    }),
                },
            );
        Self {
            peer_stalls_ms: stalls.map(|(peer, stall)| (peer.0, ms(*stall))).collect(),
            disk_latency_ms: report.disk_latency.map(ms),
            disk_full: report.is_disk_full,
            manifest_counts: report.manifest_counts.to_wire(),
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
            let damage = match replica.damage() {
                _ if replica.unopenable => ReplicaDamage::Unopenable,
                Damage::DiscardedRecords => ReplicaDamage::DiscardedRecords,
                Damage::MissingRecords => ReplicaDamage::MissingRecords,
                Damage::ProducersUnknown => ReplicaDamage::ProducersUnknown,
                Damage::EndUnknown => ReplicaDamage::EndUnknown,
            };
            Some(((TopicId(topic_id), replica.partition), damage))
        });
        Self {
            peer_stalls: stalls
                .map(|(peer, ms)| (NodeId(*peer), time(*ms)))
                .collect(),
            disk_latency: report.disk_latency_ms.map(time),
            is_disk_full: report.disk_full,
            manifest_counts: ManifestCounts::from_wire(&report.manifest_counts).unwrap_or_default(),
            wall_ms: report.wall_ms,
            damaged_replicas: damaged.collect(),
        }
    }
}
