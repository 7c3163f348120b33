//! Raises metadata that an older version has written to the lowest level that this one serves.

use metadata::feature::{
    METADATA_VERSION, RAUDAL_VERSION, RaudalVersion, SHARE_VERSION, STREAMS_VERSION,
    TRANSACTION_VERSION, feature,
};
use metadata::{MetadataImage, MetadataRecord, v1};
use types::SHARE_STATE_TOPIC;

use super::fields::id_bytes;

/// Whether the cluster exists, and is below the lowest level that this version serves.
#[must_use]
pub(crate) fn needs_migration(image: &MetadataImage) -> bool {
    image.cluster_id().is_some() && RaudalVersion::of(image) < RaudalVersion::OLDEST
}

/// The records of the migration. Features that the stored level lacks are enabled as in a new cluster, and the others
/// stay as the operator has set them.
pub(super) fn records(image: &MetadataImage) -> Vec<MetadataRecord> {
    if !needs_migration(image) {
        return Vec::new();
    }
    let stored = RaudalVersion::of(image);
    let mut records = Vec::new();
    let mut enabled = vec![METADATA_VERSION];
    if !stored.has_transactions() {
        enabled.push(TRANSACTION_VERSION);
    }
    if !stored.has_share_and_streams_groups() {
        enabled.extend([SHARE_VERSION, STREAMS_VERSION]);
        // Such a topic was adopted from Kafka by a version without share groups, so its contents are stale.
        if let Some(stale) = image.topic(SHARE_STATE_TOPIC) {
            let topic_id = id_bytes(stale.id().0);
            records.push(v1::RemoveTopic { topic_id }.into());
        }
    }
    let levels = enabled
        .into_iter()
        .filter_map(|name| Some((name, feature(name)?.default_level)))
        .chain([(RAUDAL_VERSION, RaudalVersion::OLDEST.level())])
        .filter(|(name, level)| image.feature_level(name) < *level);
    records.extend(levels.map(|(name, level)| {
        let (name, level) = (name.to_owned(), level.into());
        MetadataRecord::from(v1::FeatureLevel { name, level })
    }));
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::Cluster;

    const FEATURES: [&str; 5] = [
        RAUDAL_VERSION,
        METADATA_VERSION,
        TRANSACTION_VERSION,
        SHARE_VERSION,
        STREAMS_VERSION,
    ];

    #[test]
    fn the_migration_enables_only_what_the_stored_level_lacks() {
        for stored in 1..=14 {
            let mut cluster = Cluster::of(1);
            cluster.create(SHARE_STATE_TOPIC, &[&[1]]);
            let levels = FEATURES.into_iter().zip([stored, 30, 0, 0, 0]);
            let levels = levels.map(|(name, level)| {
                v1::FeatureLevel {
                    name: name.to_owned(),
                    level,
                }
                .into()
            });
            cluster.commit(&Vec::from_iter(levels));
            cluster.commit(&records(&cluster.image));

            let expected = match stored {
                ..7 => [14, 33, 2, 2, 1],
                7..9 => [14, 33, 0, 2, 1],
                9..14 => [14, 33, 0, 0, 0],
                _ => [14, 30, 0, 0, 0],
            };
            assert_eq!(
                FEATURES.map(|name| cluster.image.feature_level(name)),
                expected,
                "from {stored}"
            );
            assert_eq!(
                cluster.image.topic(SHARE_STATE_TOPIC).is_some(),
                stored >= 9,
                "from {stored}"
            );
            assert_eq!(records(&cluster.image), [], "from {stored}");
        }
    }
}
