//! Finds the topics that a flow with `preserve.offsets` leaves out, because their original is in the target.

use std::collections::HashSet;

use client::admin::ConfigEntry;
use config::MIRROR_SOURCE_CONFIG;

use super::configs::{self, SIZE_LIMIT};
use super::{TopicToCopy, source_names};
use crate::mirror_topic::MirrorLink;
use crate::{AliasedCluster, ClusterPair, Result};

/// The topics that a promotion has closed in the source, and the copies that the opposite flow has made there. One that cannot be described counts as open.
pub(crate) async fn closed_names(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
) -> Result<HashSet<String>> {
    let (source, names) = (&pair.source, source_names(listed));
    let described = source
        .admin
        .topic_configs(&names, &[MIRROR_SOURCE_CONFIG, SIZE_LIMIT]);
    let closed = described
        .await
        .map_err(source.blame())?
        .into_iter()
        .filter_map(|(name, entries)| {
            let index = listed
                .binary_search_by(|topic| topic.remote.cmp(&name))
                .ok()?;
            is_closed(pair, listed.get(index)?, &entries.ok()?).then_some(name)
        });
    Ok(closed.collect())
}

fn is_closed(pair: &ClusterPair, topic: &TopicToCopy, entries: &[ConfigEntry]) -> bool {
    let Some(link) = configs::own_value(entries, MIRROR_SOURCE_CONFIG).map(MirrorLink::parse)
    else {
        return topic.target.is_some() && configs::is_closed(entries);
    };
    let [source_id, target_id] = [&pair.source, &pair.target].map(AliasedCluster::cluster_id);
    // Many clusters have the ID of an example.
    topic
        .target
        .as_ref()
        .is_some_and(|original| original.id == link.topic_id)
        || (source_id != target_id && target_id == Some(link.cluster_id))
}
