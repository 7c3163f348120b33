//! Finds the topics that a flow with `preserve.offsets` leaves out, because their original is in the target, or was deleted there.

use std::collections::{BTreeMap, HashSet};

use client::admin::ConfigEntry;
use config::MIRROR_SOURCE_CONFIG;

use super::configs::{self, SIZE_LIMIT};
use super::{TopicToCopy, source_names};
use crate::mirror_topic::MirrorLink;
use crate::promotion_record::PromotionRecord;
use crate::{AliasedCluster, ClusterPair, Result};

/// The topics that a promotion has handed over, and the copies that the opposite flow has made in the source. One that cannot
/// be described counts as open.
pub(crate) async fn closed_names(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
) -> Result<HashSet<String>> {
    let (source, names) = (&pair.source, source_names(listed));
    let described = source
        .admin
        .topic_configs(&names, &[MIRROR_SOURCE_CONFIG, SIZE_LIMIT]);
    let described = BTreeMap::from_iter(described.await.map_err(source.blame())?);
    let (mut closed, mut undecided) = (HashSet::new(), Vec::new());
    for topic in listed {
        let Some(Ok(entries)) = described.get(&*topic.source.name) else {
            continue;
        };
        if is_closed(pair, topic, entries) {
            closed.insert(topic.remote.clone());
        } else if !topic.is_mirror_topic() {
            undecided.push((topic, entries));
        }
    }
    if !undecided.is_empty() {
        let reading = (pair.promotions).read(&pair.target, &source.alias, &pair.rules);
        let records = Box::pin(reading).await?;
        undecided.retain(|(topic, entries)| {
            let record = records.get(&topic.remote);
            record.is_some_and(|record| is_promoted(topic, entries, record))
        });
        closed.extend(undecided.iter().map(|(topic, _)| topic.remote.clone()));
    }
    Ok(closed)
}

fn link(entries: &[ConfigEntry]) -> Option<MirrorLink> {
    configs::own_value(entries, MIRROR_SOURCE_CONFIG).map(MirrorLink::parse)
}

fn is_closed(pair: &ClusterPair, topic: &TopicToCopy, entries: &[ConfigEntry]) -> bool {
    let Some(link) = link(entries) else {
        // An operator may have set the same size limit, on a topic that has yet to be copied.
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

/// Whether the source's topic is still as the promotion or its reversal has left it. The promoted topic need not exist.
fn is_promoted(topic: &TopicToCopy, entries: &[ConfigEntry], record: &PromotionRecord) -> bool {
    match link(entries) {
        Some(link) => link.topic_id.to_string() == record.target_id,
        None => {
            topic.source.id.to_string() == record.source_id
                && (record.is_left_open || configs::is_closed(entries))
        }
    }
}
