//! The offsets with which groups leave a cluster that is down.

use std::collections::{BTreeMap, BTreeSet};

use types::Offset;

use super::{GroupMove, TranslatedGroups};
use crate::formats::CopyPosition;
use crate::settings::{FlowConfig, NameFilter};
use crate::{AliasedCluster, Error, Result, group_configs, journal};

/// What the last checkpoints say.
pub(super) async fn read(
    flow: &FlowConfig,
    choice: &NameFilter,
    target: &AliasedCluster,
) -> Result<TranslatedGroups> {
    let (source_alias, rules) = (&flow.source.alias, &flow.rules);
    let mut all = journal::checkpoints(target, source_alias, rules).await?;
    all.retain(|(checkpoint, _)| choice.has_group(&checkpoint.group));
    let positions = journal::positions(target, source_alias, rules).await?;
    let existing = target.all_topics().await?;
    let mut by_group: BTreeMap<String, Vec<_>> = BTreeMap::new();
    let (mut lowered, mut unverified) = (BTreeSet::new(), BTreeSet::new());
    for (mut checkpoint, at_ms) in all {
        // MirrorMaker 2 and older mirrors name no topic ID. The position has one until a mirror notices the new topic.
        if checkpoint.target_id.is_none() {
            let original = rules
                .naming
                .original_partition(source_alias, &checkpoint.partition);
            let position = original.and_then(|original| positions.get(&original));
            checkpoint.target_id = position.and_then(|stored| stored.target_id.clone());
            let offsets = &mut checkpoint.offsets;
            match position.and_then(|stored| highest_safe_offset(stored, offsets.upstream)) {
                Some(safe) if offsets.downstream <= safe => {}
                Some(safe) => {
                    offsets.downstream = safe;
                    lowered.insert(checkpoint.partition.topic.to_string());
                }
                None => drop(unverified.insert(checkpoint.partition.topic.to_string())),
            }
        }
        let of_group = by_group.entry(checkpoint.group.clone()).or_default();
        of_group.push((checkpoint, at_ms));
    }
    let (mut moves, mut configs) = (BTreeMap::new(), group_configs::stored(flow, target).await?);
    let mut warnings = Vec::new();
    if !lowered.is_empty() {
        warnings.push(format!(
            "the checkpoints for {} have no topic ID, so they were lowered to offsets that cannot skip records; groups may reread some",
            Vec::from_iter(lowered).join(", ")
        ));
    }
    if !unverified.is_empty() {
        warnings.push(format!(
            "the checkpoints for {} have no topic ID; if such a topic was recreated in {} since then, reset its groups, or they skip records",
            Vec::from_iter(unverified).join(", "),
            target.alias
        ));
    }
    for (name, mut checkpoints) in by_group {
        // The group may have been deleted, and recreated with another type.
        let newest = checkpoints.iter().max_by_key(|(_, at_ms)| *at_ms);
        let is_share = newest.is_some_and(|(checkpoint, _)| checkpoint.is_share);
        checkpoints.retain(|(checkpoint, _)| checkpoint.is_share == is_share);
        let mut moving = GroupMove::default();
        for (mut checkpoint, at_ms) in checkpoints {
            let copy = &checkpoint.partition;
            // A recreated topic may have fewer partitions.
            let is_deleted = existing.topics.get(&copy.topic).is_none_or(|topic| {
                checkpoint.is_outdated(&existing)
                    && topic
                        .partitions
                        .iter()
                        .all(|partition| partition.index != copy.partition)
            });
            if is_deleted {
                let warning = format!("group {name} gets no offset for {copy}, which was deleted");
                warnings.push(warning);
                continue;
            }
            if checkpoint.is_outdated(&existing) {
                checkpoint.target_id = None;
                if checkpoint.offsets.downstream > 0 {
                    moving.warnings.push(format!(
                        "group {name} reads {copy} from its start, because it was recreated after the last checkpoint"
                    ));
                    checkpoint.offsets.downstream = 0;
                }
            }
            moving.checkpoints.push((checkpoint, Some(at_ms)));
        }
        if moving.checkpoints.is_empty() {
            continue;
        }
        if is_share && !configs.contains_key(&name) {
            let error = Error::State(format!("the mirror has stored none for share group {name}"));
            configs.insert(name.clone(), Err(error));
        }
        moves.insert(name, Ok(moving));
    }
    Ok(TranslatedGroups {
        pair: None,
        positions,
        warnings,
        moves,
        configs,
    })
}

/// An offset of the current copy that is not beyond the copy of `upstream`, because the source's offsets from there to the
/// position have at most one record each. `None` if the position does not tell.
fn highest_safe_offset(position: &CopyPosition, upstream: Offset) -> Option<Offset> {
    let unread_max = position.offset.saturating_add(1).saturating_sub(upstream);
    let end = position.target_end.filter(|_| unread_max >= 0)?;
    Some(end.saturating_sub(unread_max).max(0))
}
