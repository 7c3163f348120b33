//! The replication factor of a topic for which nobody has chosen one.

use crate::MetadataImage;
use crate::feature::RaudalVersion;

/// The automatic replication factor of a cluster with enough brokers.
pub const AUTOMATIC_REPLICATION_FACTOR_MAX: usize = 3;

impl MetadataImage {
    /// What applies while `default.replication.factor` is not set: one replica for each broker that stays, up to the maximum.
    /// Brokers that are down or cordoned count, because the topic would keep its few replicas after their return.
    #[must_use]
    pub fn default_replication_factor(&self) -> usize {
        if !RaudalVersion::of(self).has_safe_topic_defaults() {
            return 1;
        }
        let staying = self.brokers().filter(|broker| !self.is_leaving(broker.id));
        staying.count().clamp(1, AUTOMATIC_REPLICATION_FACTOR_MAX)
    }
}
