//! What a run of operations draws before its clusters start.

use rand::{random, random_bool};

use crate::mirrored_clusters::MirroredClusterLayout::{SingleNode, TwoBrokers};
use crate::search::choose;
use crate::search::mirroring::plan::ClusterPlan;

pub(super) const DAY_MS: i64 = 86_400_000;
/// Kafka's default.
const DEFAULT_RETENTION_DAYS: i64 = 7;

const SERVER_SETTINGS: &str = "auto.create.topics.enable=true super.users=User:ANONYMOUS \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

#[derive(Debug)]
pub(super) struct OperationsPlan {
    pub(super) clusters: [ClusterPlan; 2],
    /// The retention that the brokers of each side set, if any.
    retention_days: [Option<i64>; 2],
    pub(super) preserves_offsets: bool,
    /// Whether `B->A` is enabled.
    pub(super) has_back_flow: bool,
    /// Whether the copies have the prefix `A.`.
    pub(super) renames_topics: bool,
    pub(super) syncs_offsets: bool,
}

impl OperationsPlan {
    pub(super) fn draw() -> Self {
        let preserves_offsets = random_bool(0.65);
        let mut retention_days = [(); 2].map(|()| choose(&[None, Some(30)]));
        if preserves_offsets && random_bool(0.3) {
            retention_days[1] = Some(2);
        }
        Self {
            clusters: retention_days.map(|days| {
                let retention = days.map(|days| format!("log.retention.hours={}", days * 24));
                let layout = choose(&[SingleNode, SingleNode, SingleNode, TwoBrokers]);
                ClusterPlan {
                    is_tiered: false,
                    more_settings: format!("{SERVER_SETTINGS} {}", retention.unwrap_or_default()),
                    ..ClusterPlan::draw(layout)
                }
            }),
            retention_days,
            preserves_offsets,
            has_back_flow: preserves_offsets && random_bool(0.8),
            renames_topics: !preserves_offsets && random_bool(0.75),
            syncs_offsets: preserves_offsets || random(),
        }
    }

    pub(super) fn mirror_settings(&self) -> String {
        let naming = if self.preserves_offsets || self.renames_topics {
            ""
        } else {
            "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
        };
        format!(
            "preserve.offsets={} B->A.enabled={} sync.group.offsets.enabled={} {naming} replication.factor=-1 \
             sync.topic.acls.enabled=true sync.topic.acls.interval.seconds=2 sync.topic.configs.interval.seconds=2",
            self.preserves_offsets, self.has_back_flow, self.syncs_offsets
        )
    }

    /// The `retention.ms` of a topic that does not set it.
    pub(super) fn inherited_retention_ms(&self, side: usize) -> i64 {
        self.retention_days[side].unwrap_or(DEFAULT_RETENTION_DAYS) * DAY_MS
    }
}
