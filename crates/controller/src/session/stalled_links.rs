//! Finds the brokers or racks that explain the stalled links between brokers (ADR 32). Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::MetadataImage;
use types::NodeId;

/// How long each link has stalled. The lower ID comes first.
pub(super) type StalledLinks = BTreeMap<[NodeId; 2], Duration>;

/// Returns brokers such that each link ends at one of them, with the longest stall for which each is blamed. `None` if
/// that takes so many brokers that all are probably overloaded. Between equal explanations, the greater `suspicion` wins.
pub(super) fn blame<K: Ord>(
    image: &MetadataImage,
    mut links: StalledLinks,
    suspicion: impl Fn(&[NodeId]) -> K,
) -> Option<BTreeMap<NodeId, Duration>> {
    let mut blamed = BTreeMap::<NodeId, Duration>::new();
    let mut fault_count = 0;
    while let Some((group, _)) = explanations(image, &links)
        .max_by_key(|(group, link_count)| (*link_count, Reverse(group.len()), suspicion(group)))
    {
        links.retain(|ends, stall| {
            for end in ends.iter().filter(|end| group.contains(end)) {
                let longest = blamed.entry(*end).or_default();
                *longest = (*longest).max(*stall);
            }
            !ends.iter().any(|end| group.contains(end))
        });
        fault_count += 1;
        let live_count = image.brokers().filter(|broker| broker.is_live()).count();
        if fault_count > 1 && blamed.len() > live_count / 2 {
            return None;
        }
    }
    Some(blamed)
}

/// Each end of a link, and the ends in each rack together, with the number of links that leave that group.
fn explanations<'a>(
    image: &'a MetadataImage,
    links: &StalledLinks,
) -> impl Iterator<Item = (Vec<NodeId>, usize)> + use<'a> {
    let rack_of = |id| image.broker(id).and_then(|broker| broker.rack.as_deref());
    let mut brokers = BTreeMap::<NodeId, usize>::new();
    let mut racks = BTreeMap::<&str, (BTreeSet<NodeId>, usize)>::new();
    for (end, peer) in (links.keys()).flat_map(|&[low, high]| [(low, high), (high, low)]) {
        *brokers.entry(end).or_default() += 1;
        if let Some(rack) = rack_of(end).filter(|rack| Some(*rack) != rack_of(peer)) {
            let (ends, count) = racks.entry(rack).or_default();
            ends.insert(end);
            *count += 1;
        }
    }
    let racks = (racks.into_values()).map(|(ends, count)| (Vec::from_iter(ends), count));
    racks.chain(brokers.into_iter().map(|(id, count)| (vec![id], count)))
}
