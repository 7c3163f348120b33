//! The replication factor of a topic for which nobody has chosen one.

use crate::MetadataImage;
use crate::feature::RaudalVersion;

/// The automatic replication factor of a cluster with enough brokers.
pub const AUTOMATIC_REPLICATION_FACTOR_MAX: usize = 3;

impl MetadataImage {
    /// One replica for each broker that can keep one, up to the maximum. Brokers that are down count, because fewer replicas
    /// would also lower `min.insync.replicas`.
    #[must_use]
    pub fn automatic_replication_factor(&self) -> usize {
        let usable = self
            .brokers()
            .filter(|broker| !broker.is_cordoned() && !self.is_leaving(broker.id));
        usable.take(AUTOMATIC_REPLICATION_FACTOR_MAX).count().max(1)
    }

    /// What applies while `default.replication.factor` is not set.
    #[must_use]
    pub fn default_replication_factor(&self) -> usize {
        if RaudalVersion::of(self).has_safe_topic_defaults() {
            self.automatic_replication_factor()
        } else {
            1
        }
    }
}
