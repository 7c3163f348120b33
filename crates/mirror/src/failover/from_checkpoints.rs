//! The offsets with which groups leave a cluster that is down.

use std::collections::{BTreeMap, BTreeSet};

use super::{FailoverRequest, GroupMove, TranslatedGroups};
use crate::settings::NameFilter;
use crate::{AliasedCluster, Error, Result, group_configs, journal};

/// What the last checkpoints say.
pub(super) async fn read(
    order: &FailoverRequest<'_>,
    choice: &NameFilter,
    target: &AliasedCluster,
) -> Result<TranslatedGroups> {
    let flow = order.flow;
    let (source_alias, rules) = (&flow.source.alias, &flow.rules);
    let mut all = journal::checkpoints(target, source_alias, rules).await?;
    all.retain(|(checkpoint, _)| choice.has_group(&checkpoint.group));
    let positions = journal::positions(target, source_alias, rules).await?;
    let existing = target.all_topics().await?;
    let mut by_group: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (mut checkpoint, at_ms) in all {
        // MirrorMaker 2 and older mirrors name no topic ID. The position has one until a mirror notices the new topic.
        let has_id = checkpoint.target_id.is_some();
        if !has_id {
            let original = rules
                .naming
                .original_partition(source_alias, &checkpoint.partition);
            let position = original.and_then(|original| positions.get(&original));
            checkpoint.target_id = position.and_then(|stored| stored.target_id.clone());
        }
        let of_group = by_group.entry(checkpoint.group.clone()).or_default();
        of_group.push((checkpoint, at_ms, has_id));
    }
    let (mut moves, mut configs) = (BTreeMap::new(), group_configs::stored(flow, target).await?);
    let mut warnings = Vec::new();
    for (name, mut checkpoints) in by_group {
        // The group may have been deleted, and recreated with another type.
        let newest = checkpoints.iter().max_by_key(|(_, at_ms, _)| *at_ms);
        let is_share = newest.is_some_and(|(checkpoint, ..)| checkpoint.is_share);
        checkpoints.retain(|(checkpoint, ..)| checkpoint.is_share == is_share);
        let (mut moving, mut unverified) = (GroupMove::default(), BTreeSet::new());
        for (mut checkpoint, at_ms, has_id) in checkpoints {
            let copy = &checkpoint.partition;
            if !existing.topics.contains_key(&copy.topic) {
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
            if !has_id && checkpoint.offsets.downstream > 0 {
                unverified.insert(copy.topic.to_string());
            }
            moving.checkpoints.push((checkpoint, Some(at_ms)));
        }
        if moving.checkpoints.is_empty() {
            continue;
        }
        if !unverified.is_empty() && !order.trusts_checkpoints {
            let message = format!(
                "its checkpoints for {} have no topic ID, so it would skip records if such a topic was recreated in {} \
                 since they were written; if none was, add --trust-checkpoints, or else set the offsets with `kcli group reset`",
                Vec::from_iter(unverified).join(", "),
                target.alias
            );
            moves.insert(name, Err(Error::State(message)));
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
